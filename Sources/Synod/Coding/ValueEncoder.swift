#if canImport(FoundationEssentials)
  internal import FoundationEssentials
#else
  internal import Foundation
#endif

/// What an `Encodable` value is in SQL.
private indirect enum Encoded {
  case value(SQLValue)
  case list([Encoded])
  case record(EncodedRow)
}

/// The properties of a value, as columns.
struct EncodedRow {
  var fields: [(column: String, value: SQLValue)] = []

  /// The rows that a value, or an array of values, makes.
  static func rows(of value: some Encodable) throws(DatabaseError) -> [EncodedRow] {
    let rows: [Encoded]
    switch try ValueEncoder.encode(value) {
    case .record(let row): return [row]
    case .list(let elements): rows = elements
    case .value: rows = [.value(.null)]
    }
    return try rows.map { (row) throws(DatabaseError) in
      guard case .record(let row) = row else {
        throw DatabaseError(
          sqlState: "22023", message: "a \(type(of: value)) has no properties that could be columns")
      }
      return row
    }
  }
}

extension SQLValue {
  /// The value as SQL takes it: numbers, texts and bytes as they are, dates and UUIDs in their text form, an array as an array,
  /// and what has properties as JSON.
  ///
  /// - Throws: what the value's own `encode(to:)` throws, as 22023.
  public init(encoding value: some Encodable) throws(DatabaseError) {
    let encoded: Encoded
    do { encoded = try ValueEncoder.encode(value) } catch {
      // What is too deep for a row is fine as JSON: an enumeration with associated values.
      guard error.message == ValueEncoder.tooDeep else { throw error }
      encoded = .record(EncodedRow())
    }
    switch encoded {
    case .value(let value): self = value
    // Whether it would hold values or records does not show: the parameter's type says what it means.
    case .list(let elements) where elements.isEmpty: self = .emptyList
    case .list(let elements):
      if let text = SQLValue.arrayText(elements) { self = .text(text) } else { self = try SQLValue.json(value) }
    case .record: self = try SQLValue.json(value)
    }
  }

  /// An empty list: JSON's text for it, which is no array's (`ParameterConverter`).
  static let emptyList = SQLValue.text("[]")

  private static func json(_ value: some Encodable) throws(DatabaseError) -> SQLValue {
    do { return .text(String(decoding: try JSONEncoder().encode(value), as: UTF8.self)) } catch {
      throw ValueEncoder.failure(value, error)
    }
  }

  /// `{1,NULL,"a \"b\""}`; nil where an element has properties.
  private static func arrayText(_ elements: [Encoded]) -> String? {
    var texts: [String] = []
    for element in elements {
      switch element {
      case .record: return nil
      case .list(let inner):
        guard let text = arrayText(inner) else { return nil }
        texts.append(text)
      case .value(let value):
        guard let text = value.text else {
          texts.append("NULL")
          continue
        }
        var quoted = "\""
        for character in text.unicodeScalars {
          if character == "\"" || character == "\\" { quoted += "\\" }
          quoted.unicodeScalars.append(character)
        }
        texts.append(quoted + "\"")
      }
    }
    return "{" + texts.joined(separator: ",") + "}"
  }

  /// What is a value of its own, and not the sum of its parts.
  fileprivate init?(whole value: some Encodable) {
    switch value {
    case let value as any SQLValueConvertible: self = value.sqlValue
    case let number as any BinaryInteger: self = .text(String(describing: number))
    case let number as Float: self = .text(number.description)
    case let date as Date: self = .text(Timestamp.text(secondsSince2001: date.timeIntervalSinceReferenceDate))
    case let id as UUID: self = .text(id.uuidString)
    case let data as Data: self = .bytes([UInt8](data))
    case let decimal as Decimal: self = .text(decimal.description)
    case let url as URL: self = .text(url.absoluteString)
    default: return nil
    }
  }
}

/// Takes a value apart, one level deep: what lies deeper is a value of its own, or JSON.
private final class ValueEncoder: Encoder {
  var codingPath: [any CodingKey] = []
  var userInfo: [CodingUserInfoKey: Any] { [:] }
  var encoded: Encoded?

  static let tooDeep = "a container within a container is no column"

  static func encode(_ value: some Encodable) throws(DatabaseError) -> Encoded {
    if let whole = SQLValue(whole: value) { return .value(whole) }
    let encoder = ValueEncoder()
    do { try value.encode(to: encoder) } catch { throw failure(value, error) }
    return encoder.encoded ?? .record(EncodedRow())
  }

  static func failure(_ value: some Encodable, _ error: any Error) -> DatabaseError {
    if let error = error as? DatabaseError { return error }
    return DatabaseError(sqlState: "22023", message: "a \(type(of: value)) cannot be encoded: \(error)")
  }

  func container<Key: CodingKey>(keyedBy type: Key.Type) -> KeyedEncodingContainer<Key> {
    if encoded == nil { encoded = .record(EncodedRow()) }
    return KeyedEncodingContainer(Fields(encoder: self))
  }

  func unkeyedContainer() -> any UnkeyedEncodingContainer {
    if encoded == nil { encoded = .list([]) }
    return Elements(encoder: self)
  }

  func singleValueContainer() -> any SingleValueEncodingContainer { Single(encoder: self) }

  func set(_ value: SQLValue, for key: any CodingKey) {
    guard case .record(var row) = encoded else { return }
    encoded = nil
    row.fields.append((ColumnNames.column(of: key.stringValue), value))
    encoded = .record(row)
  }

  func append(_ element: Encoded) {
    guard case .list(var elements) = encoded else { return }
    encoded = nil
    elements.append(element)
    encoded = .list(elements)
  }

