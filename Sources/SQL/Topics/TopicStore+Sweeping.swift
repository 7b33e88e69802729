internal import Encoding
internal import Platform
internal import Storage
internal import Synchronization
internal import Syntax
internal import Transactions

// Deletes messages that are too old, or too many: after a commit that sent some, on the node that leads, once a minute, or sooner while more is due. Whole
// entries go, the oldest first, whoever has not received them yet.

extension TopicStore {
  private static let interval: Int64 = 60 * 1_000_000
  private static let shortInterval: Int64 = 100_000
  private static let limit = 20_000

  func sweep(now: Int64) {
    let before = lastSweep.load(ordering: .relaxed)
    guard now - before > Self.interval,
      lastSweep.compareExchange(expected: before, desired: now, ordering: .relaxed).exchanged, before != 0
    else { return }
    // What cannot be swept now is swept next time.
    if (try? sweepAll(now: now)) == true {
      lastSweep.store(now - Self.interval + Self.shortInterval, ordering: .relaxed)
    }
  }

  /// Returns whether more is due.
  func sweepAll(now: Int64) throws(SQLError) -> Bool {
    let reading = try begin(isReadOnly: true)
    defer { reading.rollback() }
    var isMoreDue = false
    for (name, topic) in try topics(reading) where topic.keepsTime > 0 || topic.keepsBytes > 0 {
      if try sweep(name, topic, now: now) { isMoreDue = true }
    }
    return isMoreDue
  }

  private func sweep(_ name: String, _ topic: Topic, now: Int64) throws(SQLError) -> Bool {
    let transaction = try begin()
    defer { transaction.rollback() }
    let key = Topic.key(.count, name)
    let old = try sqlErrors { () throws(TransactionError) in
      _ = try transaction.lock(key, .update, .wait)
      try transaction.beginStatement()
      return try transaction.getLatest(key)
    }
    let counted = try old.map { (bytes) throws(SQLError) in try TopicRecord.decode(bytes, 2) } ?? [0, 0]
    var (through, size) = (UInt64(bitPattern: counted[0]), counted[1])
    let hasUncounted = try forEachEntry(name, from: TopicPlace(version: through + 1), transaction) {
      place, sizeBytes, _ in
      through = place.version
      size += sizeBytes
      return true
    }
    let oldest = topic.keepsTime > 0 ? now - topic.keepsTime : .min
    var last: TopicPlace?
    let hasOlder = try forEachEntry(name, from: TopicPlace(version: 0), transaction) { place, sizeBytes, sent in
      guard sent < oldest || (topic.keepsBytes > 0 && size > topic.keepsBytes) else { return false }
      last = place
      size -= sizeBytes
      return true
    }
    let new = TopicRecord.encode([Int64(bitPattern: through), size])
    guard new != old else { return false }
    try sqlErrors { () throws(TransactionError) in
      if let last { try transaction.deleteRange(Topic.key(.messages, name), Topic.key(name, from: last) + [0]) }
      try transaction.put(key, new)
      _ = try transaction.commit(durable: false)
    }
    return hasUncounted || hasOlder
  }

  /// Calls `body` with the place, the size and the time of entries until it returns false; with at most so many that others
  /// do not wait long, and returns whether it were as many.
  private func forEachEntry(
    _ name: String, from start: TopicPlace, _ transaction: Transaction, _ body: (TopicPlace, Int64, Int64) -> Bool
  ) throws(SQLError) -> Bool {
    try sqlErrors { () throws(TransactionError) in
      let range = KeyRange(
        lower: Topic.key(name, from: start), upper: KeyRange.end(ofPrefix: Topic.key(.messages, name)))
      let cursor = try transaction.cursor(range, isRemembered: false)
      defer { cursor.close() }
      var count = 0
      while count < Self.limit, try cursor.next() {
        count += 1
        let size = unsafe cursor.key.count + cursor.value.count
        guard unsafe body(TopicEntry.place(cursor.key), Int64(size), TopicEntry.sent(cursor.value)) else {
          return false
        }
      }
      return count == Self.limit
    }
  }
}
