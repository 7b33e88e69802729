/// CREATE TRIGGER and its kin.
extension SQLParser {
  /// From CONSTRAINT or TRIGGER on.
  mutating func parseCreateTrigger(orReplace: Bool, _ position: Int) throws(SQLError) -> Statement {
    let isConstraint = take(.constraint)
    try expect(.trigger)
    let name = try parseName()
    let timing: Syntax.CreateTrigger.Timing
    switch token.keyword {
    case .before where !isConstraint: timing = .before
    case .instead where !isConstraint:
      timing = .insteadOf
      advance()
      guard at(.of) else { throw unexpected() }
    case .after: timing = .after
    default: throw unexpected()
    }
    advance()
    var events = [try parseTriggerEvent()]
    while take(.or) {
      let (place, word) = (here, lexer.source(token))
      let event = try parseTriggerEvent()
      guard !events.contains(where: { $0.isSame(as: event) }) else {
        throw SQLError(
          .syntaxError, "duplicate trigger events specified at or near \"\(word)\"", position: place)
      }
      events.append(event)
    }
    try expect(.on)
    var trigger = Syntax.CreateTrigger(
      name: name, orReplace: orReplace, isConstraint: isConstraint, timing: timing, events: events,
      table: try parseQualifiedName(), function: QualifiedName([""]), position: position)
    if isConstraint {
      if take(.from) { trigger.referenced = try parseQualifiedName() }
      trigger.deferral = try parseTriggerDeferral()
    }
    if take(.referencing) {
      while at(.old) || at(.new) { trigger.transitions.append(try parseTransition()) }
      if trigger.transitions.isEmpty { throw unexpected() }
    }
    if take(.for) {
      _ = take(.each)
      trigger.isForEachRow = at(.row)
      guard take(.row) || take(.statement) else { throw unexpected() }
    }
    if take(.when) {
      try expect(.leftParen)
      trigger.condition = try parseExpression()
      try expect(.rightParen)
    }
    try expect(.execute)
    guard take(.function) || take(.procedure) else { throw unexpected() }
    trigger.function = try parseFunctionPath()
    try expect(.leftParen)
    if !at(.rightParen) {
      trigger.arguments = try list { (parser) throws(SQLError) in try parser.parseTriggerArgument() }
    }
    try expect(.rightParen)
    return .createTrigger(trigger)
  }

  private mutating func parseFunctionPath() throws(SQLError) -> QualifiedName {
    let position = here
    guard isTypeFunctionName(token) || isColumnName(token) else { throw unexpected() }
    var parts = [try takeName()]
    while take(.dot) { parts.append(try parseLabel()) }
    return QualifiedName(parts, position: position)
  }

  private mutating func parseTriggerEvent() throws(SQLError) -> Syntax.CreateTrigger.Event {
    switch token.keyword {
    case .insert: advance(); return .insert
    case .delete: advance(); return .delete
    case .truncate: advance(); return .truncate
    case .update:
      advance()
      guard take(.of) else { return .update([]) }
      return .update(try list { (parser) throws(SQLError) in try parser.parseName() })
    default: throw unexpected()
    }
  }

  private mutating func parseTriggerDeferral() throws(SQLError) -> Syntax.Deferral {
    var deferral = Syntax.Deferral()
    while true {
      if at(.not), peek().keyword == .deferrable {
        advance()
        advance()
      } else if take(.deferrable) {
        deferral.deferrable = true
      } else if take(.initially) {
        deferral.initiallyDeferred = at(.deferred)
        guard take(.deferred) || take(.immediate) else { throw unexpected() }
        if deferral.initiallyDeferred { deferral.deferrable = true }
      } else {
        return deferral
      }
    }
  }

  private mutating func parseTransition() throws(SQLError) -> Syntax.CreateTrigger.Transition {
    let isNew = at(.new)
    advance()
    let isTable = at(.table)
    guard take(.table) || take(.row) else { throw unexpected() }
    _ = take(.as)
    return Syntax.CreateTrigger.Transition(isNew: isNew, isTable: isTable, name: try parseName())
  }

  /// A constant or a word; all of them are texts.
  private mutating func parseTriggerArgument() throws(SQLError) -> String {
    switch token.kind {
    case .string: return try parseString()
    case .integer, .decimal:
      defer { advance() }
      return lexer.source(token)
    default: return try parseLabel()
    }
  }

  mutating func parseDropTrigger(_ position: Int) throws(SQLError) -> Statement {
    try expect(.trigger)
    let ifExists = try takeIfExists()
    let name = try parseName()
    try expect(.on)
    return .dropTrigger(
      Syntax.DropTrigger(
        name: name, table: try parseQualifiedName(), ifExists: ifExists, behavior: parseDropBehavior(),
        position: position))
  }

  mutating func parseAlterTrigger(_ position: Int) throws(SQLError) -> Statement {
    try expect(.trigger)
    let name = try parseName()
    try expect(.on)
    let table = try parseQualifiedName()
    guard take(.rename) else { throw at(.depends) || at(.no) ? unsupported("DEPENDS ON EXTENSION") : unexpected() }
    try expect(.to)
    return .renameTrigger(Syntax.RenameTrigger(name: name, table: table, newName: try parseName(), position: position))
  }

  /// `ENABLE [REPLICA | ALWAYS] TRIGGER`, `DISABLE TRIGGER` of ALTER TABLE; nil if something else is switched.
  mutating func parseTriggerSwitch() throws(SQLError) -> Syntax.TriggerSwitch? {
    var next = peek()
    var state: Syntax.TriggerSwitch.State = at(.enable) ? .origin : .disabled
    if at(.enable), next.keyword == .always || next.keyword == .replica {
      state = next.keyword == .always ? .always : .replica
      next = after(next)
    }
    guard at(.enable) || at(.disable), next.keyword == .trigger else { return nil }
    while !take(.trigger) { advance() }
    if take(.all) { return Syntax.TriggerSwitch(which: .all, state: state) }
    if take(.user) { return Syntax.TriggerSwitch(which: .user, state: state) }
    return Syntax.TriggerSwitch(which: .named(try parseName()), state: state)
  }
}

extension Syntax.CreateTrigger.Event {
  fileprivate func isSame(as other: Syntax.CreateTrigger.Event) -> Bool {
    if case .update = self, case .update = other { return true }
    return self == other
  }
}
