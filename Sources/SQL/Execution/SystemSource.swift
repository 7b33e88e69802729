internal import Syntax
internal import Values

/// The rows of a system relation; of those with a key, the fewest that one of the keys leaves.
final class SystemSource: EvaluatingSource {
  private let scan: SystemScan
  private let keys: [CompiledExpression]
  private var rows: [[Datum]] = []
  /// Nil: all.
  private var chosen: [Int32]?
  private var position = 0

  init(_ state: ExecutionState, _ scan: SystemScan) throws(SQLError) {
    self.scan = scan
    keys = try compile(scan.keys.map(\.value))
    super.init(state)
  }

  override func open() throws(SQLError) {
    refresh()
    arena.reset()
    var values: [(place: Int, value: Datum)] = []
    for (key, expression) in zip(scan.keys, keys) {
      // What cannot be computed fails in the filter, if a row gets there.
      if let value = unsafe try? expression.value(frame, &context) { values.append((key.place, Datum(value))) }
    }
    let known = try state.reading(of: scan, for: self).rows(with: values)
    (rows, chosen, position) = (known.all, nil, 0)
    for key in values where (chosen?.count ?? rows.count) > 1 {
      let found = known.find(key.value, at: key.place)
      if found.count < chosen?.count ?? .max { chosen = found }
    }
  }

  override func next() throws(SQLError) -> Bool {
    guard position < chosen?.count ?? rows.count else { return false }
    try tick()
    arena.reset()
    let row = rows[chosen.map { Int($0[position]) } ?? position]
    for place in scan.places where place < row.count { frame[scan.slots[place]] = row[place].value(in: arena) }
    position += 1
    return true
  }

  override func close() { (rows, chosen) = ([], nil) }
}
