internal import Encoding
internal import Storage
internal import Syntax
internal import Transactions
internal import Values

// synod_send() and its kin, in a session.

/// What the functions of topics ask for. Times are in microseconds.
enum TopicCall {
  case create(keepsTime: Int64, keepsBytes: Int64)
  case drop
  /// The messages' jsonb, as text.
  case send([UInt8])
  case done(consumer: String, batch: Int64)
  case seek(consumer: String, after: Int64)
  case set(consumer: String, tries: Int64, batches: Int64)
  /// What `synod dump` has written: see TopicScript.swift.
  case restore(entry: Int64, [TopicMessage])
  case restoreConsumer(String, [[Int64]])
}

extension SQLSession {
  func topic(_ name: String, _ call: TopicCall) throws(SQLError) {
    guard let transaction else { preconditionFailure("functions are called in transactions") }
    if case .create(let time, let bytes) = call { return try create(name, time, bytes, transaction) }
    _ = try requireTopic(name)
    let store = database.topics
    switch call {
    case .create: break
    case .drop: try drop(name, transaction)
    case .send(let text): try send(text, to: name)
    case .done(let consumer, let batch): try finish(batch, of: consumer, name, transaction)
    case .seek(let consumer, let version):
      guard version >= 0 else { throw SQLError(.invalidParameterValue, "a version is not negative") }
      try store.change(name, consumer, forgetsBatches: true, for: try topicCaller()) {
        $0.next = TopicPlace(version: UInt64(version) + 1)
      }
    case .set(let consumer, let tries, let batches):
      guard tries >= 1, batches >= 1 else {
        throw SQLError(.invalidParameterValue, "a consumer has at least one try, and one batch at a time")
      }
      try store.change(name, consumer, forgetsBatches: false, for: try topicCaller()) {
        ($0.tries, $0.batches) = (tries, batches)
      }
    case .restore(let entry, let messages): try restore(messages, as: entry, name, transaction)
    case .restoreConsumer(let consumer, let state): try restore(consumer, state, name, transaction)
    }
  }

  /// A topic belongs to the role that has made it: its members send and receive.
  private func requireTopic(_ name: String) throws(SQLError) -> Topic {
    guard let transaction else { preconditionFailure("functions are called in transactions") }
    guard !isLocal else {
      throw SQLError(
        .readOnlyTransaction, "topics are the leader's",
        hint: "This session reads this node's own state: RESET synod.read_consistency, and connect again.")
    }
    guard let topic = try database.topics.topic(name, transaction) else { throw TopicStore.missing(name) }
    guard try rights().owns(topic.owner) else {
      throw SQLError(.insufficientPrivilege, "must be owner of topic \(name)")
    }
    return topic
  }

  private func topicCaller() throws(SQLError) -> TopicStore.Caller {
    TopicStore.Caller(session: id, rights: try rights())
  }

  func topics(of role: ObjectID) throws(SQLError) -> [(name: String, topic: Topic)] {
    guard let transaction else { return [] }
    return try database.topics.topics(transaction).filter { $0.topic.owner == role }
  }

  func handOverTopics(from old: ObjectID, to new: ObjectID) throws(SQLError) {
    for case (let name, var topic) in try topics(of: old) {
      topic.owner = new
      let key = Topic.key(.topic, name)
      try sqlErrors { () throws(TransactionError) in
        _ = try transaction?.lock(key, .update, .wait)
        // Not one that was dropped or replaced meanwhile.
        if try transaction?.getLatest(key) == transaction?.get(key) { try transaction?.put(key, topic.encoded) }
      }
    }
  }

  /// What a trigger tells: whoever may write to the table tells of it, if the table's owner owns the topic.
  func say(_ text: [UInt8], to name: String, for table: TableDescriptor) throws(SQLError) {
    guard let transaction else { preconditionFailure("triggers are fired in transactions") }
    guard let topic = try database.topics.topic(name, transaction) else { throw TopicStore.missing(name) }
    let catalog = try catalog()
    guard Rights(catalog.roles.first { $0.id == table.owner }, catalog).owns(topic.owner) else {
      throw SQLError(.insufficientPrivilege, "the owner of table \(table.name) must be owner of topic \(name)")
    }
    try say(text, to: name)
  }

