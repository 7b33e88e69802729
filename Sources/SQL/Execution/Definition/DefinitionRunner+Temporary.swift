internal import Syntax
internal import Values

/// Definitions of what only the session has.
extension DefinitionRunner {
  /// The schema for something new: the session's own where it is to be temporary.
  func schema(for name: Syntax.QualifiedName, _ persistence: Syntax.Persistence) throws(SQLError) -> SchemaDescriptor {
    let namesOwn = namesOwnSchema(name)
    guard persistence == .temporary || namesOwn else { return try schema(for: name) }
    guard name.schema == nil || namesOwn else {
      throw SQLError(
        .invalidTableDefinition, "cannot create temporary relation in non-temporary schema",
        position: place(name.position))
    }
    return try session.temporarySchema()
  }

  /// The schema for something of a kind that no session has for itself.
  func lastingSchema(for name: Syntax.QualifiedName, kinds: String) throws(SQLError) -> SchemaDescriptor {
    guard namesOwnSchema(name) else { return try schema(for: name) }
    throw SQLError(
      .featureNotSupported, "temporary \(kinds) are not supported",
      hint: "Create it in another schema, and drop it afterwards.",
      position: place(name.position))
  }

  private func namesOwnSchema(_ name: Syntax.QualifiedName) -> Bool {
    name.schema.map { $0 == "pg_temp" || $0 == session.temporary?.schemaName } ?? false
  }

  func noteOnCommit(_ action: Syntax.CreateTable.OnCommit?, _ table: ObjectID) {
    guard let action, action != .preserveRows else { return }
    session.temporary?.onCommit[table] = action
  }

  /// - Throws: 42P16 where ON COMMIT stands with a table that stays.
  func checkOnCommit(_ action: Syntax.CreateTable.OnCommit?, _ schema: SchemaDescriptor) throws(SQLError) {
    if action != nil, schema.id != .temporarySchema {
      throw SQLError(.invalidTableDefinition, "ON COMMIT can only be used on temporary tables")
    }
  }

  /// Whether the definition concerns nothing but what the session has for itself: then it waits for nobody.
  func isTemporary(_ statement: Syntax.Statement) -> Bool {
    func own(_ name: Syntax.QualifiedName) -> Bool {
      guard session.hasTemporary else { return false }
      return (try? session.catalog().relation(name, searchPath: session.searchPath))??.schema == .temporarySchema
    }
    func isNew(_ name: Syntax.QualifiedName, _ persistence: Syntax.Persistence) -> Bool {
      persistence == .temporary || name.schema == "pg_temp"
    }
    switch statement {
    case .createTable(let create): return isNew(create.name, create.persistence)
    case .createTableAs(let create): return isNew(create.name, create.persistence)
    case .createSequence(let create): return isNew(create.name, create.persistence)
    case .createView(let create): return isNew(create.name, create.temporary ? .temporary : .permanent)
    case .createIndex(let create): return own(create.table.name)
    case .createTrigger(let create): return own(create.table)
    case .dropTrigger(let drop): return own(drop.table)
    case .createPolicy(let create): return own(create.table)
    case .alterPolicy(let alter): return own(alter.table)
    case .dropPolicy(let drop): return own(drop.table)
    case .alterTable(let alter): return own(alter.relation.name)
    case .alterSequence(let alter): return own(alter.name)
    case .rename(let rename): return ![.schema, .role, .type, .domain].contains(rename.kind) && own(rename.name)
    case .truncate(let truncate): return truncate.tables.allSatisfy { own($0.name) }
    case .drop(let drop):
      return ![.schema, .type, .domain, .extension].contains(drop.kind) && drop.names.allSatisfy(own)
    default: return false
    }
  }
}
