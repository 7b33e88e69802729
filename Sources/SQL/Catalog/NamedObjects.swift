internal import Encoding
internal import Syntax
internal import Values

extension CatalogRecord {
  /// The record's bytes, and what it names.
  var written: (bytes: [UInt8], named: NamedObjects) {
    var writer = CatalogWriter()
    writer.named = NamedObjects()
    write(to: &writer)
    var named = writer.named ?? NamedObjects()
    switch self {
    case .view(let view): named.add(view.query)
    case .table(let table): if let materialized = table.materialized { named.add(materialized.query) }
    case .routine(let routine):
      let aggregate = AggregateBody(routine)
      if let aggregate { named.types.insert(aggregate.state) }
      for case .routine(let function)? in [aggregate?.step, aggregate?.final, SignBody(routine)?.function] {
        named.objects.insert(function)
      }
    default: break
    }
    return (writer.writer.bytes, named)
  }
}

/// The objects that a record names, as its writer comes by them.
struct NamedObjects: Equatable {
  /// Not all of them are numbers of records.
  var objects: Set<ObjectID> = []
  var types: Set<SQLType> = []
  /// What functions and types are called in expressions.
  private(set) var names: Set<String> = []
  private(set) var hasExpressions = false

  func without(_ old: NamedObjects?) -> NamedObjects {
    guard let old else { return self }
    var rest = self
    rest.objects.subtract(old.objects)
    rest.types.subtract(old.types)
    rest.names.subtract(old.names)
    return rest
  }

  mutating func add(_ expression: Syntax.Expression) { look { _ = expression.changed(by: $0) } }
  mutating func add(_ query: Syntax.Query) { look { _ = query.changed(by: $0) } }

  private mutating func look(_ body: (QueryChange) -> Void) {
    var (names, objects) = (self.names, self.objects)
    body(
      QueryChange(
        name: { name in
          names.insert(name.name)
          return name
        },
        expression: { node in
          switch node.kind {
          case .function(let call): names.insert(call.name.name)
          // `16400::regclass`
          case .cast(let inner, let type, _) where type.name.name == "regclass":
            if case .number(let text) = inner.kind, let number = UInt32(text) { objects.insert(ObjectID(number)) }
          default: break
          }
          return node
        }))
    (self.names, self.objects, hasExpressions) = (names, objects, true)
  }
}
