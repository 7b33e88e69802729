// The types, with PostgreSQL's oids, so that drivers that know types by number read our results.
//
// `TypeID` names a type (pg_type.oid); `SQLType` adds the modifier (atttypmod):
//   varchar(n), char(n)   n + 4           numeric(p, s)   ((p << 16) | (s & 0x7ff)) + 4
//   time/timestamp(p)     p               interval(p)     0x7fff0000 | p            none: -1

/// A type's oid.
@usableFromInline package struct TypeID: RawRepresentable, Hashable, Sendable, Comparable {
  @usableFromInline package let rawValue: UInt32
  @inlinable package init(rawValue: UInt32) { self.rawValue = rawValue }
  @inlinable package init(_ rawValue: UInt32) { self.rawValue = rawValue }
  // Written out, so that other modules compare numbers instead of asking for a function.
  @inlinable package static func == (a: TypeID, b: TypeID) -> Bool { a.rawValue == b.rawValue }
  @inlinable package static func < (a: TypeID, b: TypeID) -> Bool { a.rawValue < b.rawValue }

  package static let bool = TypeID(16)
  package static let bytea = TypeID(17)
  package static let char = TypeID(18)  // "char"
  package static let name = TypeID(19)
  package static let int8 = TypeID(20)
  package static let int2 = TypeID(21)
  package static let int2vector = TypeID(22)
  package static let int4 = TypeID(23)
  package static let regproc = TypeID(24)
  package static let text = TypeID(25)
  package static let oid = TypeID(26)
  package static let tid = TypeID(27)
  package static let xid = TypeID(28)
  package static let oidvector = TypeID(30)
  package static let json = TypeID(114)
  package static let pgNodeTree = TypeID(194)
  package static let point = TypeID(600)
  package static let lseg = TypeID(601)
  package static let path = TypeID(602)
  package static let box = TypeID(603)
  package static let polygon = TypeID(604)
  package static let line = TypeID(628)
  package static let cidr = TypeID(650)
  package static let float4 = TypeID(700)
  package static let float8 = TypeID(701)
  package static let unknown = TypeID(705)
  package static let circle = TypeID(718)
  package static let macaddr8 = TypeID(774)
  package static let money = TypeID(790)
  package static let macaddr = TypeID(829)
  package static let inet = TypeID(869)
  package static let bpchar = TypeID(1042)
  package static let varchar = TypeID(1043)
  package static let date = TypeID(1082)
  package static let time = TypeID(1083)
  package static let timestamp = TypeID(1114)
  package static let timestamptz = TypeID(1184)
  package static let interval = TypeID(1186)
  package static let timetz = TypeID(1266)
  package static let bit = TypeID(1560)
  package static let varbit = TypeID(1562)
  package static let numeric = TypeID(1700)
  package static let regprocedure = TypeID(2202)
  package static let regoper = TypeID(2203)
  package static let regoperator = TypeID(2204)
  package static let regclass = TypeID(2205)
  package static let regtype = TypeID(2206)
  package static let record = TypeID(2249)
  package static let cstring = TypeID(2275)
  package static let any = TypeID(2276)
  package static let anyarray = TypeID(2277)
  package static let void = TypeID(2278)
  package static let trigger = TypeID(2279)
  package static let `internal` = TypeID(2281)
  package static let anyelement = TypeID(2283)
  package static let anynonarray = TypeID(2776)
  package static let uuid = TypeID(2950)
  package static let pgLSN = TypeID(3220)
  package static let jsonb = TypeID(3802)
  package static let anyrange = TypeID(3831)
  package static let int4range = TypeID(3904)
  package static let numrange = TypeID(3906)
  package static let tsrange = TypeID(3908)
  package static let tstzrange = TypeID(3910)
  package static let daterange = TypeID(3912)
  package static let int8range = TypeID(3926)
  package static let anyenum = TypeID(3500)
  package static let tsvector = TypeID(3614)
  package static let tsquery = TypeID(3615)
  package static let regconfig = TypeID(3734)
  package static let regdictionary = TypeID(3769)
  package static let regcollation = TypeID(4191)
  package static let int4multirange = TypeID(4451)
  package static let nummultirange = TypeID(4532)
  package static let tsmultirange = TypeID(4533)
  package static let tstzmultirange = TypeID(4534)
  package static let datemultirange = TypeID(4535)
  package static let int8multirange = TypeID(4536)
  package static let anymultirange = TypeID(4537)
  package static let jsonpath = TypeID(4072)
  package static let xml = TypeID(142)
  package static let regnamespace = TypeID(4089)
  package static let regrole = TypeID(4096)
  package static let xid8 = TypeID(5069)
  package static let pgSnapshot = TypeID(5038)
  package static let txidSnapshot = TypeID(2970)
  package static let anycompatible = TypeID(5077)
  package static let anycompatiblenonarray = TypeID(5079)
  package static let anycompatiblerange = TypeID(5080)
  package static let anycompatiblemultirange = TypeID(4538)
  package static let anycompatiblearray = TypeID(5078)
}

