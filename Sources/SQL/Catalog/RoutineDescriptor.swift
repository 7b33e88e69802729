package import Syntax
package import Values

// Functions, procedures and triggers in the catalog. Records of their own, so that a database without any is as it was.

/// A function or procedure of the user's, or what calls one.
package struct RoutineDescriptor: Hashable, Sendable {
  package enum Kind: UInt8, Sendable {
    case function = 1, procedure, aggregate
    /// What calls functions by a sign: see SignBody.swift.
    case `operator`, cast
    /// What text search makes of words: see SearchConfigurations.swift.
    case searchConfiguration
  }
  package struct Parameter: Hashable, Sendable {
    package var mode: Syntax.RoutineParameter.Mode = .in
    /// Empty: it has none.
    package var name = ""
    package var type: SQLType
    package var defaultValue: StoredExpression?
    var isInput: Bool { mode == .in || mode == .inout || mode == .variadic }
    var isOutput: Bool { mode == .out || mode == .inout || mode == .table }
  }
  package var id: ObjectID
  package var name: String
  package var schema: ObjectID
  package var owner: ObjectID = .bootstrapRole
  package var kind = Kind.function
  /// `sql` or `plpgsql`; `internal` for an aggregate, whose body is an `AggregateBody`, and for operators and casts.
  package var language: String
  package var parameters: [Parameter] = []
  /// What it returns; a record for several OUT parameters.
  package var result: SQLType
  package var returnsSet = false
  package var volatility = Volatility.volatile
  package var isStrict = false
  package var isSecurityDefiner = false
  package var isLeakproof = false
  /// As in pg_proc.proparallel: `u`, `r`, `s`.
  package var parallel = "u"
  package var cost: Double = 100
  package var rows: Double = 0
  /// `SET name = value` while it runs.
  package var settings: [String: String] = [:]
  package var body: String

  package var inputs: [Parameter] { parameters.filter(\.isInput) }
  package var outputs: [Parameter] { parameters.filter(\.isOutput) }
  package var isTrigger: Bool { result.id == .trigger }
  package var isPolymorphic: Bool { parameters.contains { $0.type.id.isPolymorphic } || result.id.isPolymorphic }
  /// Whether what a call does depends on the types of its arguments: one that has its parameter's domain is not converted again.
  package var isSpecialised: Bool { isPolymorphic || parameters.contains { $0.isInput && $0.type.domain != 0 } }

  /// `name(integer, text)`, as messages show it.
  package var signature: String {
    "\(SQLWriter.quoted(name))(\(inputs.map { SQLType($0.type.id).description }.joined(separator: ",")))"
  }
}

/// A routine as sessions share it: the same object as long as its record is the same, so that what was compiled of it can be
/// kept by identity.
package final class Routine: Sendable {
  package let descriptor: RoutineDescriptor
  // What every call asks; looking into the descriptor would count references to all that it has.
  let isTrigger: Bool
  let isVolatile: Bool
  /// Whether its COMMIT would end nothing but its caller's transaction.
  let mayTerminate: Bool
  /// Whether it runs with other rights or settings than its caller's.
  let changesSettings: Bool

  init(_ descriptor: RoutineDescriptor) {
    self.descriptor = descriptor
    isTrigger = descriptor.isTrigger
    isVolatile = descriptor.volatility == .volatile
    changesSettings = descriptor.isSecurityDefiner || !descriptor.settings.isEmpty
    mayTerminate = descriptor.kind == .procedure && descriptor.language != "sql" && !changesSettings
  }
}

/// When a trigger fires; the bits are those of pg_trigger.tgtype.
package struct TriggerKind: OptionSet, Hashable, Sendable {
  package let rawValue: UInt8
  package init(rawValue: UInt8) { self.rawValue = rawValue }
  package static let row = TriggerKind(rawValue: 1)
  package static let before = TriggerKind(rawValue: 2)
  package static let insert = TriggerKind(rawValue: 4)
  package static let delete = TriggerKind(rawValue: 8)
  package static let update = TriggerKind(rawValue: 16)
  package static let truncate = TriggerKind(rawValue: 32)
  package static let insteadOf = TriggerKind(rawValue: 64)
}

package struct TriggerDescriptor: Hashable, Sendable {
  package var id: ObjectID
  package var name: String
  package var table: ObjectID
  package var function: ObjectID
  package var kind: TriggerKind
  /// Numbers of the columns of UPDATE OF; empty for all.
  package var columns: [Int] = []
  /// WHEN, over `old` and `new`.
  package var condition: StoredExpression?
  package var arguments: [String] = []
  /// The names of the transition tables.
  package var oldTable: String?
  package var newTable: String?
  package var isConstraint = false
  package var deferrable = false
  package var initiallyDeferred = false
  package var state = Syntax.TriggerSwitch.State.origin
  /// The trigger of the partitioned table that this one of its partition is made for.
  package var parent: ObjectID?
}

