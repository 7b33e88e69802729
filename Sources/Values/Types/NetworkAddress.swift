internal import Syntax

// inet and cidr: an address of IPv4 or IPv6 with the length of its network's prefix.
//
// A value is bytes whose order is PostgreSQL's order of addresses (families, then networks, then the longer prefix, then
// hosts), so that values are compared, hashed and kept in indexes as bytes are:
//
//   offset   size   field
//   0        1      4 or 6, the family
//   1        n      the network: the address without what lies behind the prefix; n is 4 or 16, big-endian
//   1 + n    1      the length of the prefix in bits
//   2 + n    n      the address
//
// A cidr is an inet whose address is its network. The binary form on the wire: family 2 or 3, bits, whether it is a cidr, n,
// the address.

/// An address with its prefix.
struct NetworkAddress: Equatable {
  var isV6: Bool
  /// Of the prefix.
  var bits: Int
  /// As a number of `width` bits.
  var address: UInt128

  var width: Int { isV6 ? 128 : 32 }
  private var all: UInt128 { isV6 ? .max : UInt128(UInt32.max) }
  /// Ones where the network is.
  var mask: UInt128 { bits == 0 ? 0 : (all << UInt128(width - bits)) & all }
  var network: UInt128 { address & mask }
  var broadcast: UInt128 { address | (all & ~mask) }
  var hostmask: UInt128 { all & ~mask }

  init(isV6: Bool, bits: Int, address: UInt128) {
    self.isV6 = isV6
    self.bits = bits
    self.address = address
  }

  // MARK: As a value

  init(_ value: Value) {
    let bytes = value.bytes
    let isV6 = bytes.count > 0 && bytes[0] == 6
    let size = isV6 ? 16 : 4
    guard bytes.count == 2 + 2 * size else {
      self.init(isV6: false, bits: 0, address: 0)
      return
    }
    var address: UInt128 = 0
    for index in 0..<size { address = address << 8 | UInt128(bytes[2 + size + index]) }
    self.init(isV6: isV6, bits: min(Int(bytes[1 + size]), isV6 ? 128 : 32), address: address)
  }

  func value(_ arena: Arena) -> Value {
    var bytes = ByteBuffer(capacity: 34)
    begin(network, bits, in: &bytes)
    append(address, to: &bytes)
    return Value(bytes.copied(into: arena))
  }

  /// What the values of this family begin with that have a network and a length of prefix.
  func beginning(_ network: UInt128, _ bits: Int) -> [UInt8] {
    var bytes = ByteBuffer(capacity: 18)
    begin(network, bits, in: &bytes)
    return bytes.array
  }

  private func begin(_ network: UInt128, _ bits: Int, in bytes: inout ByteBuffer) {
    bytes.append(isV6 ? 6 as UInt8 : 4)
    append(network, to: &bytes)
    bytes.append(UInt8(bits))
  }

  private func append(_ number: UInt128, to bytes: inout ByteBuffer) {
    if isV6 { bytes.append(big: number) } else { bytes.append(big: UInt32(truncatingIfNeeded: number)) }
  }

  /// How long the value is that begins a key; 0 for what is none.
  static func length(_ first: UInt8) -> Int { first == 4 ? 10 : first == 6 ? 34 : 0 }

  /// Whether the other's network lies within this one's.
  func contains(_ other: NetworkAddress, strictly: Bool) -> Bool {
    guard isV6 == other.isV6, strictly ? bits < other.bits : bits <= other.bits else { return false }
    return other.address & mask == network
  }

  // MARK: Reading

  /// - Throws: invalid_text_representation (22P02).
  static func parse(_ text: Bytes, isCidr: Bool) throws(SQLError) -> NetworkAddress {
    var written: String { text.string }
    guard let parsed = plain(text) ?? (text.contains(UInt8(ascii: ":")) ? v6(written) : v4(written, isCidr: isCidr))
    else {
      throw SQLError(.invalidText, "invalid input syntax for type \(isCidr ? "cidr" : "inet"): \"\(written)\"")
    }
    if isCidr, parsed.address != parsed.network {
      throw SQLError(
        .invalidText, "invalid cidr value: \"\(written)\"", detail: "Value has bits set to right of mask.")
    }
    return parsed
  }

  /// A whole address, perhaps with the length of its prefix, which is what nearly all are.
  private static func plain(_ text: Bytes) -> NetworkAddress? {
    let slash = text.firstIndex(of: UInt8(ascii: "/")) ?? text.count
    guard var address = host(text.prefix(slash)) ?? v6Host(text.prefix(slash)) else { return nil }
    if slash == text.count { return address }
    guard text.count - slash <= 4, let (bits, end) = TextScan.unsignedInt(text, slash + 1, limit: address.width),
      end == text.count
    else { return nil }
    address.bits = bits
    return address
  }

