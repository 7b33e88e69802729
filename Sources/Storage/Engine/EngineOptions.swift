package import Encoding

/// How an engine is set up. The defaults suit a server with a few GiB; tests shrink everything.
package struct EngineOptions: Sendable {
  /// What a memtable holds before it is flushed.
  package var memtableSizeBytes = 64 << 20
  /// The same while a large transaction stages its writes and the tables are small: see `Engine.isFullOfStaged`.
  package var stagedMemtableSizeBytes = 8 << 20
  /// A memtable is flushed, too, when the log has grown by this since it was begun: small commits take a block of the log
  /// each, which would otherwise grow to many times what the memtable holds.
  package var flushAfterLogBytes: UInt64 = 128 << 20
  /// The same where the log grew by four times what the memtable holds, or more: then what is kept is mostly padding, and
  /// a short log needs few new files (docs/log-format.md).
  package var flushAfterPaddedLogBytes: UInt64 = 32 << 20
  /// How far into the log a slot is, in bytes from any fixed place: what was written since if the slot is new, where its record
  /// lies if it is replayed; 0 where that is not known.
  package var logSizeBytes: @Sendable (Slot) -> UInt64 = { _ in 0 }
  /// Full memtables that may wait for the flush before `writePressure` asks for delays; twice as many stop writes.
  package var waitingMemtables = 2
  /// The strict budget of cached blocks, indexes and filters.
  package var blockCacheSizeBytes = 256 << 20
  /// Whether blocks that a flush writes stay in the cache: what was written last is often read next.
  package var flushFillsCache = false
  /// What `Engine.garbageFloor` begins with.
  package var garbageFloor = Version.latest
  /// How tables are written.
  package var tables = TableOptions()
  /// When levels are compacted.
  package var compaction = CompactionOptions()
  /// How long a flush that failed waits before it is tried again.
  package var flushRetryNanoseconds: UInt64 = 500_000_000
  /// Called before tables that hold data up to a slot become part of the database: returns when the log is durable
  /// that far.
  package var ensureDurable: @Sendable (Slot) throws -> Void = { _ in }
  /// Called after a flush: the log may forget everything up to the slot.
  package var onFlush: @Sendable (Slot) -> Void = { _ in }
  /// Called when a compaction in the background met damage.
  package var onDamage: @Sendable (StorageError) -> Void = { _ in }
  /// Nothing is moved into tables, and none are merged, though somebody asks.
  package var isFrozen = false
  /// After so many deleted keys at the beginning of its range, a scan asks how far they reach (Gaps.swift).
  package var gapDeletions = 16
  /// A scan tells of so many hidden entries at a time, and nothing is cleared before so many have (Litter.swift).
  package var litterSteps = 128
  package var leastLitterCount = 4096
  /// How often a store at rest looks for space to give back, and how much is worth it (Engine+Space.swift).
  package var spaceLookNanoseconds: UInt64 = 10_000_000_000
  package var leastHiddenSizeBytes: UInt64 = 16 << 20
  /// What commits leave of the disk at least (Engine+Headroom.swift); 0: the free space is not asked for.
  package var leastFreeSizeBytes: UInt64 = 0
  /// Whether all groups are of commits that `lackOfRoom` has let pass, which bounds them. They are taken though flushes fail.
  package var areGroupsAdmitted = false
  /// Flush and compact on threads of the engine; otherwise only when asked (deterministic tests).
  package var background = true

  /// Nothing is collected before `Engine.followedFloor` is set: who follows the changes is known only when the store is open.
  package var keepsHistory = false

  package init() {}
}

/// What the engine is doing, for people and tests.
package struct EngineStatistics: Hashable, Sendable {
  /// Entries and bytes in the memtable that takes writes.
  package var memtableEntries = 0
  package var memtableSizeBytes = 0
  /// Full memtables that wait for the flush.
  package var waitingMemtables = 0
  /// Flushes since the engine was opened.
  package var flushes = 0
  /// Tables and their bytes, by level.
  package var tablesPerLevel: [Int] = []
  package var tableSizeBytesPerLevel: [UInt64] = []
  /// Bytes of blocks in the cache.
  package var cachedSizeBytes = 0
  /// Sorted runs that a read may have to look at.
  package var runs = 0
  /// Compactions since the engine was opened.
  package var compaction = CompactionStatistics()
  /// Why the last flush failed, until one succeeds.
  package var flushFailure: StorageError?
  /// Snapshots that are held, and the oldest.
  package var snapshots = 0
  package var oldestSnapshot: Version = .zero

  package init() {}
}

/// Damage that `Engine.verify` found.
package struct Damage: Hashable, Sendable, CustomStringConvertible {
  package var path: String
  /// Bytes from the start of the file; nil when the whole file is meant.
  package var offset: UInt64?
  package var message: String

  package init(path: String, offset: UInt64?, message: String) {
    self.path = path
    self.offset = offset
    self.message = message
  }

  package var description: String { "\(path)\(offset.map { " at offset \($0)" } ?? ""): \(message)" }
}
