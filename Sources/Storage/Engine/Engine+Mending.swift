internal import Encoding
internal import Platform

// Writing a damaged table anew, with what another node has of the blocks that cannot be read.
//
//   runs above   k@9                             what is newer than the table has to say of k
//   the table    a … [ gap: ?k@7 ] … z           what can be read is copied
//   runs below          k@3
//   another node k@9 k@7 k@3                     of which 3 < version < 9 was in the gap: k@7
//
// The layout of tables differs from node to node, so no peer has the same file; but all nodes hold the same versions, but for
// garbage. For a key k of the gap let U be the oldest version that the runs above have of it, and D the newest below. Runs are
// in order of versions, so the gap held nothing but versions between D and U.
//
// 1. All that the other node keeps between D and U is written. So no version of a key is in two runs. It is asked for
//    everything that is in tables here, not only for versions as old as the gap's: a deletion that was collected here with what
//    it deleted may be all that hides what the other node still has. So may a range deletion, which is given as one of the key.
// 2. Where it does not keep D, something newer has taken its place or deleted it, and may be forgotten with it: a deletion at
//    D + 1 is written, or D would come back. Likewise for the gap's last entry, behind which the table itself may have older
//    versions of the key: the separator names it, and if the other node does not keep it, a deletion stands in its place.
// 3. It may have collected what only snapshots below its floor see: versions that were followed by another one at or below the
//    floor. Such a change of one of the gap's keys is known here, too, once everything through the floor is applied. The newest
//    one, F, is from where on snapshots read right; older ones are refused from then on (`TableSet.readFloor`).
// 4. Range deletions and the root are in memory for as long as the table is open, and are kept.
// 5. Flushes and compactions go on meanwhile. They move no version of these keys from above the table to below it without
//    taking the table along, and then there is nothing left to mend. Nor do they drop a deletion of one (`TableStore.suspect`).

extension Engine {
  /// What this node keeps of an interval, some of it if there is much; nil where it has not applied enough.
  package func answer(
    _ question: EntryQuestion, limitSizeBytes: Int = 128 << 10
  ) throws(StorageError) -> EntryAnswer? {
    guard visibleVersion >= question.newest else { return nil }
    let (holder, _) = states.acquire()
    let tables = holder.state.tables
    // Read after the state: whatever was collected in it, was collected below this.
    var answer = EntryAnswer(floor: max(snapshots.oldestAllowed, tables.readFloor))
    var sources: [(cursor: EngineSource, newestVersion: Version)] = []
    for memtable in holder.state.memtables where memtable.count > 0 && memtable.oldestVersion <= question.newest {
      sources.append((.memtable(MemtableCursor(memtable)), memtable.newestVersion))
    }
    for interval in holder.state.staged.joined() where interval.version <= question.newest {
      sources.append((.taken(TakenCursor(interval, in: holder.state, .fill)), interval.version))
    }
    for source in tables.makeCursors(maximumVersion: question.newest, cacheUse: .bypass) {
      sources.append((.level(source.cursor), source.newestVersion))
    }
    let deletions = holder.state.memtables.flatMap(\.rangeDeletions) + tables.rangeDeletions()
    var size = 0
    var isDeleted: [Version] = []
    let isWhole = try Self.walk(MergingCursor(sources), from: question.first, through: question.last) { key, entry in
      if answer.entries.last?.key != key {
        if size >= limitSizeBytes {
          answer.next = key
          return false
        }
        isDeleted = Self.versions(of: deletions, covering: key, atMost: question.newest)
      }
      guard entry.version <= question.newest else { return true }
      // Newest first, as the entries come.
      while let version = isDeleted.first, version >= entry.version {
        isDeleted.removeFirst()
        guard version > entry.version else { break }
        answer.entries.append(KeptEntry(key: key, version: version, kind: .delete, value: []))
      }
      let value = unsafe entry.kind == .put ? Array(entry.value) : []
      answer.entries.append(KeptEntry(key: key, version: entry.version, kind: entry.kind, value: value))
      size += key.count + value.count + 16
      return true
    }
    assert(isWhole == (answer.next == nil))
    return answer
  }