  func requireWritable(_ what: String) throws(SQLError) {
    if transaction?.isReadOnly == true { throw readOnlyError(what) }
  }

  private func create(
    _ name: String, _ time: Int64, _ bytes: Int64, _ transaction: Transaction
  ) throws(SQLError) {
    try requireWritable("synod_create_topic()")
    guard Topic.nameSizes.contains(name.utf8.count) else {
      throw SQLError(.invalidParameterValue, "the name of a topic has 1 to 63 bytes")
    }
    guard time >= 0, bytes >= 0 else {
      throw SQLError(.invalidParameterValue, "what a topic keeps is not negative", hint: "0 stands for no limit.")
    }
    guard let role = try rights().role else { throw Rights.denied("database", database.options.name) }
    var topic = Topic(owner: role.id)
    // Where a topic's messages go that have run out of tries is its owner's.
    for dot in name.dropLast(TopicStore.deadSuffix.count).indices
    where name.hasSuffix(TopicStore.deadSuffix) && name[dot] == "." {
      guard let source = try database.topics.topic(String(name[..<dot]), transaction) else { continue }
      guard try rights().owns(source.owner) else { throw Rights.notOwner("topic", String(name[..<dot])) }
      topic.owner = source.owner
    }
    (topic.keepsTime, topic.keepsBytes) = (time, bytes)
    let isNew = try sqlErrors { () throws(TransactionError) in
      try transaction.insert(Topic.key(.topic, name), topic.encoded)
    }
    guard isNew else { throw SQLError(.duplicateObject, "topic \"\(name)\" already exists") }
  }

  private func drop(_ name: String, _ transaction: Transaction) throws(SQLError) {
    try requireWritable("synod_drop_topic()")
    try sqlErrors { () throws(TransactionError) in
      for part in [Topic.Part.messages, .count, .consumers, .batches] {
        let prefix = Topic.key(part, name)
        guard let end = KeyRange.end(ofPrefix: prefix) else { continue }
        try transaction.deleteRange(prefix, end)
      }
      try transaction.delete(Topic.key(.topic, name))
    }
  }

  private func send(_ text: [UInt8], to name: String) throws(SQLError) {
    try requireWritable("synod_send()")
    try say(text, to: name)
  }

  /// Marks a batch as done, with what the transaction does.
  private func finish(
    _ batch: Int64, of consumer: String, _ name: String, _ transaction: Transaction
  ) throws(SQLError) {
    try requireWritable("synod_done()")
    let key = TopicBatch.key(name, consumer, batch)
    let isHeld = try sqlErrors { () throws(TransactionError) in
      _ = try transaction.lock(key, .update, .wait)
      guard try transaction.getLatest(key) != nil else { return false }
      try transaction.delete(key)
      return true
    }
    guard isHeld else {
      throw SQLError(
        .fenced, "batch \(batch) of topic \"\(name)\" is not held by consumer \"\(consumer)\" any more",
        detail: "It was done before, or its time was up and it was given out again.",
        hint: "Nothing of this transaction is to be committed: whoever has the messages now does it.")
    }
  }

