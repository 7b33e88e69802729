internal import Syntax

/// An extension of PostgreSQL: CREATE EXTENSION puts its functions into a schema, where they are found, granted and dropped as
/// the user's are, while their code is here. Its operators are there wherever it is.
package struct Extension: Sendable {
  /// An operator by the function behind it.
  package struct Symbol: Sendable {
    package let text: String
    /// Nil for a prefix operator.
    package let left: TypeID?
    package let right: TypeID
    package let function: String
    package let commutator: String?
    package let negator: String?

    init(
      _ text: String, _ left: TypeID?, _ right: TypeID, _ function: String, commutator: String? = nil,
      negator: String? = nil
    ) {
      self.text = text
      self.left = left
      self.right = right
      self.function = function
      self.commutator = commutator
      self.negator = negator
    }
    package var operands: [TypeID] { (left.map { [$0] } ?? []) + [right] }
  }

  package let name: String
  package let version: String
  /// As in pg_available_extensions.
  package let comment: String
  package var functions: [ScalarFunction] = []
  package var rows: [SetFunction] = []
  package var operators: [Symbol] = []
  /// The types that it brings, and what the program does with their values besides.
  package var types: [TypeID] = []
  package var extend: (@Sendable (inout FunctionRegistry) -> Void)?

  package static let all = [
    foldedText, crypto, identifiers, distances, trigrams, accents, phonetics, pairs, plainItems, bloom, labels, figures,
  ]

  package static func named(_ name: String) -> Extension? { all.first { $0.name == name } }

  /// The function of these types.
  package func function(_ name: String, _ arguments: [TypeID]) -> ScalarFunction? {
    functions.first { $0.name == name && $0.arguments == arguments }
  }
  package func rows(_ name: String, _ arguments: [TypeID]) -> SetFunction? {
    rows.first { $0.name == name && $0.arguments == arguments }
  }

  /// The view is the system's own: see StatementFigures in SQL.
  private static let figures = Extension(
    name: "pg_stat_statements", version: "1.10",
    comment: "track planning and execution statistics of all SQL statements executed",
    functions: [[], [.oid, .oid, .int8]].map { (arguments: [TypeID]) in
      ScalarFunction("pg_stat_statements_reset", arguments, returns: .void, .volatile) { (a, c) throws(SQLError) in
        let isSome = a.count == 3
        try unsafe c.host?.forgetFigures(
          role: isSome ? UInt32(truncatingIfNeeded: a[0].int) : 0, statement: isSome ? a[2].int : 0)
        return .nothing
      }
    })

  private static let foldedText = Extension(
    name: "citext", version: "1.6", comment: "data type for case-insensitive character strings", types: [.citext],
    extend: { $0.addFoldedText() })
}

extension ScalarFunction {
  /// The same code as a function of the catalog's, perhaps behind an operator.
  package func known(as name: String, routine: UInt32, symbol: String? = nil) -> ScalarFunction {
    // Not by `map`: Swift 6.3 crashes on a closure with a typed error that is written where a generic value is wanted.
    var specialise = specialise
    if let make = specialise {
      specialise = { @Sendable (types: [SQLType]) throws(SQLError) -> ScalarFunction in
        try make(types).known(as: name, routine: routine, symbol: symbol)
      }
    }
    return ScalarFunction(
      name, arguments, returns: result, volatility, strict: isStrict, specialise: specialise, symbol: symbol,
      routine: routine, body: body)
  }
}
