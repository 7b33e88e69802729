internal import Storage
internal import Syntax
internal import Transactions
internal import Values

// Functions over the catalog: pg_get_…def, …_is_visible, comments, privileges, sizes. What clients call when they look at
// the schema.

extension FunctionRegistry {
  mutating func addCatalogFunctions() {
    addDefinitions()
    addUpdatability()
    addVisibility()
    addPrivileges()
    addSessionState()
    addIndexFunctions()
  }

  private mutating func addDefinitions() {
    for arguments in [[TypeID.pgNodeTree, .oid], [.pgNodeTree, .oid, .bool], [.text, .oid], [.text, .oid, .bool]] {
      define("pg_get_expr", arguments, .text, .stable, again: true) { a, c throws(SQLError) in
        // The tree is kept as its text; a list of them stays as it is.
        guard a.count == 3, a[2].bool, let expression = try? StoredExpression(text: a[0].string) else { return a[0] }
        return Value(c.arena.copy(CatalogText.brief(expression)))
      }
    }
    for arguments in [[TypeID.oid], [.oid, .int4, .bool]] {
      define("pg_get_indexdef", arguments, .text, .stable, again: true) { a, c throws(SQLError) in
        let system = try CatalogCall.context(c)
        guard let index = system.catalog.index(CatalogCall.id(a[0])) else { return .null }
        if a.count == 3, a[1].int > 0 {
          guard let table = system.catalog.tables[index.table] else { return Value(c.arena.copy("")) }
          guard a[1].int <= Int64(index.keys.count) else {
            let others = index.included.dropFirst(Int(a[1].int) - 1 - index.keys.count)
            return Value(c.arena.copy(others.first.map { SQLWriter.quoted(table.column($0).name) } ?? ""))
          }
          var key = index.keys[Int(a[1].int) - 1]
          key.expression = key.expression.map { system.told(system.catalog.whole($0), of: table) }
          return Value(c.arena.copy(CatalogText.key(key, table, options: false, pretty: a[2].bool)))
        }
        let isPretty = a.count == 3 && a[2].bool
        return Value(c.arena.copy(CatalogText.index(index, system.catalog, pretty: isPretty, to: system)))
      }
    }
    for arguments in [[TypeID.oid], [.oid, .bool]] {
      define("pg_get_constraintdef", arguments, .text, .stable, again: true) { a, c throws(SQLError) in
        let system = try CatalogCall.context(c)
        let text = CatalogText.constraint(
          CatalogCall.id(a[0]), system.catalog, searchPath: system.searchPath,
          pretty: a.count > 1 && a[1].bool, to: system)
        return CatalogCall.text(text, c)
      }
      define("pg_get_viewdef", arguments, .text, .stable, again: true) { a, c throws(SQLError) in
        let system = try CatalogCall.context(c)
        guard let view = system.catalog.query(of: CatalogCall.id(a[0])) else { return .null }
        return Value(c.arena.copy(view.laidOut(pretty: a.count > 1 && a[1].bool)))
      }
    }
    for arguments in [[TypeID.text], [.text, .bool]] {
      define("pg_get_viewdef", arguments, .text, .stable, again: true) { a, c throws(SQLError) in
        let system = try CatalogCall.context(c)
        let name = try SQLParser.parseQualifiedName(a[0].string)
        guard let relation = try system.catalog.relation(name, searchPath: system.searchPath) else {
          throw Binder.undefinedRelation(name)
        }
        guard let view = system.catalog.query(of: relation.id) else { return .null }
        return Value(c.arena.copy(view.laidOut(pretty: a.count > 1 && a[1].bool)))
      }
    }
    // PostgreSQL names the schemas in the query itself.
    define("synod_view_search_path", [.oid], .text, .stable) { a, c throws(SQLError) in
      let system = try CatalogCall.context(c)
      guard let view = system.catalog.query(of: CatalogCall.id(a[0])) else { return .null }
      let schemas = view.searchPath.filter { system.catalog.schema(named: $0) != nil }
      return Value(c.arena.copy(schemas.map { SQLWriter.quoted($0) }.joined(separator: ", ")))
    }
    define("pg_get_userbyid", [.oid], .name, .stable) { a, c throws(SQLError) in
      let id = CatalogCall.id(a[0])
      let role = try CatalogCall.context(c).catalog.role(id)
      return Value(c.arena.copy(role?.name ?? "unknown (OID=\(id))"))
    }
    define("pg_get_serial_sequence", [.text, .text], .text, .stable) { a, c throws(SQLError) in
      let system = try CatalogCall.context(c)
      let name = try SQLParser.parseQualifiedName(a[0].string)
      guard case .table(let table)? = try system.catalog.relation(name, searchPath: system.searchPath) else {
        throw SQLError(.undefinedTable, "relation \"\(a[0].string)\" does not exist")
      }
      guard let column = table.column(named: a[1].string) else {
        throw SQLError(
          .undefinedColumn, "column \"\(a[1].string)\" of relation \"\(table.name)\" does not exist")
      }
      let sequence = system.catalog.sequences(of: table.id).first { $0.ownerColumn == column.number }
      return CatalogCall.text(sequence.map { CatalogText.qualified($0.name, $0.schema, system.catalog) }, c)
    }
    for arguments in [[TypeID.oid], [.oid, .bool]] {
      define("pg_get_triggerdef", arguments, .text, .stable, again: true) { a, c throws(SQLError) in
        let system = try CatalogCall.context(c)
        guard case .trigger(let trigger)? = system.catalog.records[CatalogCall.id(a[0])] else { return .null }
        let text = RoutineText.trigger(
          trigger, system.catalog, searchPath: system.searchPath, pretty: a.count > 1 && a[1].bool)
        return CatalogCall.text(text, c)
      }
      define("pg_get_ruledef", arguments, .text, .stable, again: true) { _, _ throws(SQLError) in .null }
    }
    define("pg_tablespace_location", [.oid], .text, .stable) { _, c throws(SQLError) in Value(c.arena.copy("")) }
    addPartitions()
    define("pg_get_statisticsobjdef_columns", [.oid], .text, .stable) { _, _ throws(SQLError) in .null }
    define("pg_get_function_sqlbody", [.oid], .text, .stable) { _, _ throws(SQLError) in .null }
    define("pg_get_functiondef", [.oid], .text, .stable) { a, c throws(SQLError) in
      let system = try CatalogCall.context(c)
      guard let routine = system.catalog.routine(CatalogCall.id(a[0])) else { return .null }
      return CatalogCall.text(RoutineText.definition(routine, system.catalog, searchPath: system.searchPath), c)
    }
    define("pg_get_function_result", [.oid], .text, .stable) { a, c throws(SQLError) in
      let system = try CatalogCall.context(c)
      guard let routine = system.catalog.routine(CatalogCall.id(a[0])) else { return .null }
      return CatalogCall.text(RoutineText.result(routine), c)
    }
    for (name, isIdentity) in [("pg_get_function_arguments", false), ("pg_get_function_identity_arguments", true)] {
      define(name, [.oid], .text, .stable) { a, c throws(SQLError) in
        guard let routine = try CatalogCall.context(c).catalog.routine(CatalogCall.id(a[0])) else { return .null }
        return CatalogCall.text(RoutineText.arguments(routine, identity: isIdentity), c)
      }
    }
    for (name, kinds) in [
      ("obj_description", [[TypeID.oid, .name], [.oid]]), ("shobj_description", [[.oid, .name]]),
    ] {
      for arguments in kinds {
        define(name, arguments, .text, .stable, again: true) { a, c throws(SQLError) in
          CatalogCall.text(try CatalogCall.context(c).catalog.comments[.init(CatalogCall.id(a[0]))], c)
        }
      }
    }
    define("col_description", [.oid, .int4], .text, .stable) { a, c throws(SQLError) in
      let comments = try CatalogCall.context(c).catalog.comments
      return CatalogCall.text(comments[.init(CatalogCall.id(a[0]), Int(a[1].int))], c)
    }
  }

