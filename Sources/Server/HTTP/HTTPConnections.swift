internal import Platform
internal import Synchronization

/// The connections of the HTTP port: how many there are, and those that have left swift-nio for event loops of ours.
final class HTTPConnections: Sendable {
  private static let greatestCount = 1024

  private struct State {
    var count = 0
    var adopted: [UInt64: StreamConnection] = [:]
    /// For while the service has none; made for the first who needs it.
    var loops: EventLoopGroup?
    var isOver = false
  }
  private let state = Mutex(State())
  let routes: HTTPRoutes

  init(_ routes: HTTPRoutes) { self.routes = routes }

  /// Counts one more, until it has `left`. False: it is one too many.
  func enter() -> Bool {
    state.withLock { state in
      state.count += 1
      return state.count + state.adopted.count <= Self.greatestCount
    }
  }

  func left() { state.withLock { $0.count -= 1 } }

  /// Goes on with a connection in HTTP/2, on the loops where the service has its sessions: a call then changes no thread.
  func adopt(_ descriptor: Int32, tls: TLSFilter?, origin: HTTPRequest, early: [UInt8]) throws(NetworkError) {
    let served = routes.service?.calls?.loops
    try state.withLock { (state) throws(NetworkError) in
      guard !state.isOver else { return }
      let loops: EventLoopGroup
      if let known = served ?? state.loops {
        loops = known
      } else {
        loops = try EventLoopGroup(.init(loops: 1, maximumThreads: 16))
        state.loops = loops
      }
      let handler = HTTP2Connection(routes, origin: origin, early: early) { socket in
        self.state.withLock { $0.adopted[socket.id] = nil }
      }
      let socket = try StreamConnection.adopt(descriptor, tls: tls, in: loops) { _ in handler }
      state.adopted[socket.id] = socket
    }
  }

  func stop() {
    let (sockets, loops) = state.withLock { state in
      state.isOver = true
      return (Array(state.adopted.values), state.loops)
    }
    for socket in sockets { socket.abort() }
    loops?.shutDown()
  }
}
