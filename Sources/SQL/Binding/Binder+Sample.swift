internal import Syntax
internal import Values

// `FROM t TABLESAMPLE bernoulli (10) REPEATABLE (1)`: each row with a chance of ten in a hundred.
//
// A row is chosen by a hash of its key and the seed, so the same seed chooses the same rows for as long as they are there.
// SYSTEM chooses blocks where it can (BlockSampleSource.swift), but not with a seed: blocks change while rows stay.

extension Binder {
  func sampled(
    _ plan: LogicalPlan, _ item: RangeItem, _ sample: Syntax.TableSample, _ scope: Scope
  ) throws(SQLError) -> LogicalPlan {
    let position = place(sample.position)
    guard let key = item.row?.key else {
      throw SQLError(
        .featureNotSupported, "TABLESAMPLE clause can only be applied to tables and materialized views",
        position: position)
    }
    let method = sample.method.text
    guard method == "bernoulli" || method == "system" else {
      throw SQLError(.undefinedObject, "tablesample method \(method) does not exist", position: position)
    }
    guard sample.arguments.count == 1 else {
      throw SQLError(
        RowSampling.argumentState, "tablesample method \(method) requires 1 argument, not \(sample.arguments.count)",
        position: position)
    }
    // The tables beside it are not seen, those of the queries around are.
    let around = Scope(parent: scope.parent)
    let percent = try bind(sample.arguments[0], around, .fromFunction)
    var arguments = [
      TypedExpression.column(key, SQLType(.bytea)), try resolver.coerce(percent, to: .float4, .implicit, at: position),
    ]
    if let seed = sample.seed {
      let value = try bind(seed, around, .fromFunction)
      arguments.append(try resolver.coerce(value, to: .float8, .implicit, at: position))
    }
    let chosen =
      arguments.count == 3 ? RowSampling.repeatable : method == "system" ? RowSampling.blocks : RowSampling.rows
    return .filter(plan, TypedExpression(.call(chosen, arguments), .bool))
  }
}

enum RowSampling {
  static let argumentState = SQLState(rawValue: "2202H")

  static let rows = fresh("table_sample")
  static let blocks = fresh("block_sample")

  /// The percentage, if the condition is that of SYSTEM without a seed.
  static func blockPercent(of condition: TypedExpression) -> TypedExpression? {
    guard case .call(let function, let arguments) = condition.node, function === blocks else { return nil }
    return arguments[1]
  }

  private static func fresh(_ name: String) -> ScalarFunction {
    ScalarFunction(name, [.bytea, .float4], returns: .bool, .stable, strict: false) { (a, c) throws(SQLError) in
      Value(isChosen(a[0].bytes, try chance(a[1]), try ExecutionState.of(c).sampleSeed))
    }
  }

  static let repeatable = ScalarFunction(
    "table_sample", [.bytea, .float4, .float8], returns: .bool, .stable, strict: false
  ) { (a, _) throws(SQLError) in
    guard !a[2].isNull else {
      throw SQLError(SQLState(rawValue: "2202G"), "TABLESAMPLE REPEATABLE parameter cannot be null")
    }
    return Value(isChosen(a[0].bytes, try chance(a[1]), a[2].double.bitPattern))
  }

  static func chance(_ percent: Value) throws(SQLError) -> Double {
    guard !percent.isNull else { throw SQLError(argumentState, "TABLESAMPLE parameter cannot be null") }
    let chance = percent.double / 100
    guard chance >= 0, chance <= 1 else {
      throw SQLError(argumentState, "sample percentage must be between 0 and 100")
    }
    return chance
  }

  static func isChosen(_ key: Bytes, _ chance: Double, _ seed: UInt64) -> Bool {
    // FNV-1a, and a last round that spreads the end of the key over all bits.
    var hash: UInt64 = 0xcbf2_9ce4_8422_2325 ^ seed
    for byte in key { hash = (hash ^ UInt64(byte)) &* 0x100_0000_01b3 }
    hash = (hash ^ hash >> 30) &* 0xbf58_476d_1ce4_e5b9
    hash = (hash ^ hash >> 27) &* 0x94d0_49bb_1331_11eb
    return Double((hash ^ hash >> 31) >> 11) * 0x1p-53 < chance
  }
}
