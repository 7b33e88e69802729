internal import Values

/// The keys of the rows that a statement has changed. Most statements have one, which takes no table.
struct KeySet: ~Copyable {
  /// Empty while there is none: no key is.
  private var first = ByteBuffer(capacity: 16)
  private var others: (rows: RowSet, sought: ValueBuffer)?

  func contains(_ key: Bytes) -> Bool {
    if first.bytes.equals(key) { return true }
    guard let others else { return false }
    others.sought[0] = Value(key)
    return others.rows.find(others.sought) != nil
  }

  /// False if it was there.
  @discardableResult
  mutating func insert(_ key: Bytes) -> Bool {
    guard first.count > 0 else {
      first.append(key)
      return true
    }
    if first.bytes.equals(key) { return false }
    let others = self.others ?? (RowSet([SQLType(.bytea)], limitBytes: .max), ValueBuffer(1))
    self.others = others
    others.sought[0] = Value(key)
    return others.rows.insert(others.sought).isNew
  }

  /// Gives the table back: a kept plan would keep it, too.
  @inline(__always)
  mutating func removeAll() {
    first.removeAll()
    others = nil
  }
}
