internal import CSynod

/// The connections of a loop whose answers wait to leave together (`StreamConnection.answer`).
///
/// A send wakes its receiver, who on the same busy machine takes the processor as soon as the system call returns, and fills
/// its caches, for one answer. One call for a round's answers spares those switches.
///
/// 1. It is the loop's: touched by the turner, between handlers. Then a connection that is not checked out is the turner's, too.
/// 2. The bytes stay with their connection, whose next turn begins by sending what is left of them. So whatever is unusual
///    (a full socket, a broken one, a turn that comes first) goes the way of all other bytes.
@safe
struct AnswerBatch: ~Copyable {
  private static var capacity: Int { Int(synod_send_ring_capacity) }

  private let delayNanoseconds: UInt64
  private let ring: OpaquePointer?
  private let sends: UnsafeMutablePointer<synod_ring_send>
  private var connections: [StreamConnection] = []
  private var dueTime: UInt64 = 0

  /// - Parameter delayNanoseconds: see `EventLoopGroup.Options.answerDelayNanoseconds`.
  init(delayNanoseconds: UInt64) {
    self.delayNanoseconds = delayNanoseconds
    unsafe ring = delayNanoseconds > 0 ? synod_send_ring_create() : nil
    unsafe sends = .allocate(capacity: Self.capacity)
  }

  deinit {
    if let ring = unsafe ring { unsafe synod_send_ring_destroy(ring) }
    unsafe sends.deallocate()
  }

  /// False where the system cannot send them together: nothing is withheld then.
  var isUsable: Bool { unsafe ring != nil }
  var isEmpty: Bool { connections.isEmpty }
  /// Whether they are to leave though the round goes on.
  var isDue: Bool { connections.count >= Self.capacity || synod_boot_nanoseconds() >= dueTime }

  mutating func add(_ connection: StreamConnection) {
    if connections.isEmpty { dueTime = synod_boot_nanoseconds() &+ delayNanoseconds }
    connection.isInBatch = true
    connections.append(connection)
  }

  /// - Returns: the connections that have something left, and so need a turn.
  mutating func send() -> [StreamConnection] {
    defer { connections.removeAll(keepingCapacity: true) }
    connections.removeAll { connection in
      connection.isInBatch = false
      return connection.isCheckedOut || connection.withheld.isEmpty
    }
    if connections.isEmpty { return [] }
    precondition(connections.count <= Self.capacity, "a full batch leaves before the next handler")
    for (place, connection) in connections.enumerated() {
      let bytes = unsafe connection.withheld.bytes
      unsafe sends[place] = synod_ring_send(
        bytes: bytes.baseAddress, count: UInt32(bytes.count), descriptor: connection.descriptor, sent: 0)
    }
    unsafe synod_send_ring_send(ring, sends, UInt32(connections.count))
    var unfinished: [StreamConnection] = []
    for (place, connection) in connections.enumerated() {
      connection.withheld.consume(Int(unsafe sends[place].sent))
      if !connection.withheld.isEmpty { unfinished.append(connection) }
    }
    return unfinished
  }
}