  /// The versions of all range deletions over a key, newest first.
  private static func versions(
    of deletions: [RangeDeletions], covering key: [UInt8], atMost newest: Version
  ) -> [Version] {
    guard !deletions.isEmpty else { return [] }
    let bytes = OwnedBytes(key)
    var found: Set<Version> = []
    for all in deletions {
      var next = newest
      while next > .zero {
        let version = unsafe all.newestVersion(covering: bytes.bytes, atMost: next)
        guard version > .zero else { break }
        found.insert(version)
        next = Version(version.rawValue - 1)
      }
    }
    return found.sorted(by: >)
  }

  /// Writes the table in the file `path` anew, if it still is one of this engine's.
  ///
  /// - Parameter ask: what another node keeps, which has its floor applied here as well; nil where nobody answers.
  /// - Returns: false where something is missing that cannot be had; then nothing has changed.
  package func mend(
    _ path: String, ask: (EntryQuestion) -> EntryAnswer?
  ) throws(StorageError) -> Bool {
    if let table = store.current.levels.joined().first(where: { $0.path == path }) { store.suspect(table) }
    while true {
      // Before the set: all of it is in there.
      let flushed = store.flushed.version
      let set = store.current
      guard let run = set.runs.firstIndex(where: { $0.tables.contains { $0.path == path } }),
        let table = set.runs[run].tables.first(where: { $0.path == path })
      else { return true }
      var filler = GapFiller(newest: flushed, above: set.runs[..<run], below: set.runs[(run + 1)...])
      let output = store.makeOutput(deletions: table.rangeDeletions)
      var readFloor = Version.zero
      let new: [TableMetadata]
      do throws(StorageError) {
        unsafe try TableSalvage(table: table).run { (key, version, kind, value) throws(StorageError) in
          unsafe try output.add(key, version, kind, value)
        } gap: { (gap) throws(StorageError) in
          let floor = try filler.fill(gap, of: table, ask, output)
          readFloor = max(readFloor, try self.newestChange(in: gap, of: table, upTo: floor))
        }
        new = try output.finish()
      } catch {
        output.abandon()
        if filler.isUnanswered { return false }
        throw error
      }
      guard try store.exchange(table, for: new, readFloor: readFloor) else { continue }
      snapshots.raise(floor: readFloor)
      return true
    }
  }

  /// The newest version at or below `floor` that changed a key of the gap, or some key of its table.
  private func newestChange(
    in gap: TableGap, of table: Table, upTo floor: Version
  ) throws(StorageError) -> Version {
    let known = table.metadata.maximumVersion
    guard floor > known else { return floor }
    var newest = known
    let range = KeyRange(lower: gap.after?.key ?? table.metadata.lower, upper: gap.last.key + [0])
    // Passes over the blocks of the table itself: they hold nothing so new.
    unsafe try forEachVersion(in: range, after: known, upTo: min(floor, visibleVersion)) { _, version in
      newest = max(newest, version)
      return true
    }
    return newest
  }

  /// Calls `body` with every entry from `first` through the last version of `last`, until it returns false; returns whether it
  /// never did.
  @discardableResult
  fileprivate static func walk<Source: InternalCursor>(
    _ cursor: MergingCursor<Source>, from first: [UInt8], through last: [UInt8],
    _ body: (_ key: [UInt8], _ entry: MergingCursor<Source>) -> Bool
  ) throws(StorageError) -> Bool {
    let lower = OwnedBytes(first)
    unsafe try cursor.seek(lower.bytes, Version(UInt64.max))
    while cursor.isValid {
      let key = unsafe Array(cursor.key)
      guard compareKeyArrays(key, last) <= 0 else { return true }
      guard body(key, cursor) else { return false }
      try cursor.next()
    }
    return true
  }
}

