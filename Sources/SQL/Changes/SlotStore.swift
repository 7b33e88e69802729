package import Encoding
package import Platform
internal import Storage
package import Synchronization
package import Syntax
internal import Transactions

// The slots of the database, and what is kept for them on this node.
//
//   kept from = the hindmost of: slots, sessions that read changes, and, among several nodes, where this one looked last
//
// 1. A slot that another node has made is found within a second. Whatever was committed since the look before is kept until
//    then, so that nothing behind the new slot can be gone.
// 2. A slot is made in two commits: the first has every node keep what follows, the second says that it begins there.
// 3. Each change of a slot is a transaction of its own, done when the call returns, whatever becomes of the caller's.

package final class SlotStore: Sendable {
  private struct State {
    var slots: [ReplicationSlot] = []
    /// Who reads changes without a slot, or is making one.
    var readers: [UInt64: Version] = [:]
    var nextReader: UInt64 = 0
    /// Which slots are being read, and by which session.
    var active: [String: UInt64] = [:]
    var looked = Version.zero
    var isWatching = false
  }
  private let state = Mutex(State())
  private let looking = Mutex<Void>(())
  let following = Mutex<[UInt64: Follower]>([:])
  private let watcher = RepeatingThread()
  private let manager: TransactionManager
  private let isAmongNodes: Bool
  /// How much of the log slots may keep.
  package let limitSizeBytes = Atomic<UInt64>(.max)
  private static let pauseNanoseconds: UInt64 = 1_000_000_000

  /// Told what an operator should know.
  package let warn = Hook<@Sendable (String) -> Void>()

  init(_ manager: TransactionManager) {
    self.manager = manager
    isAmongNodes = manager.isAmongNodes
  }

  /// Looks for slots, and keeps what they need from here on.
  func start() { look() }

  package func close() { watcher.stop() }

  // MARK: What is kept

  /// Reads the slots that this node has.
  private func look() {
    looking.withLock { _ in
      let seen = manager.visibleVersion
      // Where they cannot be read now, what is kept stays as it is.
      guard let slots = try? readAll() else { return }
      let begins = state.withLock { state in
        (state.slots, state.looked) = (slots, seen)
        settle(&state)
        defer { if isAmongNodes || !slots.isEmpty { state.isWatching = true } }
        return !state.isWatching && (isAmongNodes || !slots.isEmpty)
      }
      if begins {
        watcher.start("synod-slots") { [weak self] in
          guard let self else { return nil }
          look()
          endThoseThatHoldTooMuch()
          return Self.pauseNanoseconds
        }
      }
    }
  }

  private func settle(_ state: inout State) {
    var versions = state.slots.filter { !$0.isLost }.map(\.confirmed) + state.readers.values
    if isAmongNodes { versions.append(state.looked) }
    manager.keepChanges(after: versions.min())
  }

  /// Keeps what follows `version`, for somebody without a slot, until `release`.
  func keep(after version: Version) -> UInt64 {
    state.withLock { state in
      state.nextReader += 1
      state.readers[state.nextReader] = version
      settle(&state)
      return state.nextReader
    }
  }

  /// The same somebody needs less, or nothing more (nil).
  func move(_ reader: UInt64, to version: Version?) {
    state.withLock { state in
      state.readers[reader] = version
      settle(&state)
    }
  }

  /// How much of the log is there for slots alone.
  package var keptSizeBytes: UInt64 { manager.keptLogSizeBytes }

  /// A forgotten slot must not fill the disk: the hindmost is given up.
  private func endThoseThatHoldTooMuch() {
    let hindmost = state.withLock { $0.slots.filter { !$0.isLost }.min { $0.confirmed < $1.confirmed } }
    let limit = limitSizeBytes.load(ordering: .relaxed)
    guard let hindmost, manager.leads else { return }
    let size = manager.keptLogSizeBytes
    guard size > limit else { return }
    let isGone = try? change(hindmost.name) { $0?.isLost = true }
    guard isGone != nil else { return }
    warn.function?(
      "replication slot \"\(hindmost.name)\" is given up: it kept \(size >> 20) MB of the log, and --max-slot-wal-keep-size "
        + "allows \(limit >> 20) MB. Drop it, and begin anew with a copy of the tables.")
  }

  // MARK: Slots

  private func begin(isReadOnly: Bool) throws(SQLError) -> Transaction {
    var options = TransactionOptions(isReadOnly: isReadOnly)
    options.givesWay = false
    options.isLocal = isReadOnly
    let manager = self.manager
    return try sqlErrors { () throws(TransactionError) in try manager.begin(options) }
  }

  private func readAll() throws(SQLError) -> [ReplicationSlot] {
    let transaction = try begin(isReadOnly: true)
    defer { transaction.rollback() }
    var slots: [ReplicationSlot] = []
    var problem: DecodingError?
    try sqlErrors { () throws(TransactionError) in
      _ = try transaction.snapshot
      let cursor = try transaction.cursor(ReplicationSlot.keys, isRemembered: false)
      defer { cursor.close() }
      while try cursor.next() {
        do throws(DecodingError) { slots.append(unsafe try ReplicationSlot(cursor.key, cursor.value)) } catch {
          problem = error
        }
      }
    }
    if let problem { throw SQLError(.dataCorrupted, "a replication slot cannot be read: \(problem)") }
    return slots
  }

  package func all() throws(SQLError) -> [(slot: ReplicationSlot, activeIn: UInt64?)] {
    let slots = try readAll()
    return state.withLock { state in slots.map { ($0, state.active[$0.name]) } }
  }

  package func slot(_ name: String) throws(SQLError) -> ReplicationSlot {
    guard let slot = try readAll().first(where: { $0.name == name }) else { throw Self.missing(name) }
    return slot
  }

  private static func missing(_ name: String) -> SQLError {
    SQLError(.undefinedObject, "replication slot \"\(name)\" does not exist")
  }

  /// Makes a slot that begins with what is committed after the call.
  package func create(_ name: String, _ plugin: ChangePlugin, now: Int64) throws(SQLError) -> ReplicationSlot {
    try ReplicationSlot.check(name)
    let reader = keep(after: manager.visibleVersion)
    defer { move(reader, to: nil) }
    var slot = ReplicationSlot(name: name, plugin: plugin, confirmed: manager.visibleVersion, made: now)
    let transaction = try begin(isReadOnly: false)
    defer { transaction.rollback() }
    let version = try sqlErrors { () throws(TransactionError) in
      try transaction.insert(ReplicationSlot.key(name), slot.encoded) ? try transaction.commit() : nil
    }
    guard let version else {
      throw SQLError(.duplicateObject, "replication slot \"\(name)\" already exists")
    }
    slot.confirmed = version
    _ = try change(name) { $0?.confirmed = version }
    return slot
  }

  package func drop(_ name: String) throws(SQLError) {
    if let session = state.withLock({ $0.active[name] }) { throw Self.isActive(name, session) }
    guard try change(name, { $0 = nil }) else { throw Self.missing(name) }
  }

  /// Everything through `version` was received. Never goes back.
  package func confirm(_ name: String, through version: Version) throws(SQLError) {
    _ = try change(name) { if let slot = $0, slot.confirmed < version { $0?.confirmed = version } }
  }

  /// Changes what is stored; false where there is no such slot.
  private func change(_ name: String, _ body: (inout ReplicationSlot?) -> Void) throws(SQLError) -> Bool {
    let transaction = try begin(isReadOnly: false)
    defer { transaction.rollback() }
    let key = ReplicationSlot.key(name)
    let bytes = try sqlErrors { () throws(TransactionError) in
      _ = try transaction.lock(key, .update, .wait)
      return try transaction.getLatest(key)
    }
    guard let bytes else { return false }
    let old: ReplicationSlot
    do throws(DecodingError) { old = try ReplicationSlot(key: key, bytes) } catch {
      throw SQLError(.dataCorrupted, "replication slot \"\(name)\" cannot be read: \(error)")
    }
    var new: ReplicationSlot? = old
    body(&new)
    guard new != old else { return true }
    let final = new
    try sqlErrors { () throws(TransactionError) in
      if let final { try transaction.put(key, final.encoded) } else { try transaction.delete(key) }
      try transaction.commit()
    }
    look()
    return true
  }

  // MARK: Who reads them

  private static func isActive(_ name: String, _ session: UInt64) -> SQLError {
    SQLError(SQLState(rawValue: "55006"), "replication slot \"\(name)\" is active for PID \(session)")
  }

  /// One session at a time reads a slot, until `leave`.
  package func enter(_ name: String, session: UInt64) throws(SQLError) -> ReplicationSlot {
    // Before it is read: whoever has just left may have confirmed more.
    let other = state.withLock { state in
      defer { if state.active[name] == nil { state.active[name] = session } }
      return state.active[name]
    }
    if let other { throw Self.isActive(name, other) }
    do throws(SQLError) {
      let slot = try slot(name)
      guard !slot.isLost else {
        throw SQLError(
          .objectNotInState, "can no longer get changes from replication slot \"\(name)\"",
          detail: "This slot has been invalidated because it exceeded the maximum reserved size.",
          hint: "Drop it, and begin anew with a copy of the tables.")
      }
      return slot
    } catch {
      leave(name)
      throw error
    }
  }

  package func leave(_ name: String) { state.withLock { $0.active[name] = nil } }
}

extension ReplicationSlot {
  init(key: [UInt8], _ value: [UInt8]) throws(DecodingError) {
    let slot: Result<ReplicationSlot, DecodingError> = unsafe key.withUnsafeBytes { key in
      unsafe value.withUnsafeBytes { value in
        Result { () throws(DecodingError) in unsafe try ReplicationSlot(key, value) }
      }
    }
    self = try slot.get()
  }
}
