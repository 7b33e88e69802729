internal import Values

// Going back in time brings back no right that was taken away:
//
// 1. Roles, their memberships and the owners of objects are today's.
// 2. A privilege counts if it was granted then and still is.
// 3. What was dropped since is its owner's alone. So is what guards rows in another way today: a table with other policies, a view
//    with another query, a function with another body that has its owner's rights.

extension CatalogSnapshot {
  /// This earlier catalog, as the head of the file says.
  func withRights(of today: CatalogSnapshot) -> CatalogSnapshot {
    var changes = CatalogChanges()
    for role in roles where today.role(role.id) == nil { changes.remove(.role(role)) }
    for role in today.roles where self.role(role.id) != role { changes.put(.role(role)) }
    for (id, entry) in records.entries {
      guard let then = entry.record.secured else { continue }
      let owner = today.records[id]?.secured?.owner ?? then.owner
      if owner != then.owner { changes.put(entry.record.owned(by: owner)) }
      var isOpen = entry.record.guardsLike(today.records[id])
      if var security = today.rowSecurity[id], security.isEnabled, security != rowSecurity[id] {
        // For those who read all tables, whatever their lists say.
        (security.id, security.policies, isOpen) = (rowSecurity[id]?.id ?? security.id, [], false)
        changes.put(.rowSecurity(security))
      }
      for key in Set(access.keys(of: id) + [.object(id)]) where key.kind == 0 {
        if isOpen, owner == then.owner, access[key] == today.access[key] { continue }
        let kind = key.sub == 0 ? then.kind : .column
        var list = AccessList()
        list.grant(kind.all, to: owner, by: owner, grantable: false)
        let (old, now) = (accessList(kind, key, owner: then.owner), today.accessList(kind, key, owner: owner))
        for grantee in isOpen ? (old.entries + now.entries).map(\.grantee) : [] {
          let roles = grantee.flatMap { today.role($0) }.map { today.memberships($0, inheritedOnly: true) } ?? []
          let both = old.privileges(of: roles).intersection(now.privileges(of: roles))
          if !both.isEmpty { list.grant(both, to: grantee, by: owner, grantable: false) }
        }
        changes.access(key, list)
      }
    }
    return changes.isEmpty ? self : applying(CatalogEdit(changes, over: access))
  }
}

extension CatalogRecord {
  /// Of what leads to data.
  fileprivate var secured: (kind: SecuredKind, owner: ObjectID)? {
    switch self {
    case .schema(let schema): (.schema, schema.owner)
    case .table(let table): (.table, table.owner)
    case .view(let view): (.table, view.owner)
    case .sequence(let sequence): (.sequence, sequence.owner)
    case .routine(let routine): (.function, routine.owner)
    default: nil
    }
  }

  /// Whether it is still there, and shows no more with its owner's rights than it does today.
  fileprivate func guardsLike(_ other: CatalogRecord?) -> Bool {
    switch (self, other) {
    case (.view(let a), .view(let b)): (a.text, a.isBarrier, a.asksInvoker) == (b.text, b.isBarrier, b.asksInvoker)
    case (.routine(let a), .routine(let b)) where a.isSecurityDefiner:
      b.isSecurityDefiner && (a.body, a.settings) == (b.body, b.settings)
    default: other != nil
    }
  }

  fileprivate func owned(by owner: ObjectID) -> CatalogRecord {
    func changed<T>(_ object: T, _ field: WritableKeyPath<T, ObjectID>) -> T {
      var copy = object
      copy[keyPath: field] = owner
      return copy
    }
    return switch self {
    case .schema(let schema): .schema(changed(schema, \.owner))
    case .table(let table): .table(changed(table, \.owner))
    case .view(let view): .view(changed(view, \.owner))
    case .sequence(let sequence): .sequence(changed(sequence, \.owner))
    case .routine(let routine): .routine(changed(routine, \.owner))
    default: self
    }
  }
}
