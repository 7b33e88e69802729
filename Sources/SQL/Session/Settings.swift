internal import Syntax
internal import Transactions
internal import Values

// The settings that clients find: PostgreSQL's names, with the meaning they have there.
//
// SET is undone when its transaction rolls back; SET LOCAL also when it commits.

/// What a setting is and allows.
struct SettingDefinition: Sendable {
  enum Kind: Sendable {
    case boolean
    case integer(ClosedRange<Int64>, unit: String)
    case real
    /// Milliseconds, also parts of them.
    case duration(ClosedRange<Double>)
    case choice([String])
    case text
  }
  let name: String
  let kind: Kind
  let initial: String
  /// May be set, or only shown.
  let isFixed: Bool
  let description: String
  /// Whether clients are told of changes (ParameterStatus).
  let isReported: Bool
}

extension SettingDefinition.Kind {
  /// What pg_settings tells of it: vartype, unit, the least and the greatest value, and the choices.
  var shown: (type: String, unit: String?, bounds: (String, String)?, choices: [String]?) {
    switch self {
    case .boolean: ("bool", nil, nil, nil)
    case .integer(let range, let unit):
      ("integer", unit.isEmpty ? nil : unit, ("\(range.lowerBound)", "\(range.upperBound)"), nil)
    case .real: ("real", nil, nil, nil)
    case .duration(let range): ("real", "ms", (Settings.plain(range.lowerBound), Settings.plain(range.upperBound)), nil)
    case .choice(let choices): ("enum", nil, nil, choices)
    case .text: ("string", nil, nil, nil)
    }
  }

  /// A value as a bare number of the unit.
  func plain(_ value: String) -> String {
    switch self {
    case .integer(_, let unit): Settings.parseInteger(value, unit: unit).map(String.init) ?? value
    case .duration: Settings.parse(value, unit: "ms").map(Settings.plain) ?? value
    default: value
    }
  }
}

