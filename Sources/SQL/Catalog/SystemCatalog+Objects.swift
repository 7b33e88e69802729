internal import Syntax
internal import Values

extension SystemCatalog {
  /// Roles, the database, and what else is not a relation.
  static let rolesAndDatabase: [SystemRelation] = [
    make(
      1262, "pg_database",
      """
      oid oid, datname name, datdba oid, encoding int4, datlocprovider char, datistemplate bool, datallowconn bool,
      datconnlimit int4, datfrozenxid xid, datminmxid xid, dattablespace oid, datcollate text, datctype text,
      daticulocale text, datcollversion text, datacl text[]
      """
    ) { context throws(SQLError) in
      [
        [
          int(5), text(context.database), oid(.bootstrapRole), int(6), text("c"), flag(false), flag(true), int(-1),
          int(0), int(0), int(1663), text("C"), text("C"), .null, .null,
          try context.accessList(.object(.database)),
        ]
      ]
    },
    make(
      12000, "pg_roles",
      """
      rolname name, rolsuper bool, rolinherit bool, rolcreaterole bool, rolcreatedb bool, rolcanlogin bool,
      rolreplication bool, rolconnlimit int4, rolpassword text, rolvaliduntil timestamptz, rolbypassrls bool,
      rolconfig text[], oid oid
      """
    ) { context throws(SQLError) in
      var rows: [Row] = []
      for role in context.catalog.allRoles {
        rows.append([
          text(role.name), flag(role.isSuperuser), flag(role.inherits), flag(role.canCreateRole),
          flag(role.canCreateDatabase), flag(role.canLogin), flag(role.isReplication), int(role.connectionLimit),
          text("********"), try context.validUntil(role), flag(role.bypassesRowSecurity),
          try context.list(role.settings), oid(role.id),
        ])
      }
      return rows
    },
    make(
      1260, "pg_authid",
      """
      oid oid, rolname name, rolsuper bool, rolinherit bool, rolcreaterole bool, rolcreatedb bool, rolcanlogin bool,
      rolreplication bool, rolbypassrls bool, rolconnlimit int4, rolpassword text, rolvaliduntil timestamptz
      """
    ) { context throws(SQLError) in
      var rows: [Row] = []
      for role in context.catalog.allRoles {
        rows.append([
          oid(role.id), text(role.name), flag(role.isSuperuser), flag(role.inherits), flag(role.canCreateRole),
          flag(role.canCreateDatabase), flag(role.canLogin), flag(role.isReplication),
          flag(role.bypassesRowSecurity), int(role.connectionLimit), text(role.verifier),
          try context.validUntil(role),
        ])
      }
      return rows
    },
    make(
      12004, "pg_user",
      "usename name, usesysid oid, usecreatedb bool, usesuper bool, userepl bool, usebypassrls bool, passwd text, valuntil timestamptz, useconfig text[]"
    ) { context throws(SQLError) in
      context.catalog.roles.filter(\.canLogin).map {
        [
          text($0.name), oid($0.id), flag($0.canCreateDatabase), flag($0.isSuperuser), flag($0.isReplication),
          flag($0.bypassesRowSecurity), text("********"), .null, .null,
        ]
      }
    },
    make(1261, "pg_auth_members", "roleid oid, member oid, grantor oid, admin_option bool") {
      context throws(SQLError) in
      context.catalog.roles.flatMap { role in
        role.memberOf.map { parent in
          let entry = context.catalog.access[.object(parent)]?.entries.first { $0.grantee == role.id }
          return [
            oid(parent), oid(role.id), oid(entry?.grantor ?? .bootstrapRole),
            flag(entry?.grantable.contains(.member) ?? false),
          ]
        }
      }
    },
    make(2964, "pg_db_role_setting", "setdatabase oid, setrole oid, setconfig text[]") { context throws(SQLError) in
      var rows: [Row] = []
      for role in context.catalog.roles {
        // Five is the database's number.
        if !role.commonSettings.isEmpty { rows.append([int(5), int(0), try context.list(role.commonSettings)]) }
        if !role.settings.isEmpty { rows.append([int(0), oid(role.id), try context.list(role.settings)]) }
      }
      return rows
    },
    make(
      826, "pg_default_acl",
      "oid oid, defaclrole oid, defaclnamespace oid, defaclobjtype char, defaclacl text[]"
    ) { context throws(SQLError) in
      var rows: [Row] = []
      let keys = context.catalog.access.defaults.keys
      for (index, key) in keys.sorted(by: { $0.bytes.lexicographicallyPrecedes($1.bytes) }).enumerated() {
        rows.append([
          int(9000 + index), oid(key.object), int(Int(key.sub)),
          text(String(UnicodeScalar(key.kind))), try context.accessList(key),
        ])
      }
      return rows
    },
    make(
      3079, "pg_extension",
      """
      oid oid, extname name, extowner oid, extnamespace oid, extrelocatable bool, extversion text, extconfig oid[],
      extcondition text[]
      """
    ) { context throws(SQLError) in
      context.catalog.extensions.map {
        [
          oid($0.id), text($0.name), oid($0.owner), oid($0.schema), flag($0.schema != .systemSchema), text($0.version),
          .null, .null,
        ]
      }
    },
    make(1213, "pg_tablespace", "oid oid, spcname name, spcowner oid, spcacl text[], spcoptions text[]") {
      _ throws(SQLError) in
      [[int(1663), text("pg_default"), oid(.bootstrapRole), .null, .null]]
    },
    make(
      12056, "pg_settings",
      """
      name text, setting text, unit text, category text, short_desc text, extra_desc text, context text,
      vartype text, source text, min_val text, max_val text, enumvals text[], boot_val text, reset_val text,
      sourcefile text, sourceline int4, pending_restart bool
      """
    ) { context throws(SQLError) in
      try context.settings.map { (setting) throws(SQLError) in
        let known = Settings.byName[setting.name.lowercased()]
        let (kind, unit, bounds, choices) = known?.kind.shown ?? ("string", nil, nil, nil)
        // In its unit, as a bare number.
        func plain(_ value: String) -> Datum { text(known?.kind.plain(value) ?? value) }
        let initial = known?.initial ?? setting.value
        return [
          text(setting.name), plain(setting.value), unit.map { text($0) } ?? .null, text("Session"),
          text(setting.description), .null, text(known?.isFixed == true ? "internal" : "user"), text(kind),
          text(setting.value == initial ? "default" : known?.isFixed == true ? "override" : "session"),
          bounds.map { text($0.0) } ?? .null,
          bounds.map { text($0.1) } ?? .null,
          try choices.map { (c) throws(SQLError) in try array(c.map { text($0) }, .text) } ?? .null,
          plain(initial), plain(initial), .null, .null, flag(false),
        ]
      }
    },
    make(
      1255, "pg_proc",
      """
      oid oid, proname name, pronamespace oid, proowner oid, prolang oid, procost float4, prorows float4,
      provariadic oid, prosupport regproc, prokind char, prosecdef bool, proleakproof bool, proisstrict bool, proretset bool,
      provolatile char, proparallel char, pronargs int2, pronargdefaults int2, prorettype oid, proargtypes oidvector,
      proallargtypes oid[], proargmodes char[], proargnames text[], proargdefaults pg_node_tree, prosrc text,
      probin text, prosqlbody pg_node_tree, proconfig text[], proacl text[]
      """
    ) { context throws(SQLError) in
      var rows = try procedures(context)
      for f in FunctionNumbers.all {
        let id = ObjectID(UInt32(truncatingIfNeeded: f.number))
        guard context.wants(id, f.name, in: .systemSchema), context.catalog.callable(id) == nil else { continue }
        let volatility =
          switch f.volatility {
          case .immutable: "i"
          case .stable: "s"
          case .volatile: "v"
          }
        let modes = f.arguments.indices.map { text($0 == f.arguments.count - 1 ? "v" : "i") }
        let isVariadic = f.variadic != nil
        rows.append([
          int(f.number), text(f.name), oid(.systemSchema), oid(.bootstrapRole), int(12), .double(1),
          .double(f.isSet ? 100 : 0), int(Int(f.variadic?.rawValue ?? 0)), int(0), text(f.kind), flag(false),
          flag(false),
          flag(f.isStrict), flag(f.isSet), text(volatility), text("s"), int(f.arguments.count), int(f.defaults),
          int(Int(f.result.rawValue)), try vector(f.arguments.map { Int($0.rawValue) }, .oid),
          isVariadic ? try array(f.arguments.map { int(Int($0.rawValue)) }, .oid) : .null,
          isVariadic ? try array(modes, .char) : .null, .null, .null, text(f.name), .null, .null, .null, .null,
        ])
      }
      for f in TypeFunctions.entries
      where context.wants(ObjectID(UInt32(truncatingIfNeeded: f.number)), f.name, in: .systemSchema) {
        rows.append([
          int(f.number), text(f.name), oid(.systemSchema), oid(.bootstrapRole), int(12), .double(1), .double(0), int(0),
          int(0), text("f"), flag(false), flag(false), flag(true), flag(false), text("i"), text("s"),
          int(f.arguments.count),
          int(0),
          int(Int(f.result.rawValue)), try vector(f.arguments.map { Int($0.rawValue) }, .oid), .null, .null, .null,
          .null,
          text(f.name), .null, .null, .null, .null,
        ])
      }
      return rows
    },
    make(
      2612, "pg_language",
      """
      oid oid, lanname name, lanowner oid, lanispl bool, lanpltrusted bool, lanplcallfoid oid, laninline oid,
      lanvalidator oid, lanacl text[]
      """
    ) { _ throws(SQLError) in
      languages.map {
        [
          int($0.number), text($0.name), oid(.bootstrapRole), flag($0.name == "plpgsql"), flag($0.number > 13),
          int(0), int(0), int(0), .null,
        ]
      }
    },
  ]

