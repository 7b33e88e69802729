import SQL
import Testing

/// The order of joins as a function of sizes.
@Suite struct JoinOrderTests {
  /// A large table with three small ones, of which the second leaves one row in a hundred.
  private func star() -> JoinOrder {
    var order = JoinOrder()
    order.relations = [
      .init(rows: 1_000_000, cost: 1_000_000, total: 1_000_000), .init(rows: 100, cost: 100, total: 100),
      .init(rows: 1, cost: 100, total: 100), .init(rows: 100, cost: 100, total: 100),
    ]
    order.classes = (1...3).map { .init([.init(0, distinct: 100), .init($0, distinct: 100)]) }
    return order
  }

  private func text(_ tree: JoinOrder.Tree) -> String {
    switch tree {
    case .relation(let index): "\(index)"
    case .join(let a, let b): "(\([text(a), text(b)].sorted().joined(separator: " ")))"
    }
  }

  @Test func whatLeavesFewRowsComesFirst() throws {
    let order = star()
    #expect(order.rows(0b0101) == 10_000)
    #expect(order.rows(0b1111) == 10_000)
    let best = try #require(order.best())
    #expect(text(best.tree).contains("(0 2)"), "\(text(best.tree))")
  }

  /// By rows alone every line has the costly one between the first and those that are cheap.
  @Test func whatTakesRowsAwayCheaplyComesBeforeWhatIsCostly() throws {
    var order = JoinOrder()
    order.relations = [1000, 1e8, 2e8, 3e8].map { .init(rows: $0, cost: $0, total: $0) }
    order.classes = (1...3).map { .init([.init(0, distinct: 1000), .init($0, distinct: 1e9)]) }
    order.lookup = { relation, _ in [nil, 1000, 30, 25][relation] }
    #expect(text(try #require(order.best()).tree) == "(((0 3) 2) 1)")
  }

  /// a = b, b = c and a = c say no more than the first two.
  @Test func conditionsThatFollowCountOnce() {
    var order = JoinOrder()
    order.relations = (0..<3).map { _ in .init(rows: 1000, cost: 1000, total: 1000) }
    order.classes = [.init((0..<3).map { .init($0, distinct: 1000) })]
    #expect(order.rows(0b111) == 1000)
  }

  /// A key of two columns finds one row, though each of its columns has few values.
  @Test func keysOfSeveralColumnsFindOneRow() {
    var order = JoinOrder()
    order.relations = [
      .init(rows: 40_000, cost: 40_000, total: 40_000, keys: [[0, 1]]),
      .init(rows: 300_000, cost: 300_000, total: 300_000),
    ]
    order.classes = [10_000, 500].map { .init([.init(0, distinct: $0), .init(1, distinct: $0)]) }
    #expect(abs(order.rows(0b11) - 300_000) < 1)
  }

  /// Sales, their returns, as many deliveries, and lines that refer to the sales.
  @Test func tablesWithTheSameKeyDoNotMultiply() {
    var order = JoinOrder()
    order.relations = [
      .init(rows: 400_000, cost: 1, total: 400_000, keys: [[0, 1]]),
      .init(rows: 500, cost: 1, total: 40_000, keys: [[1, 0]]),
      .init(rows: 400_000, cost: 1, total: 400_000, keys: [[0, 1]]), .init(rows: 800_000, cost: 1, total: 800_000),
    ]
    order.classes = [10_000, 5000].map { count in .init((0..<4).map { .init($0, distinct: count) }) }
    for (set, rows) in [(0b11, 500.0), (0b101, 400_000), (0b111, 500), (0b1101, 800_000)] {
      #expect(abs(order.rows(RelationSet(set)) - rows) < 1, "\(set)")
    }
  }

  /// The right side of an outer join comes behind what its condition reads.
  @Test func outerJoinsWait() throws {
    var order = star()
    order.relations[1].kind = .left
    order.relations[1].requires = 1 << 3
    let best = try #require(order.best())
    #expect(!text(best.tree).contains("(0 1)"), "\(text(best.tree))")
  }

  @Test func manyRelationsTakeNoLongTime() throws {
    var order = JoinOrder()
    order.relations = (0..<JoinOrder.mostRelations).map { _ in .init(rows: 10, cost: 10, total: 10) }
    order.classes = [.init(order.relations.indices.map { .init($0, distinct: 10) })]
    _ = try #require(order.best())
  }
}