// MARK: As stored

extension RoutineDescriptor {
  func write(_ w: inout CatalogWriter) {
    w.put(id)
    w.put(name)
    w.put(schema)
    w.put(owner)
    w.put(Int(kind.rawValue))
    w.put(language)
    w.put(parameters) {
      $0.put(Int($1.mode.rawValue))
      $0.put($1.name)
      $0.put($1.type)
      $0.put($1.defaultValue) { $0.put($1) }
    }
    w.put(result)
    w.put(returnsSet)
    // Where older programs kept the table whose rows it returns.
    w.put(ObjectID?.none) { $0.put($1) }
    w.put(Int(volatility.rawValue))
    for flag in [isStrict, isSecurityDefiner, isLeakproof] { w.put(flag) }
    w.put(parallel)
    w.put(Datum.double(cost))
    w.put(Datum.double(rows))
    w.put(settings.sorted { $0.key < $1.key }) {
      $0.put($1.key)
      $0.put($1.value)
    }
    w.put(body)
  }

  init(_ r: inout CatalogReader) throws(SQLError) {
    let id = try r.id()
    let name = try r.string()
    let schema = try r.id()
    let owner = try r.id()
    guard let kind = Kind(rawValue: UInt8(truncatingIfNeeded: try r.int())) else {
      throw CatalogReader.damaged("unknown kind of routine")
    }
    let language = try r.string()
    let parameters = try r.list { r throws(SQLError) -> Parameter in
      guard let mode = Syntax.RoutineParameter.Mode(rawValue: UInt8(truncatingIfNeeded: try r.int())) else {
        throw CatalogReader.damaged("unknown mode of a parameter")
      }
      return Parameter(
        mode: mode, name: try r.string(), type: try r.type(),
        defaultValue: try r.optional { r throws(SQLError) in try r.expression() })
    }
    self.init(
      id: id, name: name, schema: schema, owner: owner, kind: kind, language: language, parameters: parameters,
      result: try r.type(), body: "")
    returnsSet = try r.bool()
    if let table = try r.optional({ r throws(SQLError) in try r.id() }), let rows = TypeID(composite: table.rawValue) {
      result = SQLType(rows)
    }
    guard let volatility = Volatility(rawValue: UInt8(truncatingIfNeeded: try r.int())) else {
      throw CatalogReader.damaged("unknown volatility")
    }
    self.volatility = volatility
    isStrict = try r.bool()
    isSecurityDefiner = try r.bool()
    isLeakproof = try r.bool()
    parallel = try r.string()
    guard case .double(let cost) = try r.datum(), case .double(let rows) = try r.datum() else {
      throw CatalogReader.damaged("a routine's cost is no number")
    }
    (self.cost, self.rows) = (cost, rows)
    for (name, value) in try r.list({ r throws(SQLError) in (try r.string(), try r.string()) }) {
      settings[name] = value
    }
    body = try r.string()
  }
}

extension TriggerDescriptor {
  func write(_ w: inout CatalogWriter) {
    w.put(id)
    w.put(name)
    w.put(table)
    w.put(function)
    w.put(Int(kind.rawValue))
    w.put(columns) { $0.put($1) }
    w.put(condition) { $0.put($1) }
    w.put(arguments) { $0.put($1) }
    w.put(oldTable) { $0.put($1) }
    w.put(newTable) { $0.put($1) }
    for flag in [isConstraint, deferrable, initiallyDeferred] { w.put(flag) }
    w.put(Int(state.rawValue))
  }

  init(_ r: inout CatalogReader) throws(SQLError) {
    self.init(
      id: try r.id(), name: try r.string(), table: try r.id(), function: try r.id(),
      kind: TriggerKind(rawValue: UInt8(truncatingIfNeeded: try r.int())))
    columns = try r.list { r throws(SQLError) in try r.int() }
    condition = try r.optional { r throws(SQLError) in try r.expression() }
    arguments = try r.list { r throws(SQLError) in try r.string() }
    oldTable = try r.optional { r throws(SQLError) in try r.string() }
    newTable = try r.optional { r throws(SQLError) in try r.string() }
    isConstraint = try r.bool()
    deferrable = try r.bool()
    initiallyDeferred = try r.bool()
    guard let state = Syntax.TriggerSwitch.State(rawValue: UInt8(truncatingIfNeeded: try r.int())) else {
      throw CatalogReader.damaged("unknown state of a trigger")
    }
    self.state = state
  }
}
