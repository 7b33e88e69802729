package import Syntax
package import Values

// Row-level security in the catalog: one record for each table that has any, so that a database without is as it was.

package struct RowSecurity: Hashable, Sendable {
  package struct Policy: Hashable, Sendable {
    package var id: ObjectID
    package var name: String
    package var isPermissive = true
    package var command = Syntax.CreatePolicy.Command.all
    /// PUBLIC is number 0.
    package var roles: [ObjectID] = []
    /// USING: the rows that there are.
    package var condition: StoredExpression?
    /// WITH CHECK: the rows that may be left; nil: those that there are.
    package var check: StoredExpression?
    /// The other relations that its subqueries read, and the functions that it calls.
    package var dependencies: [ObjectID] = []

    /// The letter of pg_policy.polcmd.
    var letter: String {
      switch command {
      case .all: "*"
      case .select: "r"
      case .insert: "a"
      case .update: "w"
      case .delete: "d"
      }
    }
  }
  package var id: ObjectID
  package var table: ObjectID
  package var isEnabled = false
  /// Whether the owner is held to the policies as well.
  package var isForced = false
  /// By name.
  package var policies: [Policy] = []

  /// Whether the record says anything.
  var isEmpty: Bool { !isEnabled && !isForced && policies.isEmpty }

  func policy(_ name: String) -> Policy? { policies.first { $0.name == name } }

  mutating func put(_ policy: Policy) {
    policies.removeAll { $0.id == policy.id }
    policies.append(policy)
    policies.sort { $0.name < $1.name }
  }
}

// MARK: As stored

extension RowSecurity {
  func write(_ w: inout CatalogWriter) {
    w.put(id)
    w.put(table)
    w.put(isEnabled)
    w.put(isForced)
    w.put(policies) {
      $0.put($1.id)
      $0.put($1.name)
      $0.put($1.isPermissive)
      $0.put($1.command.rawValue)
      $0.put($1.roles) { $0.put($1) }
      $0.put($1.condition) { $0.put($1) }
      $0.put($1.check) { $0.put($1) }
      $0.put($1.dependencies) { $0.put($1) }
    }
  }

  init(_ r: inout CatalogReader) throws(SQLError) {
    self.init(id: try r.id(), table: try r.id())
    isEnabled = try r.bool()
    isForced = try r.bool()
    policies = try r.list { r throws(SQLError) in
      var policy = Policy(id: try r.id(), name: try r.string(), isPermissive: try r.bool())
      let command = try r.string()
      guard let known = Syntax.CreatePolicy.Command(rawValue: command) else {
        throw CatalogReader.damaged("unknown command \(command) of policy \(policy.name)")
      }
      policy.command = known
      policy.roles = try r.list { r throws(SQLError) in try r.id() }
      policy.condition = try r.optional { r throws(SQLError) in try r.expression() }
      policy.check = try r.optional { r throws(SQLError) in try r.expression() }
      policy.dependencies = try r.list { r throws(SQLError) in try r.id() }
      return policy
    }
  }
}

// MARK: As statements

extension RowSecurity {
  /// What makes it again, for a table of this name.
  func statements(_ table: String, _ catalog: CatalogSnapshot) -> [String] {
    var lines: [String] = []
    if isEnabled { lines.append("ALTER TABLE \(table) ENABLE ROW LEVEL SECURITY") }
    if isForced { lines.append("ALTER TABLE \(table) FORCE ROW LEVEL SECURITY") }
    return lines
      + policies.map { policy in
        var text = "CREATE POLICY \(SQLWriter.quoted(policy.name)) ON \(table)"
        if !policy.isPermissive { text += " AS RESTRICTIVE" }
        if policy.command != .all { text += " FOR \(policy.command.rawValue.uppercased())" }
        if policy.roles != [ObjectID(0)] {
          text += " TO " + policy.roles.map { SQLWriter.quoted(catalog.role($0)?.name ?? "?") }.joined(separator: ", ")
        }
        if let condition = policy.condition { text += " USING (\(condition.text))" }
        if let check = policy.check { text += " WITH CHECK (\(check.text))" }
        return text
      }
  }
}
