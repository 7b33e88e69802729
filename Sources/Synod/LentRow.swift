internal import SQL
internal import Syntax
internal import Values

/// A row that a statement lends to the body of `Statement.forEach`: its values are read where they lie, and nothing is copied
/// that is not asked for. It is gone when the body returns.
@safe public struct LentRow: ~Copyable {
  // The pointers are good while the sink's `row` is on the stack, which lends this to the body and takes it back.
  private let values: UnsafeBufferPointer<Value>
  /// One for each value.
  private let kinds: UnsafePointer<Column.Kind>
  private let sink: Unmanaged<LendingSink>

  fileprivate init(_ values: UnsafeBufferPointer<Value>, _ kinds: UnsafePointer<Column.Kind>, _ sink: LendingSink) {
    unsafe self.values = values
    unsafe self.kinds = kinds
    unsafe self.sink = .passUnretained(sink)
  }

  /// The number of its columns.
  public var count: Int { unsafe values.count }

  /// Whether the value of column `index`, counted from 0, is NULL. Like all of these it traps beyond the last column.
  public func isNull(_ index: Int) -> Bool { value(at: index).isNull }

  /// The number of a `smallint`, `integer`, `bigint` or `oid`; nil for NULL and for columns of other types.
  public func int(_ index: Int) -> Int64? {
    let value = value(at: index)
    return unsafe value.isNull || kinds[index] != .integer ? nil : value.int
  }

  /// The number of a `real` or `double precision`; nil for NULL and for columns of other types.
  public func double(_ index: Int) -> Double? {
    let value = value(at: index)
    return unsafe value.isNull || kinds[index] != .float ? nil : value.double
  }

  /// Calls `body` with the UTF-8 of a text or the bytes of a `bytea`, where they lie.
  ///
  /// - Returns: what `body` returns; nil for NULL and for columns of other types, without a call.
  @inlinable
  public func withBytes<R>(_ index: Int, _ body: (RawSpan) throws -> R) rethrows -> R? {
    guard let buffer = unsafe buffer(index) else { return nil }
    return try body(unsafe buffer.bytes)
  }

  /// Without a type parameter, which would be looked up at run time for every value.
  @usableFromInline
  func buffer(_ index: Int) -> UnsafeRawBufferPointer? {
    let value = value(at: index)
    guard !value.isNull, unsafe kinds[index] == .text || kinds[index] == .bytes else { return nil }
    return unsafe value.bytes.buffer
  }

  /// A copy of a value of any type, as in the rows of `Statement.query`.
  public func copy(_ index: Int) throws(DatabaseError) -> SQLValue {
    let sink = unsafe sink.takeUnretainedValue()
    do throws(SQLError) { return try SQLValue(value(at: index), sink.types[index], sink.session) } catch {
      throw DatabaseError(error)
    }
  }

  @inline(__always)
  private func value(at index: Int) -> Value {
    precondition(index >= 0 && index < count, "the row has no such column")
    return unsafe values[index]
  }
}

/// Lends a statement's rows to a closure.
@safe
final class LendingSink: ResultSink {
  fileprivate let session: SQLSession
  /// What the columns were last; the same statement gives the same again.
  @safe @exclusivity(unchecked) private var descriptions: [ColumnDescription] = []
  @safe @exclusivity(unchecked) fileprivate private(set) var types: [SQLType] = []
  /// One for each of `types`, in memory of its own: the elements of an array cannot be lent without counting a reference.
  @exclusivity(unchecked) private var kinds = UnsafeMutablePointer<Column.Kind>.allocate(capacity: 1)
  @safe @exclusivity(unchecked) private var body: ((borrowing LentRow) throws -> Void)?
  @safe @exclusivity(unchecked) private var failure: (any Error)?

  init(_ session: SQLSession) { self.session = session }

  deinit { unsafe kinds.deallocate() }

  /// Runs `statement`, whose rows `body` gets.
  ///
  /// - Throws: what `body` throws, or what the statement does.
  func lend(
    to body: @escaping (borrowing LentRow) throws -> Void, from statement: () throws(SQLError) -> Void
  ) throws {
    self.body = body
    defer {
      self.body = nil
      failure = nil
    }
    do throws(SQLError) { try statement() } catch { throw failure ?? DatabaseError(error) }
  }

  func columns(_ columns: [ColumnDescription]) throws(SQLError) {
    guard columns != descriptions else { return }
    descriptions = columns
    types = columns.map(\.type)
    unsafe kinds.deallocate()
    unsafe kinds = .allocate(capacity: columns.count)
    for (index, column) in columns.enumerated() { unsafe (kinds + index).initialize(to: Column(column).kind) }
  }

  func row(_ values: UnsafeBufferPointer<Value>) throws(SQLError) {
    precondition(values.count <= types.count, "a statement tells its columns before its rows")
    do { try body?(unsafe LentRow(values, kinds, self)) } catch {
      // It travels through SQL as an error of the statement.
      failure = error
      throw SQLError(.queryCanceled, "the closure that takes the rows has ended the statement")
    }
  }

  func completed(_ tag: String) {}
}