  /// The views that spare people joins.
  static let convenience: [SystemRelation] = [
    make(
      12062, "pg_available_extensions", "name name, default_version text, installed_version text, comment text"
    ) { context throws(SQLError) in
      let installed = context.catalog.extensions
      return InstalledExtension.available.map { known in
        [
          text(known.name), text(known.version), text(installed.first { $0.name == known.name }?.version),
          text(known.comment),
        ]
      }
    },
    make(
      12010, "pg_tables",
      "schemaname name, tablename name, tableowner name, tablespace name, hasindexes bool, hasrules bool, hastriggers bool, rowsecurity bool"
    ) { context throws(SQLError) in
      context.classes().filter { $0.kind == "r" || $0.kind == "p" }.map { row in
        [
          text(context.catalog.schema(row.schema)?.name), text(row.name), text(context.roleName(row.owner)), .null,
          flag(!(row.table?.indexes.isEmpty ?? true)), flag(false),
          flag(context.catalog.triggers[row.id] != nil), flag(false),
        ]
      }
    },
    make(12014, "pg_views", "schemaname name, viewname name, viewowner name, definition text") {
      context throws(SQLError) in
      context.objects.views.map {
        [
          text(context.catalog.schema($0.schema)?.name), text($0.name), text(context.roleName($0.owner)),
          text($0.laidOut(pretty: false)),
        ]
      }
    },
    make(
      12042, "pg_matviews",
      "schemaname name, matviewname name, matviewowner name, tablespace name, hasindexes bool, ispopulated bool, definition text"
    ) { context throws(SQLError) in
      context.objects.tables.compactMap { table in
        guard let materialized = table.materialized, let view = table.asView else { return nil }
        return [
          text(context.catalog.schema(table.schema)?.name), text(table.name), text(context.roleName(table.owner)),
          .null, flag(!table.indexes.isEmpty), flag(materialized.isPopulated), text(view.laidOut(pretty: false)),
        ]
      }
    },
    make(12018, "pg_indexes", "schemaname name, tablename name, indexname name, tablespace name, indexdef text") {
      context throws(SQLError) in
      context.objects.indexes.map {
        [
          text(context.catalog.schema($0.schema)?.name), text(context.catalog.tables[$0.table]?.name), text($0.name),
          .null, text(CatalogText.index($0, context.catalog, to: context)),
        ]
      }
    },
    make(
      12022, "pg_sequences",
      """
      schemaname name, sequencename name, sequenceowner name, data_type regtype, start_value int8, min_value int8,
      max_value int8, increment_by int8, cycle bool, cache_size int8, last_value int8
      """
    ) { context throws(SQLError) in
      var rows: [Row] = []
      for sequence in context.objects.sequences {
        let state = try context.sequences.current(sequence.storage, SequenceStore.Rule(sequence))
        rows.append([
          text(context.catalog.schema(sequence.schema)?.name), text(sequence.name),
          text(context.roleName(sequence.owner)),
          int(Int(sequence.type.id.rawValue)), .int(sequence.start), .int(sequence.minimum), .int(sequence.maximum),
          .int(sequence.increment), flag(sequence.cycles), .int(sequence.cache),
          state.isCalled ? .int(state.last) : .null,
        ])
      }
      return rows
    },
    make(
      12030, "pg_stat_user_tables",
      """
      relid oid, schemaname name, relname name, seq_scan int8, idx_scan int8, n_live_tup int8, n_dead_tup int8,
      seq_tup_read int8, idx_tup_fetch int8, n_tup_ins int8, n_tup_upd int8, n_tup_del int8, n_tup_hot_upd int8,
      n_mod_since_analyze int8, n_ins_since_vacuum int8, last_vacuum timestamptz, last_autovacuum timestamptz,
      last_analyze timestamptz, last_autoanalyze timestamptz, vacuum_count int8, autovacuum_count int8,
      analyze_count int8, autoanalyze_count int8
      """
    ) { context throws(SQLError) in
      context.objects.tables.map {
        [
          oid($0.id), text(context.catalog.schema($0.schema)?.name), text($0.name), int(0), int(0),
          int(Int(max(0, context.rowCount($0)))), int(0),
        ] + Array(repeating: .null, count: 16)
      }
    },
  ]

