import Foundation
import SQL
import Syntax
import TestSupport
import ValueSamples
import Values

/// Runs made-up statements on databases in memory: each gives rows or a typed error, and ends when it is told to.
enum StatementFuzz {
  /// What went wrong without ending the process.
  struct Finding: Error, CustomStringConvertible {
    let description: String
  }

  /// What PostgreSQL gives as an internal error though it is the caller's.
  private static let ordinary = [
    "unrecognized objtype abbreviation", "expected 2-element int8 array", "tsvector_update_trigger: must be fired",
    "cannot rename trigger", "Syntax error near", "Unexpected end of string",
  ]

  private static let limits = "SET statement_timeout = '2s'; SET lock_timeout = '1s'; SET work_mem = '32MB'"

  /// Runs `count` statements from the seed. A trap ends the process, after `Witness` has named the statement in `report`.
  static func run(seed: UInt64, count: Int, report: String) throws {
    Witness.install(report)
    var scripts = ScriptMutator(seed: seed)
    var generator: HostileStatements?
    var session: SQLSession?
    for number in 0..<count {
      // A database for each few hundred: what one statement leaves behind is there for those that follow.
      if number % 400 == 0 || session == nil {
        let test = try TestSQL()
        let fresh = test.session()
        for statement in HostileStatements.schema { try fresh.execute(statement, Discard()) }
        if generator == nil { generator = HostileStatements(seed: seed, test.database.registry) }
        session = fresh
      }
      let text = number % 4 == 3 ? scripts.statement() : generator!.statement()
      // Each time: RESET ALL and DISCARD ALL are among the statements.
      try session!.execute(limits, Discard())
      Witness.watch(text, "seed \(seed), statement \(number)")
      do throws(SQLError) {
        try session!.execute(text, Discard())
      } catch {
        // Nothing that is typed damages data or meets a case that cannot be.
        if error.state.rawValue.hasPrefix("XX"), !ordinary.contains(where: error.message.hasPrefix) {
          throw Finding(description: "\(error.state) \(error.message)\n\(text)")
        }
      }
      if session!.status != .idle { try session!.execute("ROLLBACK", Discard()) }
    }
  }

  /// Makes the text and the binary form of every value, and stops after some rows.
  private final class Discard: ResultSink {
    private var types: [TypeID] = []
    private var rows = 0
    private var buffer = ByteBuffer()
    func columns(_ columns: [ColumnDescription]) throws(SQLError) { types = columns.map(\.type.id) }
    func row(_ values: UnsafeBufferPointer<Value>) throws(SQLError) {
      rows += 1
      guard rows < 1000 else { throw SQLError(.queryCanceled, "enough") }
      for (index, value) in values.enumerated() where !value.isNull {
        buffer.removeAll()
        try TypeCodec.format(value, types[index], into: &buffer, TextFormat())
        if let at = TextScan.invalidUTF8(buffer.bytes) {
          throw SQLError(.internalError, "byte \(at) of a \(types[index].info.name) is no UTF-8")
        }
        buffer.removeAll()
        try TypeCodec.encodeBinary(value, types[index], into: &buffer)
      }
    }
    func completed(_ tag: String) {}
  }
}

/// Statements of the golden scripts with their literals exchanged for hostile ones.
struct ScriptMutator {
  private var dice: Dice
  private var statements: [String]
  private var next = 0

  init(seed: UInt64) {
    dice = Dice(seed: seed ^ 0x5c21)
    let texts = GoldenScriptTests.scripts.compactMap {
      try? String(contentsOf: GoldenScriptTests.folder.appending(path: $0), encoding: .utf8)
    }
    // Not those that take several sessions, or that would lift the limits.
    let scripts = texts.filter { !$0.contains("\n> @") }.map { text in
      text.split(separator: "\n> ").dropFirst().map { String($0.prefix { $0 != "\n" }) }.filter {
        !$0.contains("_timeout") && !$0.contains("work_mem") && !$0.contains("pg_sleep") && $0.hasSuffix(";")
      }
    }
    statements = scripts.flatMap(\.self)
    next = dice.below(max(1, statements.count))
  }

  /// The next statement of a script; they follow each other, so that tables are there.
  mutating func statement() -> String {
    guard !statements.isEmpty else { return "SELECT 1" }
    next = dice.below(60) == 0 ? dice.below(statements.count) : (next + 1) % statements.count
    let text = statements[next]
    guard dice.below(3) > 0 else { return text }
    let numbers = [
      "0", "-1", "2147483647", "-2147483648", "9223372036854775807", "1e308", "NULL", "9e131071", "0.0000001",
    ]
    return text.replacing(/'(?:[^']|'')*'|\b[0-9]+(?:\.[0-9]+)?\b/) { match in
      guard dice.below(4) == 0 else { return String(match.output) }
      return match.output.first == "'"
        ? HostileStatements.quoted(dice.pick(HostileValues.words)) : dice.pick(numbers)
    }
  }
}
