internal import CSynod
internal import Glibc

extension StreamConnection {
  /// Goes on with a connection that somebody else has accepted and read so far. That one closes its descriptor, without another
  /// read or write, and uses `tls` no more.
  ///
  /// - Throws: where there are no descriptors.
  package static func adopt(
    _ descriptor: Int32, tls: TLSFilter?, in group: EventLoopGroup,
    makeHandler: @escaping @Sendable (StreamConnection) -> any StreamHandler
  ) throws(NetworkError) -> StreamConnection {
    let own = fcntl(descriptor, F_DUPFD_CLOEXEC, 0)
    guard own >= 0 else { throw NetworkError(errno: errno, operation: "take over", address: "a connection") }
    let (place, options) = (Socket.localAddress(own) ?? SocketAddress(synod_address()), StreamOptions())
    Socket.prepare(own, place.family, options)
    let connection = StreamConnection(
      group.next(near: Int(synod_socket_incoming_cpu(own))), descriptor: own, peer: Socket.peerAddress(own) ?? place,
      isConnected: true, options: options, makeHandler: makeHandler)
    connection.session = tls?.session
    connection.loop.post(.register(connection))
    return connection
  }
}
