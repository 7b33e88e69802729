internal import Syntax
internal import Values

// Composite types: CREATE TYPE … AS (…), ALTER TYPE … ATTRIBUTE, and what a changed row of a table means for others.
//
// Values of a composite type have its fields, so those that are stored are written again when fields come or go. What the
// catalog keeps as text and could not be read afterwards (`(c).field` of a field that is gone, `ROW(1, 2)::t` of a type that
// has three now) stands in the way, or goes with CASCADE if it is a view.

extension DefinitionRunner {
  func createComposite(
    _ name: String, _ schema: SchemaDescriptor, _ written: [Syntax.Attribute]
  ) throws(SQLError) {
    guard let type = TypeID(composite: try newID().rawValue) else {
      throw SQLError(.programLimit, "the numbers of types are used up")
    }
    var attributes: [Attribute] = []
    for each in written { try add(each, to: &attributes, "specified more than once") }
    try put(
      .type(
        TypeDescriptor(
          id: ObjectID(type.rawValue), name: name, schema: schema.id, owner: try newOwner(),
          definition: .composite(attributes))))
  }

  private func add(
    _ written: Syntax.Attribute, to attributes: inout [Attribute], _ complaint: String
  ) throws(SQLError) {
    let name = written.name.text
    guard !attributes.contains(where: { $0.name == name }) else {
      throw SQLError(.duplicateColumn, "column \"\(name)\" \(complaint)")
    }
    guard attributes.count < 1600 else { throw SQLError(.tooManyColumns, "tables can have at most 1600 columns") }
    attributes.append(Attribute(name: name, type: try type(of: written)))
  }

  private func type(of written: Syntax.Attribute) throws(SQLError) -> SQLType {
    let type = try TypeBinding.type(written.type, searchPath: session.searchPath)
    guard !type.info.isPseudo, type.id != .unknown else {
      throw SQLError(
        .invalidTableDefinition, "column \"\(written.name.text)\" has pseudo-type \(type.description)",
        position: place(written.name.position))
    }
    try checkCollation(written.collation, of: type)
    try requireUsage(of: type)
    return type
  }

  // MARK: ALTER TYPE

  /// The composite type of this name.
  ///
  /// - Throws: undefined_table (42P01), wrong_object_type (42809), insufficient_privilege (42501).
  private func composite(_ name: Syntax.QualifiedName) throws(SQLError) -> TypeDescriptor {
    guard let relation = try catalog().relation(name, searchPath: session.searchPath) else {
      throw Binder.undefinedRelation(name)
    }
    guard case .composite(let type) = relation else {
      throw SQLError(.wrongObjectType, "\"\(relation.name)\" is not a composite type", position: place(name.position))
    }
    try check(type, is: .type)
    return type
  }

  func alterAttributes(_ name: Syntax.QualifiedName, _ actions: [Syntax.AttributeAction]) throws(SQLError) {
    for action in actions {
      var type = try composite(name)
      guard let old = type.attributes else { return }
      var (attributes, sources) = (old, old.indices.map(Optional.some))
      func index(_ name: Syntax.Name) -> Int? { old.firstIndex { $0.name == name.text } }
      func missing(_ name: Syntax.Name) -> String {
        "column \"\(name.text)\" of relation \"\(type.name)\" does not exist"
      }
      var (dropped, cascade) = (String?.none, false)
      switch action {
      case .add(let added):
        try add(added, to: &attributes, "of relation \"\(type.name)\" already exists")
        try refuse(attributes[old.count].type, within: type.type)
        sources.append(nil)
      case .drop(let name, let ifExists, let behavior):
        guard let place = index(name) else {
          guard ifExists else { throw SQLError(.undefinedColumn, missing(name)) }
          notice(.successfulCompletion, missing(name) + ", skipping")
          continue
        }
        attributes.remove(at: place)
        sources.remove(at: place)
        (dropped, cascade) = (name.text, behavior == .cascade)
      case .retype(let changed):
        guard let place = index(changed.name) else { throw SQLError(.undefinedColumn, missing(changed.name)) }
        try refuseStored(type.type, as: "type", type.name)
        attributes[place].type = try self.type(of: changed)
        try refuse(attributes[place].type, within: type.type)
      case .rename(let name, let new):
        guard let place = index(name) else {
          throw SQLError(.undefinedColumn, "column \"\(name.text)\" does not exist")
        }
        guard index(new) == nil else {
          throw SQLError(.duplicateColumn, "column \"\(new.text)\" of relation \"\(type.name)\" already exists")
        }
        attributes[place].name = new.text
      }
      type.definition = .composite(attributes)
      let changed = type
      try changingFields(of: changed.type, "composite type \(changed.name)", dropping: dropped, cascade: cascade) {
        () throws(SQLError) in try self.put(.type(changed))
      }
      try reshape(changed.type, sources: sources, of: old.count)
    }
  }

