package import Platform
internal import Synchronization
package import Values

// How a query is computed: a tree of operators with estimates, as EXPLAIN prints it. A plain value; what runs is made of
// it by `OperatorBuilder`.
//
// Operators work on the statement's frame (see LogicalPlan). An operator that keeps rows is told which slots to save.

/// An operator with what the planner expects of it.
package struct PlanNode: Sendable {
  package var kind: PhysicalOperator
  /// Rows that come out.
  package var rows: Double
  /// Cost to the first row and to the last, in the unit of one row read in order.
  package var startup: Double
  package var cost: Double
  /// The order in which rows come, where it is known.
  package var order: [SortKey] = []
  /// Of a join's input: the join is opened time and again, and these rows are the same each time.
  var isSteady = false
  /// Of a hash join or a loop: nobody can tell whether rows of the side that is not kept were computed, if they have no partner.
  var maySpareRows = false
  /// Of a gate whose condition is tested once more: see Planner+Gates.swift.
  var opensForErrors = false
  /// Of a hash join: the order of the side that is not kept, in which it has to give its rows.
  var keptOrder: [SortKey]?
  /// Of a nested loop.
  var fanOut: FanOut?
  /// Tells the nodes of one plan apart.
  let identity: Int

  init(_ kind: PhysicalOperator, rows: Double, startup: Double = 0, cost: Double, order: [SortKey] = []) {
    self.kind = kind
    self.rows = max(rows, 0)
    self.startup = startup
    self.cost = cost
    self.order = order
    identity = PlanNode.identities.add(1, ordering: .relaxed).newValue
  }
  private static let identities = Atomic<Int>(0)
}

/// A bound of an index column: what the column is compared with.
package enum KeyBound: Sendable {
  /// column = expression
  case equal(TypedExpression)
  /// column IN (list), each a key of its own; sorted and without duplicates when it runs
  case anyOf([TypedExpression])
  /// column = ANY (array)
  case anyElement(TypedExpression)
  case isNull
}

package struct RangeBound: Sendable {
  package var expression: TypedExpression
  package var inclusive: Bool
  /// `(a, b, c) > (x, y, z)`: what the next columns are compared with. Such a bound is inclusive, and its condition a filter too.
  package var further: [TypedExpression] = []
}

/// `column symbol query`, for an index that finds rows by items.
package struct ItemCondition: Sendable {
  /// The place among the index's keys.
  package var place: Int
  package var parts: ItemClass
  /// The type of that key.
  package var column: TypeID
  package var symbol: String
  package var query: TypedExpression
  /// `column symbol ANY (query)`.
  package var isOfAny = false
}

/// `range symbol query`, which holds only of ranges that overlap or touch some others: see `SoughtRanges`.
package struct Overlap: Sendable {
  package var symbol: String
  package var query: TypedExpression
  /// `range symbol ANY (query)`.
  package var isOfAny = false

  var queryType: TypeID { isOfAny ? query.type.element ?? query.type.id : query.type.id }
}

/// Rows by their distance from a value, the nearest first.
package struct NearestOrder: Sendable {
  package var distance: TypedExpression
  /// The same, as the index takes it.
  package var item: ItemCondition
  /// What a plain column of the same index must equal. The rows that have that value may be fewer than those around.
  package var among: ItemCondition?
  /// Rather than more rows than these, the table is read.
  package var mostRows: Int
}

