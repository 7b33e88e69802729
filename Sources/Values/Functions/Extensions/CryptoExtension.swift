internal import COpenSSL
internal import Platform
internal import Syntax

// pgcrypto, but for what speaks PGP: digests, random bytes, hashes of passwords, and ciphers.

extension Extension {
  static let crypto = Extension(
    name: "pgcrypto", version: "1.3", comment: "cryptographic functions",
    functions: digests(of: .text) + digests(of: .bytea) + passwords + ciphers(encrypts: true)
      + ciphers(encrypts: false) + random)

  private static let random: [ScalarFunction] = [
    ScalarFunction("gen_random_bytes", [.int4], returns: .bytea, .volatile) { (a, c) throws(SQLError) in
      guard (1...1024).contains(a[0].int) else { throw failed("Length not in range") }
      return Value(c.arena.copy(SystemRandomness.bytes(Int(a[0].int))))
    },
    ScalarFunction("gen_random_uuid", [], returns: .uuid, .volatile) { (_, c) throws(SQLError) in
      Value(c.arena.copy(BinaryFunctions.randomIdentifier()))
    },
  ]

  private static func digests(of type: TypeID) -> [ScalarFunction] {
    [
      ScalarFunction("digest", [type, .text], returns: .bytea) { (a, c) throws(SQLError) in
        let name = a[1].string
        guard let digest = Digest(named: name.lowercased()) else { throw unknown(name, "hash") }
        return Value(try digest.hash(a[0].bytes, in: c.arena))
      },
      ScalarFunction("hmac", [type, type, .text], returns: .bytea) { (a, c) throws(SQLError) in
        Value(c.arena.copy(try authentication(a[0].bytes, key: a[1].bytes, a[2].string)))
      },
    ]
  }

  private static func authentication(_ data: Bytes, key: Bytes, _ name: String) throws(SQLError) -> [UInt8] {
    guard let digest = unsafe EVP_get_digestbyname(name.lowercased()) else { throw unknown(name, "hash") }
    var result = [UInt8](repeating: 0, count: Int(EVP_MAX_MD_SIZE))
    var length: UInt32 = 0
    let made = unsafe result.withUnsafeMutableBufferPointer {
      unsafe HMAC(
        digest, key.start, Int32(key.count), data.start.assumingMemoryBound(to: UInt8.self), data.count, $0.baseAddress,
        &length)
    }
    guard unsafe made != nil else { throw failed("could not compute \(name) hash") }
    return Array(result.prefix(Int(length)))
  }

  // MARK: Passwords

  private static let passwords: [ScalarFunction] = [
    ScalarFunction("crypt", [.text, .text], returns: .text) { (a, c) throws(SQLError) in
      let setting = a[1].string
      try checkSetting(setting)
      let password = a[0].string
      return Value(
        c.arena.copy(
          try hashing { () throws(PasswordHash.Failure) in
            try PasswordHash.make(password, setting: setting)
          }))
    },
    ScalarFunction("gen_salt", [.text], returns: .text, .volatile) { (a, c) throws(SQLError) in
      Value(c.arena.copy(try salt(a[0].string, rounds: 0)))
    },
    ScalarFunction("gen_salt", [.text, .int4], returns: .text, .volatile) { (a, c) throws(SQLError) in
      Value(c.arena.copy(try salt(a[0].string, rounds: Int(a[1].int))))
    },
  ]

  /// The costs of bcrypt, 2^n rounds, that are taken: nothing can end a hash before it is made, and 16 take seconds.
  private static let costs = 4...16

  private static func salt(_ method: String, rounds: Int) throws(SQLError) -> String {
    let (prefix, usual, allowed): (String, Int, ClosedRange<Int>)
    switch method.lowercased() {
    case "bf": (prefix, usual, allowed) = ("$2a$", 6, 4...31)
    case "md5": (prefix, usual, allowed) = ("$1$", 1000, 1000...1000)
    case "xdes": (prefix, usual, allowed) = ("_", 725, 1...0xff_ffff)
    case "des": (prefix, usual, allowed) = ("", 25, 25...25)
    default: throw SQLError(.invalidParameterValue, "gen_salt: Unknown salt algorithm")
    }
    let count = rounds == 0 ? usual : rounds
    guard allowed.contains(count), prefix != "_" || count % 2 == 1 else {
      throw SQLError(.invalidParameterValue, "gen_salt: Incorrect number of rounds")
    }
    if prefix == "$2a$" { try checkCost(count) }
    let random = SystemRandomness.bytes(16)
    // libcrypt knows the counts of the two old methods itself.
    return try hashing { () throws(PasswordHash.Failure) in
      try PasswordHash.setting(prefix: prefix, rounds: prefix == "$1$" || prefix == "" ? 0 : count, random: random)
    }
  }

  private static func checkCost(_ cost: Int) throws(SQLError) {
    guard cost <= costs.upperBound else {
      throw SQLError(
        .featureNotSupported, "bcrypt with 2^\(cost) rounds is not supported",
        hint: "Use gen_salt('bf', \(costs.upperBound)) at most.")
    }
  }