  /// Four numbers and nothing else.
  private static func host(_ text: Bytes) -> NetworkAddress? {
    guard text.count <= 15 else { return nil }
    var (address, at) = (0, 0)
    for index in 0..<4 {
      guard let (octet, end) = TextScan.unsignedInt(text, at, limit: 255),
        index == 3 ? end == text.count : end < text.count && text[end] == UInt8(ascii: ".")
      else { return nil }
      (address, at) = (address << 8 | octet, end + 1)
    }
    return NetworkAddress(isV6: false, bits: 32, address: UInt128(address))
  }

  /// The same of words with colons between them.
  private static func v6Host(_ text: Bytes) -> NetworkAddress? {
    // The words before `::`, in their places, and those behind it.
    var (head, tail) = (UInt128?.none, UInt128.zero)
    var (at, count) = (0, 0)
    func takeGap() -> Bool {
      guard head == nil, at + 1 < text.count, text[at] == 58, text[at + 1] == 58 else { return false }
      (head, tail, at) = (tail << (128 - 16 * count), 0, at + 2)
      return true
    }
    _ = takeGap()
    while at < text.count, count < 8 {
      let start = at
      var word: UInt128 = 0
      while at < min(text.count, start + 4), let digit = TextScan.hexValue(text[at]) {
        (word, at) = (word << 4 | UInt128(digit), at + 1)
      }
      guard at > start else { return nil }
      (tail, count) = (tail << 16 | word, count + 1)
      if at == text.count || takeGap() { continue }
      guard text[at] == 58, at + 1 < text.count else { return nil }
      at += 1
    }
    guard at == text.count, (head == nil) == (count == 8) else { return nil }
    return NetworkAddress(isV6: true, bits: 128, address: (head ?? 0) | tail)
  }

  /// Digits alone, up to a limit.
  private static func number(_ text: Substring, _ limit: Int) -> Int? {
    guard !text.isEmpty, text.utf8.count <= 10, text.utf8.allSatisfy(TextScan.isDigit), let value = Int(text),
      value <= limit
    else { return nil }
    return value
  }

  private static func split(_ text: String) -> (address: Substring, bits: Substring?) {
    guard let slash = text.firstIndex(of: "/") else { return (text[...], nil) }
    return (text[..<slash], text[text.index(after: slash)...])
  }

  private static func v4(_ text: String, isCidr: Bool) -> NetworkAddress? {
    let (written, prefix) = split(text)
    var octets: [Int] = []
    for part in written.split(separator: ".", omittingEmptySubsequences: false) {
      guard octets.count < 4, let octet = number(part, 255) else { return nil }
      octets.append(octet)
    }
    var bits: Int
    if let prefix {
      guard let given = number(prefix, 32) else { return nil }
      bits = given
      // An inet says all of its prefix.
      if !isCidr, bits / 8 > octets.count { return nil }
    } else if !isCidr {
      guard octets.count == 4 else { return nil }
      bits = 32
    } else {
      // The old classes of networks.
      bits = octets[0] >= 240 ? 32 : octets[0] >= 224 ? 8 : octets[0] >= 192 ? 24 : octets[0] >= 128 ? 16 : 8
      bits = max(bits, 8 * octets.count)
      if bits == 8, octets[0] == 224 { bits = 4 }
    }
    var address: UInt128 = 0
    for index in 0..<4 { address = address << 8 | UInt128(index < octets.count ? octets[index] : 0) }
    return NetworkAddress(isV6: false, bits: bits, address: address)
  }

  private static func v6(_ text: String) -> NetworkAddress? {
    let (written, prefix) = split(text)
    var bits = 128
    if let prefix {
      guard let given = number(prefix, 128) else { return nil }
      bits = given
    }
    var words: [UInt16] = []
    /// Where `::` stands.
    var gap: Int?
    // One colon alone at an end is none of `::`.
    guard !written.hasPrefix(":") || written.hasPrefix("::"), !written.hasSuffix(":") || written.hasSuffix("::")
    else { return nil }
    var parts = written.split(separator: ":", omittingEmptySubsequences: false)
    // A colon at an end belongs to `::`.
    if parts.count > 2, parts[0].isEmpty, parts[1].isEmpty { parts.removeFirst() }
    if parts == ["", ""] { parts = [""] }
    if parts.count > 2, parts[parts.count - 1].isEmpty, parts[parts.count - 2].isEmpty { parts.removeLast() }
    for (index, part) in parts.enumerated() {
      if part.isEmpty {
        guard gap == nil else { return nil }
        gap = words.count
      } else if part.contains("."), index == parts.count - 1 {
        guard let last = v4(String(part), isCidr: false), last.bits == 32 else { return nil }
        words += [UInt16(truncatingIfNeeded: last.address >> 16), UInt16(truncatingIfNeeded: last.address)]
      } else {
        guard part.utf8.count <= 4, part.utf8.allSatisfy({ TextScan.hexValue($0) != nil }),
          let word = UInt16(part, radix: 16)
        else { return nil }
        words.append(word)
      }
    }
    if let gap {
      guard words.count < 8 else { return nil }
      words.insert(contentsOf: Array(repeating: 0, count: 8 - words.count), at: gap)
    }
    guard words.count == 8 else { return nil }
    return NetworkAddress(isV6: true, bits: bits, address: words.reduce(0) { $0 << 16 | UInt128($1) })
  }

