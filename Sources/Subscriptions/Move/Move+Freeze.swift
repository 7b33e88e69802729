internal import Platform
internal import Shell
package import Synod

/// The old database stops taking writes.
extension Move {
  /// The other clients of the database. The kind of another role's session may be hidden.
  private static let clients = """
    pg_catalog.pg_stat_activity WHERE datname = current_database() AND pid <> pg_catalog.pg_backend_pid() \
    AND usesysid IS NOT NULL AND coalesce(backend_type, 'client backend') = 'client backend' \
    AND pid NOT IN (SELECT pid FROM pg_catalog.pg_stat_replication)
    """
  private static let database = "(SELECT oid FROM pg_catalog.pg_database WHERE datname = current_database())"

  /// Who could commit there behind the switch: what to do, and the question for their names.
  private static let writers: [(advice: String, question: String)] = [
    (
      "End these prepared transactions",
      "SELECT gid FROM pg_catalog.pg_prepared_xacts WHERE database = current_database()"
    ),
    (
      "Disable these subscriptions",
      "SELECT subname FROM pg_catalog.pg_subscription WHERE subenabled AND subdbid = \(database)"
    ),
    (
      "RESET default_transaction_read_only of these roles",
      """
      SELECT DISTINCT r.rolname FROM pg_catalog.pg_db_role_setting s JOIN pg_catalog.pg_roles r ON r.oid = s.setrole, \
      pg_catalog.unnest(s.setconfig) c WHERE s.setdatabase IN (0, \(database)) \
      AND c ~* '^default_transaction_read_only=(of|f|n|0)'
      """
    ),
    (
      "End the sessions of these roles, or switch as one that may (pg_signal_backend; for a superuser's, a superuser)",
      """
      SELECT rolname FROM pg_catalog.pg_roles WHERE oid IN (SELECT usesysid FROM \(clients)) \
      AND pg_catalog.current_setting('is_superuser') <> 'on' \
      AND (rolsuper OR NOT (pg_catalog.pg_has_role(oid, 'USAGE') OR pg_catalog.pg_has_role('pg_signal_backend', 'USAGE')))
      """
    ),
  ]

  private func requireNoWriters() throws(DatabaseError) {
    var advice: [String] = []
    for writer in Self.writers {
      let names = try source.values(writer.question)
      if !names.isEmpty { advice.append("\(writer.advice): \(names.joined(separator: ", ")).") }
    }
    guard !advice.isEmpty else { return }
    throw DatabaseError(
      sqlState: "55000", message: "the old database could still be written to after the switch",
      hint: advice.joined(separator: " "))
  }

  /// Lets the old database only read, for whoever connects from now on. False where it knows no such setting: whoever writes
  /// there is to be stopped by other means.
  package func freeze() throws(DatabaseError) -> Bool {
    try requireNoWriters()
    let name = try source.value("SELECT pg_catalog.quote_ident(current_database())")
    // This session goes on writing.
    try source.rows("SET default_transaction_read_only = off")
    do throws(DatabaseError) {
      try source.rows("ALTER DATABASE \(name) SET default_transaction_read_only = on")
    } catch {
      guard error.sqlState == "0A000" else { throw error }
      return false
    }
    return true
  }

  /// Has all others connect again, and waits until they have left: who is told to may be in the midst of a commit.
  package func endClients() throws(DatabaseError) {
    var left = try source.values("SELECT pid FROM \(Self.clients)")
    while !left.isEmpty {
      left = try source.values(
        "SELECT pid, pg_catalog.pg_terminate_backend(pid) FROM \(Self.clients) AND pid IN (\(left.joined(separator: ", ")))"
      )
      FutexWord().wait(while: 0, timeoutNanoseconds: 20_000_000)
    }
    try requireNoWriters()
  }
}
