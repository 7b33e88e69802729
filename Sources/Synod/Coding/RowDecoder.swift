internal import Syntax
internal import Values

#if canImport(FoundationEssentials)
  internal import FoundationEssentials
#else
  internal import Foundation
#endif

extension QueryResult {
  /// The rows as values of `type`: see `Row.decode(as:)`.
  ///
  /// - Throws: `DatabaseError` (22018) for a field that is not what the type wants, naming row and column.
  public func decode<T: Decodable>(as type: T.Type) throws -> [T] {
    let names = ColumnNames(columns)
    return try rows.enumerated().map { number, row in
      do { return try RowDecoder(row: row, names: names).decode(type) } catch let error as DecodingError {
        throw DatabaseError(error, in: type, row: number + 1)
      }
    }
  }
}

extension Row {
  /// The row as a value of `type`.
  ///
  /// Each property takes the column of its name, or of that name in lower case with underscores: `departureDelay` is
  /// `departure_delay`. Optional properties take NULL, and a column that is not there. A type without properties (`Int`,
  /// `String`, `Date`) takes the only column. Dates come of dates and timestamps, decimals of numerics, arrays of arrays, and
  /// what has properties itself of `json`.
  ///
  /// - Throws: `DatabaseError` (22018) for a field that is not what the type wants, naming the column.
  public func decode<T: Decodable>(as type: T.Type) throws -> T {
    do { return try RowDecoder(row: self, names: ColumnNames(columns)).decode(type) } catch let error as DecodingError {
      throw DatabaseError(error, in: type, row: nil)
    }
  }
}

extension DatabaseError {
  init(_ error: DecodingError, in type: Any.Type, row: Int?) {
    let context: DecodingError.Context
    switch error {
    case .typeMismatch(_, let found), .valueNotFound(_, let found), .keyNotFound(_, let found),
      .dataCorrupted(let found):
      context = found
    @unknown default: context = DecodingError.Context(codingPath: [], debugDescription: "\(error)")
    }
    let place = row.map { "row \($0)" } ?? "a row"
    self.init(
      sqlState: "22018", message: "\(place) cannot be read as \(type): \(context.debugDescription)",
      column: context.codingPath.first?.stringValue)
  }
}

/// A row as a value's `init(from:)` sees it.
struct RowDecoder: Decoder {
  let row: Row
  let names: ColumnNames
  var codingPath: [any CodingKey] { [] }
  var userInfo: [CodingUserInfoKey: Any] { [:] }

  func decode<T: Decodable>(_ type: T.Type) throws -> T {
    if row.count == 1, let whole = try field(0).whole(type) { return whole }
    return try T(from: self)
  }

  func field(_ index: Int) -> FieldDecoder {
    FieldDecoder(value: row[index], kind: row.columns[index].kind, name: row.columns[index].name)
  }

  func container<Key: CodingKey>(keyedBy type: Key.Type) -> KeyedDecodingContainer<Key> {
    KeyedDecodingContainer(Fields(decoder: self))
  }

  func unkeyedContainer() throws -> any UnkeyedDecodingContainer { try only().unkeyedContainer() }
  func singleValueContainer() throws -> any SingleValueDecodingContainer { try only() }

  private func only() throws -> FieldDecoder {
    guard row.count == 1 else {
      throw DecodingError.dataCorrupted(
        .init(codingPath: [], debugDescription: "it takes one column, and there are \(row.count)"))
    }
    return field(0)
  }

  /// The generic `decode` is every type's.
  struct Fields<Key: CodingKey>: KeyedDecodingContainerProtocol {
    let decoder: RowDecoder
    var codingPath: [any CodingKey] { [] }
    var allKeys: [Key] { decoder.row.columns.compactMap { Key(stringValue: $0.name) } }

    func contains(_ key: Key) -> Bool { decoder.names.place(of: key.stringValue) != nil }

    private func field(_ key: Key) throws -> FieldDecoder {
      guard let place = decoder.names.place(of: key.stringValue) else {
        throw DecodingError.keyNotFound(
          key,
          .init(
            codingPath: [key], debugDescription: "there is no column \"\(ColumnNames.column(of: key.stringValue))\""))
      }
      return decoder.field(place)
    }

