internal import Encoding

// A range in pieces of about a block each, for who wants to read a few of them.
//
// It is cut wherever a block of a table or a leaf of a memtable begins, in any of them: so no piece has more than a block of each.
// The cuts are found in the indexes alone. They move with flushes and compactions.

extension Engine {
  /// The pieces of `range`, in order, whose first keys are `chosen`, and about how many there are in all. `chosen` must say
  /// the same of the same key.
  package func pieces(
    of range: KeyRange, chosen: (UnsafeRawBufferPointer) -> Bool
  ) throws(StorageError) -> (chosen: [KeyRange], count: Int) {
    let state = states.current
    var starts = unsafe range.lower.withUnsafeBytes { unsafe chosen($0) } ? [range.lower] : []
    var count = 1
    unsafe try state.forEachCut(in: range) { key in
      count += 1
      if unsafe chosen(key) { unsafe starts.append(Array(key)) }
    }
    var pieces = Set(starts).sorted { compareKeyArrays($0, $1) < 0 }.map { KeyRange(lower: $0, upper: range.upper) }
    // How many pieces begin before the cut at hand.
    var before = 0
    unsafe try state.forEachCut(in: range) { key in
      func precedes(_ bound: [UInt8]) -> Bool { unsafe bound.withUnsafeBytes { unsafe compareKeys($0, key) < 0 } }
      if before > 0, !precedes(pieces[before - 1].lower) { before = 0 }
      while before < pieces.count, precedes(pieces[before].lower) { before += 1 }
      if before > 0, pieces[before - 1].upper.map(precedes) != true { unsafe pieces[before - 1].upper = Array(key) }
    }
    // A leaf may have been split between the two looks, and a cut be gone.
    for place in pieces.indices.dropLast() {
      let next = pieces[place + 1].lower
      if pieces[place].upper.map({ compareKeyArrays($0, next) > 0 }) ?? true { pieces[place].upper = next }
    }
    return (pieces, count)
  }
}

extension ReadState {
  /// One source after another, each in order.
  fileprivate func forEachCut(in range: KeyRange, _ body: (UnsafeRawBufferPointer) -> Void) throws(StorageError) {
    unsafe try forEachOwnCut(in: range, body)
    for interval in staged.joined() {
      let prefix = interval.range.lower
      let upper = range.upper.map { prefix + $0 } ?? interval.range.upper
      unsafe try forEachOwnCut(in: KeyRange(lower: prefix + range.lower, upper: upper)) { key in
        unsafe body(UnsafeRawBufferPointer(rebasing: key.dropFirst(prefix.count)))
      }
    }
  }

  private func forEachOwnCut(in range: KeyRange, _ body: (UnsafeRawBufferPointer) -> Void) throws(StorageError) {
    let lower = OwnedBytes(range.lower)
    let upper = range.upper.map { OwnedBytes($0) }
    func take(_ key: UnsafeRawBufferPointer) -> Bool {
      if let upper, unsafe compareKeys(key, upper.bytes) >= 0 { return false }
      if unsafe compareKeys(key, lower.bytes) > 0 { unsafe body(key) }
      return true
    }
    for memtable in memtables where memtable.count > 0 {
      let cursor = MemtableCursor(memtable)
      unsafe cursor.seek(lower.bytes, .latest)
      while cursor.isValid, unsafe take(cursor.key) { cursor.leaveLeaf() }
    }
    for run in tables.runs {
      for table in run.tables[(unsafe run.firstIndex(reaching: lower.bytes))...] {
        guard unsafe try table.forEachBlockBound(from: lower.bytes, take) else { break }
      }
    }
  }
}
