internal import Encoding
internal import SQL
internal import Storage

/// How a database is opened. The defaults suit an application with a few hundred MiB to spare.
public struct DatabaseOptions: Sendable {
  /// Refuse every write of this process: it fails with 25006.
  public var isReadOnly = false
  /// Make the database where there is none.
  public var createsIfMissing = true
  /// Memory for cached blocks of tables, indexes and filters: a strict budget, in bytes.
  public var blockCacheSizeBytes = 256 << 20
  /// What the memtable holds before it is written to a table, in bytes.
  public var memtableSizeBytes = 64 << 20
  /// The isolation level of transactions that do not name one.
  public var defaultIsolation = IsolationLevel.readCommitted
  /// How long earlier states can be read (`AS OF`), at least. What was overwritten or deleted keeps its space meanwhile.
  public var history = Duration.zero
  /// How often `Database.transaction` runs its body again after a serialization failure or deadlock before it gives up.
  public var maximumRetries = 20

  /// The defaults.
  public init() {}

  /// `history`, at most a century.
  var historyNanoseconds: UInt64 {
    guard history > .zero else { return 0 }
    let century: Int64 = 36_525 * 86_400
    let (seconds, attoseconds) = history.components
    return UInt64(min(century, seconds)) * 1_000_000_000 + UInt64(attoseconds) / 1_000_000_000
  }

  func engineOptions() -> EngineOptions {
    var options = EngineOptions()
    options.blockCacheSizeBytes = blockCacheSizeBytes
    options.memtableSizeBytes = memtableSizeBytes
    options.tables.abridger = KeySpace.abridger
    options.flushFillsCache = true
    // `HistoryKeeper` lets it go on.
    if historyNanoseconds > 0 { options.garbageFloor = .zero }
    return options
  }
}
