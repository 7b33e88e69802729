internal import Platform
internal import Syntax
internal import Values

/// RAISE, ASSERT and GET DIAGNOSTICS.
extension Activation {
  func raise(_ step: Step.RaiseStep) throws(SQLError) {
    let raise = step.raise
    if raise.isRepeated {
      guard let error = handled.last else {
        throw SQLError(
          SQLState(rawValue: "0Z002"), "RAISE without parameters cannot be used outside an exception handler")
      }
      throw error
    }
    if raise.level != .exception, step.options.isEmpty, session.severity(of: raise.level) == nil {
      // Nobody hears it, but its arguments may fail or write.
      for argument in step.arguments { _ = try value(argument) }
      return
    }
    var message = try raise.format.map { (format) throws(SQLError) in
      try Self.filled(format, count: step.arguments.count) { (place) throws(SQLError) in try text(step.arguments[place])
      }
    }
    var state = raise.level.state
    switch raise.condition {
    case .named(let name)?:
      state = SQLState(rawValue: ConditionNames.states[name]?.first ?? "P0001")
      message = name
    case .state(let text)?:
      state = SQLState(rawValue: text)
      message = text
    case nil: break
    }
    var error = SQLError(state, "")
    var given: Set<String> = []
    for (name, piece) in step.options {
      guard given.insert(name).inserted, name != "message" || raise.format == nil else {
        throw SQLError(.syntaxError, "RAISE option already specified: \(name.uppercased())")
      }
      guard let text = try text(piece) else {
        throw SQLError(SQLState(rawValue: "22004"), "RAISE statement option cannot be null")
      }
      switch name {
      case "message": message = text
      case "detail": error.detail = text
      case "hint": error.hint = text
      case "column": error.column = text
      case "constraint": error.constraint = text
      case "table": error.table = text
      case "schema": error.schema = text
      case "errcode":
        let found = ConditionNames.states[text]?.first ?? text
        guard found.utf8.count == 5 else {
          throw SQLError(.undefinedObject, "unrecognized exception condition \"\(text)\"")
        }
        error.state = SQLState(rawValue: found)
        if raise.format == nil, message == nil { message = text }
      default: break
      }
    }
    error.message = message ?? error.state.rawValue
    guard raise.level != .exception else { throw error }
    session.tell(raise.level, error)
  }

  /// A RAISE of no more than a format, as a function of its arguments.
  static func telling(_ level: Syntax.Raise.Level, _ format: String, _ types: [TypeID]) -> ScalarFunction {
    ScalarFunction("raise", types, returns: .void, .volatile, strict: false) { (a, c) throws(SQLError) in
      unsafe try ExecutionState.of(c).uncountedSession.use { (session) throws(SQLError) in
        guard session.severity(of: level) != nil else { return }
        let message = try filled(format, count: a.count) { (place) throws(SQLError) in
          a[place].isNull ? nil : try TypeCodec.string(a[place], types[place], c.format)
        }
        session.tell(level, SQLError(level.state, message))
      }
      return .null
    }
  }

  static let checkingAsserts = ScalarFunction("check_asserts", [], returns: .bool, .volatile) {
    (_, c) throws(SQLError) in
    unsafe try ExecutionState.of(c).uncountedSession.use { Value($0.settings.frequent.checksAsserts) }
  }

  /// An ASSERT that does not hold, as a function of its message.
  static func failingAssertion(_ type: TypeID) -> ScalarFunction {
    ScalarFunction("assert", [type], returns: .void, .volatile, strict: false) { (a, c) throws(SQLError) in
      throw failedAssertion(a[0].isNull ? nil : try TypeCodec.string(a[0], type, c.format))
    }
  }

  static func failedAssertion(_ message: String?) -> SQLError {
    SQLError(.assertFailure, message ?? "assertion failed")
  }

  /// The format with its `%` replaced.
  private static func filled(_ format: String, count: Int, _ text: (Int) throws(SQLError) -> String?) throws(SQLError)
    -> String
  {
    guard format.utf8.contains(UInt8(ascii: "%")) else { return format }
    var bytes: [UInt8] = []
    var next = 0
    var place = 0
    let source = Array(format.utf8)
    while place < source.count {
      let byte = source[place]
      place += 1
      guard byte == UInt8(ascii: "%") else {
        bytes.append(byte)
        continue
      }
      if place < source.count, source[place] == byte {
        bytes.append(byte)
        place += 1
        continue
      }
      guard next < count else { break }
      bytes += Array((try text(next) ?? "<NULL>").utf8)
      next += 1
    }
    return String(decoding: bytes, as: UTF8.self)
  }

  func diagnostics(isStacked: Bool, _ items: [(target: Step.Target, item: String)]) throws(SQLError) {
    let error = handled.last
    if isStacked, error == nil {
      throw SQLError(
        SQLState(rawValue: "0Z002"), "GET STACKED DIAGNOSTICS cannot be used outside an exception handler")
    }
    for (target, item) in items {
      let text: String
      switch item {
      case "row_count":
        try assign(target, Value(rowCount), .int8)
        continue
      case "pg_routine_oid":
        try assign(target, Value(Int64(program.descriptor?.id.rawValue ?? 0)), .oid)
        continue
      case "pg_context": text = "PL/pgSQL function \(program.title) line \(location.line) at \(location.phrase)"
      case "returned_sqlstate": text = error?.state.rawValue ?? ""
      case "message_text": text = error?.message ?? ""
      case "pg_exception_detail": text = error.flatMap { session.explained($0).detail } ?? ""
      case "pg_exception_hint": text = error?.hint ?? ""
      case "pg_exception_context": text = error?.context.joined(separator: "\n") ?? ""
      case "column_name": text = error?.column ?? ""
      case "constraint_name": text = error?.constraint ?? ""
      case "table_name": text = error?.table ?? ""
      case "schema_name": text = error?.schema ?? ""
      default: text = ""
      }
      try assign(target, Value(evaluator.arena.copy(text)), .text)
    }
  }
}

extension Syntax.Raise.Level {
  /// Where RAISE names none.
  fileprivate var state: SQLState {
    SQLState(rawValue: self == .exception ? "P0001" : self == .warning ? "01000" : "00000")
  }
}

extension Step.RaiseStep {
  /// Its format, if it has no more than that and the steps go on behind it.
  var plainNotice: String? {
    raise.level != .exception && raise.condition == nil && options.isEmpty ? raise.format : nil
  }
}