struct Settings: Sendable {
  static let definitions: [SettingDefinition] = {
    func make(
      _ name: String, _ kind: SettingDefinition.Kind, _ initial: String, _ description: String, fixed: Bool = false,
      reported: Bool = false
    ) -> SettingDefinition {
      SettingDefinition(
        name: name, kind: kind, initial: initial, isFixed: fixed, description: description, isReported: reported)
    }
    let milliseconds = SettingDefinition.Kind.integer(0...Int64(Int32.max), unit: "ms")
    let levels = SettingDefinition.Kind.choice([
      "serializable", "repeatable read", "read committed", "read uncommitted",
    ])
    return [
      make(
        "application_name", .text, "", "Sets the application name to be reported in statistics and logs.",
        reported: true),
      make("bytea_output", .choice(["hex", "escape"]), "hex", "Sets the output format for bytea."),
      make(
        "client_encoding", .text, "UTF8", "Sets the client's character set encoding.", reported: true),
      make(
        "client_min_messages",
        .choice(["debug5", "debug4", "debug3", "debug2", "debug1", "log", "notice", "warning", "error"]), "notice",
        "Sets the message levels that are sent to the client."),
      make("DateStyle", .text, "ISO, MDY", "Sets the display format for date and time values.", reported: true),
      make(
        "default_transaction_deferrable", .boolean, "off", "Sets the default deferrable status of new transactions."),
      make(
        "default_transaction_isolation", levels, "read committed",
        "Sets the transaction isolation level of each new transaction."),
      make(
        "default_transaction_read_only", .boolean, "off", "Sets the default read-only status of new transactions.",
        reported: true),
      make("data_directory_mode", .text, "0700", "Shows the mode of the data directory.", fixed: true),
      make("default_tablespace", .text, "", "Sets the default tablespace to create tables and indexes in."),
      make("default_table_access_method", .text, "heap", "Sets the default table access method for new tables."),
      make("default_with_oids", .boolean, "off", "Create new tables with OIDs by default."),
      make("check_function_bodies", .boolean, "on", "Check routine bodies during CREATE FUNCTION."),
      make("pg_trgm.similarity_threshold", .real, "0.3", "Sets the threshold used by the % operator."),
      make("pg_trgm.word_similarity_threshold", .real, "0.6", "Sets the threshold used by the <% operator."),
      make(
        "pg_trgm.strict_word_similarity_threshold", .real, "0.5", "Sets the threshold used by the <<% operator."),
      make("enable_bitmapscan", .boolean, "on", "Enables the planner's use of several indexes for one scan."),
      make("enable_hashjoin", .boolean, "on", "Enables the planner's use of hash join plans."),
      make("enable_indexscan", .boolean, "on", "Enables the planner's use of index-scan plans."),
      make(
        "cursor_tuple_fraction", .real, "0.1",
        "Sets the planner's estimate of the fraction of a cursor's rows that will be retrieved."),
      make("enable_memoize", .boolean, "on", "Enables the planner's use of memoization."),
      make("enable_mergejoin", .boolean, "on", "Enables the planner's use of merge join plans."),
      make("enable_nestloop", .boolean, "on", "Enables the planner's use of nested-loop join plans."),
      make("enable_seqscan", .boolean, "on", "Enables the planner's use of sequential-scan plans."),
      make(
        "extra_float_digits", .integer(-15...3, unit: ""), "1",
        "Sets the number of digits displayed for floating-point values."),
      make(
        "idle_in_transaction_session_timeout", milliseconds, "0",
        "Sets the maximum allowed idle time between queries, when in a transaction."),
      make(
        "idle_session_timeout", milliseconds, "0",
        "Sets the maximum allowed idle time between queries, when not in a transaction."),
      make(
        "in_hot_standby", .boolean, "off", "Shows whether hot standby is currently active.", fixed: true, reported: true
      ),
      make(
        "integer_datetimes", .boolean, "on", "Shows whether datetimes are integer based.", fixed: true, reported: true),
      make(
        "IntervalStyle", .choice(["postgres", "postgres_verbose", "sql_standard", "iso_8601"]), "postgres",
        "Sets the display format for interval values.", reported: true),
      make(
        "is_superuser", .boolean, "on", "Shows whether the current user is a superuser.", fixed: true, reported: true),
      make("jit", .boolean, "off", "Allow JIT compilation."),
      make("lc_collate", .text, "C", "Shows the collation order locale.", fixed: true),
      make("lc_ctype", .text, "C", "Shows the character classification and case conversion locale.", fixed: true),
      make("lc_messages", .text, "C", "Sets the language in which messages are displayed."),
      make("lc_monetary", .text, "C", "Sets the locale for formatting monetary amounts."),
      make("lc_numeric", .text, "C", "Sets the locale for formatting numbers."),
      make("lc_time", .text, "C", "Sets the locale for formatting date and time values."),
      make("lock_timeout", milliseconds, "0", "Sets the maximum allowed duration of any wait for a lock."),
      make(
        "max_identifier_length", .integer(63...63, unit: ""), "63", "Shows the maximum identifier length.", fixed: true),
      make(
        "max_prepared_transactions", .integer(0...262_143, unit: ""), "100",
        "Sets the maximum number of simultaneously prepared transactions."),
      make(
        "max_replication_slots", .integer(262_143...262_143, unit: ""), "262143",
        "Sets the maximum number of simultaneously defined replication slots.", fixed: true),
      make(
        "wal_level", .choice(["logical"]), "logical", "Sets the level of information written to the WAL.", fixed: true),
      make("max_index_keys", .integer(32...32, unit: ""), "32", "Shows the maximum number of index keys.", fixed: true),
      make(
        "password_encryption", .choice(["scram-sha-256"]), "scram-sha-256",
        "Chooses the algorithm for encrypting passwords."),
      make("plpgsql.check_asserts", .boolean, "on", "Perform checks given in ASSERT statements."),
      make(
        "plpgsql.variable_conflict", .choice(["error", "use_variable", "use_column"]), "error",
        "Sets handling of conflicts between PL/pgSQL variable names and table column names."),
      make("row_security", .boolean, "on", "Enable row security."),
      make(
        "search_path", .text, "\"$user\", public",
        "Sets the schema search order for names that are not schema-qualified."),
      make("seq_page_cost", .real, "1", "Sets the planner's estimate of the cost of a sequentially fetched disk page."),
      make(
        "server_encoding", .text, "UTF8", "Shows the server (database) character set encoding.", fixed: true,
        reported: true),
      make(
        "session_replication_role", .choice(["origin", "replica", "local"]), "origin",
        "Sets the session's behavior for triggers and rewrite rules."),
      make("server_version", .text, "15.8", "Shows the server version.", fixed: true, reported: true),
      make(
        "server_version_num", .integer(150008...150008, unit: ""), "150008", "Shows the server version as an integer.",
        fixed: true),
      make("role", .text, "none", "Sets the current role."),
      make("session_authorization", .text, "synod", "Sets the session user name.", fixed: true, reported: true),
      make(
        "standard_conforming_strings", .boolean, "on", "Causes '...' strings to treat backslashes literally.",
        reported: true),
      make("statement_timeout", milliseconds, "0", "Sets the maximum allowed duration of any statement."),
      make(
        "synod.fence", .text, "",
        "Names a lease and its token, name:token, without which the transaction does not commit; empty for none."),
      make(
        "synod.idempotency_key", .text, "",
        "Names the transaction, so that it commits once however often it is tried; empty for none."),
      make(
        "synod.max_staleness", milliseconds, "1s",
        "Sets how old a node's state may be for reads with synod.read_consistency = bounded."),
      make(
        "synod.read_consistency", .choice(["linearizable", "leader", "session", "bounded", "stale"]), "linearizable",
        "Sets what reads must show: everything committed anywhere, what this session has seen, or this node's state."),
      make(
        "synod.report_session_token", .boolean, "off",
        "Reports synod.session_token after each commit (always with synod.read_consistency = session)."),
      make("synod.second_plans", .boolean, "on", "Tries another plan where the rows for a limit come late."),
      make("synod.session_token", .text, "", "Names what this session has seen, for a session on another node."),
      make("synchronize_seqscans", .boolean, "on", "Enable synchronized sequential scans."),
      make(
        "synchronous_commit", .choice(["on", "off", "local", "remote_write", "remote_apply"]), "on",
        "Sets the current transaction's synchronization level."),
      make(
        "temp_file_limit", .integer(-1...Int64(Int32.max), unit: "kB"), "-1",
        "Limits the total size of all temporary files used by each process."),
      make("TimeZone", .text, "UTC", "Sets the time zone for displaying and interpreting time stamps.", reported: true),
      make("transaction_deferrable", .boolean, "off", "Whether to defer a read-only serializable transaction."),
      make("transaction_isolation", levels, "read committed", "Sets the current transaction's isolation level."),
      make("transaction_read_only", .boolean, "off", "Sets the current transaction's read-only status."),
      make(
        "work_mem", .integer(64...Int64(Int32.max), unit: "kB"), "256MB",
        "Sets the maximum memory to be used for query workspaces."),
      make(
        "xmloption", .choice(["content", "document"]), "content",
        "Sets whether XML data is to be considered as documents or content fragments."),
    ] + ServerSettings.all + PassiveSettings.all
  }()
  static let byName: [String: SettingDefinition] = Dictionary(
    uniqueKeysWithValues: definitions.map { ($0.name.lowercased(), $0) })

