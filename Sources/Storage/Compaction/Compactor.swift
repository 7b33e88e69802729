internal import Encoding
internal import Platform
internal import Synchronization

/// What compactions did since the store was opened.
package struct CompactionStatistics: Hashable, Sendable {
  package var merges = 0
  package var moves = 0
  package var drops = 0
  package var readSizeBytes: UInt64 = 0
  package var writtenSizeBytes: UInt64 = 0
  /// Entries that went.
  package var droppedEntries: UInt64 = 0
  /// Why the last attempt failed, until one succeeds.
  package var lastError: StorageError?
}

extension TableStore {
  /// Carries out the most useful compaction; false where there is none. Compactions run one at a time.
  ///
  /// After an error nothing has changed: outputs are removed, inputs kept.
  package func compactOnce() throws(StorageError) -> Bool {
    try compaction.run { () throws(StorageError) in
      // In this order: the places come behind the flush that they need.
      let litter = compaction.litter.withLock { $0 }
      let set = current
      guard self.picker(set, options.horizon(false)).pick(clearing: litter) != nil else {
        compaction.litter.withLock { if $0 == litter { $0 = nil } }
        return false
      }
      let horizon = options.horizon(true)
      let picker = self.picker(set, horizon)
      guard let picked = picker.pick(clearing: litter) else { return false }
      let plan = try sparing(picked, set, horizon)
      if hasRoom(for: plan) {
        // Litter is not cleared by what stays in level 0.
        try carryOut((litter == nil ? picker.gathering(insteadOf: plan) : nil) ?? plan, set, horizon)
      } else if try !makeDo(without: plan, litter, set, horizon) {
        throw .disk(DiskError(.noSpace, operation: "merge tables in", path: tablesDirectory))
      }
      return true
    }
  }

  /// One compaction towards clearing these places, or a more urgent one; false when they are as clear as there is room to make them.
  func compactOnce(clearing places: LitterPlaces) throws(StorageError) -> Bool {
    try compaction.run { () throws(StorageError) in
      let set = current
      let picker = picker(set, options.horizon(true))
      guard !picker.isClear(places), let picked = picker.pick(clearing: places) else { return false }
      let plan = try sparing(picked, set, picker.horizon)
      guard hasRoom(for: plan) else { return try makeDo(without: plan, places, set, picker.horizon) }
      try carryOut(plan, set, picker.horizon)
      return true
    }
  }

  /// Merges all tables into the last level, dropping everything that no snapshot at or above the horizon sees.
  package func compactAll() throws(StorageError) {
    try compaction.run { () throws(StorageError) in
      let set = current
      let last = TableSet.levelCount - 1
      let isSettled = set.levels[..<last].allSatisfy(\.isEmpty)
      let tables = set.levels.map { $0.map(\.metadata) }
      if isSettled && tables[last].allSatisfy({ $0.garbageCount == 0 }) { return }
      let inputs = Dictionary(uniqueKeysWithValues: tables.enumerated().map { ($0.offset, $0.element) })
      try carryOut(CompactionPlan(kind: .merge, inputs: inputs, outputLevel: last), set, options.horizon(true))
    }
  }

  func picker(_ set: TableSet, _ horizon: Version) -> CompactionPicker {
    var deletions: [PlacedDeletion] = []
    for (level, tables) in set.levels.enumerated() {
      for table in tables where table.hasRangeDeletions && horizon > .zero {
        deletions += Self.deletions(of: table, level, horizon)
      }
    }
    return CompactionPicker(
      options: options.compaction, tableSizeBytes: UInt64(options.table.tableSizeBytes),
      levels: set.levels.map { $0.map(\.metadata) }, sublevelCount: set.sublevels.count, horizon: horizon,
      deletions: deletions)
  }

  /// The table's range deletions at or below the horizon; neighbours that touch are one, at the older version.
  private static func deletions(of table: Table, _ level: Int, _ horizon: Version) -> [PlacedDeletion] {
    var result: [PlacedDeletion] = []
    for index in 0..<table.rangeDeletions.count {
      let fragment = unsafe table.rangeDeletions[index]
      let version = unsafe fragment.newestVersion(atMost: horizon)
      guard version > .zero else { continue }
      let (start, end) = unsafe (Array(fragment.start), Array(fragment.end))
      if let last = result.last, last.end == start {
        result[result.count - 1].end = end
        result[result.count - 1].version = min(last.version, version)
      } else {
        result.append(
          PlacedDeletion(level: level, sequence: table.metadata.sequence, start: start, end: end, version: version))
      }
    }
    return result
  }

  // MARK: Carrying out

