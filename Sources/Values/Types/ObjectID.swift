/// The number of a schema, relation, constraint or role: pg_class.oid and its kin. Never used twice.
@usableFromInline package struct ObjectID: RawRepresentable, Hashable, Comparable, Sendable, CustomStringConvertible {
  @usableFromInline package let rawValue: UInt32
  @inlinable package init(rawValue: UInt32) { self.rawValue = rawValue }
  @inlinable package init(_ rawValue: UInt32) { self.rawValue = rawValue }
  // Written out, as those of TypeID.
  @inlinable package static func == (a: ObjectID, b: ObjectID) -> Bool { a.rawValue == b.rawValue }
  @inlinable package static func < (a: ObjectID, b: ObjectID) -> Bool { a.rawValue < b.rawValue }
  /// What dictionaries ask for. Nobody chooses these numbers, so one multiplication does instead of SipHash's 150 instructions.
  @inlinable package func _rawHashValue(seed: Int) -> Int {
    let product = (UInt64(rawValue) ^ UInt64(truncatingIfNeeded: seed)).multipliedFullWidth(by: 0x9E37_79B9_7F4A_7C15)
    return Int(truncatingIfNeeded: product.high ^ product.low)
  }
  @usableFromInline package var description: String { "\(rawValue)" }

  /// The first id of a user's object, as in PostgreSQL.
  package static let firstUser = ObjectID(16384)
  /// pg_catalog, public and information_schema; the bootstrap role.
  package static let systemSchema = ObjectID(11)
  package static let publicSchema = ObjectID(2200)
  package static let informationSchema = ObjectID(13000)
  package static let bootstrapRole = ObjectID(10)
}
