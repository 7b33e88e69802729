internal import Syntax
internal import Values

// What the catalog keeps of a statement's text (defaults, checks, keys of indexes, queries of views) means the same for
// whoever uses it, and whatever is made later:
//
// 1. A plain name is that of something built in, or else of something in the home schema: `public` for expressions, the first
//    schema of its path for a view. All others are written with their schemas.
// 2. The arguments of the user's functions are cast to the types of the parameters, so that no other function of the name
//    fits better.
//
// 3. Columns that come later change nothing: `*` is written out, NATURAL is USING, and plain names of columns get their
//    relation's before them.
// 4. It follows what it names when that is renamed (DefinitionRunner+Following.swift).
// 5. Constants with dates and times are written in ISO's style and with their offset: no session's settings change them.
//
// Texts of versions that knew no such rule are still found: by the schemas behind the home schema.

/// What the names of a statement mean, by where they stand in its text.
struct Meanings {
  struct Call {
    var schema: String
    /// Whether the plain name means something that is built in.
    var isHidden: Bool
    var parameters: [String]
    /// What the arguments are to be cast to, by parameter; nil for those that have the type.
    var casts: [Syntax.TypeName?]
  }
  /// A column of a relation in FROM, called as the relation calls it.
  struct Column: Hashable {
    var relation: ObjectID
    var number: Int
  }
  /// The schemas of relations and types.
  var schemas: [Int: String] = [:]
  var calls: [Int: Call] = [:]
  /// Those of both that are written without their schemas, and what the text begins with there.
  var plainNames: [Int: (schema: String, written: String)] = [:]
  /// What `*` and `t.*` in lists stand for.
  var stars: [Int: [[String]]] = [:]
  /// The columns by which NATURAL joins.
  var joins: [Int: [String]] = [:]
  /// Relations and types.
  var objects: [Int: ObjectID] = [:]
  var columns: [Int: Column] = [:]
  /// The same under any name; nil for a column that is no relation's. Of `ROW(t.*)` the first.
  var sources: [Int: Column?] = [:]
  /// What tells a plain column from others of its name that may come later.
  var aliases: [Int: String] = [:]
  /// Columns that USING names.
  var joined: Set<Column> = []
  /// The types that constants of no type of their own have got.
  var literals: [Int: Syntax.TypeName] = [:]
  /// Constants that are cast where they stand.
  var castLiterals: Set<Int> = []
  /// Constants that name a relation or a text search configuration outside of `public`: with its schema.
  var namings: [Int: String] = [:]
  /// How constants with dates and times are spelt; more than one way where one is compared with values of several types.
  var times: [Int: Set<String>] = [:]
  /// Plain names that mean a relation's whole row.
  var rows: Set<Int> = []
  /// Those of `t` in `(t).a`.
  var fields: Set<Int> = []
  /// Plain names in GROUP BY that mean an output, and its number.
  var outputs: [Int: Int] = [:]
  /// In a policy: the names that have its table's in them and mean the row that is tested.
  var ownRow: Set<Int> = []
  /// Whether columns need no table's name, which is another in a partition, in a copy, or tomorrow.
  var isOverOneRow = false

  /// Writes out what stands for the columns that are there now.
  fileprivate var expansion: QueryChange {
    var change = QueryChange(expression: { node in
      guard case .column(let parts) = node.kind, parts.count == 1, let alias = aliases[node.position] else {
        return node
      }
      var copy = node
      copy.kind = .column([alias] + parts)
      return copy
    })
    change.target = { written, changed in
      // What cannot be told apart by its names stays as it is.
      guard let columns = stars[written.expression.position], Self.areTold(columns) else { return [changed] }
      let expressions: [Syntax.Expression]
      switch changed.expression.kind {
      case .star: expressions = columns.map { Syntax.Expression(.column($0)) }
      case .fieldStar(let row): expressions = columns.map { Syntax.Expression(.field(row, $0[0]), row.position) }
      default: return [changed]
      }
      return expressions.map { Syntax.Target(expression: $0, position: changed.position) }
    }
    change.join = { join in
      guard case .natural? = join.condition, let names = joins[join.position] else { return join }
      var copy = join
      if !names.isEmpty {
        copy.condition = .using(names.map { Syntax.Name($0) }, alias: nil)
      } else if join.kind == .inner {
        (copy.kind, copy.condition) = (.cross, nil)
      } else {
        copy.condition = .on(Syntax.Expression(.boolean(true)))
      }
      return copy
    }
    return change
  }

