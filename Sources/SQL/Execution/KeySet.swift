internal import Values

/// The keys of the rows that a statement has changed. Most statements have a few, which take no table.
struct KeySet: ~Copyable {
  private static var fewSizeBytes: Int { 512 }

  /// Each behind its length. Empty once there is a table.
  private var few = ByteBuffer(capacity: 16)
  private var table: (rows: RowSet, sought: ValueBuffer)?

  func contains(_ key: Bytes) -> Bool {
    guard let table else { return hasAmongFew { $0.equals(key) } }
    table.sought[0] = Value(key)
    return table.rows.find(table.sought) != nil
  }

  /// False if it was there.
  @discardableResult
  mutating func insert(_ key: Bytes) -> Bool {
    if table == nil, few.count + key.count < Self.fewSizeBytes {
      if contains(key) { return false }
      few.appendRaw(UInt16(key.count))
      few.append(key)
      return true
    }
    let table = self.table ?? makeTable()
    table.sought[0] = Value(key)
    return table.rows.insert(table.sought).isNew
  }

  /// Gives the table back: a kept plan would keep it, too.
  @inline(__always)
  mutating func removeAll() {
    few.removeAll()
    table = nil
  }

  private mutating func makeTable() -> (rows: RowSet, sought: ValueBuffer) {
    let (rows, sought) = (RowSet([SQLType(.bytea)], limitBytes: .max), ValueBuffer(1))
    _ = hasAmongFew { key in
      sought[0] = Value(key)
      _ = rows.insert(sought)
      return false
    }
    few.removeAll()
    table = (rows, sought)
    return (rows, sought)
  }

  @inline(__always)
  private func hasAmongFew(where test: (Bytes) -> Bool) -> Bool {
    var rest = few.bytes
    while rest.count > 0 {
      let count = Int(rest.load(0, as: UInt16.self))
      if test(rest.dropFirst(2).prefix(count)) { return true }
      rest = rest.dropFirst(2 + count)
    }
    return false
  }
}
