internal import Syntax
internal import Values

extension DefinitionRunner {
  private func name(_ role: Syntax.RoleName) throws(SQLError) -> String {
    switch role {
    case .named(let name): return name.text
    case .currentRole, .currentUser: return session.user
    case .sessionUser: return session.sessionUser
    case .everyone: throw SQLError(.reservedName, "role name \"public\" is reserved")
    }
  }

  func find(_ role: Syntax.RoleName) throws(SQLError) -> RoleDescriptor {
    let name = try name(role)
    guard let found = try catalog().role(named: name) else {
      throw SQLError(.undefinedObject, "role \"\(name)\" does not exist")
    }
    return found
  }

  private func find(_ name: Syntax.Name) throws(SQLError) -> RoleDescriptor { try find(.named(name)) }

  func requireAlterable(_ role: RoleDescriptor) throws(SQLError) {
    guard role.isPredefined else { return }
    throw SQLError(.reservedName, "role name \"\(role.name)\" is reserved", detail: "Cannot alter reserved roles.")
  }

  func requireFreeRole(_ name: String) throws(SQLError) {
    // As a value of the setting `role`, "none" means the session's user.
    if name == "none" || name == "public" { throw SQLError(.reservedName, "role name \"\(name)\" is reserved") }
    if name.hasPrefix("pg_") {
      throw SQLError(
        .reservedName, "role name \"\(name)\" is reserved", detail: "Role names starting with \"pg_\" are reserved.")
    }
    guard try catalog().role(named: name) == nil else {
      throw SQLError(.duplicateObject, "role \"\(name)\" already exists")
    }
  }

  func createRole(_ create: Syntax.CreateRole) throws(SQLError) -> String {
    try requireFreeRole(create.name.text)
    var role = RoleDescriptor(id: try newID(), name: create.name.text)
    role.canLogin = create.kind == .user
    try configure(&role, create.options)
    try put(.role(role))
    return "CREATE ROLE"
  }

  private func configure(_ role: inout RoleDescriptor, _ options: [Syntax.RoleOption]) throws(SQLError) {
    for option in options {
      switch option.kind {
      case .superuser(let value): role.isSuperuser = value
      case .createDatabase(let value): role.canCreateDatabase = value
      case .createRole(let value): role.canCreateRole = value
      case .inherit(let value): role.inherits = value
      case .login(let value): role.canLogin = value
      case .replication(let value): role.isReplication = value
      case .bypassRowSecurity(let value): role.bypassesRowSecurity = value
      case .connectionLimit(let text):
        guard let limit = Int(text), limit >= -1 else {
          throw SQLError(.invalidParameterValue, "invalid connection limit: \(text)", position: place(option.position))
        }
        role.connectionLimit = limit
      case .password(let text):
        role.verifier = try text.flatMap { (t) throws(SQLError) in try ScramVerifier.make(t) }
        if text?.isEmpty == true {
          notice(.successfulCompletion, "empty string is not a valid password, clearing password")
        }
      case .validUntil(let text):
        // Kept in one form, whatever it was written in; a nonsense is an error now and not at the next login.
        let arena = Arena()
        defer { withExtendedLifetime(arena) {} }
        let format = session.textFormat
        let until = try Bytes.with(text) { (bytes) throws(SQLError) in
          try TypeCodec.parse(bytes, .timestamptz, arena, format)
        }
        var utc = TextFormat()
        utc.timeZone = .utc
        role.validUntil = until.int == Int64.max ? nil : try TypeCodec.string(until, .timestamptz, utc)
      case .inRole(let roles):
        for parent in roles {
          let parent = try find(parent)
          let isSuperuser = try session.rights().isSuperuser
          guard !parent.isSuperuser || isSuperuser else {
            throw SQLError(.insufficientPrivilege, "must be superuser to alter superusers")
          }
          if !role.memberOf.contains(parent.id) { role.memberOf.append(parent.id) }
        }
      case .members(let roles), .administrators(let roles):
        var isAdministrator = false
        if case .administrators = option.kind { isAdministrator = true }
        for member in roles {
          var changed = try find(member)
          changed.memberOf.removeAll { $0 == role.id }
          changed.memberOf.append(role.id)
          try put(.role(changed))
          let key = AccessKey.object(role.id)
          var list = try catalog().access[key] ?? AccessList()
          list.grant(.member, to: changed.id, by: try session.rights().id, grantable: isAdministrator)
          let final = list
          try apply { $0.access(key, final) }
        }
      case .systemIdentifier: notice(.successfulCompletion, "SYSID can no longer be specified")
      }
    }
  }

  func alterRole(_ alter: Syntax.AlterRole) throws(SQLError) -> String {
    var role = try find(alter.role)
    try requireAlterable(role)
    try configure(&role, alter.options)
    guard role.id != .bootstrapRole || role.isSuperuser else {
      throw SQLError(
        .insufficientPrivilege, "permission denied to alter role",
        detail: "The bootstrap user must have the SUPERUSER attribute.")
    }
    try put(.role(role))
    return "ALTER ROLE"
  }