  private mutating func addVisibility() {
    define("pg_table_is_visible", [.oid], .bool, .stable) { a, c throws(SQLError) in
      let system = try CatalogCall.context(c)
      guard let relation = system.catalog.relation(CatalogCall.id(a[0])) else { return .null }
      return Value(system.catalog.isVisible(relation, searchPath: system.searchPath))
    }
    for name in [
      "pg_operator_is_visible", "pg_collation_is_visible",
      "pg_opclass_is_visible", "pg_ts_config_is_visible", "pg_statistics_obj_is_visible", "pg_conversion_is_visible",
      "pg_ts_dict_is_visible", "pg_ts_parser_is_visible", "pg_ts_template_is_visible", "pg_opfamily_is_visible",
    ] {
      define(name, [.oid], .bool, .stable) { _, _ throws(SQLError) in Value(true) }
    }
    define("pg_type_is_visible", [.oid], .bool, .stable) { a, c throws(SQLError) in
      let system = try CatalogCall.context(c)
      let id = TypeID(UInt32(truncatingIfNeeded: a[0].int))
      guard let type = system.catalog.definedTypes[id] else { return id.exists ? Value(true) : .null }
      let found = system.catalog.definedTypes.find(type.info.name, in: nil, searchPath: system.searchPath)
      return Value(found?.info.id == id)
    }
    define("pg_function_is_visible", [.oid], .bool, .stable) { a, c throws(SQLError) in
      let system = try CatalogCall.context(c)
      guard let routine = system.catalog.routine(CatalogCall.id(a[0])) else { return Value(true) }
      return Value(system.searchPath.contains(system.catalog.schema(routine.schema)?.name ?? ""))
    }
    define("to_regclass", [.text], .regclass, .stable) { a, c throws(SQLError) in
      let system = try CatalogCall.context(c)
      guard let name = try? SQLParser.parseQualifiedName(a[0].string),
        let relation = try system.catalog.relation(name, searchPath: system.searchPath)
      else { return .null }
      return Value(Int64(relation.id.rawValue))
    }
    define("to_regtype", [.text], .regtype, .stable) { a, _ throws(SQLError) in
      guard let name = try? SQLParser.parseTypeName(a[0].string), let type = try? TypeBinding.type(name) else {
        return .null
      }
      return Value(Int64(type.number))
    }
    let references: [(String, TypeID)] = [
      ("to_regproc", .regproc), ("to_regprocedure", .regprocedure), ("to_regoper", .regoper),
      ("to_regoperator", .regoperator), ("to_regnamespace", .regnamespace), ("to_regrole", .regrole),
      ("to_regcollation", .regcollation),
    ]
    for (name, type) in references {
      define(name, [.text], type, .stable) { a, c throws(SQLError) in
        guard let names = c.format.names else { return .null }
        do throws(SQLError) { return Value(Int64(try names.oid(named: a[0].string, type))) } catch {
          // What is no name is an error all the same.
          guard error.state != .invalidName else { throw error }
          return .null
        }
      }
    }
    define("pg_relation_is_publishable", [.regclass], .bool, .stable) { _, _ throws(SQLError) in Value(true) }
    define("pg_my_temp_schema", [], .oid, .stable) { _, c throws(SQLError) in
      let schema = try CatalogCall.context(c).catalog.schema(named: "pg_temp")
      return Value(Int64(schema?.id.rawValue ?? 0))
    }
    define("pg_is_other_temp_schema", [.oid], .bool, .stable) { _, _ throws(SQLError) in Value(false) }
    // What an object's access list is while none is written: pg_dump compares with it.
    for kind in [TypeID.text, TypeID(18)] {
      define("acldefault", [kind, .oid], TypeID.text.info.array ?? .text, .stable, again: true) {
        a, c throws(SQLError) in
        let system = try CatalogCall.context(c)
        let letter = a[0].string.first
        let owner = CatalogCall.id(a[1])
        var items: [String] = []
        guard let letter, "crsdflLnptFST".contains(letter) else {
          throw SQLError(SQLState(rawValue: "XX000"), "unrecognized objtype abbreviation: \(a[0].string)")
        }
        if let secured = SecuredKind(rawValue: letter == "s" ? "S" : letter) {
          items = AccessList.initial(secured, owner: owner, object: ObjectID(0)).entries.map(system.accessItem)
        } else if let name = system.roleName(owner).map(SQLWriter.quoted) {
          switch letter {
          case "f": items = ["=X/\(name)", "\(name)=X/\(name)"]
          case "T", "l": items = ["=U/\(name)", "\(name)=U/\(name)"]
          default: items = ["\(name)=C/\(name)"]
          }
        }
        let values = items.map { Value(c.arena.copy($0)) }
        let dimensions = items.isEmpty ? [] : [(length: items.count, lowerBound: 1)]
        return try ArrayBuilder.make(values, element: .text, dimensions: dimensions, c.arena)
      }
    }
    for name in ["pg_stat_get_numscans", "pg_stat_get_live_tuples", "pg_stat_get_dead_tuples"] {
      if !hasFunction(name) { define(name, [.oid], .int8, .stable) { _, _ throws(SQLError) in Value(0) } }
    }
    add(
      SetFunction(
        "pg_options_to_table", [TypeID.text.info.array ?? .text],
        columns: [(name: "option_name", type: .text), (name: "option_value", type: .text)], .stable
      ) { a, c throws(SQLError) in
        var rows: [[Value]] = []
        for value in try ArrayView(a[0].bytes).values where !value.isNull {
          let parts = value.string.split(separator: "=", maxSplits: 1, omittingEmptySubsequences: false)
          let name = Value(c.stateArena.copy(String(parts[0])))
          rows.append([name, parts.count > 1 ? Value(c.stateArena.copy(String(parts[1]))) : .null])
        }
        return RowsIterator(rows)
      })
    add(
      SetFunction(
        "pg_get_keywords", [],
        columns: [
          (name: "word", type: .text), (name: "catcode", type: TypeID(18)), (name: "barelabel", type: .bool),
          (name: "catdesc", type: .text), (name: "baredesc", type: .text),
        ], .stable
      ) { _, c throws(SQLError) in RowsIterator(CatalogCall.keywords(c.stateArena)) })
    define("pg_relation_filenode", [.regclass], .oid, .stable) { a, _ throws(SQLError) in a[0] }
  }

