internal import Encoding
internal import Syntax
internal import Transactions
internal import Values

// LISTEN, UNLISTEN and NOTIFY: all three take effect when their transaction commits; and so do messages to topics
// (Topics/Topic.swift), which are kept here until then.

/// What a session listens to, and what its open transaction wants said and heard. Sessions that do neither have none.
final class SessionNotifications {
  enum Wish {
    case listen(String)
    case unlisten(String)
    case unlistenAll
  }
  /// A place in the transaction to go back to.
  struct Mark {
    fileprivate var texts = 0
    fileprivate var wishes = 0
    fileprivate var messages = 0
  }

  /// What is listened to, each with a greater number than those before it.
  fileprivate var channels: [String: Int] = [:]
  private var listenings = 0
  fileprivate var listener: NotificationListener?
  fileprivate var texts: [NotificationText] = []
  /// The same, to be said once each; but for the first, which mostly is the only one.
  private var known: Set<NotificationText> = []
  private var sizeBytes = 0
  fileprivate var wishes: [Wish] = []
  /// To topics, in their order: jsonb, as text.
  fileprivate var messages: [(topic: String, text: [UInt8])] = []
  /// Whether the transaction that commits has sent any.
  fileprivate var hasSent = false
  /// What was visible before the transaction committed: who begins to listen hears what came after it.
  fileprivate var beginning = Version.zero
  /// What another session, which goes on for this one, does not hear.
  fileprivate var replayed = Version.zero

  var hasWork: Bool { !texts.isEmpty || !wishes.isEmpty || !messages.isEmpty }
  /// Whether any of it is lost with the session.
  var hasOwnWork: Bool { !texts.isEmpty || !wishes.isEmpty }
  var mark: Mark { Mark(texts: texts.count, wishes: wishes.count, messages: messages.count) }

  fileprivate func say(_ text: NotificationText) throws(SQLError) {
    guard texts.first.map({ $0 != text && known.insert(text).inserted }) ?? true else { return }
    do { try take(text.sizeBytes, "notifications") } catch {
      known.remove(text)
      throw error
    }
    texts.append(text)
  }

  fileprivate func send(_ text: [UInt8], to topic: String) throws(SQLError) {
    try take(text.count + 8, "messages")
    messages.append((topic, text))
  }

  private func take(_ count: Int, _ what: String) throws(SQLError) {
    guard sizeBytes + count <= NotificationStore.largestTransactionSizeBytes else {
      throw SQLError(
        .programLimit, "too many \(what) in one transaction",
        detail: "They may have \(NotificationStore.largestTransactionSizeBytes >> 20) MB together.")
    }
    sizeBytes += count
  }

  func goBack(to mark: Mark) {
    wishes.removeLast(max(0, wishes.count - mark.wishes))
    // Many are dropped without hashing each; the room for a few stays for the next transaction.
    if mark.texts == 0, known.count > 8 { known = [] }
    while texts.count > mark.texts {
      let text = texts.removeLast()
      if !known.isEmpty { known.remove(text) }
      sizeBytes -= text.sizeBytes
    }
    while messages.count > mark.messages { sizeBytes -= messages.removeLast().text.count + 8 }
  }

  /// Changes the channels, and tells how.
  fileprivate func grant(_ wishes: [Wish]) -> (new: [String], left: [String]) {
    var before: [String: Bool] = [:]
    func set(_ name: String, isHeard: Bool) {
      if before[name] == nil { before[name] = channels[name] != nil }
      listenings += 1
      channels[name] = isHeard ? channels[name] ?? listenings : nil
    }
    for wish in wishes {
      switch wish {
      case .listen(let name): set(name, isHeard: true)
      case .unlisten(let name): set(name, isHeard: false)
      case .unlistenAll: for name in Array(channels.keys) { set(name, isHeard: false) }
      }
    }
    let changed = before.filter { $1 != (channels[$0] != nil) }
    return (changed.compactMap { $1 ? nil : $0 }, changed.compactMap { $1 ? $0 : nil })
  }
}

extension SQLSession {
  /// What the open transaction has asked for so far.
  var notificationMark: SessionNotifications.Mark { notifications?.mark ?? SessionNotifications.Mark() }

  private func makeNotifications() -> SessionNotifications {
    if let notifications { return notifications }
    let made = SessionNotifications()
    notifications = made
    return made
  }

  func wish(_ wish: SessionNotifications.Wish) {
    if case .listen = wish { return makeNotifications().wishes.append(wish) }
    notifications?.wishes.append(wish)
  }

  /// NOTIFY, and pg_notify().
  func notify(_ channel: String, _ payload: String) throws(SQLError) {
    guard !isLocal else {
      throw SQLError(
        .readOnlyTransaction, "cannot execute NOTIFY during recovery",
        hint: "Say it in a session that the leader runs: this one reads this node's own state.")
    }
    guard database.manager.options.refusal == nil else { throw readOnlyError("NOTIFY") }
    guard !channel.isEmpty else { throw SQLError(.invalidParameterValue, "channel name cannot be empty") }
    guard channel.utf8.count <= NotificationStore.largestChannelSizeBytes else {
      throw SQLError(.invalidParameterValue, "channel name too long")
    }
    guard payload.utf8.count <= NotificationStore.largestPayloadSizeBytes else {
      throw SQLError(.invalidParameterValue, "payload string too long")
    }
    if channel == "etcd" { try require(anyOf: .insert, onEtcd: "event") }
    try makeNotifications().say(NotificationText(channel: channel, payload: payload))
  }