  /// The generic `encode` is every type's.
  struct Fields<Key: CodingKey>: KeyedEncodingContainerProtocol {
    let encoder: ValueEncoder
    var codingPath: [any CodingKey] { [] }

    func encodeNil(forKey key: Key) { encoder.set(.null, for: key) }
    func encode<T: Encodable>(_ value: T, forKey key: Key) throws {
      encoder.set(try SQLValue(encoding: value), for: key)
    }
    // A nil is a column as well. Without these each of the types would have a default of its own, which leaves it out.
    func encodeIfPresent<T: Encodable>(_ value: T?, forKey key: Key) throws { try encodeAlways(value, key) }
    func encodeIfPresent(_ value: Bool?, forKey key: Key) throws { try encodeAlways(value, key) }
    func encodeIfPresent(_ value: String?, forKey key: Key) throws { try encodeAlways(value, key) }
    func encodeIfPresent(_ value: Double?, forKey key: Key) throws { try encodeAlways(value, key) }
    func encodeIfPresent(_ value: Float?, forKey key: Key) throws { try encodeAlways(value, key) }
    func encodeIfPresent(_ value: Int?, forKey key: Key) throws { try encodeAlways(value, key) }
    func encodeIfPresent(_ value: Int8?, forKey key: Key) throws { try encodeAlways(value, key) }
    func encodeIfPresent(_ value: Int16?, forKey key: Key) throws { try encodeAlways(value, key) }
    func encodeIfPresent(_ value: Int32?, forKey key: Key) throws { try encodeAlways(value, key) }
    func encodeIfPresent(_ value: Int64?, forKey key: Key) throws { try encodeAlways(value, key) }
    func encodeIfPresent(_ value: UInt?, forKey key: Key) throws { try encodeAlways(value, key) }
    func encodeIfPresent(_ value: UInt8?, forKey key: Key) throws { try encodeAlways(value, key) }
    func encodeIfPresent(_ value: UInt16?, forKey key: Key) throws { try encodeAlways(value, key) }
    func encodeIfPresent(_ value: UInt32?, forKey key: Key) throws { try encodeAlways(value, key) }
    func encodeIfPresent(_ value: UInt64?, forKey key: Key) throws { try encodeAlways(value, key) }
    private func encodeAlways<T: Encodable>(_ value: T?, _ key: Key) throws {
      if let value { try encode(value, forKey: key) } else { encodeNil(forKey: key) }
    }
    func nestedContainer<Nested: CodingKey>(
      keyedBy keyType: Nested.Type, forKey key: Key
    ) -> KeyedEncodingContainer<Nested> { KeyedEncodingContainer(Refusal<Nested>()) }
    func nestedUnkeyedContainer(forKey key: Key) -> any UnkeyedEncodingContainer { Refusal<Key>() }
    /// What is inherited are columns of the same row.
    func superEncoder() -> any Encoder { encoder }
    func superEncoder(forKey key: Key) -> any Encoder { encoder }
  }

  struct Elements: UnkeyedEncodingContainer {
    let encoder: ValueEncoder
    var codingPath: [any CodingKey] { [] }
    var count: Int { if case .list(let elements) = encoder.encoded { elements.count } else { 0 } }

    func encodeNil() { encoder.append(.value(.null)) }
    func encode<T: Encodable>(_ value: T) throws { encoder.append(try ValueEncoder.encode(value)) }
    func nestedContainer<Nested: CodingKey>(keyedBy keyType: Nested.Type) -> KeyedEncodingContainer<Nested> {
      KeyedEncodingContainer(Refusal<Nested>())
    }
    func nestedUnkeyedContainer() -> any UnkeyedEncodingContainer { Refusal<NoKey>() }
    func superEncoder() -> any Encoder { encoder }
  }

  struct Single: SingleValueEncodingContainer {
    let encoder: ValueEncoder
    var codingPath: [any CodingKey] { [] }

    func encodeNil() { encoder.encoded = .value(.null) }
    func encode<T: Encodable>(_ value: T) throws { encoder.encoded = try ValueEncoder.encode(value) }
  }

  enum NoKey: CodingKey {}

  /// Containers within a container, which have no place in a row.
  struct Refusal<Key: CodingKey>: KeyedEncodingContainerProtocol, UnkeyedEncodingContainer {
    var codingPath: [any CodingKey] { [] }
    var count: Int { 0 }
    private var failure: DatabaseError {
      DatabaseError(
        sqlState: "0A000", message: ValueEncoder.tooDeep,
        hint: "Make it a property with a type of its own: that is stored as JSON.")
    }

    func encodeNil() throws { throw failure }
    func encodeNil(forKey key: Key) throws { throw failure }
    func encode<T: Encodable>(_ value: T) throws { throw failure }
    func encode<T: Encodable>(_ value: T, forKey key: Key) throws { throw failure }
    func nestedContainer<Nested: CodingKey>(keyedBy type: Nested.Type) -> KeyedEncodingContainer<Nested> {
      KeyedEncodingContainer(Refusal<Nested>())
    }
    func nestedContainer<Nested: CodingKey>(
      keyedBy type: Nested.Type, forKey key: Key
    ) -> KeyedEncodingContainer<Nested> { KeyedEncodingContainer(Refusal<Nested>()) }
    func nestedUnkeyedContainer() -> any UnkeyedEncodingContainer { self }
    func nestedUnkeyedContainer(forKey key: Key) -> any UnkeyedEncodingContainer { self }
    func superEncoder() -> any Encoder { ValueEncoder() }
    func superEncoder(forKey key: Key) -> any Encoder { ValueEncoder() }
  }
}