  private static let defaults = SettingValues(byName.mapValues(\.initial))

  /// What was ever set, by names in small letters; the rest is as it is defined. Few, for each transaction that sets one has
  /// a copy.
  private(set) var values: SettingValues
  /// The same number stands for the same values.
  private(set) var generation: UInt64 = 0
  private var changes: UInt64 = 0
  /// Another number after each change by which a statement's text may mean something else. Many applications set a tenant, a
  /// role or a time limit in each transaction.
  private(set) var meaning: UInt64 = 0
  private var known: Frequent?
  private var initial: [String: String]

  init(_ overrides: [String: String]) {
    var values: [String: String] = [:]
    for (name, value) in overrides { values[name.lowercased()] = value }
    self.values = SettingValues(values)
    initial = values
  }

  /// What every statement and transaction asks for, read once after each change. An object, for it is asked for several times
  /// a statement, and a copy of its texts would cost more than the question.
  final class Frequent: Sendable {
    let isolation: IsolationLevel
    let isolationName: String
    let isReadOnly: Bool
    let isDeferrable: Bool
    let lockTimeoutMilliseconds: Int64
    let statementTimeoutMilliseconds: Int64
    let isSynchronous: Bool
    let workMemoryKibibytes: Int64
    let idleInTransactionTimeoutMilliseconds: Int64
    let idleTimeoutMilliseconds: Int64
    /// Nil: none.
    let idempotencyKey: String?
    /// Nil: none.
    let fence: String?
    let reportsToken: Bool
    /// Whether `'…'` has escapes, as before standard_conforming_strings.
    let escapesStrings: Bool
    let checksAsserts: Bool
    let triesSecondPlans: Bool
    enum MessageLevel: Comparable { case debug, notice, warning, error }
    let leastMessage: MessageLevel

