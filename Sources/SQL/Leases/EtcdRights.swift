internal import Syntax

// etcd's API keeps its rows in the schema `etcd`, the time of its leases under the names `etcd/…`, and tells of changes on the
// channel `etcd`. Leases and channels have no owner: these go by the rights on the tables.

extension CatalogSnapshot {
  func etcdTable(_ name: String) -> TableDescriptor? {
    if case .table(let table)? = schema(named: "etcd").flatMap({ relation(name, in: $0.id) }) { table } else { nil }
  }

  /// Whether a role may read every column of every row.
  package func showsEtcdTable(_ name: String, to role: RoleDescriptor) -> Bool {
    guard let table = etcdTable(name), case let rights = Rights(role, self) else { return false }
    return rights.privileges(onSchema: table.schema).contains(.usage) && rights.maySee([nil], of: table)
  }
}

extension SQLSession {
  /// Passes where there is no such table.
  func require(anyOf privileges: Privileges, onEtcd name: String) throws(SQLError) {
    guard case let rights = try rights(), !rights.isSuperuser, let table = rights.catalog.etcdTable(name) else {
      return
    }
    try require(anyOf: privileges, on: .table(table))
  }
}
