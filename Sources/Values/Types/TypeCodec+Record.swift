// Values of rows: `ROW(1, 'x')`, a whole row of a table, values of composite types.
//
// A record says of each field what it is, so that whoever stores, compares or hashes it needs no catalog. Little-endian:
//
//   offset  size   field
//   0       1      1, the form
//   1       1      bit 0: the fields' names follow the data; bit 1: nulls are marked in the ends
//   2       2      n, the number of fields
//   4       8·n    for each field: its type's oid; its end, relative to the data's start. Bit 31 of the oid, or of the end, is
//                  set where the field is null
//   4 + 8·n        the fields one behind the other, each as it lies in a row of a table
//   …              the names, each as its length in one byte and its bytes
//
// Names has a record without a type of its own where they are others than f1, f2, …: `SELECT t FROM (SELECT 1 AS a) t`.
//
// Ranges that applications define have bit 31 in their oids: records with such fields mark nulls in the ends. Older ones of
// them do not, and have a range where the bit is set and the field has any bytes.
//
// A composite type's value has the type's fields, neither more nor fewer: whoever changes the type writes its values again.
//
// The text form is `(1,"a b",)`. The binary form of the wire protocol is big-endian:
//
//   Int32 number of fields; for each field: UInt32 the type's oid, Int32 length (-1 null), the value in its binary form
//
// Tables that CREATE TABLE AS once made of records may hold those in the binary form, whose first byte is 0.

internal import Platform
package import Syntax

