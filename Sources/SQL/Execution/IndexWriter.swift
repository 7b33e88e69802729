internal import Syntax
internal import Values

// Keys and entries of an index for a row; where they lie is said in KeySpace.swift.

/// An index's entry for a row, compiled.
final class IndexWriter {
  let descriptor: IndexDescriptor
  /// The index, and those of partitioned tables that it is part of.
  private let lineage: [ObjectID]
  let prefix: [UInt8]
  let hasItems: Bool
  let columns: [KeyColumn]
  private let places: [Int]
  /// Of the key that `isSpan`, or -1.
  private let spanPlace: Int
  /// The places of all columns that its entries depend on.
  let sources: [Int]
  private let expressions: [CompiledExpression?]
  private let predicate: CompiledExpression?
  /// `&&` of an exclusion constraint, over two ranges.
  let overlaps: CompiledExpression?
  let pair = ValueBuffer(2)

  init(_ descriptor: IndexDescriptor, _ table: TableDescriptor, _ binder: Binder) throws(SQLError) {
    self.descriptor = descriptor
    lineage = binder.catalog.lineage(of: descriptor)
    prefix = KeySpace.prefix(descriptor.storage)
    hasItems = descriptor.hasItems
    columns = descriptor.keys.map(\.keyColumn)
    spanPlace = descriptor.spanPlace ?? -1
    var places: [Int] = []
    var sources = Set(descriptor.keys.compactMap(\.column).map { $0 - 1 })
    var expressions: [CompiledExpression?] = []
    for key in descriptor.keys {
      if let column = key.column {
        places.append(column - 1)
        expressions.append(nil)
      } else {
        places.append(-1)
        let bound = try binder.rowValue(key.expression!.tree, table, .indexExpression)
        expressions.append(try CompiledExpression(bound.withoutPositions))
        sources.formUnion(bound.columnsUsed)
      }
    }
    self.places = places
    overlaps = try descriptor.exclusion.firstIndex(of: "&&").map { (place) throws(SQLError) in
      let type = descriptor.keys[place].type
      let call = try binder.resolver.builtInCall("&&", .column(0, type), .column(1, type), at: nil)
      return try CompiledExpression(call, asCondition: true)
    }
    self.expressions = expressions
    predicate = try descriptor.predicate.map { (stored) throws(SQLError) in
      let bound = try binder.rowCondition(stored.tree, table, .indexPredicate)
      sources.formUnion(bound.columnsUsed)
      return try CompiledExpression(bound.withoutPositions, asCondition: true)
    }
    self.sources = sources.sorted()
  }

  /// Whether it is one of those that a statement named; nil: all are.
  func isAmong(_ named: Set<ObjectID>?) -> Bool {
    guard let named else { return true }
    return lineage.contains(where: named.contains)
  }

  /// Whether the row has an entry.
  func covers(_ row: ValueBuffer, _ context: inout EvaluationContext) throws(SQLError) -> Bool {
    guard let predicate else { return true }
    return try predicate.holds(row.frame, &context)
  }

  func value(_ index: Int, _ row: ValueBuffer, _ context: inout EvaluationContext) throws(SQLError) -> Value {
    if let expression = expressions[index] { return try expression.value(row.frame, &context) }
    return row[places[index]]
  }

  /// Writes the key of the index's columns; true if equal columns must not come twice.
  func key(
    _ row: ValueBuffer, _ context: inout EvaluationContext, into key: inout ByteBuffer
  ) throws(SQLError) -> Bool {
    key.removeAll()
    key.append(prefix)
    var hasNull = false
    for index in columns.indices {
      let value = try self.value(index, row, &context)
      if value.isNull { hasNull = true }
      if index == spanPlace, !value.isNull {
        try SpanWindow.appendKey(value, to: &key)
      } else {
        KeyCodec.append(value, columns[index], to: &key)
      }
    }
    guard key.count <= 1 << 16 else {
      throw SQLError(
        .programLimit, "index row size \(key.count) exceeds maximum \(1 << 16) for index \"\(descriptor.name)\"",
        hint: "Values larger than 64 KiB cannot be indexed. Consider an index on a hash of the value.")
    }
    return descriptor.refusesDuplicates && (!hasNull || descriptor.nullsNotDistinct)
  }

  /// The whole entry: a unique key leaves the row's key out of its own (see KeySpace).
  func entry(
    _ row: ValueBuffer, rowKey: Bytes, _ context: inout EvaluationContext, key: inout ByteBuffer,
    value: inout ByteBuffer
  ) throws(SQLError) -> Bool {
    let isUnique = try self.key(row, &context, into: &key)
    let part = rowKey.dropFirst(KeySpace.prefixLength)
    value.removeAll()
    if isUnique {
      value.append(little: UInt16(0))
      value.append(part)
    } else {
      value.append(little: UInt16(part.count))
      key.append(part)
    }
    return isUnique
  }

  // MARK: Items

  /// Makes `key` the beginning of each of a row's entries in a GIN index in turn: for each column its place and an item. A column
  /// that is null has none.
  func forEachItem(
    _ row: ValueBuffer, _ context: inout EvaluationContext, key: inout ByteBuffer,
    _ body: (inout ByteBuffer) throws(SQLError) -> Void
  ) throws(SQLError) {
    guard try covers(row, &context) else { return }
    for (place, column) in descriptor.keys.enumerated() {
      let value = try self.value(place, row, &context)
      guard !value.isNull, let parts = column.items else { continue }
      key.removeAll()
      key.append(prefix)
      key.append(UInt8(place))
      try parts.forEachItem(of: value, column.type.id, behind: &key, body)
    }
  }

  /// `(a, b)=(1, 2)`.
  func describe(_ row: ValueBuffer, _ table: TableDescriptor, _ context: inout EvaluationContext) -> String? {
    guard context.maySee(descriptor.keys.map(\.column), of: table) else { return nil }
    var names: [String] = []
    var values: [String] = []
    for (index, key) in descriptor.keys.enumerated() {
      names.append(CatalogText.key(key, table, options: false))
      let value = (try? self.value(index, row, &context)) ?? .null
      values.append(TableWriter.text(value, key.type.id, context.format))
    }
    return "(\(names.joined(separator: ", ")))=(\(values.joined(separator: ", ")))"
  }
}
