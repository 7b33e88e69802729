internal import Syntax
internal import Values

/// Takes columns from the entries of an index: those that are tested there, or else all that are read.
struct EntryDecoder {
  /// The index's columns in order, then the primary key's; without a slot those that nobody needs.
  private let entryColumns: [(column: KeyColumn, slot: FrameSlot?)]
  private let rowKeyColumns: [(column: KeyColumn, slot: FrameSlot?)]

  init(_ plan: ScanPlan) {
    let wanted =
      plan.entryFilter.map { Set($0.columnsUsed.map { $0 - plan.scan.base }) }
      ?? Set(plan.filterPlaces + plan.otherPlaces)
    var taken: Set<Int> = []
    func columns(_ keys: ArraySlice<IndexKey>) -> [(column: KeyColumn, slot: FrameSlot?)] {
      var columns = keys.map { key -> (column: KeyColumn, slot: FrameSlot?) in
        let column = key.keyColumn
        guard let number = key.column, wanted.contains(number - 1), column.isComparable,
          taken.insert(number - 1).inserted
        else { return (column, nil) }
        return (column, plan.scan.base + number - 1)
      }
      while let last = columns.last, last.slot == nil { columns.removeLast() }
      return columns
    }
    entryColumns = columns(plan.path.index?.orderedKeys ?? [])
    rowKeyColumns = columns(plan.scan.table.primaryIndex?.orderedKeys ?? [])
  }

  func decode(_ key: Bytes, _ entry: Bytes, into frame: Frame, _ arena: Arena) throws(SQLError) {
    var offset = KeySpace.prefixLength
    for (column, slot) in entryColumns {
      let value = try KeyCodec.decode(key, &offset, column, arena)
      if let slot { frame[slot] = value }
    }
    guard !rowKeyColumns.isEmpty else { return }
    try decode(rowKeyPart: try IndexEntry.rowKeyPart(entry, key: key), into: frame, arena)
  }

  @inline(__always)
  func decode(rowKeyPart row: Bytes, into frame: Frame, _ arena: Arena) throws(SQLError) {
    var offset = 0
    for (column, slot) in rowKeyColumns {
      let value = try KeyCodec.decode(row, &offset, column, arena)
      if let slot { frame[slot] = value }
    }
  }
}
