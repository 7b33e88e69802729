internal import Syntax
internal import Values

extension IndexMethod {
  /// Whether an index of this kind may be declared on values that have no order.
  func takes(_ type: TypeID) -> Bool {
    switch self {
    case .gin: true
    case .gist: [.point, .box, .circle, .polygon, .tsvector, .tsquery, .hstore].contains(type)
    case .spgist: [.point, .box, .polygon].contains(type)
    case .brin: type == .box
    case .btree, .hash, .bloom: false
    }
  }
}

/// What CREATE INDEX says after USING, and the operator classes of GIN.
extension DefinitionRunner {
  func method(_ create: Syntax.CreateIndex) throws(SQLError) -> IndexMethod {
    guard let name = create.method else { return .btree }
    let extensions = name.text == IndexMethod.bloom.name ? try catalog().extensions : []
    let isThere = name.text != IndexMethod.bloom.name || extensions.contains { $0.name == name.text }
    guard isThere, let method = IndexMethod.allCases.first(where: { $0.name == name.text }) else {
      throw SQLError(
        .undefinedObject, "access method \"\(name.text)\" does not exist", position: place(name.position))
    }
    if method == .btree { return method }
    func refused(_ what: String) -> SQLError {
      SQLError(.featureNotSupported, "access method \"\(method.name)\" does not support \(what)")
    }
    if create.unique { throw refused("unique indexes") }
    if create.elements.count > 1, method == .hash || method == .spgist { throw refused("multicolumn indexes") }
    if !create.including.isEmpty, method != .gist, method != .spgist { throw refused("included columns") }
    for element in create.elements {
      guard element.descending == nil, element.nulls == nil else {
        throw refused(element.descending == nil ? "NULLS FIRST/LAST options" : "ASC/DESC options")
      }
    }
    return method
  }

  /// Whether a GiST index is over words or pieces of text: they are found as by GIN.
  func isOfParts(_ method: IndexMethod, _ elements: [Syntax.IndexElement], _ keys: [IndexKey]) -> Bool {
    method == .gist
      && zip(elements, keys).contains { element, key in
        element.operatorClass?.name == ItemClass.trigrams.name(in: .gist) || hasParts(key.type, method)
      }
  }

  /// Whether an index by `method` takes values of the type apart; others need an order.
  func hasParts(_ type: SQLType, _ method: IndexMethod) -> Bool {
    method == .gin || method == .gist && (type.id == .tsvector || type.id == .hstore)
  }

  /// How an index takes values of `type` apart if nothing else is said.
  func usualItems(for type: SQLType, _ method: IndexMethod) throws(SQLError) -> ItemClass {
    if let usual = ItemClass.usual(for: type), hasParts(type, method) { return usual }
    let takesScalars = try catalog().extensions.contains { $0.name == "btree_\(method.name)" }
    if takesScalars, KeyColumn(type).isOrderable { return .values }
    throw SQLError(
      .undefinedObject,
      "data type \(type.description) has no default operator class for access method \"\(method.name)\"",
      hint: "You must specify an operator class for the index or define a default operator class for the data type.")
  }

  /// How an index takes a column of `type` apart.
  func itemClass(
    _ element: Syntax.IndexElement, _ type: SQLType, _ method: IndexMethod
  ) throws(SQLError) -> ItemClass {
    guard let named = element.operatorClass else { return try usualItems(for: type, method) }
    let hasTrigrams = try catalog().extensions.contains { $0.name == "pg_trgm" }
    let item = ItemClass.allCases.first { !$0.name.isEmpty && $0.name(in: method) == named.name }
    guard let item, hasTrigrams || item != .trigrams else {
      throw SQLError(
        .undefinedObject, "operator class \"\(named.name)\" does not exist for access method \"\(method.name)\"",
        hint: "There are tsvector_ops, array_ops, jsonb_ops and jsonb_path_ops; gin_trgm_ops comes with pg_trgm.",
        position: place(named.position))
    }
    guard let known = ItemClass.named(item.name, for: type) else {
      throw SQLError(
        .datatypeMismatch, "operator class \"\(named.name)\" does not accept data type \(type.description)",
        position: place(named.position))
    }
    return known
  }
}

extension ItemClass {
  /// The class for a column that has got another type: the same where it takes that; nil if there is none.
  func kept(for type: SQLType, _ method: IndexMethod) -> ItemClass? {
    if self == .spans { return ItemClass.hasSpans(type) ? .spans : nil }
    let isPlain = KeyColumn(type).isOrderable || method != .gin && method.takes(type.id)
    return ItemClass.named(name, for: type) ?? ItemClass.usual(for: type)
      ?? ([.scalars, .shapes, .values].contains(self) && isPlain ? ItemClass.whole(type) : nil)
  }

  /// The class for values that are not taken apart.
  static func whole(_ type: SQLType) -> ItemClass {
    hasShapes(type) ? .shapes : KeyColumn(type).isOrderable ? .values : .scalars
  }

  /// PostgreSQL's name for the same in an index by `method`.
  func name(in method: IndexMethod) -> String {
    method == .gist && name.hasPrefix("gin_") ? "gist_" + name.dropFirst("gin_".count) : name
  }
}
