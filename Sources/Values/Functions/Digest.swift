internal import COpenSSL
internal import Platform
internal import Syntax

/// One of OpenSSL's hash functions.
///
/// `@unchecked Sendable`: the algorithm is never changed or freed, and each hash has a state of its own.
@safe struct Digest: @unchecked Sendable {
  static let md5 = Digest(fetching: "MD5")
  static let sha1 = Digest(fetching: "SHA1")
  static let sha224 = Digest(fetching: "SHA224")
  static let sha256 = Digest(fetching: "SHA256")
  static let sha384 = Digest(fetching: "SHA384")
  static let sha512 = Digest(fetching: "SHA512")

  /// Between two looks whether the statement is to end.
  private static let stepSizeBytes = 1 << 20

  private let name: String
  /// Nil where the system does not offer it.
  private let algorithm: OpaquePointer?

  /// Kept for ever: to look for it takes locks, and longer than to hash a short text.
  private init(fetching name: String) {
    self.name = name
    unsafe algorithm = unsafe EVP_MD_fetch(nil, name, nil)
  }

  /// One that is looked for at each use; nil if there is none of that name.
  init?(named name: String) {
    guard let algorithm = unsafe EVP_get_digestbyname(name) else { return nil }
    self.name = name
    unsafe self.algorithm = unsafe algorithm
  }

  func hash(_ bytes: Bytes, in arena: Arena) throws(SQLError) -> Bytes {
    let state = unsafe EVP_MD_CTX_new()
    defer { unsafe EVP_MD_CTX_free(state) }
    guard unsafe state != nil, unsafe EVP_DigestInit_ex(state, algorithm, nil) == 1 else { throw missing }
    var meter = StopMeter()
    var rest = bytes
    while !rest.isEmpty {
      let piece = rest.prefix(Self.stepSizeBytes)
      try meter.spend(piece.count)
      guard unsafe EVP_DigestUpdate(state, piece.start, piece.count) == 1 else { throw missing }
      rest = rest.dropFirst(piece.count)
    }
    let output = unsafe arena.allocate(Int(EVP_MAX_MD_SIZE))
    var count: UInt32 = 0
    guard unsafe EVP_DigestFinal_ex(state, output.assumingMemoryBound(to: UInt8.self), &count) == 1 else {
      throw missing
    }
    return unsafe Bytes(start: output, count: Int(count))
  }

  private var missing: SQLError {
    SQLError(
      .internalError, "could not compute \(name) hash",
      hint: "The system's OpenSSL does not offer the digest (FIPS mode?).")
  }
}