    func decodeNil(forKey key: Key) throws -> Bool { try field(key).value.isNull }
    func decode<T: Decodable>(_ type: T.Type, forKey key: Key) throws -> T { try field(key).decode(type) }
    func nestedContainer<Nested: CodingKey>(
      keyedBy type: Nested.Type, forKey key: Key
    ) throws -> KeyedDecodingContainer<Nested> { try field(key).container(keyedBy: type) }
    func nestedUnkeyedContainer(forKey key: Key) throws -> any UnkeyedDecodingContainer {
      try field(key).unkeyedContainer()
    }
    /// What is inherited are columns of the same row.
    func superDecoder() -> any Decoder { decoder }
    func superDecoder(forKey key: Key) -> any Decoder { decoder }
  }
}

/// One field as a value's `init(from:)` sees it.
struct FieldDecoder: Decoder, SingleValueDecodingContainer {
  let value: SQLValue
  let kind: Column.Kind
  let name: String
  /// The elements of arrays are texts, whatever their type.
  var isElement = false
  var codingPath: [any CodingKey] { [Name(stringValue: name)] }
  var userInfo: [CodingUserInfoKey: Any] { [:] }

  struct Name: CodingKey {
    var stringValue: String
    var intValue: Int? { nil }
    init(stringValue: String) { self.stringValue = stringValue }
    init?(intValue: Int) { nil }
  }

  func decodeNil() -> Bool { value.isNull }

  func decode<T: Decodable>(_ type: T.Type) throws -> T {
    if let whole = try whole(type) { return whole }
    guard kind == .json, let text = value.text else { return try T(from: self) }
    return try JSONDecoder().decode(type, from: Data(text.utf8))
  }

  func mismatch(_ type: Any.Type) -> DecodingError {
    let shown = value.text.map { $0.count > 60 ? "\"\($0.prefix(60))…\"" : "\"\($0)\"" } ?? "NULL"
    return .typeMismatch(
      type, .init(codingPath: codingPath, debugDescription: "column \"\(name)\" holds \(shown), which is no \(type)"))
  }

  /// The field as one of the types that are values of their own; nil for other types.
  func whole<T>(_ type: T.Type) throws -> T? {
    let found: Any?
    switch type {
    case is String.Type: found = value.text
    case is Int.Type: found = integer(Int.self)
    case is Int64.Type: found = integer(Int64.self)
    case is Bool.Type: found = bool
    case is Double.Type: found = value.double
    case is Float.Type: found = value.double.map { Float($0) }
    case is any FixedWidthInteger.Type: found = (type as? any FixedWidthInteger.Type).flatMap { number($0) }
    case is [UInt8].Type: found = bytes
    case is Date.Type:
      found = value.text.flatMap { Timestamp.secondsSince2001($0) }.map { Date(timeIntervalSinceReferenceDate: $0) }
    case is UUID.Type: found = value.text.flatMap { UUID(uuidString: $0) }
    case is Data.Type: found = bytes.map { Data($0) }
    case is Decimal.Type: found = value.text.flatMap { Decimal(string: $0) }
    case is URL.Type: found = value.text.flatMap { URL(string: $0) }
    default: return nil
    }
    guard let found = found as? T else { throw mismatch(type) }
    return found
  }

  private var bool: Bool? {
    guard isElement, let text = value.text else { return value.bool }
    return text == "t" ? true : text == "f" ? false : nil
  }

  private var bytes: [UInt8]? {
    guard isElement, let text = value.text, text.hasPrefix("\\x") else { return value.bytes }
    let arena = Arena(initialBytes: 256)
    defer { withExtendedLifetime(arena) {} }
    return try? TypeCodec.parse(arena.copy(text), SQLType(.bytea), arena, TextFormat()).bytes.array
  }

  private func number<I: FixedWidthInteger>(_ type: I.Type) -> Any? { integer(type) }

  private func integer<I: FixedWidthInteger>(_ type: I.Type) -> I? {
    if let int = value.int { return I(exactly: int) }
    // A numeric may be a whole number all the same, and larger than 64 bits.
    guard case .text(let text) = value else { return nil }
    let parts = text.split(separator: ".", maxSplits: 1, omittingEmptySubsequences: false)
    guard parts.count == 1 || parts[1].allSatisfy({ $0 == "0" }) else { return nil }
    return I(parts[0])
  }

