import Platform

/// Random indexes, conditions and orders for a table `t`.
struct ClauseMaker {
  static let columns = ["id", "a", "b", "n", "s", "f"]
  var random: SeededRandomness

  mutating func one<T>(_ choices: [T]) -> T { choices[random.below(choices.count)] }
  mutating func some(_ count: Int) -> [String] { Array(Self.columns.shuffled(using: &random).prefix(count)) }

  mutating func value(_ column: String, isStored: Bool = false) -> String {
    if random.below(12) == 0, !isStored || column != "n" {
      return "NULL::" + (["s": "text", "f": "bool"][column] ?? "int")
    }
    switch column {
    case "s": return one(["''", "'a'", "'ab'", "'b'", "'c'"])
    case "f": return one(["true", "false"])
    case "id": return "\(random.below(150))"
    // Beyond what a smallint holds.
    default: return !isStored && random.below(16) == 0 ? one(["70000", "-70000"]) : "\(random.below(6))"
    }
  }
  mutating func values(_ columns: [String]) -> String {
    "(" + columns.map { value($0) }.joined(separator: ", ") + ")"
  }

  mutating func index() -> String {
    let (columns, usual) = (some(1 + random.below(3)), one(["", " DESC"]))
    let keys = columns.map { $0 + one([usual, usual, usual, usual, "", " NULLS FIRST"]) }.joined(separator: ", ")
    let predicate = one(["", "", "", "a = 1", "f", "NOT f", "b > 2", "s IN ('a', 'b')", "a < 3 OR s = 'c'"])
    let unique = columns.contains("id") ? one(["", "UNIQUE"]) : ""
    return "CREATE \(unique) INDEX ON t (\(keys))" + (predicate.isEmpty ? "" : " WHERE " + predicate)
  }

  mutating func condition() -> String {
    let (column, columns) = (one(Self.columns), some(2 + random.below(2)))
    let row = "(\(columns.joined(separator: ", ")))"
    let sign = one(["<", ">", "<=", ">="])
    switch random.below(12) {
    case 0, 1: return "\(column) \(one(["=", "=", sign])) \(value(column))"
    case 2: return one(["f", "NOT f", "\(column) IS NULL", "a = 1", "b > 2", "b >= 2", "b >= 3", "s = 'a'"])
    case 3, 4: return "\(row) \(one([sign, sign, "="])) \(values(columns))"
    case 5: return "\(values(columns)) \(sign) \(row)"
    case 6: return "\(row) IN (\((0...random.below(12)).map { _ in values(columns) }.joined(separator: ", ")))"
    case 7: return "\(column) IN \(values([column, column, column]))"
    case 8:
      return "(" + (0...random.below(11)).map { _ in "\(column) = \(value(column))" }.joined(separator: " OR ") + ")"
    case 9: return "\(column) \(sign) \(one(["ANY", "ALL"])) (ARRAY[\(value(column)), \(value(column))])"
    case 10:
      let items = (0..<9).map { _ in "(SELECT \(value(column)))" }.joined(separator: ", ")
      return "\(column) \(one(["IN", "NOT IN"])) (\(items))"
    default:
      let (first, end) = (columns[0], value(columns[0]))
      return "(\(first) \(sign) \(end) OR \(first) = \(end) AND \(columns[1]) \(sign) \(value(columns[1])))"
    }
  }
  mutating func conditions() -> String {
    (["true"] + (0..<random.below(4)).map { _ in condition() }).joined(separator: " AND ")
  }

  /// One that tells all rows apart.
  mutating func order() -> String {
    var columns = some(random.below(4))
    if !columns.contains("id") { columns.insert("id", at: one([0, columns.count, columns.count])) }
    let usual = one(["", " DESC"])
    return columns.map { $0 + one([usual, usual, usual, usual, usual, "", " DESC NULLS LAST"]) }.joined(
      separator: ", ")
  }
  mutating func limit() -> String { one(["", "LIMIT 1", "LIMIT 5", "LIMIT 9 OFFSET 3", "LIMIT 5 OFFSET 101"]) }

  mutating func range() -> String {
    if random.below(20) == 0 { return one(["'empty'", "NULL"]) + "::int8range" }
    let lower = random.below(10) == 0 ? one([Int.min + 1, 1 << 62]) : random.below(600) - 300
    let ends = [lower, lower + random.below(1 << (2 * random.below(6)))].map {
      random.below(14) == 0 ? "NULL" : "\($0)"
    }
    return "int8range(\(ends[0]), \(ends[1]), '\(one(["[)", "[]", "(]"]))')"
  }
}