  /// Drops a field with the type that it has.
  func dropAttribute(_ name: String, of id: ObjectID) throws(SQLError) {
    guard var type = try catalog().type(id), let old = type.attributes else { return }
    let kept = old.indices.filter { old[$0].name != name }
    type.definition = .composite(kept.map { old[$0] })
    try put(.type(type))
    try reshape(type.type, sources: kept, of: old.count)
  }

  // MARK: What has the type

  /// Whether values of `type` have such of `composite` in them.
  private func holds(_ type: SQLType, _ composite: SQLType) throws(SQLError) -> Bool {
    let catalog = try catalog()
    var open = [type.id]
    // A type may have another in it by very many ways.
    var seen: Set<TypeID> = []
    while let next = open.popLast() {
      let element = next.element ?? next
      guard element.isOfRows, seen.insert(element).inserted else { continue }
      if element == composite.id { return true }
      open += (catalog.attributes(of: element) ?? []).map(\.type.id)
    }
    return false
  }

  /// The tables that may have values of a composite type, within those of others too.
  private func tables(holding composite: SQLType) throws(SQLError) -> [TableDescriptor] {
    let catalog = try catalog()
    var open = [ObjectID(composite.id.rawValue)]
    var seen = Set(open)
    var found: [ObjectID: TableDescriptor] = [:]
    while let next = open.popLast() {
      let near = catalog.naming(next)
      for table in near.tables { found[table.id] = table }
      let rows = (near.tables.map(\.id) + near.views.map(\.id)).map { ObjectID(catalog.rowType(of: $0).id.rawValue) }
      open += (rows + near.types.map(\.id)).filter { seen.insert($0).inserted }
    }
    return found.values.sorted { $0.id < $1.id }
  }

  /// - Throws: invalid_table_definition (42P16) for a type that would have itself in it.
  func refuse(_ type: SQLType, within composite: SQLType) throws(SQLError) {
    guard try holds(type, composite) else { return }
    throw SQLError(
      .invalidTableDefinition, "composite type \(composite.description) cannot be made a member of itself")
  }

  /// - Throws: feature_not_supported (0A000) if values of the type are stored.
  func refuseStored(_ composite: SQLType, as word: String, _ name: String) throws(SQLError) {
    var found: String?
    for table in try tables(holding: composite) {
      // Arrays come first, as in PostgreSQL.
      for column in table.live.sorted(by: { $0.type.isArray && !$1.type.isArray }) where found == nil {
        if try holds(column.type, composite) { found = "\(table.name).\(column.name)" }
      }
    }
    guard let found else { return }
    let what = word == "type" ? "it" : "its row type"
    throw SQLError(
      .featureNotSupported, "cannot alter \(word) \"\(name)\" because column \"\(found)\" uses \(what)")
  }

  // MARK: Changing