/// A view of a record's bytes.
package struct RecordView {
  fileprivate static let isNull: UInt32 = 1 << 31
  fileprivate static let hasNames: UInt8 = 1
  fileprivate static let marksEnds: UInt8 = 2
  fileprivate static let form: UInt8 = 1
  private let bytes: Bytes
  package let count: Int
  /// Has the record, where it was kept in binary form: its fields' values live as long as the view. Whoever reads records that
  /// may have no type of their own keeps it that long.
  private let owner: Arena?

  private static func damaged() -> SQLError { RowLayout.damaged("a record is not in its form") }

  package init(_ bytes: Bytes) throws(SQLError) {
    guard bytes.count >= 4 else { throw RecordView.damaged() }
    var (bytes, owner) = (bytes, Arena?.none)
    if bytes[0] == 0 {
      let arena = Arena(initialBytes: 256)
      bytes = try RecordView.converted(bytes, arena)
      owner = arena
    }
    let count = Int(bytes.load(2, as: UInt16.self))
    guard bytes[0] == RecordView.form, count <= (bytes.count - 4) / 8 else { throw RecordView.damaged() }
    (self.bytes, self.count, self.owner) = (bytes, count, owner)
  }

  /// A record in binary form, in the form that is kept.
  private static func converted(_ old: Bytes, _ arena: Arena) throws(SQLError) -> Bytes {
    var place = 0
    func word() throws(SQLError) -> UInt32 {
      guard place + 4 <= old.count else { throw damaged() }
      defer { place += 4 }
      return old.load(place, as: UInt32.self).byteSwapped
    }
    var (values, types): ([Value], [SQLType]) = ([], [])
    for _ in 0..<(try word()) {
      types.append(SQLType(TypeID(try word())))
      let length = Int(Int32(bitPattern: try word()))
      guard length >= 0 else {
        values.append(.null)
        continue
      }
      guard place + length <= old.count else { throw damaged() }
      let field = old[place..<place + length]
      place += length
      // A row in it is kept as it is, and read when it is asked for.
      let isPlain = types[types.count - 1].id == .record || types[types.count - 1].id == .pgNodeTree
      values.append(isPlain ? Value(field) : try TypeCodec.decodeBinary(field, types[types.count - 1].id, arena))
    }
    return try TypeCodec.makeRecord(values, types, arena).bytes
  }

  package func type(_ index: Int) -> TypeID {
    let number = bytes.load(4 + 8 * index, as: UInt32.self)
    guard number & RecordView.isNull != 0 else { return TypeID(number) }
    let isWhole = bytes[1] & RecordView.marksEnds != 0 || end(index) > start(index)
    return TypeID(isWhole ? number : number & ~RecordView.isNull)
  }

  private func end(_ index: Int) -> Int { Int(bytes.load(8 + 8 * index, as: UInt32.self) & ~RecordView.isNull) }
  private func start(_ index: Int) -> Int { index == 0 ? 0 : end(index - 1) }
  private func isNull(_ index: Int) -> Bool {
    if bytes[1] & RecordView.marksEnds != 0 {
      return bytes.load(8 + 8 * index, as: UInt32.self) & RecordView.isNull != 0
    }
    return bytes.load(4 + 8 * index, as: UInt32.self) & RecordView.isNull != 0 && end(index) == start(index)
  }

  /// Field `index`, whose bytes are borrowed from the record; null where there is none.
  package func value(_ index: Int) throws(SQLError) -> Value {
    guard index < count, !isNull(index) else { return .null }
    let (start, end) = (start(index), end(index))
    let data = 4 + 8 * count
    guard start <= end, data + end <= bytes.count else { throw RecordView.damaged() }
    let field = bytes[data + start..<data + end]
    let storage = type(index).storage
    if let size = storage.fixedSize, field.count != size { throw RecordView.damaged() }
    switch storage {
    case .bool: return Value(field[0] != 0)
    case .int16: return Value(Int64(field.load(0, as: Int16.self)))
    case .int32: return Value(Int64(field.load(0, as: Int32.self)))
    case .oid: return Value(Int64(field.load(0, as: UInt32.self)))
    case .int64: return Value(field.load(0, as: Int64.self))
    case .float32: return Value(Double(Float(bitPattern: field.load(0, as: UInt32.self))))
    case .float64: return Value(Double(bitPattern: field.load(0, as: UInt64.self)))
    case .numeric: return try NumericCodec.unpack(field)
    case .fixed16, .variable: return Value(field)
    }
  }

  /// A parameter or a variable may have been made before its type was altered.
  ///
  /// - Parameter storage: the raw value of a `StorageClass.inValues`.
  func value(_ index: Int, expecting storage: UInt8) throws(SQLError) -> Value {
    let found = try value(index)
    guard found.isNull || type(index).storage.inValues.rawValue == storage else {
      throw SQLError(
        .datatypeMismatch, "attribute \(index + 1) has wrong type",
        detail: "The value was made when it was \(SQLType(type(index)).description).")
    }
    return found
  }

  /// Writes what a record, whose flags are there, says of a field.
  @unsafe @inline(__always)
  fileprivate static func describe(
    _ index: Int, _ type: TypeID, end: Int, isNull: Bool, in record: UnsafeMutableRawPointer
  ) {
    let mark = isNull ? UInt64(RecordView.isNull) : 0
    let isInEnd = unsafe record.load(fromByteOffset: 1, as: UInt8.self) & marksEnds != 0
    let entry = UInt64(type.rawValue) | UInt64(end) << 32 | mark << (isInEnd ? 32 : 0)
    unsafe record.storeBytes(of: entry.littleEndian, toByteOffset: 4 + 8 * index, as: UInt64.self)
  }

  /// With another field, and the rest copied as it lies; nil unless it has these types and no flags.
  fileprivate func replacing(_ place: Int, by field: Value, _ types: [SQLType], _ arena: Arena) throws(SQLError)
    -> Value?
  {
    guard bytes[1] == 0, count == types.count else { return nil }
    for index in 0..<count where bytes.load(4 + 8 * index, as: UInt32.self) & ~Self.isNull != types[index].id.rawValue {
      return nil
    }
    let (data, type) = (4 + 8 * count, types[place].id)
    let (from, to) = (data + start(place), data + end(place))
    guard from <= to, to <= bytes.count else { throw RecordView.damaged() }
    let more = try TypeCodec.fieldSize(field, type, beside: bytes.count - data - (to - from)) - (to - from)
    let copy = unsafe arena.allocate(bytes.count + more)
    unsafe copy.copyMemory(from: bytes.start, byteCount: from)
    if !field.isNull { _ = unsafe RowLayout.write(field, type.storage, at: copy + from) }
    unsafe (copy + to + more).copyMemory(from: bytes.start + to, byteCount: bytes.count - to)
    unsafe Self.describe(place, type, end: end(place) + more, isNull: field.isNull, in: copy)
    for index in place + 1..<count where more != 0 {
      let moved = UInt32(truncatingIfNeeded: end(index) + more)
      unsafe copy.storeBytes(of: moved.littleEndian, toByteOffset: 8 + 8 * index, as: UInt32.self)
    }
    return unsafe Value(Bytes(start: copy, count: bytes.count + more))
  }

  /// The field's name, if the record says one.
  package func name(_ index: Int) -> String? {
    guard bytes[1] & RecordView.hasNames != 0, count > 0 else { return nil }
    var place = 4 + 8 * count + end(count - 1)
    for _ in 0..<index where place < bytes.count { place += 1 + Int(bytes[place]) }
    guard place < bytes.count, place + 1 + Int(bytes[place]) <= bytes.count else { return nil }
    return bytes[place + 1..<place + 1 + Int(bytes[place])].string
  }

  /// The names of a record's fields, as they stand behind its data.
  package static func names(_ names: [String]) -> [UInt8] {
    var bytes: [UInt8] = []
    for name in names {
      let name = name.utf8.prefix(Int(UInt8.max))
      bytes.append(UInt8(name.count))
      bytes.append(contentsOf: name)
    }
    return bytes
  }

  package var values: [Value] {
    get throws(SQLError) {
      var list: [Value] = []
      for index in 0..<count { list.append(try value(index)) }
      return list
    }
  }
  package var types: [SQLType] { (0..<count).map { SQLType(type($0)) } }

  /// By the first fields that differ, null being above all else; the shorter of two that do not differ comes first.
  static func compare(_ a: Bytes, _ b: Bytes) -> Int {
    guard let x = try? RecordView(a), let y = try? RecordView(b) else { return a.compare(b) }
    defer { withExtendedLifetime((x, y)) {} }
    for index in 0..<min(x.count, y.count) {
      guard let left = try? x.value(index), let right = try? y.value(index) else { return a.compare(b) }
      if left.isNull || right.isNull {
        if left.isNull != right.isNull { return left.isNull ? 1 : -1 }
        continue
      }
      guard x.type(index) == y.type(index), let order = ValueOrder(x.type(index)) else { return a.compare(b) }
      let result = order.compare(left, right)
      if result != 0 { return result }
    }
    return x.count < y.count ? -1 : x.count == y.count ? 0 : 1
  }

  static func hash(_ bytes: Bytes) -> UInt64 {
    guard let view = try? RecordView(bytes) else { return ValueOrder.hash(bytes) }
    defer { withExtendedLifetime(view) {} }
    var hash: UInt64 = 0
    for index in 0..<view.count {
      let value = (try? view.value(index)) ?? .null
      hash = ValueOrder.mix(hash ^ (value.isNull ? 1 : ValueOrder(view.type(index))?.hash(value) ?? 0))
    }
    return hash
  }
}

