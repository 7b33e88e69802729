internal import Syntax
internal import Values

// `KeyCodec` has no bytes of their own for a few types, whose values all look alike in an index. To give them some would be
// another format of entries. Such an index is kept and never read; it cannot be unique.

extension SQLType {
  fileprivate var isOpaqueInKeys: Bool {
    let base = isArray ? element ?? id : id
    return base == .tid || base == .tsvector || base == .tsquery || base == .hstore
      || base.isComposite && (TypeScope.attributes(base) ?? []).contains { $0.type.isOpaqueInKeys }
  }

  func checkUniqueKey() throws(SQLError) {
    guard isOpaqueInKeys else { return }
    throw SQLError(
      .featureNotSupported, "unique keys of type \(description) are not supported", hint: "Store the values as text.")
  }
}

extension IndexDescriptor {
  var hasOpaqueKeys: Bool {
    keys.contains { ($0.items == nil || $0.items == .values || $0.items == .elements) && $0.type.isOpaqueInKeys }
  }
}
