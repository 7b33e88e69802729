/// The operators of an execution that keep the rows of a steady input (`PlanNode.isSteady`) to its end, also while they are
/// closed.
struct SteadySources {
  /// With the settings that their rows are of: `set_config()` may change those in the middle of a statement.
  private var sources: [ObjectIdentifier: (source: RowSource, settings: UInt64)] = [:]

  var isEmpty: Bool { sources.isEmpty }

  mutating func add(_ source: RowSource) {
    sources[ObjectIdentifier(source)] = (source, source.state.services.settingsGeneration)
  }

  func contains(_ source: RowSource) -> Bool { sources[ObjectIdentifier(source)] != nil }

  /// Whether what it keeps still holds; if not, it is removed.
  mutating func confirm(_ source: RowSource) -> Bool {
    if sources[ObjectIdentifier(source)]?.settings == source.state.services.settingsGeneration { return true }
    sources[ObjectIdentifier(source)] = nil
    return false
  }

  mutating func takeAll() -> [RowSource] {
    defer { sources = [:] }
    return sources.values.map(\.source)
  }
}