extension TypeCodec {
  /// The record of `values`, which have `types`. A literal whose type nothing has decided is text.
  ///
  /// - Parameter names: those of the fields, from `RecordView.names`, where they are not f1, f2, ….
  package static func makeRecord(
    _ values: Arguments, _ types: [SQLType], _ arena: Arena, names: [UInt8] = []
  ) throws(SQLError) -> Value {
    guard values.count <= 1664 else { throw SQLError(.tooManyColumns, "ROW expressions can have at most 1664 entries") }
    func type(_ index: Int) -> TypeID { types[index].id == .unknown ? .text : types[index].id }
    var (size, marksEnds) = (0, false)
    for index in 0..<values.count {
      marksEnds = marksEnds || type(index).isOfDefinedRanges
      size += try fieldSize(values[index], type(index), beside: size)
    }
    let data = 4 + 8 * values.count
    let start = unsafe arena.allocate(data + size + names.count)
    let flags: UInt8 = (names.isEmpty ? 0 : RecordView.hasNames) | (marksEnds ? RecordView.marksEnds : 0)
    unsafe start.storeBytes(of: RecordView.form, as: UInt8.self)
    unsafe start.storeBytes(of: flags, toByteOffset: 1, as: UInt8.self)
    unsafe start.storeBytes(of: UInt16(values.count).littleEndian, toByteOffset: 2, as: UInt16.self)
    var end = 0
    for index in 0..<values.count {
      let (value, type) = (values[index], type(index))
      if !value.isNull { end += unsafe RowLayout.write(value, type.storage, at: start + data + end) }
      unsafe RecordView.describe(index, type, end: end, isNull: value.isNull, in: start)
    }
    for (place, byte) in names.enumerated() {
      unsafe start.storeBytes(of: byte, toByteOffset: data + size + place, as: UInt8.self)
    }
    return unsafe Value(Bytes(start: start, count: data + size + names.count))
  }

  /// A value of a composite type with another field. The others of one that is null are null.
  package static func record(
    _ old: Value, with field: Value, at place: Int, _ types: [SQLType], _ arena: Arena
  ) throws(SQLError) -> Value {
    let view = old.isNull ? nil : try RecordView(old.bytes)
    defer { withExtendedLifetime(view) {} }
    if let changed = try view?.replacing(place, by: field, types, arena) { return changed }
    let fields = try types.indices.map { (index) throws(SQLError) in
      index == place ? field : try view?.value(index, expecting: types[index].id.storage.inValues.rawValue) ?? .null
    }
    return try makeRecord(fields, types, arena)
  }

