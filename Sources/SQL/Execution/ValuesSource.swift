internal import Syntax
internal import Values

/// The rows of VALUES. A mapper's batch has thousands of cells, which differ only in their parameters: a cell that is like
/// the one above it is not compiled again.
final class ValuesSource: EvaluatingSource {
  private struct Cell {
    /// The parameter that is put into the cell's slot first; 0 for none.
    var parameter = 0
    /// Nil for a bare parameter, and for a constant, which is at the same place of `constants`.
    var program: CompiledExpression?
  }
  /// Row after row.
  private let cells: [Cell]
  private let constants: ConstantPool
  private let count: Int
  private let slots: [FrameSlot]
  private var row = 0

  init(_ state: ExecutionState, _ rows: [[TypedExpression]], _ slots: [FrameSlot]) throws(SQLError) {
    var cells: [Cell] = []
    var constants: [Datum] = []
    cells.reserveCapacity(rows.count * slots.count)
    constants.reserveCapacity(rows.count * slots.count)
    var above = [(expression: TypedExpression, program: CompiledExpression)?](repeating: nil, count: slots.count)
    let scratch = Arena(initialBytes: 256)
    for row in rows {
      scratch.reset()
      for (column, written) in row.prefix(slots.count).enumerated() {
        let constant = written.storedConstant(scratch)
        var cell = Cell()
        if constant == nil {
          let expression = written.reading(slots[column], inPlaceOf: &cell.parameter) ?? written
          if !written.isBareParameter {
            if above[column]?.expression.isSame(as: expression) != true {
              above[column] = (expression, try CompiledExpression(expression))
            }
            cell.program = above[column]?.program
          }
        }
        cells.append(cell)
        constants.append(constant ?? .null)
      }
    }
    self.cells = cells
    self.constants = ConstantPool(constants)
    count = rows.count
    self.slots = slots
    super.init(state)
  }

  override func open() throws(SQLError) {
    refresh()
    row = 0
  }

  override func next() throws(SQLError) -> Bool {
    guard row < count else { return false }
    try tick()
    arena.reset()
    for index in slots.indices {
      let place = row * slots.count + index
      let parameter = cells[place].parameter
      frame[slots[index]] = parameter == 0 ? constants[place] : unsafe try context.parameter(parameter)
      if let program = cells[place].program { frame[slots[index]] = unsafe try program.value(frame, &context) }
    }
    row += 1
    return true
  }
}

extension TypedExpression {
  /// Of a parameter, which may be cast: the same of a slot. Nil for anything else.
  fileprivate func reading(_ slot: FrameSlot, inPlaceOf parameter: inout Int) -> TypedExpression? {
    switch node {
    case .parameter(let number):
      parameter = number
      return .column(slot, type)
    case .cast(let inner, let way):
      return inner.reading(slot, inPlaceOf: &parameter).map { TypedExpression(.cast($0, way), type, at: position) }
    default: return nil
    }
  }
}