/// How a type's values lie in a `Value` and in a row.
package enum StorageClass: UInt8, Sendable {
  case bool, int16, int32, int64, oid, float32, float64, fixed16, numeric, variable
  /// Bytes in a row's fixed section; nil for the variable section.
  package var fixedSize: Int? {
    switch self {
    case .bool: return 1
    case .int16: return 2
    case .int32, .oid, .float32: return 4
    case .int64, .float64: return 8
    case .fixed16: return 16
    case .numeric, .variable: return nil
    }
  }
}

/// pg_type.typcategory.
package enum TypeCategory: UInt8, Sendable {
  case boolean = 66  // B
  case bitString = 86  // V
  case geometric = 71  // G
  case composite = 67  // C
  case datetime = 68  // D
  case enumeration = 69  // E
  case network = 73  // I
  case numeric = 78  // N
  case pseudo = 80  // P
  case range = 82  // R
  case string = 83  // S
  case timespan = 84  // T
  case userDefined = 85  // U
  case unknown = 88  // X
  case internalUse = 90  // Z
  case array = 65  // A
}

/// A type with its modifier.
@usableFromInline package struct SQLType: Hashable, Sendable {
  @usableFromInline package var id: TypeID
  /// PostgreSQL's typmod; -1 for none.
  @usableFromInline package var modifier: Int32
  /// The domain whose values these are, or whose arrays: pg_type.oid; 0 for none. `id` and `modifier` are then those of the
  /// type beneath it. See DefinedTypes.swift.
  @usableFromInline package var domain: UInt32
  @inlinable package init(_ id: TypeID, modifier: Int32 = -1, domain: UInt32 = 0) {
    self.id = id
    self.modifier = modifier
    self.domain = domain
  }

  /// pg_type.oid of the type as it was declared.
  package var number: UInt32 { domain == 0 ? id.rawValue : domain }
  /// The type without its modifier, which functions' parameters have not.
  package var unmodified: SQLType { domain == 0 ? SQLType(id) : self }
  /// The type beneath the domain.
  package var base: SQLType { SQLType(id, modifier: modifier) }
  /// The type with this pg_type.oid.
  package init(number: UInt32, modifier: Int32 = -1) {
    self = TypeScope.domain(number) ?? SQLType(TypeID(number), modifier: modifier)
  }

  package static let bool = SQLType(.bool), int2 = SQLType(.int2), int4 = SQLType(.int4), int8 = SQLType(.int8)
  package static let float4 = SQLType(.float4), float8 = SQLType(.float8), numeric = SQLType(.numeric)
  package static let text = SQLType(.text), varchar = SQLType(.varchar), bpchar = SQLType(.bpchar)
  package static let name = SQLType(.name), char = SQLType(.char), bytea = SQLType(.bytea), uuid = SQLType(.uuid)
  package static let date = SQLType(.date), time = SQLType(.time), timestamp = SQLType(.timestamp)
  package static let timestamptz = SQLType(.timestamptz), interval = SQLType(.interval)
  package static let timetz = SQLType(.timetz)
  package static let json = SQLType(.json), jsonb = SQLType(.jsonb), oid = SQLType(.oid)
  package static let regclass = SQLType(.regclass), regtype = SQLType(.regtype), regproc = SQLType(.regproc)
  package static let regnamespace = SQLType(.regnamespace), regrole = SQLType(.regrole)
  package static let unknown = SQLType(.unknown), void = SQLType(.void), record = SQLType(.record)

  package static func varchar(_ n: Int) -> SQLType { SQLType(.varchar, modifier: Int32(n) + 4) }
  package static func char(_ n: Int) -> SQLType { SQLType(.bpchar, modifier: Int32(n) + 4) }
  package static func numeric(precision: Int, scale: Int) -> SQLType {
    SQLType(.numeric, modifier: Int32(((precision << 16) | (scale & 0x7ff)) + 4))
  }
  /// The array of `element`.
  package static func array(of element: TypeID) -> SQLType? { element.info.array.map { SQLType($0) } }

  /// numeric(p, s)'s precision and scale; scale may be negative.
  package var numericPrecisionAndScale: (precision: Int, scale: Int)? {
    guard id == .numeric, modifier >= 4 else { return nil }
    let packed = Int(modifier) - 4
    let scale = packed & 0x7ff
    return (packed >> 16 & 0xffff, (scale ^ 1024) - 1024)
  }
  /// varchar(n) and char(n)'s n.
  package var characterLimit: Int? {
    guard id == .varchar || id == .bpchar, modifier >= 4 else { return nil }
    return Int(modifier) - 4
  }

  package var info: TypeInfo { id.info }
  package var storage: StorageClass { TypeTable.storage(of: id) }
  package var element: TypeID? { id.info.element }
  package var isArray: Bool { id.info.category == .array && id.info.element != nil }

  /// As `format_type(oid, typmod)` prints it: `character varying(10)`, `timestamp with time zone`, `integer[]`, a domain by
  /// its name.
  package var description: String {
    if domain != 0 { return TypeScope.displayName(TypeID(domain & ~1)) + (domain & 1 == 1 ? "[]" : "") }
    if let element = id.info.element, id.info.category == .array, id != .int2vector, id != .oidvector {
      return SQLType(element, modifier: modifier).description + "[]"
    }
    let base = id.defined != nil ? TypeScope.displayName(id) : id.info.displayName
    guard modifier >= 0 else { return base }
    switch id {
    case .varchar, .bpchar: return modifier > 4 ? "\(base)(\(modifier - 4))" : base
    case .numeric:
      guard let (precision, scale) = numericPrecisionAndScale else { return base }
      return "numeric(\(precision),\(scale))"
    case .time: return "time(\(modifier)) without time zone"
    case .timetz: return "time(\(modifier)) with time zone"
    case .timestamp: return "timestamp(\(modifier)) without time zone"
    case .timestamptz: return "timestamp(\(modifier)) with time zone"
    case .bit, .varbit: return "\(base)(\(modifier))"
    case .interval:
      let fields = Interval.fieldsName(Int(modifier >> 16)).map { " " + $0 } ?? ""
      return "interval\(fields)" + (modifier & 0xffff != 0xffff ? "(\(modifier & 0xffff))" : "")
    case .bool, .int2, .int4, .int8, .float4, .float8: return base
    // A modifier that means nothing to the type.
    default: return "\(base)(\(modifier))"
    }
  }
}