  static let zones: [SystemRelation] = [
    make(12113, "pg_timezone_names", "name text, abbrev text, utc_offset interval, is_dst bool") { _ in
      TimeZone.clocks(at: EvaluationContext.clock()).map {
        [text($0.name), text($0.abbreviation), seconds($0.offset), flag($0.isDaylight)]
      }
    },
    make(12109, "pg_timezone_abbrevs", "abbrev text, utc_offset interval, is_dst bool") { _ in
      TimeZone.abbreviatedClocks(at: EvaluationContext.clock()).map {
        [text($0.name), seconds($0.offset), flag($0.isDaylight)]
      }
    },
  ]

  private static func seconds(_ count: Int) -> Datum {
    let arena = Arena(initialBytes: 64)
    defer { withExtendedLifetime(arena) {} }
    return Datum(Interval(months: 0, days: 0, microseconds: Int64(count) * 1_000_000).value(arena))
  }

  /// What we have no such thing of: the columns that clients name, and no rows.
  static let absent: [SystemRelation] = [
    (
      3381, "pg_statistic_ext",
      "oid oid, stxrelid oid, stxname name, stxnamespace oid, stxowner oid, stxstattarget int4, stxkeys int2vector, stxkind char[], stxexprs pg_node_tree"
    ),
    (2396, "pg_shdescription", "objoid oid, classoid oid, description text"),
    (3118, "pg_foreign_table", "ftrelid oid, ftserver oid, ftoptions text[]"),
    (
      1417, "pg_foreign_server",
      "oid oid, srvname name, srvowner oid, srvfdw oid, srvtype text, srvversion text, srvacl text[], srvoptions text[]"
    ),
    (
      2607, "pg_conversion",
      "oid oid, conname name, connamespace oid, conowner oid, conforencoding int4, contoencoding int4, conproc regproc, condefault bool"
    ),
    (
      2328, "pg_foreign_data_wrapper",
      "oid oid, fdwname name, fdwowner oid, fdwhandler oid, fdwvalidator oid, fdwacl text[], fdwoptions text[]"
    ),
    (2753, "pg_opfamily", "oid oid, opfmethod oid, opfname name, opfnamespace oid, opfowner oid"),
    (1418, "pg_user_mapping", "oid oid, umuser oid, umserver oid, umoptions text[]"),
    (12050, "pg_user_mappings", "umid oid, srvid oid, srvname name, umuser oid, usename name, umoptions text[]"),
    (3466, "pg_seclabel", "objoid oid, classoid oid, objsubid int4, provider text, label text"),
    (3592, "pg_shseclabel", "objoid oid, classoid oid, provider text, label text"),
    (
      1214, "pg_shdepend", "dbid oid, classid oid, objid oid, objsubid int4, refclassid oid, refobjid oid, deptype char"
    ),
    (
      12046, "pg_event_trigger",
      "oid oid, evtname name, evtevent name, evtowner oid, evtfoid oid, evtenabled char, evttags text[]"
    ),
    (3394, "pg_init_privs", "objoid oid, classoid oid, objsubid int4, privtype char, initprivs text[]"),
    (3576, "pg_transform", "oid oid, trftype oid, trflang oid, trffromsql regproc, trftosql regproc"),
    (
      2602, "pg_amop",
      "oid oid, amopfamily oid, amoplefttype oid, amoprighttype oid, amopstrategy int2, amoppurpose char, amopopr oid, amopmethod oid, amopsortfamily oid"
    ),
    (
      2603, "pg_amproc",
      "oid oid, amprocfamily oid, amproclefttype oid, amprocrighttype oid, amprocnum int2, amproc regproc"
    ),
    (
      12060, "pg_seclabels",
      "objoid oid, classoid oid, objsubid int4, objtype text, objnamespace oid, objname text, provider text, label text"
    ),
    (
      12063, "pg_available_extension_versions",
      "name name, version text, installed bool, superuser bool, trusted bool, relocatable bool, schema name, requires name[], comment text"
    ),
    (12064, "pg_rules", "schemaname name, tablename name, rulename name, definition text"),
    (
      12066, "pg_stat_progress_vacuum",
      "pid int4, datid oid, datname name, relid oid, phase text, heap_blks_total int8, heap_blks_scanned int8, heap_blks_vacuumed int8, index_vacuum_count int8, max_dead_tuples int8, num_dead_tuples int8"
    ),
  ].map { id, name, columns in make(UInt32(id), name, columns) { _ throws(SQLError) in [] } }
}

