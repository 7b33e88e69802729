internal import Syntax
internal import Transactions
internal import Values

extension DefinitionRunner {
  // MARK: Renaming

  func rename(_ rename: Syntax.Rename) throws(SQLError) -> String {
    let tag = "ALTER \(rename.kind.rawValue.uppercased())"
    let catalog = try catalog()
    let new = rename.newName.text
    if rename.kind == .schema {
      guard case .schema(var schema)? = catalog.schema(named: rename.name.name).flatMap({ catalog.records[$0.id] })
      else {
        throw SQLError(.invalidSchema, "schema \"\(rename.name.name)\" does not exist")
      }
      guard catalog.schema(named: new) == nil else {
        throw SQLError(SQLState(rawValue: "42P06"), "schema \"\(new)\" already exists")
      }
      guard try session.rights().onDatabase.contains(.create) else {
        throw Rights.denied("database", session.database.options.name)
      }
      try refuseReserved(schema: new)
      let old = schema.name
      schema.name = new
      let final = schema
      try put(.schema(final))
      try rewriteSchema(old, to: new)
      return tag
    }
    if rename.kind == .role {
      guard var role = catalog.role(named: rename.name.name) else {
        throw SQLError(.undefinedObject, "role \"\(rename.name.name)\" does not exist")
      }
      guard role.id != .bootstrapRole else {
        throw SQLError(
          .featureNotSupported,
          "role \"\(role.name)\" cannot be renamed: it is whom a directory's shell and the library act as",
          hint: "Make another superuser: CREATE ROLE \(TextFunctions.quotedIdentifier(new)) SUPERUSER LOGIN.")
      }
      for (name, word) in [(session.sessionUser, "session"), (session.user, "current")] where name == role.name {
        throw SQLError(.featureNotSupported, "\(word) user cannot be renamed")
      }
      try requireAlterable(role)
      try requireFreeRole(new)
      role.name = new
      try put(.role(role))
      return tag
    }
    if rename.kind == .type || rename.kind == .domain {
      try renameType(rename)
      return tag
    }
    guard let relation = try catalog.relation(rename.name, searchPath: session.searchPath) else {
      if rename.ifExists {
        notice(.successfulCompletion, "relation \"\(rename.name.name)\" does not exist, skipping")
        return tag
      }
      throw Binder.undefinedRelation(rename.name)
    }
    switch rename.target {
    case .object: try keepingReaders(of: relation.id) { () throws(SQLError) in try rename_(relation, new) }
    case .column(let name):
      if rename.only { try refuseAlone(relation, "column \"\(name.text)\"") { $0.column(named: name.text) != nil } }
      try renameColumn(relation, name, new)
    case .constraint(let name):
      if rename.only {
        try refuseAlone(relation, "constraint \"\(name.text)\"") { table in
          table.checks.contains { $0.name == name.text && !$0.noInherit }
        }
      }
      try renameConstraint(relation, name, new)
    }
    return tag
  }

  private func rename_(_ relation: Relation, _ new: String) throws(SQLError) {
    if try catalog().relation(new, in: relation.schema) != nil {
      throw SQLError(.duplicateTable, "relation \"\(new)\" already exists")
    }
    try rewriteUses(ofRows: relation) { (name: inout Syntax.QualifiedName) in
      name = Syntax.QualifiedName(name.parts.dropLast() + [new], position: name.position)
    }
    switch relation {
    case .composite(let type):
      throw SQLError(.wrongObjectType, "\"\(type.name)\" is a composite type", hint: "Use ALTER TYPE instead.")
    case .table(let given):
      // Its defaults and checks may have named its rows.
      guard let table = try catalog().tables[given.id] else { return }
      var record = table.record
      record.name = new
      try put(.table(record))
      try rewriteOwnRows(of: table, as: new)
    case .view(var view):
      view.name = new
      try put(.view(view))
    case .sequence(var sequence):
      sequence.name = new
      try put(.sequence(sequence))
    case .index(var index):
      index.name = new
      try put(.index(index))
    case .system(let system):
      throw SQLError(.insufficientPrivilege, "permission denied: \"\(system.name)\" is a system catalog")
    }
  }

  /// - Throws: 42P16 for ONLY, where children have from the table what is renamed.
  private func refuseAlone(
    _ relation: Relation, _ what: String, _ has: (TableDescriptor) -> Bool
  ) throws(SQLError) {
    guard case .table(let table) = relation, has(table), try !catalog().children(of: table).isEmpty else { return }
    throw SQLError(.invalidTableDefinition, "inherited \(what) must be renamed in child tables too")
  }

  private func renameColumn(_ relation: Relation, _ name: Syntax.Name, _ new: String) throws(SQLError) {
    try keepingReaders(of: relation.id, adding: [new]) { () throws(SQLError) in try renameUnchecked(relation, name, new)
    }
  }

  private func renameUnchecked(_ relation: Relation, _ name: Syntax.Name, _ new: String) throws(SQLError) {
    if case .view(let view) = relation { return try renameColumn(of: view, name, new) }
    guard case .table(let table) = relation else {
      throw SQLError(.featureNotSupported, "columns of \"\(relation.name)\" cannot be renamed")
    }
    let column = try column(name, table)
    try refuseInherited(column, table, "rename")
    try refuseShared(column, table, "rename")
    try refuseSystemName(new)
    guard table.column(named: new) == nil else {
      throw SQLError(.duplicateColumn, "column \"\(new)\" of relation \"\(table.name)\" already exists")
    }
    let readers = try readers(
      following: Meanings.Column(relation: table.id, number: column.number), called: column.name, to: new)
    try changingRows(of: table) { () throws(SQLError) in
      try self.put(readers)
      try self.rewriteExpressions(of: self.catalog().around([table.id])) { stored, site in
        site.table == table.id && site != .policy(table: table.id)
          ? StoredExpression(stored.tree.renaming(name.text, new)) : stored
      }
      try self.change(name, try self.table(table.id)) { $0.name = new }
    }
    try forChildren(of: table) { (child) throws(SQLError) in
      // A child of two of the tables has the new name already.
      if child.column(named: name.text) != nil { try self.renameColumn(.table(child), name, new) }
    }
  }

