// EXPLAIN (FORMAT JSON, YAML or XML): the same plan with PostgreSQL's names of properties, for the tools that draw it.

/// One operator as EXPLAIN tells it.
struct PlanRecord {
  let depth: Int
  let title: String
  /// `CTE x`, `SubPlan 1`, for the first operator of one.
  let heading: String?
  let node: PlanNode
  let measure: Measure?
  var details: [(label: String, text: String)] = []

  /// What ANALYZE found: rows and milliseconds are those of an average loop.
  struct Measure {
    var loops = 0
    var rows = 0
    var startup = PlanPrinter.milliseconds(0)
    var total = PlanPrinter.milliseconds(0)
  }
}

extension PlanRecord.Measure {
  init(_ source: InstrumentedSource) {
    let count = max(1, source.loops)
    self.init(
      loops: source.loops, rows: Int((Double(source.rows) / Double(count)).rounded(.toNearestOrEven)),
      startup: PlanPrinter.milliseconds(source.firstNanoseconds / Int64(count)),
      total: PlanPrinter.milliseconds(source.nanoseconds / Int64(count)))
  }
}

extension PlanPrinter {
  /// The plan, and what was measured around it (names and numbers, in milliseconds).
  mutating func tree(_ around: [(name: String, value: String)]) -> PlanTree {
    records.removeAll()
    _ = lines()
    var next = 0
    var query: [PlanTree.Property] = [("Plan", branch(&next))]
    for item in around { query.append((item.name, item.value == "[]" ? .texts([]) : .word(item.value))) }
    return .group(query)
  }

  /// The operator at `next` and those below it.
  private func branch(_ next: inout Int) -> PlanTree {
    guard next < records.count else { return .group([]) }
    let record = records[next]
    let isRoot = next == 0
    next += 1
    var properties: [PlanTree.Property] = PlanPrinter.parts(of: record.title).map { ($0.0, .text($0.1)) }
    if let heading = record.heading {
      properties.append(("Parent Relationship", .text(heading.hasPrefix("SubPlan") ? "SubPlan" : "InitPlan")))
      properties.append(("Subplan Name", .text(heading)))
    } else if !isRoot {
      properties.append(("Parent Relationship", .text("Outer")))
    }
    properties.append(("Parallel Aware", .word("false")))
    properties.append(("Async Capable", .word("false")))
    if costs {
      properties.append(("Startup Cost", .word(fixed(record.node.startup))))
      properties.append(("Total Cost", .word(fixed(record.node.cost))))
      properties.append(("Plan Rows", .word("\(PlanPrinter.count(record.node.rows))")))
    }
    if let measure = record.measure {
      if timing {
        properties.append(("Actual Startup Time", .word(measure.startup)))
        properties.append(("Actual Total Time", .word(measure.total)))
      }
      properties.append(("Actual Rows", .word("\(measure.rows)")))
      properties.append(("Actual Loops", .word("\(measure.loops)")))
    }
    for (label, text) in record.details {
      properties.append((label, label.hasSuffix("Key") && label != "Cache Key" ? .texts([text]) : .text(text)))
    }
    var children: [PlanTree] = []
    while next < records.count, records[next].depth > record.depth, isRoot || records[next].heading == nil {
      children.append(branch(&next))
    }
    if !children.isEmpty { properties.append(("Plans", .groups(children))) }
    return .group(properties)
  }

  /// `Index Scan using i on t a` as properties.
  private static func parts(of title: String) -> [(String, String)] {
    var kind = title
    var result: [(String, String)] = []
    if let on = title.range(" on ") {
      let target = title[on.upperBound...].split(separator: " ", maxSplits: 1).map(String.init)
      kind = String(title[..<on.lowerBound])
      if let using = kind.range(" using ") {
        result.append(("Index Name", String(kind[using.upperBound...])))
        kind = String(kind[..<using.lowerBound])
      }
      if kind.hasSuffix(" Backward") {
        kind = String(kind.dropLast(9))
        result.append(("Scan Direction", "Backward"))
      }
      let name = kind == "CTE Scan" ? "CTE Name" : kind == "Function Scan" ? "Function Name" : "Relation Name"
      if let relation = target.first { result.append((name, relation)) }
      result.append(("Alias", target.last ?? ""))
    }
    switch kind {
    case "Insert", "Update", "Delete", "Merge": return [("Node Type", "ModifyTable"), ("Operation", kind)] + result
    case "Aggregate": return [("Node Type", "Aggregate"), ("Strategy", "Plain")] + result
    case "HashAggregate": return [("Node Type", "Aggregate"), ("Strategy", "Hashed")] + result
    case "GroupAggregate": return [("Node Type", "Aggregate"), ("Strategy", "Sorted")] + result
    default: break
    }
    for (word, type) in [("Hash", "Hash Join"), ("Merge", "Merge Join"), ("Nested Loop", "Nested Loop")] {
      guard kind.hasPrefix(word), kind == word + " Join" || kind == word || kind.hasSuffix(" Join") else { continue }
      let join = kind.dropFirst(word.count).split(separator: " ").first.map(String.init) ?? "Inner"
      return [("Node Type", type), ("Join Type", join == "Join" ? "Inner" : join)] + result
    }
    return [("Node Type", kind)] + result
  }
}

extension String {
  /// Where `needle` first occurs.
  fileprivate func range(_ needle: String) -> Range<String.Index>? { firstRange(of: needle) }
}
