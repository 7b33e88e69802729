internal import Values

// Predicates tried on the rows that ANALYZE kept.
//
// A predicate becomes a bit for each row of the sample: then any conjunction of predicates is an AND of bits, and columns that
// go together are counted together. Only predicates over the table's own columns and constants can be tried; what depends on
// parameters, settings, subqueries or functions that are called is estimated by formulas (Planner.selectivity).

/// The sample of one scanned table, with what was tried on it.
final class SampledTable {
  /// A predicate, and the rows that satisfy it among those that it was tried on.
  private struct Trial {
    let predicate: TypedExpression
    /// Nil where the columns of the sample have answered for all rows.
    var program: (test: CompiledExpression, decoder: RowDecoder)?
    var tried = SampleRows.zero
    var holds = SampleRows.zero
    /// How many rows it has failed for, less those that it has not.
    var failures = 0

    /// Whether it says nothing of the rows, as when it needs more than a `Forecast` has.
    var isVoid: Bool { failures > 4 }
  }

  /// A row fails a predicate over a column that it lacks. Where more of them lack it, the sample says nothing.
  private static let mostCut = 0.2

  private let sample: RowSample
  /// How many of its rows are looked at.
  let count: Int
  /// Whether those were all of the table's, and few have come since.
  let isWhole: Bool
  private let table: TableDescriptor
  private let base: FrameSlot
  private let forecast: Forecast
  private let isGuarded: Bool
  private lazy var values = ValueBuffer(base + table.columns.count)
  private lazy var arena = Arena(initialBytes: 256)
  private var trials: [Trial] = []
  private var trialPlaces = ExpressionPlaces()

  /// Fewer rows say nothing of others.
  static let leastRows = 20

  /// Nil where there is no sample.
  ///
  /// - Parameters:
  ///   - most: how many rows are looked at for each predicate.
  ///   - isGuarded: policies hide rows. As in PostgreSQL, only comparisons are then estimated by them.
  init?(
    _ statistics: TableStatistics?, _ table: TableDescriptor, at base: FrameSlot, forecast: Forecast, most: Int,
    isGuarded: Bool
  ) {
    guard let statistics, !statistics.isStale, case let sample = statistics.sample, !sample.rows.isEmpty else {
      return nil
    }
    self.sample = sample
    count = min(sample.rows.count, most)
    isWhole = Double(count) >= max(statistics.rows * 0.9, statistics.counted)
    self.table = table
    self.base = base
    self.forecast = forecast
    self.isGuarded = isGuarded
  }

  /// What a sample says of a table, of which `formula` says what it can without one. Few hits are weak evidence: a value that
  /// is in the sample once may be rare, and one that is not in it is not absent.
  static func fraction(_ hits: Int, of count: Int, formula: @autoclosure () -> Double) -> Double {
    let seen = Double(hits) / Double(count)
    if hits > 2 { return seen }
    let formula = formula()
    if hits == 0 { return min(formula, 0.5 / Double(count)) }
    return formula < seen ? (formula * seen).squareRoot() : seen
  }

  /// The rows that satisfy all of the conditions that can be tried; those, and the others.
  func hits(_ conditions: [TypedExpression]) -> (rows: SampleRows, tried: [TypedExpression], rest: [TypedExpression]) {
    var tried: [TypedExpression] = []
    var rest: [TypedExpression] = []
    var open: [Int] = []
    var rows = SampleRows.zero
    for word in 0..<(count + 63) / 64 { rows[word] = ~(.max << min(64, count - word * 64)) }
    for condition in conditions {
      guard let place = trial(of: condition) else {
        rest.append(condition)
        continue
      }
      guard trials[place].program == nil else {
        open.append(place)
        continue
      }
      tried.append(condition)
      rows &= trials[place].holds
    }
    // What must be computed is so only for the rows that are left.
    for place in open {
      run(&trials[place], on: rows)
      guard !trials[place].isVoid else {
        rest.append(trials[place].predicate)
        continue
      }
      tried.append(trials[place].predicate)
      rows &= trials[place].holds
    }
    return (rows, tried, rest)
  }

