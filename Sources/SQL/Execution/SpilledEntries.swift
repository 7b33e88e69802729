internal import Encoding
internal import Syntax
internal import Transactions
internal import Values

/// Sorted runs of the entries of one index or table, in a temporary file as they are packed in memory, and their merge.
final class SpilledEntries {
  /// `@unchecked Sendable`: while there is a job, the chunk and the file's end are its own.
  private final class RunWriter: @unchecked Sendable {
    let file: TemporaryFile
    var chunk = EntryChunk()

    init(_ file: TemporaryFile) { self.file = file }

    func write() throws(SQLError) {
      try chunk.forEachPiece { [file] (piece) throws(SQLError) in try file.append(piece) }
      chunk.removeAll()
    }
  }

  private let writer: RunWriter
  /// Writes the last run.
  private var job: SideJob?
  private var runs: [(place: Range<UInt64>, windowSizeBytes: Int)] = []
  /// The memory that the merge takes.
  private(set) var mergeSizeBytes = 0

  init(_ file: TemporaryFile) { writer = RunWriter(file) }

  var isEmpty: Bool { runs.isEmpty }
  /// With the run that is being written.
  private var sizeBytes: UInt64 { runs.last?.place.upperBound ?? 0 }

  /// The file stays until all that it has is in the store, so the disk must have room for that, too.
  func hasRoom(for count: Int, spareSizeBytes: UInt64) -> Bool {
    // The disk may not know of the last run yet.
    let needed = sizeBytes + UInt64(2 * count + (runs.last?.place.count ?? 0))
    return sizeBytes + UInt64(count) <= writer.file.limitBytes && needed <= spareSizeBytes
  }

  /// Has the entries sorted and written while the caller goes on. It gets an empty chunk for them.
  ///
  /// - Parameter windowSizeBytes: how much of the run is read at once: no less than its longest entry.
  func addRun(taking chunk: inout EntryChunk, windowSizeBytes: Int) throws(SQLError) {
    try job.take()?.wait()
    runs.append((sizeBytes..<sizeBytes + UInt64(chunk.packedSizeBytes), windowSizeBytes))
    mergeSizeBytes += windowSizeBytes
    swap(&chunk, &writer.chunk)
    job = SideJob("sort") { [writer] () throws(SQLError) in try writer.write() }
  }

  /// Shows all entries in the order of their keys, each valid during the call.
  @inline(__always)
  func merge(_ body: (PackedPut) throws(SQLError) -> Void) throws(SQLError) {
    try job.take()?.wait()
    writer.chunk = EntryChunk()
    let file = writer.file
    let memory = UnsafeMutableRawBufferPointer.allocate(byteCount: mergeSizeBytes, alignment: 8)
    let readers = UnsafeMutablePointer<Reader>.allocate(capacity: runs.count)
    defer {
      unsafe memory.deallocate()
      unsafe readers.deallocate()
    }
    let tournament = Tournament(count: runs.count)
    var offset = 0
    for (number, run) in runs.enumerated() {
      let window = unsafe UnsafeMutableRawBufferPointer(rebasing: memory[offset..<offset + run.windowSizeBytes])
      offset += window.count
      unsafe (readers + number).initialize(to: Reader(run.place, window))
      let hasEntry = unsafe try readers[number].advance(in: file)
      tournament.enter(number, hasItem: hasEntry) { unsafe readers[$0].isBefore(readers[$1]) }
    }
    while let number = tournament.winner {
      unsafe try body(readers[number].entry)
      let hasEntry = unsafe try readers[number].advance(in: file)
      tournament.enter(number, hasItem: hasEntry) { unsafe readers[$0].isBefore(readers[$1]) }
    }
  }

  /// Reads one run through a window.
  @unsafe private struct Reader {
    /// The first sixteen bytes of the entry's key in which it can differ from the others.
    private var head: (high: UInt64, low: UInt64) = (0, 0)
    private let window: UnsafeMutableRawBufferPointer
    /// Places in the window: of the entry, of the next one, and of the end of what was read.
    private var (start, next, end) = (0, 0, 0)
    private var unread: Range<UInt64>

    init(_ place: Range<UInt64>, _ window: UnsafeMutableRawBufferPointer) {
      unsafe self.window = unsafe window
      unsafe unread = place
    }

    /// A window has room for an entry, and so an address.
    var entry: PackedPut { unsafe PackedPut(at: window.baseAddress.unsafelyUnwrapped + start) }
    private var hasWholeEntry: Bool {
      unsafe end - start >= PackedPut.headSizeBytes && end - start >= entry.bytes.count
    }

    @inline(__always)
    func isBefore(_ other: Reader) -> Bool {
      if unsafe head.high != other.head.high { return unsafe head.high < other.head.high }
      if unsafe head.low != other.head.low { return unsafe head.low < other.head.low }
      return unsafe compareKeys(entry.key, other.entry.key) < 0
    }

    /// Moves to the next entry; false at the end.
    @inline(__always)
    mutating func advance(in file: TemporaryFile) throws(SQLError) -> Bool {
      unsafe start = unsafe next
      if unsafe !hasWholeEntry, unsafe try !read(from: file) { return false }
      let entry = unsafe entry
      unsafe next = unsafe start + entry.bytes.count
      unsafe head = unsafe (
        keyHead(entry.key, after: KeySpace.prefixLength), keyHead(entry.key, after: KeySpace.prefixLength + 8)
      )
      return true
    }

    @inline(never)
    private mutating func read(from file: TemporaryFile) throws(SQLError) -> Bool {
      if unsafe start == end && unread.isEmpty { return false }
      let kept = unsafe end - start
      unsafe window.copyMemory(from: UnsafeRawBufferPointer(rebasing: window[start..<end]))
      let count = unsafe min(window.count - kept, unread.count)
      unsafe try file.read(
        into: UnsafeMutableRawBufferPointer(rebasing: window[kept..<kept + count]), at: unread.lowerBound)
      unsafe unread = unsafe unread.lowerBound + UInt64(count)..<unread.upperBound
      unsafe start = 0
      unsafe end = kept + count
      guard unsafe hasWholeEntry else { throw TemporaryFile.damaged() }
      return true
    }
  }
}
