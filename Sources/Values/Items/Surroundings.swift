package import Syntax

/// Ever wider searches around a value, for the rows that are nearest to it.
package struct Surroundings {
  private enum Kind {
    case shapes(Box, column: TypeID)
    /// And the parts of them that the next searches ask for.
    case trigrams([[UInt8]], shares: ArraySlice<Double>)
  }
  /// Nil where items tell nothing more.
  private var kind: Kind?
  /// How far the last search for shapes has reached; before the first, a quarter of what that is to.
  private var radius: Double
  private var growth = 2.0

  /// - Parameter radius: how far the first search for shapes is to reach.
  package init(_ parts: ItemClass, column: TypeID, around query: Value, radius: Double?) throws(SQLError) {
    self.radius = max((radius ?? 0) / 4, Plane.epsilon)
    guard !query.isNull else { return }
    if parts == .shapes {
      kind = ShapeItems.bounds(query, .point).map { .shapes($0, column: column) }
    } else if case let items = try Trigrams(query.bytes).distinct.map(\.bytes), !items.isEmpty {
      kind = .trigrams(items, shares: [0.6, 0.3, 0.1])
    }
  }

  /// How far away at least the row is that has this key in the index that is searched.
  package func leastDistance(_ key: Bytes, _ search: ShapeSearch) -> Double {
    guard case .shapes(let point, _) = kind else { return 0 }
    return ShapeItems.leastDistance(from: point.low, key, at: search.prefix.count)
  }

  /// Takes back the first search for shapes, which has found too much; false if none is narrower.
  package mutating func narrow() -> Bool {
    guard radius > 4 * Plane.epsilon else { return false }
    radius = max(radius / 64, Plane.epsilon)
    return true
  }

  /// What to look for next, and how far away at least all rows are that it misses; nil if all rows are to be read.
  ///
  /// - Parameters:
  ///   - found: how many rows the searches so far have found.
  ///   - new: how many of them the last one alone.
  package mutating func wider(found: Int, new: Int) -> (need: ItemNeed, distance: Double)? {
    switch kind {
    case nil: return nil
    case .shapes(let point, let column):
      // Having found some and then no more, it has most likely found all.
      growth = found == 0 ? 4 : new > 0 ? 2 : 2 * growth
      radius *= growth
      return radius < 1e20 ? (ShapeItems.need(near: point, radius, column: column), radius) : nil
    case .trigrams(let items, var shares):
      guard let share = shares.popFirst() else { return nil }
      kind = .trigrams(items, shares: shares)
      let least = Int((share * Double(items.count)).rounded(.up))
      return (.some(least, of: items), Double(1 - TrigramItems.mostAlike(sharing: least - 1, of: items.count)))
    }
  }
}
