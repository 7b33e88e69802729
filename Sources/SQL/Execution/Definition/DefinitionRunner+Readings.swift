internal import Syntax
internal import Values

// A new name can hide what a view or a policy has meant by it, in more ways than their texts can be guarded against: a table
// renamed to a name of WITH, a column in a relation that is called like an outer one. So they are read before and after.

extension DefinitionRunner {
  /// What the names of a text mean, in their order.
  private struct Reading: Equatable {
    let columns: [Meanings.Column?]
    let objects: [ObjectID]

    init?(_ meanings: Meanings?) {
      guard let meanings else { return nil }
      columns = meanings.sources.sorted { $0.key < $1.key }.map(\.value)
      objects = meanings.objects.sorted { $0.key < $1.key }.map(\.value)
    }
  }

  /// Makes a change that gives a relation another name, or columns called `names`.
  ///
  /// - Throws: feature_not_supported (0A000) if one of its readers would mean something else, or nothing.
  func keepingReaders(of relation: ObjectID, adding names: [String] = [], _ change: () throws(SQLError) -> Void)
    throws(SQLError)
  {
    try makeWay(for: names, in: relation)
    let before = try readings(of: relation)
    try change()
    for (old, new) in zip(before, try readings(of: relation)) where old.reading != nil && old.reading != new.reading {
      try session.checkInterrupt()
      throw SQLError(
        .featureNotSupported, "cannot make this change because \(old.reader) would not keep its meaning",
        hint: "Drop that, make the change, and create it again.")
    }
  }

  private func readings(of relation: ObjectID) throws(SQLError) -> [(reader: String, reading: Reading?)] {
    let catalog = try catalog()
    var all: [(reader: String, reading: Reading?)] = catalog.queries(using: relation).map {
      ("view \($0.name)", Reading((try? read($0))?.binder.meanings))
    }
    for security in catalog.naming(relation).rowSecurity {
      for policy in security.policies {
        let name = "policy \(policy.name) on table \(try table(security.table).name)"
        for case let stored? in [policy.condition, policy.check] {
          all.append((name, Reading(try read(stored, at: .policy(table: security.table))?.binder.meanings)))
        }
      }
    }
    return all
  }
}