  func receive(
    _ name: String, _ consumer: String, count: Int64, holding: Int64, waiting: Int64
  ) throws(SQLError) -> TopicStore.Received? {
    _ = try requireTopic(name)
    try requireWritable("synod_receive()")
    guard Topic.nameSizes.contains(consumer.utf8.count) else {
      throw SQLError(.invalidParameterValue, "the name of a consumer has 1 to 63 bytes")
    }
    guard (1...10_000).contains(count) else {
      throw SQLError(.invalidParameterValue, "a batch has 1 to 10000 messages")
    }
    guard Lease.timesToLive.contains(holding) else {
      throw SQLError(.invalidParameterValue, "a batch is held from 10 milliseconds to 30 days")
    }
    let end = EvaluationContext.clock() + max(0, min(waiting, Lease.timesToLive.upperBound))
    while true {
      let now = EvaluationContext.clock()
      if let received = try database.topics.receive(
        name, consumer, count: Int(count), holding: holding, now: now, for: try topicCaller())
      {
        return received
      }
      guard now < end else { return nil }
      try sleep(microseconds: min(10_000, end - now))
    }
  }

  func extendBatch(_ name: String, _ consumer: String, _ batch: Int64, by time: Int64) throws(SQLError) -> Bool {
    _ = try requireTopic(name)
    guard (0...Lease.timesToLive.upperBound).contains(time) else {
      throw SQLError(.invalidParameterValue, "a batch is held up to 30 days")
    }
    return try database.topics.extend(
      name, consumer, batch, until: time == 0 ? 0 : EvaluationContext.clock() + time, for: try topicCaller())
  }

  func messages(_ name: String, after version: Int64) throws(SQLError) -> TopicMessages {
    guard let transaction else { preconditionFailure("functions are called in transactions") }
    _ = try requireTopic(name)
    guard version >= 0 else { throw SQLError(.invalidParameterValue, "a version is not negative") }
    return TopicMessages(database.topics, name, after: UInt64(version), transaction)
  }
}

/// The messages of a topic that are kept, for who only looks.
final class TopicMessages: SetIterator {
  private static let pieceCount = 256
  private let store: TopicStore
  private let name: String
  private let transaction: Transaction
  private var place: TopicPlace
  private var piece: ArraySlice<TopicMessage> = []

  init(_ store: TopicStore, _ name: String, after version: UInt64, _ transaction: Transaction) {
    (self.store, self.name, self.transaction) = (store, name, transaction)
    place = TopicPlace(version: version + 1)
  }

  func next(_ output: UnsafeMutablePointer<Value>, _ context: inout EvaluationContext) throws(SQLError) -> Bool {
    if piece.isEmpty {
      try ExecutionState.of(context).stop.check()
      piece = try store.read(name, from: place, count: Self.pieceCount, transaction)[...]
    }
    guard let message = piece.popFirst() else { return false }
    place = message.place.next
    unsafe output[0] = Value(Int64(bitPattern: message.place.version))
    unsafe output[1] = Value(message.sent)
    unsafe output[2] = Value(context.arena.copy(message.text))
    return true
  }
}

// MARK: Two-phase commit

extension SQLSession {
  /// Messages of a transaction that is being prepared wait with it: they get their place with COMMIT PREPARED.
  func stageMessages(_ transaction: Transaction, for identifier: String) throws(SQLError) {
    var number: UInt64 = 0
    for (topic, entry) in takeMessages() {
      var key = ByteWriter(capacity: 220)
      key.append(Topic.key(.prepared, identifier))
      key.append(bigEndian: number)
      var value = ByteWriter(capacity: entry.count + 64)
      value.append(UInt8(truncatingIfNeeded: topic.utf8.count))
      value.append(utf8: topic)
      value.append(entry)
      number += 1
      try sqlErrors { () throws(TransactionError) in try transaction.putUnshared(key.bytes, value.bytes) }
    }
  }
}

extension PreparedEnding {
  func stageMessages() throws(SQLError) {
    let range = KeyRange(prefix: [Topic.space, Topic.Part.prepared.rawValue])
    try sqlErrors { () throws(TransactionError) in
      for (_, value) in try take(range) {
        let topicCount = Int(value.first ?? 0)
        guard value.count > topicCount else { continue }
        let topic = String(decoding: value[1..<1 + topicCount], as: UTF8.self)
        try putStamped(Topic.key(.messages, topic), Array(value[(1 + topicCount)...]))
      }
    }
  }
}