  func singleValueContainer() -> any SingleValueDecodingContainer { self }

  func container<Key: CodingKey>(keyedBy type: Key.Type) throws -> KeyedDecodingContainer<Key> {
    throw DecodingError.dataCorrupted(
      .init(codingPath: codingPath, debugDescription: "column \"\(name)\" is no json, of which alone properties come"))
  }

  func unkeyedContainer() throws -> any UnkeyedDecodingContainer {
    guard let text = value.text, let elements = ArrayReader.elements(of: text) else { throw mismatch([Any].self) }
    return Elements(array: self, elements: elements)
  }

  struct Elements: UnkeyedDecodingContainer {
    let array: FieldDecoder
    let elements: [SQLValue]
    var currentIndex = 0
    var codingPath: [any CodingKey] { array.codingPath }
    var count: Int? { elements.count }
    var isAtEnd: Bool { currentIndex == elements.count }

    init(array: FieldDecoder, elements: [SQLValue]) {
      self.array = array
      self.elements = elements
    }

    private func next() throws -> FieldDecoder {
      guard !isAtEnd else {
        throw DecodingError.dataCorrupted(
          .init(codingPath: codingPath, debugDescription: "column \"\(array.name)\" has \(elements.count) elements"))
      }
      return FieldDecoder(value: elements[currentIndex], kind: .other, name: array.name, isElement: true)
    }

    mutating func decodeNil() throws -> Bool {
      guard try next().value.isNull else { return false }
      currentIndex += 1
      return true
    }
    mutating func decode<T: Decodable>(_ type: T.Type) throws -> T {
      let decoded = try next().decode(type)
      currentIndex += 1
      return decoded
    }
    mutating func nestedContainer<Key: CodingKey>(keyedBy type: Key.Type) throws -> KeyedDecodingContainer<Key> {
      try next().container(keyedBy: type)
    }
    mutating func nestedUnkeyedContainer() throws -> any UnkeyedDecodingContainer {
      let inner = try next().unkeyedContainer()
      currentIndex += 1
      return inner
    }
    mutating func superDecoder() throws -> any Decoder { try next() }
  }
}

/// Reads what PostgreSQL writes an array as: `{1,NULL,"a \"b\"",{…}}`. Elements that are arrays stay text.
enum ArrayReader {
  static func elements(of text: String) -> [SQLValue]? {
    var bytes = Array(text.utf8)[...]
    // Bounds that do not begin at 1 stand in front: [0:1]={…}
    if bytes.first == UInt8(ascii: "["), let equals = bytes.firstIndex(of: UInt8(ascii: "=")) {
      bytes = bytes[(equals + 1)...]
    }
    guard bytes.count >= 2, bytes.first == UInt8(ascii: "{"), bytes.last == UInt8(ascii: "}") else { return nil }
    bytes = bytes.dropFirst().dropLast()
    var elements: [SQLValue] = []
    guard !bytes.isEmpty else { return elements }
    var element: [UInt8] = []
    var (depth, isQuoted, wasQuoted, isEscaped) = (0, false, false, false)
    func close() {
      let text = String(decoding: element, as: UTF8.self)
      elements.append(!wasQuoted && text == "NULL" ? .null : .text(text))
      element = []
      wasQuoted = false
    }
    for byte in bytes {
      switch byte {
      case _ where isEscaped:
        element.append(byte)
        isEscaped = false
      case UInt8(ascii: "\\"):
        if depth > 0 { element.append(byte) }
        isEscaped = true
      case UInt8(ascii: "\""):
        if depth > 0 { element.append(byte) }
        isQuoted.toggle()
        wasQuoted = true
      case _ where isQuoted: element.append(byte)
      case UInt8(ascii: ",") where depth == 0: close()
      default:
        if byte == UInt8(ascii: "{") { depth += 1 }
        if byte == UInt8(ascii: "}") { depth -= 1 }
        element.append(byte)
      }
    }
    close()
    return elements
  }
}
