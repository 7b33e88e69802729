internal import Platform
internal import SQL
internal import Synchronization
internal import Wire

/// Whose state a session reads: that of the leader, with everything that was acknowledged before, or what this node has applied.
enum EtcdReads: Sendable { case leader, thisNode }

/// Sessions that wait to be used again, by the role and the place that they are of.
final class EtcdSessions: Sendable {
  struct Owner: Hashable, Sendable {
    var role: String
    /// Another role may have the name one day.
    var roleID: UInt32?
    var host: String
    var reads: EtcdReads

    init(_ login: ConsoleLogins.Login, _ reads: EtcdReads = .leader) {
      (role, roleID, host, self.reads) = (login.user, login.proof?.role, login.guest.host, reads)
    }
  }
  /// Of all owners together: each takes a connection's place.
  private static let greatestIdleCount = 64
  private struct Idle {
    let owner: Owner
    let loop: ObjectIdentifier
    let session: EtcdSession
  }
  /// The last to be used last.
  private let idle = Mutex<[Idle]>([])

  /// A crowd leaves half of the connections to others. What this node answers by itself does not wait behind those who wait for a
  /// leader.
  private let turns = EtcdTurns()

  /// Runs `body` with a session, which it leaves outside of a transaction.
  func with<R: Sendable>(
    _ login: ConsoleLogins.Login, _ server: Server, reads: EtcdReads = .leader,
    _ body: (EtcdSession) async throws(WireReport) -> R
  ) async throws(WireReport) -> R {
    if reads == .leader { await turns.begin(places: max(1, server.services.options.maximumConnections / 2)) }
    defer { if reads == .leader { turns.end() } }
    let owner = Owner(login, reads)
    let session: EtcdSession
    if let waiting = take(owner, server) {
      session = waiting
    } else {
      session = try EtcdSession(
        server, role: login.user, guest: Guest(address: login.guest, provenRole: login.user), reads: reads)
    }
    let result: R
    do throws(WireReport) { result = try await body(session) } catch {
      // A session that an error has left in a transaction, or without its line, is not used again.
      guard !error.severity.endsConnection, (try? await session.rollBack()) != nil else { throw error }
      put(session, owner)
      throw error
    }
    put(session, owner)
    return result
  }

  /// One on the caller's loop, if there is one; of another loop only where more than a few are idle.
  private func take(_ owner: Owner, _ server: Server) -> EtcdSession? {
    let loop = ObjectIdentifier(server.nearLoop)
    return idle.withLock { idle in
      // Sessions end with the leader that has run them.
      while let place = idle.indices.last(where: { idle[$0].loop == loop && idle[$0].owner == owner })
        ?? idle.indices.filter({ idle[$0].owner == owner }).dropFirst(server.group.count - 1).last
      {
        let session = idle.remove(at: place).session
        if !session.hasEnded { return session }
      }
      return nil
    }
  }

  private func put(_ session: EtcdSession, _ owner: Owner) {
    idle.withLock { idle in
      if let id = owner.roleID { idle.removeAll { $0.owner.roleID ?? id != id && $0.owner.role == owner.role } }
      if idle.count == Self.greatestIdleCount { idle.removeFirst() }
      idle.append(Idle(owner: owner, loop: ObjectIdentifier(session.loop), session: session))
    }
  }

  func removeAll() { idle.withLock { $0 = [] } }
}
