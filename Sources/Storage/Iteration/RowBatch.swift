internal import Encoding
internal import Glibc

// Many visible entries at once: what a cursor gives to a reader that goes on and on. Moving to the next entry, asked for
// one at a time, passes five layers; here a source runs over its block in one loop and the layers are passed once a block.
//
// 1. Values stay where they are: in memtables, which the cursor holds anyway, and in blocks. A table's cursor that leaves
//    a block while the batch is filled gives the block to the batch, which keeps it until it is filled again.
// 2. Keys are put together from pieces in the cursor's own memory. They are copied, if they are asked for.
// 3. A batch ends early rather than keep more than `mostBlocks` blocks: values may be large.
// 4. A value that does not stay where it is is copied. The batch ends with the first one that has no room in `copies`.

/// Visible entries of a cursor, in its order; see `EngineCursor.next(into:)`. One thread at a time.
@safe
@usableFromInline package final class RowBatch {
  /// The most rows that it takes at a time.
  package static let mostRows = 256
  private static let mostBlocks = 8

  @exclusivity(unchecked) @usableFromInline package internal(set) var count = 0
  @exclusivity(unchecked) @usableFromInline var keepsKeys = false
  @exclusivity(unchecked) private var limit = 0
  @exclusivity(unchecked) private var capacity = 0
  @exclusivity(unchecked) @usableFromInline var values: UnsafeMutablePointer<UnsafeRawBufferPointer>
  /// Where each key lies in `keys`.
  @exclusivity(unchecked) @usableFromInline var keyPlaces: UnsafeMutablePointer<(start: Int, count: Int)>
  @exclusivity(unchecked) private var keysEnd = 0
  @exclusivity(unchecked) @usableFromInline var keys: UnsafeMutableRawPointer
  @exclusivity(unchecked) private var keyCapacity = 0
  @exclusivity(unchecked) private var blocks: [UnsafeMutablePointer<CachedBlock>] = unsafe []
  private static let copiesSizeBytes = 64 << 10
  @exclusivity(unchecked) private var copies: UnsafeMutableRawPointer?
  @exclusivity(unchecked) private var copiesEnd = 0
  @exclusivity(unchecked) private var largeCopy: UnsafeMutableRawPointer?

  package init() {
    unsafe values = .allocate(capacity: 0)
    unsafe keyPlaces = .allocate(capacity: 0)
    unsafe keys = .allocate(byteCount: 0, alignment: 16)
  }

  deinit {
    releaseBlocks()
    unsafe values.deallocate()
    unsafe keyPlaces.deallocate()
    unsafe keys.deallocate()
    unsafe copies?.deallocate()
    unsafe largeCopy?.deallocate()
  }

  // MARK: Reading

  /// The value of row `index`; valid until the batch is filled again.
  @inlinable @inline(__always)
  package func value(_ index: Int) -> UnsafeRawBufferPointer {
    precondition(unsafe index >= 0 && index < count)
    return unsafe values[index]
  }

  /// All values in order.
  @inlinable @inline(__always)
  package var allValues: UnsafeBufferPointer<UnsafeRawBufferPointer> {
    unsafe UnsafeBufferPointer(start: values, count: count)
  }

  /// The key of row `index`, if the batch keeps keys.
  @inlinable @inline(__always)
  package func key(_ index: Int) -> UnsafeRawBufferPointer {
    precondition(unsafe keepsKeys && index >= 0 && index < count)
    return unsafe UnsafeRawBufferPointer(start: keys + keyPlaces[index].start, count: keyPlaces[index].count)
  }

  // MARK: Filling

  /// Becomes empty, with room for `limit` rows (at most `mostRows`), and for their keys if they are wanted.
  package func begin(_ limit: Int, withKeys: Bool) {
    clear()
    unsafe keepsKeys = withKeys
    unsafe self.limit = max(1, min(limit, RowBatch.mostRows))
    if unsafe self.limit > capacity {
      unsafe capacity = unsafe self.limit
      unsafe values.deallocate()
      unsafe values = unsafe .allocate(capacity: capacity)
      unsafe keyPlaces.deallocate()
      unsafe keyPlaces = unsafe .allocate(capacity: capacity)
    }
  }

  /// Forgets all rows but the first `count`.
  func truncate(to count: Int) { unsafe self.count = min(count, self.count) }

  /// Turns the rows from `first` on round.
  func reverse(from first: Int) {
    var (low, high) = unsafe (first, count &- 1)
    while low < high {
      unsafe swap(&values[low], &values[high])
      if unsafe keepsKeys { unsafe swap(&keyPlaces[low], &keyPlaces[high]) }
      (low, high) = (low &+ 1, high &- 1)
    }
  }

  /// Lets go of all rows; the memory stays, for the next use.
  package func clear() {
    unsafe (count, keysEnd) = (0, 0)
    if unsafe !blocks.isEmpty { releaseBlocks() }
    if unsafe copiesEnd > 0 { forgetCopies() }
  }

  private func forgetCopies() {
    unsafe copiesEnd = 0
    unsafe largeCopy?.deallocate()
    unsafe largeCopy = nil
  }

  @inline(__always)
  var isFull: Bool { unsafe count == limit || blocks.count >= RowBatch.mostBlocks }

  /// How many more rows it takes.
  package var room: Int { unsafe limit &- count }

  /// Adds a row; there is room.
  @inline(__always)
  package func add(_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) {
    unsafe values[count] = unsafe value
    if unsafe keepsKeys { unsafe addKey(key) }
    unsafe count &+= 1
  }

  /// Adds rows in a loop, until `finish`. The batch's own fields would be loaded anew behind each row that is stored. Calls
  /// name the batch again: a reference in here would be counted for each row.
  @unsafe struct Filler {
    private let values: UnsafeMutablePointer<UnsafeRawBufferPointer>
    /// Nil where keys are not kept.
    private let keyPlaces: UnsafeMutablePointer<(start: Int, count: Int)>?
    private let limit: Int
    private var count: Int
    private var keysEnd: Int

    @inline(__always)
    init(_ batch: RowBatch) {
      unsafe (values, keyPlaces) = unsafe (batch.values, batch.keepsKeys ? batch.keyPlaces : nil)
      unsafe (limit, count, keysEnd) = unsafe (batch.isFull ? 0 : batch.limit, batch.count, batch.keysEnd)
    }

    @inline(__always) var isFull: Bool { unsafe count >= limit }

    /// There is room.
    @inline(__always)
    mutating func add(_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer, to batch: RowBatch) {
      unsafe values[count] = unsafe value
      if let keyPlaces = unsafe keyPlaces {
        unsafe batch.put(key, at: keysEnd)
        unsafe keyPlaces[count] = (keysEnd, key.count)
        unsafe keysEnd &+= key.count
      }
      unsafe count &+= 1
    }

    @inline(__always)
    func finish(_ batch: RowBatch) { unsafe (batch.count, batch.keysEnd) = unsafe (count, keysEnd) }
  }

  /// Adds a row whose value is lent for this call alone; there is room for one.
  func addCopy(_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) {
    guard let source = value.baseAddress, value.count > 0 else { return unsafe add(key, value) }
    if let place = unsafe copy(source, count: value.count) {
      return unsafe add(key, UnsafeRawBufferPointer(start: place, count: value.count))
    }
    let place = UnsafeMutableRawPointer.allocate(byteCount: value.count, alignment: 16)
    unsafe largeCopy = unsafe place
    // So that `clear` gives it back.
    unsafe copiesEnd = max(copiesEnd, 1)
    unsafe limit = unsafe count + 1
    unsafe memcpy(place, source, value.count)
    unsafe add(key, UnsafeRawBufferPointer(start: place, count: value.count))
  }

  /// A copy that lasts as long as the rows; nil where it has no room.
  func copy(_ source: UnsafeRawPointer, count: Int) -> UnsafeRawPointer? {
    guard unsafe copiesEnd + count <= RowBatch.copiesSizeBytes else { return nil }
    let memory = unsafe copies ?? .allocate(byteCount: RowBatch.copiesSizeBytes, alignment: 16)
    unsafe copies = unsafe memory
    let place = unsafe memory + copiesEnd
    unsafe copiesEnd += count
    unsafe memcpy(place, source, count)
    return UnsafeRawPointer(place)
  }

  @inline(__always)
  private func addKey(_ key: UnsafeRawBufferPointer) {
    unsafe put(key, at: keysEnd)
    unsafe keyPlaces[count] = (keysEnd, key.count)
    unsafe keysEnd &+= key.count
  }

  @inline(__always)
  private func put(_ key: UnsafeRawBufferPointer, at start: Int) {
    if unsafe start &+ key.count > keyCapacity { growKeys(to: start &+ key.count, keeping: start) }
    var output = unsafe RawWriter(keys + start)
    unsafe output.append(few: key)
  }

  @inline(never)
  private func growKeys(to size: Int, keeping kept: Int) {
    let larger = unsafe max(size, keyCapacity * 2, limit * 24)
    let memory = UnsafeMutableRawPointer.allocate(byteCount: larger, alignment: 16)
    unsafe memory.copyMemory(from: keys, byteCount: kept)
    unsafe keys.deallocate()
    unsafe keys = unsafe memory
    unsafe keyCapacity = larger
  }

  /// Takes over what a cursor that leaves a block had of it, if rows may be in it.
  @inline(__always)
  func keep(_ pin: inout BlockPin) {
    guard unsafe count > 0, let block = unsafe pin.block else { return }
    unsafe pin.block = nil
    unsafe blocks.append(block)
  }

  private func releaseBlocks() {
    for index in unsafe blocks.indices { unsafe blocks[index].release() }
    unsafe blocks.removeAll(keepingCapacity: true)
  }
}
