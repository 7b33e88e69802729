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
  private let rows: [[TypedExpression]]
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
    self.rows = rows
    self.slots = slots
    super.init(state)
  }

  override func open() throws(SQLError) {
    refresh()
    row = 0
  }

  override func next() throws(SQLError) -> Bool {
    guard row < rows.count else { return false }
    try tick()
    arena.reset()
    for index in slots.indices {
      let place = row * slots.count + index
      let parameter = cells[place].parameter
      frame[slots[index]] = parameter == 0 ? constants[place] : unsafe try context.parameter(parameter)
      guard let program = cells[place].program else { continue }
      do { frame[slots[index]] = unsafe try program.value(frame, &context) } catch {
        throw placed(error, column: index)
      }
    }
    row += 1
    return true
  }

  /// With its place in the row at hand, rather than in the one that was compiled.
  private func placed(_ error: SQLError, column: Int) -> SQLError {
    let program = cells[row * slots.count + column].program
    guard let position = error.position,
      let first = (0...row).first(where: { cells[$0 * slots.count + column].program === program })
    else { return error }
    var told = error
    told.position = rows[row][column].position(like: position, in: rows[first][column]) ?? position
    return told
  }
}

extension TypedExpression {
  /// The position of the part that has `position` in an expression of the same shape.
  fileprivate func position(like position: Int, in other: TypedExpression) -> Int? {
    if other.position == position { return self.position }
    return zip(children, other.children).lazy.compactMap { $0.position(like: position, in: $1) }.first
  }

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