  private mutating func addSessionState() {
    define("current_schemas", [.bool], TypeID.name.info.array ?? .text, .stable) { a, c throws(SQLError) in
      let system = try CatalogCall.context(c)
      var names = system.searchPath.filter { a[0].bool ? system.catalog.schema(named: $0) != nil : system.isNamed($0) }
      if a[0].bool, !names.contains("pg_catalog") { names.insert("pg_catalog", at: 0) }
      let values = names.map { Value(c.arena.copy($0)) }
      let dimensions = names.isEmpty ? [] : [(length: names.count, lowerBound: 1)]
      return try ArrayBuilder.make(values, element: .name, dimensions: dimensions, c.arena)
    }
    define("set_config", [.text, .text, .bool], .text, .volatile) { a, c throws(SQLError) in
      let value = try ExecutionState.of(c).services.setSetting(a[0].string, a[1].string, local: a[2].bool)
      return Value(c.arena.copy(value))
    }
    define("pg_encoding_to_char", [.int4], .name, .stable) { a, c throws(SQLError) in
      let names = ClientEncoding.names
      return Value(c.arena.copy(names.indices.contains(Int(a[0].int)) ? names[Int(a[0].int)] : ""))
    }
    define("pg_char_to_encoding", [.name], .int4, .stable) { a, _ throws(SQLError) in
      let name = ClientEncoding.normalName(a[0].string)
      return Value(name.flatMap { ClientEncoding.names.firstIndex(of: $0) } ?? -1)
    }
    define("pg_encoding_max_length", [.int4], .int4, .immutable) { a, _ throws(SQLError) in
      let names = ClientEncoding.names
      return names.indices.contains(Int(a[0].int)) ? Value(ClientEncoding.maximumLength(names[Int(a[0].int)])) : .null
    }
    define("getdatabaseencoding", [], .name, .stable) { _, c throws(SQLError) in Value(c.arena.copy("UTF8")) }
    for arguments in [[TypeID.name], [.oid]] {
      for name in ["pg_database_size", "pg_tablespace_size"] {
        define(name, arguments, .int8, .volatile, again: true) { _, c throws(SQLError) in
          CatalogCall.size(of: [.all], try CatalogCall.context(c))
        }
      }
    }
    define("pg_client_encoding", [], .name, .stable) { _, c throws(SQLError) in
      Value(c.arena.copy(unsafe c.host?.setting("client_encoding") ?? "UTF8"))
    }
    for (name, hasRows, hasIndexes) in [
      ("pg_relation_size", true, false), ("pg_table_size", true, false), ("pg_indexes_size", false, true),
      ("pg_total_relation_size", true, true),
    ] {
      define(name, [.regclass], .int8, .volatile) { a, c throws(SQLError) in
        try CatalogCall.size(ofRelation: a[0], hasRows: hasRows, hasIndexes: hasIndexes, c)
      }
    }
    define("pg_relation_size", [.regclass, .text], .int8, .volatile, again: true) { a, c throws(SQLError) in
      let forks = ["main", "fsm", "vm", "init"]
      guard let fork = forks.firstIndex(of: a[1].string) else {
        throw SQLError(
          .invalidParameterValue, "invalid fork name",
          hint: "Valid fork names are \"main\", \"fsm\", \"vm\", and \"init\".")
      }
      return try CatalogCall.size(ofRelation: a[0], hasRows: fork == 0, hasIndexes: false, c)
    }
    define("pg_size_pretty", [.int8], .text) { a, c throws(SQLError) in
      Value(c.arena.copy(CatalogCall.size(a[0].int)))
    }
    // Addresses are text: there is no type inet.
    define("inet_client_addr", [], .text, .stable) { _, c throws(SQLError) in
      guard let own = try CatalogCall.activity(c), !own.clientAddress.isEmpty else { return .null }
      return Value(c.arena.copy(own.clientAddress))
    }
    define("inet_client_port", [], .int4, .stable) { _, c throws(SQLError) in
      guard let own = try CatalogCall.activity(c), !own.clientAddress.isEmpty else { return .null }
      return Value(own.clientPort)
    }
    define("inet_server_addr", [], .text, .stable) { _, _ throws(SQLError) in .null }
    define("inet_server_port", [], .int4, .stable) { _, _ throws(SQLError) in .null }
  }
}

