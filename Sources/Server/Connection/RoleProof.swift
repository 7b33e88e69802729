internal import Encoding
internal import Platform
internal import SQL
internal import Transactions
internal import Values

/// What a role was when somebody showed its password. A token of the console or of etcd's API opens sessions without one, so it
/// must not outlive the password, or pass to the next role of the name.
struct RoleProof: Hashable, Sendable {
  var role: UInt32
  /// Tells its password from the next.
  var digest: UInt64
  /// A node that has not applied this version knows no better.
  var version: UInt64

  func isSame(as other: RoleProof?) -> Bool { role == other?.role && digest == other?.digest }
}

extension Server {
  /// Up to where this node knows the roles; nil on a witness.
  var appliedVersion: UInt64? {
    services.cluster?.keepsState == false ? nil : services.sql.manager.visibleVersion.rawValue
  }

  /// The role of a name, if it may log in.
  private func admitted(_ user: String) -> (role: RoleDescriptor, catalog: CatalogSnapshot)? {
    guard let catalog = try? services.sql.newestCatalog(), let role = catalog.role(named: user),
      services.sql.refusal(of: role, in: catalog) == nil
    else { return nil }
    return (role, catalog)
  }

  /// Nil where the role cannot log in, or this node cannot tell.
  func proof(of user: String) -> RoleProof? {
    guard appliedVersion != nil, let role = admitted(user)?.role, let version = appliedVersion else { return nil }
    // The salt alone: it is new with each password, and tells nothing of it.
    let salt = role.verifierNow()?.utf8.split(separator: UInt8(ascii: "$")).dropFirst().first
    let digest = SHA256.hash(salt.map(Array.init) ?? [0]).prefix(8).reduce(UInt64(0)) { $0 << 8 | UInt64($1) }
    return RoleProof(role: role.id.rawValue, digest: digest, version: version)
  }

  private func checkable(_ login: ConsoleLogins.Login) -> RoleProof? {
    login.proof.flatMap { proof in appliedVersion.map { $0 >= proof.version } == true ? proof : nil }
  }

  /// Whether the role and its password are those of the login.
  func stillAdmits(_ login: ConsoleLogins.Login) -> Bool { checkable(login)?.isSame(as: proof(of: login.user)) ?? true }

  /// Whether a stream may go on. Like a session it outlives the password.
  func stillShows(etcdTables names: [String], to login: ConsoleLogins.Login) -> Bool {
    guard let proof = checkable(login) else { return true }
    guard let (role, catalog) = admitted(login.user), role.id.rawValue == proof.role else { return false }
    return names.allSatisfy { catalog.showsEtcdTable($0, to: role) }
  }
}
