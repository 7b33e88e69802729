package import Syntax
internal import Transactions
package import Values

extension SQLSession {
  /// A setting's value as SHOW prints it; nil if there is none of the name.
  package func setting(_ name: String) -> String? {
    switch Settings.folded(name) {
    case "transaction_isolation":
      transaction == nil ? settings.value("default_transaction_isolation") : levelName
    case "transaction_read_only":
      transaction.map { $0.isReadOnly ? "on" : "off" } ?? settings.value("default_transaction_read_only")
    case "transaction_deferrable":
      transaction.map { $0.isDeferrable ? "on" : "off" } ?? settings.value("default_transaction_deferrable")
    case "synod.session_token": token
    case "max_connections": database.activityProvider.map { "\($0.serving.connections)" } ?? settings.value(name)
    case "superuser_reserved_connections":
      database.activityProvider.map { "\($0.serving.reservedConnections)" } ?? settings.value(name)
    case "port": database.activityProvider.map { "\($0.serving.port)" } ?? settings.value(name)
    case "ssl": database.activityProvider?.serving.hasTLS == true ? "on" : "off"
    default: settings.value(name)
    }
  }

  /// Sets a setting for the session, as SET does: for start-up parameters.
  package func set(_ name: String, to value: String) throws(SQLError) {
    if name.lowercased() == "role" || name.lowercased() == "session_authorization" {
      throw SQLError(.featureNotSupported, "parameter \"\(name)\" cannot be set at start-up")
    }
    let normal = try Settings.normalised(name, value, current: settings.value(name))
    settings.set(name, normal)
    report(name)
  }

  /// The settings that a client is told when it connects.
  package var reportedSettings: [(name: String, value: String)] {
    Settings.definitions.filter(\.isReported).map { ($0.name, settings.value($0.name) ?? "") }
  }

  /// How values are printed and read as text in this session.
  package var textFormat: TextFormat {
    if cachedGeneration != settings.generation { readSettings() }
    var format = cachedFormat
    format.now = transactionStart
    return format
  }

  @inline(never)
  private func readSettings() {
    if cachedMeaning != settings.meaning {
      let names = self.names ?? SessionNames(self)
      self.names = names
      cachedFormat = settings.textFormat()
      cachedFormat.names = names
      cachedMeaning = settings.meaning
    }
    let role = settings.value("role") ?? "none"
    cachedUser = role == "none" ? sessionUser : role
    cachedSearchPath = withTemporary(settings.searchPath(user: cachedUser))
    cachedGeneration = settings.generation
  }

  func report(_ name: String) {
    guard let definition = Settings.byName[Settings.folded(name)], definition.isReported, let onReportedSetting else {
      return
    }
    onReportedSetting(definition.name, settings.value(name) ?? "")
  }

  func change(_ name: String, to value: String?, local: Bool) throws(SQLError) {
    let lower = Settings.folded(name)
    let old = settings.value(lower)
    var value = value
    if let written = value, lower == "default_text_search_config" { value = try searchSetting(written) }
    let isUser = lower == "role" || lower == "session_authorization"
    if isUser { try refuseOtherUser(name) }
    if lower == "synod.session_token" { return try setToken(value ?? "") }
    if let value {
      let allowed = try authorize(name, value)
      settings.set(name, isUser ? allowed : try Settings.normalised(name, value, current: old))
    } else {
      if Settings.byName[lower] == nil, !name.contains(".") {
        throw SQLError(.undefinedObject, "unrecognized configuration parameter \"\(name)\"")
      }
      settings.reset(name)
    }
    if lower == "synod.idempotency_key", block == .explicit || block == .implicit { try requireNewKey() }
    if local, localSettings[lower] == nil { localSettings[lower] = old ?? "" }
    if !local { localSettings[lower] = nil }
    if lower == "plpgsql.variable_conflict" { routines.programs = [:] }
    if routines.depth > 0 {
      if local { routines.lastingSettings.remove(lower) } else { routines.lastingSettings.insert(lower) }
    }
    report(name)
    if isUser {
      if lower != "role" {
        localSettings["role"] = local ? localSettings["role"] ?? settings.value("role") : nil
        if value == nil { settings.reset("role") } else { settings.set("role", "none") }
      }
      localSettings["is_superuser"] = local ? localSettings["is_superuser"] ?? settings.value("is_superuser") : nil
      try userChanged()
      report("is_superuser")
    }
  }

  /// A text search configuration with its schema, so that it stays the same whatever the search path becomes.
  private func searchSetting(_ value: String) throws(SQLError) -> String {
    guard let name = try? SQLParser.parseQualifiedName(value) else { return value }
    do throws(SQLError) {
      let catalog: CatalogSnapshot
      if let known = newestCatalog { catalog = known } else { catalog = try database.newestCatalog() }
      let found = try catalog.searchConfiguration(name, searchPath: searchPath)
      return catalog.searchConfigurationName(found.number, searchPath: nil) ?? value
    } catch {
      // PostgreSQL's other languages may be set: what needs them says that they are not here.
      guard error.state == .undefinedObject else { return value }
      throw SQLError(
        .invalidParameterValue, "invalid value for parameter \"default_text_search_config\": \"\(value)\"")
    }
  }

  /// Whose rights count: SET ROLE changes it.
  package var user: String {
    if cachedGeneration != settings.generation { readSettings() }
    return cachedUser
  }
  /// SET SESSION AUTHORIZATION changes it.
  package var sessionUser: String { settings.value("session_authorization") ?? loginUser }

  var searchPath: [String] {
    if cachedGeneration != settings.generation { readSettings() }
    return cachedSearchPath
  }

  static func level(_ name: String) -> IsolationLevel {
    switch name {
    case "serializable": .serializable
    case "repeatable read": .repeatableRead
    default: .readCommitted
    }
  }
  static func name(_ level: IsolationLevel) -> String {
    switch level {
    case .readCommitted: "read committed"
    case .repeatableRead: "repeatable read"
    case .serializable: "serializable"
    }
  }
}
