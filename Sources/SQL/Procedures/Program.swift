internal import Syntax
internal import Values

// A function as a session runs it: its names are found, its SQL is planned when it is first needed.
//
// Compiled once a session, and again when its record has changed (or a table that its declarations name). Every variable has
// a slot; the slots are the parameters of all SQL in the function, so that an expression without tables reads variables
// where they are, and a call in progress (`Activation`) is one row of slots.
//
// A record has no columns of its own until it is assigned. Each shape that it ever has gets slots of its own at the end, and
// SQL that names the record is planned for each shape that it meets.

/// A variable of a function.
final class Variable {
  enum Place {
    case slot(Int)
    /// Its number among the records.
    case record(Int)
  }
  let name: String
  let type: SQLType
  let place: Place
  let isConstant: Bool
  let isNotNull: Bool

  init(_ name: String, _ type: SQLType, _ place: Place, isConstant: Bool = false, isNotNull: Bool = false) {
    self.name = name
    self.type = type
    self.place = place
    self.isConstant = isConstant
    self.isNotNull = isNotNull
  }
}

/// The columns that a record has at a time, and the first of their slots.
final class RecordShape {
  let names: [String]
  let types: [SQLType]
  /// The composite type of the value that it was given, if that had one.
  let type: SQLType
  let base: Int
  /// The same slots while the record was given NULL, which it is until a field is assigned. Nil of that one itself.
  private let unset: RecordShape?
  /// Behind those of the fields: not null once one of them was assigned.
  var assignedSlot: Int { base + types.count }
  var missable: RecordShape { unset ?? self }
  var isMissable: Bool { unset == nil }

  init(_ names: [String], _ types: [SQLType], of type: SQLType, base: Int, isMissable: Bool = false) {
    (self.names, self.types, self.type, self.base) = (names, types, type, base)
    unset = isMissable ? nil : RecordShape(names, types, of: type, base: base, isMissable: true)
  }
  func slot(of name: String) -> Int? { names.firstIndex(of: name).map { base + $0 } }
}

/// A record's value, taken apart.
struct RecordFields {
  var values: [Value]
  var names: [String]
  var types: [SQLType]
  var type = SQLType.record
  /// Whether the record itself is NULL, and not only its fields are.
  var isNull = false
}

/// A record variable.
final class RecordVariable {
  let name: String
  /// Of `table%ROWTYPE`, and of NEW and OLD: it never has another.
  let fixed: RecordShape?
  fileprivate(set) var shapes: [RecordShape] = []

  init(_ name: String, fixed: RecordShape?) {
    self.name = name
    self.fixed = fixed
  }
}

/// The names of one block, within those around it.
final class NameLevel {
  let parent: NameLevel?
  let label: String?
  private(set) var variables: [String: Variable] = [:]

  init(_ parent: NameLevel?, label: String?) {
    self.parent = parent
    self.label = label
  }

  func add(_ variable: Variable, as name: String? = nil) { variables[name ?? variable.name] = variable }

  /// Those that have one of the names: a few words are looked up among what may be many variables.
  func variables(named words: Set<String>) -> [(name: String, variable: Variable)] {
    words.compactMap { word in variables[word].map { (word, $0) } }
  }

  /// Without what is added later, here or around.
  func copy() -> NameLevel {
    let copy = NameLevel(parent?.copy(), label: label)
    copy.variables = variables
    return copy
  }

  func find(_ name: String) -> Variable? { variables[name] ?? parent?.find(name) }

  func find(_ name: String, inBlock label: String) -> Variable? {
    if self.label == label, let found = variables[name] { return found }
    return parent?.find(name, inBlock: label)
  }
}

final class Program {
  /// As the context of errors names it: `f(integer)`.
  let title: String
  /// Nil for DO.
  let descriptor: RoutineDescriptor?
  let isVolatile: Bool
  private(set) var slotTypes: [SQLType] = []
  private(set) var records: [RecordVariable] = []
  var preference = Syntax.Body.Preference.neither
  /// Whether declarations, or the rows of a trigger, read the catalog: then the program is made again when that changes.
  var dependsOnCatalog = false
  var catalogSerial: UInt64 = 0
  var body: Body = .steps(Steps([]))

