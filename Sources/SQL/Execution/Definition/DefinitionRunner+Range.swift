internal import Syntax
internal import Values

// Range types: CREATE TYPE … AS RANGE. What their values are is in Values/Types/DefinedRanges.swift.

extension DefinitionRunner {
  func createRange(_ name: String, _ schema: SchemaDescriptor, _ parts: Syntax.RangeParts) throws(SQLError) {
    let subtype = try TypeBinding.type(parts.subtype, searchPath: session.searchPath)
    guard !subtype.info.isPseudo else {
      throw SQLError(.datatypeMismatch, "range subtype cannot be \(subtype.description)")
    }
    let id = try newID()
    guard subtype.domain == 0, let type = TypeID(range: id.rawValue, over: subtype.id) else {
      throw SQLError(
        .featureNotSupported, "ranges over \(subtype.description) are not supported",
        hint: "There are those over numbers, text, dates and times, uuid, network addresses and their like.",
        position: place(parts.subtype.position))
    }
    let multirange = parts.multirange?.name ?? Self.multirangeName(name)
    if let other = parts.multirange, try self.schema(for: other).id != schema.id {
      throw SQLError(.featureNotSupported, "a range type and its multirange in different schemas are not supported")
    }
    guard multirange != name, TypeBinding.named(multirange, in: schema.name, []) == nil else {
      throw SQLError(
        .duplicateObject, "type \"\(multirange)\" already exists",
        detail: parts.multirange == nil ? "Failed while creating a multirange type for type \"\(name)\"." : nil,
        hint: parts.multirange == nil
          ? "You can manually specify a multirange type name using the \"multirange_type_name\" attribute." : nil)
    }
    try put(
      .type(
        TypeDescriptor(
          id: ObjectID(type.rawValue), name: name, schema: schema.id, owner: try newOwner(),
          definition: .range(multirange: multirange))))
  }

  /// `floatrange` has `floatmultirange`; what is not called a range, `span`, has `span_multirange`.
  private static func multirangeName(_ name: String) -> String {
    var bytes = Array(name.utf8)
    let word = Array("range".utf8)
    let place =
      bytes.count < word.count ? nil : (0...bytes.count - word.count).first { bytes[$0...].starts(with: word) }
    if let place { bytes.insert(contentsOf: "multi".utf8, at: place) } else { bytes += "_multirange".utf8 }
    return String(decoding: bytes.prefix(Syntax.Limits.identifierBytes), as: UTF8.self)
  }
}

extension CatalogSnapshot {
  /// Adds what makes the values of ranges, under the names of their types.
  func addRanges(to registry: inout FunctionRegistry, _ builtin: FunctionRegistry, searchPath: [String]) {
    for type in types {
      guard let multirange = type.multirange, let schema = schema(type.schema)?.name else { continue }
      // Stored texts take for built in whatever is added here under a plain name.
      let mayMislead = [type.name, multirange].contains {
        builtin.hasFunction($0) || $0.utf8.contains(UInt8(ascii: "."))
      }
      for prefix in searchPath.contains(schema) && !mayMislead ? ["", schema + "."] : [schema + "."] {
        registry.addRange(TypeID(type.id.rawValue), name: prefix + type.name, multirange: prefix + multirange)
      }
    }
  }
}
