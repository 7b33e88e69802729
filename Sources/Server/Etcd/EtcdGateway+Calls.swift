internal import Wire

// etcd's API by gRPC. etcdctl and clients in Go take part in elections and hold locks by themselves, with leases, transactions and
// watches, and know errors by their words (EtcdError).

extension EtcdGateway: GRPCService {
  package var calls: (any GRPCService)? { self }

  package func answer(_ call: GRPCCall) async -> GRPCStatus {
    do {
      // What load balancers ask, without a role.
      if call.request.path == "/grpc.health.v1.Health/Check" {
        return .answered(EtcdMessage(.health, [("status", .choice(isReady ? 1 : 2))]).protobuf)
      }
      var request = call.request
      if let token = request.fields["token"] { request.fields["authorization"] = token }
      let method = try EtcdMethod.named(request.path)
      await awaitStart()
      let (login, parts) = try admit(request, to: method)
      // What clients add that would rather hear of another node than wait.
      if request.fields["hasleader"] == "true", !parts.node.hearsLeader {
        throw EtcdError(code: 14, message: "etcdserver: no leader")
      }
      let watcher = EtcdWatcher(call.output, .protobuf)
      switch method.path {
      case "watch": try await watch(call, watcher, login, parts)
      case "election/observe":
        let asked = try EtcdMessage(method.request, protobuf: try await only(call))
        try await observe(asked, login, parts, for: watcher)
      case "lease/keepalive":
        while let message = try await call.next() {
          let asked = try EtcdMessage(method.request, protobuf: message)
          await call.send(try await answer(method, asked, login, parts, request).protobuf)
        }
      default:
        if method.path == "auth/authenticate" { call.limitMessages(to: 4 << 10) }
        let asked = try EtcdMessage(method.request, protobuf: try await only(call))
        return .answered(try await answer(method, asked, login, parts, request).protobuf)
      }
      return .ok
    } catch let status as GRPCStatus { return status } catch {
      let error = EtcdError(error)
      return GRPCStatus(code: error.code, message: error.message)
    }
  }

  private func only(_ call: GRPCCall) async throws -> [UInt8] {
    guard let message = try await call.next() else { throw EtcdError.invalid("the call has no message") }
    return message
  }

  /// Any number of watches, for as long as the client stays.
  private func watch(_ call: GRPCCall, _ watcher: EtcdWatcher, _ login: ConsoleLogins.Login, _ parts: Parts)
    async throws
  {
    var watches: [Int64: EtcdWatch] = [:]
    var nextID: Int64 = 0
    defer { for watch in watches.values { parts.hub.remove(watch) } }
    while let message = try await call.next() {
      let asked = try EtcdMessage(.watchRequest, protobuf: message)
      if let wish = asked.message("create_request") {
        while watches[nextID] != nil { nextID += 1 }
        let watch = try await begin(wish, otherwise: nextID, beside: watches, watcher, login, parts)
        // Events of a cancelled watch may still be on their way.
        if wish.integer("watch_id") == 0 { nextID += 1 }
        if let watch { watches[watch.id] = watch }
      } else if let id = asked.message("cancel_request")?.integer("watch_id") {
        guard let watch = watches.removeValue(forKey: id) else { continue }
        parts.hub.remove(watch)
        watch.tell(watch.after, [("canceled", .bool(true))])
      } else if asked.has("progress_request") {
        let now = try await ask(login, parts, isRepeatable: true) { session in try await EtcdKeys(session).revision() }
        await parts.hub.settle(watcher, at: now) { Self.tell(watcher, parts.node, $0, []) }
      }
      await watcher.stream.ease()
    }
    await call.departure()
  }

  /// Nil: the watch cannot be, and the client was told why.
  ///
  /// - Parameter free: its number where the client has chosen none.
  private func begin(
    _ wish: EtcdMessage, otherwise free: Int64, beside watches: [Int64: EtcdWatch], _ watcher: EtcdWatcher,
    _ login: ConsoleLogins.Login, _ parts: Parts
  ) async throws -> EtcdWatch? {
    do {
      var wish = wish
      // As etcd does: the lowest key.
      if wish.bytes("key").isEmpty, let key = wish.type.field("key") { wish.set(key, .bytes([0])) }
      let id = wish.integer("watch_id") == 0 ? free : wish.integer("watch_id")
      guard watches[id] == nil else { throw EtcdError.invalid("there is a watch of the number \(id)") }
      let watch = try EtcdWatch(wish, id: id, parts.node, for: watcher, as: login)
      guard let now = try await create(watch, login, parts) else { return nil }
      return try await follow(watch, createdAt: now, login, parts) ? watch : nil
    } catch {
      let error = EtcdError(error)
      // Others are the call's: the client calls again, and goes on where it was.
      guard [3, 7].contains(error.code) else { throw error }
      let reason = ("cancel_reason", EtcdMessage.Value.text(error.message)) as (String, EtcdMessage.Value?)
      Self.tell(watcher, parts.node, 0, [("created", .bool(true)), ("canceled", .bool(true)), reason])
      return nil
    }
  }

  /// Tells something that is no single watch's.
  private static func tell(_ watcher: EtcdWatcher, _ node: EtcdNode, _ revision: Int64, _ fields: Fields) {
    let about: Fields = [("header", node.header(revision)), ("watch_id", .integer(-1))]
    watcher.tell(EtcdMessage(.watchResponse, about + fields))
  }
}
