internal import Synchronization

/// A message of etcd's API, between the operations and the two forms in which it travels (EtcdMessage+JSON.swift,
/// EtcdMessage+Protobuf.swift). What is not there is zero, and what is zero is not sent.
package struct EtcdMessage: Sendable {
  package enum Value: Sendable {
    case integer(Int64)
    case bool(Bool)
    case bytes([UInt8])
    case text(String)
    /// The place among the names that its type knows.
    case choice(Int)
    case message(EtcdMessage)
    case list([Value])
    /// A message in protobuf: headers, keys and events, of which most answers consist, are never made of fields.
    case encoded([UInt8])

    var isZero: Bool {
      switch self {
      case .integer(let value): value == 0
      case .bool(let value): !value
      case .bytes(let value): value.isEmpty
      case .text(let value): value.isEmpty
      case .choice(let value): value == 0
      case .list(let values): values.isEmpty
      case .message, .encoded: false
      }
    }
  }

  struct Field {
    let name: String
    var value: Value
  }

  let type: EtcdMessageType
  private(set) var fields: [Field]

  package init(_ type: EtcdMessageType, _ fields: [(String, Value?)] = []) {
    self.type = type
    self.fields = []
    self.fields.reserveCapacity(max(4, fields.count))
    for case (let name, let value?) in fields { self.fields.append(Field(name: name, value: value)) }
    assert(self.fields.allSatisfy { type.field($0.name) != nil }, "\(type.name) has no such field: \(fields)")
  }

  /// Sets a field; of a list, adds to it.
  mutating func set(_ field: EtcdMessageType.Field, _ value: Value) {
    guard let place = place(of: field.name) else {
      return fields.append(Field(name: field.name, value: field.isList ? .list([value]) : value))
    }
    guard field.isList, case .list(var values) = fields[place].value else { return fields[place].value = value }
    // Not copied: it is nowhere else.
    fields[place].value = .bool(false)
    values.append(value)
    fields[place].value = .list(values)
  }

  private func place(of name: String) -> Int? {
    assert(type.field(name) != nil, "\(type.name) has no \(name)")
    return fields.indices.first { fields[$0].name.isQuicklyEqual(to: name) }
  }

  private func value(_ name: String) -> Value? { place(of: name).map { fields[$0].value } }

  func has(_ name: String) -> Bool { place(of: name) != nil }

  func bytes(_ name: String) -> [UInt8] { if case .bytes(let value) = value(name) { value } else { [] } }
  func integer(_ name: String) -> Int64 { if case .integer(let value) = value(name) { value } else { 0 } }
  func bool(_ name: String) -> Bool { if case .bool(let value) = value(name) { value } else { false } }
  func text(_ name: String) -> String { if case .text(let value) = value(name) { value } else { "" } }
  func message(_ name: String) -> EtcdMessage? { if case .message(let value) = value(name) { value } else { nil } }

  func messages(_ name: String) -> [EtcdMessage] {
    guard case .list(let values) = value(name) else { return [] }
    return values.compactMap { if case .message(let value) = $0 { value } else { nil } }
  }

  /// The name of what was chosen.
  func choice(_ name: String) -> String {
    if case .choice(let place) = value(name) { chosen(name, place) } else { chosen(name, 0) }
  }

  func choices(_ name: String) -> Set<String> {
    guard case .list(let values) = value(name) else { return [] }
    return Set(values.compactMap { if case .choice(let place) = $0 { chosen(name, place) } else { nil } })
  }

  /// The name at a place among those of a field.
  func chosen(_ name: String, _ place: Int) -> String {
    guard case .choice(let names) = type.field(name)?.kind else {
      preconditionFailure("\(type.name).\(name) is no choice")
    }
    return names[place]
  }
}

/// An answer to watches in both forms, made once for all who hear it.
final class EtcdPrepared: Sendable {
  let protobuf: [UInt8]
  /// Made for the first who wants it: most speak gRPC.
  private let members = Mutex<[(String, JSONValue)]?>(nil)

  init(_ protobuf: [UInt8]) { self.protobuf = protobuf }

  var jsonMembers: [(String, JSONValue)] {
    members.withLock { members in
      let made = members ?? EtcdMessage(.watchResponse, own: protobuf).jsonMembers.map { ($0, .verbatim($1.json)) }
      members = made
      return made
    }
  }
}

extension String {
  /// `==` is a call for those that differ, and most of them do in length.
  @inline(__always)
  func isQuicklyEqual(to other: String) -> Bool { utf8.count == other.utf8.count && self == other }
}
