internal import Platform
internal import SQL
internal import Shell
internal import Synod
internal import Syntax
internal import Values

/// A publisher, over one connection for replication. One thread.
///
/// What is asked of it is what PostgreSQL 10 and later answer, and SynodDB.
final class Publisher {
  /// What the copy of a table takes.
  struct Source {
    /// Names, quoted, with commas.
    var columns: String
    var statement: String
    /// Its name, quoted.
    var table: String
    var isPartitioned: Bool
  }

  private let connection: RemoteConnection
  /// As PostgreSQL numbers it: 150004.
  private let version: Int
  private static let connectTimeoutSeconds = 30
  /// Values in forms that do not depend on the publisher's settings.
  private static let options = "-c datestyle=ISO -c intervalstyle=postgres -c extra_float_digits=3"

  /// - Throws: syntax_error for what is no connection string.
  static func settings(_ text: String) throws(SQLError) -> ConnectionSettings {
    do throws(ShellProblem) { return try ConnectionSettings(publisher: text) } catch {
      throw SQLError(.syntaxError, "invalid connection string syntax: \(error.message)")
    }
  }

  /// - Parameters:
  ///   - name: what the publisher calls us in pg_stat_replication.
  ///   - isWanted: whether its answers are still waited for.
  init(_ text: String, name: String, while isWanted: @escaping () -> Bool = { true }) throws(SQLError) {
    var settings = try Self.settings(text)
    if settings.connectTimeoutSeconds == 0 { settings.connectTimeoutSeconds = Self.connectTimeoutSeconds }
    let own = settings.parameters.first { $0.name == "options" }?.value
    settings.parameters.removeAll { ["options", "replication", "application_name"].contains($0.name) }
    settings.parameters += [
      ("replication", "database"), ("application_name", name),
      ("options", own.map { "\($0) \(Self.options)" } ?? Self.options),
    ]
    do throws(DatabaseError) {
      connection = try RemoteConnection(settings, reconnects: false) { _ in nil }
      connection.leaveUnattended(while: isWanted)
      version = Int(try connection.ask("SHOW server_version_num").first?.first.flatMap { $0 } ?? "") ?? 0
    } catch {
      throw SQLError(
        SQLState(rawValue: "08006"), "could not connect to the publisher: \(error.message)", detail: error.detail,
        hint: error.hint)
    }
  }

  /// Says goodbye. The connection must not end before: whoever streams does not hold it.
  func close() { try? connection.close() }

  func rows(_ question: String) throws(SQLError) -> [[String?]] {
    do throws(DatabaseError) { return try connection.ask(question) } catch { throw SQLError(ofPublisher: error) }
  }

  private static func list(_ names: [String]) -> String {
    names.map { SQLWriter.literal($0) }.joined(separator: ", ")
  }

  // MARK: Publications

  func published(_ publications: [String]) throws(SQLError) -> PublishedNames {
    let list = Self.list(publications)
    let known = try rows("SELECT pubname FROM pg_catalog.pg_publication WHERE pubname IN (\(list))").map { $0[0] ?? "" }
    let tables = try rows(
      """
      SELECT DISTINCT schemaname, tablename FROM pg_catalog.pg_publication_tables WHERE pubname IN (\(list)) ORDER BY 1, 2
      """)
    return PublishedNames(
      tables: tables.map { PublishedNames.Table(schema: $0[0] ?? "", name: $0[1] ?? "") },
      missing: publications.filter { !known.contains($0) })
  }

  /// How the tables are copied that the publications send.
  func sources(_ publications: [String]) throws(SQLError) -> [PublishedNames.Table: Source] {
    let hasParts = version >= 150_000
    let isStored = version >= 120_000 ? " AND a.attgenerated = ''" : ""
    let isSent = hasParts ? " AND a.attname = ANY (t.attnames)" : ""
    let found = try rows(
      """
      SELECT c.relkind, (SELECT pg_catalog.string_agg(pg_catalog.quote_ident(a.attname), ', ' ORDER BY a.attnum) \
      FROM pg_catalog.pg_attribute a WHERE a.attrelid = c.oid AND a.attnum > 0 AND NOT a.attisdropped\(isStored)\(isSent)), \
      \(hasParts ? "t.rowfilter" : "NULL"), t.schemaname, t.tablename FROM pg_catalog.pg_publication_tables t \
      JOIN pg_catalog.pg_namespace n ON n.nspname = t.schemaname \
      JOIN pg_catalog.pg_class c ON c.relnamespace = n.oid AND c.relname = t.tablename \
      WHERE t.pubname IN (\(Self.list(publications)))
      """)
    return Dictionary(grouping: found) { PublishedNames.Table(schema: $0[3] ?? "", name: $0[4] ?? "") }
      .reduce(into: [:]) { $0[$1.key] = Self.source($1.key, $1.value) }
  }

