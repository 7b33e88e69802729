package import Values

/// An extension that is there. No record says so: it is what it brought, a type that is known and functions in C.
package struct InstalledExtension: Sendable {
  package let id: ObjectID
  package let name: String
  package let version: String
  package let schema: ObjectID
  package let owner: ObjectID
  /// Those that cannot be dropped without it.
  package let functions: [RoutineDescriptor]
  /// What the program has of it; nil for plpgsql.
  var known: Extension?

  /// What CREATE EXTENSION takes.
  package static let available: [(name: String, version: String, comment: String)] =
    [("plpgsql", "1.0", "PL/pgSQL procedural language")] + Extension.all.map { ($0.name, $0.version, $0.comment) }

  /// Its operators, with the functions behind them.
  var operators: [(symbol: Extension.Symbol, function: RoutineDescriptor)] {
    (known?.operators ?? []).compactMap { symbol in
      functions.first { $0.name == symbol.function && $0.inputs.map(\.type.id) == symbol.operands }
        .map { (symbol, $0) }
    }
  }
}

extension RoutineDescriptor {
  /// The language of functions whose code is here, as PostgreSQL calls it; users cannot write in it.
  package static let nativeLanguage = "c"

  /// Who may change it. Everybody takes an extension's functions for the program's, whoever has installed it.
  var keeper: ObjectID { language == RoutineDescriptor.nativeLanguage ? .bootstrapRole : owner }

  /// The extension that brought the function: its body is the extension's name.
  private var source: Extension? { language == RoutineDescriptor.nativeLanguage ? Extension.named(body) : nil }
  /// The function's code.
  var extensionFunction: ScalarFunction? { source?.function(name, inputs.map(\.type.id)) }
  var extensionRows: SetFunction? { source?.rows(name, inputs.map(\.type.id)) }
}

extension CatalogSnapshot {
  package var extensions: [InstalledExtension] {
    let procedures = InstalledExtension(
      id: .procedures, name: "plpgsql", version: "1.0", schema: .systemSchema, owner: .bootstrapRole, functions: [])
    return [procedures]
      + Extension.all.compactMap { known in
        let functions = nativeRoutines.filter { $0.body == known.name }
        let type = known.types.first.flatMap { self.type(ObjectID($0.rawValue)) }
        guard let id = type?.id ?? functions.first?.id, let schema = type?.schema ?? functions.first?.schema,
          let owner = type?.owner ?? functions.first?.owner
        else { return nil }
        return InstalledExtension(
          id: id, name: known.name, version: known.version, schema: schema, owner: owner, functions: functions,
          known: known)
      }
  }
}
