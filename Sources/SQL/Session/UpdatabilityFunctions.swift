internal import Syntax
internal import Values

// What can be written: `pg_relation_is_updatable` and its kin, and what the information schema says of it.

extension SystemContext {
  /// As bits of commands: see `CatalogSnapshot.changes`.
  func changes(to relation: ObjectID, withTriggers: Bool = false) -> Int {
    catalog.relation(relation).map { catalog.changes(to: $0, withTriggers: withTriggers) } ?? 0
  }
  func isUpdatable(_ column: Int, of relation: ObjectID, withTriggers: Bool = false) -> Bool {
    catalog.relation(relation).map { catalog.isUpdatable(column, of: $0, withTriggers: withTriggers) } ?? false
  }

  /// Whether a schema is there and stands on the path because it was named.
  func isNamed(_ schema: String) -> Bool {
    catalog.schema(named: schema).map { $0.id != .temporarySchema } ?? false
  }

  /// pg_class.reloptions.
  func options(of relation: ObjectID) throws(SQLError) -> Datum {
    let options =
      switch catalog.records[relation] {
      case .view(let view)?: view.options
      case .table(let table)?: table.options
      case .index(let index)?: index.options
      default: [String]()
      }
    return options.isEmpty ? .null : try SystemCatalog.array(options.map { .text($0) }, .text)
  }
}

extension ViewDescriptor {
  /// `name=value`, as pg_class shows them and WITH takes them.
  var options: [String] {
    (isBarrier ? ["security_barrier=true"] : []) + (asksInvoker ? ["security_invoker=true"] : [])
      + (checkOption.map { ["check_option=\($0 == .local ? "local" : "cascaded")"] } ?? [])
  }
}

extension FunctionRegistry {
  mutating func addUpdatability() {
    define("pg_relation_is_updatable", [.regclass, .bool], .int4, .stable) { a, c throws(SQLError) in
      let system = try CatalogCall.context(c)
      return Value(Int64(system.changes(to: CatalogCall.id(a[0]), withTriggers: a[1].bool)))
    }
    define("pg_column_is_updatable", [.regclass, .int2, .bool], .bool, .stable) { a, c throws(SQLError) in
      let system = try CatalogCall.context(c)
      return Value(system.isUpdatable(Int(a[1].int), of: CatalogCall.id(a[0]), withTriggers: a[2].bool))
    }
  }
}
