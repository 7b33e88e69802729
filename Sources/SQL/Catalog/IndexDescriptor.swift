internal import Platform
package import Values

/// An index. The primary index is the table itself: its entries are the rows.
package struct IndexDescriptor: Hashable, Sendable {
  struct Fields: Hashable, Sendable {
    var id: ObjectID
    var name: String
    var schema: ObjectID
    var table: ObjectID
    var storage: ObjectID
    var method = IndexMethod.btree
    var exclusion: [String] = []
    var isUnique = false
    var isPrimary = false
    var constraint: ObjectID?
    var deferrable = false
    var initiallyDeferred = false
    var nullsNotDistinct = false
    var keys: [IndexKey] = []
    var predicate: StoredExpression?
    var parent: ObjectID?
    var included: [Int] = []
    var options: [String] = []
  }

  /// Planning a join copies it hundreds of times.
  private var fields: Boxed<Fields>

  init(_ fields: Fields) { self.fields = Boxed(fields) }

  package var id: ObjectID {
    get { fields.value.id }
    set { fields.value.id = newValue }
  }
  package var name: String {
    get { fields.value.name }
    set { fields.value.name = newValue }
  }
  package var schema: ObjectID {
    get { fields.value.schema }
    set { fields.value.schema = newValue }
  }
  package var table: ObjectID {
    get { fields.value.table }
    set { fields.value.table = newValue }
  }
  /// Where the entries are; for the primary index, where the table's rows are.
  package var storage: ObjectID {
    get { fields.value.storage }
    set { fields.value.storage = newValue }
  }
  package var method: IndexMethod {
    get { fields.value.method }
    set { fields.value.method = newValue }
  }
  /// The operators of an exclusion constraint, key by key; empty if it is none.
  package var exclusion: [String] {
    get { fields.value.exclusion }
    set { fields.value.exclusion = newValue }
  }
  package var isUnique: Bool {
    get { fields.value.isUnique }
    set { fields.value.isUnique = newValue }
  }
  package var isPrimary: Bool {
    get { fields.value.isPrimary }
    set { fields.value.isPrimary = newValue }
  }
  /// UNIQUE or PRIMARY KEY constraint with this index's name: pg_constraint.oid.
  package var constraint: ObjectID? {
    get { fields.value.constraint }
    set { fields.value.constraint = newValue }
  }
  package var deferrable: Bool {
    get { fields.value.deferrable }
    set { fields.value.deferrable = newValue }
  }
  package var initiallyDeferred: Bool {
    get { fields.value.initiallyDeferred }
    set { fields.value.initiallyDeferred = newValue }
  }
  package var nullsNotDistinct: Bool {
    get { fields.value.nullsNotDistinct }
    set { fields.value.nullsNotDistinct = newValue }
  }
  package var keys: [IndexKey] {
    get { fields.value.keys }
    set { fields.value.keys = newValue }
  }
  package var predicate: StoredExpression? {
    get { fields.value.predicate }
    set { fields.value.predicate = newValue }
  }
  /// The index of the partitioned table that this one of its partition is part of.
  package var parent: ObjectID? {
    get { fields.value.parent }
    set { fields.value.parent = newValue }
  }
  /// INCLUDE: the numbers of columns that go with the index and are no part of its key.
  package var included: [Int] {
    get { fields.value.included }
    set { fields.value.included = newValue }
  }
  /// What it was declared WITH, as `name=value`.
  package var options: [String] {
    get { fields.value.options }
    set { fields.value.options = newValue }
  }

  /// Whether equal keys are refused as they are written. A constraint that can be deferred is looked at later, so that its
  /// index holds them all.
  package var refusesDuplicates: Bool { isUnique && !deferrable }

  /// Whether it has an entry for each part of a row's values, rather than one a row: most GIN indexes, and of the others those
  /// over words, pieces of text, shapes or ranges.
  package var hasItems: Bool { keys.contains { $0.items != nil } }

  /// Of its key that `isSpan`.
  var spanPlace: Int? { keys.firstIndex(where: \.isSpan) }

  /// Those that its entries are in the order of, and can be decoded as far as their types allow.
  var orderedKeys: ArraySlice<IndexKey> { keys.prefix { !$0.isSpan } }

  /// Has a GiST or SP-GiST index find its ranges. Behind plain columns, which keep their order, the first is sought among the
  /// entries of their values; else each column has entries of its own.
  mutating func arrangeRanges() {
    guard method == .gist || method == .spgist, exclusion.isEmpty else { return }
    let ranges = keys.indices.filter { ItemClass.hasSpans(keys[$0].type) }
    let isOfItems = hasItems || ranges.first == 0
    let span = isOfItems ? nil : ranges.first { TypeTable.isRange(keys[$0].type.id) }
    for (place, key) in keys.enumerated() {
      keys[place].isSpan = place == span
      if isOfItems { keys[place].items = ranges.contains(place) ? .spans : key.items ?? ItemClass.whole(key.type) }
    }
  }
}