  /// - Parameter found: a row for each publication that has the table.
  private static func source(_ table: PublishedNames.Table, _ found: [[String?]]) -> Source? {
    guard let first = found.first, let columns = first[1] else { return nil }
    let conditions = found.map { $0[2] }
    // Rows that any of the publications sends.
    let condition =
      conditions.contains(nil) ? "" : " WHERE " + conditions.map { "(\($0 ?? ""))" }.joined(separator: " OR ")
    let name = "\(SQLWriter.quoted(table.schema)).\(SQLWriter.quoted(table.name))"
    // Tables that inherit from it are copied on their own.
    let only = first[0] == "p" ? "" : "ONLY "
    return Source(
      columns: columns, statement: "COPY (SELECT \(columns) FROM \(only)\(name)\(condition)) TO STDOUT", table: name,
      isPartitioned: first[0] == "p")
  }

  /// The rows of a table, as the open transaction's snapshot has them.
  ///
  /// - Throws: serialization_failure where it was written anew since: PostgreSQL would show it empty.
  func copy(_ source: Source) throws(SQLError) -> CopyStream {
    // Locked from here on.
    _ = try rows("SELECT FROM \(source.isPartitioned ? "" : "ONLY ")\(source.table) LIMIT 0")
    let table = "\(SQLWriter.literal(source.table))::pg_catalog.regclass"
    let members = source.isPartitioned ? "SELECT relid FROM pg_catalog.pg_partition_tree(\(table))" : table
    let rewritten = try rows(
      "SELECT 1 FROM pg_catalog.pg_class WHERE oid IN (\(members)) AND relfilenode <> pg_catalog.pg_relation_filenode(oid)"
    )
    guard rewritten.isEmpty else {
      throw SQLError(
        .serializationFailure, "the publisher has written table \(source.table) anew: it needs a new snapshot")
    }
    return try stream(source.statement)
  }

  private func stream(_ statement: String) throws(SQLError) -> CopyStream {
    do throws(DatabaseError) { return try connection.stream(statement) } catch { throw SQLError(ofPublisher: error) }
  }

  // MARK: Slots

  /// Makes a slot; the place where it begins. With `usesSnapshot` the open transaction shows what ended before it.
  @discardableResult
  func createSlot(_ name: String, usesSnapshot: Bool = false) throws(SQLError) -> UInt64 {
    let snapshot = usesSnapshot ? "USE_SNAPSHOT" : "NOEXPORT_SNAPSHOT"
    let row = try rows("CREATE_REPLICATION_SLOT \(SQLWriter.quoted(name)) LOGICAL pgoutput \(snapshot)").first
    guard let row, row.count > 1, let place = row[1] else {
      throw SQLError(.protocolViolation, "the publisher did not say where replication slot \"\(name)\" begins")
    }
    return try LogPlace.read(place)
  }

  /// Drops a slot, if it is there. Whoever has just read it may not have left yet: that is waited for, so long.
  func dropSlot(_ name: String, patienceNanoseconds: UInt64 = 0) throws(SQLError) {
    let clock = LinuxClock()
    let deadline = clock.bootNanoseconds &+ patienceNanoseconds
    while true {
      do throws(SQLError) {
        _ = try rows("DROP_REPLICATION_SLOT \(SQLWriter.quoted(name))")
        return
      } catch {
        if error.state == .undefinedObject { return }
        guard error.state.rawValue == "55006", clock.bootNanoseconds < deadline else { throw error }
        FutexWord().wait(while: 0, timeoutNanoseconds: 20_000_000)
      }
    }
  }

  /// The changes behind `place`.
  func follow(_ subscription: SubscriptionDescriptor, _ slot: String, from place: UInt64) throws(SQLError) -> CopyStream
  {
    let names = subscription.publications.map { SQLWriter.quoted($0) }.joined(separator: ",")
    let binary = subscription.isBinary && version >= 140_000 ? ", binary 'true'" : ""
    return try stream(
      """
      START_REPLICATION SLOT \(SQLWriter.quoted(slot)) LOGICAL \(LogPlace.text(place)) \
      (proto_version '1', publication_names \(SQLWriter.literal(names))\(binary))
      """)
  }
}

extension SQLError {
  init(ofPublisher error: DatabaseError) {
    self.init(
      SQLState(rawValue: error.sqlState), "the publisher says: \(error.message)", detail: error.detail, hint: error.hint
    )
  }
}