  /// libcrypt knows methods that PostgreSQL does not, some of which take as much memory and time as they are told.
  private static func checkSetting(_ setting: String) throws(SQLError) {
    guard setting.hasPrefix("$") else { return }
    if setting.hasPrefix("$1$") { return }
    let isBcrypt = ["$2a$", "$2x$", "$2y$", "$2b$"].contains { setting.hasPrefix($0) }
    guard isBcrypt, let cost = Int(setting.dropFirst(4).prefix(2)) else { throw invalidSalt }
    try checkCost(cost)
  }

  private static var invalidSalt: SQLError { SQLError(.invalidParameterValue, "invalid salt") }

  private static func hashing(_ body: () throws(PasswordHash.Failure) -> String) throws(SQLError) -> String {
    do throws(PasswordHash.Failure) { return try body() } catch {
      switch error {
      case .unknownSetting: throw invalidSalt
      case .tooLong: throw SQLError(.invalidParameterValue, "the password is too long")
      case .missing:
        throw SQLError(.featureNotSupported, "password hashes need libcrypt", hint: "Install it on the server.")
      }
    }
  }

  // MARK: Ciphers

  private static func ciphers(encrypts: Bool) -> [ScalarFunction] {
    let name = encrypts ? "encrypt" : "decrypt"
    return [
      ScalarFunction(name, [.bytea, .bytea, .text], returns: .bytea) { (a, c) throws(SQLError) in
        let cipher = try Cipher(a[2].string, key: a[1].bytes, start: Bytes.empty)
        return Value(c.arena.copy(try cipher.apply(a[0].bytes, encrypts: encrypts)))
      },
      ScalarFunction("\(name)_iv", [.bytea, .bytea, .bytea, .text], returns: .bytea) { (a, c) throws(SQLError) in
        let cipher = try Cipher(a[3].string, key: a[1].bytes, start: a[2].bytes)
        return Value(c.arena.copy(try cipher.apply(a[0].bytes, encrypts: encrypts)))
      },
    ]
  }

  static func unknown(_ name: String, _ kind: String) -> SQLError {
    SQLError(.invalidParameterValue, "Cannot use \"\(name)\": No such \(kind) algorithm")
  }

  static func failed(_ message: String) -> SQLError { SQLError(SQLState(rawValue: "39000"), message) }
}

/// A cipher as pgcrypto names it: `aes`, `aes-cbc/pad:pkcs`, `3des-ecb/pad:none`.
private struct Cipher {
  /// OpenSSL's name.
  private let name: String
  private let isPadded: Bool
  private let key: [UInt8]
  private let start: [UInt8]

  /// - Parameter start: the initialisation vector; zeros where it ends.
  init(_ text: String, key: Bytes, start: Bytes) throws(SQLError) {
    let parts = text.lowercased().split(separator: "/", omittingEmptySubsequences: false)
    let words = parts[0].split(separator: "-", omittingEmptySubsequences: false)
    let mode = words.count > 1 ? words[1] : "cbc"
    let padding = parts.count > 1 ? parts[1] : "pad:pkcs"
    guard words.count <= 2, parts.count <= 2, mode == "cbc" || mode == "ecb",
      padding == "pad:pkcs" || padding == "pad:none"
    else { throw Extension.unknown(text, "cipher") }
    // The key is as long as the smallest that it fits.
    let length: Int
    switch words[0] {
    case "aes", "rijndael", "rijndael-128":
      length = key.count <= 16 ? 16 : key.count <= 24 ? 24 : 32
      name = "aes-\(length * 8)-\(mode)"
    case "3des", "des3":
      length = 24
      name = "des-ede3\(mode == "cbc" ? "-cbc" : "-ecb")"
    default: throw Extension.unknown(text, "cipher")
    }
    isPadded = padding == "pad:pkcs"
    self.key = Cipher.fitted(key, length)
    self.start = Cipher.fitted(start, 16)
  }

  private static func fitted(_ bytes: Bytes, _ length: Int) -> [UInt8] {
    let kept = bytes.prefix(length).array
    return kept + [UInt8](repeating: 0, count: length - kept.count)
  }

  func apply(_ data: Bytes, encrypts: Bool) throws(SQLError) -> [UInt8] {
    let verb = encrypts ? "encrypt" : "decrypt"
    guard data.count < 1 << 30, let state = unsafe EVP_CIPHER_CTX_new() else {
      throw Extension.failed("\(verb) error: Data is too large")
    }
    defer { unsafe EVP_CIPHER_CTX_free(state) }
    guard let cipher = unsafe EVP_get_cipherbyname(name),
      unsafe EVP_CipherInit_ex(state, cipher, nil, key, start, encrypts ? 1 : 0) == 1,
      unsafe EVP_CIPHER_CTX_set_padding(state, isPadded ? 1 : 0) == 1
    else { throw Extension.failed("\(verb) error: Cipher cannot be initialized") }
    var result = [UInt8](repeating: 0, count: data.count + 32)
    var written: Int32 = 0
    var last: Int32 = 0
    let isDone = unsafe result.withUnsafeMutableBufferPointer { buffer -> Bool in
      guard let base = buffer.baseAddress else { return false }
      let source = unsafe data.start.assumingMemoryBound(to: UInt8.self)
      return unsafe EVP_CipherUpdate(state, base, &written, source, Int32(data.count)) == 1
        && EVP_CipherFinal_ex(state, base + Int(written), &last) == 1
    }
    guard isDone else { throw Extension.failed("\(verb) error: \(encrypts ? "En" : "De")cryption failed") }
    return Array(result.prefix(Int(written + last)))
  }
}
