internal import Platform
internal import Storage
internal import Syntax
internal import Values

/// Makes the lists of one search, of what its conditions need.
struct ListMaker {
  let reader: ListReader
  let intervals: IntervalReader
  /// The part of the table that is searched.
  let stretch: Stretch

  /// What a row must pass for a need; nothing where any row may do.
  func sieves(_ need: ItemNeed, _ condition: ListSieve.Condition) throws(SQLError) -> [ListSieve] {
    try StackGuard.check()
    func one(_ list: RowList) -> [ListSieve] { [ListSieve(list, for: condition)] }
    switch need {
    case .anything: return []
    case .nothing: return one(any([]))
    case .item(let item): return one(EntryList(item, reader))
    case .range(let first, let last): return one(gathered([KeyRange(lower: first, upper: last)]))
    case .ranges, .shapes:
      // These are the needs that have one.
      return one(gathered(IntervalReader.Stream(need)!))
    case .some(let count, let items):
      return one(
        GatheredList(reader) { (most) throws(SQLError) in
          try reader.rows(in: count, of: items, within: stretch, most: most)
        })
    case .all(let parts):
      return try parts.map { (part) throws(SQLError) in try sieves(part, condition) }.flatMap(\.self)
    case .any(let parts):
      var lists: [RowList] = []
      for part in parts {
        guard let list = all(try sieves(part, condition)) else { return [] }
        lists.append(list)
      }
      return one(any(lists))
    case .without(let kept, let others):
      let negated = try others.map { (other) throws(SQLError) in all(try sieves(other, condition)) }
      return try sieves(kept, condition)
        + negated.compactMap(\.self).map { ListSieve($0, isNegated: true, for: condition) }
    }
  }

  /// Nil for any row.
  func all(_ parts: [ListSieve]) -> RowList? { parts.count > 1 ? AllList(parts, reader) : parts.first?.list }

  func any(_ parts: [RowList]) -> RowList { parts.count == 1 ? parts[0] : AnyList(parts, reader) }

  /// - Parameter limit: no more entries than these are gathered, so the caller must not ask for its rows before `gather` has succeeded.
  func gathered(_ ranges: [KeyRange], limit: Int = .max) -> RowList {
    GatheredList(reader) { (most) throws(SQLError) in
      var rows: [ListedRow] = []
      for range in ranges {
        guard try reader.read(range, most: min(most, limit) - rows.count, into: &rows) else { return nil }
      }
      return try rows.ordered()
    }
  }

  private func gathered(_ stream: IntervalReader.Stream) -> RowList {
    GatheredList(reader) { (most) throws(SQLError) in
      defer { intervals.reset(reader.transaction) }
      return try intervals.rows(stream, most: most)?.map(reader.row(under:)).ordered()
    }
  }
}

extension ItemCondition {
  /// A need of its column, as keys of its index.
  func placed(_ need: ItemNeed, in storage: ObjectID) -> ItemNeed {
    need.behind(KeySpace.prefix(storage) + [parts == .nested ? KeyCodec.present : UInt8(place)])
  }
}

extension ItemNeed {
  /// A need of an ordinary index's key, among the entries that begin with `prefix`; nil: no entry does.
  func placed(behind prefix: [UInt8]?) -> ItemNeed {
    guard let prefix else { return .nothing }
    if case .anything = self { return .ranges([(prefix, prefix + [KeyCodec.afterAll])]) }
    return behind(prefix + [KeyCodec.present])
  }

  /// The same with every item behind `prefix`.
  fileprivate func behind(_ prefix: [UInt8]) -> ItemNeed {
    switch self {
    case .anything, .nothing: self
    case .item(let item): .item(prefix + item)
    case .range(let first, let last): .range(prefix + first, prefix + last)
    case .ranges(let ranges): .ranges(ranges.map { (prefix + $0.first, prefix + $0.last) })
    case .some(let count, let items): .some(count, of: items.map { prefix + $0 })
    case .shapes(let search): .shapes(search.behind(prefix))
    case .all(let parts): .all(parts.map { $0.behind(prefix) })
    case .any(let parts): .any(parts.map { $0.behind(prefix) })
    case .without(let kept, let others): .without(kept.behind(prefix), others.map { $0.behind(prefix) })
    }
  }
}