  /// `t.a` for `(t).a`.
  func plainColumn(_ node: Syntax.Expression) -> Syntax.Expression {
    guard case .field(let row, let name) = node.kind, case .column(let parts) = row.kind, parts.count == 1,
      row.position != 0, fields.contains(row.position)
    else { return node }
    return Syntax.Expression(.column(parts + [name]), row.position)
  }

  /// Whether each name means one column: that of a FULL JOIN has no relation's before it.
  private static func areTold(_ columns: [[String]]) -> Bool {
    let plain = Set(columns.filter { $0.count == 1 }.map { $0[0] })
    return Set(columns).count == columns.count
      && !columns.contains { $0.count > 1 && plain.contains($0[$0.count - 1]) }
  }

  /// Writes the names so that they need `home` alone.
  func change(home: String?) -> QueryChange {
    func whole(_ name: Syntax.QualifiedName, _ schema: String?, isHidden: Bool = false) -> Syntax.QualifiedName {
      guard let schema, name.parts.count == 1, isHidden || schema != home else { return name }
      return Syntax.QualifiedName([schema, name.name], position: name.position)
    }
    func known(_ type: Syntax.TypeName) -> Syntax.TypeName {
      var copy = type
      if type.name.schema == home, TypeTable.named(type.name.name) == nil {
        copy.name = Syntax.QualifiedName([type.name.name])
      }
      return copy
    }
    var change = QueryChange(
      name: { whole($0, schemas[$0.position]) },
      expression: { node in
        var node = plainColumn(node)
        if isOverOneRow, case .column(let parts) = node.kind, parts.count > 1, columns[node.position] != nil {
          // Without its place, lest a field of it be taken for another column.
          node = Syntax.Expression(.column(Array(parts.suffix(1))))
        }
        if case .string = node.kind, let name = namings[node.position] { node.kind = .string(name) }
        if case .string = node.kind, let spellings = times[node.position], spellings.count == 1 {
          node.kind = .string(spellings.joined())
        }
        if case .string = node.kind, let type = literals[node.position], !castLiterals.contains(node.position) {
          return Syntax.Expression(.cast(node, known(type), .op), node.position)
        }
        guard case .function(var call) = node.kind, let meaning = calls[call.name.position] else { return node }
        call.name = whole(call.name, meaning.schema, isHidden: meaning.isHidden)
        for index in call.arguments.indices {
          let argument = call.arguments[index]
          let place = argument.name.flatMap { meaning.parameters.firstIndex(of: $0) } ?? index
          guard place < meaning.casts.count, let type = meaning.casts[place].map(known) else { continue }
          if case .cast(_, let own, _) = argument.value.kind, own == type { continue }
          call.arguments[index].value = Syntax.Expression(.cast(argument.value, type, .op), argument.value.position)
        }
        var copy = node
        copy.kind = .function(call)
        return copy
      })
    change.target = Self.keepingName
    return change
  }

  /// What a query calls a column stays.
  static func keepingName(_ written: Syntax.Target, _ changed: Syntax.Target) -> [Syntax.Target] {
    let name = outputName(written.expression)
    guard changed.alias == nil, !written.expression.isStar, outputName(changed.expression) != name else {
      return [changed]
    }
    var copy = changed
    copy.alias = name
    return [copy]
  }
}

extension ScopeColumn {
  /// The column of a relation that is meant by the name alone.
  var meant: Meanings.Column? { isPlain ? source : nil }

  var source: Meanings.Column? {
    guard let table, let number else { return nil }
    return Meanings.Column(relation: table, number: number)
  }
}

extension CatalogSnapshot {
  /// An expression with the schemas of the functions that it calls, where an older text leaves them out.
  func whole(_ expression: StoredExpression) -> StoredExpression {
    if routines.isEmpty { return expression }
    var isWhole = true
    let tree = expression.tree.mapped { node in
      guard case .function(var call) = node.kind, call.name.parts.count == 1, let known = routines[call.name.name],
        !FunctionRegistry.complete.hasFunction(call.name.name)
      else { return node }
      let schemas = known.compactMap { schema($0.descriptor.schema)?.name }
      guard let first = storedPath.first(where: schemas.contains), first != "public" else { return node }
      isWhole = false
      call.name = Syntax.QualifiedName([first, call.name.name], position: call.name.position)
      var copy = node
      copy.kind = .function(call)
      return copy
    }
    return isWhole ? expression : StoredExpression(tree)
  }
}

extension Syntax.Expression {
  fileprivate var isStar: Bool {
    switch kind {
    case .star, .fieldStar: true
    default: false
    }
  }
}

extension Binder {
  /// Notes the types that constants get, so that the text of a view tells them.
  func noteLiterals() {
    resolver.onLiteral = { [unowned self] position, type in
      self.meanings?.literals[position] = type.id == .unknown ? nil : self.typeName(type.id)
    }
  }