    fileprivate init(_ settings: Settings) {
      let level = settings.value("default_transaction_isolation")
      isolation = SQLSession.level(level ?? "")
      isolationName = level ?? SQLSession.name(.readCommitted)
      isReadOnly = settings.isOn("default_transaction_read_only")
      isDeferrable = settings.isOn("default_transaction_deferrable")
      lockTimeoutMilliseconds = settings.integer("lock_timeout")
      statementTimeoutMilliseconds = settings.integer("statement_timeout")
      isSynchronous = settings.value("synchronous_commit") != "off"
      escapesStrings = !settings.isOn("standard_conforming_strings")
      checksAsserts = settings.isOn("plpgsql.check_asserts")
      triesSecondPlans = settings.isOn("synod.second_plans")
      leastMessage =
        switch settings.value("client_min_messages") ?? "" {
        case "error": .error
        case "warning": .warning
        case let name: name.hasPrefix("debug") ? .debug : .notice
        }
      workMemoryKibibytes = settings.integer("work_mem")
      idleInTransactionTimeoutMilliseconds = settings.integer("idle_in_transaction_session_timeout")
      idleTimeoutMilliseconds = settings.integer("idle_session_timeout")
      idempotencyKey = settings.value("synod.idempotency_key").flatMap { $0.isEmpty ? nil : $0 }
      fence = settings.value("synod.fence").flatMap { $0.isEmpty ? nil : $0 }
      reportsToken =
        settings.isOn("synod.report_session_token") || settings.value("synod.read_consistency") == "session"
    }
  }

  var frequent: Frequent {
    mutating get {
      if let known { return known }
      let read = Frequent(self)
      known = read
      return read
    }
  }

  /// In small letters, as most names come.
  static func folded(_ name: String) -> String {
    if SettingValues.isRoleOrPath(name) { return name }
    return name.utf8.contains { $0 &- 65 < 26 || $0 >= 128 } ? name.lowercased() : name
  }

  func value(_ name: String) -> String? {
    let name = Self.folded(name)
    return values[name] ?? Self.defaults[name]
  }
  func isOn(_ name: String) -> Bool { value(name) == "on" }

  /// An integer setting in its base unit.
  func integer(_ name: String) -> Int64 {
    guard let text = value(name), text != "0", case .integer(_, let unit)? = Settings.byName[Self.folded(name)]?.kind
    else { return 0 }
    return Settings.parseInteger(text, unit: unit) ?? 0
  }

