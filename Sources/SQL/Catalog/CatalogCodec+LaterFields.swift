internal import Syntax
internal import Values

// Fields that version 2 of the records added, behind those of version 1: see CatalogCodec.

extension CatalogRecord {
  /// Whether the object has anything that version 1 could not say.
  var hasLaterFields: Bool {
    switch self {
    case .table(let table): table.materialized != nil
    case .index(let index): index.method != .btree || !index.included.isEmpty
    case .view(let view): view.checkOption != nil || view.asksInvoker
    default: false
    }
  }

  func writeLaterFields(_ w: inout CatalogWriter) {
    switch self {
    case .table(let table): w.put(table.materialized) { $1.write(&$0) }
    case .view(let view):
      w.put(view.checkOption == nil ? 0 : view.checkOption == .local ? 1 : 2)
      w.put(view.asksInvoker)
    case .index(let index):
      index.writeMethod(&w)
      w.put(index.included) { $0.put($1) }
    default: break
    }
  }

  mutating func readLaterFields(_ r: inout CatalogReader) throws(SQLError) {
    switch self {
    case .table(var table):
      table.materialized = try r.optional { r throws(SQLError) in try MaterializedQuery(&r) }
      self = .table(table)
    case .view(var view):
      switch try r.int() {
      case 0: break
      case 1: view.checkOption = .local
      case 2: view.checkOption = .cascaded
      case let other: throw CatalogReader.damaged("unknown check option \(other) of view \(view.name)")
      }
      view.asksInvoker = try r.bool()
      self = .view(view)
    case .index(var index):
      try index.readMethod(&r)
      index.included = try r.list { r throws(SQLError) in try r.int() }
      self = .index(index)
    default: break
    }
  }
}

// What version 4 added: declarations that are told and change nothing, and whether foreign keys are looked after.

extension CatalogRecord {
  var hasDeclarations: Bool {
    switch self {
    case .table(let table): table.isUnlogged || !table.options.isEmpty || table.isUnguarded
    case .role(let role): !role.commonSettings.isEmpty
    case .index(let index): !index.options.isEmpty || index.keys.contains { $0.order != nil }
    default: false
    }
  }

  func writeDeclarations(_ w: inout CatalogWriter) {
    switch self {
    case .table(let table):
      w.put(table.isUnlogged)
      w.put(table.options) { $0.put($1) }
      w.put(table.isUnguarded)
    case .role(let role):
      w.put(role.commonSettings.sorted { $0.key < $1.key }) { w, setting in
        w.put(setting.key)
        w.put(setting.value)
      }
    case .index(let index):
      w.put(index.options) { $0.put($1) }
      w.put(index.keys) { $0.put(Int($1.order?.rawValue ?? 0)) }
    default: break
    }
  }

  mutating func readDeclarations(_ r: inout CatalogReader) throws(SQLError) {
    func options(_ r: inout CatalogReader) throws(SQLError) -> [String] {
      try r.list { r throws(SQLError) in try r.string() }
    }
    switch self {
    case .table(var table):
      table.isUnlogged = try r.bool()
      table.options = try options(&r)
      table.isUnguarded = try r.bool()
      self = .table(table)
    case .role(var role):
      for (name, value) in try r.list({ r throws(SQLError) in (try r.string(), try r.string()) }) {
        role.commonSettings[name] = value
      }
      self = .role(role)
    case .index(var index):
      index.options = try options(&r)
      let classes = try r.list { r throws(SQLError) in try r.int() }
      guard classes.count == index.keys.count else {
        throw CatalogReader.damaged("the operator classes of index \(index.name)")
      }
      for (place, number) in classes.enumerated() {
        index.keys[place].order = UInt8(exactly: number).flatMap(OrderClass.init)
      }
      self = .index(index)
    default: break
    }
  }
}

// What version 5 added: the collations that a table's columns were declared with.

extension CatalogRecord {
  var hasCollations: Bool {
    guard case .table(let table) = self else { return false }
    return table.columns.contains { $0.collation != nil }
  }

  func writeCollations(_ w: inout CatalogWriter) {
    guard case .table(let table) = self else { return }
    w.put(table.columns) { $0.put($1.collation ?? "") }
  }

  mutating func readCollations(_ r: inout CatalogReader) throws(SQLError) {
    guard case .table(var table) = self else { return }
    let names = try r.list { r throws(SQLError) in try r.string() }
    guard names.count == table.columns.count else {
      throw CatalogReader.damaged("the collations of table \(table.name)")
    }
    for (place, name) in names.enumerated() where !name.isEmpty { table.columns[place].collation = name }
    self = .table(table)
  }
}

// What version 6 added: whether a view is a `security_barrier`.

extension CatalogRecord {
  var isBarrier: Bool { if case .view(let view) = self { view.isBarrier } else { false } }

  func writeBarrier(_ w: inout CatalogWriter) {
    if case .view(let view) = self { w.put(view.isBarrier) }
  }

  mutating func readBarrier(_ r: inout CatalogReader) throws(SQLError) {
    guard case .view(var view) = self else { return }
    view.isBarrier = try r.bool()
    self = .view(view)
  }
}

extension IndexDescriptor {
  /// Added to the method's number where the index has entries that earlier builds would take for those of a B-tree, or write
  /// otherwise: they refuse a method that they do not know.
  private static let laterEntries = 64
  /// In the place of classes of items, which earlier builds refuse likewise: a key that `isSpan`, and `spans` of users' ranges.
  private static let (spanKey, definedSpans) = (64, 65)
  private var hasLaterEntries: Bool {
    keys.contains { $0.items == .shapes || $0.items == .values || $0.items == .spans && ItemClass.hasDecimals($0.type) }
  }

  fileprivate func writeMethod(_ w: inout CatalogWriter) {
    w.put(Int(method.rawValue) + (hasLaterEntries ? Self.laterEntries : 0))
    w.put(keys) { w, key in
      let isDefined = key.items == .spans && key.type.id.isOfDefinedRanges
      w.put(key.isSpan ? Self.spanKey : isDefined ? Self.definedSpans : Int(key.items?.rawValue ?? 0))
    }
    if method == .gist { w.put(exclusion) { $0.put($1) } }
  }

  fileprivate mutating func readMethod(_ r: inout CatalogReader) throws(SQLError) {
    let number = try r.int()
    guard let method = UInt8(exactly: number & ~Self.laterEntries).flatMap(IndexMethod.init) else {
      throw CatalogReader.damaged("unknown access method \(number) of index \(name)")
    }
    self.method = method
    let classes = try r.list { r throws(SQLError) in try r.int() }
    guard classes.count == keys.count else { throw CatalogReader.damaged("the operator classes of index \(name)") }
    for (place, number) in classes.enumerated() where number != 0 {
      keys[place].isSpan = number == Self.spanKey && place > 0
      if keys[place].isSpan { continue }
      guard let items = number == Self.definedSpans ? .spans : UInt8(exactly: number).flatMap(ItemClass.init) else {
        throw CatalogReader.damaged("unknown operator class \(number) of index \(name)")
      }
      keys[place].items = items
    }
    if method == .gist { exclusion = try r.list { r throws(SQLError) in try r.string() } }
  }
}
