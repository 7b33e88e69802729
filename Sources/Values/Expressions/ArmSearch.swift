// Long chains whose arms begin alike, as programs write them:
//
//   CASE WHEN id = 7 THEN … WHEN id = 12 THEN …          an object mapper's update of many rows
//   (shop = 1 AND id = 7) OR (shop = 1 AND id = 12) …    (shop, id) IN ((1, 7), (1, 12), …)
//   (shop <> 1 OR id <> 7) AND …                         NOT IN
//
// Before a run of such arms stands a binary search among their constants, made of branches. It jumps to the first arm that has the
// row's values, or past the run. The arms are compiled as ever, and those that are passed over would have ended with their first
// comparisons, which cannot fail: so the search changes neither a result nor an error.

internal import Syntax

/// The searches of one chain, while its arms are compiled.
struct ArmSearch {
  /// Fewer are as quickly tried in turn.
  fileprivate static let leastArms = 16
  /// Further comparisons are left to the arms.
  fileprivate static let mostKeys = 4

  /// What arms compare with constants: an operand that need not be computed.
  fileprivate struct Key: Equatable {
    let operand: UInt32
    let kind: Intrinsic.Operand
  }

  fileprivate struct Run {
    let keys: [Key]
    var arms: Range<Int>
    /// Those of one arm after the other.
    var constants: [Datum]

    func place(_ arm: Int, _ key: Int) -> Int { (arm - arms.lowerBound) * keys.count + key }
  }

  fileprivate let armCount: Int
  /// Whether an arm whose key is null is as good as passed over. Else the run is gone through.
  fileprivate let passesNulls: Bool
  /// By their first arms.
  fileprivate var runs: [Int: Run] = [:]
  /// By the arms that they lead to.
  fileprivate var jumps: [Int: [Int]] = [:]

  /// The jumps that pass over the last arm.
  var pastAll: [Int] { runs.isEmpty ? [] : jumps[armCount] ?? [] }
}

extension ExpressionCompiler {
  private typealias Test = (key: ArmSearch.Key, constant: Datum)

  /// - Parameters:
  ///   - isConjunction: the chain is an AND, whose arms begin with `<>`; those of others begin with `=`.
  ///   - asCondition: null is as false.
  mutating func search(
    among arms: some Collection<TypedExpression>, isConjunction: Bool = false, asCondition: Bool
  ) throws(SQLError) -> ArmSearch {
    var search = ArmSearch(armCount: arms.count, passesNulls: asCondition && !isConjunction)
    guard search.armCount >= ArmSearch.leastArms else { return search }
    var runs: [ArmSearch.Run] = []
    for (place, arm) in arms.enumerated() {
      let tests = try firstTests(of: arm, isConjunction ? .notEqual : .equal).prefix(ArmSearch.mostKeys)
      if runs.last?.keys != tests.map(\.key) {
        runs.append(ArmSearch.Run(keys: tests.map(\.key), arms: place..<place, constants: []))
      }
      runs[runs.count - 1].arms = runs[runs.count - 1].arms.lowerBound..<place + 1
      runs[runs.count - 1].constants += tests.map(\.constant)
    }
    for run in runs where !run.keys.isEmpty && run.arms.count >= ArmSearch.leastArms {
      search.runs[run.arms.lowerBound] = run
    }
    return search
  }

  /// To be called before each arm is compiled.
  @inline(__always)
  mutating func begin(arm: Int, of search: inout ArmSearch) {
    if !search.runs.isEmpty { land(at: arm, of: &search) }
  }

  private mutating func land(at arm: Int, of search: inout ArmSearch) {
    patch(search.jumps.removeValue(forKey: arm) ?? [])
    guard let run = search.runs[arm] else { return }
    for key in run.keys {
      let jump = emit(Instruction(op: .jumpIfNotNull, aux: Aux.negated, a: key.operand), nil)
      search.jumps[search.passesNulls ? run.arms.upperBound : arm, default: []].append(jump)
    }
    choose(among: Array(run.arms), by: 0, run, ConstantPool(run.constants), &search)
    patch(search.jumps.removeValue(forKey: arm) ?? [])
  }

