internal import Encoding
internal import Synchronization

// A session's statements outside of a block are transactions of their own, most of which only read. To make and to free the
// object would cost more than the read of a row, so the next one is the same object.

extension TransactionOptions {
  /// The level at which it reads: what is older is read as it is.
  var effectiveIsolation: IsolationLevel { asOf == nil ? isolation : .repeatableRead }
  var onlyReads: Bool { isReadOnly || asOf != nil }
}

extension Transaction {
  /// Begins again as another transaction, if this one is over and has left nothing behind: neither with others (it has not
  /// written, locked or been certified) nor in its own fields. Otherwise false, and nothing happens.
  func begins(again id: UInt64, _ options: TransactionOptions) -> Bool {
    guard state == .committed, options.session == session, hasOnlyRead else { return false }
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

  private var hasOnlyRead: Bool {
    // Without the block of memory for the first write or lock there was neither.
    guard unsafe starter == nil, version == .zero, isolation != .serializable, !isDeposed else { return false }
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
}
