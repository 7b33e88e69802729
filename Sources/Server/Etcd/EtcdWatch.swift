internal import Platform
internal import Synchronization

/// Somebody who wants to hear of a range of keys.
final class EtcdWatch: Sendable {
  let id: Int64
  let range: EtcdRange
  /// `NOPUT`, `NODELETE`.
  let filters: Set<String>
  let wantsPrevious: Bool
  private let wantsProgress: Bool
  private let beginsNow: Bool
  private let position: Atomic<Int64>
  private let hasEnded = Atomic(false)
  /// `number`, made once.
  let numberInProtobuf: [UInt8]
  /// When it was last told anything, if it `wantsProgress`.
  private let lastWord = Atomic(LinuxClock().bootNanoseconds)
  private let node: EtcdNode
  let watcher: EtcdWatcher
  let login: ConsoleLogins.Login
  /// The revision at which its role was found to have the rights.
  let admission = Atomic(Int64.max)

  /// - Parameter request: a `watchCreation`.
  init(_ request: EtcdMessage, id: Int64, _ node: EtcdNode, for watcher: EtcdWatcher, as login: ConsoleLogins.Login)
    throws(EtcdError)
  {
    (self.id, self.login) = (id, login)
    numberInProtobuf = Self.number(id).protobuf
    self.node = node
    range = try EtcdRange(request)
    filters = request.choices("filters")
    wantsPrevious = request.bool("prev_kv")
    wantsProgress = request.bool("progress_notify")
    let start = request.integer("start_revision")
    beginsNow = start <= 0
    position = Atomic(beginsNow ? 0 : start - 1)
    self.watcher = watcher
  }

  /// What its answers have beside what all are told.
  var number: EtcdMessage { Self.number(id) }
  private static func number(_ id: Int64) -> EtcdMessage { EtcdMessage(.watchResponse, [("watch_id", .integer(id))]) }

  var after: Int64 { position.load(ordering: .relaxed) }

  /// Those of the schema `etcd` from which it hears.
  var tables: [String] { wantsPrevious ? ["event", "kv"] : ["event"] }

  var isOver: Bool { hasEnded.load(ordering: .relaxed) }

  /// It takes no more events.
  func end() { hasEnded.store(true, ordering: .relaxed) }

  /// Says that it is there. Who named no revision hears what comes after this one.
  func begin(at revision: Int64) {
    admission.store(revision, ordering: .relaxed)
    if beginsNow { position.store(revision, ordering: .relaxed) }
    tell(revision, [("created", .bool(true))])
  }

  func tell(_ revision: Int64, _ fields: [(String, EtcdMessage.Value?)]) {
    tell(EtcdPrepared(EtcdMessage(.watchResponse, [("header", node.header(revision))] + fields).protobuf))
  }

  private func tell(_ told: EtcdPrepared) {
    if wantsProgress { lastWord.store(LinuxClock().bootNanoseconds, ordering: .relaxed) }
    watcher.tell(told, of: self)
  }

  /// After a minute of silence, says up to where there was nothing to tell, if that is wanted: one may go on from there.
  func rest(at revision: Int64, _ now: UInt64) {
    if wantsProgress, revision >= after, now &- lastWord.load(ordering: .relaxed) >= 60_000_000_000 {
      tell(revision, [])
    }
  }

  /// Tells what it has not heard of the news. False: not now, since its client is congested.
  ///
  /// - Parameter isInRange: all of it is known to be of its keys.
  func take(_ news: EtcdNews, isInRange: Bool = false) -> Bool {
    let after = after
    guard news.revisions.upperBound > after, !isOver else { return true }
    guard !watcher.stream.isCongested else { return false }
    position.store(news.revisions.upperBound, ordering: .relaxed)
    if !wantsPrevious, after < news.revisions.lowerBound, isInRange && filters.isEmpty || news.events.allSatisfy(wants)
    {
      tell(news.told)
    } else if case let events = news.events.filter({ $0.revision > after && wants($0) }), !events.isEmpty {
      tell(news.answer(events.map { wantsPrevious ? $0.toldWithPrevious ?? $0.told : $0.told }))
    }
    return true
  }

  private func wants(_ event: EtcdEvent) -> Bool {
    range.contains(event.key) && (filters.isEmpty || !filters.contains(event.isDeletion ? "NODELETE" : "NOPUT"))
  }

  /// Tells that it is over, since its role has lost the rights.
  func deny() {
    tell(after, [("canceled", .bool(true)), ("cancel_reason", .text(EtcdError.watchDenied.message))])
    if watcher.form == .json { watcher.stream.end() }
  }

  /// Tells that it is over, since what follows its place is gone.
  func cancel(compacted revision: Int64) {
    tell(
      revision,
      [
        ("canceled", .bool(true)), ("compact_revision", .integer(revision)),
        ("cancel_reason", .text(EtcdError.compacted.message)),
      ])
  }
}
