internal import CSynod
internal import Glibc
internal import Synchronization

// Two ends of one line within the process.
extension StreamConnection {
  /// Makes two connected streams: `near` handles the end that is returned, `far` makes the handler of the other one. For
  /// whoever is to be served like a client that comes by a socket.
  ///
  /// - Throws: where there are no descriptors.
  @discardableResult
  package static func pair(
    on loop: EventLoop, near: any StreamHandler & Sendable,
    far: @escaping @Sendable (StreamConnection) -> any StreamHandler
  ) throws(NetworkError) -> StreamConnection {
    var ends: [Int32] = [-1, -1]
    let kind = Int32(SOCK_STREAM.rawValue) | Int32(SOCK_NONBLOCK.rawValue) | Int32(SOCK_CLOEXEC.rawValue)
    guard unsafe socketpair(AF_UNIX, kind, 0, &ends) == 0 else {
      throw NetworkError(errno: errno, operation: "open", address: "a line within the process")
    }
    let place = Socket.localAddress(ends[0]) ?? SocketAddress(synod_address())
    let options = StreamOptions()
    let other = StreamConnection(
      loop, descriptor: ends[1], peer: place, isConnected: true, options: options, makeHandler: far)
    let own = StreamConnection(
      loop, descriptor: ends[0], peer: place, isConnected: true, options: options, makeHandler: { _ in near })
    for (writer, reader) in [(own, other), (other, own)] {
      let passage = LinePassage(to: reader)
      (writer.outlet, reader.inlet) = (passage, passage)
      writer.isLineEnd = true
      loop.lineEndCount.wrappingAdd(1, ordering: .relaxed)
    }
    loop.post(.register(other))
    loop.post(.register(own))
    return own
  }
}