  /// Searches `arms`, which ascend and agree in the keys before `key`.
  private mutating func choose(
    among arms: [Int], by key: Int, _ run: ArmSearch.Run, _ values: ConstantPool, _ search: inout ArmSearch
  ) {
    guard key < run.keys.count else {
      return search.jumps[arms[0], default: []].append(emit(Instruction(op: .jump), nil))
    }
    let (operand, kind) = (Operand(raw: run.keys[key].operand), run.keys[key].kind)
    let order = kind.order
    func compare(_ a: Int, _ b: Int) -> Int { order.compare(values[run.place(a, key)], values[run.place(b, key)]) }
    var groups: [[Int]] = []
    for arm in arms.sorted(by: { (compare($0, $1), $0) < (0, $1) }) {
      if groups.isEmpty || compare(groups[groups.count - 1][0], arm) != 0 { groups.append([]) }
      groups[groups.count - 1].append(arm)
    }
    func jump(if comparison: Intrinsic.Comparison, _ group: Int) -> Int {
      let other = constant(run.constants[run.place(groups[group][0], key)])
      return branch(if: operand, comparison, other, kind, whenTrue: true, at: nil)
    }
    func halve(_ part: Range<Int>) {
      guard part.count > 1 else {
        search.jumps[run.arms.upperBound, default: []].append(jump(if: .notEqual, part.lowerBound))
        return choose(among: groups[part.lowerBound], by: key + 1, run, values, &search)
      }
      let middle = part.lowerBound + part.count / 2
      let upper = jump(if: .greaterOrEqual, middle)
      halve(part.lowerBound..<middle)
      patch([upper])
      halve(middle..<part.upperBound)
    }
    halve(groups.indices)
  }

  // MARK: What arms begin with

  private mutating func firstTests(of arm: TypedExpression, _ sign: Intrinsic.Comparison) throws(SQLError) -> [Test] {
    var tests: [Test] = []
    switch arm.node {
    case .and(let parts) where sign == .equal, .or(let parts) where sign == .notEqual:
      for part in parts {
        guard let test = try test(part, sign) else { break }
        tests.append(test)
      }
    case .rowCompare(.equal, let left, let right) where sign == .equal:
      // All fields are computed before one is compared.
      for (a, b) in zip(left, right) {
        let order = ValueOrder(a.type.id)
        guard let kind = Intrinsic.Operand.allCases.first(where: { $0.order == order }), let test = try test(a, b, kind)
        else { return [] }
        tests.append(test)
      }
    default: if let test = try test(arm, sign) { tests.append(test) }
    }
    return tests
  }

  private mutating func test(_ part: TypedExpression, _ sign: Intrinsic.Comparison) throws(SQLError) -> Test? {
    guard case .call(let function, let sides) = part.node, sides.count == 2,
      case .compare(sign, let kind)? = function.intrinsic
    else { return nil }
    if let test = try test(sides[0], sides[1], kind) { return test }
    return try test(sides[1], sides[0], kind)
  }

  private mutating func test(
    _ key: TypedExpression, _ other: TypedExpression, _ kind: Intrinsic.Operand
  ) throws(SQLError) -> Test? {
    guard let constant = other.constantValue, !constant.isNull else { return nil }
    switch key.node {
    case .column, .parameter, .caseOperand: return (ArmSearch.Key(operand: try value(key).raw, kind: kind), constant)
    case .cast(let inner, .relabel): return try test(inner, other, kind)
    default: return nil
    }
  }
}

extension Intrinsic.Operand {
  /// By which instructions compare such operands.
  fileprivate var order: ValueOrder {
    switch self {
    case .int: ValueOrder(kind: .int)
    case .double: ValueOrder(kind: .double)
    case .text: ValueOrder(kind: .bytes)
    case .bool: ValueOrder(kind: .bool)
    case .numeric: ValueOrder(kind: .numeric)
    }
  }
}
