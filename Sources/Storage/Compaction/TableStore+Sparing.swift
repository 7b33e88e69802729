internal import Encoding

// A flush reaches from a sequence's state in the catalog to the newest table's rows, over everything that nobody has written
// to. Of the tables that it is merged into, those stay as they are that would come out so:
//
//   from above    ••                          •  •• •
//   the level     [ catalog … ] [ cold ] [ cold ] [ … hot ]
//   written       [ catalog … ]                   [ … hot ]
//
// 1. A table is spared only where nothing from above lies within its bounds, neither an entry nor a range deletion.
// 2. No table that is written reaches over one that is spared (`TableOutput.Limits.gaps`).
// 3. Small tables are not spared, or each merge might add one.
// 4. Nor are those with garbage that can go: one range deletion may hide all the rest, and nobody writes there again.

extension TableStore {
  /// The plan without the tables of its output level that it would only copy.
  func sparing(_ plan: CompactionPlan, _ set: TableSet, _ horizon: Version) throws(StorageError) -> CompactionPlan {
    var above = plan
    guard plan.kind == .merge, let below = above.inputs.removeValue(forKey: plan.outputLevel), !above.inputs.isEmpty
    else { return plan }
    let runs = tables(of: above, in: set)
    let cursors = runs.map { LevelCursor(TableRun($0), cacheUse: .bypass) }
    let leastSizeBytes = UInt64(fittingTableOptions.tableSizeBytes / 4)
    var (merged, spared): ([TableMetadata], [TableMetadata]) = ([], [])
    for table in below {
      let hasGarbage = table.garbageCount > 0 && table.garbageVersion <= horizon
      if table.sizeBytes >= leastSizeBytes, !hasGarbage, try !Self.reach(table, runs, cursors) {
        spared.append(table)
      } else {
        merged.append(table)
      }
    }
    above.inputs[plan.outputLevel] = merged.isEmpty ? nil : merged
    above.spared = spared
    return above
  }

  /// Whether anything of the runs lies within the table's bounds, or at its end.
  private static func reach(
    _ table: TableMetadata, _ runs: [[Table]], _ cursors: [LevelCursor]
  ) throws(StorageError) -> Bool {
    let (lower, upper) = (OwnedBytes(table.lower), OwnedBytes(table.upper))
    defer { withExtendedLifetime((lower, upper)) {} }
    for other in runs.joined()
    where unsafe other.rangeDeletions.concerns(from: lower.bytes, through: upper.bytes, at: .latest) {
      return true
    }
    for cursor in cursors {
      unsafe try cursor.seek(lower.bytes, .latest)
      if unsafe cursor.isValid && compareKeys(cursor.key, upper.bytes) <= 0 { return true }
    }
    return false
  }
}