/// How a table is read.
package struct AccessPath: Sendable {
  /// Nil: the rows in the table's own order, which is the primary key's.
  package var index: IndexDescriptor?
  /// The key columns of `index`, or of the primary key.
  package var keyColumns: [KeyColumn] = []
  /// Conditions on the first columns.
  package var equal: [KeyBound] = []
  /// Conditions on the column after those.
  @Rare package var lower: RangeBound?
  @Rare package var upper: RangeBound?
  /// More of them: which is the narrowest shows when it runs. Their conditions stay filters.
  package var otherEnds: [(bound: RangeBound, isLower: Bool)] = []
  /// Without ends: the entries are left out whose column after the equal ones is null.
  package var skipsNulls = false
  /// In the place of all bounds; `index` is that of its first list.
  var listing: Listing?
  /// In the place of all bounds: those of each arm of an OR. They may overlap.
  var pieces: [AccessPath] = []
  @Rare package var nearest: NearestOrder?
  /// What a range among the index's keys must overlap or touch. Columns between the equal ones and it are skipped.
  @Rare package var overlapped: Overlap?
  /// The rows' `ctid`, in the place of all other conditions.
  @Rare package var identities: KeyBound?
  package var skips: Skips?
  package var reverse = false
  /// Everything that is needed is in the index's key.
  package var isIndexOnly = false
  /// At most one row: every column of a unique key is given.
  package var isPoint = false
  /// Whole primary keys, several: each is looked up, which is quicker than to seek it in every run.
  package var isKeyList = false
  /// The conditions that the bounds stand for, for EXPLAIN.
  package var conditions: [TypedExpression] = []
  /// What its first columns equal, as far as those are single values.
  var equalValues: [TypedExpression] { equal.compactMap { if case .equal(let value) = $0 { value } else { nil } } }
  /// Whether the column after the equal ones is bounded.
  var hasEnds: Bool { $lower || $upper || skipsNulls || $overlapped }
  /// Whether a part of the table or index is read.
  package var hasBounds: Bool {
    !equal.isEmpty || hasEnds || listing != nil || $identities || skips != nil || !pieces.isEmpty
  }
}

/// What a scan seeks past within its bounds: see Planner+Skips.swift.
package final class Skips: Sendable {
  /// Of the rows that pass and are equal in the first `columns` of the key, `count` are given.
  struct Firsts {
    var columns: Int
    var count: Int
    /// Those whose next column is null count apart.
    var ignoresNulls: Bool
  }

  /// The bounds of what follows the first `columns` of the key.
  let later: (columns: Int, path: AccessPath)?
  let firsts: Firsts?

  init(later: (columns: Int, path: AccessPath)?, firsts: Firsts?) {
    self.later = later
    self.firsts = firsts
  }
}

package struct ScanPlan: Sendable {
  package var scan: TableScan
  package var path: AccessPath
  /// Tested on each entry of an index, before its row is fetched.
  @Rare package var entryFilter: TypedExpression?
  /// Tested on each row.
  package var filter: TypedExpression?
  /// Places of the columns to decode, those of the filter first.
  package var filterPlaces: [Int]
  package var otherPlaces: [Int]
  /// The slots that are read once a row has passed.
  var needed: SlotSet
  /// The long columns of which nothing but the size is asked.
  var measuredPlaces: [Int] = []

  /// Its bounds, and all that it tests.
  var conditions: [TypedExpression] { path.conditions + [filter, entryFilter].flatMap { $0?.conjuncts ?? [] } }
}

package struct SystemScan: Sendable {
  package var relation: SystemRelation
  package var slots: [FrameSlot]
  package var alias: String
  /// The columns that are read.
  package var places: [Int]
  /// What columns are equal to; a filter above tests it.
  package var keys: [(place: Int, value: TypedExpression)] = []
}

package struct HashKey: Sendable {
  package var probe: TypedExpression
  package var build: TypedExpression
  package var order: ValueOrder
}

package enum AggregateStrategy: Sendable { case plain, hashed, sorted }