extension SystemContext {
  func roleName(_ id: ObjectID) -> String? { catalog.role(id)?.name }

  /// An access list as `aclitem[]`: `grantee=rights/grantor`; null for what has the initial one.
  func accessList(_ key: AccessKey) throws(SQLError) -> Datum {
    guard let list = catalog.access[key] else { return .null }
    return try SystemCatalog.array(list.entries.map { .text(accessItem($0)) }, .text)
  }

  func accessItem(_ entry: AccessEntry) -> String {
    func name(_ id: ObjectID) -> String { SQLWriter.quoted(roleName(id) ?? "\(id)") }
    var text = entry.grantee.map(name) ?? ""
    text += "="
    for (privilege, letter, _) in Privileges.named where entry.privileges.contains(privilege) {
      text.append(letter)
      if entry.grantable.contains(privilege) { text += "*" }
    }
    return text + "/" + name(entry.grantor)
  }

  func validUntil(_ role: RoleDescriptor) throws(SQLError) -> Datum {
    guard let text = role.validUntil else { return .null }
    let arena = Arena()
    defer { withExtendedLifetime(arena) {} }
    return try Bytes.with(text) { (bytes) throws(SQLError) in
      Datum(try TypeCodec.parse(bytes, .timestamptz, arena, TextFormat()))
    }
  }

  /// `name=value` of each.
  func list(_ settings: [String: String]) throws(SQLError) -> Datum {
    guard !settings.isEmpty else { return .null }
    return try SystemCatalog.array(
      settings.sorted { $0.key < $1.key }.map { .text("\($0.key)=\($0.value)") }, .text)
  }
}
