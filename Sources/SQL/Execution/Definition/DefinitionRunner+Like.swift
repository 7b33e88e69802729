internal import Syntax
internal import Transactions
internal import Values

/// What CREATE TABLE … (LIKE …) takes over once the new table is there.
struct CopiedParts {
  /// Indexes that are no constraints.
  var indexes: [Syntax.CreateIndex] = []
  /// By the numbers of the new table's columns.
  var comments: [Int: String] = [:]
}

extension DefinitionRunner {
  func copy(
    _ like: Syntax.LikeClause, to record: inout TableRecord, inherited: Int,
    _ constraints: inout [Syntax.TableConstraint], _ sequences: inout [SequenceDescriptor],
    _ copied: inout CopiedParts
  ) throws(SQLError) {
    let binder = try session.makeBinder()
    let columns: [(name: String, type: SQLType)]? =
      switch try binder.relation(like.table) {
      case .view(let view): view.columns.map { ($0.name, $0.type) }
      case .composite(let type): type.attributes?.map { ($0.name, $0.type) }
      default: nil
      }
    if let columns {
      for column in columns { _ = try add(column.name, column.type, to: &record, inherited: inherited, like) }
      return
    }
    let source = try binder.table(like.table, for: "copy")
    let features = features(of: like)
    let comments = try catalog().comments
    for column in source.live {
      var copy = try add(column.name, column.type, to: &record, inherited: inherited, like)
      copy.notNull = copy.notNull || column.notNull
      copy.collation = column.collation
      if features.contains(.defaults) { copy.defaultValue = column.defaultValue ?? copy.defaultValue }
      if features.contains(.generated) { copy.generated = column.generated }
      if features.contains(.identity), let kind = column.identity {
        let identity = Syntax.Identity(always: kind == .always)
        try addSequence(&copy, record, identity, isIdentity: true, &sequences)
        let original = try column.sequence.flatMap(catalog().sequence)
        if let original, let last = sequences.indices.last { sequences[last].take(over: original) }
      }
      record.columns[copy.place] = copy
      if features.contains(.comments) { copied.comments[copy.number] = comments[.init(source.id, column.number)] }
    }
    if features.contains(.constraints) {
      for check in source.checks {
        guard !record.checks.contains(where: { $0.name == check.name }) else {
          throw SQLError(
            .duplicateObject, "constraint \"\(check.name)\" for relation \"\(record.name)\" already exists")
        }
        // As it is stored: its names need not mean the same here.
        record.checks.append(CheckConstraint(id: try newID(), name: check.name, expression: check.expression))
      }
    }
    if features.contains(.indexes) {
      for index in source.indexes { try copy(index, &constraints, &copied) }
    }
  }

  /// INCLUDING and EXCLUDING, one after the other.
  private func features(of like: Syntax.LikeClause) -> Set<Syntax.LikeClause.Feature> {
    var features: Set<Syntax.LikeClause.Feature> = []
    for choice in like.choices {
      let named: [Syntax.LikeClause.Feature] =
        choice.feature == .all
        ? [.comments, .constraints, .defaults, .generated, .identity, .indexes] : [choice.feature]
      if choice.including { features.formUnion(named) } else { features.subtract(named) }
    }
    return features
  }

  private func add(
    _ name: String, _ type: SQLType, to record: inout TableRecord, inherited: Int, _ like: Syntax.LikeClause
  ) throws(SQLError) -> ColumnDescriptor {
    if let place = record.columns.prefix(inherited).firstIndex(where: { $0.name == name }) {
      notice(.successfulCompletion, "merging column \"\(name)\" with inherited definition")
      try checkType(type, is: record.columns[place].type, of: name, "column")
      record.columns[place].isInherited = false
      return record.columns[place]
    }
    guard !record.columns.contains(where: { $0.name == name }) else {
      throw SQLError(
        .duplicateColumn, "column \"\(name)\" specified more than once", position: place(like.position))
    }
    let column = ColumnDescriptor(number: record.columns.count + 1, name: name, type: type)
    record.columns.append(column)
    return column
  }

  /// An index or its constraint as the catalog tells it, but for its name.
  private func copy(
    _ index: IndexDescriptor, _ constraints: inout [Syntax.TableConstraint], _ copied: inout CopiedParts
  ) throws(SQLError) {
    let catalog = try catalog()
    guard let id = index.constraint else {
      let text = CatalogText.index(index, catalog)
      guard case .createIndex(var create)? = try SQLParser.parse(text).first?.statement else { return }
      create.name = nil
      create.table.only = false
      return copied.indexes.append(create)
    }
    guard let text = CatalogText.constraint(id, catalog, searchPath: []),
      case .alterTable(let alter)? = try SQLParser.parse("ALTER TABLE t ADD \(text)").first?.statement,
      case .addConstraint(let constraint)? = alter.actions.first?.kind
    else { return }
    constraints.append(constraint)
  }

  /// Gives the new table what can only be made when it is there.
  func add(_ copied: CopiedParts, to id: ObjectID) throws(SQLError) {
    guard let table = try catalog().tables[id] else { return }
    let schema = try catalog().schema(table.schema)?.name ?? "public"
    for var index in copied.indexes {
      index.table.name = Syntax.QualifiedName([schema, table.name])
      _ = try createIndex(index)
    }
    if !copied.comments.isEmpty {
      try apply { changes in
        for (column, text) in copied.comments { changes.comment(.init(id, column), text) }
      }
    }
  }
}

extension SequenceDescriptor {
  /// Counts as another one does, from its start.
  fileprivate mutating func take(over other: SequenceDescriptor) {
    start = other.start
    increment = other.increment
    minimum = other.minimum
    maximum = other.maximum
    cache = other.cache
    cycles = other.cycles
  }
}