  /// Notes what constants name: texts of the catalog are not read with the search path that they were written under.
  func noteNamings() {
    resolver.onNaming = { [unowned self] naming in
      // Of another text that this one uses nothing is noted.
      guard self.meanings != nil, let position = naming.position else { return }
      self.meanings?.namings[position] = self.whole(naming)
    }
  }

  /// Notes what constants with dates and times mean now.
  func noteTimes() {
    resolver.onTime = { [unowned self] position, spelling in
      self.meanings?.times[position, default: []].insert(spelling)
    }
  }

  /// The name with its schema; nil where none is needed.
  private func whole(_ naming: Resolver.Naming) -> String? {
    let id = ObjectID(rawValue: naming.number)
    let found: (schema: ObjectID, name: String)? =
      naming.type == .regclass
      ? catalog.relation(id).map { ($0.schema, $0.name) }
      : catalog.signs.first { $0.id == id }.map { ($0.schema, $0.name) }
    let near: [ObjectID] = [.publicSchema, .systemSchema, .informationSchema, .temporarySchema]
    guard let found, !near.contains(found.schema), let schema = catalog.schema(found.schema)?.name else { return nil }
    return "\(SQLWriter.quoted(schema)).\(SQLWriter.quoted(found.name))"
  }

  /// What is built in keeps this name where functions of the user's share the plain one.
  static let builtInPrefix = "pg_catalog."

  /// Looks names up as a stored text does: of several schemas the first that has one.
  func readStored(_ path: [String]) {
    searchPath = path
    isStored = true
    meanings = nil
    resolver.named = { [unowned self] in storedNumber(of: $0, $1) }
  }

  /// What a constant of regclass or regconfig means in a stored text, whatever its reader has of that name.
  private func storedNumber(of text: String, _ type: TypeID) -> UInt32? {
    guard isStored, let name = try? SQLParser.parseQualifiedName(text) else { return nil }
    // Those of other schemas are stored with them.
    let path = searchPath == catalog.storedPath ? ["public"] : searchPath
    if type == .regclass { return try? catalog.relation(name, searchPath: path)?.id.rawValue }
    return try? catalog.searchConfiguration(name, searchPath: path).number
  }

  /// The expression as the catalog keeps it, after it was bound with `meanings`.
  func stored(_ expression: Syntax.Expression, home: String? = "public") -> StoredExpression {
    StoredExpression(meanings.map { expression.changed(by: $0.change(home: home)) } ?? expression)
  }

  /// The query with nothing in it that would stand for columns that come later.
  func writtenOut(_ query: Syntax.Query) -> Syntax.Query {
    meanings.map { query.changed(by: $0.expansion) } ?? query
  }

  /// The same for the subqueries of a policy.
  func writtenOut(_ condition: Syntax.Expression) -> Syntax.Expression {
    _ = condition.mapped { node in
      if case .column = node.kind { meanings?.aliases[node.position] = nil }
      return node
    }
    return meanings.map { condition.changed(by: $0.expansion) } ?? condition
  }

  /// The query as a view with this path keeps it.
  func stored(_ query: Syntax.Query, _ path: [String]) -> Syntax.Query {
    meanings.map { query.changed(by: $0.change(home: path.first)) } ?? query
  }

  /// The alias by which a column can be told from others of its name, if its relation has one.
  func alias(of column: ScopeColumn, _ scope: Scope) -> String? {
    var nearer: [RangeItem] = []
    var level: Scope? = scope
    while let here = level {
      let items = here.namespace.items
      let owner = items.first { item in
        !item.alias.isEmpty
          && item.columns.contains { $0.name == column.name && $0.expression.isSame(as: column.expression) }
      }
      if let owner {
        return (nearer + items).count { $0.alias == owner.alias } == 1 ? owner.alias : nil
      }
      nearer += items
      level = here.parent
    }
    return nil
  }

  /// Notes what a relation's or a type's name means.
  func note(_ name: Syntax.QualifiedName, as object: ObjectID, in schema: ObjectID) {
    if name.position != 0 { meanings?.objects[name.position] = object }
    guard meanings != nil, name.position != 0, let schema = catalog.schema(schema), schema.id != .systemSchema,
      schema.id != .informationSchema, schema.id != .temporarySchema
    else { return }
    meanings?.schemas[name.position] = schema.name
    if name.schema == nil { meanings?.plainNames[name.position] = (schema.name, SQLWriter.quoted(name.name)) }
  }

