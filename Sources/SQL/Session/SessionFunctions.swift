internal import Syntax
internal import Transactions
internal import Values

// Functions that ask the session: sequences, settings, who and where.

/// What functions of the session can ask the running statement for.
extension ExecutionState {
  @inline(__always)
  static func of(_ context: EvaluationContext) throws(SQLError) -> ExecutionState {
    guard let state = unsafe context.host as? ExecutionState else {
      throw SQLError(.featureNotSupported, "this function cannot be called here")
    }
    return state
  }
}

extension FunctionRegistry {
  /// All functions that statements can name.
  static let complete: FunctionRegistry = {
    var registry = FunctionRegistry.builtin
    registry.addSessionFunctions()
    return registry
  }()

  /// Adds the functions that need a session, where the built-in ones have none of the name.
  mutating func addSessionFunctions() {
    @Sendable func text(_ string: String, _ context: EvaluationContext) -> Value { Value(context.arena.copy(string)) }
    @Sendable func optional(_ number: Int64?) -> Value { number.map { Value($0) } ?? .null }

    addLargeObjects()
    define("nextval", [.regclass], .int8) { arguments, context throws(SQLError) in
      let state = try ExecutionState.of(context)
      return optional(try state.services.sequenceCall(.next(UInt32(truncatingIfNeeded: arguments[0].int))))
    }
    define("currval", [.regclass], .int8) { arguments, context throws(SQLError) in
      let state = try ExecutionState.of(context)
      return optional(try state.services.sequenceCall(.current(UInt32(truncatingIfNeeded: arguments[0].int))))
    }
    define("lastval", [], .int8) { _, context throws(SQLError) in
      optional(try ExecutionState.of(context).services.sequenceCall(.last))
    }
    define("synod_recall_sequence", [.int8, .int8], .int8) { arguments, context throws(SQLError) in
      let id = UInt32(truncatingIfNeeded: arguments[0].int)
      return optional(try ExecutionState.of(context).services.sequenceCall(.recall(id, arguments[1].int)))
    }
    define("setval", [.regclass, .int8], .int8) { arguments, context throws(SQLError) in
      let id = UInt32(truncatingIfNeeded: arguments[0].int)
      let state = try ExecutionState.of(context)
      return optional(try state.services.sequenceCall(.set(id, arguments[1].int, isCalled: true)))
    }
    define("setval", [.regclass, .int8, .bool], .int8, again: true) { arguments, context throws(SQLError) in
      let id = UInt32(truncatingIfNeeded: arguments[0].int)
      let state = try ExecutionState.of(context)
      return optional(try state.services.sequenceCall(.set(id, arguments[1].int, isCalled: arguments[2].bool)))
    }
    define("current_schema", [], .name, .stable) { _, context throws(SQLError) in
      let system = try ExecutionState.of(context).services.systemContext()
      guard let name = system.searchPath.first(where: { system.isNamed($0) }) else { return .null }
      return text(name, context)
    }
    define("version", [], .text, .stable) { _, context throws(SQLError) in
      text("PostgreSQL 15.8 (SynodDB) on linux, 64-bit", context)
    }
    define("current_query", [], .text, .volatile) { _, context throws(SQLError) in
      guard let own = try CatalogCall.activity(context) else { return .null }
      return text(own.query, context)
    }
    define("pg_backend_pid", [], .int4, .stable) { _, context throws(SQLError) in
      Value(Int64(try ExecutionState.of(context).services.sessionID))
    }
    define("pg_trigger_depth", [], .int4, .stable) { _, context throws(SQLError) in
      Value(Int64(try ExecutionState.of(context).services.triggerDepth))
    }
    for (name, type) in [("txid_current", TypeID.int8), ("pg_current_xact_id", .xid8)] {
      for (suffix, assigns) in [("", true), ("_if_assigned", false)] {
        define(name + suffix, [], type, .stable) { _, context throws(SQLError) in
          let number = try ExecutionState.of(context).services.sequenceCall(.transactionNumber(assigns: assigns))
          return type == .int8 ? optional(number) : number.map { TypeCodec.transaction($0, context.arena) } ?? .null
        }
      }
    }
    define("txid_status", [.int8], .text, .volatile) { arguments, context throws(SQLError) in
      try ExecutionState.of(context).services.transactionStatus(arguments[0].int).map { text($0, context) } ?? .null
    }
    // Also of a bigint, as pg_current_xact_id() once gave.
    define("pg_xact_status", [.any], .text, .volatile) { arguments, context throws(SQLError) in
      let given = arguments[0].kind == .int ? arguments[0].int : TypeCodec.transaction(arguments[0])
      return try ExecutionState.of(context).services.transactionStatus(given).map { text($0, context) } ?? .null
    }
    for (name, type) in [("txid_current_snapshot", TypeID.txidSnapshot), ("pg_current_snapshot", .pgSnapshot)] {
      define(name, [], type, .stable) { _, context throws(SQLError) in
        text(try ExecutionState.of(context).services.numberSnapshot(), context)
      }
    }
    addSendFunctions()
    addServerFunctions()
    addCatalogFunctions()
    addAdvisoryLocks()
    addPast()
    addNotifications()
    addLeases()
    addTopics()
    addBackup()
    addReplication()
    define("pg_is_in_recovery", [], .bool, .volatile) { _, context throws(SQLError) in
      // True for a session that is kept on a node which does not lead.
      Value(unsafe context.host?.setting("in_hot_standby") == "on")
    }
  }

  /// `int4send(1)`: a value's binary form, as clients get it.
  private mutating func addSendFunctions() {
    for entry in TypeFunctions.entries where entry.result == .bytea && !entry.arguments[0].info.isPseudo {
      let type = entry.arguments[0]
      define(entry.name, [type], .bytea, .immutable) { arguments, context throws(SQLError) in
        var buffer = ByteBuffer(capacity: 32)
        try TypeCodec.encodeBinary(arguments[0], type, into: &buffer)
        return Value(buffer.copied(into: context.arena))
      }
    }
  }

  /// Adds a scalar function unless the registry has one of the name already (`again`: one more of a name of ours).
  mutating func define(
    _ name: String, _ arguments: [TypeID], _ result: TypeID, _ volatility: Volatility = .volatile, strict: Bool = true,
    again: Bool = false, _ body: @escaping ScalarImplementation
  ) {
    if scalars[name]?.contains(where: { $0.arguments == arguments }) == true { return }
    if !again, scalars[name] != nil { return }
    add(ScalarFunction(name, arguments, returns: result, volatility, strict: strict, body: body))
  }
}