  /// The value in its normal form. DateStyle keeps of `current` what `value` does not name.
  ///
  /// - Throws: undefined_object (42704), invalid_parameter_value (22023), cant_change_runtime_param (55P02).
  static func normalised(_ name: String, _ value: String, current: String? = nil) throws(SQLError) -> String {
    guard let definition = byName[name.lowercased()] else {
      // Names with a dot are the user's own.
      if name.contains(".") {
        try checkOwn(name)
        return value
      }
      throw SQLError(.undefinedObject, "unrecognized configuration parameter \"\(name)\"")
    }
    if definition.isFixed {
      throw SQLError(SQLState(rawValue: "55P02"), "parameter \"\(definition.name)\" cannot be changed")
    }
    func invalid(_ hint: String? = nil) -> SQLError {
      SQLError(
        .invalidParameterValue, "invalid value for parameter \"\(definition.name)\": \"\(value)\"", hint: hint)
    }
    switch definition.kind {
    case .boolean:
      switch value.lowercased() {
      case "on", "true", "yes", "1", "t", "y": return "on"
      case "off", "false", "no", "0", "f", "n": return "off"
      default: throw SQLError(.invalidParameterValue, "parameter \"\(definition.name)\" requires a Boolean value")
      }
    case .integer(let range, let unit):
      guard let number = parseInteger(value, unit: unit) else { throw invalid() }
      guard range.contains(number) else {
        throw SQLError(
          .invalidParameterValue,
          "\(number)\(unit.isEmpty ? "" : " \(unit)") is outside the valid range for parameter \"\(definition.name)\" (\(range.lowerBound) .. \(range.upperBound))"
        )
      }
      return format(number, unit: unit)
    case .real:
      guard let number = Double(value), !number.isNaN else { throw invalid() }
      return value
    case .duration(let range):
      guard let number = parse(value, unit: "ms"), !number.isNaN else { throw invalid() }
      guard range.contains(number) else {
        let bounds = [range.lowerBound, range.upperBound].map { plain($0) }
        throw SQLError(
          .invalidParameterValue,
          "\(plain(number)) ms is outside the valid range for parameter \"\(definition.name)\" (\(bounds[0]) .. \(bounds[1]))"
        )
      }
      let micros = (number * 1000).rounded()
      return micros.truncatingRemainder(dividingBy: 1000) == 0
        ? format(Int64(micros) / 1000, unit: "ms") : "\(Int64(micros))us"
    case .choice(let choices):
      guard let choice = choices.first(where: { $0.lowercased() == value.lowercased() }) else {
        throw invalid("Available values: \(choices.joined(separator: ", ")).")
      }
      return choice
    case .text: return try text(definition, value, current)
    }
  }

  static func plain(_ number: Double) -> String {
    Int64(exactly: number).map(String.init) ?? "\(number)"
  }

  /// - Throws: 42602 for what no setting of an application's own can be called.
  private static func checkOwn(_ name: String) throws(SQLError) {
    func refuse(_ detail: String) -> SQLError {
      SQLError(.invalidName, "invalid configuration parameter name \"\(name)\"", detail: detail)
    }
    let isPlain = name.split(separator: ".", omittingEmptySubsequences: false).allSatisfy { part in
      guard let first = part.utf8.first, first == 95 || first >= 128 || first | 0x20 &- 97 < 26 else { return false }
      return part.utf8.allSatisfy { $0 == 95 || $0 == 36 || $0 >= 128 || $0 | 0x20 &- 97 < 26 || $0 &- 48 < 10 }
    }
    guard isPlain else {
      throw refuse("Custom parameter names must be two or more simple identifiers separated by dots.")
    }
    guard !name.lowercased().hasPrefix("plpgsql.") else { throw refuse("\"plpgsql\" is a reserved prefix.") }
  }

