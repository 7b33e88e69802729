internal import Syntax
internal import Values

// Functions that a table's owner has chosen, in its indexes, checks or query, must not get the rights of whoever maintains the table
// or sets off its foreign keys: that may be a superuser.

extension SQLSession {
  /// Runs `body`, and the functions that it calls, with the rights of `owner` instead of the session's.
  func acting<T>(as owner: ObjectID, _ body: () throws(SQLError) -> T) throws(SQLError) -> T {
    let name = try catalog().role(owner)?.name ?? "none"
    let old = settings.value("role")
    routines.definers += 1
    defer {
      routines.definers -= 1
      if let old { settings.set("role", old) } else { settings.reset("role") }
    }
    settings.set("role", name)
    return try body()
  }

  /// `acting`, and nothing stays behind that would take effect when the session is itself again.
  func restricted<T>(to owner: ObjectID, _ body: () throws(SQLError) -> T) throws(SQLError) -> T {
    guard try rights().id != owner || user != loginUser else { return try body() }
    return try acting(as: owner) { () throws(SQLError) in
      let (values, generation) = (settings.values, settings.generation)
      let outer = (routines.isRestricted, routines.lastingSettings, localSettings)
      routines.isRestricted = true
      defer {
        if settings.generation != generation { for name in settings.restore(values) { report(name) } }
        (routines.isRestricted, routines.lastingSettings, localSettings) = outer
      }
      return try body()
    }
  }

  func requireUnrestricted(to verb: String) throws(SQLError) {
    guard routines.isRestricted else { return }
    throw SQLError(.insufficientPrivilege, "cannot \(verb) within security-restricted operation")
  }

  /// Who acts as another cannot go back to the session's user.
  func refuseOtherUser(_ setting: String) throws(SQLError) {
    guard routines.definers > 0, ["role", "session_authorization"].contains(Settings.folded(setting)) else { return }
    try requireUnrestricted(to: "set parameter \"\(setting)\"")
    throw SQLError(.insufficientPrivilege, "cannot set parameter \"\(setting)\" within security-definer function")
  }
}

extension TableDescriptor {
  /// Whether writing one of its rows may call a function, apart from defaults and triggers.
  var computesOnWrite: Bool {
    !checks.isEmpty || isPartition || live.contains { $0.generated != nil || $0.type.needsCatalog }
      || indexes.contains { $0.predicate != nil || $0.keys.contains { $0.expression != nil } }
  }
}