enum CatalogCall {
  /// A number of bytes for people: 10239 bytes, 10 kB.
  static func size(_ bytes: Int64) -> String {
    let sign = bytes < 0 ? "-" : ""
    var size = bytes.magnitude
    guard size >= 10 * 1024 else { return "\(sign)\(size) bytes" }
    // Halves of the unit, so that the last division rounds.
    size /= 512
    var units = ["kB", "MB", "GB", "TB", "PB"][...]
    while size >= 20 * 1024 - 1, units.count > 1 {
      size /= 1024
      units = units.dropFirst()
    }
    return "\(sign)\((size + 1) / 2) \(units.first ?? "")"
  }
  /// What a relation takes; null if there is none. A primary key is the order of its table's rows: it has no room of its own.
  static func size(
    ofRelation id: Value, hasRows: Bool, hasIndexes: Bool, _ context: EvaluationContext
  ) throws(SQLError) -> Value {
    let system = try self.context(context)
    var storages: [ObjectID] = []
    switch system.catalog.relation(self.id(id)) {
    case .table(let table):
      storages = (hasRows ? [table.storage] : []) + (hasIndexes ? table.secondaryIndexes.map(\.storage) : [])
    case .index(let index): storages = hasRows && !index.isPrimary ? [index.storage] : []
    case nil: return .null
    default: break
    }
    return size(of: storages.map(KeySpace.range), system)
  }

