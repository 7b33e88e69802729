internal import Platform
internal import Syntax

// uuid-ossp: identifiers by time, by name and by chance (RFC 4122, section 4).

extension Extension {
  static let identifiers = Extension(
    name: "uuid-ossp", version: "1.1", comment: "generate universally unique identifiers (UUIDs)",
    functions: constants + made)

  private static let made: [ScalarFunction] = [
    ScalarFunction("uuid_generate_v1", [], returns: .uuid, .volatile) { (_, c) throws(SQLError) in
      Value(c.arena.copy(timed()))
    },
    // The same but for the address of a network card, which is made up here in both.
    ScalarFunction("uuid_generate_v1mc", [], returns: .uuid, .volatile) { (_, c) throws(SQLError) in
      Value(c.arena.copy(timed()))
    },
    ScalarFunction("uuid_generate_v4", [], returns: .uuid, .volatile) { (_, c) throws(SQLError) in
      Value(c.arena.copy(BinaryFunctions.randomIdentifier()))
    },
    ScalarFunction("uuid_generate_v3", [.uuid, .text], returns: .uuid) { (a, c) throws(SQLError) in
      Value(c.arena.copy(try named(a[0].bytes, a[1].bytes, .md5, version: 3, c.arena)))
    },
    ScalarFunction("uuid_generate_v5", [.uuid, .text], returns: .uuid) { (a, c) throws(SQLError) in
      Value(c.arena.copy(try named(a[0].bytes, a[1].bytes, .sha1, version: 5, c.arena)))
    },
  ]

  /// The nil identifier, and the namespaces of appendix C, which differ in one byte.
  private static let constants: [ScalarFunction] = [
    constant("uuid_nil", [UInt8](repeating: 0, count: 16)), constant("uuid_ns_dns", space(0x10)),
    constant("uuid_ns_url", space(0x11)), constant("uuid_ns_oid", space(0x12)), constant("uuid_ns_x500", space(0x14)),
  ]

  private static func constant(_ name: String, _ bytes: [UInt8]) -> ScalarFunction {
    ScalarFunction(name, [], returns: .uuid) { (_, c) throws(SQLError) in Value(c.arena.copy(bytes)) }
  }

  private static func space(_ number: UInt8) -> [UInt8] {
    let rest: [UInt8] = [0x9d, 0xad, 0x11, 0xd1, 0x80, 0xb4, 0x00, 0xc0, 0x4f, 0xd4, 0x30, 0xc8]
    return [0x6b, 0xa7, 0xb8, number] + rest
  }

  private static func stamped(_ bytes: [UInt8], version: UInt8) -> [UInt8] {
    var result = Array(bytes.prefix(16))
    result[6] = result[6] & 0x0f | version << 4
    result[8] = result[8] & 0x3f | 0x80
    return result
  }

  private static func named(
    _ space: Bytes, _ name: Bytes, _ digest: Digest, version: UInt8, _ arena: Arena
  ) throws(SQLError) -> [UInt8] {
    let hash = try Bytes.with(space.array + name.array) { (bytes) throws(SQLError) in
      try digest.hash(bytes, in: arena).array
    }
    return stamped(hash, version: version)
  }

  /// Steps of 100 ns since the Gregorian calendar, low part first, then what chance made: clock sequence and node.
  private static func timed() -> [UInt8] {
    let steps = LinuxClock().wallNanoseconds / 100 + 0x01b2_1dd2_1381_4000
    var bytes = SystemRandomness.bytes(16)
    for (place, shift) in [24, 16, 8, 0, 40, 32, 56, 48].enumerated() {
      bytes[place] = UInt8(truncatingIfNeeded: steps >> UInt64(shift))
    }
    // The bit of a group: no network card has such an address.
    bytes[10] |= 1
    return stamped(bytes, version: 1)
  }
}
