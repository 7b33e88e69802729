internal import Encoding
internal import Storage
internal import Synchronization
internal import Syntax
internal import Transactions
internal import Values

/// Gives messages out. Each call is a transaction of its own, done when it returns whatever becomes of the caller's. Any thread.
package final class TopicStore: Sendable {
  private let manager: TransactionManager
  let lastSweep = Atomic<Int64>(0)
  /// What one call gives out, beside its first message.
  private static let largestBatchSizeBytes = 16 << 20

  init(_ manager: TransactionManager) { self.manager = manager }

  struct Received {
    var batch: TopicBatch
    var messages: [TopicMessage]
  }

  /// On whose behalf a consumer is changed.
  struct Caller {
    var session: UInt64
    var rights: Rights
  }

  // MARK: Transactions

  /// On behalf of an open transaction, perhaps with the right of way.
  func begin(session: UInt64 = 0, isReadOnly: Bool = false) throws(SQLError) -> Transaction {
    var options = TransactionOptions(isReadOnly: isReadOnly, session: session)
    options.givesWay = false
    options.isLocal = isReadOnly
    let manager = self.manager
    return try sqlErrors { () throws(TransactionError) in try manager.begin(options) }
  }

  static func missing(_ topic: String) -> SQLError {
    SQLError(.undefinedObject, "topic \"\(topic)\" does not exist", hint: "synod_create_topic() makes one.")
  }

  /// The topic that the caller has seen may have been dropped since, and its name be another role's.
  private func requireOwner(of topic: String, _ caller: Caller, _ transaction: Transaction) throws(SQLError) {
    guard !caller.rights.isSuperuser, let owner = try self.topic(topic, transaction)?.owner else { return }
    guard caller.rights.owns(owner) else { throw Rights.notOwner("topic", topic) }
  }

  /// Locks a consumer: there is one from the first call on, at the oldest message that is kept.
  private func lockedConsumer(
    _ topic: String, _ name: String, _ transaction: Transaction
  ) throws(SQLError) -> TopicConsumer {
    let key = TopicConsumer.key(topic, name)
    let bytes = try sqlErrors { () throws(TransactionError) in
      _ = try transaction.lock(key, .update, .wait)
      // What who had the lock before has written is to be seen.
      try transaction.beginStatement()
      return try transaction.getLatest(key)
    }
    return if let bytes { try TopicConsumer(decoding: bytes) } else { TopicConsumer() }
  }

  private func commit(_ transaction: Transaction) throws(SQLError) {
    try sqlErrors { () throws(TransactionError) in _ = try transaction.commit() }
  }

  // MARK: Receiving

  /// The next messages for a consumer, at most `count`; nil where there are none, or as many batches are out as may be.
  func receive(
    _ topic: String, _ name: String, count: Int, holding: Int64, now: Int64, for caller: Caller
  ) throws(SQLError) -> Received? {
    let transaction = try begin(session: caller.session)
    defer { transaction.rollback() }
    var consumer = try lockedConsumer(topic, name, transaction)
    try requireOwner(of: topic, caller, transaction)
    let before = consumer
    let batches = try self.batches(topic, name, transaction)
    var out = Int64(batches.count(where: { $0.until > now }))
    var isChanged = false
    var received: Received?
    for batch in batches where batch.until <= now && received == nil && out < consumer.batches {
      // Who is committing it has the lock.
      guard try take(batch, topic, name, transaction) else {
        out += 1
        continue
      }
      isChanged = true
      if batch.tries >= consumer.tries, !topic.hasSuffix(Self.deadSuffix) {
        try putAside(batch, topic, name, transaction)
        continue
      }
      received = try giveAgain(batch, &consumer, topic, name, count: count, until: now + holding, transaction)
    }
    if received == nil, out < consumer.batches {
      let messages = try read(topic, from: consumer.next, count: count, transaction)
      if let last = messages.last {
        received = try give(messages, &consumer, topic, name, tries: 1, until: now + holding, transaction)
        consumer.next = last.place.next
      }
    }
    guard isChanged || received != nil else { return nil }
    if consumer != before { try put(TopicConsumer.key(topic, name), consumer.encoded, transaction) }
    try commit(transaction)
    return received
  }

  /// Takes a batch from who had it: false if that one is committing, or has.
  private func take(
    _ batch: TopicBatch, _ topic: String, _ name: String, _ transaction: Transaction
  ) throws(SQLError) -> Bool {
    let key = TopicBatch.key(topic, name, batch.number)
    return try sqlErrors { () throws(TransactionError) in
      guard try transaction.lock(key, .update, .skipLocked) != .skipped, try transaction.getLatest(key) != nil else {
        return false
      }
      try transaction.delete(key)
      return true
    }
  }

  private func giveAgain(
    _ batch: TopicBatch, _ consumer: inout TopicConsumer, _ topic: String, _ name: String, count: Int, until: Int64,
    _ transaction: Transaction
  ) throws(SQLError) -> Received? {
    let most = batch.tries >= 2 ? 1 : count
    let messages = try read(topic, from: batch.start, to: batch.end, count: most, transaction)
    // They may be kept no more.
    guard let last = messages.last else { return nil }
    let received = try give(messages, &consumer, topic, name, tries: batch.tries + 1, until: until, transaction)
    if try !read(topic, from: last.place.next, to: batch.end, count: 1, transaction).isEmpty {
      // The rest waits for its turn, under a number that nobody has.
      try write(
        TopicBatch(number: consumer.nextBatch, start: last.place.next, end: batch.end, tries: batch.tries, until: 0),
        topic, name, transaction)
      consumer.nextBatch += 1
    }
    return received
  }

  private func give(
    _ messages: [TopicMessage], _ consumer: inout TopicConsumer, _ topic: String, _ name: String, tries: Int64,
    until: Int64, _ transaction: Transaction
  ) throws(SQLError) -> Received {
    let batch = TopicBatch(
      number: consumer.nextBatch, start: messages[0].place, end: messages[messages.count - 1].place.next, tries: tries,
      until: until)
    consumer.nextBatch += 1
    try write(batch, topic, name, transaction)
    return Received(batch: batch, messages: messages)
  }

  // MARK: What was given out

  static let deadSuffix = ".dead"

  /// Moves messages that nobody could do anything with to a topic of their own.
  private func putAside(
    _ batch: TopicBatch, _ topic: String, _ name: String, _ transaction: Transaction
  ) throws(SQLError) {
    let dead = "\(topic).\(name)\(Self.deadSuffix)"
    let messages = try read(topic, from: batch.start, to: batch.end, count: .max, transaction)
    guard let first = messages.first else { return }
    let key = Topic.key(.topic, dead)
    let known = try self.topic(topic, transaction)
    if let taken = try self.topic(dead, transaction), taken.owner != known?.owner, taken.owner != .bootstrapRole {
      throw SQLError(
        .insufficientPrivilege, "topic \"\(dead)\" belongs to another role than topic \"\(topic)\"",
        hint: "Have it dropped: messages that have run out of tries go there.")
    }
    try sqlErrors { () throws(TransactionError) in
      if let known { _ = try transaction.insert(key, known.encoded) }
      for entry in TopicEntry.encode(messages.map(\.text), sent: first.sent) {
        try transaction.putStamped(Topic.key(.messages, dead), entry)
      }
    }
  }

  /// Holds a batch for longer; 0 gives it back at once. False if it is not held under the number any more.
  func extend(
    _ topic: String, _ name: String, _ number: Int64, until: Int64, for caller: Caller
  ) throws(SQLError) -> Bool {
    let transaction = try begin(session: caller.session)
    defer { transaction.rollback() }
    try requireOwner(of: topic, caller, transaction)
    let key = TopicBatch.key(topic, name, number)
    let bytes = try sqlErrors { () throws(TransactionError) -> [UInt8]? in
      guard try transaction.lock(key, .update, .skipLocked) != .skipped else { return nil }
      return try transaction.getLatest(key)
    }
    guard let bytes else { return false }
    var batch = try TopicBatch(key: key, bytes)
    batch.until = until
    try write(batch, topic, name, transaction)
    try commit(transaction)
    return true
  }

  /// Changes a consumer; `forgetsBatches`: what was given out is not to be done any more.
  func change(
    _ topic: String, _ name: String, forgetsBatches: Bool, for caller: Caller, _ body: (inout TopicConsumer) -> Void
  ) throws(SQLError) {
    let transaction = try begin(session: caller.session)
    defer { transaction.rollback() }
    var consumer = try lockedConsumer(topic, name, transaction)
    try requireOwner(of: topic, caller, transaction)
    if forgetsBatches {
      // One that is being done is left: it may be the caller who does it.
      for batch in try batches(topic, name, transaction) { _ = try take(batch, topic, name, transaction) }
    }
    body(&consumer)
    try put(TopicConsumer.key(topic, name), consumer.encoded, transaction)
    try commit(transaction)
  }

  private func put(_ key: [UInt8], _ value: [UInt8], _ transaction: Transaction) throws(SQLError) {
    try sqlErrors { () throws(TransactionError) in try transaction.put(key, value) }
  }
  private func write(
    _ batch: TopicBatch, _ topic: String, _ name: String, _ transaction: Transaction
  ) throws(SQLError) {
    try put(TopicBatch.key(topic, name, batch.number), batch.encoded, transaction)
  }

  // MARK: Reading

  func topic(_ name: String, _ transaction: Transaction) throws(SQLError) -> Topic? {
    let bytes = try sqlErrors { () throws(TransactionError) in try transaction.get(Topic.key(.topic, name)) }
    return if let bytes { try Topic(decoding: bytes) } else { nil }
  }

  func topics(_ transaction: Transaction) throws(SQLError) -> [(name: String, topic: Topic)] {
    var topics: [(name: String, topic: Topic)] = []
    try records(Topic.topics, transaction) { (key, value) throws(SQLError) in
      topics.append((String(decoding: key.dropFirst(3), as: UTF8.self), try Topic(decoding: value)))
    }
    return topics
  }

  /// What is out, in the order of the messages.
  func batches(_ topic: String, _ name: String, _ transaction: Transaction) throws(SQLError) -> [TopicBatch] {
    var found: [TopicBatch] = []
    try records(KeyRange(prefix: TopicBatch.prefix(topic, name)), transaction) { (key, value) throws(SQLError) in
      found.append(try TopicBatch(key: key, value))
    }
    return found.sorted { $0.start < $1.start }
  }

  func records(
    _ range: KeyRange, _ transaction: Transaction, _ body: ([UInt8], [UInt8]) throws(SQLError) -> Void
  ) throws(SQLError) {
    let cursor = try sqlErrors { () throws(TransactionError) in try transaction.cursor(range, isRemembered: false) }
    defer { cursor.close() }
    while try sqlErrors({ () throws(TransactionError) in try cursor.next() }) {
      try body(unsafe Array(cursor.key), unsafe Array(cursor.value))
    }
  }

  /// The messages from one place to before another.
  func read(
    _ topic: String, from start: TopicPlace, to end: TopicPlace = TopicPlace(version: .max), count: Int,
    _ transaction: Transaction
  ) throws(SQLError) -> [TopicMessage] {
    guard count > 0 else { return [] }
    var messages: [TopicMessage] = []
    var sizeBytes = 0
    var damage: DecodingError?
    try sqlErrors { () throws(TransactionError) in
      let range = KeyRange(
        lower: Topic.key(topic, from: start), upper: KeyRange.end(ofPrefix: Topic.key(.messages, topic)))
      let cursor = try transaction.cursor(range, isRemembered: false)
      defer { cursor.close() }
      var goesOn = true
      while goesOn, try cursor.next() {
        do throws(DecodingError) {
          goesOn = unsafe try TopicEntry.forEach(cursor.key, cursor.value, from: start) { message in
            guard message.place < end, messages.isEmpty || sizeBytes + message.text.count <= Self.largestBatchSizeBytes
            else { return false }
            messages.append(message)
            sizeBytes += message.text.count
            return messages.count < count
          }
        } catch {
          damage = error
          goesOn = false
        }
      }
    }
    if let damage { throw SQLError(.dataCorrupted, "a message of topic \"\(topic)\" cannot be read: \(damage)") }
    return messages
  }
}
