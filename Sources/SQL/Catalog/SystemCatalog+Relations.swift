internal import Syntax
internal import Values

extension SystemCatalog {
  /// Schemas, relations, columns, indexes, constraints, types.
  static let relations: [SystemRelation] = [
    make(2615, "pg_namespace", "oid oid, nspname name, nspowner oid, nspacl text[]") { context throws(SQLError) in
      var rows: [Row] = []
      for schema in context.catalog.schemas.sorted(by: { $0.id < $1.id }) {
        rows.append([oid(schema.id), text(schema.name), oid(schema.owner), try context.accessList(.object(schema.id))])
      }
      return rows
    },
    make(
      1259, "pg_class",
      """
      oid oid, relname name, relnamespace oid, reltype oid, reloftype oid, relowner oid, relam oid, relfilenode oid,
      reltablespace oid, relpages int4, reltuples float4, relallvisible int4, reltoastrelid oid, relhasindex bool,
      relisshared bool, relpersistence char, relkind char, relnatts int2, relchecks int2, relhasrules bool,
      relhastriggers bool, relhassubclass bool, relrowsecurity bool, relforcerowsecurity bool, relispopulated bool,
      relreplident char, relispartition bool, relrewrite oid, relfrozenxid xid, relminmxid xid, relacl text[],
      reloptions text[], relpartbound pg_node_tree
      """
    ) { context throws(SQLError) in
      var rows: [Row] = []
      for row in context.classes() {
        let tuples = row.table.map { context.rowCount($0) } ?? -1
        let hasTriggers =
          row.table.map {
            !$0.foreignKeys.isEmpty || !context.catalog.references(to: $0).isEmpty
              || context.catalog.triggers[$0.id] != nil
          } ?? (context.catalog.triggers[row.id] != nil)
        let hasRows = row.kind == "r" || row.kind == "m"
        let rowType = context.catalog.rowType(of: row.id)
        let security = context.catalog.rowSecurity[row.id]
        rows.append([
          oid(row.id), text(row.name), oid(row.schema), int(rowType.id == .record ? 0 : Int(rowType.number)), int(0),
          oid(row.owner), int(context.accessMethod(row.id) ?? (hasRows ? 2 : 0)), oid(row.id), int(0),
          int(tuples > 0 ? Int(min(tuples / 100 + 1, Double(Int32.max))) : 0), .double(tuples), int(0), int(0),
          flag(!(row.table?.indexes.isEmpty ?? true)), flag(false), text(context.persistence(of: row)),
          text(row.kind), int(row.columns.count), int(row.table?.checks.count ?? 0),
          flag(row.kind == "v" || row.kind == "m"), flag(hasTriggers),
          flag(context.catalog.children[row.id] != nil),
          flag(security?.isEnabled ?? false), flag(security?.isForced ?? false),
          flag(row.table?.materialized?.isPopulated ?? true),
          text(row.table.map { context.catalog.identityLetter(of: $0) } ?? "n"),
          flag(row.table?.isPartition ?? (row.index?.parent != nil)), int(0), int(0),
          int(0), try context.accessList(.object(row.id)), try context.options(of: row.id),
          text(row.table.flatMap { PartitionText.bound(of: $0, context.catalog) }),
        ])
      }
      return rows
    },
    make(
      1249, "pg_attribute",
      """
      attrelid oid, attname name, atttypid oid, attstattarget int4, attlen int2, attnum int2, attndims int4,
      attcacheoff int4, atttypmod int4, attbyval bool, attalign char, attstorage char, attcompression char,
      attnotnull bool, atthasdef bool, atthasmissing bool, attidentity char, attgenerated char, attisdropped bool,
      attislocal bool, attinhcount int4, attcollation oid, attacl text[], attoptions text[], attfdwoptions text[]
      """
    ) { context throws(SQLError) in
      var rows: [Row] = []
      for relation in context.classes() {
        let parents = relation.table?.parents.compactMap { context.catalog.tables[$0] } ?? []
        for column in relation.columns {
          let described = relation.table.map { $0.column(column.number) }
          let info = column.type.info
          rows.append([
            oid(relation.id), text(column.name), int(Int(column.type.number)), int(-1), int(info.length),
            int(column.number), int(column.type.isArray ? 1 : 0), int(-1),
            int(column.type.domain == 0 ? Int(column.type.modifier) : -1),
            flag(info.length > 0 && info.length <= 8), text(info.length == 8 ? "d" : "i"),
            text(info.length < 0 ? "x" : "p"), text(""), flag(column.notNull),
            flag(described?.defaultValue != nil || described?.generated != nil), flag(false),
            text(described?.identity == .always ? "a" : described?.identity == .byDefault ? "d" : ""),
            text(described?.generated != nil ? "s" : ""), flag(false), flag(described?.isInherited != true),
            int(parents.count { $0.column(named: column.name) != nil }),
            int(collation(of: column.type, described?.collation)),
            try context.accessList(.column(relation.id, column.number)), .null, .null,
          ])
        }
      }
      return rows
    },
    make(2604, "pg_attrdef", "oid oid, adrelid oid, adnum int2, adbin pg_node_tree") { context throws(SQLError) in
      var rows: [Row] = []
      for table in context.objects.tables {
        for column in table.live {
          guard let value = column.generated ?? column.defaultValue else { continue }
          rows.append([
            int(Int(table.id.rawValue) * 2048 + column.number), oid(table.id), int(column.number),
            text(context.shown(value, of: column, in: table)),
          ])
        }
      }
      return rows
    },
    make(
      2610, "pg_index",
      """
      indexrelid oid, indrelid oid, indnatts int2, indnkeyatts int2, indisunique bool, indnullsnotdistinct bool,
      indisprimary bool, indisexclusion bool, indimmediate bool, indisclustered bool, indisvalid bool,
      indcheckxmin bool, indisready bool, indislive bool, indisreplident bool, indkey int2vector,
      indcollation oidvector, indclass oidvector, indoption int2vector, indexprs pg_node_tree, indpred pg_node_tree
      """
    ) { context throws(SQLError) in
      var rows: [Row] = []
      for index in context.objects.indexes {
        let table = context.catalog.tables[index.table]
        let expressions = index.keys.compactMap { $0.expression.map { context.shown($0, of: table) } }
        rows.append([
          oid(index.id), oid(index.table), int(index.keys.count + index.included.count), int(index.keys.count),
          flag(index.isUnique), flag(index.nullsNotDistinct), flag(index.isPrimary), flag(!index.exclusion.isEmpty),
          flag(!index.deferrable), flag(false), flag(context.catalog.isValid(index)), flag(false), flag(true),
          flag(true),
          flag(context.catalog.replicaIdentities[index.table]?.index == index.id),
          try vector(index.keys.map { $0.column ?? 0 } + index.included, .int2),
          try vector(
            index.keys.map { key in collation(of: key.type, key.column.flatMap { table?.column($0).collation }) }, .oid),
          try vector(index.keys.map { $0.items?.number ?? $0.order?.number ?? 1978 }, .oid),
          try vector(index.keys.map { ($0.descending ? 1 : 0) | ($0.nullsFirst ? 2 : 0) }, .int2),
          expressions.isEmpty ? .null : text(expressions.joined(separator: ", ")),
          text(index.predicate.map { context.shown($0, of: table) }),
        ])
      }
      return rows
    },
    make(
      2224, "pg_sequence",
      "seqrelid oid, seqtypid oid, seqstart int8, seqincrement int8, seqmax int8, seqmin int8, seqcache int8, seqcycle bool"
    ) { context throws(SQLError) in
      context.objects.sequences.map {
        [
          oid($0.id), int(Int($0.type.id.rawValue)), .int($0.start), .int($0.increment), .int($0.maximum),
          .int($0.minimum), .int($0.cache), flag($0.cycles),
        ]
      }
    },
    make(2609, "pg_description", "objoid oid, classoid oid, objsubid int4, description text") {
      context throws(SQLError) in
      context.catalog.comments.filter { context.focus == nil || context.focus?.number == $0.key.object }.sorted {
        ($0.key.object, $0.key.subobject) < ($1.key.object, $1.key.subobject)
      }.map {
        // A composite type is a relation by the same number; what is said of it is said of the type.
        let isType = context.catalog.type($0.key.object) != nil
        let isRelation = !isType && context.catalog.relation($0.key.object) != nil
        let isSchema = context.catalog.schema($0.key.object) != nil
        var other = 2606
        switch context.catalog.records[$0.key.object] {
        case .routine?: other = 1255
        case .trigger?: other = 2620
        case .type(let type)?: other = type.definition == .known ? 3079 : 1247
        case nil where $0.key.object == .procedures: other = 3079
        default: break
        }
        return [
          oid($0.key.object), int(isRelation ? 1259 : isSchema ? 2615 : other), int($0.key.subobject), text($0.value),
        ]
      }
    },
    make(
      2608, "pg_depend",
      "classid oid, objid oid, objsubid int4, refclassid oid, refobjid oid, refobjsubid int4, deptype char"
    ) { context throws(SQLError) in
      let members = context.catalog.extensions.flatMap { item -> [Row] in
        item.functions.map { [int(1255), oid($0.id), int(0), int(3079), oid(item.id), int(0), text("e")] }
      }
      let uses =
        context.objects.sequences.compactMap { sequence -> Row? in
          guard let table = sequence.ownerTable, let column = sequence.ownerColumn else { return nil }
          return [
            int(1259), oid(sequence.id), int(0), int(1259), oid(table), int(column),
            text(sequence.isIdentity ? "i" : "a"),
          ]
        }
        + context.objects.queries.flatMap { view -> [Row] in
          view.dependencies.map { id in
            let type = TypeID(id.rawValue)
            let kind = type.isDefined || type.isDomain || type.isOfDefinedRanges ? 1247 : 1259
            return [int(2618), oid(view.id), int(0), int(kind), oid(id), int(0), text("n")]
          }
        }
      return uses + members
    },
    // What a view is made of: one rule, under the view's own number.
    make(
      2618, "pg_rewrite",
      "oid oid, rulename name, ev_class oid, ev_type char, ev_enabled char, is_instead bool, ev_qual pg_node_tree, ev_action pg_node_tree"
    ) { context throws(SQLError) in
      context.objects.queries.map {
        [oid($0.id), text("_RETURN"), oid($0.id), text("1"), text("O"), flag(true), text("<>"), .null]
      }
    },
  ]

