internal import Syntax
internal import Values

/// A place in a function, as the context of errors tells it.
final class Location: Sendable {
  let line: Int
  let phrase: String

  init(line: Int, _ phrase: String) {
    self.line = line
    self.phrase = phrase
  }

  static let entry = Location(line: 0, "function entry")
  static let exit = Location(line: 0, "function exit")
}

/// An action whose names are found: see `Syntax.Action`.
final class Step {
  let location: Location
  let kind: Kind

  init(line: Int, kind: Kind) {
    location = Location(line: line, kind.phrase)
    self.kind = kind
  }

  indirect enum Kind {
    case block(BlockSteps)
    /// What a variable begins with.
    case declare(Variable, Piece?)
    case nothing
    case assign(Target, Piece)
    case branch([(condition: Piece, steps: Steps)], otherwise: Steps)
    case choose(operand: Operand?, [(tests: [Piece], steps: Steps)], otherwise: Steps?)
    case forever(label: String?, Steps)
    case whilst(label: String?, Piece, Steps)
    case numbers(label: String?, slot: Int, from: Piece, to: Piece, by: Piece?, isReversed: Bool, Steps)
    case rows(label: String?, [Target], SourcePiece, Steps)
    case cursor(label: String?, [Target], Cursor, arguments: [Piece], Steps)
    case elements(label: String?, [Target], Piece, slice: Int, Steps)
    case leave(isExit: Bool, label: String?, Piece?)
    case give(Piece?)
    case giveRecord(Int)
    case giveNext(Piece?)
    case giveNextRecord(Int)
    case giveQuery(SourcePiece)
    case raise(RaiseStep)
    case check(Piece, message: Piece?)
    case sql(Piece, into: IntoStep?)
    case call(CallStep)
    case perform(Piece)
    case execute(DynamicPiece, into: IntoStep?)
    case diagnostics(isStacked: Bool, [(target: Target, item: String)])
    case open(Cursor, SourcePiece?, arguments: [Piece], isScrollable: Bool?)
    case fetch(Cursor, DirectionStep, into: IntoStep?)
    case close(Cursor)
    /// COMMIT and ROLLBACK.
    case end(commits: Bool, chains: Bool)

    /// As the context of an error calls it.
    var phrase: String {
      switch self {
      case .block, .declare: "statement block"
      case .nothing: "NULL"
      case .assign: "assignment"
      case .branch: "IF"
      case .choose: "CASE"
      case .forever: "LOOP"
      case .whilst: "WHILE"
      case .numbers: "FOR with integer loop variable"
      case .rows(_, _, .query, _): "FOR over SELECT rows"
      case .rows: "FOR over EXECUTE statement"
      case .cursor: "FOR over cursor"
      case .elements: "FOREACH over array"
      case .leave(let isExit, _, _): isExit ? "EXIT" : "CONTINUE"
      case .give, .giveRecord: "RETURN"
      case .giveNext, .giveNextRecord: "RETURN NEXT"
      case .giveQuery: "RETURN QUERY"
      case .raise: "RAISE"
      case .check: "ASSERT"
      case .sql: "SQL statement"
      case .call: "CALL"
      case .perform: "PERFORM"
      case .execute: "EXECUTE"
      case .diagnostics(let isStacked, _): isStacked ? "GET STACKED DIAGNOSTICS" : "GET DIAGNOSTICS"
      case .open: "OPEN"
      case .fetch(_, _, let into): into == nil ? "MOVE" : "FETCH"
      case .close: "CLOSE"
      case .end(let commits, _): commits ? "COMMIT" : "ROLLBACK"
      }
    }
  }

  /// What a value is put into.
  struct Target {
    enum Place {
      case variable(Variable)
      case field(record: Int, String)
    }
    /// What is within the value there: `a[1]`, and fields of composite types.
    enum Part {
      case field(String)
      case element([Piece])
      /// The bounds that are given, and which those are in each dimension.
      case slice([Piece], given: [(lower: Bool, upper: Bool)])
    }
    let place: Place
    var parts: [Part] = []

    /// The variable, if it is all of one that is no record.
    var scalar: (slot: Int, variable: Variable)? {
      guard parts.isEmpty, case .variable(let variable) = place, case .slot(let slot) = variable.place else {
        return nil
      }
      return (slot, variable)
    }

    /// The array that its place, which is this slot, has.
    func array(_ slot: Int, _ type: SQLType) -> ArrayVariable? {
      let isVariable = if case .variable = place { true } else { false }
      return ArrayVariable(slot: slot, type, mayOpen: isVariable)
    }
  }

  /// What a CASE compares. Its tests know it as the field of a record, which takes any type.
  struct Operand {
    let value: Piece
    let record: Int
    /// Where a `Computation` has it instead: a call that is under way may lack the slots that the record got later.
    let slot: Int

    static var notFound: SQLError {
      SQLError(SQLState(rawValue: "20000"), "case not found", hint: "CASE statement is missing ELSE part.")
    }
  }

  struct IntoStep {
    let targets: [Target]
    let isStrict: Bool
  }

  struct DynamicPiece {
    let text: Piece
    let arguments: [Piece]
  }

  enum SourcePiece {
    case query(Piece)
    case dynamic(DynamicPiece)
  }

  /// A cursor variable: its value is the name of the cursor.
  struct Cursor {
    let variable: Variable
    let slot: Int
    /// For a cursor that was declared with its query.
    let declaration: CursorDeclaration?
  }

  enum DirectionStep {
    case next, prior, first, last
    case absolute(Piece)
    case relative(Piece)
    case forward(Piece?)
    case backward(Piece?)
    case allForward, allBackward
  }

  struct RaiseStep {
    let raise: Syntax.Raise
    let arguments: [Piece]
    let options: [(name: String, value: Piece)]
  }
}

/// CALL.
final class CallStep {
  /// What decides which procedure is meant, and what its constants are.
  struct Circumstances: Equatable {
    let epoch: Int
    let settings: UInt64
    let types: [SQLType?]
  }
  let call: Syntax.FunctionCall
  /// With what each is assigned to, where it can be.
  let arguments: [(value: Piece, target: Step.Target?)]
  var last: (circumstances: Circumstances, bound: BoundCall)?

  init(_ call: Syntax.FunctionCall, _ arguments: [(value: Piece, target: Step.Target?)]) {
    (self.call, self.arguments) = (call, arguments)
  }
}

/// `c CURSOR (a integer) FOR SELECT …`.
final class CursorDeclaration {
  let parameters: [Variable]
  let query: Piece
  let isScrollable: Bool?
  init(_ parameters: [Variable], _ query: Piece, isScrollable: Bool?) {
    self.parameters = parameters
    self.query = query
    self.isScrollable = isScrollable
  }
}

/// A block with its variables and handlers.
final class BlockSteps {
  struct Handler {
    let conditions: [Syntax.Condition]
    let steps: Steps
  }
  let label: String?
  let location: Location
  /// What variables begin with, each time that the block is entered.
  let initial: Steps
  let steps: Steps
  let handlers: [Handler]
  /// Where handlers find SQLSTATE and SQLERRM.
  let state: Int
  let message: Int

  init(
    label: String?, line: Int, initial: [(variable: Variable, value: Piece?, line: Int)], steps: Steps,
    handlers: [Handler], state: Int, message: Int
  ) {
    self.label = label
    location = Location(line: line, "statement block")
    self.initial = Steps(initial.map { Step(line: $0.line, kind: .declare($0.variable, $0.value)) })
    self.steps = steps
    self.handlers = handlers
    self.state = state
    self.message = message
  }
}