  private static func text(
    _ definition: SettingDefinition, _ value: String, _ current: String?
  ) throws(SQLError) -> String {
    switch definition.name {
    case "DateStyle":
      let inForce = try current.map { (text) throws(SQLError) in try DateStyleSetting(text) }
      return try DateStyleSetting(value, current: inForce).text
    case "client_encoding":
      return try clientEncoding(value)
    case "TimeZone": return try TimeZone.setting(value).name
    case "default_text_search_config":
      // What an application made itself, the catalog knows: see SQLSession.searchSetting.
      if value.contains("."), !value.hasPrefix("pg_catalog.") { return value }
      let name = String(value.split(separator: ".").last ?? "")
      do throws(SQLError) { _ = try TextConfiguration.named(name) } catch {
        // PostgreSQL's other languages may be set: what needs them says that they are not here.
        guard error.state != .undefinedObject else {
          throw SQLError(.invalidParameterValue, "invalid value for parameter \"\(definition.name)\": \"\(value)\"")
        }
      }
      return "pg_catalog.\(name)"
    case "synod.fence":
      if !value.isEmpty { _ = try Fence(value) }
      return value
    default: return value
    }
  }

  /// The normal name of an encoding in which a client may talk.
  private static func clientEncoding(_ value: String) throws(SQLError) -> String {
    // The JDBC driver once compared what it had set; PostgreSQL gives this name back to this day.
    if value == "UNICODE" { return value }
    func invalid(_ detail: String? = nil, _ state: SQLState = .invalidParameterValue, hint: String? = nil) -> SQLError {
      SQLError(state, "invalid value for parameter \"client_encoding\": \"\(value)\"", detail: detail, hint: hint)
    }
    guard let name = ClientEncoding.normalName(value) else { throw invalid() }
    if name == ClientEncoding.untranslated {
      throw invalid("Conversion between \(name) and UTF8 is not supported.", .featureNotSupported)
    }
    do throws(SQLError) { _ = try ClientEncoding.named(name) } catch {
      throw invalid(error.message, error.state, hint: error.hint)
    }
    return name
  }

  private static let units: [String: (String, Double)] = [
    "us": ("ms", 0.001), "ms": ("ms", 1), "s": ("ms", 1000), "min": ("ms", 60_000), "h": ("ms", 3_600_000),
    "d": ("ms", 86_400_000), "B": ("kB", 1.0 / 1024), "kB": ("kB", 1), "MB": ("kB", 1024), "GB": ("kB", 1_048_576),
    "TB": ("kB", 1_073_741_824),
  ]

  static func parseInteger(_ text: String, unit: String) -> Int64? {
    parse(text, unit: unit).flatMap { Int64(exactly: $0.rounded()) }
  }

  /// A number in `unit`, whichever it is written in.
  static func parse(_ text: String, unit: String) -> Double? {
    let trimmed = text.utf8.contains(32) ? text.split(separator: " ").joined() : text
    // No unit begins with an e.
    let end = trimmed.utf8.firstIndex { $0 &- 48 > 9 && !"+-.eE".utf8.contains($0) } ?? trimmed.endIndex
    let digits = String(trimmed[..<end])
    guard let number = Int(digits).map(Double.init) ?? Double(digits), abs(number) < 1e15 else { return nil }
    let suffix = String(trimmed[end...])
    if suffix.isEmpty { return number }
    guard let (base, factor) = units[suffix], base == unit else { return nil }
    return number * factor
  }

  /// As SHOW prints it: in the largest unit that divides it.
  static func format(_ number: Int64, unit: String) -> String {
    if number <= 0 || unit.isEmpty { return "\(number)" }
    let scale: [(String, Int64)] =
      unit == "ms"
      ? [("d", 86_400_000), ("h", 3_600_000), ("min", 60_000), ("s", 1000), ("ms", 1)]
      : [("TB", 1 << 30), ("GB", 1 << 20), ("MB", 1024), ("kB", 1)]
    for (suffix, factor) in scale where number % factor == 0 { return "\(number / factor)\(suffix)" }
    return "\(number)\(unit)"
  }

