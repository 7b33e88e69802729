internal import CInterface
internal import Glibc
internal import SQL
internal import Synod
internal import Syntax
internal import Values

/// What a `synod_statement *` stands for: a prepared statement, its parameters and the rows of its last run.
@safe final class Query {
  let connection: Connection
  /// The connection's handle, by which its thread takes it.
  let owner: Handle
  /// Its own, once it has one.
  var handle: Handle?

  private let prepared: PreparedStatement
  private let converter: ParameterConverter
  private let result: KeptResult
  private var parameters: [SQLValue]
  let cells = RowCells()
  private enum Standing { case ready, running, done }
  private var standing = Standing.ready

  init(
    _ connection: Connection, _ owner: Handle, _ text: String, _ types: [SQLType]
  ) throws(SQLError) {
    self.connection = connection
    self.owner = owner
    let session = connection.session.sql
    prepared = try session.prepare("", text, parameterTypes: types)
    converter = ParameterConverter(session)
    result = KeptResult(session)
    parameters = Array(repeating: .null, count: prepared.parameterTypes.count)
  }

  deinit { forgetNames() }

  // MARK: Parameters

  var parameterCount: Int { parameters.count }

  /// Sets parameter `number`, counted from 1; false where there is none.
  func bind(_ number: Int, _ value: SQLValue) -> Bool {
    guard number >= 1, number <= parameters.count else { return false }
    parameters[number - 1] = value
    return true
  }

  // MARK: Rows

  /// Runs the statement if it is not running, and goes to its next row.
  ///
  /// - Returns: false where there is none.
  func step() throws(SQLError) -> Bool {
    do throws(SQLError) {
      switch standing {
      case .ready: try run()
      case .running: break
      case .done: return false
      }
      if let row = unsafe try result.nextRow() {
        // Outside of a statement an application's own types are found as where parameters are read.
        let session = connection.session.sql
        try session.readingParameters { () throws(SQLError) in
          unsafe try cells.load(row, result.columns, session.textFormat)
        }
        return true
      }
    } catch {
      reset()
      throw error
    }
    cells.clear()
    standing = .done
    return false
  }

  private func run() throws(SQLError) {
    result.reset()
    try converter.run(prepared, parameters, into: result)
    cells.prepare(width: result.columns.count)
    if let tag = result.tag { connection.note(tag) }
    standing = .running
  }

  /// Forgets the rows.
  func reset() {
    result.reset()
    cells.clear()
    standing = .ready
  }

  // MARK: What is told of it

  /// Those of the rows, and before there are any those that there will be.
  var columns: [ColumnDescription] { standing == .ready ? prepared.columns ?? [] : result.columns }

  /// What SQL calls a column's type. The caller has taken the connection, which knows the application's own types.
  func typeName(_ column: ColumnDescription) -> String {
    (try? connection.session.sql.readingParameters { () throws(SQLError) in column.type.description }) ?? ""
  }

  private var names: [String: UnsafeMutablePointer<CChar>] = unsafe [:]

  /// A text in C's form, which lasts as long as the statement.
  @unsafe func lasting(_ text: String) -> UnsafePointer<CChar>? {
    if let known = unsafe names[text] { return unsafe UnsafePointer(known) }
    guard let copy = unsafe strdup(text) else { return nil }
    unsafe names[text] = copy
    return unsafe UnsafePointer(copy)
  }

  private func forgetNames() {
    unsafe names.values.forEach { unsafe free($0) }
    unsafe names = [:]
  }

  /// The tag of the last run.
  var tag: String? { standing == .ready ? nil : result.tag }
}
