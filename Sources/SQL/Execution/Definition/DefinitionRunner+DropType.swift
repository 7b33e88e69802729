internal import Syntax
internal import Values

/// DROP TYPE, DROP DOMAIN, DROP EXTENSION: what is made of a type goes with it, or keeps it.
extension DefinitionRunner {
  func dropTypes(_ drop: Syntax.Drop) throws(SQLError) -> String {
    var types: [TypeDescriptor] = []
    for name in drop.names {
      try refuseRows(name)
      guard let type = try type(named: name, toBe: "drop") else {
        let absent = SQLError(.undefinedObject, "type \"\(name.parts.joined(separator: "."))\" does not exist")
        try skip(try absentSchema(of: name) ?? absent, if: drop.ifExists)
        continue
      }
      try check(type, is: drop.kind)
      if !types.contains(where: { $0.id == type.id }) { types.append(type) }
    }
    try self.drop(types, cascade: drop.behavior == .cascade)
    return "DROP \(drop.kind.rawValue.uppercased())"
  }

  /// The type of a relation's rows goes with the relation.
  private func refuseRows(_ name: Syntax.QualifiedName) throws(SQLError) {
    guard let found = TypeBinding.named(name.name, in: name.schema, session.searchPath),
      let relation = try catalog().relation(ofRows: found)
    else { return }
    let owner = "\(relation.kindName.1) \(relation.name)"
    throw SQLError(
      .dependentObjects, "cannot drop type \(found.description) because \(owner) requires it",
      hint: "You can drop \(owner) instead.")
  }

  /// Drops types and, with CASCADE, what is made of them.
  func drop(_ types: [TypeDescriptor], cascade: Bool, as name: String? = nil) throws(SQLError) {
    var uses: [TypeUse] = []
    for type in types {
      for use in try self.uses(of: type) where !uses.contains(where: { $0.name == use.name }) { uses.append(use) }
    }
    // A type that is dropped as well keeps nobody.
    uses.removeAll { use in types.contains { $0.id == use.owner } }
    // Partitions go with the table whose key needs the type.
    let catalog = try catalog()
    let tables = Set(
      uses.filter(\.takesTable).compactMap { catalog.tables[$0.owner] }.flatMap(catalog.descendants).map(\.id))
    uses.removeAll { tables.contains($0.owner) }
    // In the order in which they were made.
    uses.sort { $0.order < $1.order }
    try settle(
      uses.map { Dependent(owner: $0.owner, name: $0.name, on: "type \($0.type)") },
      of: name ?? (types.count == 1 ? "type \(shown(types[0]))" : nil), cascade: cascade)
    // What goes with those says nothing more. What reads others goes before them.
    let quiet = DefinitionRunner(session, SilentSink(), text)
    for use in uses.reversed() { try quiet.remove(use.removal) }
    try apply { changes in for type in types { changes.remove(.type(type)) } }
  }

  /// Something that cannot be without a type.
  struct TypeUse {
    var name: String
    /// What it goes with: a table, a view, a function, another type.
    var owner: ObjectID
    /// The type, as the use has it: perhaps an array.
    var type: String
    /// By age; of one table the last column first, as PostgreSQL lists them.
    var order: (ObjectID, Int)
    var removal: Removal
    var takesTable: Bool { if case .relation(let id) = removal { id == owner } else { false } }
  }

  func uses(of type: TypeDescriptor) throws(SQLError) -> [TypeUse] {
    let catalog = try catalog()
    lazy var name = shown(type)
    var uses: [TypeUse] = []
    let near = catalog.naming(type)
    for table in near.tables where table.materialized == nil { uses += try self.uses(of: type, in: table) }
    for view in near.queries
    where view.dependencies.contains(type.id) || view.columns.contains(where: { type.isType(of: $0.type) }) {
      let kind = catalog.relation(view.id)?.kindName.1 ?? "view"
      uses.append(
        TypeUse(
          name: "\(kind) \(view.name)", owner: view.id, type: name, order: (view.id, 0), removal: .relation(view.id)))
    }
    // An extension's functions go with it.
    for routine in near.routines.filter({ $0.language != RoutineDescriptor.nativeLanguage })
    where type.isType(of: routine.result) || routine.parameters.contains(where: { type.isType(of: $0.type) })
      || AggregateBody(routine).map({ type.isType(of: $0.state) }) == true
    {
      // Procedures are called functions here too, as PostgreSQL does.
      uses.append(
        TypeUse(
          name: routine.isSign ? routine.title : "function \(routine.signature)", owner: routine.id, type: name,
          order: (routine.id, 0), removal: .routine(routine.id)))
    }
    for other in near.types where other.domain.map({ type.isType(of: $0.base) }) == true {
      uses.append(
        TypeUse(
          name: "type \(shown(other))", owner: other.id, type: name, order: (other.age, 0), removal: .type(other.id)))
      uses += try self.uses(of: other)
    }
    for other in near.types {
      for (place, attribute) in (other.attributes ?? []).enumerated() where type.isType(of: attribute.type) {
        uses.append(
          TypeUse(
            name: "column \(attribute.name) of composite type \(shown(other))", owner: other.id,
            type: attribute.type.unmodified.description, order: (other.age, -place),
            removal: .attribute(attribute.name, of: other.id)))
      }
    }
    return uses
  }

  private func uses(of type: TypeDescriptor, in table: TableDescriptor) throws(SQLError) -> [TypeUse] {
    lazy var name = shown(type)
    var uses: [TypeUse] = []
    for column in table.live {
      let isOfType = type.isType(of: column.type)
      if isOfType || column.generated?.names(type) == true {
        let own = isOfType ? column.type.unmodified.description : name
        // Partitions are nothing without their key.
        let takesTable = try isInPartitionKey(column, of: table)
        uses.append(
          TypeUse(
            name: "\(takesTable ? "" : "column \(column.name) of ")table \(table.name)", owner: table.id, type: own,
            order: (table.id, -column.number),
            removal: takesTable ? .relation(table.id) : .column(column.name, of: table.id)))
      } else if column.defaultValue?.names(type) == true {
        uses.append(
          TypeUse(
            name: "default value for column \(column.name) of table \(table.name)", owner: table.id, type: name,
            order: (table.id, column.number), removal: .defaultValue(column.place, of: table.id)))
      }
    }
    for check in table.checks where check.expression.names(type) {
      uses.append(
        TypeUse(
          name: "constraint \(check.name) on table \(table.name)", owner: table.id, type: name, order: (check.id, 0),
          removal: .check(check.id, of: table.id)))
    }
    for index in table.secondaryIndexes {
      let expressions = index.keys.compactMap(\.expression) + (index.predicate.map { [$0] } ?? [])
      guard expressions.contains(where: { $0.names(type) }) else { continue }
      uses.append(
        TypeUse(
          name: "index \(index.name)", owner: table.id, type: name, order: (index.id, 0), removal: .relation(index.id)))
    }
    return uses
  }
}

extension TypeDescriptor {
  /// A type's own number counts only types of its kind.
  fileprivate var age: ObjectID {
    TypeID(id.rawValue).isDefinedRange
      ? ObjectID(id.rawValue >> 2 & 0x3f_ffff) : ObjectID((id.rawValue & 0x1fff_ffff) >> 1)
  }
}

/// For what is said elsewhere.
final class SilentSink: ResultSink {
  func columns(_ columns: [ColumnDescription]) {}
  func row(_ values: UnsafeBufferPointer<Value>) {}
  func completed(_ tag: String) {}
}
