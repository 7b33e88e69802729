// Functions, procedures and triggers as statements name them. What stands in a body is a text here; `Block` is what
// PL/pgSQL makes of it.

extension Syntax {
  package enum RoutineKind: String, Hashable, Sendable {
    case function, procedure, aggregate
    /// Either, in DROP, ALTER and COMMENT.
    case routine
  }

  /// A parameter of CREATE FUNCTION, or a column of RETURNS TABLE.
  package struct RoutineParameter: Hashable, Sendable {
    package enum Mode: UInt8, Hashable, Sendable { case `in` = 1, out, `inout`, variadic, table }
    package var mode: Mode = .in
    package var name: Name?
    package var type: RoutineType
    package var defaultValue: Expression?
    @SourcePosition package var position: Int = 0
  }

  /// A type, or `table.column%TYPE`: then the name is the column's.
  package struct RoutineType: Hashable, Sendable {
    package var type: TypeName
    package var isColumn = false
  }

  /// What a function is said to be: each at most once, in any order.
  package struct RoutineOptions: Hashable, Sendable {
    package enum Volatility: String, Hashable, Sendable { case immutable, stable, volatile }
    package var language: Name?
    package var volatility: Volatility?
    package var isStrict: Bool?
    package var isSecurityDefiner: Bool?
    package var isLeakproof: Bool?
    package var parallel: Name?
    package var cost: String?
    package var rows: String?
    package var settings: [AlterRoleSetting.Change] = []
    /// The text after AS, where it stands, and whether it stands there as it is: between dollar signs.
    package var body: String?
    @SourcePosition package var bodyPosition: Int = 0
    /// `RETURN expression`, of the standard.
    package var returned: Expression?
    /// Where `BEGIN ATOMIC` stands, whose statements `body` has.
    @SourcePosition package var atomicPosition: Int = 0
    package var isStandard: Bool { returned != nil || atomicPosition != 0 }
  }

  package struct CreateRoutine: Hashable, Sendable {
    package var kind: RoutineKind
    package var orReplace = false
    package var name: QualifiedName
    package var parameters: [RoutineParameter] = []
    /// Nil: no RETURNS, or RETURNS TABLE.
    package var result: RoutineType?
    package var options = RoutineOptions()
    package var aggregate: AggregateParts?
    @SourcePosition package var position: Int = 0
  }

  /// How an aggregate counts.
  package struct AggregateParts: Hashable, Sendable {
    /// SFUNC: makes the next state of a state and a row's arguments.
    package var step: QualifiedName
    /// STYPE: the type of the state.
    package var state: TypeName
    /// FINALFUNC: makes the result of the last state; with FINALFUNC_EXTRA it is given nulls for the arguments too.
    package var final: QualifiedName?
    package var finalTakesAll = false
    /// INITCOND: the first state.
    package var start: String?
  }

  /// A function by name, and by the types of its arguments where they are written.
  package struct RoutineReference: Hashable, Sendable {
    package var name: QualifiedName
    package var parameters: [RoutineParameter]?

    package init(name: QualifiedName, parameters: [RoutineParameter]?) {
      self.name = name
      self.parameters = parameters
    }
  }

  package struct DropRoutine: Hashable, Sendable {
    package var kind: RoutineKind
    package var routines: [RoutineReference]
    package var ifExists = false
    package var behavior: DropBehavior = .restrict
    @SourcePosition package var position: Int = 0
  }

  package struct AlterRoutine: Hashable, Sendable {
    package enum Action: Hashable, Sendable {
      case rename(Name)
      case owner(RoleName)
      case schema(Name)
      case options(RoutineOptions)
    }
    package var kind: RoutineKind
    package var routine: RoutineReference
    package var action: Action
    @SourcePosition package var position: Int = 0
  }

  /// `COMMENT ON FUNCTION f(integer) IS …`, `COMMENT ON TRIGGER t ON table IS …`.
  package struct CommentOnRoutine: Hashable, Sendable {
    package enum Target: Hashable, Sendable {
      case routine(RoutineKind, RoutineReference)
      case trigger(Name, table: QualifiedName)
    }
    package var target: Target
    package var text: String?
    @SourcePosition package var position: Int = 0
  }

  /// `DO [LANGUAGE l] 'text'`.
  package struct DoBlock: Hashable, Sendable {
    package var language: Name?
    package var body: String
    @SourcePosition package var bodyPosition: Int = 0
    @SourcePosition package var position: Int = 0
  }

  package struct Call: Hashable, Sendable {
    package var call: FunctionCall
    @SourcePosition package var position: Int = 0
  }

  // MARK: Triggers

  package struct CreateTrigger: Hashable, Sendable {
    package enum Timing: UInt8, Hashable, Sendable { case before = 1, after, insteadOf }
    package enum Event: Hashable, Sendable {
      case insert, delete, truncate
      /// `UPDATE OF a, b`; of any column if the list is empty.
      case update([Name])
    }
    /// `REFERENCING OLD TABLE AS a NEW TABLE AS b`.
    package struct Transition: Hashable, Sendable {
      package var isNew: Bool
      package var isTable: Bool
      package var name: Name
    }
    package var name: Name
    package var orReplace = false
    package var isConstraint = false
    package var timing: Timing
    package var events: [Event]
    package var table: QualifiedName
    package var referenced: QualifiedName?
    package var deferral = Deferral()
    package var transitions: [Transition] = []
    package var isForEachRow = false
    package var condition: Expression?
    package var function: QualifiedName
    package var arguments: [String] = []
    @SourcePosition package var position: Int = 0
  }

  package struct DropTrigger: Hashable, Sendable {
    package var name: Name
    package var table: QualifiedName
    package var ifExists = false
    package var behavior: DropBehavior = .restrict
    @SourcePosition package var position: Int = 0
  }

  package struct RenameTrigger: Hashable, Sendable {
    package var name: Name
    package var table: QualifiedName
    package var newName: Name
    @SourcePosition package var position: Int = 0
  }

  /// `ALTER TABLE … ENABLE | DISABLE TRIGGER`.
  package struct TriggerSwitch: Hashable, Sendable {
    package enum Which: Hashable, Sendable { case named(Name), all, user }
    /// As in pg_trigger.tgenabled: `O` (on, unless the session is a replica's), `D`, `R`, `A`.
    package enum State: UInt8, Hashable, Sendable {
      case origin = 79
      case disabled = 68
      case replica = 82
      case always = 65
    }
    package var which: Which
    package var state: State
  }
}

extension Syntax.FunctionReference {
  /// `f()` alone.
  package init(_ call: Syntax.Expression) { self.init(lateral: false, items: [Item(call: call)]) }
}
