package import Syntax
internal import Values

// A publisher's changes, applied.
//
//   B change … C  B change … C  (no more has come)  ─▶  one transaction here, with the place behind the last C
//
// 1. What has come together is committed together: a follower that is behind catches up without a write to the disk for each
//    of the publisher's transactions, and readers see each of them whole or not at all.
// 2. After a failure each is applied alone, so that those before the one at fault are kept, and it can be named. It is one of
//    the next `mostChanges`.
// 3. Nothing is confirmed that is not durable here.

package final class ChangeApplier {
  private typealias Told = (place: UInt64, number: UInt32)

  private let work: SubscriptionSession
  /// How many are still applied alone.
  private var alone: Int
  private var relations: [UInt32: ChangeMessage.Relation] = [:]
  private var targets: (catalog: UInt64, tables: [UInt32: AppliedTable]) = (0, [:])
  /// Where the publisher's transaction stands that is being told; nil between two.
  private var current: Told?
  /// What was told whole.
  private var reached: UInt64
  private var count = 0
  /// Whether whole transactions wait for their commit: a failure takes them along.
  package private(set) var holdsEarlier = false
  /// Whether a transaction is to be passed over: the next one, or none.
  private var maySkip: Bool
  private static let mostChanges = 2000

  package init(_ work: SubscriptionSession, appliesSingly: Bool) {
    self.work = work
    alone = appliesSingly ? Self.mostChanges : 0
    reached = work.place
    maySkip = work.subscription.skipped > 0
  }

  /// Up to where the publisher may forget.
  package var confirmed: UInt64 { work.isOpen ? work.place : max(reached, work.place) }
  /// Whether something waits for `flush`, which may be called now.
  package var isDue: Bool { work.isOpen && current == nil }

  /// The publisher has nothing for us up to here.
  package func pass(_ place: UInt64) throws(SQLError) {
    guard current == nil, place > reached else { return }
    if !work.isOpen { try work.requireUnaltered() }
    reached = place
  }

  /// Commits what was applied, as far as transactions are whole.
  package func flush() throws(SQLError) {
    guard isDue else { return }
    count = 0
    try work.commit(reaching: reached)
    holdsEarlier = false
  }

  /// Takes a message of the plugin.
  package func take(_ message: [UInt8]) throws(SQLError) {
    switch try ChangeMessage(message) {
    case .begin(let place, let number): current = (place, number)
    case .commit(let end): try commit(end)
    case .relation(let relation):
      relations[relation.id] = relation
      targets.tables[relation.id] = nil
    case .insert(let id, let new):
      try apply("INSERT", id) { (table) throws(SQLError) in
        try Bytes.with(message) { (bytes) throws(SQLError) in try table.insert(new, bytes, work) }
      }
    case .update(let id, let old, let new):
      try apply("UPDATE", id) { (table) throws(SQLError) in
        try Bytes.with(message) { (bytes) throws(SQLError) in try table.update(old: old, new: new, bytes, work) }
      }
    case .delete(let id, let old):
      try apply("DELETE", id) { (table) throws(SQLError) in
        try Bytes.with(message) { (bytes) throws(SQLError) in try table.delete(old, bytes, work) }
      }
    case .truncate(let ids, let restartsSequences): try truncate(ids, restartsSequences)
    case .other: break
    }
  }

  private var isSkipped: Bool { maySkip && current?.place == work.subscription.skipped }

  private func commit(_ end: UInt64) throws(SQLError) {
    // What is passed over must not come again.
    if isSkipped { try work.begin() }
    let hadChanges = work.isOpen
    let ended = current
    current = nil
    try pass(end)
    if alone > 0 || maySkip || count >= Self.mostChanges {
      do throws(SQLError) { try flush() } catch {
        throw holdsEarlier ? error : located(error, "COMMIT", nil, in: ended)
      }
    }
    holdsEarlier = work.isOpen
    alone = max(0, alone - 1)
    guard maySkip, hadChanges else { return }
    maySkip = false
    try work.alter("SKIP (lsn = NONE)")
  }

  // MARK: One change

  private func apply(
    _ what: String, _ id: UInt32, _ body: (AppliedTable) throws(SQLError) -> Void
  ) throws(SQLError) {
    guard let current else { throw SQLError(.protocolViolation, "the publisher sent a change outside a transaction") }
    guard !isSkipped else { return }
    let relation = try relation(id)
    do throws(SQLError) {
      try work.begin()
      let table = try target(relation)
      guard work.tables[table.table.id]?.takes(current.place) == true else { return }
      count += 1
      try body(table)
    } catch { throw located(error, what, relation, in: current) }
  }

  /// With what was being applied, and what one needs to pass it over.
  private func located(
    _ error: SQLError, _ what: String, _ relation: ChangeMessage.Relation?, in transaction: Told?
  ) -> SQLError {
    var told = error
    let table = relation.map { " for replication target relation \"\($0.schema).\($0.name)\"" } ?? ""
    let place = transaction.map { " in transaction \($0.number), finished at \(LogPlace.text($0.place))" } ?? ""
    told.context.append("processing remote data during \"\(what)\"\(table)\(place)")
    return told
  }

  private func relation(_ id: UInt32) throws(SQLError) -> ChangeMessage.Relation {
    guard let relation = relations[id] else {
      throw SQLError(.protocolViolation, "the publisher sent a change of table \(id), which it has not described")
    }
    return relation
  }

  private func target(_ relation: ChangeMessage.Relation) throws(SQLError) -> AppliedTable {
    let catalog = try work.catalog()
    if targets.catalog != catalog.serial { targets = (catalog.serial, [:]) }
    if let known = targets.tables[relation.id] { return known }
    let made = try AppliedTable(relation, catalog, try work.session.rights())
    targets.tables[relation.id] = made
    return made
  }

  private func truncate(_ ids: [UInt32], _ restartsSequences: Bool) throws(SQLError) {
    guard let current, !isSkipped, let first = ids.first else { return }
    let relation = try relation(first)
    do throws(SQLError) {
      try work.begin()
      let catalog = try work.catalog()
      var names: [String] = []
      for id in ids {
        let table = try target(try self.relation(id)).table
        if work.tables[table.id]?.takes(current.place) == true { names.append(catalog.ownRows(table)) }
      }
      guard !names.isEmpty else { return }
      count += 1
      try work.run("TRUNCATE \(names.joined(separator: ", "))\(restartsSequences ? " RESTART IDENTITY" : "")")
    } catch { throw located(error, "TRUNCATE", relation, in: current) }
  }
}