  /// What a field takes, if a record may have it beside so many bytes of others.
  @inline(__always)
  fileprivate static func fieldSize(_ value: Value, _ type: TypeID, beside others: Int) throws(SQLError) -> Int {
    if value.isNull { return 0 }
    let size = RowLayout.size(of: value, type.storage)
    if size > mostNestedRecords { try checkNesting(value, type, levels: mostNestedRecords - 1) }
    guard others + size < 1 << 30 else {
      throw SQLError(.programLimit, "row is too big: size \(others + size), maximum size \((1 << 30) - 1)")
    }
    return size
  }

  /// Comparing and hashing recurse, and cannot fail. So a loop may not wrap a record in another without end.
  private static let mostNestedRecords = 1000

  private static func checkNesting(_ value: Value, _ type: TypeID, levels: Int) throws(SQLError) {
    // A level takes twelve bytes or more: short values need no look.
    guard !value.isNull, value.bytes.count > 12 * levels, type.storage == .variable else { return }
    if type.isRecord {
      guard levels > 0, !StackGuard.isLow else {
        throw SQLError(.tooComplex, "rows are nested too deeply", hint: "The limit is \(mostNestedRecords) levels.")
      }
      let view = try RecordView(value.bytes)
      defer { withExtendedLifetime(view) {} }
      for index in 0..<view.count { try checkNesting(try view.value(index), view.type(index), levels: levels - 1) }
    } else if type.category == .array, let element = type.element, element.isRecord {
      let view = try ArrayView(value.bytes)
      for index in 0..<view.count { try checkNesting(try view.value(index), element, levels: levels) }
    }
  }

  package static func makeRecord(
    _ values: [Value], _ types: [SQLType], _ arena: Arena, names: [UInt8] = []
  ) throws(SQLError) -> Value {
    let list = values.isEmpty ? [Value.null] : values
    var result: Result<Value, SQLError> = .success(.null)
    unsafe list.withUnsafeBufferPointer { pointer in
      let arguments = unsafe Arguments(pointer.baseAddress.unsafelyUnwrapped, count: values.count)
      do throws(SQLError) { result = .success(try makeRecord(arguments, types, arena, names: names)) } catch {
        result = .failure(error)
      }
    }
    return try result.get()
  }

  // MARK: Text

  /// Appends a record's text: fields with separators, parentheses, quotes, backslashes or spaces in them are quoted.
  static func formatRecord(_ record: Bytes, into buffer: inout ByteBuffer, _ format: TextFormat) throws(SQLError) {
    let view = try RecordView(record)
    defer { withExtendedLifetime(view) {} }
    var meter = StopMeter()
    let first = buffer.count
    buffer.append(UInt8(ascii: "("))
    for index in 0..<view.count {
      if index > 0 { buffer.append(UInt8(ascii: ",")) }
      let value = try view.value(index)
      guard !value.isNull else { continue }
      let start = buffer.count
      try TypeCodec.format(value, view.type(index), into: &buffer, format)
      let text = buffer.bytes.dropFirst(start)
      // A row within a row has its quotes doubled, so fifty of them would have 2^50.
      try TextFunctions.checkLength(start - first + 2 * text.count)
      try meter.spend(text.count)
      let needsQuotes = text.contains {
        $0 == 0x22 || $0 == 0x5c || $0 == 0x28 || $0 == 0x29 || $0 == 0x2c || TextScan.isSpace($0)
      }
      if needsQuotes || text.isEmpty { buffer.quote(from: start, escape: nil) }
    }
    buffer.append(UInt8(ascii: ")"))
  }

  static let anonymousInput = SQLError(
    .featureNotSupported, "input of anonymous composite types is not implemented")

  /// Reads the text of a composite type's value.
  static func parseRecord(
    _ text: Bytes, _ type: TypeID, _ arena: Arena, _ format: TextFormat
  ) throws(SQLError) -> Value {
    let attributes = try TypeScope.requireAttributes(type)
    var reader = RecordText(text)
    try reader.open()
    var values: [Value] = []
    for (index, attribute) in attributes.enumerated() {
      guard let field = try reader.next(isFirst: index == 0) else {
        values.append(.null)
        continue
      }
      let value = try Bytes.with(field) { (bytes) throws(SQLError) in
        try parse(bytes, attribute.type.base, arena, format).copied(into: arena)
      }
      values.append(try TypeModifier.apply(value, attribute.type, explicit: false, arena))
    }
    try reader.close()
    return try makeRecord(values, attributes.map(\.type), arena)
  }

  // MARK: Binary