  func alterRoleSetting(_ alter: Syntax.AlterRoleSetting) throws(SQLError) -> String {
    if let database = alter.database, !session.database.options.isCalled(database.text) {
      throw SQLError(
        .invalidCatalog, "database \"\(database.text)\" does not exist", position: place(database.position))
    }
    if let name = alter.role, name != .everyone {
      var role = try find(name)
      try requireAlterable(role)
      try change(&role.settings, alter.change)
      try put(.role(role))
    } else if var keeper = try catalog().role(.bootstrapRole) {
      // There is one database: what is set for it is set for every role.
      try change(&keeper.commonSettings, alter.change)
      try put(.role(keeper))
    }
    return alter.role == nil ? "ALTER DATABASE" : "ALTER ROLE"
  }

  private func change(
    _ settings: inout [String: String], _ change: Syntax.AlterRoleSetting.Change
  ) throws(SQLError) {
    switch change {
    case .set(let set):
      try session.requireRight(toSet: set.name)
      switch set.value {
      case .values(let values):
        // One text with commas is taken for a list, where PostgreSQL has it for a single name.
        let isList = values.count == 1 && SQLSession.text(values[0]).contains(",")
        let text = isList ? SQLSession.text(values[0]) : SQLSession.text(values, of: set.name)
        settings[set.name] = try Settings.normalised(set.name, text)
      case .defaultValue: settings[set.name] = nil
      case .fromCurrent: settings[set.name] = session.setting(set.name)
      }
    case .reset(let reset):
      if let name = reset.name { settings[name] = nil } else { settings = [:] }
    }
  }

  func dropRole(_ drop: Syntax.DropRole) throws(SQLError) -> String {
    for name in drop.roles {
      let text = try self.name(name)
      guard let role = try catalog().role(named: text) else {
        if drop.ifExists {
          notice(.successfulCompletion, "role \"\(text)\" does not exist, skipping")
          continue
        }
        throw SQLError(.undefinedObject, "role \"\(text)\" does not exist")
      }
      guard role.id != .bootstrapRole, !role.isPredefined else {
        throw SQLError(.dependentObjects, "cannot drop role \(role.name) because it is required by the database system")
      }
      guard role.name != session.user, role.name != session.sessionUser else {
        throw SQLError(SQLState(rawValue: "55006"), "current user cannot be dropped")
      }
      let dependents = try dependents(of: role)
      guard dependents.isEmpty else {
        throw SQLError(
          .dependentObjects, "role \"\(role.name)\" cannot be dropped because some objects depend on it",
          detail: dependents.joined(separator: "\n"))
      }
      let members = try catalog().roles.filter { $0.memberOf.contains(role.id) }
      let lists = try catalog().access.all.filter { _, list in list.entries.contains { $0.grantee == role.id } }
      try apply { changes in
        for var member in members {
          member.memberOf.removeAll { $0 == role.id }
          changes.put(.role(member))
        }
        for (key, list) in lists {
          var left = list
          left.entries.removeAll { $0.grantee == role.id }
          changes.access(key, left.stored(under: key))
        }
        changes.remove(.role(role))
      }
    }
    return "DROP ROLE"
  }

  /// GRANT role TO role. Who granted what, and with ADMIN OPTION, is the granted role's access list.
  func grantRole(_ grant: Syntax.GrantRole) throws(SQLError) -> String {
    let rights = try session.rights()
    for granted in grant.granted {
      let parent = try find(.named(granted))
      let key = AccessKey.object(parent.id)
      var list = try catalog().access[key] ?? AccessList()
      let mayGrant =
        rights.isSuperuser || (rights.role?.canCreateRole == true && !parent.isSuperuser)
        || list.grantable(by: rights.roles).contains(.member)
      guard mayGrant, !parent.isSuperuser || rights.isSuperuser else {
        throw SQLError(.insufficientPrivilege, "must have admin option on role \"\(parent.name)\"")
      }
      for member in grant.roles {
        var role = try self.find(member)
        if role.isPredefined {
          throw SQLError(.featureNotSupported, "predefined role \"\(role.name)\" cannot be a member of another role")
        }
        let isMember = role.memberOf.contains(parent.id)
        if grant.isGrant {
          guard try !catalog().memberships(parent, inheritedOnly: false).contains(role.id) else {
            throw SQLError(
              SQLState(rawValue: "0LP01"), "role \"\(parent.name)\" is a member of role \"\(role.name)\"")
          }
          if isMember, !grant.adminOption || list.grantable(by: [role.id]).contains(.member) {
            notice(
              .duplicateObject, "role \"\(role.name)\" is already a member of role \"\(parent.name)\"")
          }
          list.entries.removeAll { $0.grantee == role.id }
          list.grant(.member, to: role.id, by: rights.id, grantable: grant.adminOption)
        } else {
          guard isMember else {
            sink.notice(
              SQLNotice(
                .warning,
                SQLError(
                  SQLState(rawValue: "01000"),
                  "role \"\(role.name)\" is not a member of role \"\(parent.name)\"")))
            continue
          }
          if grant.adminOption {
            for index in list.entries.indices where list.entries[index].grantee == role.id {
              list.entries[index].grantable = []
            }
            continue
          }
          list.entries.removeAll { $0.grantee == role.id }
        }
        role.memberOf.removeAll { $0 == parent.id }
        if grant.isGrant { role.memberOf.append(parent.id) }
        try put(.role(role))
      }
      let final = list
      try apply { $0.access(key, final.entries.isEmpty ? nil : final) }
    }
    return grant.isGrant ? "GRANT ROLE" : "REVOKE ROLE"
  }
}