  /// Notes which function of the user's is called, and whether it may write, or read while the statement writes.
  func note(_ call: Syntax.FunctionCall, _ resolved: ResolvedCall, _ arguments: [TypedExpression]) {
    let (number, volatility): (UInt32, Volatility) =
      switch resolved.function {
      case .scalar(let function): (function.routine, function.volatility)
      case .set(let function): (function.routine, function.volatility)
      case .aggregate(let function): (function.routine, function.routine == 0 ? .immutable : .volatile)
      }
    if number == 0, meanings != nil, call.name.position != 0, case .scalar(let function) = resolved.function,
      function.result.isOfDefinedRanges, let range = catalog.definedTypes[function.result],
      range.info.name == call.name.name
    {
      meanings?.calls[call.name.position] = Meanings.Call(
        schema: range.schema, isHidden: false, parameters: [], casts: [])
    }
    guard let routine = note(number, volatility), meanings != nil, call.name.position != 0,
      let schema = catalog.schema(routine.schema)
    else { return }
    if call.name.schema == nil {
      meanings?.plainNames[call.name.position] = (schema.name, SQLWriter.quoted(routine.name) + "(")
    }
    let inputs = routine.inputs
    let casts = arguments.enumerated().map { index, argument -> Syntax.TypeName? in
      guard let parameter = index < inputs.count ? inputs[index] : inputs.last else { return nil }
      let isWhole = parameter.mode != .variadic || call.variadic
      let wanted = isWhole ? parameter.type.id : parameter.type.element ?? parameter.type.id
      return wanted == argument.type.id ? nil : typeName(wanted)
    }
    meanings?.calls[call.name.position] = Meanings.Call(
      schema: schema.name, isHidden: resolver.registry.hasFunction(Binder.builtInPrefix + routine.name),
      parameters: inputs.map(\.name), casts: casts)
  }

  /// The function of the user's that an expression calls, if it does.
  private func note(_ number: UInt32, _ volatility: Volatility) -> RoutineDescriptor? {
    guard number != 0, let routine = catalog.routine(ObjectID(number)) else { return nil }
    routineVolatility = max(routineVolatility, volatility)
    routinesUsed.insert(routine.id)
    return routine
  }

  /// An operator's call, after noting what stands behind it.
  func noted(_ call: TypedExpression) -> TypedExpression {
    if case .call(let function, _) = call.node { _ = note(function.routine, function.volatility) }
    return call
  }

  /// A type as it is written; nil for those that no value has.
  private func typeName(_ type: TypeID) -> Syntax.TypeName? {
    if SQLType(type).isArray, let element = SQLType(type).element {
      var name = typeName(element)
      name?.arrayBounds = [nil]
      return name
    }
    if type.info.isPseudo || type == .unknown { return nil }
    var text = SQLWriter.quoted(type.info.name)
    if let defined = catalog.definedTypes[type] {
      text = SQLWriter.quoted(defined.schema) + "." + SQLWriter.quoted(defined.info.name)
    } else if type != .bpchar, type != .char {
      // As the standard spells it; CHARACTER without a length would be that of one.
      text = SQLType(type).description
    }
    return try? SQLParser.parseTypeName(text)
  }

  /// The function that a call means. Older texts may call one of the user's by a name that something built in has too.
  func resolve(
    _ name: String, _ arguments: [TypedExpression], _ call: Syntax.FunctionCall, among: Set<UInt32>?, at position: Int?
  ) throws(SQLError) -> ResolvedCall {
    if let population = try population(Binder.plain(name), arguments, at: position) { return population }
    if call.variadic, let last = arguments.last, last.type.id != .unknown, !last.type.isArray {
      throw SQLError(
        .datatypeMismatch, "VARIADIC argument must be an array", position: last.position ?? position)
    }
    do throws(SQLError) {
      let resolved = try resolver.call(name, arguments, among: among, at: position)
      // Other functions are asked when they are called; of an aggregate only its steps ever are.
      if case .aggregate(let function) = resolved.function, meanings == nil,
        let routine = catalog.routine(ObjectID(function.routine)),
        !routine.mayBeCalled(with: invoker)
      {
        throw Rights.denied(call.over == nil ? "aggregate" : "function", routine.name)
      }
      return withDefaults(resolved, name, at: position)
    } catch {
      guard isStored, call.name.parts.count == 1, name.hasPrefix(Binder.builtInPrefix),
        error.state == .undefinedFunction,
        let schema = searchPath.first(where: { resolver.registry.hasFunction("\($0).\(call.name.name)") })
      else { throw error }
      return try resolver.call("\(schema).\(call.name.name)", arguments, at: position)
    }
  }
}