package indirect enum PhysicalOperator: Sendable {
  case oneRow
  /// A condition that is false: no rows.
  case empty
  case scan(ScanPlan)
  case system(SystemScan)
  case values([[TypedExpression]], slots: [FrameSlot])
  case constants(ConstantRows, slots: [FrameSlot])
  case function(FunctionScanNode)
  case filter(PlanNode, TypedExpression)
  /// All rows or none, by a condition that reads none of them.
  case gate(PlanNode, TypedExpression)
  case project(PlanNode, [(slot: FrameSlot, expression: TypedExpression)])
  case projectSet(PlanNode, FunctionScanNode)
  /// `inner` is opened again for every row of `outer`, whose slots it may read.
  case nestedLoop(JoinKind, outer: PlanNode, inner: PlanNode, condition: TypedExpression?, innerSlots: [FrameSlot])
  case hashJoin(
    JoinKind, probe: PlanNode, build: PlanNode, keys: [HashKey], condition: TypedExpression?, buildSlots: [FrameSlot],
    probeSlots: [FrameSlot])
  case mergeJoin(MergeJoinPlan, left: PlanNode, right: PlanNode)
  case materialize(PlanNode, slots: [FrameSlot], isUnderJoin: Bool = true)
  case memoize(PlanNode, MemoizePlan)
  /// Without most of the rows that repeat others in these slots.
  case thinning(PlanNode, slots: [FrameSlot])
  case aggregate(AggregateNode, PlanNode, AggregateStrategy)
  case window(WindowNode, PlanNode, saved: [FrameSlot])
  /// `saved` are kept only where the input is not in order, and too large for memory.
  case distinct(PlanNode, [TypedExpression], saved: [FrameSlot], sorted: Bool)
  case sort(PlanNode, [SortKey], saved: [FrameSlot], presorted: Int)
  /// The first `count + offset` rows of the order.
  case topN(PlanNode, [SortKey], saved: [FrameSlot], count: TypedExpression, offset: TypedExpression?)
  case limit(PlanNode, count: TypedExpression?, offset: TypedExpression?, withTies: [SortKey]?)
  case members(MembersPlan)
  case append([(plan: PlanNode, columns: [TypedExpression])], slots: [FrameSlot])
  case setOperation(SetOperationNode, PlanNode, PlanNode)
  case common(Int, slots: [FrameSlot], name: String)
  case recursive(RecursiveNode, PlanNode, PlanNode)
  case working(Int, slots: [FrameSlot])
  case lock(LockNode, PlanNode)
}

/// A subquery, planned.
package struct PlannedSubquery: Sendable {
  package var bound: BoundSubquery
  package var plan: PlanNode
  package var columns: [TypedExpression]
  /// Computed once for the statement.
  package var isConstant: Bool
  /// It has become a join, and is not run by itself.
  package var isJoined: Bool
  /// False where nothing can ask it then.
  var hasPlan = true
  /// Of IN, ANY and ALL: nobody can tell whether rows were read that no answer needs.
  var maySpareRows = false
  package var keys: Keys?
  var memoize: MemoizePlan?
  /// Those of which it reads the last round: what it keeps holds for one round only.
  var recursions: Set<Int>

  /// An EXISTS that is correlated by equalities alone, without those: see HashedExistence.
  package struct Keys: Sendable {
    package var plan: PlanNode
    package var keys: [HashKey]
    /// At which question it is read.
    package var questions: Int
  }
}

package struct PlannedCommonTable: Sendable {
  package enum Body: Sendable {
    case query(PlanNode, columns: [TypedExpression])
    case modification(PlannedModification)
  }
  package var name: String
  package var body: Body
  package var references: Int
  /// The slots of the queries around that it reads: other values there make other rows.
  package var reads: [FrameSlot] = []
  /// The recursions of which it reads the last round: each makes other rows.
  package var recursions: Set<Int> = []
  /// See `WantedRows`.
  var boundedPlaces: [Int] = []
}

package struct PlannedModification: Sendable {
  package var bound: BoundModification
  package var source: PlanNode
  /// Whether all rows must be found before the first is changed: the statement must not see its own changes.
  package var mustMaterialize: Bool
  /// What is saved of each row then.
  package var saved: [FrameSlot]
  /// Whether subqueries run between its writes: in SET, ON CONFLICT, RETURNING, and the checks of views and policies.
  package var asksMeanwhile: Bool { lateExpressions.contains(where: \.hasSubplan) }
  /// What is computed between its writes.
  var lateExpressions: [TypedExpression] {
    var late = bound.returning.map(\.expression)
    switch bound.kind {
    case .update(let update): late += update.assignments.map(\.value)
    case .insert(let insert):
      late += insert.values + (insert.conflict?.update?.assignments.map(\.value) ?? [])
      if let condition = insert.conflict?.condition { late.append(condition) }
    case .merge(let merge): late += merge.expressions
    case .delete: break
    }
    return late + bound.checks.map(\.condition) + bound.policies.map(\.condition)
  }
  /// The columns of the old row that are needed, by place (UPDATE and DELETE).
  package var rowPlaces: [Int]
  /// Whether a long row is read whole only when it is to be changed: MERGE and ON CONFLICT may find many, and change few.
  var readsRowsLate = false
}