  /// Writes the stored values of a type again whose fields have changed.
  ///
  /// - Parameter sources: for each field of the type as it is now, where it was among the `count` old ones.
  func reshape(_ type: SQLType, sources: [Int?], of count: Int) throws(SQLError) {
    let catalog = try catalog()
    guard let attributes = catalog.attributes(of: type.id), sources != Array(0..<count) else { return }
    let reshaping = RowReshaping(type: type.id, fields: zip(attributes, sources).map { (type: $0.type, source: $1) })
    for table in try tables(holding: type) {
      var places: [(place: Int, type: TypeID)] = []
      for column in table.live where try holds(column.type, type) { places.append((column.place, column.type.id)) }
      if places.isEmpty { continue }
      var record = table.record
      let arena = Arena()
      for (place, own) in places {
        let missing = record.columns[place].missing.value(in: arena)
        record.columns[place].missing = Datum(try reshaping.value(missing, own, arena))
      }
      try rewrite(table, into: record, primary: nil, altered: places.map { $0.place + 1 }) {
        (old, new, context) throws(SQLError) in
        for (place, own) in places { new[place] = try reshaping.value(old[place], own, context.arena) }
      }
      try requireDistinct(try self.table(table.id).indexes)
    }
  }

  /// Makes a change of a composite type's fields, after which all that the catalog keeps must still mean something.
  ///
  /// - Parameters:
  ///   - what: the type, as messages call it.
  ///   - dropped: the field that goes.
  func changingFields(
    of type: SQLType, _ what: String, dropping dropped: String?, cascade: Bool, _ change: () throws(SQLError) -> Void
  ) throws(SQLError) {
    func isReadable(_ stored: StoredText) throws(SQLError) -> Bool {
      let binder = try session.makeBinder(checksRights: false)
      do throws(SQLError) { try stored.bind(binder) } catch { return false }
      return true
    }
    var known: Set<String> = []
    for stored in try storedTexts() where try isReadable(stored) { known.insert(stored.name) }
    try change()
    var broken: [StoredText] = []
    for stored in try storedTexts() where known.contains(stored.name) {
      if try !isReadable(stored), broken.last?.name != stored.name { broken.append(stored) }
    }
    if broken.isEmpty { return }
    guard let dropped else {
      throw SQLError(
        .featureNotSupported, "cannot change the fields of \(what) because other objects name them",
        detail: broken.map { "\($0.name) depends on \(what)" }.joined(separator: "\n"),
        hint: "Drop them, make the change, and create them again.")
    }
    let catalog = try catalog()
    let views = broken.compactMap { catalog.query(of: $0.object) == nil ? nil : catalog.relation($0.object) }
    guard cascade, views.count == broken.count else {
      throw SQLError(
        .dependentObjects, "cannot drop column \(dropped) of \(what) because other objects depend on it",
        detail: broken.map { "\($0.name) depends on column \(dropped) of \(what)" }.joined(separator: "\n"),
        hint: cascade
          ? "What is not a view is not dropped with a field: change it first."
          : "Use DROP ... CASCADE to drop the dependent objects too.")
    }
    for stored in broken { notice(.successfulCompletion, "drop cascades to \(stored.name)") }
    try dropAll(views, cascade: true, isSilent: true)
  }

  /// Makes a change of a table's columns. Its rows may be values elsewhere, which change along.
  func changingRows(
    of table: TableDescriptor, dropping dropped: String? = nil, cascade: Bool = false,
    _ change: () throws(SQLError) -> Void
  ) throws(SQLError) {
    let catalog = try catalog()
    let type = catalog.rowType(of: table.id)
    guard let rows = TypeDescriptor(rows: type.id, catalog.records), try !uses(of: rows).isEmpty else {
      return try change()
    }
    try changingFields(of: type, "table \(table.name)", dropping: dropped, cascade: cascade, change)
    let numbers = table.live.map(\.number)
    let now = try self.catalog().tables[table.id]?.live ?? []
    try reshape(type, sources: now.map { numbers.firstIndex(of: $0.number) }, of: numbers.count)
  }
}
