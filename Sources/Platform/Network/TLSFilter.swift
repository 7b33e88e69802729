internal import COpenSSL

/// The server's side of HTTPS for whoever reads and writes the socket by himself: ciphertext in, clear bytes out, and the other
/// way. One thread at a time.
package final class TLSFilter {
  let session: TLSSession
  private var clear: [UInt8] = []
  /// A record's clear bytes may wait for its last ones.
  private static let recordSizeBytes = 17 << 10

  package init(_ context: TLSContext) throws(TLSError) {
    session = try context.makeSession(serverName: nil)
  }

  /// Takes what the client sent.
  ///
  /// - Returns: what is in it, and whether the client says that no more will come.
  package func receive(_ ciphertext: [UInt8]) throws(TLSError) -> (clear: [UInt8], isOver: Bool) {
    var result: [UInt8] = []
    if clear.isEmpty { clear = [UInt8](repeating: 0, count: 2 * Self.recordSizeBytes) }
    for start in stride(from: 0, to: ciphertext.count, by: Self.recordSizeBytes) {
      let piece = start..<min(start + Self.recordSizeBytes, ciphertext.count)
      let progress = unsafe ciphertext.withUnsafeBytes { all in
        unsafe clear.withUnsafeMutableBytes {
          unsafe session.receive(UnsafeRawBufferPointer(rebasing: all[piece]), into: $0)
        }
      }
      switch progress {
      case .failed(let error): throw error
      case .clear(let count): result += clear[..<count]
      case .ended(let count): return (result + clear[..<count], true)
      }
    }
    return (result, false)
  }

  /// Encrypts what the client is to have.
  package func send(_ bytes: [UInt8]) throws(TLSError) {
    if let failure = unsafe bytes.withUnsafeBytes({ unsafe session.encrypt($0) }) { throw failure }
  }

  /// Says goodbye.
  package func close() { session.close() }

  /// What is to be sent, which is the caller's from then on: also steps of the handshake, and the reason of a failure.
  package func takeOutput() -> [UInt8] {
    defer { session.dropOutput() }
    return unsafe Array(session.output)
  }
}
