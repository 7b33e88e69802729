internal import Syntax
internal import Values

/// Built-in functions as `pg_proc` has them, derived from the registry that statements are bound with.
///
/// They have PostgreSQL's numbers, also those that read and write values of types (`TypeFunctions`): drivers tell arrays from
/// other types by `typinput = 'array_in'::regproc`. What PostgreSQL does not have is counted from 20 001 on, in the order of
/// the names; those numbers change with the version.
enum FunctionNumbers {
  static let first = 20_001

  struct Entry: Sendable {
    var number = 0
    var name: String
    var kind = "f"
    /// With the variadic one.
    var arguments: [TypeID]
    /// The element type of a variadic last argument.
    var variadic: TypeID?
    var result: TypeID
    var isSet = false
    var isStrict = true
    var volatility = Volatility.immutable
    var defaults = 0
    /// The scalar function or cast itself.
    var function: ObjectIdentifier?

    init(_ name: String, _ arguments: [TypeID], _ variadic: TypeID?, _ result: TypeID) {
      self.name = name
      self.variadic = variadic
      self.result = result
      self.arguments = arguments + (variadic.map { [$0 == .any ? .any : $0.info.array ?? .anyarray] } ?? [])
    }
    init(_ f: ScalarFunction) {
      self.init(f.name, f.arguments, f.variadic, f.result)
      isStrict = f.isStrict
      volatility = f.volatility
      defaults = f.defaults.count
      function = ObjectIdentifier(f)
    }
  }

  /// What the binder makes for the one call, since the result depends on more than the types of the arguments: on a window,
  /// on an order, on the names of columns. Kind (pg_proc.prokind; `s` for rows), name, arguments, result.
  private static let bound = """
    w row_number - int8 w rank - int8 w dense_rank - int8 w percent_rank - float8 w cume_dist - float8 w ntile int4 int4
    w lag anyelement anyelement w lag anyelement,int4 anyelement w lag anycompatible,int4,anycompatible anycompatible
    w lead anyelement anyelement w lead anyelement,int4 anyelement w lead anycompatible,int4,anycompatible anycompatible
    w first_value anyelement anyelement w last_value anyelement anyelement w nth_value anyelement,int4 anyelement
    a rank any int8 a dense_rank any int8 a percent_rank any float8 a cume_dist any float8 a mode anyelement anyelement
    a percentile_cont float8,float8 float8 a percentile_cont float8,interval interval
    a percentile_cont _float8,float8 _float8 a percentile_cont _float8,interval _interval
    a percentile_disc float8,anyelement anyelement a percentile_disc _float8,anyelement anyarray
    f json_to_record json record f jsonb_to_record jsonb record f row_to_json record json
    s json_to_recordset json record s jsonb_to_recordset jsonb record
    """

  private static var boundEntries: [Entry] {
    func types(_ text: Substring) -> [TypeID] {
      text.split(separator: ",").compactMap { TypeTable.byName[String($0)]?.id }
    }
    let words = bound.split { $0 == " " || $0 == "\n" }
    return stride(from: 0, to: words.count, by: 4).map { at in
      let (kind, name, takes) = (words[at], String(words[at + 1]), words[at + 2])
      let result = types(words[at + 3]).first ?? .record
      var entry =
        takes == "any" ? Entry(name, [], .any, result) : Entry(name, takes == "-" ? [] : types(takes), nil, result)
      (entry.kind, entry.isSet) = (kind == "s" ? "f" : String(kind), kind == "s")
      entry.isStrict = kind == "f" || kind == "w" && takes != "-"
      if kind == "f" || kind == "s" { entry.volatility = .stable }
      return entry
    }
  }

  private struct Signature: Hashable {
    var name: String
    var arguments: [TypeID]
  }

