/// How tables are cut. Every size can be made tiny, so that tests reach all edges with a handful of entries.
package struct TableOptions: Sendable {
  /// Entries in a data block before the next begins, bytes before compression. What a point read of a large database costs is
  /// mostly the reading of one block (docs/table-format.md).
  package var blockSizeBytes = usualBlockSizeBytes
  static var usualBlockSizeBytes: Int { 4 << 10 }
  /// An index leaf's size before the next begins; each leaf has its own filter.
  package var indexBlockSizeBytes = 16 << 10
  /// Every so many entries a data block holds a whole key. A point read decodes half as many: with 16 that was a third of what
  /// it costs in memory; each whole key takes 12 bytes beside its own.
  package var restartInterval = 8
  /// Bits of the Bloom filter a key; 0 for none.
  package var bloomBitsPerKey = 10
  package var compresses = true
  /// A flush or compaction begins a new table at this many bytes on disk.
  package var tableSizeBytes = 64 << 20
  /// What is handed to the device at a time.
  package var writeStepSizeBytes = 256 << 10
  /// A table that is being written is synced whenever this much of it is not.
  package var syncStepSizeBytes = 2 << 20
  /// Nil: no value is abridged.
  package var abridger: Abridger?

  #if MUTANTS
    package var mutant: StorageMutant?
  #endif

  package init() {}
}