  /// The part of the rows `within` some bounds that an order has before the first that may pass `filters`; 0 unless that is
  /// more than chance explains.
  func lead(before filters: [TypedExpression], within bounds: [TypedExpression], along key: SortKey) -> Double {
    let (within, _, unknown) = hits(bounds)
    guard unknown.isEmpty, within.rowCount >= Self.leastRows, canTry(key.expression),
      let ordered = column(key.expression)
    else { return 0 }
    return filters.prefix(8).reduce(0) { most, filter in
      var passing = hits([filter]).rows & within
      // The last hour's rows are in no sample. Those that come nearest stand for them.
      if passing.rowCount < 4, let (comparison, subject, other) = filter.anyComparison, !other.contains(\.isColumn),
        let isLower = comparison.isLowerBound, let nearest = column(subject)?.first(4, of: within, descending: isLower)
      {
        passing = nearest
      }
      let before = ordered.rows(before: passing, descending: key.descending) & within
      let part = Double(before.rowCount) / Double(within.rowCount + 1)
      let chance = (0..<passing.rowCount).reduce(1.0) { chance, _ in max(chance * (1 - part), 1e-9) }
      return chance < 0.002 ? max(most, part) : most
    }
  }

  /// The place of the predicate's trial; nil if it cannot be tried.
  private func trial(of predicate: TypedExpression) -> Int? {
    let print = ExpressionPlaces.Fingerprint(predicate)
    if let known = trialPlaces.first(for: print, where: { trials[$0].predicate.isSame(as: predicate) }) { return known }
    guard canTry(predicate) else { return nil }
    if let rows = byColumn(predicate) ?? byWords(predicate) {
      trials.append(Trial(predicate: predicate, holds: rows))
    } else {
      guard let test = try? CompiledExpression(ForecastValue.keeping(in: predicate), asCondition: true) else {
        return nil
      }
      let decoder = RowDecoder(table.layout, columns: predicate.columnsUsed.map { $0 - base }.sorted())
      trials.append(Trial(predicate: predicate, program: (test, decoder), tried: failing(predicate)))
    }
    trialPlaces.add(trials.count - 1, for: print)
    return trials.count - 1
  }

  private func run(_ trial: inout Trial, on rows: SampleRows) {
    let untried = rows & ~trial.tried
    guard untried != .zero, let (test, decoder) = trial.program else { return }
    let (values, arena, isNullTest) = (values, arena, trial.predicate.isNullTestOfColumn)
    var context = forecast.makeContext(arena)
    trial.tried |= untried
    let holds = SampleRows(first: count) { row in
      guard untried.has(row), !trial.isVoid else { return false }
      arena.reset()
      return Bytes.with(sample.rows[row]) { bytes in
        guard unsafe (try? decoder.decodeUncut(bytes, into: values.base + base)).map({ $0 || isNullTest }) == true
        else { return false }
        // An error means that the statement may fail; until then it is a row like others that do not match.
        let holds = try? test.holds(values.frame, &context)
        trial.failures += holds == nil ? 1 : -1
        return holds == true
      }
    }
    trial.holds |= holds
  }

  /// The rows that satisfy a search in words that are computed, or an OR with one; nil for any other predicate.
  private func byWords(_ predicate: TypedExpression) -> SampleRows? {
    guard predicate.contains(\.findsWords) else { return nil }
    switch predicate.node {
    case .or(let arms): return arms.reduce(.zero) { $0 | hits([$1]).rows }
    case .and(let parts): return hits(parts).rows
    case .not(let part), .isTruth(let part, .isTrue, true): return ~hits([part]).rows
    default: break
    }
    guard case .call(let function, var operands) = predicate.node, operands.count == 2,
      let place = operands.firstIndex(where: { $0.type.id == .tsvector }), !operands[1 - place].contains(\.isColumn)
    else { return nil }
    let subject = operands[place]
    (operands[place], operands[1 - place]) = (.column(0, subject.type), ForecastValue.keeping(in: operands[1 - place]))
    guard let test = try? CompiledExpression(TypedExpression(.call(function, operands), .bool), asCondition: true)
    else { return nil }
    let call = subject.shifted(by: -base)
    let vectors = sample.columns.words(call, count: count) { computed(call) }
    var context = forecast.makeContext(arena)
    return SampleRows(first: count) { row in
      arena.reset()
      values[0] = vectors[row].value(in: arena)
      return (try? test.holds(values.frame, &context)) == true
    }
  }

  /// For each row; null where it fails, or is much longer than a row of a sample.
  private func computed(_ expression: TypedExpression) -> [Datum] {
    forecast.map(expression, over: sample.rows.prefix(count), of: table) { value in
      !value.isNull && value.bytes.count < 2 * AbridgedRow.leastSizeBytes ? Datum(value) : .null
    }.map { $0 ?? .null }
  }

