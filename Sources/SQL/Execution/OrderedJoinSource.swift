internal import Syntax
internal import Values

/// A hash join whose plan counts on the order of the side that is not kept. Its rows have that order while the kept side fits
/// into memory, as is expected; where it does not, they are sorted.
final class OrderedJoinSource: RowSource {
  private let join: HashJoinSource
  private let sort: SortSource
  private var isSorting = false

  init(_ join: HashJoinSource, _ order: [SortKey], saved: [FrameSlot]) throws(SQLError) {
    self.join = join
    sort = try SortSource(join.state, join, order, saved)
    super.init(join.state)
  }

  override func open() throws(SQLError) {
    try join.open()
    isSorting = join.hasSpilled
    if isSorting { sort.beginSorting() }
  }

  override func next() throws(SQLError) -> Bool { isSorting ? try sort.next() : try join.next() }
  override func close() { sort.close() }
  override var told: [String] { join.told + (isSorting ? sort.told : []) }
}