/// A statement that reads or changes rows, planned.
package struct PlannedStatement: Sendable {
  package enum Body: Sendable {
    case query(PlanNode)
    case modification(PlannedModification)
  }
  package var body: Body
  package var columns: [OutputColumn]
  package var slotTypes: [SQLType]
  package var parameterTypes: [SQLType]
  package var subqueries: [PlannedSubquery]
  package var commonTables: [PlannedCommonTable]
  package var relations: Set<ObjectID>
  /// The greatest of the user's functions that are called.
  package var routineVolatility = Volatility.immutable
  /// Whether parameters or settings stand where their values could change the plan.
  package var dependsOnValues = false
  /// Those of them that it takes for average ones, and that may not be.
  var frequentValues: [FrequentValues] = []
  /// The tables of FOR UPDATE and its kin.
  package var tablesOfLocks: [ObjectID] = []
  /// Whether it names `xmin` or `synod_version`.
  package var readsRowVersions = false
  var hope: Hope?
}

extension PhysicalOperator {
  package var inputs: [PlanNode] {
    switch self {
    case .oneRow, .empty, .scan, .system, .values, .constants, .function, .common, .working: []
    case .filter(let input, _), .gate(let input, _), .project(let input, _), .projectSet(let input, _),
      .materialize(let input, _, _), .memoize(let input, _), .thinning(let input, _),
      .aggregate(_, let input, _), .window(_, let input, _), .distinct(let input, _, _, _), .sort(let input, _, _, _),
      .topN(let input, _, _, _, _), .limit(let input, _, _, _), .lock(_, let input):
      [input]
    case .nestedLoop(_, let outer, let inner, _, _): [outer, inner]
    case .hashJoin(_, let probe, let build, _, _, _, _): [probe, build]
    case .append(let parts, _): parts.map(\.plan)
    case .members(let members): members.parts.map(\.plan)
    case .setOperation(_, let left, let right), .recursive(_, let left, let right), .mergeJoin(_, let left, let right):
      [left, right]
    }
  }
}

extension PlanNode {
  /// Whether a table's row may come out more than once.
  var isJoined: Bool {
    switch kind {
    case .scan: false
    // A member may be read once for each arm of an OR.
    case .members(let members): members.parts.contains(where: \.plan.isJoined)
    case .filter(let input, _), .gate(let input, _), .project(let input, _): input.isJoined
    default: true
    }
  }

  /// Calls `body` with the node and all below it.
  func visit(_ body: (PlanNode) -> Void) {
    body(self)
    for input in kind.inputs { input.visit(body) }
  }
}

extension PlannedStatement {
  /// Whether a subquery could meet rows that the statement has written by then.
  var readsWhatItWrites: Bool {
    guard case .modification(let modification) = body, !subqueries.isEmpty, modification.asksMeanwhile else {
      return false
    }
    // A query of WITH is computed as it is read.
    var found = !commonTables.isEmpty || modification.bound.isTriggered
    let table = modification.bound.table
    for subquery in subqueries {
      subquery.plan.visit { node in
        guard case .scan(let plan) = node.kind else { return }
        let read = plan.scan.table
        if read.id == table.id || !read.parents.isEmpty { found = true }
      }
    }
    return found
  }

  /// Whether a table is read AS OF a version of its own.
  var readsOlderVersions: Bool {
    var found = false
    func look(_ node: PlanNode) {
      node.visit { if case .scan(let plan) = $0.kind, plan.scan.asOf != nil { found = true } }
    }
    if case .query(let node) = body { look(node) }
    for subquery in subqueries { look(subquery.plan) }
    for table in commonTables {
      if case .query(let node, _) = table.body { look(node) }
    }
    return found
  }
}