  enum Body {
    case steps(Steps)
    /// The statements of a function in SQL.
    case statements([(piece: Piece, location: Location)])
  }

  /// The slots of the arguments, and those of what OUT parameters give.
  var inputs: [Variable] = [] {
    didSet {
      inputSlots = inputs.indices.compactMap {
        if case .slot(let slot) = inputs[$0].place, !converts(argument: $0) { slot } else { nil }
      }
    }
  }
  /// Those of the calls that it was made for, as far as they are known.
  var argumentTypes: [SQLType] = []
  /// Whether an argument has yet to become a value of its parameter's domain.
  func converts(argument place: Int) -> Bool {
    let domain = inputs[place].type.domain
    return domain != 0 && (place >= argumentTypes.count || argumentTypes[place].domain != domain)
  }
  /// Those of inputs that take their arguments as they are: of all, if nothing is to be checked.
  private(set) var inputSlots: [Int] = []
  var outputs: [Variable] = []
  /// The defaults of the last inputs, by their place among all.
  var defaults: [Piece?] = []
  /// What a scalar function returns, with polymorphic types settled.
  var result: SQLType
  /// The columns of what returns rows or a record.
  var columns: [(name: String, type: SQLType)] = []
  /// Whether a statement may say WHERE CURRENT OF: then cursors give what names their rows.
  private(set) lazy var namesCurrentRow = descriptor?.body.lowercased().contains("current of") == true
  /// Whether a row is more than the value of its one column.
  var givesRows: Bool { result.id.isRecord }
  /// Whether it returns records of which only those who call it know the fields.
  var givesAnyRecord: Bool { result.id == .record && outputs.isEmpty && columns.count == 1 }
  var returnsSet = false
  /// Where a computation leaves what RETURN gives, in a function that returns one value.
  var returnSlot: Int?
  /// Found, NEW, OLD and the TG_ variables, where there are such.
  var found: Int?
  var trigger: TriggerNames?

  struct TriggerNames {
    var new: Int
    var old: Int
    /// The TG_ variables, and their slots.
    var scalars: [String]
    var slots: [Int]
  }

  /// Kept so that its identity stays its own.
  var routine: Routine?
  /// Calls that are over, to be used again.
  @safe @exclusivity(unchecked) var idle: [Activation] = []

  init(_ title: String, _ descriptor: RoutineDescriptor?, result: SQLType) {
    self.title = title
    self.descriptor = descriptor
    self.result = result
    isVolatile = descriptor?.volatility ?? .volatile == .volatile
  }

  func newSlot(_ type: SQLType) -> Int {
    slotTypes.append(type)
    return slotTypes.count - 1
  }

  func newRecord(_ name: String, columns: [(name: String, type: SQLType)]?) -> Int {
    var fixed: RecordShape?
    if let columns { fixed = makeShape(columns.map(\.name), columns.map(\.type)) }
    records.append(RecordVariable(name, fixed: fixed))
    return records.count - 1
  }

  private func makeShape(_ names: [String], _ types: [SQLType], of type: SQLType = .record) -> RecordShape {
    let shape = RecordShape(names, types, of: type, base: slotTypes.count)
    slotTypes += types + [.bool]
    return shape
  }

  /// The slots of a record for these columns.
  ///
  /// - Throws: `programLimit` where a record had very many shapes.
  func shape(_ record: Int, _ names: [String], _ types: [SQLType], of type: SQLType) throws(SQLError) -> RecordShape {
    let variable = records[record]
    if let fixed = variable.fixed { return fixed }
    if let known = variable.shapes.last(where: { $0.names == names && $0.types == types && $0.type == type }) {
      return known
    }
    guard slotTypes.count + types.count < 60_000 else {
      throw SQLError(
        .programLimit, "record \"\(variable.name)\" has had too many different structures",
        hint: "Use several variables, or reconnect.")
    }
    let shape = makeShape(names, types, of: type)
    variable.shapes.append(shape)
    return shape
  }
}