/// Works out what was in a gap.
private struct GapFiller {
  /// Everything through here is in tables, and nothing else.
  let newest: Version
  let above: ArraySlice<TableRun>
  let below: ArraySlice<TableRun>
  /// Nobody had what was missing.
  private(set) var isUnanswered = false

  init(newest: Version, above: ArraySlice<TableRun>, below: ArraySlice<TableRun>) {
    self.newest = newest
    self.above = above
    self.below = below
  }

  /// Adds what was in the gap to `output`. Returns the greatest floor of the answers.
  mutating func fill(
    _ gap: TableGap, of table: Table, _ ask: (EntryQuestion) -> EntryAnswer?, _ output: TableOutput
  ) throws(StorageError) -> Version {
    var floor = Version.zero
    var first = gap.after?.key ?? table.metadata.lower
    while true {
      guard let answer = ask(EntryQuestion(first: first, last: gap.last.key, newest: newest)) else {
        isUnanswered = true
        throw table.reader.damage(0, "table (no other node has what is missing)")
      }
      floor = max(floor, answer.floor)
      try add(answer, from: first, gap, output)
      guard let next = answer.next, compareKeyArrays(first, next) < 0 else { return floor }
      first = next
    }
  }

  private func add(
    _ answer: EntryAnswer, from first: [UInt8], _ gap: TableGap, _ output: TableOutput
  ) throws(StorageError) {
    let newer = try versions(above, first, gap.last.key, answer.next) { $1 }
    let older = try versions(below, first, gap.last.key, answer.next) { old, _ in old }
    let kept = Dictionary(grouping: answer.entries, by: \.key)
    // A shortened separator has version 0, and is no entry.
    let end = answer.next == nil && gap.last.version > 0 ? gap.last : nil
    var keys = Set(kept.keys).union(older.keys)
    if let end { keys.insert(end.key) }
    for key in keys.sorted(by: { compareKeyArrays($0, $1) < 0 }) {
      let upper = newer[key]?.rawValue ?? .max
      let lower = older[key]?.rawValue ?? 0
      let entries = kept[key] ?? []
      let missing = entries.filter { entry in
        let version = entry.version.rawValue
        return version > lower && version < upper && entry.version <= newest && gap.contains(key, version)
      }
      for entry in missing { try add(entry, to: output) }
      let isForgotten = lower > 0 && !entries.contains { $0.version.rawValue == lower }
      let deleted = end?.key == key ? end?.version ?? 0 : isForgotten ? lower + 1 : 0
      let isNeeded = deleted > 0 && deleted < upper && gap.contains(key, deleted)
      if isNeeded, missing.last?.version.rawValue != deleted {
        try add(KeptEntry(key: key, version: Version(deleted), kind: .delete, value: []), to: output)
      }
    }
  }

  private func add(_ entry: KeptEntry, to output: TableOutput) throws(StorageError) {
    let key = OwnedBytes(entry.key)
    let value = OwnedBytes(entry.value)
    unsafe try output.add(key.bytes, entry.version, entry.kind, value.bytes)
  }

  /// One version of each key that the runs have in `first … last`, before `end`: what `choose` makes of them, newest first.
  private func versions(
    _ runs: ArraySlice<TableRun>, _ first: [UInt8], _ last: [UInt8], _ end: [UInt8]?,
    _ choose: (Version, Version) -> Version
  ) throws(StorageError) -> [[UInt8]: Version] {
    guard !runs.isEmpty else { return [:] }
    var found: [[UInt8]: Version] = [:]
    let sources = runs.map { (cursor: LevelCursor($0, cacheUse: .bypass), newestVersion: $0.maximumVersion) }
    try Engine.walk(MergingCursor(sources), from: first, through: last) { key, entry in
      if let end, compareKeyArrays(key, end) >= 0 { return false }
      found[key] = found[key].map { choose($0, entry.version) } ?? entry.version
      return true
    }
    return found
  }
}
