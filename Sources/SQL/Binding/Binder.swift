internal import Platform
internal import Syntax
package import Values

// From syntax to meaning: every name is resolved, every expression typed, every implicit coercion made explicit.
//
// One binder serves one statement. It allots the frame's slots (see LogicalPlan), collects subqueries and common tables,
// and infers the parameters' types through the resolver. It reads the catalog and nothing else: no data, no clock.

/// Binds one statement against one catalog.
package final class Binder {
  package let catalog: CatalogSnapshot
  package let resolver: Resolver
  /// The schemas in which unqualified names are looked up, in order.
  var searchPath: [String]
  /// The type of every slot; its count is the frame's size.
  private(set) var slotTypes: [SQLType] = []
  /// Counts the expressions that are bound: there may be millions.
  var meter = StopMeter()
  /// See `deepen`.
  var listLevels = 0
  var subqueries: [BoundSubquery] = []
  var commonTables: [BoundCommonTable] = []
  /// Common tables that are NOT MATERIALIZED, with the names that they see: each reader gets one of its own.
  var repeatedTables: [Int: (table: Syntax.CommonTable, query: Syntax.Query, scope: Scope)] = [:]
  /// Recursive common tables whose step is being bound, by their index.
  var workingTables: [Int: WorkingTable] = [:]
  var recursions = 0
  /// Where the columns of every scanned or changed table begin.
  var scannedTables: [(base: FrameSlot, table: TableDescriptor)] = []
  var slotNames = SlotNames()
  /// Fields of records that a subquery put into one slot (Binder+Records.swift).
  var recordFields: [FrameSlot: [(name: String, value: TypedExpression)]] = [:]
  /// Parameters that stand in ROW(…): text, if nothing says otherwise.
  var rowParameters: Set<Int> = []
  /// Parameters that get their type from a column with a length or a precision: a literal in their place has to fit at once.
  var fittedParameters: [(number: Int, type: SQLType)] = []
  /// Relations that the statement names: for locks, and for the dependencies of views.
  var relationsUsed: Set<ObjectID> = []
  /// Types of applications' own that the statement names.
  var typesUsed: Set<ObjectID> = []
  /// What finds the `tableoid` of a row, by the table that has members: one function, so that its calls are the same.
  var memberNumbers: [ObjectID: ScalarFunction] = [:]
  /// If set, the columns that the statement names, by relation.
  var columnsUsed: [ObjectID: Set<Int>]?
  /// Tables whose primary key lets a GROUP BY use their other columns.
  var keysUsed: Set<ObjectID> = []
  /// Views, policies and defaults of routines being expanded, against endless recursion.
  var expanding: Set<ObjectID> = []
  /// Whose rights the statement needs; nil: nobody's.
  var rights: Rights?
  /// Who asks outside of all views, and so within those that are `security_invoker`.
  var invoker: Rights?
  var uses = RelationUses()
  /// What `row_security` says: whether policies apply, or are an error.
  var appliesPolicies = true
  /// Whether the query of a view is being defined: policies hold where it is used.
  var definesView = false
  /// Who writes what the catalog is to keep: asked for its schemas, also where `rights` is nil.
  var author: Rights?
  /// Whether columns that are GENERATED ALWAYS AS IDENTITY take values in UPDATE, too.
  var overridesIdentity = false
  /// The policies that guard scans, by where their rows begin.
  var rowGuards: [FrameSlot: RowGuard] = [:]
  /// The variables of the function whose statement it is.
  var variables: VariableNames?
  /// The greatest of the user's functions that are called.
  var routineVolatility = Volatility.immutable
  var readsRowVersions = false
  /// Whether a constant has a word like 'now', also one of a view or of a function that is inlined.
  var mayPass = false
  /// Whether that is likely enough to plan anew even what a program has prepared.
  var namesTime = false
  /// Whether a constant has a digit, as those have that `TimeZone` or `DateStyle` may give another meaning.
  var mayHaveTimes = false
  /// The functions whose expressions or queries this is within (Binder+Inlining.swift).
  var inlinedRoutines: Set<ObjectID> = []
  /// Nil where functions in FROM are called whatever they are (Binder+InlinedQueries.swift).
  var caller: Caller?
  /// How many of their queries were bound.
  var inlinedQueries = 0
  /// What `$n` means within a function's query.
  var inlinedArguments: [TypedExpression]?
  /// Counts what keeps a function's query a call: row locks, and grouping sets, which tell an argument from an equal constant.
  var clausesAgainstInlining = 0
  /// Tables that a trigger's function can read by name: what its statement changed.
  var transitions: [String: SetFunction] = [:]
  /// The user's functions that the statement calls itself, not through views.
  var routinesUsed: Set<ObjectID> = []
  /// Whether names are looked up as in what the catalog keeps: see Meanings.swift.
  var isStored = false
  /// Whether the system has written the statement, as for a foreign key.
  var isInternal = false
  /// If set, what the names in the statement's own text mean.
  var meanings: Meanings?
  /// Whether data-modifying common tables may stand here: only at the statement's top.
  var allowsModifyingCommonTables = true

  package init(
    catalog: CatalogSnapshot, registry: FunctionRegistry, searchPath: [String], format: TextFormat,
    parameterTypes: [SQLType] = []
  ) {
    self.catalog = catalog
    self.searchPath = searchPath
    resolver = Resolver(registry: registry, format: format, parameterTypes: parameterTypes)
    if !catalog.signs.isEmpty { followPathForOperators() }
  }

  // MARK: Slots

  func newSlot(_ type: SQLType) -> FrameSlot {
    slotTypes.append(type)
    return slotTypes.count - 1
  }
  func newSlots(_ types: [SQLType]) -> FrameSlot {
    let base = slotTypes.count
    slotTypes += types
    return base
  }
  var slotCount: Int { slotTypes.count }
  /// A slot's name as messages show it.
  func describe(_ slot: FrameSlot) -> String { slotNames[slot].map { "\($0.table).\($0.column)" } ?? "?column?" }

  /// An expression's value in a slot of its own: the slot itself if it is one already.
  func slot(for expression: TypedExpression, _ computed: inout [(slot: FrameSlot, expression: TypedExpression)])
    -> FrameSlot
  {
    if case .column(let slot) = expression.node { return slot }
    let slot = newSlot(expression.type)
    computed.append((slot, expression))
    return slot
  }

  // MARK: Relations

  /// The relation that `name` means.
  ///
  /// - Throws: undefined_table (42P01), invalid_schema_name (3F000).
  func relation(_ name: Syntax.QualifiedName) throws(SQLError) -> Relation {
    try checkSchema(name)
    guard let relation = try catalog.relation(name, searchPath: searchPath) else {
      throw Binder.undefinedRelation(name)
    }
    note(name, as: relation.id, in: relation.schema)
    return relation
  }

  static func noRows(_ type: TypeDescriptor, at position: Int?) -> SQLError {
    SQLError(.wrongObjectType, "\"\(type.name)\" is a composite type", position: position)
  }

  static func undefinedRelation(_ name: Syntax.QualifiedName) -> SQLError {
    SQLError(
      .undefinedTable, "relation \"\(name.parts.suffix(2).joined(separator: "."))\" does not exist",
      position: name.position == 0 ? nil : name.position)
  }

  /// The table that `name` means, for INSERT, UPDATE, DELETE and DDL; `verb` says what is done to it.
  func table(_ name: Syntax.QualifiedName, for verb: String) throws(SQLError) -> TableDescriptor {
    switch try relation(name) {
    case .table(let table):
      if table.materialized != nil { try checkVerb(verb, "materialized view", table.name) }
      relationsUsed.insert(table.id)
      return table
    case .view(let view):
      try checkVerb(verb, "view", view.name)
      throw SQLError(.featureNotSupported, "cannot \(verb) view \"\(view.name)\"", position: place(name.position))
    case .sequence(let sequence):
      throw SQLError(.wrongObjectType, "cannot \(verb) sequence \"\(sequence.name)\"", position: name.position)
    case .index(let index):
      throw SQLError(.wrongObjectType, "cannot \(verb) index \"\(index.name)\"", position: name.position)
    case .composite(let type): throw Binder.noRows(type, at: place(name.position))
    case .system(let system):
      throw SQLError(
        .insufficientPrivilege, "permission denied: \"\(system.name)\" is a system catalog", position: name.position)
    }
  }

  /// - Throws: 42809 for what is done to tables alone.
  private func checkVerb(_ verb: String, _ kind: String, _ name: String) throws(SQLError) {
    switch verb {
    case "copy to":
      throw SQLError(
        .wrongObjectType, "cannot copy to \(kind) \"\(name)\"",
        hint: kind == "view" ? "To enable copying to a view, provide an INSTEAD OF INSERT trigger." : nil)
    case "copy from":
      throw SQLError(
        .wrongObjectType, "cannot copy from \(kind) \"\(name)\"", hint: "Try the COPY (SELECT ...) TO variant.")
    case "truncate", "create a trigger on", "change a trigger of":
      throw SQLError(.wrongObjectType, "\"\(name)\" is not a table")
    case "reference": throw SQLError(.wrongObjectType, "referenced relation \"\(name)\" is not a table")
    default: break
    }
  }

  // MARK: Types

  /// The type that `name` means.
  ///
  /// - Throws: undefined_object (42704) and what wrong modifiers raise (22023, 42601).
  func type(_ name: Syntax.TypeName) throws(SQLError) -> SQLType {
    let type = try TypeBinding.type(name, searchPath: searchPath)
    if let defined = catalog.definition(of: type) {
      typesUsed.insert(defined.id)
      note(name.name, as: defined.id, in: defined.schema)
    } else if let relation = catalog.relation(ofRows: type) {
      relationsUsed.insert(relation.id)
      note(name.name, as: relation.id, in: relation.schema)
    }
    return type
  }
}

/// A position for an error: nil where the syntax has none.
func place(_ position: Int) -> Int? { position == 0 ? nil : position }
