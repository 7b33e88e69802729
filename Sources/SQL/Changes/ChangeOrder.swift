internal import Values

// The order in which the changes of one transaction are told.
//
// The log has the transaction's writes by key, and of each row what it came to. Applied one after the other in that order they
// could break a unique constraint in between: one row gives a value up that another takes. So:
//
//   truncated tables · deleted rows, the tables made last first · updated rows · inserted rows, the tables made first first
//
// 1. A delete takes no value, and an insert gives none up.
// 2. An update that takes a value comes behind the one that gives it up.
// 3. Where updates pass values round in a circle, one of them is told as a delete and an insert. So is one of which it cannot be
//    known whether another takes what it gives up.

enum ChangeOrder {
  static func ordered(_ changes: [RowChange], _ catalog: CatalogSnapshot) -> [RowChange] {
    if changes.count < 2 { return changes }
    var deletes = changes.filter { $0.kind == .delete }
    var inserts = changes.filter { $0.kind == .insert }
    var updates: [RowChange] = []
    let updated = Dictionary(grouping: changes.filter { $0.kind == .update }) { $0.table.id }
    for (_, list) in updated.sorted(by: { $0.key < $1.key }) {
      let (inOrder, circular) = inTurn(list, catalog)
      updates += inOrder
      for change in circular {
        deletes.append(RowChange(kind: .delete, table: change.table, old: change.old, isOfUpdate: true))
        inserts.append(RowChange(kind: .insert, table: change.table, new: change.new, isOfUpdate: true))
      }
    }
    return changes.filter { $0.kind == .truncate } + stablySorted(deletes) { $0.table.id > $1.table.id } + updates
      + stablySorted(inserts) { $0.table.id < $1.table.id }
  }

  private static func stablySorted(
    _ changes: [RowChange], by isBefore: (RowChange, RowChange) -> Bool
  ) -> [RowChange] {
    changes.enumerated().sorted { a, b in
      isBefore(a.element, b.element) || (!isBefore(b.element, a.element) && a.offset < b.offset)
    }.map(\.element)
  }

  /// The updates of a table, each behind those that it waits for; and those that had to be taken out for that.
  private static func inTurn(_ updates: [RowChange], _ catalog: CatalogSnapshot) -> (
    inOrder: [RowChange], circular: [RowChange]
  ) {
    guard updates.count > 1, let unique = UniqueValues(updates[0].table, catalog) else { return (updates, []) }
    let passed = updates.map { unique.passed(from: $0.old, to: $0.new) }
    var givers: [UniqueValues.Held: Int] = [:]
    var takers: [UniqueValues.Held: [Int]] = [:]
    for place in passed.indices {
      for held in passed[place].given where held.isExact { givers[held] = place }
      for held in passed[place].taken where !held.isExact { takers[held, default: []].append(place) }
    }
    let waitsFor = passed.indices.map { place in
      // Who waits for itself is a circle.
      passed[place].given.contains { takers[$0]?.contains { $0 != place } ?? false }
        ? [place] : passed[place].taken.compactMap { givers[$0] }
    }
    return sorted(updates, waitsFor)
  }

  /// Depth first, without recursion: a chain may be as long as the transaction.
  private static func sorted(
    _ updates: [RowChange], _ waitsFor: [[Int]]
  ) -> (inOrder: [RowChange], circular: [RowChange]) {
    enum Mark { case new, open, done, out }
    var marks = [Mark](repeating: .new, count: updates.count)
    var (inOrder, circular): ([RowChange], [RowChange]) = ([], [])
    for start in updates.indices where marks[start] == .new {
      var stack = [(place: start, next: 0)]
      marks[start] = .open
      while let top = stack.last {
        if top.next < waitsFor[top.place].count {
          stack[stack.count - 1].next += 1
          let other = waitsFor[top.place][top.next]
          if marks[other] == .new {
            marks[other] = .open
            stack.append((other, 0))
          } else if marks[other] == .open {
            // Taken out, it gives its value up before all others.
            marks[other] = .out
            circular.append(updates[other])
          }
        } else {
          if marks[top.place] == .open {
            marks[top.place] = .done
            inOrder.append(updates[top.place])
          }
          stack.removeLast()
        }
      }
    }
    return (inOrder, circular)
  }
}
