package import Shell
package import Synod
internal import Syntax

// A PostgreSQL database moves in.
//
//   begin    there: a publication of all tables, a slot      here, in one transaction: definitions and a subscription
//   follow   the subscription copies the tables, then applies what changes
//   switch   there: nothing more is written      here: the rest is applied, sequences are set, the subscription is dropped
//
// Where it is lies in the two databases alone: who begins again goes on.

package final class Move {
  /// How far it is.
  package struct Progress: Equatable, Sendable {
    package var state = ""
    package var tables = 0
    package var copiedTables = 0
    package var table: String?
    package var copiedRows = 0
    /// What the old side has written that is not applied yet, in bytes of its log; nil before that is known.
    package var lagBytes: Int?
    package var error: String?
    /// Whether the tables are copied, and what was written until a moment ago is applied.
    package var hasCaughtUp: Bool {
      state == "following" && copiedTables == tables && lagBytes.map { $0 < 1 << 20 } ?? false
    }
  }

  /// What the subscription is called, and what the names of the publication and the slot begin with.
  package static let name = "synod_move"

  /// The name of the slot and the publication: of this target alone, since another move would take its changes.
  private let slot: String
  private let isSubscribed: Bool
  private let settings: ConnectionSettings
  package let source: any ShellConnection
  private let target: any ShellConnection

  /// - Parameter settings: how the old side is reached, from here and from where the new one is.
  package init(from settings: ConnectionSettings, to target: any ShellConnection) throws(DatabaseError) {
    self.target = target
    let begun = try target.values(
      "SELECT subpublications[1] FROM pg_catalog.pg_subscription WHERE subname = \(Self.literal(Self.name))"
    ).first
    let identity = try target.value("SHOW synod.session_token").prefix { $0 != ":" }
    (slot, isSubscribed) = (begun ?? "\(Self.name)_\(identity)", begun != nil)
    // Whoever follows from the new side is asked for no password.
    final class Answer { var password: String? }
    let answer = Answer()
    source = try RemoteConnection(settings, reconnects: false) { user in
      answer.password = askPassword(for: user)
      return answer.password
    }
    var known = settings
    known.password = answer.password ?? settings.password
    self.settings = known
  }

  package func close() { try? source.close() }

  private static func literal(_ text: String) -> String { SQLWriter.literal(text) }

  // MARK: Begin

  /// Whether an earlier run has begun it.
  ///
  /// - Throws: object_not_in_prerequisite_state where that was not from this database.
  package func hasBegun() throws(DatabaseError) -> Bool {
    guard isSubscribed else { return false }
    guard try MovePlan.slots(source).contains(slot) else {
      throw DatabaseError(
        sqlState: "55000", message: "a move into the new database has begun, but the old one has no slot \"\(slot)\"",
        hint: "Name the old database that it began with. If the slot was dropped, move into an empty database again.")
    }
    return true
  }

  package func begin(_ plan: MovePlan) throws(DatabaseError) {
    let known = try target.values(MovePlan.roleNames)
    let missing = plan.roles.filter { !known.contains($0) }
    guard missing.isEmpty else {
      throw DatabaseError(
        sqlState: "42704",
        message: "policies name roles that the new database lacks: \(missing.joined(separator: ", "))",
        hint: "CREATE ROLE there, and run this again.")
    }
    try clear()
    do throws(DatabaseError) {
      for table in plan.keyless { try sendWholeRows(of: table) }
      let tables = plan.tables.map { "ONLY \($0)" }.joined(separator: ", ")
      try source.rows("CREATE PUBLICATION \(SQLWriter.quoted(slot))\(tables.isEmpty ? "" : " FOR TABLE \(tables)")")
      try source.rows(
        "SELECT pg_catalog.pg_create_logical_replication_slot(\(Self.literal(slot)), 'pgoutput')")
      try makeDefinitions(plan)
    } catch {
      try? clear()
      throw error
    }
  }

  private func sendWholeRows(of table: String) throws(DatabaseError) {
    // While it waits for the table, all of its users wait behind it.
    try source.rows("SET lock_timeout = '3s'")
    defer { _ = try? source.rows("RESET lock_timeout") }
    do throws(DatabaseError) { try source.rows("ALTER TABLE \(table) REPLICA IDENTITY FULL") } catch {
      guard error.sqlState == "55P03" else { throw error }
      throw DatabaseError(
        sqlState: error.sqlState, message: "a long transaction uses table \(table) of the old database",
        hint: "Run this again when it has ended.")
    }
  }

  /// Removes what an attempt has left there that came to nothing.
  private func clear() throws(DatabaseError) {
    try source.rows("DROP PUBLICATION IF EXISTS \(SQLWriter.quoted(slot))")
    try source.rows(
      """
      SELECT pg_catalog.pg_drop_replication_slot(slot_name) FROM pg_catalog.pg_replication_slots \
      WHERE slot_name = \(Self.literal(slot))
      """)
  }

  private func makeDefinitions(_ plan: MovePlan) throws(DatabaseError) {
    try target.rows("BEGIN")
    do throws(DatabaseError) {
      try target.rows("SET LOCAL search_path = public")
      for statement in plan.statements { try target.rows(statement) }
      // An error is better than the part of the rows that policies show.
      let connection = settings.words + " options='-c row_security=off'"
      try target.rows(
        """
        CREATE SUBSCRIPTION \(Self.name) CONNECTION \(Self.literal(connection)) PUBLICATION \(SQLWriter.quoted(slot)) \
        WITH (create_slot = false, slot_name = \(SQLWriter.quoted(slot)))
        """)
      try target.rows("COMMIT")
    } catch {
      _ = try? target.rows("ROLLBACK")
      throw error
    }
  }

  // MARK: Follow

  package func progress() throws(DatabaseError) -> Progress {
    let row = try target.rows(
      """
      SELECT state, tables, copied_tables, copying, copied_rows, applied_lsn, coalesce(error || coalesce(E'\\n' || error_detail, ''), '') \
      FROM synod_subscriptions WHERE name = \(Self.literal(Self.name))
      """
    ).first
    guard let row, row.count == 7 else {
      throw DatabaseError(sqlState: "55000", message: "the new database follows the old one no more")
    }
    var progress = Progress(state: row[0] ?? "")
    progress.tables = row[1].flatMap { Int($0) } ?? 0
    progress.copiedTables = row[2].flatMap { Int($0) } ?? 0
    progress.table = row[3]
    progress.copiedRows = row[4].flatMap { Int($0) } ?? 0
    if let error = row[6], !error.isEmpty { progress.error = error }
    if let applied = row[5], progress.state == "following" {
      let lag = try source.rows(
        "SELECT pg_catalog.pg_wal_lsn_diff(pg_catalog.pg_current_wal_flush_lsn(), \(Self.literal(applied)))"
      ).first?.first.flatMap { $0 }
      progress.lagBytes = lag.flatMap { Int($0) }.map { max(0, $0) }
    }
    return progress
  }

  // MARK: Switch

  /// Waits until all is applied that was written there before the call. `wait` is called between looks.
  package func catchUp(_ wait: (Progress) throws(DatabaseError) -> Void) throws(DatabaseError) {
    let end = try source.rows("SELECT pg_catalog.pg_current_wal_insert_lsn()").first?.first.flatMap { $0 } ?? "0/0"
    // Something behind that place, so that the stream passes it.
    try source.rows("ALTER PUBLICATION \(SQLWriter.quoted(slot)) SET (publish = 'insert, update, delete, truncate')")
    while true {
      let isDone = try target.rows(
        """
        SELECT 1 FROM synod_subscriptions WHERE name = \(Self.literal(Self.name)) AND state = 'following' \
        AND copied_tables = tables AND applied_lsn >= \(Self.literal(end))
        """)
      if !isDone.isEmpty { return }
      try wait(try progress())
    }
  }

  /// What is in no stream of changes: where sequences stand, rows of materialized views, and triggers that would have fired a
  /// second time. Returns what could not be done.
  ///
  /// - Throws: where a sequence is there and cannot be set: it would give its numbers twice.
  package func complete() throws(DatabaseError) -> [String] {
    var failures: [String] = []
    try source.rows("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY")
    defer { _ = try? source.rows("ROLLBACK") }
    try source.rows(SchemaScript.settings)
    let views = try target.rows(
      "SELECT pg_catalog.quote_ident(schemaname) || '.' || pg_catalog.quote_ident(matviewname) FROM pg_catalog.pg_matviews"
    )
    let script = try SchemaScript(source)
    let sequences = try script.sequenceValues()
    try target.rows("SET search_path = public")
    for statement in sequences + script.replicaTriggers + views.map({ "REFRESH MATERIALIZED VIEW \($0[0] ?? "")" }) {
      do throws(DatabaseError) { try target.rows(statement) } catch {
        if error.sqlState != "42P01", sequences.contains(statement) { throw error }
        failures.append("\(statement): \(error.message)")
      }
    }
    return failures
  }

  /// The two part. What is left there is the old database, with what `begin` has done to it undone but for replica identities.
  package func finish() throws(DatabaseError) {
    try target.rows("DROP SUBSCRIPTION \(Self.name)")
    try source.rows("DROP PUBLICATION IF EXISTS \(SQLWriter.quoted(slot))")
  }
}
