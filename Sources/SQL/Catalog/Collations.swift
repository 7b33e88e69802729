internal import Syntax
internal import Values

// Text is ordered by its bytes, whatever the collation is called.

extension SQLType {
  /// Whether its values, or those in its arrays, are text.
  var isCollatable: Bool { (element ?? id).category == .string }
}

extension SystemCatalog {
  /// What a column that says `COLLATE name` is kept with: nil for its type's own.
  static func declared(_ name: Syntax.QualifiedName?) -> String? {
    collations.first { $0.id != 100 && $0.name == name?.name }?.name
  }

  /// pg_collation.oid for text of a type, or of a column that has `collation`.
  static func collation(of type: SQLType, _ collation: String? = nil) -> Int {
    if let own = collations.first(where: { $0.name == collation }) { return Int(own.id) }
    guard type.isCollatable else { return 0 }
    return (type.element ?? type.id) == .name ? 950 : 100
  }

  /// What information_schema calls it: nil for the database's own.
  static func collationName(of type: SQLType, _ collation: String?) -> String? {
    let number = self.collation(of: type, collation)
    return number == 100 ? nil : collations.first { $0.id == number }?.name
  }
}

/// Checks `COLLATE name` for values of a type; nil for one that is not known yet.
///
/// - Throws: undefined_object (42704), datatype_mismatch (42804).
func checkCollation(_ name: Syntax.QualifiedName?, of type: SQLType? = nil) throws(SQLError) {
  guard let name else { return }
  guard ["C", "POSIX", "default", "ucs_basic", "C.UTF-8"].contains(name.name) else {
    throw SQLError(
      .undefinedObject, "collation \"\(name.name)\" for encoding \"UTF8\" does not exist",
      hint: "Text is ordered by its bytes; the collations are \"C\", \"POSIX\" and \"default\".",
      position: place(name.position))
  }
  guard type?.isCollatable ?? true else {
    throw SQLError(
      .datatypeMismatch, "collations are not supported by type \(type?.unmodified.description ?? "?")",
      position: place(name.position))
  }
}
