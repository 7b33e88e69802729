internal import Syntax
internal import Values

// Rows of system relations for one number or name. A migration asks after each of its definitions, and each tenant with a path
// of its own: what is kept of all rows (SystemRows.swift) is of no use to them.
//
// Who makes rows takes the objects from `SystemContext.objects`. It may make more rows than are asked for, since a filter tests
// them all the same; of a column that `keyColumns` names it must make all that have the value.

/// The number or the name whose rows are asked for.
struct SystemFocus: Sendable {
  let number: ObjectID?
  let name: String?
  /// What the rows are made of, with all that names these.
  let seeds: [ObjectID]

  init?(_ value: Datum, _ catalog: CatalogSnapshot) {
    switch value {
    case .int(let given):
      // Nought stands for no object, in the rows of any.
      guard let raw = UInt32(exactly: given), raw != 0 else { return nil }
      (number, name) = (ObjectID(raw), nil)
      // Arrays, multiranges and the rows of relations have no record of their own.
      let type = TypeID(raw)
      let others = type.isOfRows ? [raw & ~1, type.relation] : type.isOfDefinedRanges ? [raw & ~3] : [raw & ~1]
      seeds = [ObjectID(raw)] + (raw >> 29 == 0 ? [] : others.map { ObjectID($0) })
    case .bytes(let bytes):
      let text = String(decoding: bytes, as: UTF8.self)
      let element = bytes.first == UInt8(ascii: "_") ? String(decoding: bytes.dropFirst(), as: UTF8.self) : nil
      (number, name) = (nil, text)
      seeds = catalog.records.called(text) + (element.map(catalog.records.called) ?? [])
    default: return nil
    }
  }

  var isSystemSchema: Bool { SystemRelation.schemas.contains { $0.id == number || $0.name == name } }
}

extension SystemContext {
  /// What rows are to be made of.
  var objects: CatalogSelection { focus.map { catalog.around($0.seeds) } ?? catalog.everything }

  /// Whether a row may be asked for that is found by nothing but its object's number, name and schema.
  func wants(_ id: ObjectID, _ name: String, in schema: ObjectID) -> Bool {
    guard let focus else { return true }
    guard let wanted = focus.name else { return focus.number == id || focus.number == schema }
    switch schema {
    case .systemSchema: return wanted == name || wanted == "pg_catalog"
    case .informationSchema: return wanted == name || wanted == "information_schema"
    default: return wanted == name || catalog.schema(named: wanted)?.id == schema
    }
  }
}

extension SystemRelation {
  private static let ofConstraints: Set<String> = ["constraint_schema", "constraint_name"]
  private static let ofTables: Set<String> = ["table_schema", "table_name"]
  private static let keys: [String: Set<String>] = [
    "pg_attrdef": ["adrelid"], "pg_attribute": ["attrelid"], "pg_class": ["oid", "relname", "relnamespace"],
    "pg_constraint": ["oid", "conname", "connamespace", "conrelid", "confrelid", "contypid", "conindid"],
    "pg_depend": ["objid", "refobjid"], "pg_description": ["objoid"], "pg_enum": ["enumtypid"],
    "pg_index": ["indexrelid", "indrelid"], "pg_indexes": ["schemaname", "tablename", "indexname"],
    "pg_inherits": ["inhrelid", "inhparent"], "pg_matviews": ["schemaname", "matviewname"],
    "pg_proc": ["oid", "proname", "pronamespace"], "pg_rewrite": ["oid", "ev_class"], "pg_sequence": ["seqrelid"],
    "pg_sequences": ["schemaname", "sequencename"], "pg_stat_user_tables": ["relid", "schemaname", "relname"],
    "pg_tables": ["schemaname", "tablename"], "pg_trigger": ["oid", "tgrelid", "tgname"],
    "pg_type": ["oid", "typname"], "pg_largeobject_metadata": ["oid"],
    "pg_views": ["schemaname", "viewname"], "columns": ofTables, "tables": ofTables, "views": ofTables,
    "constraint_column_usage": ofConstraints.union(["table_name"]), "key_column_usage": ofConstraints.union(ofTables),
    "referential_constraints": ofConstraints, "table_constraints": ofConstraints.union(ofTables),
    "sequences": ["sequence_schema", "sequence_name"], "synod_leases": ["name"],
  ]

  /// The columns for whose values rows can be made without all others.
  package var keyColumns: Set<String> {
    schema == .systemSchema || schema == .informationSchema ? Self.keys[name] ?? [] : []
  }
}
