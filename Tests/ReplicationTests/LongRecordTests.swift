import Dispatch
import Encoding
import Log
import Paxos
import Platform
import Replication
import Synchronization
import Testing

/// Long records between two peers, over real sockets.
@Suite struct LongRecordTests {
  private final class Receiver: PeerReceiver {
    let messages = Mutex<[[Hash128]]>([])
    let hasOne = DispatchSemaphore(value: 0)

    func receive(_ message: Message, records: [StoredRecord], isFollowed: Bool) {
      messages.withLock { $0.append(records.map { Hash128(of: $0.bytes) }) }
      hasOne.signal()
    }
    func endTurn() {}
    func receive(_ transfer: TransferMessage) {}
  }

  private func network(_ node: UInt64, takesPieces: Bool = true, join: [String] = []) throws -> PeerNetwork {
    var options = PeerNetwork.Options(listen: try SocketAddress(literal: "127.0.0.1", port: 0))
    (options.join, options.silenceNanoseconds) = (join, 600_000_000_000)
    var hello = PeerHello(members: Members(node: NodeID(node)))
    hello.takesPieces = takesPieces
    let network = try PeerNetwork(options, hello: hello, log: { _ in })
    let address = "\(try network.listen())"
    network.changeHello { $0.peerAddress = address }
    network.start()
    return network
  }

  private func record(words: Int) throws -> StoredRecord {
    var (random, builder) = (SeededRandomness(seed: UInt64(words)), RecordBuilder())
    var header = RecordHeader(
      type: .transactionGroup, slot: Slot(1), origin: .zero, firstVersion: Version(1), transactionCount: 1,
      leaderTime: 0, safeVersion: .zero,
      chosenAtBuild: .zero, previousChain: .zero)
    let room = UnsafeMutableRawBufferPointer.allocate(byteCount: RecordBuilder.bound(8 * words), alignment: 16)
    defer { room.deallocate() }
    _ = (0..<words).map { _ in random.next() }.withUnsafeBytes { builder.build(&header, payload: $0, into: room) }
    return try StoredRecord(copying: UnsafeRawBufferPointer(rebasing: room[..<header.recordSizeBytes]))
  }

  @Test(arguments: [true, false])
  func theyComeOnceAndHoldUpNoMessageWithoutRecords(takesPieces: Bool) throws {
    let (receiver, far) = (Receiver(), try network(2, takesPieces: takesPieces))
    defer { far.stop() }
    far.attach(receiver)
    let near = try network(1, join: [far.hello.peerAddress])
    defer { near.stop() }
    let accept = Accept(ballot: .zero, previous: ChainPoint(slot: 0, chain: .zero), chosen: 0)
    let message = Message(
      cluster: near.hello.members.cluster, from: NodeID(1), to: NodeID(2), epoch: 1, content: .notice(.accept(accept)))
    let (long, short, probe) = (try record(words: 1_000_003), try record(words: 5), try record(words: 4))
    // What is sent before the link is there is lost.
    repeat {
      near.send(message, records: [probe])
      near.flush()
    } while receiver.hasOne.wait(timeout: .now() + 0.1) == .timedOut
    for records in [[short, long, short], [long], [short], []] { near.send(message, records: records) }
    near.flush()
    let wanted = [[], [short, long, short], [short]].map { $0.map { Hash128(of: $0.bytes) } }
    var came: [[Hash128]] { receiver.messages.withLock { $0 }.filter { $0 != [Hash128(of: probe.bytes)] } }
    while came.count < 3 { try #require(receiver.hasOne.wait(timeout: .now() + 600) == .success) }
    #expect(came == wanted)
  }
}
