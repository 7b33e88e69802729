internal import Platform
internal import Syntax

/// What items a document must have for a JSON path to find something in it, or to be true of it: those of the values that the
/// path compares with `==`. Names count only where nothing else is asked; most of them are in most documents.
struct PathItems {
  /// `members` or `paths`.
  let parts: ItemClass

  /// Where the items of an expression lie.
  enum Place {
    /// In the document, below the names that have this hash. Arrays on the way do not count.
    case below(UInt64)
    case somewhere
    /// They are computed.
    case nowhere
    static let root = Place.below(0)
  }

  /// For `expression` to give any item, where `@` lies at `current`.
  func finding(_ expression: JSONPath.Expression, from current: Place) throws(SQLError) -> ItemNeed {
    let (need, place) = try follow(expression, from: current)
    guard parts == .members, case .anything = need, case .accessed(_, .member(let name)) = expression else {
      return need
    }
    if case .nowhere = place { return need }
    return .item(Bytes.with(name, ItemClass.name))
  }

  /// For `predicate` to be true.
  func holding(_ predicate: JSONPath.Expression, at current: Place) throws(SQLError) -> ItemNeed {
    guard !StackGuard.isLow else { return .anything }
    switch predicate {
    case .and(let left, let right): return .all(of: [try holding(left, at: current), try holding(right, at: current)])
    case .or(let left, let right): return .any(of: [try holding(left, at: current), try holding(right, at: current)])
    case .exists(let inner): return try finding(inner, from: current)
    case .compare(.equal, let subject, .literal(let text)), .compare(.equal, .literal(let text), let subject):
      let (need, place) = try follow(subject, from: current)
      return .all(of: [need, try Bytes.with(text) { (text) throws(SQLError) in try having(text, at: place) }])
    default: return .anything
    }
  }

  private func having(_ scalar: Bytes, at place: Place) throws(SQLError) -> ItemNeed {
    let arena = Arena(initialBytes: 64)
    switch (parts, place) {
    case (.paths, .below(let names)):
      return .item(try ItemList.one { (list) throws(SQLError) in try list.add(paths: scalar, below: names, arena) })
    case (.members, .below), (.members, .somewhere):
      func item(isElement: Bool) throws(SQLError) -> [UInt8] {
        try ItemList.one { (list) throws(SQLError) in try list.add(members: scalar, isElement: isElement, arena) }
      }
      let (member, element) = (try item(isElement: false), try item(isElement: true))
      return member == element ? .item(member) : .any(of: [.item(member), .item(element)])
    default: return .anything
    }
  }

  /// What the filters on the way need, and where it ends.
  private func follow(
    _ expression: JSONPath.Expression, from current: Place
  ) throws(SQLError) -> (need: ItemNeed, place: Place) {
    switch expression {
    case .root: return (.anything, .root)
    case .current: return (.anything, current)
    case .accessed(let base, let step) where !StackGuard.isLow:
      let (need, place) = try follow(base, from: current)
      switch (step, place) {
      case (.filter(let predicate), _): return (.all(of: [need, try holding(predicate, at: place)]), place)
      case (.method, _), (.datetime, _), (_, .nowhere): return (need, .nowhere)
      case (.member(let name), .below(let names)):
        return (need, .below(Bytes.with(name) { ItemList.names($0, below: names) }))
      case (.anyElement, _), (.elements, _): return (need, place)
      default: return (need, .somewhere)
      }
    default: return (.anything, .nowhere)
    }
  }
}
