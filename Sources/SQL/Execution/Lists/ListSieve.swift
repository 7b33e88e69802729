internal import Syntax
internal import Transactions
internal import Values

/// Takes out of another list's rows those that its own lacks, or has. It reads its list from the first of them to the last, as long as
/// that costs less than it spares; the others stay in doubt, or have their entries searched for.
///
/// At serializable only the entries of those rows count as read: what else the list gains or loses is no conflict. Of one
/// that gathers, or has more than `mostPoints` lists, all counts that was read.
final class ListSieve {
  /// What a list stands for.
  struct Condition {
    var doubt: Doubts
    /// False where it is tested on each row in any case.
    var isExact: Bool
    /// To test it takes much longer than to fetch a row.
    var isCostly: Bool
    /// A row without doubts is not fetched.
    var sparesFetch: Bool
  }

  /// For how many lists a row's entries are searched for, or remembered, one by one.
  private static let mostPoints = 16
  private static let firstStep = 12
  private static let mostCredit = 4096

  let list: RowList
  let isNegated: Bool
  let prefixes: [[UInt8]]
  let gathers: Bool
  private let condition: Condition
  /// What it has spared and not spent, in entries.
  private var credit = 0
  /// How many rows it sifts before it looks at that again, and how many it was given in all.
  private var step = ListSieve.firstStep
  private var given = 0

  init(_ list: RowList, isNegated: Bool = false, for condition: Condition) {
    (self.list, self.isNegated, self.condition) = (list, isNegated, condition)
    (prefixes, gathers) = (list.prefixes, list.gathers)
    credit = 2 * ListReader.seekEffort * prefixes.count
  }

  private var hasPoints: Bool { !gathers && prefixes.count <= Self.mostPoints }

  /// What is spared by a row that is taken out, and by one that is found to stay.
  private var worth: (refused: Int, kept: Int) {
    let fetch = ListReader.fetchEffort
    guard !condition.isCostly else {
      let test = fetch * (hasPoints ? max(prefixes.count, 1) : Self.mostPoints)
      return (test, test)
    }
    return (fetch, !condition.isExact ? 0 : condition.sparesFetch ? fetch : fetch / 6)
  }

  /// - Parameter isRemembered: false where the caller sees to what counts as read.
  func sift(_ rows: [ListedRow], isRemembered: Bool) throws(SQLError) -> [ListedRow] {
    var kept: [ListedRow] = []
    kept.reserveCapacity(rows.count)
    var rest = rows[...]
    given += rows.count
    // One that has not paid is tried again after a while.
    credit += rows.count / 8
    while !rest.isEmpty, credit >= 0, rest.count * worth.refused >= prefixes.count * ListReader.seekEffort,
      try list.gather(most: 2 * given * worth.refused)
    {
      let some = rest.prefix(max(step, 4 * prefixes.count))
      rest = rest.dropFirst(try read(along: some, isRemembered: isRemembered, into: &kept))
    }
    let searches = condition.isCostly && hasPoints
    for var row in rest {
      if !searches { row.doubts |= condition.doubt } else if try list.has(row) == isNegated { continue }
      kept.append(row)
    }
    return kept
  }

  /// Sifts the first of the rows, at least one; returns how many.
  private func read(along rows: ArraySlice<ListedRow>, isRemembered: Bool, into kept: inout [ListedRow])
    throws(SQLError) -> Int
  {
    let (reader, worth, rows) = (list.reader, worth, Array(rows))
    let countsPoints = isRemembered && hasPoints && reader.transaction.isolation == .serializable
    var stretch = Stretch(lower: reader.bound(rows[0]), isRemembered: isRemembered && !countsPoints)
    stretch.end(with: reader.bound(rows[rows.count - 1]))
    let before = (effort: reader.effort, kept: kept.count)
    let own = try list.rows(in: &stretch, most: rows.count * worth.refused)
    let count = reader.places(of: rows, in: stretch).upperBound
    var place = 0
    for var row in rows[..<count] {
      while place < own.count, own[place].compare(row) < 0 { place &+= 1 }
      if place < own.count, own[place].compare(row) == 0 {
        if isNegated, own[place].doubts == 0 { continue }
        row.doubts |= own[place].doubts
      } else if !isNegated {
        continue
      }
      kept.append(row)
    }
    for prefix in prefixes where countsPoints {
      for row in rows[..<count] { try reader.countAsRead(row, inList: prefix) }
    }
    let stayed = kept.count - before.kept
    let gain = (count - stayed) * worth.refused + stayed * worth.kept - (reader.effort - before.effort)
    credit = min(credit + gain, Self.mostCredit)
    step = credit < 0 ? Self.firstStep : min((gain < 0 ? 2 : 8) * step, 1024)
    return count
  }
}