  /// What is to be told to a topic when the transaction commits.
  func say(_ text: [UInt8], to topic: String) throws(SQLError) { try makeNotifications().send(text, to: topic) }

  /// The entries that the transaction's messages make; then it has none.
  func takeMessages() -> [(topic: String, entry: [UInt8])] {
    guard let notifications, !notifications.messages.isEmpty else { return [] }
    var topics: [String] = []
    // By bytes: to a String two spellings of ä are one.
    var texts: [[UInt8]: [[UInt8]]] = [:]
    for (topic, text) in notifications.messages {
      let name = Array(topic.utf8)
      if texts[name] == nil { topics.append(topic) }
      texts[name, default: []].append(text)
    }
    var mark = notifications.mark
    mark.messages = 0
    notifications.goBack(to: mark)
    return topics.flatMap { topic in
      TopicEntry.encode(texts[Array(topic.utf8)] ?? [], sent: statementStart).map { (topic, $0) }
    }
  }

  var listeningChannels: [String] { notifications?.channels.sorted { $0.value < $1.value }.map(\.key) ?? [] }
  var notificationHub: NotificationHub { database.notifications }

  // MARK: The transaction's end

  /// Writes what the commit that follows is to say.
  func stageNotifications(_ transaction: Transaction) throws(SQLError) {
    guard let notifications, notifications.hasWork else { return }
    notifications.beginning = database.manager.visibleVersion
    let values = NotificationStore.encode(
      notifications.texts, time: statementStart, process: UInt32(truncatingIfNeeded: id))
    try sqlErrors { () throws(TransactionError) in
      for value in values { try transaction.putStamped(NotificationStore.prefix, value) }
    }
    let messages = takeMessages()
    if messages.isEmpty { return }
    try sqlErrors { () throws(TransactionError) in
      for (topic, entry) in messages { try transaction.putStamped(Topic.key(.messages, topic), entry) }
    }
    notifications.hasSent = true
  }

  /// The transaction is committed: what it asked for is done, and what it has said itself is there before its answer.
  func settleNotifications() {
    if notifications?.hasSent == true {
      notifications?.hasSent = false
      database.topics.sweep(now: statementStart)
    }
    guard let notifications, notifications.hasWork else { return }
    if !notifications.wishes.isEmpty { grant(notifications.wishes, after: notifications.beginning) }
    if !notifications.texts.isEmpty {
      // A lease may have been given back, for which somebody waits.
      if notifications.texts.contains(where: { $0.channel == LeaseStore.channel }) { database.leases.clock.tell() }
      if !notifications.channels.isEmpty { database.notifications.catchUp() }
      database.notificationSweeper.sweep(now: statementStart)
    }
    forgetNotifications()
  }

  /// The transaction is over.
  func forgetNotifications() { notifications?.goBack(to: SessionNotifications.Mark()) }

  private func grant(_ wishes: [SessionNotifications.Wish], after version: Version) {
    let notifications = makeNotifications()
    let (new, left) = notifications.grant(wishes)
    if let listener = notifications.listener, !left.isEmpty { database.notifications.ignore(listener, left) }
    if notifications.channels.isEmpty { notifications.listener = nil }
    guard !new.isEmpty else { return }
    let listener = notifications.listener ?? NotificationListener(wake: onNotification ?? {})
    notifications.listener = listener
    database.notifications.listen(listener, new, after: version)
  }

  /// UNLISTEN * at once.
  package func stopListening() {
    guard let notifications else { return }
    if let listener = notifications.listener { database.notifications.ignore(listener) }
    self.notifications = nil
  }

  // MARK: For whoever drives the session

  /// Whether the session listens to anything.
  package var isListening: Bool { notifications?.listener != nil }

  /// Whether so much waits that nothing more is kept.
  package var takesNoMoreNotifications: Bool { notifications?.listener?.isOverrun ?? false }

  /// What was said since the last call on what the session listens to: to be told between its transactions. Nil where it was too
  /// much (`NotificationListener.limitSizeBytes`), and nothing more is kept.
  package func takeNotifications() -> [SQLNotification]? {
    guard let notifications, let listener = notifications.listener else { return [] }
    guard let said = listener.take() else { return nil }
    return said.filter { notifications.channels[$0.channel] != nil }
  }

  // MARK: Going on elsewhere

  /// The statement that has a new session listen as this one does; nil where this one does not. What was not yet told to
  /// anybody here, the new session hears; the rest is `takeLastNotifications`.
  func replayOfListening() -> String? {
    guard isListening, let notifications, !notifications.channels.isEmpty else { return nil }
    notifications.replayed = database.notifications.told
    let names = listeningChannels.map { $0.utf8.map { String($0, radix: 16) }.joined(separator: " ") }
    return
      "SELECT pg_catalog.synod_recall_listening('\(names.joined(separator: ","))', \(notifications.replayed.rawValue))"
  }

  /// What this session is still to tell, once another goes on for it.
  package func takeLastNotifications() -> [SQLNotification] {
    let last = notifications?.replayed ?? .zero
    return (takeNotifications() ?? []).filter { $0.version <= last }
  }

  /// synod_recall_listening(): listens from an older version on, at once.
  func recallListening(_ names: String, after version: Int64) {
    let names = names.split(separator: ",").map { name in
      String(decoding: name.split(separator: " ").compactMap { UInt8($0, radix: 16) }, as: UTF8.self)
    }
    grant(names.map { .listen($0) }, after: Version(UInt64(clamping: version)))
  }
}
