internal import Syntax
internal import Transactions
internal import Values

// ALTER TABLE: identity columns, and what else changes a column's or constraint's description alone.

extension DefinitionRunner {
  func addIdentity(
    _ name: Syntax.Name, _ identity: Syntax.Identity, _ table: TableDescriptor
  ) throws(SQLError) {
    var column = try column(name, table)
    let what = "column \"\(column.name)\" of relation \"\(table.name)\""
    guard [.int2, .int4, .int8].contains(column.type.id) else {
      throw SQLError(.invalidParameterValue, "identity column type must be smallint, integer, or bigint")
    }
    guard column.notNull else {
      throw SQLError(.objectNotInState, "\(what) must be declared NOT NULL before identity can be added")
    }
    guard column.identity == nil else {
      throw SQLError(.objectNotInState, "\(what) is already an identity column")
    }
    guard column.defaultValue == nil, column.generated == nil else {
      throw SQLError(.objectNotInState, "\(what) already has a default value")
    }
    var record = table.record
    var sequences: [SequenceDescriptor] = []
    try addSequence(&column, record, identity, isIdentity: true, &sequences)
    record.columns[column.place] = column
    let (final, made) = (record, sequences)
    try apply { changes throws(SQLError) in
      changes.put(.table(final))
      for sequence in made {
        changes.put(.sequence(sequence))
        try applyDefaultAccess(.sequence, sequence.id, owner: final.owner, schema: final.schema, &changes)
      }
    }
  }

  /// The identity column and its sequence.
  private func identity(
    _ name: Syntax.Name, _ table: TableDescriptor
  ) throws(SQLError) -> (ColumnDescriptor, SequenceDescriptor)? {
    let column = try column(name, table)
    guard column.identity != nil, let id = column.sequence,
      let sequence = try catalog().sequence(id)
    else { return nil }
    return (column, sequence)
  }

  private func notIdentity(_ name: Syntax.Name, _ table: TableDescriptor) -> SQLError {
    SQLError(
      .objectNotInState, "column \"\(name.text)\" of relation \"\(table.name)\" is not an identity column")
  }

  func setIdentity(
    _ name: Syntax.Name, _ always: Bool?, _ options: [Syntax.SequenceOption], _ table: TableDescriptor
  ) throws(SQLError) {
    guard var (column, sequence) = try identity(name, table) else { throw notIdentity(name, table) }
    if let always { column.identity = always ? .always : .byDefault }
    try configure(&sequence, options, isNew: false)
    var record = table.record
    record.columns[column.place] = column
    let (final, changed) = (record, sequence)
    try apply { changes in
      changes.put(.table(final))
      changes.put(.sequence(changed))
    }
  }

  /// The sequence of an identity column counts as far as the column's type goes.
  func retypeIdentity(_ name: Syntax.Name, _ table: TableDescriptor, to type: SQLType) throws(SQLError) {
    guard var (_, sequence) = try identity(name, table) else { return }
    let written = try SQLParser.parseTypeName(type.description)
    try configure(&sequence, [Syntax.SequenceOption(kind: .type(written))], isNew: false)
    try put(.sequence(sequence))
  }

  func dropIdentity(_ name: Syntax.Name, ifExists: Bool, _ table: TableDescriptor) throws(SQLError) {
    guard let (found, sequence) = try identity(name, table) else {
      guard ifExists else { throw notIdentity(name, table) }
      notice(
        .successfulCompletion,
        "column \"\(name.text)\" of relation \"\(table.name)\" is not an identity column, skipping")
      return
    }
    var column = found
    column.identity = nil
    column.sequence = nil
    var record = table.record
    record.columns[column.place] = column
    let final = record
    try apply { changes in
      changes.put(.table(final))
      changes.remove(.sequence(sequence))
    }
  }

  func alterConstraint(
    _ name: Syntax.Name, _ deferral: Syntax.Deferral, _ table: TableDescriptor
  ) throws(SQLError) {
    var record = table.record
    guard let place = record.foreignKeys.firstIndex(where: { $0.name == name.text }) else {
      let exists =
        record.checks.contains { $0.name == name.text }
        || table.indexes.contains {
          $0.constraint != nil && $0.name == name.text
        }
      throw exists
        ? SQLError(
          .wrongObjectType, "constraint \"\(name.text)\" of relation \"\(table.name)\" is not a foreign key constraint")
        : SQLError(
          .undefinedObject, "constraint \"\(name.text)\" of relation \"\(table.name)\" does not exist",
          position: name.position == 0 ? nil : name.position)
    }
    record.foreignKeys[place].deferrable = deferral.isDeferrable
    record.foreignKeys[place].initiallyDeferred = deferral.initiallyDeferred
    try put(.table(record))
  }
}