  /// What no answer of a plan depends on, as none does on settings with a dot.
  private static let besideMeaning: Set<String> = [
    "application_name", "idle_in_transaction_session_timeout", "idle_session_timeout", "is_superuser", "lock_timeout",
    "statement_timeout", "synchronous_commit", "work_mem",
  ]
  private static func hasMeaning(_ name: String) -> Bool {
    !name.utf8.contains(UInt8(ascii: ".")) && !besideMeaning.contains(name)
  }

  private mutating func store(_ name: String, _ value: String?) {
    guard !Self.isSame(self.value(name), value) else { return }
    values[name] = value
    changes &+= 1
    generation = changes
    // Kept plans compare those by themselves.
    if SettingValues.isRoleOrPath(name) { return }
    if Self.hasMeaning(name) { meaning &+= 1 }
    if Self.mayBeFrequent(name) { known = nil }
  }

  /// Byte for byte: to Swift an accent is the same whether it is a part of its letter or follows it.
  private static func isSame(_ a: String?, _ b: String?) -> Bool {
    guard let a, let b else { return a == b }
    return a.utf8.count == b.utf8.count && a.utf8.elementsEqual(b.utf8)
  }

  /// False of what applications set for themselves, and of what many set with each request.
  private static func mayBeFrequent(_ name: String) -> Bool {
    if name.utf8.contains(UInt8(ascii: ".")) { return name.hasPrefix("synod.") || name.hasPrefix("plpgsql.") }
    return name != "is_superuser" && name != "application_name" && name != "timezone"
  }

  mutating func set(_ name: String, _ value: String) { store(Self.folded(name), value) }
  mutating func reset(_ name: String) {
    let name = Self.folded(name)
    store(name, initialValue(name) ?? (isOwn(name) ? "" : nil))
  }
  /// All values are again those of an earlier generation: what was kept for it holds.
  mutating func resume(generation earlier: UInt64) { generation = earlier }
  /// Goes back to earlier `values`, and returns the names of those that are others now. A setting of an application's own that
  /// was once set is there to the session's end, and empty where it has no value.
  mutating func restore(_ earlier: SettingValues) -> [String] {
    var changed: [String] = []
    for (name, value) in values.all {
      let wanted = earlier[name] ?? Self.defaults[name] ?? initial[name] ?? ""
      guard !Self.isSame(wanted, value) else { continue }
      store(name, wanted)
      changed.append(name)
    }
    return changed
  }
  /// The same, and those of applications' own are there only if `other` has them.
  mutating func replace(by other: SettingValues) -> [String] {
    let changed = Set((values.all + other.all).map(\.key)).filter { name in
      values[name].map { !Self.isSame($0, other[name]) } ?? true
    }
    for name in changed { store(name, other[name]) }
    return changed.sorted()
  }
  private func isOwn(_ name: String) -> Bool { values[name] != nil && Settings.byName[name] == nil }
  /// Those that RESET would change.
  var changedNames: [String] { values.all.compactMap { Self.isSame($1, initial[$0] ?? Self.defaults[$0]) ? nil : $0 } }
  /// The settings of applications' own that the session has.
  var ownNames: [String] { values.all.map(\.key).filter(isOwn) }
  func initialValue(_ name: String) -> String? {
    let name = Self.folded(name)
    return initial[name] ?? Self.defaults[name]
  }
  /// What RESET goes back to.
  mutating func setInitial(_ name: String, _ value: String) {
    initial[name.lowercased()] = value
    set(name, value)
  }

  /// The schemas of search_path, without those that stand for nothing.
  mutating func searchPath(user: String) -> [String] {
    let text = value("search_path") ?? "public"
    let known = paths.first { Self.isSame($0.text, text) }?.names
    let names = known ?? Self.identifiers(text)
    if known == nil { paths = paths.suffix(3) + [(text, names)] }
    return names.contains("$user") ? names.map { $0 == "$user" ? user : $0 } : names
  }
  /// The last ones that were read: a function with a path of its own changes it twice a call.
  private var paths: [(text: String, names: [String])] = []