  static let constraintsAndTypes: [SystemRelation] = [
    make(
      2606, "pg_constraint",
      """
      oid oid, conname name, connamespace oid, contype char, condeferrable bool, condeferred bool, convalidated bool,
      conrelid oid, contypid oid, conindid oid, conparentid oid, confrelid oid, confupdtype char, confdeltype char,
      confmatchtype char, conislocal bool, coninhcount int4, connoinherit bool, conkey int2[], confkey int2[],
      conpfeqop oid[], conppeqop oid[], conffeqop oid[], confdelsetcols int2[], conexclop oid[], conbin pg_node_tree
      """
    ) { context throws(SQLError) in
      var rows: [Row] = []
      func add(
        _ id: ObjectID, _ name: String, _ type: String, _ table: TableDescriptor, _ columns: [Int],
        index: ObjectID? = nil, deferral: IndexDescriptor? = nil, foreign: ForeignKey? = nil, valid: Bool = true,
        text expression: String? = nil, parent: ObjectID? = nil, parents: Int = 0, isLocal: Bool? = nil,
        noInherit: Bool = false
      ) throws(SQLError) {
        let letters = ["a", "r", "c", "n", "d"]
        rows.append([
          oid(id), text(name), oid(table.schema), text(type),
          flag(foreign?.deferrable ?? deferral?.deferrable ?? false),
          flag(foreign?.initiallyDeferred ?? deferral?.initiallyDeferred ?? false), flag(valid), oid(table.id), int(0),
          oid(index), oid(parent),
          oid(foreign?.referencedTable), text(foreign.map { letters[Int($0.onUpdate.rawValue)] } ?? " "),
          text(foreign.map { letters[Int($0.onDelete.rawValue)] } ?? " "),
          text(foreign.map { $0.matchFull ? "f" : "s" } ?? " "), flag(isLocal ?? (parents == 0)), int(parents),
          flag(type == "c" ? noInherit : !table.isPartitioned),
          columns.isEmpty ? .null : try array(columns.map { int($0) }, .int2),
          foreign == nil ? .null : try array(foreign!.referencedColumns.map { int($0) }, .int2), .null, .null, .null,
          .null, .null, text(expression),
        ])
      }
      for table in context.objects.tables {
        for index in table.indexes {
          guard let id = index.constraint else { continue }
          let type = index.isPrimary ? "p" : index.exclusion.isEmpty ? "u" : "x"
          try add(
            id, index.name, type, table, index.keys.compactMap(\.column), index: index.id,
            deferral: index, parent: index.parent.flatMap { context.catalog.index($0)?.constraint },
            parents: index.parent == nil ? 0 : 1)
        }
        for check in table.checks {
          try add(
            check.id, check.name, "c", table, check.expression.columns(of: table), valid: check.isValidated,
            text: check.expression.text,
            parents: table.parents.count { parent in
              context.catalog.tables[parent]?.checks.contains { $0.name == check.name && !$0.noInherit } ?? false
            }, isLocal: !check.isInherited, noInherit: check.noInherit)
        }
        for key in table.foreignKeys {
          try add(
            key.id, key.name, "f", table, key.columns, index: key.referencedIndex, foreign: key, valid: key.isValidated,
            parent: key.parent, parents: key.parent == nil ? 0 : 1)
        }
      }
      rows += domainConstraints(context)
      return rows
    },
    make(
      1247, "pg_type",
      """
      oid oid, typname name, typnamespace oid, typowner oid, typlen int2, typbyval bool, typtype char,
      typcategory char, typispreferred bool, typisdefined bool, typdelim char, typrelid oid, typsubscript regproc,
      typelem oid, typarray oid, typinput regproc, typoutput regproc, typreceive regproc, typsend regproc,
      typmodin regproc, typmodout regproc, typanalyze regproc, typalign char, typstorage char, typnotnull bool,
      typbasetype oid, typtypmod int4, typndims int4, typcollation oid, typdefaultbin pg_node_tree, typdefault text,
      typacl text[]
      """
    ) { context throws(SQLError) in try types(context) },
    make(
      3456, "pg_collation",
      """
      oid oid, collname name, collnamespace oid, collowner oid, collprovider char, collisdeterministic bool,
      collencoding int4, collcollate text, collctype text, colliculocale text, collversion text
      """
    ) { _ throws(SQLError) in
      collations.map { id, name in
        [
          int(Int(id)), text(name), oid(.systemSchema), oid(.bootstrapRole), text(id == 100 ? "d" : "c"), flag(true),
          int(-1), text("C"), text("C"), .null, .null,
        ]
      }
    },
    make(2601, "pg_am", "oid oid, amname name, amhandler regproc, amtype char") { context throws(SQLError) in
      let hasBloom = context.catalog.extensions.contains { $0.name == "bloom" }
      let methods = IndexMethod.allCases.filter { $0 != .bloom || hasBloom }.sorted { $0.number < $1.number }
      return [[int(2), text("heap"), int(0), text("t")]]
        + methods.map { [int($0.number), text($0.name), int(0), text("i")] }
    },
    make(
      2616, "pg_opclass",
      "oid oid, opcmethod oid, opcname name, opcnamespace oid, opcowner oid, opcfamily oid, opcintype oid, opcdefault bool, opckeytype oid"
    ) { context throws(SQLError) in
      let names = context.catalog.extensions.map(\.name)
      let classes =
        [(1978, 403, "int4_ops", 1976, 23, true)]
        + OrderClass.allCases.map { ($0.number, 403, $0.name, $0.number + 100_000, Int($0.type.rawValue), false) }
        + ItemClass.catalogEntries.filter {
          ($0.0 != 10300 || names.contains("pg_trgm")) && ($0.0 != 10301 || names.contains("hstore"))
        }
      return classes.map { number, method, name, family, type, isDefault in
        [
          int(number), int(method), text(name), oid(.systemSchema), oid(.bootstrapRole), int(family), int(type),
          flag(isDefault), int(0),
        ]
      }
    },
  ]
}

extension SystemContext {
  /// pg_class.relam of an index; nil for other relations.
  fileprivate func accessMethod(_ id: ObjectID) -> Int? {
    guard case .index(let index)? = catalog.relation(id) else { return nil }
    return index.method.number
  }
}

extension ItemClass {
  /// pg_opclass.oid.
  fileprivate var number: Int {
    switch self {
    case .lexemes: 10073
    case .elements: 10064
    case .members: 10090
    case .paths: 10091
    case .trigrams: 10300
    case .pairs: 10301
    case .scalars, .spans, .shapes, .values, .nested: 1978
    }
  }

  /// Number, access method, name, family, type, and whether it is the type's default.
  fileprivate static let catalogEntries: [(Int, Int, String, Int, Int, Bool)] = [
    (10073, 2742, "tsvector_ops", 3659, 3614, true), (10064, 2742, "array_ops", 2745, 2277, true),
    (10090, 2742, "jsonb_ops", 4036, 3802, true), (10091, 2742, "jsonb_path_ops", 4037, 3802, false),
    (10300, 2742, "gin_trgm_ops", 10302, 25, false),
    (10301, 2742, "gin_hstore_ops", 10303, Int(TypeID.hstore.rawValue), true),
  ]
}