  static func encodeRecord(_ record: Bytes, _ type: TypeID, into buffer: inout ByteBuffer) throws(SQLError) {
    let view = try RecordView(record)
    defer { withExtendedLifetime(view) {} }
    // Clients know a field by the type that it was declared with.
    let attributes = TypeScope.attributes(type)
    buffer.append(big: Int32(view.count))
    for index in 0..<view.count {
      let own = view.type(index)
      buffer.append(big: attributes.flatMap { index < $0.count ? $0[index].type.number : nil } ?? own.rawValue)
      let value = try view.value(index)
      guard !value.isNull else {
        buffer.append(big: Int32(-1))
        continue
      }
      try buffer.appendSized { (buffer) throws(SQLError) in try encodeBinary(value, own, into: &buffer) }
    }
  }

  static func decodeRecord(_ bytes: Bytes, _ type: TypeID, _ arena: Arena) throws(SQLError) -> Value {
    let attributes = try TypeScope.requireAttributes(type)
    var place = 0
    func word() throws(SQLError) -> UInt32 {
      guard place + 4 <= bytes.count else { throw insufficient() }
      defer { place += 4 }
      return bytes.load(place, as: UInt32.self).byteSwapped
    }
    let count = Int(Int32(bitPattern: try word()))
    guard count == attributes.count else {
      throw SQLError(.datatypeMismatch, "wrong number of columns: \(count), expected \(attributes.count)")
    }
    var values: [Value] = []
    for (index, attribute) in attributes.enumerated() {
      let sent = try word()
      guard sent == attribute.type.number || sent == attribute.type.id.rawValue else {
        let shown = TypeID(sent).exists ? SQLType(number: sent).description : "unknown"
        throw SQLError(
          .datatypeMismatch,
          "binary data has type \(sent) (\(shown)) instead of expected \(attribute.type.number) (\(attribute.type.description)) in record column \(index + 1)"
        )
      }
      let length = Int(Int32(bitPattern: try word()))
      guard length >= 0 else {
        guard length == -1 else { throw insufficient() }
        values.append(.null)
        continue
      }
      guard place + length <= bytes.count else { throw insufficient() }
      let value = try decodeBinary(bytes[place..<place + length], attribute.type.id, arena)
      values.append(try TypeModifier.apply(value, attribute.type, explicit: false, arena))
      place += length
    }
    guard place == bytes.count else { throw badBinary(type) }
    return try makeRecord(values, attributes.map(\.type), arena)
  }
}

/// Takes the text of a record apart: `(1,"a ""b""",)`.
private struct RecordText {
  let text: Bytes
  var at = 0

  init(_ text: Bytes) { self.text = text }

  private func malformed(_ detail: String) -> SQLError {
    SQLError(.invalidText, "malformed record literal: \"\(text.string)\"", detail: detail)
  }
  private mutating func skipSpace() { while at < text.count, TextScan.isSpace(text[at]) { at += 1 } }
  private var current: UInt8? { at < text.count ? text[at] : nil }

  mutating func open() throws(SQLError) {
    skipSpace()
    guard current == UInt8(ascii: "(") else { throw malformed("Missing left parenthesis.") }
    at += 1
  }

  mutating func close() throws(SQLError) {
    guard current == UInt8(ascii: ")") else { throw malformed("Too many columns.") }
    at += 1
    skipSpace()
    guard at == text.count else { throw malformed("Junk after right parenthesis.") }
  }

  /// The text of the next field; nil is null.
  mutating func next(isFirst: Bool) throws(SQLError) -> [UInt8]? {
    if !isFirst {
      guard current == UInt8(ascii: ",") else { throw malformed("Too few columns.") }
      at += 1
    }
    if current == UInt8(ascii: ",") || current == UInt8(ascii: ")") { return nil }
    var field: [UInt8] = []
    var isQuoted = false
    while isQuoted || current != UInt8(ascii: ",") && current != UInt8(ascii: ")") {
      guard let byte = current else { throw malformed("Unexpected end of input.") }
      at += 1
      switch byte {
      case 0x5c:
        guard let escaped = current else { throw malformed("Unexpected end of input.") }
        at += 1
        field.append(escaped)
      case 0x22 where isQuoted && current == 0x22:
        at += 1
        field.append(byte)
      case 0x22: isQuoted.toggle()
      default: field.append(byte)
      }
    }
    return field
  }
}

extension StorageClass {
  /// The same for those that are the same kind of `Value`.
  var inValues: StorageClass {
    switch self {
    case .int16, .int32, .oid: .int64
    case .float32: .float64
    default: self
    }
  }
}