  /// The names in a list with commas between them: folded, unless they are quoted.
  static func identifiers(_ list: String) -> [String] {
    var names: [String] = []
    var rest = Substring(list)
    while true {
      rest = rest.drop { $0 == " " }
      guard let first = rest.first else { return names }
      var name = ""
      if first == "\"" {
        rest.removeFirst()
        while let quote = rest.firstIndex(of: "\"") {
          name += rest[..<quote]
          rest = rest[rest.index(after: quote)...]
          // A doubled quote stands for one.
          guard rest.first == "\"" else { break }
          name += "\""
          rest.removeFirst()
        }
      }
      let plain = rest.prefix { $0 != "," }
      name += first == "\"" ? "" : plain.lowercased()
      rest = rest.dropFirst(plain.count + 1)
      while first != "\"", name.last == " " { name.removeLast() }
      if !name.isEmpty { names.append(name) }
    }
  }

  /// How values are read and printed.
  func textFormat() -> TextFormat {
    var format = TextFormat()
    format.timeZone = (try? TimeZone.setting(value("timezone") ?? "UTC")) ?? .utc
    format.extraFloatDigits = Int(integer("extra_float_digits"))
    format.byteaHex = value("bytea_output") != "escape"
    if let text = values["datestyle"], text != "ISO, MDY", let style = try? DateStyleSetting(text) {
      format.dateOrder = style.order
      format.dateStyle = style.style
    }
    switch value("intervalstyle") {
    case "iso_8601": format.intervalStyle = .iso8601
    case "sql_standard": format.intervalStyle = .sqlStandard
    case "postgres_verbose": format.intervalStyle = .postgresVerbose
    default: format.intervalStyle = .postgres
    }
    return format
  }
}

/// `DateStyle`: how dates are printed, and the order of day, month and year. What a change does not name stays.
struct DateStyleSetting {
  var style = TextFormat.DateStyle.iso
  var order = TextFormat.DateOrder.mdy

  /// - Parameter current: what is in force.
  init(_ text: String, current: DateStyleSetting? = nil) throws(SQLError) {
    if let current { self = current }
    var hasStyle = false
    var hasOrder = false
    var conflicts = false
    func set(_ style: TextFormat.DateStyle) {
      conflicts = conflicts || (hasStyle && self.style != style)
      self.style = style
      hasStyle = true
    }
    func set(_ order: TextFormat.DateOrder) {
      conflicts = conflicts || (hasOrder && self.order != order)
      self.order = order
      hasOrder = true
    }
    for part in text.split(separator: ",") {
      let word = part.split(separator: " ").joined().lowercased()
      switch word {
      case "iso": set(.iso)
      case "sql": set(.sql)
      case _ where word.hasPrefix("postgres"): set(.postgres)
      case _ where word.hasPrefix("german"):
        set(.german)
        // German dates are read as they are printed, unless an order is named.
        if !hasOrder { order = .dmy }
      case "mdy", "us": set(.mdy)
      case _ where word.hasPrefix("noneuro"): set(.mdy)
      case "dmy": set(.dmy)
      case _ where word.hasPrefix("euro"): set(.dmy)
      case "ymd": set(.ymd)
      case "default":
        if !hasStyle { style = .iso }
        if !hasOrder { order = .mdy }
      default:
        throw SQLError(
          .invalidParameterValue, "invalid value for parameter \"DateStyle\": \"\(text)\"",
          detail: "Unrecognized key word: \"\(word)\".")
      }
    }
    guard !conflicts else {
      throw SQLError(
        .invalidParameterValue, "invalid value for parameter \"DateStyle\": \"\(text)\"",
        detail: "Conflicting \"datestyle\" specifications.")
    }
  }
  var text: String {
    let name =
      switch style {
      case .iso: "ISO"
      case .sql: "SQL"
      case .postgres: "Postgres"
      case .german: "German"
      }
    let suffix =
      switch order {
      case .mdy: "MDY"
      case .dmy: "DMY"
      case .ymd: "YMD"
      }
    return "\(name), \(suffix)"
  }
}