/// What pg_type says of a type.
package struct TypeInfo: Sendable {
  package let id: TypeID
  /// pg_type.typname.
  package let name: String
  /// The SQL spelling.
  package let displayName: String
  package let array: TypeID?
  package let element: TypeID?
  package let category: TypeCategory
  package let isPreferred: Bool
  /// pg_type.typlen: bytes, -1 for variable, -2 for a C string.
  package let length: Int
  package let storage: StorageClass
  package var isPseudo: Bool { category == .pseudo }
  package var isMultirange: Bool { RangeType.of(id)?.multirange == id }
  /// pg_type.typtype.
  package var kindLetter: String {
    switch category {
    case .pseudo: "p"
    case .enumeration: "e"
    case .composite: "c"
    case .range: isMultirange ? "m" : "r"
    default: "b"
    }
  }
}

extension TypeID {
  /// The description of this type; that of `unknown` if there is no such type.
  package var info: TypeInfo { TypeTable.info(self) }
  /// Whether the number names a type.
  package var exists: Bool { TypeTable.byID[self] != nil || TypeScope.entry(self) != nil }
}

/// All types, looked up by oid and by name.
package enum TypeTable {
  package static let all: [TypeInfo] = build()
  package static let byID: [TypeID: TypeInfo] = Dictionary(
    uniqueKeysWithValues: (all + extensions).map { ($0.id, $0) })
  /// What is there only where an extension was created.
  private static let extensions: [TypeInfo] = extensionTypes.flatMap { (name, id, category) -> [TypeInfo] in
    let array = TypeID(id.rawValue | 1)
    return [
      TypeInfo(
        id: id, name: name, displayName: name, array: array, element: nil, category: category, isPreferred: false,
        length: -1, storage: .variable),
      TypeInfo(
        id: array, name: "_" + name, displayName: name + "[]", array: nil, element: id, category: .array,
        isPreferred: false, length: -1, storage: .variable),
    ]
  }
  private static let extensionTypes: [(String, TypeID, TypeCategory)] = [
    ("citext", .citext, .string), ("hstore", .hstore, .userDefined), ("ltree", .ltree, .userDefined),
    ("lquery", .lquery, .userDefined), ("ltxtquery", .ltxtquery, .userDefined),
  ]
  /// By pg_type.typname (`int4`, `_int4`).
  package static let byName: [String: TypeInfo] = Dictionary(uniqueKeysWithValues: all.map { ($0.name, $0) })

  static func info(_ id: TypeID) -> TypeInfo {
    if id.rawValue < places.count, places[Int(id.rawValue)] >= 0 { return all[Int(places[Int(id.rawValue)])] }
    if let known = byID[id] { return known }
    return id.needsCatalog ? TypeScope.entry(id)?.info ?? id.definedInfo : unknownInfo
  }
  /// Of the types in `all` by their numbers, -1 for none: arrays and rows ask for them with every value.
  private static let places: [Int16] = {
    var places = [Int16](repeating: -1, count: 8192)
    for (index, info) in all.enumerated() where info.id.rawValue < places.count {
      places[Int(info.id.rawValue)] = Int16(index)
    }
    return places
  }()
  /// The same as `info(id).storage`, without a copy of all that: keys and arrays ask with every value.
  static func storage(of id: TypeID) -> StorageClass {
    guard id.rawValue < storages.count, let storage = storages[Int(id.rawValue)] else { return info(id).storage }
    return storage
  }
  private static let storages: [StorageClass?] = places.map { $0 < 0 ? nil : all[Int($0)].storage }
  private static let unknownInfo = byID[.unknown]!

  /// The type that SQL calls `name`: pg_type's name or a spelling such as `integer`, `double precision`, `decimal`.
  package static func named(_ name: String) -> TypeID? {
    if let info = byName[name] { return info.id }
    return spellings[name]
  }

  private static let spellings: [String: TypeID] = [
    "boolean": .bool, "smallint": .int2, "int": .int4, "integer": .int4, "bigint": .int8, "real": .float4,
    "double precision": .float8, "decimal": .numeric, "dec": .numeric, "character varying": .varchar,
    "character": .bpchar, "national character": .bpchar, "nchar": .bpchar,
    "timestamp without time zone": .timestamp, "timestamp with time zone": .timestamptz,
    "time without time zone": .time, "time with time zone": .timetz, "bit varying": .varbit,
  ]

  private static func build() -> [TypeInfo] {
    typealias Row = (UInt32, String, String, UInt32, TypeCategory, Bool, Int, StorageClass)
    let rows: [Row] = [
      (16, "bool", "boolean", 1000, .boolean, true, 1, .bool),
      (17, "bytea", "bytea", 1001, .userDefined, false, -1, .variable),
      (18, "char", "\"char\"", 1002, .internalUse, false, 1, .variable),
      (19, "name", "name", 1003, .string, false, 64, .variable),
      (20, "int8", "bigint", 1016, .numeric, false, 8, .int64),
      (21, "int2", "smallint", 1005, .numeric, false, 2, .int16),
      (23, "int4", "integer", 1007, .numeric, false, 4, .int32),
      (24, "regproc", "regproc", 1008, .numeric, false, 4, .oid),
      (25, "text", "text", 1009, .string, true, -1, .variable),
      (26, "oid", "oid", 1028, .numeric, true, 4, .oid),
      (27, "tid", "tid", 1010, .userDefined, false, 6, .variable),
      (28, "xid", "xid", 1011, .userDefined, false, 4, .oid),
      (114, "json", "json", 199, .userDefined, false, -1, .variable),
      (194, "pg_node_tree", "pg_node_tree", 0, .internalUse, false, -1, .variable),
      (600, "point", "point", 1017, .geometric, false, 16, .variable),
      (601, "lseg", "lseg", 1018, .geometric, false, 32, .variable),
      (602, "path", "path", 1019, .geometric, false, -1, .variable),
      (603, "box", "box", 1020, .geometric, false, 32, .variable),
      (604, "polygon", "polygon", 1027, .geometric, false, -1, .variable),
      (628, "line", "line", 629, .geometric, false, 24, .variable),
      (718, "circle", "circle", 719, .geometric, false, 24, .variable),
      (650, "cidr", "cidr", 651, .network, false, -1, .variable),
      (700, "float4", "real", 1021, .numeric, false, 4, .float32),
      (701, "float8", "double precision", 1022, .numeric, true, 8, .float64),
      (705, "unknown", "unknown", 0, .unknown, false, -2, .variable),
      (774, "macaddr8", "macaddr8", 775, .userDefined, false, 8, .variable),
      (790, "money", "money", 791, .numeric, false, 8, .int64),
      (829, "macaddr", "macaddr", 1040, .userDefined, false, 6, .variable),
      (869, "inet", "inet", 1041, .network, true, -1, .variable),
      (1042, "bpchar", "character", 1014, .string, false, -1, .variable),
      (1043, "varchar", "character varying", 1015, .string, false, -1, .variable),
      (1082, "date", "date", 1182, .datetime, false, 4, .int32),
      (1083, "time", "time without time zone", 1183, .datetime, false, 8, .int64),
      (1114, "timestamp", "timestamp without time zone", 1115, .datetime, false, 8, .int64),
      (1184, "timestamptz", "timestamp with time zone", 1185, .datetime, true, 8, .int64),
      (1186, "interval", "interval", 1187, .timespan, true, 16, .fixed16),
      (1266, "timetz", "time with time zone", 1270, .datetime, false, 12, .fixed16),
      (1560, "bit", "bit", 1561, .bitString, false, -1, .variable),
      (1562, "varbit", "bit varying", 1563, .bitString, true, -1, .variable),
      (1700, "numeric", "numeric", 1231, .numeric, false, -1, .numeric),
      (2202, "regprocedure", "regprocedure", 2207, .numeric, false, 4, .oid),
      (2203, "regoper", "regoper", 2208, .numeric, false, 4, .oid),
      (2204, "regoperator", "regoperator", 2209, .numeric, false, 4, .oid),
      (2205, "regclass", "regclass", 2210, .numeric, false, 4, .oid),
      (2206, "regtype", "regtype", 2211, .numeric, false, 4, .oid),
      (2249, "record", "record", 2287, .pseudo, false, -1, .variable),
      (2275, "cstring", "cstring", 0, .pseudo, false, -2, .variable),
      (2276, "any", "\"any\"", 0, .pseudo, false, 4, .variable),
      (2277, "anyarray", "anyarray", 0, .pseudo, false, -1, .variable),
      (2278, "void", "void", 0, .pseudo, false, 4, .variable),
      (2279, "trigger", "trigger", 0, .pseudo, false, 4, .variable),
      (2281, "internal", "internal", 0, .pseudo, false, 8, .variable),
      (2283, "anyelement", "anyelement", 0, .pseudo, false, 4, .variable),
      (2776, "anynonarray", "anynonarray", 0, .pseudo, false, 4, .variable),
      (2950, "uuid", "uuid", 2951, .userDefined, false, 16, .fixed16),
      (3614, "tsvector", "tsvector", 3643, .userDefined, false, -1, .variable),
      (3615, "tsquery", "tsquery", 3645, .userDefined, false, -1, .variable),
      (3734, "regconfig", "regconfig", 3735, .numeric, false, 4, .oid),
      (3769, "regdictionary", "regdictionary", 3770, .numeric, false, 4, .oid),
      (3220, "pg_lsn", "pg_lsn", 3221, .userDefined, false, 8, .variable),
      (3500, "anyenum", "anyenum", 0, .pseudo, false, 4, .variable),
      (3904, "int4range", "int4range", 3905, .range, false, -1, .variable),
      (3906, "numrange", "numrange", 3907, .range, false, -1, .variable),
      (3908, "tsrange", "tsrange", 3909, .range, false, -1, .variable),
      (3910, "tstzrange", "tstzrange", 3911, .range, false, -1, .variable),
      (3912, "daterange", "daterange", 3913, .range, false, -1, .variable),
      (3926, "int8range", "int8range", 3927, .range, false, -1, .variable),
      (4451, "int4multirange", "int4multirange", 6150, .range, false, -1, .variable),
      (4532, "nummultirange", "nummultirange", 6151, .range, false, -1, .variable),
      (4533, "tsmultirange", "tsmultirange", 6152, .range, false, -1, .variable),
      (4534, "tstzmultirange", "tstzmultirange", 6153, .range, false, -1, .variable),
      (4535, "datemultirange", "datemultirange", 6155, .range, false, -1, .variable),
      (4536, "int8multirange", "int8multirange", 6157, .range, false, -1, .variable),
      (3831, "anyrange", "anyrange", 0, .pseudo, false, -1, .variable),
      (4537, "anymultirange", "anymultirange", 0, .pseudo, false, -1, .variable),
      (3802, "jsonb", "jsonb", 3807, .userDefined, false, -1, .variable),
      (4072, "jsonpath", "jsonpath", 4073, .userDefined, false, -1, .variable),
      (142, "xml", "xml", 143, .userDefined, false, -1, .variable),
      (4089, "regnamespace", "regnamespace", 4090, .numeric, false, 4, .oid),
      (4096, "regrole", "regrole", 4097, .numeric, false, 4, .oid),
      (4191, "regcollation", "regcollation", 4192, .numeric, false, 4, .oid),
      (5069, "xid8", "xid8", 271, .userDefined, false, 8, .variable),
      (5038, "pg_snapshot", "pg_snapshot", 5039, .userDefined, false, -1, .variable),
      (2970, "txid_snapshot", "txid_snapshot", 2949, .userDefined, false, -1, .variable),
      (5077, "anycompatible", "anycompatible", 0, .pseudo, false, 4, .variable),
      (5078, "anycompatiblearray", "anycompatiblearray", 0, .pseudo, false, -1, .variable),
      (5079, "anycompatiblenonarray", "anycompatiblenonarray", 0, .pseudo, false, 4, .variable),
      (5080, "anycompatiblerange", "anycompatiblerange", 0, .pseudo, false, -1, .variable),
      (4538, "anycompatiblemultirange", "anycompatiblemultirange", 0, .pseudo, false, -1, .variable),
    ]
    var all: [TypeInfo] = []
    for (oid, name, display, array, category, preferred, length, storage) in rows {
      all.append(
        TypeInfo(
          id: TypeID(oid), name: name, displayName: display, array: array == 0 ? nil : TypeID(array), element: nil,
          category: category, isPreferred: preferred, length: length, storage: storage))
      guard array != 0 else { continue }
      all.append(
        TypeInfo(
          id: TypeID(array), name: "_" + name, displayName: display + "[]", array: nil, element: TypeID(oid),
          category: .array, isPreferred: false, length: -1, storage: .variable))
    }
    // The two fixed vector types of the catalog: arrays with their own names.
    for (oid, name, element) in [(22, "int2vector", 21), (30, "oidvector", 26)] as [(UInt32, String, UInt32)] {
      all.append(
        TypeInfo(
          id: TypeID(oid), name: name, displayName: name, array: nil, element: TypeID(element), category: .array,
          isPreferred: false, length: -1, storage: .variable))
    }
    return all
  }
}
