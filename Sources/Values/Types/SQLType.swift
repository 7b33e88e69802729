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

  // Not stored: a switch in another module would call for the address of each.
  @inlinable package static var bool: TypeID { TypeID(16) }
  @inlinable package static var bytea: TypeID { TypeID(17) }
  @inlinable package static var char: TypeID { TypeID(18) }  // "char"
  @inlinable package static var name: TypeID { TypeID(19) }
  @inlinable package static var int8: TypeID { TypeID(20) }
  @inlinable package static var int2: TypeID { TypeID(21) }
  @inlinable package static var int2vector: TypeID { TypeID(22) }
  @inlinable package static var int4: TypeID { TypeID(23) }
  @inlinable package static var regproc: TypeID { TypeID(24) }
  @inlinable package static var text: TypeID { TypeID(25) }
  @inlinable package static var oid: TypeID { TypeID(26) }
  @inlinable package static var tid: TypeID { TypeID(27) }
  @inlinable package static var xid: TypeID { TypeID(28) }
  @inlinable package static var oidvector: TypeID { TypeID(30) }
  @inlinable package static var json: TypeID { TypeID(114) }
  @inlinable package static var pgNodeTree: TypeID { TypeID(194) }
  @inlinable package static var point: TypeID { TypeID(600) }
  @inlinable package static var lseg: TypeID { TypeID(601) }
  @inlinable package static var path: TypeID { TypeID(602) }
  @inlinable package static var box: TypeID { TypeID(603) }
  @inlinable package static var polygon: TypeID { TypeID(604) }
  @inlinable package static var line: TypeID { TypeID(628) }
  @inlinable package static var cidr: TypeID { TypeID(650) }
  @inlinable package static var float4: TypeID { TypeID(700) }
  @inlinable package static var float8: TypeID { TypeID(701) }
  @inlinable package static var unknown: TypeID { TypeID(705) }
  @inlinable package static var circle: TypeID { TypeID(718) }
  @inlinable package static var macaddr8: TypeID { TypeID(774) }
  @inlinable package static var money: TypeID { TypeID(790) }
  @inlinable package static var macaddr: TypeID { TypeID(829) }
  @inlinable package static var inet: TypeID { TypeID(869) }
  @inlinable package static var bpchar: TypeID { TypeID(1042) }
  @inlinable package static var varchar: TypeID { TypeID(1043) }
  @inlinable package static var date: TypeID { TypeID(1082) }
  @inlinable package static var time: TypeID { TypeID(1083) }
  @inlinable package static var timestamp: TypeID { TypeID(1114) }
  @inlinable package static var timestamptz: TypeID { TypeID(1184) }
  @inlinable package static var interval: TypeID { TypeID(1186) }
  @inlinable package static var timetz: TypeID { TypeID(1266) }
  @inlinable package static var bit: TypeID { TypeID(1560) }
  @inlinable package static var varbit: TypeID { TypeID(1562) }
  @inlinable package static var numeric: TypeID { TypeID(1700) }
  @inlinable package static var regprocedure: TypeID { TypeID(2202) }
  @inlinable package static var regoper: TypeID { TypeID(2203) }
  @inlinable package static var regoperator: TypeID { TypeID(2204) }
  @inlinable package static var regclass: TypeID { TypeID(2205) }
  @inlinable package static var regtype: TypeID { TypeID(2206) }
  @inlinable package static var record: TypeID { TypeID(2249) }
  @inlinable package static var cstring: TypeID { TypeID(2275) }
  @inlinable package static var any: TypeID { TypeID(2276) }
  @inlinable package static var anyarray: TypeID { TypeID(2277) }
  @inlinable package static var void: TypeID { TypeID(2278) }
  @inlinable package static var trigger: TypeID { TypeID(2279) }
  package static let `internal` = TypeID(2281)
  @inlinable package static var anyelement: TypeID { TypeID(2283) }
  @inlinable package static var anynonarray: TypeID { TypeID(2776) }
  @inlinable package static var uuid: TypeID { TypeID(2950) }
  @inlinable package static var pgLSN: TypeID { TypeID(3220) }
  @inlinable package static var jsonb: TypeID { TypeID(3802) }
  @inlinable package static var anyrange: TypeID { TypeID(3831) }
  @inlinable package static var int4range: TypeID { TypeID(3904) }
  @inlinable package static var numrange: TypeID { TypeID(3906) }
  @inlinable package static var tsrange: TypeID { TypeID(3908) }
  @inlinable package static var tstzrange: TypeID { TypeID(3910) }
  @inlinable package static var daterange: TypeID { TypeID(3912) }
  @inlinable package static var int8range: TypeID { TypeID(3926) }
  @inlinable package static var anyenum: TypeID { TypeID(3500) }
  @inlinable package static var tsvector: TypeID { TypeID(3614) }
  @inlinable package static var tsquery: TypeID { TypeID(3615) }
  @inlinable package static var regconfig: TypeID { TypeID(3734) }
  @inlinable package static var regdictionary: TypeID { TypeID(3769) }
  @inlinable package static var regcollation: TypeID { TypeID(4191) }
  @inlinable package static var int4multirange: TypeID { TypeID(4451) }
  @inlinable package static var nummultirange: TypeID { TypeID(4532) }
  @inlinable package static var tsmultirange: TypeID { TypeID(4533) }
  @inlinable package static var tstzmultirange: TypeID { TypeID(4534) }
  @inlinable package static var datemultirange: TypeID { TypeID(4535) }
  @inlinable package static var int8multirange: TypeID { TypeID(4536) }
  @inlinable package static var anymultirange: TypeID { TypeID(4537) }
  @inlinable package static var jsonpath: TypeID { TypeID(4072) }
  @inlinable package static var xml: TypeID { TypeID(142) }
  @inlinable package static var regnamespace: TypeID { TypeID(4089) }
  @inlinable package static var regrole: TypeID { TypeID(4096) }
  @inlinable package static var xid8: TypeID { TypeID(5069) }
  @inlinable package static var pgSnapshot: TypeID { TypeID(5038) }
  @inlinable package static var txidSnapshot: TypeID { TypeID(2970) }
  @inlinable package static var anycompatible: TypeID { TypeID(5077) }
  @inlinable package static var anycompatiblenonarray: TypeID { TypeID(5079) }
  @inlinable package static var anycompatiblerange: TypeID { TypeID(5080) }
  @inlinable package static var anycompatiblemultirange: TypeID { TypeID(4538) }
  @inlinable package static var anycompatiblearray: TypeID { TypeID(5078) }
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

  /// Whether it has every value of `other`, in the same bytes, as far as no domain's check refuses it.
  package func widens(_ other: SQLType, ignoresZone: Bool) -> Bool {
    if id == other.id, modifier < 0 || modifier == other.modifier { return true }
    switch (other.id, id) {
    case (.text, .text), (.text, .varchar), (.varchar, .text), (.varchar, .varchar):
      return (characterLimit ?? .max) >= (other.characterLimit ?? .max)
    case (.numeric, .numeric):
      guard let new = numericPrecisionAndScale else { return true }
      return other.numericPrecisionAndScale.map { $0.scale == new.scale && $0.precision <= new.precision } ?? false
    case (.timestamp, .timestamp), (.timestamptz, .timestamptz), (.time, .time), (.timetz, .timetz),
      (.timestamp, .timestamptz), (.timestamptz, .timestamp):
      return (id == other.id || ignoresZone) && (modifier < 0 || modifier >= (other.modifier < 0 ? 6 : other.modifier))
    default: return false
    }
  }

  package var info: TypeInfo { id.info }
  package var storage: StorageClass { TypeTable.storage(of: id) }
  package var element: TypeID? { id.element }
  package var category: TypeCategory { id.category }
  package var isArray: Bool { id.category == .array && id.element != nil }

  /// As `format_type(oid, typmod)` prints it: `character varying(10)`, `timestamp with time zone`, `integer[]`, a domain by
  /// its name.
  package var description: String {
    if domain != 0 { return TypeScope.displayName(TypeID(domain & ~1)) + (domain & 1 == 1 ? "[]" : "") }
    if let element = id.element, id.category == .array, id != .int2vector, id != .oidvector {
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
  fileprivate var shape: TypeTable.Shape { TypeTable.Shape(storage: storage, category: category, element: element) }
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
  package var category: TypeCategory { TypeTable.shape(of: self).category }
  /// Of an array.
  package var element: TypeID? { TypeTable.shape(of: self).element }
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
  static func storage(of id: TypeID) -> StorageClass { shape(of: id).storage }

  /// The part of `TypeInfo` that is asked for with every value: without names, which a copy would count, and without a catalog.
  struct Shape {
    let storage: StorageClass
    let category: TypeCategory
    let element: TypeID?
  }
  @inline(__always)
  static func shape(of id: TypeID) -> Shape {
    // Each use of the property asks whether it is computed yet.
    let shapes = shapes
    guard id.rawValue < shapes.count, let shape = shapes[Int(id.rawValue)] else { return otherShape(id) }
    return shape
  }
  private static let shapes: [Shape?] = places.map { $0 < 0 ? nil : all[Int($0)].shape }

  private static func otherShape(_ id: TypeID) -> Shape {
    guard id.needsCatalog else { return info(id).shape }
    if id.rawValue & 1 == 1 { return Shape(storage: .variable, category: .array, element: TypeID(id.rawValue & ~1)) }
    return Shape(
      storage: .variable, category: id.isDefined ? .enumeration : id.isOfRows ? .composite : .range, element: nil)
  }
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
