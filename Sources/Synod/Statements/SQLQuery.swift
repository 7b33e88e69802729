internal import Syntax

/// A statement with the values that belong to it.
///
/// Written as a string literal, it takes what stands in `\(…)` as parameters: the text of the statement and the values go
/// their own ways, so nothing that a user typed can become part of the statement.
///
/// ```swift
/// let name = "x'; DROP TABLE account; --"
/// try await database.query("SELECT * FROM account WHERE name = \(name)")            // … WHERE name = $1
/// try await database.query("SELECT * FROM account WHERE id = ANY(\([1, 2, 3]))")    // an array
/// try await database.execute("INSERT INTO account \(values: account)")              // (name, balance) VALUES ($1, $2)
/// try await database.execute("UPDATE account SET \(assignments: changes) WHERE id = \(id)")
/// ```
///
/// What is no value is said so: `\(identifier: column)` is a quoted name, and `\(verbatim: text)` is text of the statement,
/// which must not come from outside. A query can be a part of another: `\(condition)`.
///
/// A parameter takes the type that the statement gives it. Where that says nothing (`SELECT \(1)`) it is text: write
/// `\(1)::int`.
public struct SQLQuery: Sendable, ExpressibleByStringInterpolation {
  enum Part: Sendable {
    case text(String)
    case value(SQLValue)
  }
  private(set) var parts: [Part]
  /// What stands for `$1`, `$2`, … of the text.
  private var numbered: [SQLValue] = []
  /// What cannot be a parameter: said when the statement is run.
  private(set) var failure: DatabaseError?

  /// A statement as it is written, with values for its `$1`, `$2`, …: for text that is made at run time. Never put into `text`
  /// what came from outside.
  public init(verbatim text: String, parameters: [SQLValue] = []) {
    parts = [.text(text)]
    numbered = parameters
  }

  /// A statement without values.
  public init(stringLiteral value: String) { parts = [.text(value)] }

  /// A statement with values between its text.
  public init(stringInterpolation: StringInterpolation) {
    parts = stringInterpolation.parts
    failure = stringInterpolation.failure
  }

  /// What the database is given. Values between the text are numbered behind those that the text numbers itself.
  ///
  /// - Throws: what was wrong with a value; 42P02 for a `$1` of the text that has none.
  func statement(_ others: [SQLValue] = []) throws(DatabaseError) -> (text: String, parameters: [SQLValue]) {
    if let failure { throw failure }
    let given = numbered + others
    var text = ""
    var parameters = given
    /// Where the numbers stand that were put in here.
    var places: Set<Int> = []
    var mayNumber = false
    for part in parts {
      switch part {
      case .text(let piece):
        mayNumber = mayNumber || piece.utf8.contains(UInt8(ascii: "$"))
        text += piece
      case .value(let value):
        parameters.append(value)
        places.insert(text.utf8.count)
        text += "$\(parameters.count)"
      }
    }
    if mayNumber && !places.isEmpty { try SQLQuery.checkNumbers(text, besides: places, given: given.count) }
    return (text, parameters)
  }

  /// A number of the text's own beyond what was given would take a value that belongs elsewhere.
  private static func checkNumbers(_ text: String, besides places: Set<Int>, given: Int) throws(DatabaseError) {
    let bytes = Array(text.utf8)
    // The parser refuses it.
    if bytes.contains(0) { return }
    let lexer = Lexer(checked: bytes + [0])
    var token = lexer.token(at: 0)
    while token.kind != .end && token.kind != .invalid {
      if token.kind == .parameter, !places.contains(Int(token.start)) {
        let number = String(decoding: bytes[Int(token.start) + 1..<Int(token.end)], as: UTF8.self)
        guard let number = Int(number), number <= given else {
          throw DatabaseError(
            sqlState: "42P02", message: "there is no parameter $\(number)",
            hint: "Give its value behind the statement, or write it between the text.")
        }
      }
      token = lexer.token(at: Int(token.end))
    }
  }

  /// What the compiler makes of a literal with `\(…)` in it.
  public struct StringInterpolation: StringInterpolationProtocol {
    var parts: [Part] = []
    var failure: DatabaseError?