  // MARK: Writing

  /// The address alone.
  var host: String {
    if isV6 { return v6Text }
    var buffer = ByteBuffer(capacity: 16)
    for shift in stride(from: 24, through: 0, by: -8) {
      buffer.append(decimal: UInt64(truncatingIfNeeded: address) >> shift & 255)
      if shift > 0 { buffer.append(UInt8(ascii: ".")) }
    }
    return buffer.string
  }
  /// With the prefix, where it is not the whole address or `always`.
  func text(always: Bool) -> String { always || bits != width ? "\(host)/\(bits)" : host }

  private var octets: [UInt8] { (0..<4).map { UInt8(truncatingIfNeeded: address >> UInt128(24 - 8 * $0)) } }
  private var words: [UInt16] { (0..<8).map { UInt16(truncatingIfNeeded: address >> UInt128(112 - 16 * $0)) } }

  /// The longest run of noughts, of two words at least.
  private static func gap(_ words: ArraySlice<UInt16>) -> Range<Int>? {
    var best = 0..<0
    var start = 0
    for index in words.indices {
      if words[index] != 0 { start = index + 1 } else if index + 1 - start > best.count { best = start..<index + 1 }
    }
    return best.count >= 2 ? best : nil
  }

  private var v6Text: String {
    let words = self.words
    func hex(_ range: Range<Int>) -> String {
      var buffer = ByteBuffer(capacity: 40)
      for index in range {
        if index > range.lowerBound { buffer.append(UInt8(ascii: ":")) }
        for shift in stride(from: 12, through: 0, by: -4) where shift == 0 || words[index] >> shift != 0 {
          buffer.append(TypeCodec.hexDigits[Int(words[index] >> shift & 15)])
        }
      }
      return buffer.string
    }
    guard let gap = NetworkAddress.gap(words[...]) else { return hex(0..<8) }
    let hasV4 = gap.lowerBound == 0 && (gap.count == 6 || gap.count == 5 && words[5] == 0xffff)
    guard hasV4 else { return hex(0..<gap.lowerBound) + "::" + hex(gap.upperBound..<8) }
    let last = NetworkAddress(isV6: false, bits: 32, address: address & 0xffff_ffff).host
    return (gap.count == 6 ? "::" : "::ffff:") + last
  }

  /// A network without the noughts at its end: `10.1/16`.
  var abbreviated: String {
    guard isV6 else {
      return octets.prefix(max(1, (bits + 7) / 8)).map(String.init).joined(separator: ".") + "/\(bits)"
    }
    if bits == 0 { return "::/0" }
    let shown = words.prefix(max(2, (bits + 15) / 16))
    func hex(_ words: ArraySlice<UInt16>) -> String { words.map { String($0, radix: 16) }.joined(separator: ":") }
    var gap = NetworkAddress.gap(shown)
    if gap == nil, let single = shown.firstIndex(of: 0) { gap = single..<single + 1 }
    guard let gap else { return hex(shown) + "/\(bits)" }
    let tail = shown[gap.upperBound...]
    return hex(shown[..<gap.lowerBound]) + (tail.isEmpty ? "::" : "::" + hex(tail)) + "/\(bits)"
  }

  // MARK: On the wire

  func encode(isCidr: Bool, into buffer: inout ByteBuffer) {
    buffer.append(isV6 ? 3 as UInt8 : 2)
    buffer.append(UInt8(bits))
    buffer.append(isCidr ? 1 as UInt8 : 0)
    buffer.append(UInt8(width / 8))
    append(address, to: &buffer)
  }

  static func decode(_ bytes: Bytes, isCidr: Bool) throws(SQLError) -> NetworkAddress {
    let name = isCidr ? "cidr" : "inet"
    func invalid(_ what: String) -> SQLError {
      SQLError(.invalidBinary, "invalid \(what) in external \"\(name)\" value")
    }
    guard bytes.count >= 4 else { throw TypeCodec.insufficient() }
    guard bytes[0] == 2 || bytes[0] == 3 else { throw invalid("address family") }
    let isV6 = bytes[0] == 3
    guard bytes[1] <= (isV6 ? 128 : 32) else { throw invalid("bits") }
    guard bytes[3] == (isV6 ? 16 : 4), bytes.count == 4 + Int(bytes[3]) else { throw invalid("length") }
    let address = bytes.dropFirst(4).reduce(UInt128(0)) { $0 << 8 | UInt128($1) }
    let read = NetworkAddress(isV6: isV6, bits: Int(bytes[1]), address: address)
    if isCidr, read.address != read.network {
      throw SQLError(.invalidBinary, "invalid external \"cidr\" value", detail: "Value has bits set to right of mask.")
    }
    return read
  }
}
