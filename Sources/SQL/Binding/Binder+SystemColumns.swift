internal import Encoding
internal import Syntax
internal import Transactions
internal import Values

// `ctid`, `xmin`, `xmax` and `synod_version`, from the key of the row (Values/Types/RowIdentity.swift says what they mean).

extension RowIdentity {
  fileprivate static let systemColumns: Set<String> = ["ctid", "xmin", "xmax", "synod_version"]

  /// ctid of a row's key, where the row has a number and where it has none.
  fileprivate static let identities = [false, true].map { hasRowNumber in
    ScalarFunction("row_identity", [.bytea], returns: .tid) { (a, c) throws(SQLError) in
      let key = a[0].bytes.dropFirst(KeySpace.prefixLength)
      guard hasRowNumber, key.count == 8 else { return Value(c.arena.copy([1] + key.array)) }
      // Row numbers are kept with their sign turned, so that keys are in their order.
      var bytes = key.array
      bytes[0] ^= 0x80
      return Value(c.arena.copy([0] + bytes))
    }
  }

  /// The `ctid` of the row whose key is in a slot.
  static func expression(key: FrameSlot, of table: TableDescriptor) -> TypedExpression {
    TypedExpression(
      .call(identities[table.primaryIndex == nil ? 1 : 0], [.column(key, SQLType(.bytea))]), SQLType(.tid))
  }

  /// Whether the expression is a `ctid`.
  static func isIdentity(_ expression: TypedExpression) -> Bool {
    guard case .call(let function, _) = expression.node else { return false }
    return identities.contains { $0 === function }
  }

  /// The key of the row with a ctid; nil if no row of the table can have it.
  static func key(of identity: Bytes, in table: TableDescriptor) -> [UInt8]? {
    let hasRowNumber = table.primaryIndex == nil
    guard identity.count > 1, identity[0] == (hasRowNumber ? 0 : 1), !hasRowNumber || identity.count == 9 else {
      return nil
    }
    var key = identity.dropFirst(1).array
    if hasRowNumber { key[0] ^= 0x80 }
    return KeySpace.prefix(table.storage) + key
  }

  /// xmin of a row's key and that key's slot: the last 32 bits of its version.
  fileprivate static let shortVersion = ScalarFunction("row_xmin", [.bytea, .int4], returns: .xid, .stable) {
    (a, c) throws(SQLError) in
    try version(a[0], a[1], c).map { Value(Int64(UInt32(truncatingIfNeeded: $0.rawValue))) } ?? .null
  }

  /// synod_version of the same.
  fileprivate static let version = ScalarFunction("row_version", [.bytea, .int4], returns: .int8, .stable) {
    (a, c) throws(SQLError) in
    try version(a[0], a[1], c).map { Value(Int64(bitPattern: $0.rawValue)) } ?? .null
  }

  private static func version(_ key: Value, _ slot: Value, _ context: EvaluationContext) throws(SQLError) -> Version? {
    let (state, key) = (try ExecutionState.of(context), key.bytes.array)
    let newer = state.newerVersions[FrameSlot(slot.int)]?[key]
    return try sqlErrors { () throws(TransactionError) in
      unsafe try state.transaction?.rowVersion(of: key, newer: newer)
    }
  }
}

extension Binder {
  /// `tableoid`: the relation's own number, or that of the member in which the row lies.
  func tableNumber(of item: RangeItem, at position: Int?) -> TypedExpression? {
    guard let id = item.relation else { return nil }
    guard !item.isOnly, let row = item.row, let table = catalog.tables[id], catalog.hasMembers(table) else {
      return item.ofEachRow(.constant(.int(Int64(id.rawValue)), .oid, at: position))
    }
    let function = memberNumbers[id] ?? memberNumber(table)
    memberNumbers[id] = function
    return TypedExpression(.call(function, [.column(row.key, SQLType(.bytea))]), .oid, at: position)
  }

  /// The table that has the row with a key.
  private func memberNumber(_ table: TableDescriptor) -> ScalarFunction {
    var numbers: [UInt32: Int64] = [:]
    for member in catalog.members(of: table) { numbers[member.storage.rawValue] = Int64(member.id.rawValue) }
    return ScalarFunction("row_table", [.bytea], returns: .oid) { [numbers] (a, _) throws(SQLError) in
      let storage = UInt32(bigEndian: a[0].bytes.load(1, as: UInt32.self))
      return numbers[storage].map { Value($0) } ?? .null
    }
  }

  /// A system column of an item of FROM; nil if it has none of the name.
  func systemColumn(
    _ name: String, of item: RangeItem, _ clause: Clause, at position: Int?
  ) throws(SQLError) -> TypedExpression? {
    guard RowIdentity.systemColumns.contains(name), let row = item.row else { return nil }
    let key = TypedExpression.column(row.key, SQLType(.bytea))
    switch name {
    case "ctid":
      // It has the primary key in it, which a view that is written through may hide.
      if let table = item.rowsOf.flatMap({ catalog.tables[$0] }) {
        use(.table(table)) { $0.selected.formUnion(table.primaryKeyColumns) }
        for member in item.isOnly || rights?.isSuperuser != false ? [] : catalog.descendants(of: table) {
          for number in member.primaryKeyColumns {
            let shared = table.column(named: member.column(number).name)
            use(.table(shared == nil ? member : table)) { $0.selected.insert(shared?.number ?? number) }
          }
        }
      } else if !row.hasRowNumber {
        return nil
      }
      return TypedExpression(
        .call(RowIdentity.identities[row.hasRowNumber ? 1 : 0], [key]), SQLType(.tid), at: position)
    case "xmin", "synod_version":
      guard clause != .returning else {
        throw SQLError(
          .featureNotSupported, "\(name) of a row that is being written is not known before the commit",
          hint: "Read it after the commit.", position: position)
      }
      readsRowVersions = true
      let (isShort, slot) = (name == "xmin", TypedExpression.constant(.int(Int64(row.key)), SQLType(.int4)))
      return TypedExpression(
        .call(isShort ? RowIdentity.shortVersion : RowIdentity.version, [key, slot]), SQLType(isShort ? .xid : .int8),
        at: position)
    default:
      guard let remover = row.remover else { return item.ofEachRow(.constant(.int(0), SQLType(.xid), at: position)) }
      return .column(remover, SQLType(.xid), at: position)
    }
  }
}

extension RangeItem {
  /// What all its rows have: null where an outer join has found none.
  fileprivate func ofEachRow(_ value: TypedExpression) -> TypedExpression {
    guard isMissable, let row else { return value }
    let isThere = TypedExpression(.isNull(.column(row.key, SQLType(.bytea)), negated: true), .bool)
    return TypedExpression(.cases(operand: nil, [(isThere, value)], otherwise: nil), value.type, at: value.position)
  }
}
