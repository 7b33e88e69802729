internal import Storage
internal import Syntax
internal import Transactions
internal import Values

/// The rows that are named by their `ctid`, in the table's order.
final class IdentitySource: TableSource {
  private let values: [CompiledExpression]
  private let isArray: Bool
  private var keys: [[UInt8]] = []
  private var position = 0

  init(_ state: ExecutionState, _ plan: ScanPlan, _ bound: KeyBound, transaction: Transaction) throws(SQLError) {
    switch bound {
    case .equal(let value): (values, isArray) = (try compile([value]), false)
    case .anyOf(let list): (values, isArray) = (try compile(list), false)
    case .anyElement(let array): (values, isArray) = (try compile([array]), true)
    case .isNull: (values, isArray) = ([], false)
    }
    try super.init(state, plan, transaction: transaction)
  }

  override func open() throws(SQLError) {
    try begin()
    var found: Set<[UInt8]> = []
    for expression in values {
      let value = unsafe try expression.value(frame, &context)
      guard !value.isNull else { continue }
      for identity in isArray ? try ArrayView(value.bytes).values : [value] where !identity.isNull {
        try tick()
        if let key = RowIdentity.key(of: identity.bytes, in: plan.scan.table) { found.insert(key) }
      }
    }
    keys = found.sorted { $0.lexicographicallyPrecedes($1) }
    position = 0
  }

  override func next() throws(SQLError) -> Bool {
    while position < keys.count {
      arena.reset()
      let key = arena.copy(keys[position])
      position += 1
      try tick()
      if try fetch(key) { return true }
    }
    return false
  }

  override func close() { keys = [] }
}
