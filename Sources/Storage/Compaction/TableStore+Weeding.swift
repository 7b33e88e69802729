internal import Encoding
internal import Platform
internal import Synchronization

// Giving space back where there is none for a merge, which keeps all its inputs until all its outputs are written. One table is
// written anew in its place, without the entries that newer ones hide. That takes a search for each entry, and room for no more
// than what is left of that table.
//
// 1. An entry goes only for a newer entry or range deletion, at or below the horizon, that is in a table: what is in memory may
//    be lost. No snapshot could see it, nor can any see an older one in its place.
// 2. Range deletions stay as they are, and so does the table's rank within level 0.

/// What share of each table's bytes was found hidden, by the tables' numbers. It holds while no newer entries count.
struct HiddenShares {
  var version = Version.zero
  var shares: [UInt64: Double] = [:]
}

extension TableStore {
  /// Nil where nobody is to go by it.
  var freeSizeBytes: UInt64? { options.leastFreeSizeBytes > 0 ? try? disk.freeSizeBytes(directory) : nil }

  /// What is left free so that any table can be weeded.
  var headroomBytes: UInt64 {
    let largest = current.levels.joined().reduce(0) { max($0, $1.metadata.sizeBytes) }
    return options.leastFreeSizeBytes + min(largest, UInt64(options.table.tableSizeBytes))
  }

  /// Where little is free, tables are small, and with them the headroom.
  var fittingTableOptions: TableOptions {
    var table = options.table
    if let free = freeSizeBytes { table.tableSizeBytes = min(table.tableSizeBytes, Int(max(2 << 20, free / 32))) }
    return table
  }

  /// An eighth is left to those who commit meanwhile.
  func hasRoom(for plan: CompactionPlan) -> Bool {
    guard plan.kind == .merge, let free = freeSizeBytes else { return true }
    return plan.inputSizeBytes + min(plan.inputSizeBytes, headroomBytes) <= free - free / 8
  }

  /// What can be done instead of a merge without room; false where nothing is worth it.
  func makeDo(
    without plan: CompactionPlan, _ places: LitterPlaces?, _ set: TableSet, _ horizon: Version
  ) throws(StorageError) -> Bool {
    guard let small = mergeWithinLevel0(set) else { return try weed(for: plan, places, set, horizon) }
    try carryOut(small, set, horizon)
    return true
  }

  /// The newest flushes, as far as they are of like size: each run of level 0 slows down reads and commits.
  private func mergeWithinLevel0(_ set: TableSet) -> CompactionPlan? {
    var plan = CompactionPlan(kind: .merge, inputs: [:], outputLevel: 0)
    var count = 0
    let flushes = Dictionary(grouping: set.levels[0].map(\.metadata), by: \.sequence)
    for (_, tables) in flushes.sorted(by: { $0.key > $1.key }) {
      let more = CompactionPlan(kind: .merge, inputs: [0: tables + (plan.inputs[0] ?? [])], outputLevel: 0)
      guard count < 2 || more.inputSizeBytes <= 3 * plan.inputSizeBytes + 1 << 20, hasRoom(for: more) else { break }
      (plan, count) = (more, count + 1)
    }
    return count >= max(2, options.compaction.level0Sublevels) ? plan : nil
  }

  /// Weeds one of the plan's tables, or of those at the places.
  private func weed(
    for plan: CompactionPlan, _ places: LitterPlaces?, _ set: TableSet, _ horizon: Version
  ) throws(StorageError) -> Bool {
    let inputs = Set(plan.inputs.values.joined().map(\.number))
    let free = Double(freeSizeBytes ?? 0)
    for (level, tables) in set.levels.enumerated().reversed() {
      for table in tables {
        let isAskedFor = places?.concern(table.metadata) == true
        guard isAskedFor || inputs.contains(table.number) else { continue }
        let hidden = try hiddenShare(of: table, set, horizon)
        guard hidden >= (isAskedFor ? 0.01 : 0.125), Double(table.metadata.sizeBytes) * (1 - hidden) < free else {
          continue
        }
        try weed(table, of: level, set, horizon)
        return true
      }
    }
    return false
  }

  private func hiddenShare(of table: Table, _ set: TableSet, _ horizon: Version) throws(StorageError) -> Double {
    let version = min(horizon, set.maximumVersion)
    let known = compaction.hiddenShares.withLock { known in
      if known.version != version { known = HiddenShares(version: version) }
      return known.shares[table.number]
    }
    if let known { return known }
    var (passed, all, hidden) = (0, 0, 0)
    var pin = BlockPin()
    try walk(table) { (cursor) throws(StorageError) in
      passed += unsafe cursor.key.count + cursor.value.count
      // A sample, in uneven steps: rows may be deleted in even ones.
      guard all == 0 || passed > all &* 7919 % 2039 else { return }
      if try set.hides(cursor, at: horizon, &pin) { hidden += passed }
      (passed, all) = (0, all + passed)
    }
    let share = Double(hidden) / Double(max(1, all))
    compaction.hiddenShares.withLock { $0.shares[table.number] = share }
    return share
  }

  private func weed(_ table: Table, of level: Int, _ set: TableSet, _ horizon: Version) throws(StorageError) {
    var edit = ManifestEdit()
    var change = CompactionStatistics()
    let output = makeOutput(deletions: table.rangeDeletions)
    do throws(StorageError) {
      var pin = BlockPin()
      try walk(table) { (cursor) throws(StorageError) in
        if try set.hides(cursor, at: horizon, &pin) {
          change.droppedEntries += 1
        } else {
          unsafe try output.add(cursor.key, cursor.version, cursor.kind, cursor.value)
        }
      }
      for var new in try output.finish() {
        new.sequence = table.metadata.sequence
        edit.added.append(ManifestEdit.Addition(level: level, table: new))
      }
    } catch {
      output.abandon()
      throw error
    }
    edit.removed = [ManifestEdit.Removal(level: level, number: table.number)]
    edit.garbageFloor = horizon
    try install(edit)
    compaction.hiddenShares.withLock { for new in edit.added { $0.shares[new.table.number] = 0 } }
    (change.readSizeBytes, change.writtenSizeBytes) = (table.metadata.sizeBytes, output.writtenSizeBytes)
    compaction.note(change)
  }

  private func walk(_ table: Table, _ body: (LevelCursor) throws(StorageError) -> Void) throws(StorageError) {
    let cursor = LevelCursor(TableRun([table]), cacheUse: .bypass)
    try cursor.seekToFirst()
    while cursor.isValid {
      if compaction.isStopping { throw .closed }
      try body(cursor)
      try cursor.next()
    }
  }
}

extension TableSet {
  fileprivate func hides(_ entry: LevelCursor, at horizon: Version, _ pin: inout BlockPin) throws(StorageError) -> Bool
  {
    guard entry.version < horizon, horizon >= readFloor else { return false }
    let found = unsafe try find(entry.key, at: horizon, floor: entry.version, &pin)
    return unsafe found.outcome != .absent && found.version > entry.version
  }
}
