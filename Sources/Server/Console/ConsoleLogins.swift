internal import Platform
internal import Synchronization

/// Who has shown to be which role, by the tokens that their pages hold. They live in memory alone: with the process, and for an
/// hour after they were last used.
final class ConsoleLogins: Sendable {
  struct Login: Sendable {
    var user: String
    /// Where the client was when it showed who it is.
    var guest: PeerAddress
    /// Nil where it has shown nothing, or to a witness.
    var proof: RoleProof?
  }
  private struct Entry {
    var login: Login
    var host: String
    var lastUse: UInt64
  }
  private static let lifeNanoseconds: UInt64 = 3600 * 1_000_000_000
  private static let greatestCount = 1024
  private let entries = Mutex<[String: Entry]>([:])

  /// Returns the token.
  func add(_ login: Login, from host: String) -> String {
    let digits = Array("0123456789abcdef")
    let token = String(SystemRandomness.bytes(32).flatMap { [digits[Int($0 >> 4)], digits[Int($0 & 15)]] })
    entries.withLock { entries in
      // Read under the lock: no other login's last use is later.
      let now = LinuxClock().bootNanoseconds
      entries = entries.filter { now - $0.value.lastUse < Self.lifeNanoseconds }
      if entries.count >= Self.greatestCount, let oldest = entries.min(by: { $0.value.lastUse < $1.value.lastUse }) {
        entries[oldest.key] = nil
      }
      entries[token] = Entry(login: login, host: host, lastUse: now)
    }
    return token
  }

  /// Nil: the token is nobody's, or another machine's, or was not used for too long.
  func find(_ token: String, from host: String) -> Login? {
    return entries.withLock { entries in
      let now = LinuxClock().bootNanoseconds
      guard let entry = entries[token], entry.host == host, now - entry.lastUse < Self.lifeNanoseconds else {
        return nil
      }
      entries[token]?.lastUse = now
      return entry.login
    }
  }

  func remove(_ token: String) { entries.withLock { $0[token] = nil } }
}
