import Encoding
import Log
import Platform
import Testing

@Suite struct RecordCompressionTests {
  /// - Parameter plain: the quarter that compresses, if any does.
  @Test(arguments: [nil, 0, 3] as [Int?])
  func aLongRecordIsCompressedWhereAPartPromisesIt(plain: Int?) {
    var random = SeededRandomness(seed: 1)
    let payload = (0..<4 << 20).map { $0 >> 20 == plain ? 0 : UInt8(random.below(256)) }
    var memory = [UInt8](repeating: 0, count: RecordBuilder.bound(payload.count))
    var builder = RecordBuilder()
    var header = RecordHeader(
      type: .transactionGroup, slot: .zero, origin: LogBallot(epoch: 1, round: 1, priority: 0, node: 1),
      firstVersion: .zero,
      transactionCount: 1, leaderTime: 0, safeVersion: .zero, chosenAtBuild: .zero,
      previousChain: payload.withUnsafeBytes { Hash128(of: $0) })
    payload.withUnsafeBytes { raw in
      memory.withUnsafeMutableBytes { _ = builder.build(&header, payload: raw, into: $0) }
    }
    #expect(header.codec == (plain == nil ? .raw : .lz4))
    #expect(memory.suffix(payload.count).elementsEqual(payload) == (plain == nil))
  }
}
