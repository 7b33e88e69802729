internal import Syntax
internal import Values

// SEARCH and CYCLE: columns that the rows of a recursive query carry along, and that its own step cannot name.
//
//   SEARCH DEPTH FIRST     the rows on the way to this one, as an array: in its order a branch comes before the next
//   SEARCH BREADTH FIRST   how deep the row lies, and the row
//   CYCLE                  whether the row is on its own way already, and that way; its branch ends there

/// The rows that a recursive query's step reads.
struct WorkingTable {
  var id: Int
  var references = 0
  /// Where the step has the first column.
  var base: FrameSlot = 0
  /// The types of the columns that are carried along, and where the step has them.
  var carried: [SQLType] = []
  var slots: [FrameSlot] = []
}

/// One column that is carried along.
struct CarriedColumn {
  /// Nil for what the query does not give.
  var name: String?
  var initial: TypedExpression
}

extension Binder {
  /// The carried columns of a common table, as the rows have them that the recursion begins with.
  func carried(
    _ table: Syntax.CommonTable, _ columns: [(name: String, type: SQLType)], _ initial: [TypedExpression]
  ) throws(SQLError) -> [CarriedColumn] {
    var carried: [CarriedColumn] = []
    if let search = table.search {
      let row = try chosen(search.columns, "search", columns, initial)
      if search.isBreadthFirst {
        let depth = TypedExpression.constant(.int(0), .int8)
        carried.append(CarriedColumn(name: nil, initial: depth))
        carried.append(
          CarriedColumn(name: search.sequence.text, initial: TypedExpression(.row([depth] + row), .record)))
      } else {
        carried.append(CarriedColumn(name: search.sequence.text, initial: try resolver.array([record(row)], at: nil)))
      }
    }
    if let cycle = table.cycle {
      let row = try chosen(cycle.columns, "cycle", columns, initial)
      carried.append(CarriedColumn(name: cycle.mark.text, initial: try marks(cycle)[1]))
      carried.append(CarriedColumn(name: cycle.path.text, initial: try resolver.array([record(row)], at: nil)))
    }
    return carried
  }

  /// What the step makes of the carried columns that it reads from `slots`; and which of its rows it goes on from.
  func carriedOn(
    _ table: Syntax.CommonTable, _ columns: [(name: String, type: SQLType)], _ step: [TypedExpression],
    _ types: [SQLType], _ slots: [FrameSlot]
  ) throws(SQLError) -> (columns: [TypedExpression], condition: TypedExpression?) {
    var old = zip(slots, types).map { TypedExpression.column($0, $1) }[...]
    var result: [TypedExpression] = []
    if let search = table.search, let first = old.popFirst() {
      let row = try chosen(search.columns, "search", columns, step)
      if search.isBreadthFirst {
        let depth = try resolver.builtInCall("+", first, .constant(.int(1), .int8), at: nil)
        _ = old.popFirst()
        result += [depth, TypedExpression(.row([depth] + row), .record)]
      } else {
        result.append(try resolver.builtInCall("||", first, record(row), at: nil))
      }
    }
    guard let cycle = table.cycle, let mark = old.popFirst(), let path = old.popFirst() else { return (result, nil) }
    let row = record(try chosen(cycle.columns, "cycle", columns, step))
    let values = try marks(cycle)
    let isMet = try resolver.quantified(row, "=", path, all: false, at: nil)
    result.append(
      try resolver.cases(operand: nil, [(condition: isMet, result: values[0])], otherwise: values[1], at: nil))
    result.append(try resolver.builtInCall("||", path, row, at: nil))
    return (result, try resolver.builtInCall("<>", mark, values[0], at: nil))
  }

  private func record(_ parts: [TypedExpression]) -> TypedExpression { TypedExpression(.row(parts), .record) }

  /// What marks a row that was met before, and what marks others.
  private func marks(_ cycle: Syntax.CycleClause) throws(SQLError) -> [TypedExpression] {
    guard let written = cycle.values else { return [.constant(.bool(true), .bool), .constant(.bool(false), .bool)] }
    var values: [TypedExpression] = []
    for value in written { values.append(try bind(value, Scope(parent: nil), .select)) }
    return try resolver.unify(values, "CYCLE").expressions
  }

  private func chosen(
    _ names: [Syntax.Name], _ clause: String, _ columns: [(name: String, type: SQLType)], _ row: [TypedExpression]
  ) throws(SQLError) -> [TypedExpression] {
    var parts: [TypedExpression] = []
    for name in names {
      guard let place = columns.firstIndex(where: { $0.name == name.text }) else {
        throw SQLError(
          .syntaxError, "\(clause) column \"\(name.text)\" not in WITH query column list",
          position: name.position == 0 ? nil : name.position)
      }
      parts.append(try resolver.coerce(row[place], to: SQLType(columns[place].type.id), .implicit))
    }
    return parts
  }
}
