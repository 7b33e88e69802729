internal import Encoding

// A flush reaches from a sequence's state in the catalog to the newest table's rows, over everything that nobody has written
// to. Of the tables that it is merged into, those stay as they are that would come out so:
//
//   from above    ••                          •  •• •
//   the level     [ catalog … ] [ cold ] [ cold ] [ … hot ]
//   written       [••][   …   ]                   [ … ][hot]
//
// 1. A table is spared only where nothing from above lies within its bounds, neither an entry nor a range deletion.
// 2. No table that is written reaches over one that is spared (`TableOutput.Limits.cuts`).
// 3. A small table is spared only between two large ones that are, or each merge might add one.
// 4. Nor are those with garbage that can go: one range deletion may hide all the rest, and nobody writes there again.
// 5. A long stretch that level 0 leaves alone becomes a table of its own, to be spared the next time. Deeper levels are not
//    cut so: they have most of the files.

extension TableStore {
  /// The plan without the tables of its output level that it would only copy.
  func sparing(_ plan: CompactionPlan, _ set: TableSet, _ horizon: Version) throws(StorageError) -> CompactionPlan {
    var result = plan
    guard plan.kind == .merge, let below = result.inputs.removeValue(forKey: plan.outputLevel), !result.inputs.isEmpty
    else { return plan }
    let above = TableProbe(tables(of: result, in: set).map(TableRun.init))
    let least = leastSparedSizeBytes
    let numbers = Set(below.map(\.number))
    let level = set.levels[plan.outputLevel].filter { numbers.contains($0.number) }
    let untouched = level.map(\.metadata).map { table in
      table.maySpare(from: 0, horizon) && !above.mayHaveAnything(from: table.lower, through: table.upper)
    }
    func stays(_ place: Int) -> Bool {
      level.indices.contains(place) && untouched[place] && level[place].metadata.sizeBytes >= least
    }
    for (place, table) in level.enumerated() {
      let metadata = table.metadata
      if stays(place) || untouched[place] && stays(place - 1) && stays(place + 1) {
        result.cuts.append(metadata.lower)
        continue
      }
      result.inputs[plan.outputLevel, default: []].append(metadata)
      // With a margin: it may come out a little smaller.
      if plan.inputs[0] != nil { result.cuts += try Self.stretches(of: table, over: least + least / 4, beside: above) }
    }
    return result
  }

  var leastSparedSizeBytes: UInt64 { UInt64(fittingTableOptions.tableSizeBytes / 4) }

  /// Where the stretches of whole leaves begin and end that nothing from above falls into.
  private static func stretches(
    of table: Table, over sizeBytes: UInt64, beside above: TableProbe
  ) throws(StorageError) -> [[UInt8]] {
    guard table.fileSizeBytes > sizeBytes else { return [] }
    var cuts: [[UInt8]] = []
    var start = (key: table.metadata.lower, offset: UInt64(0))
    var end = start
    func close() { if end.offset > start.offset + sizeBytes { cuts += [start.key, end.key] } }
    for leaf in try table.leafEnds() where compareKeyArrays(end.key, leaf.key) < 0 {
      if above.mayHaveAnything(from: end.key, through: leaf.key) {
        close()
        start = leaf
      }
      end = leaf
    }
    close()
    return cuts
  }
}

extension TableMetadata {
  /// Whether it stays in a merge that has nothing for it.
  func maySpare(from leastSizeBytes: UInt64, _ horizon: Version) -> Bool {
    sizeBytes >= leastSizeBytes && (garbageCount == 0 || garbageVersion > horizon)
  }
}