    /// Makes an empty one.
    public init(literalCapacity: Int, interpolationCount: Int) { parts.reserveCapacity(interpolationCount * 2 + 1) }

    /// Text of the statement.
    public mutating func appendLiteral(_ literal: String) { if !literal.isEmpty { parts.append(.text(literal)) } }

    /// A parameter.
    public mutating func appendInterpolation(_ value: some SQLValueConvertible) {
      parts.append(.value(value.sqlValue))
    }

    /// A parameter of any type that can be encoded: a date, a UUID, an enumeration by its raw value, an array; anything else as
    /// JSON.
    public mutating func appendInterpolation(_ value: some Encodable) {
      attempt { () throws(DatabaseError) in [.value(try SQLValue(encoding: value))] }
    }

    /// A parameter.
    public mutating func appendInterpolation(_ value: some SQLValueConvertible & Encodable) {
      parts.append(.value(value.sqlValue))
    }

    /// Another query, with its own values, as a part of this one.
    public mutating func appendInterpolation(_ query: SQLQuery) {
      attempt { () throws(DatabaseError) in
        if let failure = query.failure { throw failure }
        guard query.numbered.isEmpty else {
          throw DatabaseError(
            sqlState: "42P02", message: "a query with numbered parameters cannot be a part of another",
            hint: "Write its values between the text.")
        }
        return query.parts
      }
    }

    /// A name of a table, column or another object, quoted.
    public mutating func appendInterpolation(identifier name: String) { parts.append(.text(SQLQuery.quoted(name))) }

    /// Text of the statement. Never what came from outside.
    public mutating func appendInterpolation(verbatim text: String) { parts.append(.text(text)) }

    /// Columns and values for an INSERT: `(name, balance) VALUES ($1, $2)`. An array gives a row for each of its elements.
    ///
    /// Columns are named like the properties, in lower case with underscores: `departureDelay` is `departure_delay`. Where a
    /// property is nil, the column gets its default, which is NULL where it has none.
    public mutating func appendInterpolation(values row: some Encodable) {
      attempt { () throws(DatabaseError) in try SQLQuery.values(try EncodedRow.rows(of: row)) }
    }

    /// Columns and values for an UPDATE: `name = $1, balance = NULL`.
    public mutating func appendInterpolation(assignments row: some Encodable) {
      attempt { () throws(DatabaseError) in
        let rows = try EncodedRow.rows(of: row)
        guard rows.count == 1 else {
          throw DatabaseError(sqlState: "22023", message: "an UPDATE takes the values of one row, not of \(rows.count)")
        }
        var parts: [Part] = []
        for (index, field) in rows[0].fields.enumerated() {
          parts.append(.text((index == 0 ? "" : ", ") + SQLQuery.quoted(field.column) + " = "))
          parts.append(.value(field.value))
        }
        return parts
      }
    }

    private mutating func attempt(_ body: () throws(DatabaseError) -> [Part]) {
      do throws(DatabaseError) { parts += try body() } catch { failure = failure ?? error }
    }
  }

  private static func quoted(_ name: String) -> String {
    let written = SQLWriter.quoted(name)
    return written == name ? "\"\(name)\"" : written
  }

  private static func values(_ rows: [EncodedRow]) throws(DatabaseError) -> [Part] {
    guard let first = rows.first, !first.fields.isEmpty else {
      throw DatabaseError(sqlState: "22023", message: "there is no row, or none with a column, to take values from")
    }
    let columns = first.fields.map(\.column)
    var parts: [Part] = [.text("(" + columns.map(quoted).joined(separator: ", ") + ") VALUES ")]
    for (index, row) in rows.enumerated() {
      guard row.fields.map(\.column) == columns else {
        throw DatabaseError(sqlState: "22023", message: "row \(index + 1) has other columns than the first")
      }
      parts.append(.text(index == 0 ? "(" : ", ("))
      for (index, field) in row.fields.enumerated() {
        if index > 0 { parts.append(.text(", ")) }
        parts.append(field.value.isNull ? .text("DEFAULT") : .value(field.value))
      }
      parts.append(.text(")"))
    }
    return parts
  }
}