  /// Every built-in function, by name.
  static let all: [Entry] = {
    let registry = FunctionRegistry.complete
    // A function whose last arguments come as an array is the same one to whoever asks.
    var entries = registry.scalars.values.joined().filter { !$0.name.hasPrefix("VARIADIC ") }.map { Entry($0) }
    // A cast can be called by the name of the type that it makes.
    for cast in registry.allCasts { if case .function(let f) = cast.method { entries.append(Entry(f)) } }
    for f in registry.aggregates.values.joined() {
      var entry = Entry(f.name, f.arguments, f.variadic, f.result)
      entry.kind = "a"
      entry.isStrict = false
      entries.append(entry)
    }
    for f in registry.sets.values.joined() {
      var entry = Entry(f.name, f.arguments, f.variadic, f.columns.count == 1 ? f.columns[0].type : .record)
      (entry.isSet, entry.isStrict, entry.volatility) = (true, f.isStrict, f.volatility)
      entries.append(entry)
    }
    entries += boundEntries
    let numbers = systemNumbers
    var seen: Set<Signature> = []
    var next = first
    entries.sort {
      $0.name != $1.name ? $0.name < $1.name : $0.arguments.lexicographicallyPrecedes($1.arguments)
    }
    return entries.compactMap { entry in
      let signature = Signature(name: entry.name, arguments: entry.arguments)
      guard seen.insert(signature).inserted else { return nil }
      var entry = entry
      if let known = numbers[signature] {
        entry.number = known
      } else {
        entry.number = next
        next += 1
      }
      return entry
    }
  }()

  /// PostgreSQL's numbers.
  private static let systemNumbers: [Signature: Int] = {
    var numbers: [Signature: Int] = [:]
    let words = FunctionTable.text.split { $0 == " " || $0 == "\n" }
    for at in stride(from: 0, to: words.count - 2, by: 3) {
      let types =
        words[at + 2] == "-" ? [] : words[at + 2].split(separator: ",").map { TypeTable.byName[String($0)]?.id }
      let known = types.compactMap { $0 }
      guard known.count == types.count, let number = Int(words[at]) else { continue }
      numbers[Signature(name: String(words[at + 1]), arguments: known)] = number
    }
    return numbers
  }()

  /// - Throws: undefined_function (42883), ambiguous_function (42725).
  static func number(named name: String) throws(SQLError) -> Int {
    if let known = TypeFunctions.entries.first(where: { $0.name == name }) { return known.number }
    let found = byName[name] ?? []
    guard found.count <= 1 else { throw SQLError(.ambiguousFunction, "more than one function named \"\(name)\"") }
    guard let entry = found.first else { throw SQLError(.undefinedFunction, "function \"\(name)\" does not exist") }
    return entry.number
  }

  private static let byName = Dictionary(grouping: all, by: \.name)
  private static let bySignature: [Signature: Int] = {
    var numbers: [Signature: Int] = [:]
    for entry in all { numbers[Signature(name: entry.name, arguments: entry.arguments)] = entry.number }
    for entry in TypeFunctions.entries {
      numbers[Signature(name: entry.name, arguments: entry.arguments)] = entry.number
    }
    return numbers
  }()
  private static let byFunction: [ObjectIdentifier: Int] = {
    var numbers: [ObjectIdentifier: Int] = [:]
    for entry in all { if let function = entry.function { numbers[function] = entry.number } }
    return numbers
  }()
  private static let byNumber: [Int: Entry] = Dictionary(all.map { ($0.number, $0) }, uniquingKeysWith: { a, _ in a })

  /// The function of a name that takes exactly these types; nil if there is none.
  static func number(_ name: String, _ arguments: [TypeID]) -> Int? {
    bySignature[Signature(name: name, arguments: arguments)]
  }

  /// The number of a function of the registry; 0 for one without a name of its own.
  static func number(of function: ScalarFunction) -> Int {
    byFunction[ObjectIdentifier(function)] ?? number(function.name, function.arguments) ?? 0
  }

  static func entry(_ number: Int) -> Entry? { byNumber[number] }

  /// `lower(text)`; nil if the number is no function's.
  static func signature(of number: Int) -> String? {
    if let known = TypeFunctions.entries.first(where: { $0.number == number }) {
      return Signatures.write(SQLWriter.quoted(known.name), known.arguments)
    }
    return byNumber[number].map { Signatures.write(SQLWriter.quoted($0.name), $0.arguments) }
  }

  static func name(of number: Int) -> String? {
    TypeFunctions.entries.first { $0.number == number }?.name ?? byNumber[number]?.name
  }
}