  func carryOut(_ plan: CompactionPlan, _ set: TableSet, _ horizon: Version) throws(StorageError) {
    var edit = ManifestEdit()
    for (level, tables) in plan.inputs.sorted(by: { $0.key < $1.key }) {
      edit.removed += tables.map { ManifestEdit.Removal(level: level, number: $0.number) }
    }
    var change = CompactionStatistics()
    switch plan.kind {
    case .drop:
      change.drops = 1
      edit.garbageFloor = horizon
    case .move:
      change.moves = 1
      edit.added = plan.inputs.values.joined().map { ManifestEdit.Addition(level: plan.outputLevel, table: $0) }
    case .merge:
      change.merges = 1
      var outputs = try merge(plan, set, horizon, &change)
      if plan.outputLevel == 0, let newest = plan.inputs[0]?.map(\.sequence).max() {
        for index in outputs.indices { outputs[index].sequence = newest }
      }
      // What is gone must be known after a restart.
      edit.garbageFloor = horizon
      edit.added = outputs.map { ManifestEdit.Addition(level: plan.outputLevel, table: $0) }
    }
    let hasProbed = plan.kind == .merge && plan.outputLevel < TableSet.levelCount - 1
    if try install(edit, probed: hasProbed ? set : nil) { compaction.note(change) }
  }

  /// Merges the plan's inputs and returns the new tables, synced but not installed.
  private func merge(
    _ plan: CompactionPlan, _ set: TableSet, _ horizon: Version, _ change: inout CompactionStatistics
  ) throws(StorageError) -> [TableMetadata] {
    let inputs = tables(of: plan, in: set)
    var builder = RangeDeletionBuilder()
    for table in inputs.joined() { builder.add(table.rangeDeletions) }
    let deletions = builder.build()
    var deeper = Array(set.levels[(plan.outputLevel + 1)...])
    if plan.outputLevel == 0 {
      // Its inputs are the newest of that level: the others lie below.
      deeper += set.levels[0].dropLast(inputs.count).map { [$0] }
    }
    let older = TableProbe(deeper.filter { !$0.isEmpty }.map(TableRun.init))
    var filter = GarbageFilter(horizon: horizon, older: older, deletions: deletions, options: options.table)
    var limits = TableOutput.Limits()
    limits.cuts = plan.cuts
    if let below = deeper.first {
      limits.below = below.map(\.metadata)
      limits.overlapSizeBytes = options.compaction.overlapTables * UInt64(options.table.tableSizeBytes)
    }
    let output = makeOutput(deletions: filter.surviving(deletions), limits: limits)
    do throws(StorageError) {
      try pour(inputs, into: output, &filter, &change)
      let tables = try output.finish()
      change.readSizeBytes = plan.inputSizeBytes
      change.writtenSizeBytes = output.writtenSizeBytes
      return tables
    } catch {
      output.abandon()
      throw error
    }
  }

  /// The open tables of the plan, as runs, newest first.
  func tables(of plan: CompactionPlan, in set: TableSet) -> [[Table]] {
    var runs: [[Table]] = []
    for (level, metadata) in plan.inputs.sorted(by: { $0.key < $1.key }) {
      let numbers = Set(metadata.map(\.number))
      let tables = set.levels[level].filter { numbers.contains($0.number) }
      precondition(tables.count == metadata.count, "a compaction's input is not in its level")
      if level == 0 { runs += tables.reversed().map { [$0] } } else { runs.append(tables) }
    }
    return runs
  }

  private func pour(
    _ inputs: [[Table]], into output: TableOutput, _ filter: inout GarbageFilter, _ change: inout CompactionStatistics
  ) throws(StorageError) {
    let cursor = MergingCursor(
      inputs.map { tables in
        let run = TableRun(tables)
        return (cursor: LevelCursor(run, cacheUse: .bypass), newestVersion: run.maximumVersion)
      })
    try cursor.seekToFirst()
    var count: UInt64 = 0
    while cursor.isValid {
      if unsafe filter.keeps(cursor.key, cursor.version, cursor.kind) {
        unsafe try output.add(cursor.key, cursor.version, cursor.kind, cursor.value)
      } else {
        change.droppedEntries += 1
      }
      try cursor.next()
      count += 1
      if count & 1023 == 0 && compaction.isStopping { throw .closed }
    }
  }

  // MARK: Status

  /// What compactions did, and why the last one failed if it did.
  package var compactionStatistics: CompactionStatistics { compaction.statistics }

  /// Bytes that compactions have yet to write: what the pacing of writes goes by. One load.
  package var compactionDebtSizeBytes: UInt64 { debtSizeBytes.load(ordering: .relaxed) }
}