  /// Rows for which a pattern need not be tried, since they do not begin as it does.
  private func failing(_ predicate: TypedExpression) -> SampleRows {
    guard case .call(let function, let operands) = predicate.node, let test = TextBeginning(function),
      case .bytes(let pattern)? = operands[1].constantValue, case let prefix = test.bytes(pattern), !prefix.isEmpty,
      let rows = column(operands[0])?.rows(mayBeginWith: prefix)
    else { return .zero }
    return ~rows
  }

  /// The rows that satisfy a comparison of a column with constants; nil for any other predicate.
  private func byColumn(_ predicate: TypedExpression) -> SampleRows? {
    if let (comparison, subject, other) = predicate.comparison {
      guard let value = value(other, like: subject) else { return nil }
      return column(subject)?.rows(comparison, value)
    }
    switch predicate.node {
    case .column: return column(predicate)?.rows(.equal, Value(true))
    // What is cut from a row is not null.
    case .isNull(let subject, let negated) where !sample.hasAbridged && !subject.type.id.isComposite:
      return column(subject).map { negated ? $0.present : ~$0.present }
    case .or(let arms) where arms.count <= 16:
      let each = arms.compactMap(byColumn)
      return each.count == arms.count ? each.reduce(.zero, |) : nil
    case .and(let parts) where parts.count <= 16:
      let each = parts.compactMap(byColumn)
      return each.count == parts.count ? each.reduce(~.zero, &) : nil
    case .not(let subject): return column(subject)?.rows(.equal, Value(false))
    case .inList(let subject, let list, let function, false) where list.count <= 256:
      guard function.comparison(subject.type.id, subject.type.id) == .equal else { return nil }
      let values = list.compactMap { value($0, like: subject) }
      return values.count == list.count ? column(subject)?.rows(among: values) : nil
    case .quantified(let subject, let array, let function, false) where array.elementCount ?? .max <= 256:
      guard let element = array.type.element, function.comparison(subject.type.id, element) == .equal,
        ValueOrder(element) == ValueOrder(subject.type.id), let list = array.constantValue?.value(in: arena),
        !list.isNull, let values = try? ArrayView(list.bytes).values
      else { return nil }
      return column(subject)?.rows(among: values.filter { !$0.isNull })
    default: return nil
    }
  }

  /// Of what is the same for all rows, like `now() - interval '1 day'`, and neither null nor an error.
  private func value(_ constant: TypedExpression, like subject: TypedExpression) -> Value? {
    guard ValueOrder(constant.type.id) == ValueOrder(subject.type.id) else { return nil }
    if let datum = constant.constantValue { return datum.isNull ? nil : datum.value(in: arena) }
    guard subject.withoutRelabel.isColumn, !constant.contains(\.isColumn), let datum = forecast.value(constant) else {
      return nil
    }
    return datum.isNull ? nil : datum.value(in: arena)
  }

  /// Nil of what is no column of the table.
  func rows(withValuesIn subject: TypedExpression) -> SampleRows? { canTry(subject) ? column(subject)?.present : nil }

  func column(_ subject: TypedExpression) -> SampleColumn? {
    guard let slot = subject.withoutRelabel.columnSlot, let order = ValueOrder(subject.type.id),
      order == ValueOrder(table.columns[slot - base].type.id)
    else { return nil }
    return sample.columns.column(slot - base, of: table, order, sample.rows)
  }

  /// Whether a condition bounds a column that rises or falls with `key`.
  func goesAlong(_ condition: TypedExpression, _ key: TypedExpression) -> Bool {
    guard let (comparison, subject, _) = condition.anyComparison, comparison != .notEqual, canTry(subject),
      let slot = subject.columnSlot, let keySlot = key.columnSlot
    else { return false }
    return sample.columns.trend(slot - base, along: keySlot - base, of: table, sample.rows) != 0
  }

  func canTry(_ predicate: TypedExpression) -> Bool {
    predicate.contains(\.isColumn) && !(isGuarded && predicate.mayTellOfRows) && !predicate.readsSettings
      && !predicate.contains { part in
        guard case .column(let slot) = part.node else { return !part.isForeseeableStep }
        return !table.columns.indices.contains(slot - base)
          || sample.cut(slot - base, of: table).fraction > Self.mostCut && !predicate.isNullTestOfColumn
      }
  }
}

extension TypedExpression {
  /// Whether it does more with a row than to compare it. What it is compared with may be computed in any way.
  fileprivate var mayTellOfRows: Bool {
    contains { !$0.isLeakproofStep && $0.anyComparison == nil && $0.contains(\.isColumn) }
  }
}