/// A piece of SQL in a function, with what it was made into.
final class Piece {
  let fragment: Syntax.Fragment
  let level: NameLevel
  /// The records that it names.
  let records: [Int]
  /// What its value is to become, where that is known.
  let wanted: SQLType?
  /// Made for a catalog, a user and a path, and for the shapes of the records.
  var plans: [PiecePlan] = []
  /// The array that its value is assigned to.
  var assignedArray: ArrayVariable?
  /// The slots of the variables that it may name, records aside.
  private(set) lazy var slots: [Int] = {
    var slots = fragment.words.compactMap { $0.hasPrefix("$") ? Int($0.dropFirst()).map { $0 - 1 } : nil }
    for level in sequence(first: level, next: \.parent) {
      for (_, variable) in level.variables(named: fragment.words) {
        if case .slot(let slot) = variable.place { slots.append(slot) }
      }
    }
    return slots.filter { $0 >= 0 }
  }()
  /// Of a query.
  var rowsRead = RowsRead.all

  init(_ fragment: Syntax.Fragment, _ level: NameLevel, wanted: SQLType?) {
    self.fragment = fragment
    self.level = level
    self.wanted = wanted
    var records: [Int] = []
    var next: NameLevel? = level
    while let current = next {
      for (_, variable) in current.variables(named: fragment.words) {
        if case .record(let number) = variable.place { records.append(number) }
      }
      next = current.parent
    }
    self.records = records.sorted()
  }
}

final class PiecePlan {
  enum Kind {
    /// An expression over the slots.
    case value(CompiledExpression)
    /// A row whose fields are known; `of` is its own type. One that `isMissable` is a record that may be NULL.
    case fields([CompiledExpression], names: [String], types: [SQLType], of: SQLType, isMissable: Bool)
    case statement(PreparedStatement)
  }
  /// `RoutineEpoch.number`.
  let epoch: Int
  let shapes: [RecordShape?]
  let kind: Kind
  /// Whether it is an expression that takes a snapshot, as a statement does.
  let takesSnapshot: Bool
  /// Whether it is an expression that changes the piece's `assignedArray`, and has no value.
  let isAddition: Bool

  init(_ epoch: Int, _ shapes: [RecordShape?], _ kind: Kind, takesSnapshot: Bool = false, isAddition: Bool = false) {
    (self.takesSnapshot, self.isAddition) = (takesSnapshot, isAddition)
    self.epoch = epoch
    self.shapes = shapes
    self.kind = kind
  }
}

/// What names meant when something was planned.
final class RoutineEpoch {
  /// What plans know it by, within its session. It keeps programs, and they their plans: a reference would close a circle.
  let number: Int
  let catalog: CatalogSnapshot
  let searchPath: [String]
  let user: String
  /// The functions that the user may call, by their identity.
  @safe @exclusivity(unchecked) private var callable: [ObjectIdentifier: Callable] = [:]
  private var polymorphic: [RoutineState.Key: Callable] = [:]
  /// What was found there last: types take longer to hash than most calls do.
  private var last: (routine: ObjectIdentifier, types: [SQLType], callable: Callable?)?

  /// - Parameter types: of a polymorphic function's arguments.
  subscript(_ routine: Routine, _ types: [SQLType]) -> Callable? {
    get {
      let id = ObjectIdentifier(routine)
      if types.isEmpty { return callable[id] }
      if last?.routine != id || last?.types != types {
        last = (id, types, polymorphic[RoutineState.Key(routine: id, types: types)])
      }
      return last?.callable
    }
    set {
      last = nil
      let id = ObjectIdentifier(routine)
      if types.isEmpty {
        callable[id] = newValue
      } else {
        polymorphic[RoutineState.Key(routine: id, types: types)] = newValue
      }
    }
  }

  init(number: Int, _ catalog: CatalogSnapshot, _ searchPath: [String], _ user: String) {
    self.number = number
    self.catalog = catalog
    self.searchPath = searchPath
    self.user = user
  }
}