  private func renameColumn(of view: ViewDescriptor, _ name: Syntax.Name, _ new: String) throws(SQLError) {
    guard let index = view.columns.firstIndex(where: { $0.name == name.text }) else {
      throw SQLError(.undefinedColumn, "column \"\(name.text)\" does not exist", position: place(name.position))
    }
    guard !view.columns.contains(where: { $0.name == new }) else {
      throw SQLError(.duplicateColumn, "column \"\(new)\" of relation \"\(view.name)\" already exists")
    }
    let readers = try readers(
      following: Meanings.Column(relation: view.id, number: index + 1), called: name.text, to: new)
    var renamed = view
    renamed.columns[index].name = new
    let final = renamed
    try apply { changes in
      changes.put(.view(final))
      for reader in readers { changes.put(reader) }
    }
  }

  private func renameConstraint(_ relation: Relation, _ name: Syntax.Name, _ new: String) throws(SQLError) {
    guard case .table(let table) = relation else {
      throw SQLError(.wrongObjectType, "\"\(relation.name)\" is not a table")
    }
    try refuseInherited(constraint: name.text, table, "rename")
    var record = table.record
    if let index = record.checks.firstIndex(where: { $0.name == name.text }) {
      record.checks[index].name = new
      if !record.checks[index].noInherit {
        try forChildren(of: table) { (child) throws(SQLError) in
          guard child.checks.contains(where: { $0.name == name.text }) else { return }
          try self.renameConstraint(.table(child), name, new)
        }
      }
    } else if let index = record.foreignKeys.firstIndex(where: { $0.name == name.text }) {
      record.foreignKeys[index].name = new
    } else if var index = table.indexes.first(where: { $0.constraint != nil && $0.name == name.text }) {
      if try catalog().relation(new, in: table.schema) != nil {
        throw SQLError(.duplicateTable, "relation \"\(new)\" already exists")
      }
      index.name = new
      let renamed = index
      try apply { changes in
        changes.put(.table(table.record))
        changes.put(.index(renamed))
      }
      return
    } else {
      throw SQLError(
        .undefinedObject, "constraint \"\(name.text)\" for table \"\(table.name)\" does not exist")
    }
    try put(.table(record))
  }

  /// For SET SCHEMA. A table that was ever temporary would lose its rows with the session.
  func requireLasting(from old: ObjectID, to new: ObjectID) throws(SQLError) {
    guard old == .temporarySchema || new == .temporarySchema else { return }
    throw SQLError(
      .featureNotSupported, "cannot move objects into or out of temporary schemas",
      hint: "Create the object in the other schema; CREATE TABLE … AS copies rows.")
  }

  func alterSchema(_ alter: Syntax.AlterSchema) throws(SQLError) -> String {
    let tag = "ALTER \(alter.kind.rawValue.uppercased())"
    if alter.kind == .type || alter.kind == .domain {
      try moveType(alter)
      return tag
    }
    guard let relation = try catalog().relation(alter.name, searchPath: session.searchPath) else {
      if alter.ifExists { return tag }
      throw Binder.undefinedRelation(alter.name)
    }
    let schema = try schema(
      for: Syntax.QualifiedName([alter.schema.text, relation.name], position: alter.schema.position))
    try requireLasting(from: relation.schema, to: schema.id)
    try keepingReaders(of: relation.id) { () throws(SQLError) in try move(relation, to: schema) }
    return tag
  }

  private func move(_ relation: Relation, to schema: SchemaDescriptor) throws(SQLError) {
    if try catalog().relation(relation.name, in: schema.id) != nil {
      throw SQLError(.duplicateTable, "relation \"\(relation.name)\" already exists in schema \"\(schema.name)\"")
    }
    try rewriteUses(ofRows: relation) { (name: inout Syntax.QualifiedName) in
      name = Syntax.QualifiedName([schema.name, relation.name], position: name.position)
    }
    switch relation {
    case .table(let given):
      let table = try table(given.id)
      var record = table.record
      record.schema = schema.id
      try put([.table(record)])
      for part in try table.indexes.map(Relation.index) + catalog().sequences(of: table.id).map(Relation.sequence) {
        try move(part, to: schema)
      }
    case .index(var index) where try table(index.table).schema == schema.id:
      index.schema = schema.id
      try put([.index(index)])
    case .view(var view):
      view.schema = schema.id
      try put(.view(view))
    case .sequence(var sequence):
      sequence.schema = schema.id
      try put(.sequence(sequence))
    default: throw SQLError(.wrongObjectType, "cannot change schema of \"\(relation.name)\"")
    }
  }
}

extension Syntax.Expression {
  /// The tree with column `old` called `new`; the table's name may stand before it.
  func renaming(_ old: String, _ new: String) -> Syntax.Expression {
    mapped { node in
      guard case .column(let parts) = node.kind, parts.last == old else { return node }
      var copy = node
      copy.kind = .column(Array(parts.dropLast()) + [new])
      return copy
    }
  }
}
