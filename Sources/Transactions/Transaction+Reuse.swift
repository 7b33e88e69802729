internal import Encoding
internal import Synchronization

// A session's statements outside of a block are transactions of their own, most of which read or write one row. To make and to
// free the object would cost more than the read of that row, so the next one is the same object.

extension TransactionOptions {
  /// The level at which it reads: what is older is read as it is.
  var effectiveIsolation: IsolationLevel { asOf == nil ? isolation : .repeatableRead }
  var onlyReads: Bool { isReadOnly || asOf != nil }
}

extension Transaction {
  /// For who began its commit with `beginCommit`, has learnt that it succeeded, and will ask it nothing more: gives back the
  /// memory of its writes, which would else last as long as the object, and lets it begin again.
  package func retire() {
    guard state == .committed else { return }
    freeMemory()
    if stamped != nil { (stamped, metadata) = (nil, []) }
    isRetired = true
  }

  /// Begins again as another transaction, if this one is over and has left nothing behind: neither with others nor in its own
  /// fields. Otherwise false, and nothing happens.
  func begins(again id: UInt64, _ options: TransactionOptions) -> Bool {
    guard state == .committed, options.session == session, isPlain else { return false }
    // Without the block of memory for the first write or lock there was neither.
    if unsafe starter != nil || version != .zero {
      guard isRetired, hasWrittenPlainly else { return false }
      // A cursor that shows its writes has that, too.
      guard usedMemory == nil || isKnownUniquelyReferenced(&usedMemory) else { return false }
      giveBackStarter()
      gap = KeyGap()
      crowd = Crowd(manager)
      usedMemory = nil
      version = .zero
    }
    isRetired = false
    unsafe writes = WriteSet()
    unsafe footprint = Footprint()
    unsafe dependency = .zero
    mustOutlast = .zero
    isCancelled.store(false, ordering: .relaxed)
    self.id = id
    attempts = options.attempts
    self.options = options
    isolation = options.effectiveIsolation
    isReadOnly = options.onlyReads || manager.options.refusal != nil
    lockTimeoutNanoseconds = options.lockTimeoutNanoseconds
    track(forCertifier: false)
    term = manager.currentTerm
    state = .active
    return true
  }

  /// It holds nothing, has never waited, and has no state that `begins(again:)` would leave as it is.
  private var isPlain: Bool {
    guard isolation != .serializable, !isDeposed else { return false }
    guard unsafe openCursors.isEmpty, openViews == 0, unsafe view == nil, unsafe statement == nil else { return false }
    guard savepointSerial == 0, metadata.isEmpty, ownSpaces.isEmpty, stamped == nil, staged == nil, lockedReads.isEmpty
    else {
      return false
    }
    // `== nil` would copy it.
    guard case .none = conflict else { return false }
    return unsafe held.isEmpty && rangeLocks.isEmpty && claim == nil && phase == nil && safety == nil
      && pendingEntry == nil && !hasPass && certifierPlace < 0
  }

  /// The same of what only writing and locking change.
  private var hasWrittenPlainly: Bool {
    emptied.isEmpty && moves.isEmpty && lostTrackCount == 0 && rewrittenSpaces.isEmpty && part == nil
      && !staysInMemory && staleMemory == nil && ending == nil && !isPromised
  }
}
