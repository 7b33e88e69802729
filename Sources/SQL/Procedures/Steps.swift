internal import Syntax
internal import Values

// Steps one after the other. What only computes (assignments, IF, CASE, ASSERT, plain notices and blocks, loops over neither rows
// nor arrays) is made into one program of instructions when it is first reached: see `ComputationCompiler`.
// The rest is run step by step.

final class Steps {
  enum Part {
    case step(Step)
    case computing(Computing)
  }
  let all: [Step]
  let parts: [Part]
  /// Whether a program may do all of them.
  fileprivate let mayCompute: Bool

  init(_ all: [Step]) {
    self.all = all
    mayCompute = all.allSatisfy(\.mayCompute)
    var parts: [Part] = []
    var group: [Step] = []
    func close() {
      if !group.isEmpty { parts.append(.computing(Computing(group))) }
      group = []
    }
    for step in all {
      // Nothing is gained by a program that only says which step is next, and a block has programs of its own.
      if step.mayCompute, !step.isEnd, !step.isBlock {
        group.append(step)
      } else {
        close()
        parts.append(.step(step))
      }
    }
    close()
    self.parts = parts
  }
}

extension Step {
  fileprivate var isBlock: Bool { if case .block = kind { true } else { false } }

  /// Whether nothing that follows it is reached.
  fileprivate var isEnd: Bool {
    switch kind {
    case .give, .giveRecord: true
    case .raise(let raise): raise.raise.isRepeated || raise.raise.level == .exception
    case .leave(_, _, let condition): condition == nil
    default: false
    }
  }

  /// Whether a program may do it, as far as its form tells. One that ends the steps is left to whoever runs the program.
  fileprivate var mayCompute: Bool {
    switch kind {
    case .nothing, .leave, .check: true
    case .raise(let raise) where raise.plainNotice != nil: true
    case .block(let block):
      block.label == nil && block.handlers.isEmpty && block.initial.mayCompute && block.steps.mayCompute
    case .declare(let variable, _): variable.isPlain
    case .assign(let target, _): target.mayCompute
    case .branch(let branches, let otherwise):
      branches.allSatisfy { $0.steps.mayCompute } && otherwise.mayCompute
    case .choose(_, let branches, let otherwise):
      branches.allSatisfy { $0.steps.mayCompute } && otherwise?.mayCompute ?? true
    case .forever(_, let steps), .whilst(_, _, let steps), .numbers(_, _, _, _, _, _, let steps): steps.mayCompute
    default: isEnd
    }
  }

  /// Adds the records that the step names, or those within it.
  fileprivate func collectRecords(_ records: inout Set<Int>) {
    func add(_ pieces: Piece?...) { for piece in pieces { records.formUnion(piece?.records ?? []) } }
    switch kind {
    case .declare(_, let piece), .leave(_, _, let piece), .give(let piece): add(piece)
    case .check(let condition, let message): add(condition, message)
    case .raise(let raise) where raise.plainNotice != nil: for argument in raise.arguments { add(argument) }
    case .assign(let target, let piece):
      add(piece)
      if case .field(let record, _) = target.place { records.insert(record) }
      if case .element(let places)? = target.parts.first { for place in places { add(place) } }
    case .branch(let branches, let otherwise):
      for branch in branches {
        add(branch.condition)
        branch.steps.collectRecords(&records)
      }
      otherwise.collectRecords(&records)
    case .choose(let operand, let branches, let otherwise):
      add(operand?.value)
      for branch in branches {
        for test in branch.tests { add(test) }
        branch.steps.collectRecords(&records)
      }
      otherwise?.collectRecords(&records)
      // Its shape follows from those of the others, and a program does not set it.
      if let operand { records.remove(operand.record) }
    case .block(let block):
      block.initial.collectRecords(&records)
      block.steps.collectRecords(&records)
    case .forever(_, let steps): steps.collectRecords(&records)
    case .whilst(_, let condition, let steps):
      add(condition)
      steps.collectRecords(&records)
    case .numbers(_, _, let from, let to, let by, _, let steps):
      add(from, to, by)
      steps.collectRecords(&records)
    default: break
    }
  }
}

extension BlockSteps {
  /// All of its steps, where a program may do them.
  var computable: [Step]? { initial.mayCompute && steps.mayCompute ? initial.all + steps.all : nil }
}

extension Steps {
  fileprivate func collectRecords(_ records: inout Set<Int>) { for step in all { step.collectRecords(&records) } }
}

extension Step.Target {
  /// Whether it is a scalar, a record's field, or an element or field of either.
  fileprivate var mayCompute: Bool {
    if case .variable(let variable) = place, !variable.isPlain { return false }
    guard let part = parts.first else { return true }
    if case .element(let places) = part { return parts.count == 1 && places.count <= 6 }
    return parts.count == 1
  }
}

extension Variable {
  /// Whether it is a scalar that takes any value of its type.
  fileprivate var isPlain: Bool { if case .slot = place { !isNotNull } else { false } }
}

/// Steps in a row that may be programs, and the programs that they are.
final class Computing {
  /// Made for what names meant then, and for the records as they were.
  struct Made {
    /// `RoutineEpoch.number`.
    let epoch: Int
    let shapes: [RecordShape?]
    let parts: [Part]
  }
  enum Part {
    /// What SQL must be run for, or could not be planned: the error comes when it is reached.
    case step(Step)
    /// With the steps that it does.
    case program(Computation, of: [Step])
  }
  let steps: [Step]
  /// The records that are named.
  private(set) lazy var records: [Int] = {
    var records: Set<Int> = []
    for step in steps { step.collectRecords(&records) }
    return records.sorted()
  }()
  var made: [Made] = []

  init(_ steps: [Step]) { self.steps = steps }
}

/// A program that steps were made into.
final class Computation {
  /// How a program ends where it does not come to its end.
  enum End {
    /// EXIT and CONTINUE of what is around the program.
    case leave(isExit: Bool, label: String?)
    /// What the function returns is in its slot.
    case returned
    /// The function returns this record.
    case record(Int)
    /// The step is to be run, and ends the steps.
    case step(Step)
  }
  /// Gives 0 at its end, else the number of one of `ends`.
  let program: CompiledExpression
  /// The steps by their numbers.
  let steps: [Step]
  let ends: [End]
  /// Whether it calls functions of the user's.
  let callsRoutines: Bool

  init(_ program: CompiledExpression, _ steps: [Step], _ ends: [End], callsRoutines: Bool) {
    self.program = program
    self.steps = steps
    self.ends = ends
    self.callsRoutines = callsRoutines
  }
}
