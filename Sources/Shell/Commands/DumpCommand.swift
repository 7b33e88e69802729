import Synod
internal import Syntax

/// `.dump`: statements that make the database again, from one snapshot.
///
/// Running the output against an empty database gives an equal one, whose dump is the same text. What comes when, and what is
/// not in it, is SchemaScript's.
struct DumpCommand {
  var pattern: String?
  /// False: definitions alone, and where sequences stand.
  var hasRows = true

  func run(_ shell: Shell) throws {
    guard shell.connection.transactionStatus == .idle else {
      throw ShellProblem("a transaction is open; a dump reads from a transaction of its own")
    }
    try shell.connection.rows("BEGIN ISOLATION LEVEL REPEATABLE READ READ ONLY")
    defer { _ = try? shell.connection.rows("ROLLBACK") }
    try shell.connection.rows(SchemaScript.settings)
    let script = try SchemaScript(shell.connection, matches: pattern.map { pattern in { matches($0, pattern) } })
    func write(_ statements: [String]) { for each in statements { shell.write(each + ";\n") } }
    shell.write("-- SynodDB dump\nBEGIN;\n")
    write(
      ["client_encoding = 'UTF8'", "standard_conforming_strings = on", "search_path = public"].map { "SET LOCAL " + $0 }
    )
    write(script.beforeRows)
    if hasRows {
      for table in script.tables { try writeRows(of: table, shell) }
      if pattern == nil { try writeLargeObjects(shell) }
      for topic in script.topics { try writeTopic(topic, shell) }
    }
    shell.write("\n")
    write(script.afterRows)
    write(try script.sequenceValues())
    write(script.comments)
    write(script.publications.flatMap(\.statements))
    if let subscriptions = script.subscriptions {
      write(subscriptions)
    } else {
      shell.write("-- Subscriptions are left out: only a superuser reads how their publishers are reached.\n")
    }
    shell.write("COMMIT;\n")
  }

  /// What is kept of a topic, and the places of its consumers.
  private func writeTopic(_ name: String, _ shell: Shell) throws {
    let sink = StatementSink(shell)
    try shell.connection.execute("SELECT statement FROM synod_topic_script(\(SQLWriter.literal(name)))", into: sink)
    sink.buffer.flush()
  }

  private func writeRows(of table: SchemaObject, _ shell: Shell) throws {
    let columns = table.storedColumns.map { SQLWriter.quoted($0) }.joined(separator: ", ")
    var target = table.qualifiedName
    if table.storedColumns.count < table.columns.count { target += " (\(columns))" }
    if table.definition.contains("GENERATED ALWAYS AS IDENTITY") { target += " OVERRIDING SYSTEM VALUE" }
    let sink = DumpSink(shell: shell, table: table.qualifiedName, target: target)
    defer { sink.progress.end() }
    try shell.connection.execute("SELECT \(columns) FROM ONLY \(table.qualifiedName)", into: sink)
    sink.finish()
  }

  /// Large objects keep their numbers, by which rows name them.
  private func writeLargeObjects(_ shell: Shell) throws {
    let pieceSizeBytes = 256 << 10
    for row in try shell.connection.rows("SELECT oid FROM pg_catalog.pg_largeobject_metadata ORDER BY oid") {
      guard let id = row[0] else { continue }
      shell.write("SELECT pg_catalog.lo_create(\(id));\n")
      var offset = 0
      while true {
        let piece = try shell.connection.rows("SELECT pg_catalog.lo_get(\(id), \(offset), \(pieceSizeBytes))")
        guard let text = piece.first?.first ?? nil, text.utf8.count > 2 else { break }
        shell.write("SELECT pg_catalog.lo_put(\(id), \(offset), '\(text)');\n")
        offset += pieceSizeBytes
      }
    }
  }
}

/// Writes statements that a query answers with.
private final class StatementSink: ResultHandler {
  var buffer: OutputBuffer

  init(_ shell: Shell) {
    let output = shell.outputOnce ?? shell.output
    buffer = OutputBuffer { output.write($0) }
  }

  func row(_ fields: [String?]) { buffer.write((fields.first.flatMap(\.self) ?? "") + ";\n") }
}

/// Writes rows as INSERT statements of many rows.
private final class DumpSink: ResultHandler {
  private static let rowsPerStatement = 1000
  private static let statementSizeBytes = 1 << 20
  private let shell: Shell
  private let table: String
  /// The table, and its columns where not all are given.
  private let target: String
  private var kinds: [OutputColumn.Kind] = []
  /// Of the open statement.
  private var rows = 0
  private var sizeBytes = 0
  private var line: [UInt8] = []
  private var buffer: OutputBuffer
  var progress: Progress

  init(shell: Shell, table: String, target: String) {
    self.shell = shell
    self.table = table
    self.target = target
    let output = shell.outputOnce ?? shell.output
    buffer = OutputBuffer { output.write($0) }
    progress = Progress(total: nil, isShown: shell.isInteractive)
  }

  func columns(_ columns: [Column]) { kinds = columns.map(\.kind.outputKind) }

  func row(_ fields: [String?]) {
    // All there is to say of it is that it is there.
    guard !fields.isEmpty else { return buffer.write("INSERT INTO \(table) DEFAULT VALUES;\n") }
    line.removeAll(keepingCapacity: true)
    for (field, kind) in zip(fields, kinds) {
      if line.isEmpty { line.append(UInt8(ascii: "(")) } else { line += [UInt8(ascii: ","), UInt8(ascii: " ")] }
      appendLiteral(field, kind, to: &line)
    }
    line.append(UInt8(ascii: ")"))
    if rows == Self.rowsPerStatement || sizeBytes >= Self.statementSizeBytes { endStatement() }
    buffer.write(rows == 0 ? "INSERT INTO \(target) VALUES\n" : ",\n")
    buffer.write(line)
    progress.advance(by: line.count)
    rows += 1
    sizeBytes += line.count
  }

  private func endStatement() {
    if rows > 0 { buffer.write(";\n") }
    rows = 0
    sizeBytes = 0
  }

  func finish() {
    endStatement()
    buffer.flush()
  }
}
