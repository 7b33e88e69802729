internal import Values

/// Some of a catalog's objects, by kind, each in the order of their numbers.
struct CatalogSelection {
  private let entries: [CatalogRecords.Entry]
  private let catalog: CatalogSnapshot

  init(_ entries: [CatalogRecords.Entry], of catalog: CatalogSnapshot) {
    self.entries = entries
    self.catalog = catalog
  }

  /// With those of the indexes.
  var tables: [TableDescriptor] {
    let ids = entries.compactMap { entry -> ObjectID? in
      switch entry.record {
      case .table(let table): table.id
      case .index(let index): index.table
      default: nil
      }
    }
    return Set(ids).sorted().compactMap { catalog.tables[$0] }
  }
  var views: [ViewDescriptor] { entries.compactMap { if case .view(let view) = $0.record { view } else { nil } } }
  /// All that keeps a query: views, then materialized views.
  var queries: [ViewDescriptor] { views + tables.compactMap(\.asView) }
  var indexes: [IndexDescriptor] { entries.compactMap { if case .index(let index) = $0.record { index } else { nil } } }
  var sequences: [SequenceDescriptor] {
    entries.compactMap { if case .sequence(let sequence) = $0.record { sequence } else { nil } }
  }
  var triggers: [TriggerDescriptor] {
    entries.compactMap { if case .trigger(let trigger) = $0.record { trigger } else { nil } }
  }
  var types: [TypeDescriptor] { entries.compactMap { if case .type(let type) = $0.record { type } else { nil } } }
  /// The types of the rows of tables and views.
  var rowTypes: [TypeDescriptor] {
    (tables.map(\.id) + views.map(\.id)).compactMap { TypeID(composite: $0.rawValue) }.compactMap {
      TypeDescriptor(rows: $0, catalog.records)
    }
  }
  /// Functions and procedures, then operators and casts.
  var routines: [RoutineDescriptor] {
    let all = entries.compactMap { if case .routine(let routine) = $0.record { routine } else { nil } }
    return all.filter { !$0.isSign } + all.filter(\.isSign)
  }
  var rowSecurity: [RowSecurity] {
    entries.compactMap { if case .rowSecurity(let security) = $0.record { security } else { nil } }
  }
  var publications: [PublicationDescriptor] {
    entries.compactMap { if case .publication(let publication) = $0.record { publication } else { nil } }
  }
}
