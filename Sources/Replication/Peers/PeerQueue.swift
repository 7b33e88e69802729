internal import Encoding
internal import Log
internal import Paxos
internal import Platform

// What waits to be sent to one peer. A large commit may be on its way for longer than an election waits for a heartbeat. So:
//
// 1. Long records leave in pieces, and their message behind them.
// 2. While much waits, messages without records go first. All else stays in its order.
// 3. A long record that waits is not taken a second time: who misses it asks again long before it is there. Nor is it for the
//    same purpose, while the peer may still be writing it.

struct PeerQueue {
  struct Frame {
    var head: [UInt8]
    var records: [StoredRecord] = []
    /// Of the one record, where the frame is a piece.
    var part: Range<Int>?
    /// Of the long records that have left with it.
    fileprivate var chains: [Hash128] = []

    var sizeBytes: Int { head.count + (part?.count ?? records.reduce(0) { $0 + $1.header.recordSizeBytes }) }

    func append(to buffer: inout [UInt8]) {
      buffer += head
      for record in records {
        unsafe buffer += UnsafeRawBufferPointer(rebasing: record.bytes[part ?? 0..<record.header.recordSizeBytes])
      }
    }
  }

  /// Why records are sent.
  private enum Purpose: Equatable {
    case accept(Ballot), sync(Ballot), answer(Ballot)

    init?(_ message: Message) {
      switch message.content {
      case .notice(.accept(let accept)): self = .accept(accept.ballot)
      case .notice(.acceptSync(let sync)): self = .sync(sync.ballot)
      case .notice(.records(let reply)): self = .answer(reply.ballot)
      default: return nil
      }
    }
  }

  private struct LongRecord {
    let purpose: Purpose?
    let sizeBytes: Int
    /// Nil while it waits.
    var leftAt: UInt64?

    /// Half a second, and as long as 50 MB a second take.
    func isOld(at now: UInt64) -> Bool { leftAt.map { now - $0 > 500_000_000 + 20 * UInt64(sizeBytes) } ?? false }
  }

  private var longRecords: [Hash128: LongRecord] = [:]
  private let limitSizeBytes: Int
  private let takesPieces: Bool
  private var frames: [Frame] = []
  private var urgent: [Frame] = []
  private var sizeBytes = 0

  /// More than a usual message has.
  private static let longSizeBytes = 2 << 20
  private static let mostUrgent = 4096

  init(limitSizeBytes: Int, takesPieces: Bool) {
    (self.limitSizeBytes, self.takesPieces) = (limitSizeBytes, takesPieces)
  }

  var isEmpty: Bool { frames.isEmpty && urgent.isEmpty }
  var isLong: Bool { sizeBytes > Self.longSizeBytes }

  /// What does not fit is lost.
  mutating func add(frame bytes: [UInt8]) { if sizeBytes < limitSizeBytes { append(Frame(head: bytes)) } }

  mutating func add(_ message: Message, encoded head: [UInt8], _ records: [StoredRecord]) {
    let size = records.reduce(0) { $0 + $1.header.recordSizeBytes }
    guard size <= PeerFrameHeader.largestRecordsSizeBytes else { return }
    let whole = Frame(head: PeerFrameHeader.frame(.message, head: head, recordsSizeBytes: size), records: records)
    if records.isEmpty, sizeBytes > PeerFrameHeader.largestPieceSizeBytes, urgent.count < Self.mostUrgent {
      return urgent.append(whole)
    }
    guard sizeBytes < limitSizeBytes else { return }
    guard size > Self.longSizeBytes else { return append(whole) }
    guard let chains = admit(records, for: Purpose(message)) else { return }
    defer { frames[frames.count - 1].chains = chains }
    guard takesPieces else { return append(whole) }
    for record in records {
      let (end, step) = (record.header.recordSizeBytes, PeerFrameHeader.largestPieceSizeBytes)
      for start in stride(from: 0, to: end, by: step) {
        let part = start..<min(start + step, end)
        append(
          Frame(
            head: PeerFrameHeader.frame(.piece, head: [], recordsSizeBytes: part.count), records: [record], part: part))
      }
    }
    append(Frame(head: PeerFrameHeader.frame(.pieced, head: head, recordsSizeBytes: 0)))
  }

  /// Notes the long ones; nil if one of them is on its way.
  private mutating func admit(_ records: [StoredRecord], for purpose: Purpose?) -> [Hash128]? {
    let (long, now) = (records.filter { $0.header.recordSizeBytes > Self.longSizeBytes }, LinuxClock().bootNanoseconds)
    longRecords = longRecords.filter { !$0.value.isOld(at: now) }
    if long.compactMap({ longRecords[$0.chain] }).contains(where: { $0.leftAt == nil || $0.purpose == purpose }) {
      return nil
    }
    for record in long {
      longRecords[record.chain] = LongRecord(purpose: purpose, sizeBytes: record.header.recordSizeBytes)
    }
    return long.map(\.chain)
  }

  private mutating func append(_ frame: Frame) {
    frames.append(frame)
    sizeBytes += frame.sizeBytes
  }

  /// As many as leave together: a few, so that memory is bounded by the queue and not by the kernel's patience.
  mutating func take() -> [Frame] {
    guard urgent.isEmpty else { return exchange(&urgent, with: []) }
    var (count, size) = (0, 0)
    while count < frames.count, size < 64 << 10 {
      size += frames[count].sizeBytes
      for chain in frames[count].chains { longRecords[chain]?.leftAt = LinuxClock().bootNanoseconds }
      count += 1
    }
    sizeBytes -= size
    defer { frames.removeFirst(count) }
    return Array(frames[..<count])
  }
}
