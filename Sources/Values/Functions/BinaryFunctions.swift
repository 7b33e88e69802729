internal import Platform
internal import Syntax

// Digests, encodings, identifiers.

extension FunctionRegistry {
  mutating func addBinary() {
    for type in [TypeID.text, .bytea] {
      scalar("md5", [type], .text) { (a, c) throws(SQLError) in
        try BinaryFunctions.hexText(try Digest.md5.hash(a[0].bytes, in: c.arena), c.arena)
      }
    }
    scalar("sha224", [.bytea], .bytea) { (a, c) throws(SQLError) in
      Value(try Digest.sha224.hash(a[0].bytes, in: c.arena))
    }
    scalar("sha256", [.bytea], .bytea) { (a, c) throws(SQLError) in
      Value(try Digest.sha256.hash(a[0].bytes, in: c.arena))
    }
    scalar("sha384", [.bytea], .bytea) { (a, c) throws(SQLError) in
      Value(try Digest.sha384.hash(a[0].bytes, in: c.arena))
    }
    scalar("sha512", [.bytea], .bytea) { (a, c) throws(SQLError) in
      Value(try Digest.sha512.hash(a[0].bytes, in: c.arena))
    }
    scalar("encode", [.bytea, .text], .text) { (a, c) throws(SQLError) in
      try BinaryFunctions.encode(a[0].bytes, a[1].string, c.arena)
    }
    scalar("decode", [.text, .text], .bytea) { (a, c) throws(SQLError) in
      try BinaryFunctions.decode(a[0].bytes, a[1].string, c.arena)
    }
    scalar("get_byte", [.bytea, .int4], .int4) { (a, _) throws(SQLError) in
      Value(Int(a[0].bytes[try BinaryFunctions.index(a[1].int, a[0].bytes.count)]))
    }
    scalar("set_byte", [.bytea, .int4, .int4], .bytea) { (a, c) throws(SQLError) in
      var bytes = a[0].bytes.array
      bytes[try BinaryFunctions.index(a[1].int, bytes.count)] = UInt8(truncatingIfNeeded: a[2].int)
      return Value(c.arena.copy(bytes))
    }
    scalar("gen_random_uuid", [], .uuid, .volatile) { (_, c) throws(SQLError) in
      Value(c.arena.copy(BinaryFunctions.randomIdentifier()))
    }
  }
}

enum BinaryFunctions {
  /// A uuid of version 4.
  static func randomIdentifier() -> [UInt8] {
    var bytes = SystemRandomness.bytes(16)
    bytes[6] = bytes[6] & 0x0f | 0x40
    bytes[8] = bytes[8] & 0x3f | 0x80
    return bytes
  }

  static func hexText(_ bytes: Bytes, _ arena: Arena) throws(SQLError) -> Value {
    var buffer = ByteBuffer(capacity: bytes.count * 2)
    var meter = StopMeter()
    for start in stride(from: 0, to: bytes.count, by: 4096) {
      let part = bytes.dropFirst(start).prefix(4096)
      try meter.spend(part.count)
      TypeCodec.writeHex(part, into: &buffer)
    }
    return Value(buffer.copied(into: arena))
  }

  static func index(_ n: Int64, _ count: Int) throws(SQLError) -> Int {
    guard n >= 0, n < Int64(count) else {
      throw SQLError(SQLState(rawValue: "2202E"), "index \(n) out of valid range, 0..\(count - 1)")
    }
    return Int(n)
  }

  static let alphabet = [UInt8]("ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/".utf8)
  private static let digitOfLetter: [UInt8?] = (0...255).map { alphabet.firstIndex(of: $0).map(UInt8.init) }

  static func unrecognized(_ format: String) -> SQLError {
    SQLError(.invalidParameterValue, "unrecognized encoding: \"\(format)\"")
  }

  static func encode(_ bytes: Bytes, _ format: String, _ arena: Arena) throws(SQLError) -> Value {
    try TextFunctions.checkLength(bytes.count * 4)
    var buffer = ByteBuffer(capacity: bytes.count * 2 + 4)
    var meter = StopMeter()
    switch format.lowercased() {
    case "hex": return try hexText(bytes, arena)
    case "base64":
      let alphabet = alphabet
      var line = 0
      var at = 0
      while at < bytes.count {
        try meter.spend(4)
        let n = min(3, bytes.count - at)
        let group =
          UInt32(bytes[at]) << 16 | (n > 1 ? UInt32(bytes[at + 1]) << 8 : 0) | (n > 2 ? UInt32(bytes[at + 2]) : 0)
        for index in 0..<4 {
          buffer.append(index <= n ? alphabet[Int(group >> UInt32(18 - 6 * index)) & 63] : UInt8(ascii: "="))
        }
        at += 3
        line += 4
        // Lines of 76 characters, as RFC 2045 has them.
        if line == 76, at < bytes.count {
          buffer.append(10 as UInt8)
          line = 0
        }
      }
    case "escape":
      for byte in bytes {
        try meter.spend()
        if byte == 0 || byte >= 0x80 {
          buffer.append(0x5c as UInt8)
          buffer.append(48 + (byte >> 6))
          buffer.append(48 + (byte >> 3 & 7))
          buffer.append(48 + (byte & 7))
        } else {
          if byte == 0x5c { buffer.append(byte) }
          buffer.append(byte)
        }
      }
    default: throw unrecognized(format)
    }
    return Value(buffer.copied(into: arena))
  }

  static func decode(_ text: Bytes, _ format: String, _ arena: Arena) throws(SQLError) -> Value {
    switch format.lowercased() {
    case "hex":
      return try Bytes.with([0x5c, UInt8(ascii: "x")] + text.array) { (bytes) throws(SQLError) in
        Value(try TypeCodec.parseBytea(bytes, arena))
      }
    case "escape":
      return Value(try TypeCodec.parseBytea(text, arena))
    case "base64":
      var buffer = ByteBuffer(capacity: text.count)
      var group: UInt32 = 0
      var count = 0
      var padding = 0
      var meter = StopMeter()
      for byte in text where !TextScan.isSpace(byte) {
        try meter.spend()
        if byte == UInt8(ascii: "=") {
          guard count >= 2, count + padding < 4 else {
            throw SQLError(.invalidParameterValue, "unexpected \"=\" while decoding base64 sequence")
          }
          padding += 1
          continue
        }
        guard let digit = digitOfLetter[Int(byte)], padding == 0 else {
          throw SQLError(
            .invalidParameterValue,
            "invalid symbol \"\(String(UnicodeScalar(byte)))\" found while decoding base64 sequence")
        }
        group = group << 6 | UInt32(digit)
        count += 1
        if count == 4 {
          for shift in [16, 8, 0] as [UInt32] { buffer.append(UInt8(truncatingIfNeeded: group >> shift)) }
          group = 0
          count = 0
        }
      }
      guard count == 0 || count + padding == 4 else {
        throw SQLError(
          .invalidParameterValue, "invalid base64 end sequence",
          hint: "Input data is missing padding, is truncated, or is otherwise corrupted.")
      }
      if count == 2 { buffer.append(UInt8(truncatingIfNeeded: group >> 4)) }
      if count == 3 {
        buffer.append(UInt8(truncatingIfNeeded: group >> 10))
        buffer.append(UInt8(truncatingIfNeeded: group >> 2))
      }
      return Value(buffer.copied(into: arena))
    default: throw unrecognized(format)
    }
  }
}