  /// What ranges of keys take, all in all.
  static func size(of ranges: [KeyRange], _ system: SystemContext) -> Value {
    Value(Int64(ranges.reduce(0) { $0 + (system.manager?.sizeBytes(of: $1) ?? 0) }))
  }
  /// What the server knows of the calling session; nil without a server.
  static func activity(_ context: EvaluationContext) throws(SQLError) -> SessionActivity? {
    let services = try ExecutionState.of(context).services
    let own = Int64(services.sessionID)
    return services.systemContext().server?.activities().first { $0.process == own }
  }
  /// The rows of pg_get_keywords().
  static func keywords(_ arena: Arena) -> [[Value]] {
    Keyword.allCases.map { keyword in
      let (code, text) =
        switch keyword.category {
        case .unreserved: ("U", "unreserved")
        case .columnName: ("C", "unreserved (cannot be function or type name)")
        case .typeFunction: ("T", "reserved (can be function or type name)")
        case .reserved: ("R", "reserved")
        }
      return [
        Value(arena.copy(keyword.text)), Value(arena.copy(code)), Value(keyword.isBareLabel), Value(arena.copy(text)),
        Value(arena.copy(keyword.isBareLabel ? "can be bare label" : "requires AS")),
      ]
    }
  }
  static func context(_ context: EvaluationContext) throws(SQLError) -> SystemContext {
    try ExecutionState.of(context).services.systemContext()
  }
  static func id(_ value: Value) -> ObjectID { ObjectID(UInt32(truncatingIfNeeded: value.int)) }
  static func text(_ string: String?, _ context: EvaluationContext) -> Value {
    string.map { Value(context.arena.copy($0)) } ?? .null
  }
}
