internal import Platform

// Memory for cached blocks: pieces of large pages.
//
// A read of a cached block touches three or four cache lines that no cache of the processor has. Where blocks lie in pages of
// 4 KiB, finding each page costs as much again, twice that in a virtual machine; the large pages (2 MiB) of a whole cache fit
// into what the processor remembers. And malloc grows the heaps of threads page by page, with a system call for each block.
//
// Chunks are as long as a large page, and begin at a multiple of that. A chunk is cut into pieces of whole units of 128 bytes:
//
//   unit 0        the chunk's head: its `BlockMemory`, and the lengths
//   lengths       u16 for each unit, beside the chunk: at a piece's first and last unit its length, with the highest bit set
//                 while it is free; other places mean nothing
//   free pieces   begin with their neighbours in the list of their class
//
// 1. Two neighbours are never both free: who frees a piece joins it with what is free beside it.
// 2. Lists are by size: one for each length below 64 units, then eight for each power of two. A request takes the first piece
//    of the first list in which every piece is long enough (Masmano et al., "TLSF: a new dynamic memory allocator for
//    real-time systems", ECRTS 2004), and gives back what is left of it.
// 3. The memory lives until its last piece is freed: readers may hold blocks when the cache has gone.
// 4. While it grows, another thread puts memory behind the next chunks (`backAhead`). Who touches a new one first waits for
//    milliseconds on a virtual machine (ArenaReserve.swift), and with it all who miss the cache, and their event loops.

/// Hands out pieces of large pages, and takes them back. Any thread.
///
/// `@unchecked Sendable`: all state is behind the lock; a piece's memory is its owner's.
@safe
package final class BlockMemory: @unchecked Sendable {
  static let chunkSizeBytes = LargeMemory.largePageSizeBytes
  package static let unitSizeBytes = 128
  /// Longer blocks come from malloc: a chunk should hold several.
  package static let largestSizeBytes = 256 << 10
  private static let unitCount = chunkSizeBytes / unitSizeBytes
  private static let chunksPerRegion = 16
  /// So many of the chunks that are taken next may have memory behind them, once so many are in use.
  package static let chunksAhead = 2
  private static let freeBit: UInt16 = 0x8000

  /// Neighbours in a list, in the memory of a free piece.
  @unsafe
  private struct Links {
    var next: UnsafeMutableRawPointer?
    var previous: UnsafeMutableRawPointer?
  }

  /// What a chunk begins with.
  @unsafe
  private struct ChunkHead {
    var memory: Unmanaged<BlockMemory>
    var lengths: UnsafeMutablePointer<UInt16>
  }

  @unsafe
  private struct State: ~Copyable {
    var regions = unsafe [UnsafeMutableRawPointer]()
    /// Chunks that have nothing in them, and but for the last `chunksAhead` no memory behind them.
    var unused = unsafe [UnsafeMutableRawPointer]()
    var lists = unsafe [UnsafeMutableRawPointer?](repeating: nil, count: 128)
    /// Which lists have something.
    var filled: (UInt64, UInt64) = (0, 0)
    /// Whole chunks in the lists.
    var emptyCount = 0
    var pieceCount = 0
    /// A chunk was taken since `backAhead` ran.
    var hasGrown = false
    var keeper: RepeatingThread?

    var chunkCount: Int { unsafe regions.count * chunksPerRegion - unused.count }
  }

  /// Every read that misses the cache comes here.
  private let latch = Latch()
  private var guarded = unsafe State()

  @inline(__always)
  private func withState<R>(_ body: (inout State) -> R) -> R { latch.withLock { unsafe body(&guarded) } }

  package init() {}

  deinit {
    unsafe withState { state in
      for place in unsafe state.regions.indices {
        let region = unsafe state.regions[place]
        for index in 0..<Self.chunksPerRegion {
          let chunk = unsafe Self.firstChunk(region) + index * Self.chunkSizeBytes
          if unsafe !state.unused.contains(chunk) { unsafe Self.head(chunk).pointee.lengths.deallocate() }
        }
        unsafe LargeMemory.release(region, Self.regionSizeBytes)
      }
    }
  }

  /// Memory that pieces are cut from, whether they are in use or not.
  package var chunkCount: Int { unsafe withState { unsafe $0.chunkCount } }

  /// Pieces that are in use.
  package var pieceCount: Int { unsafe withState { unsafe $0.pieceCount } }

  /// Memory of at least `sizeBytes`, at a multiple of 128; nil for what is too long.
  package func take(_ sizeBytes: Int) -> UnsafeMutableRawPointer? {
    guard sizeBytes <= Self.largestSizeBytes else { return nil }
    let wanted = max(1, (sizeBytes + Self.unitSizeBytes - 1) / Self.unitSizeBytes)
    var isFirst = false
    var keeper: RepeatingThread?
    let address = unsafe withState { state in
      let found = unsafe Self.find(wanted, &state)
      let piece = unsafe found ?? addChunk(&state)
      if unsafe found == nil, unsafe state.chunkCount >= Self.chunksAhead {
        unsafe state.hasGrown = true
        keeper = unsafe state.keeper
      }
      unsafe Self.cut(piece, wanted, &state)
      unsafe isFirst = state.pieceCount == 0
      unsafe state.pieceCount += 1
      return UInt(bitPattern: piece)
    }
    keeper?.wake()
    if isFirst { _ = unsafe Unmanaged.passRetained(self) }
    return unsafe UnsafeMutableRawPointer(bitPattern: address)
  }

  /// Takes back what `take` of any memory gave.
  package static func give(_ piece: UnsafeMutableRawPointer) {
    let address = UInt(bitPattern: piece)
    let memory = unsafe head(chunk(of: piece)).pointee.memory
    let isLast = unsafe memory._withUnsafeGuaranteedRef { memory in
      unsafe memory.withState { state in
        unsafe free(UnsafeMutableRawPointer(bitPattern: address).unsafelyUnwrapped, &state)
        unsafe state.pieceCount -= 1
        return unsafe state.pieceCount == 0
      }
    }
    if isLast { unsafe memory.release() }
  }

  // MARK: Ahead of need

  /// Has that thread woken whenever it is to call `backAhead`.
  func setKeeper(_ keeper: RepeatingThread) { unsafe withState { unsafe $0.keeper = keeper } }

  /// Puts memory behind the chunks that are taken next; they may be taken meanwhile. False where it has not grown since.
  package func backAhead() -> Bool {
    let chunks: [UInt] = unsafe withState { state in
      guard unsafe state.hasGrown else { return [] }
      unsafe state.hasGrown = false
      if unsafe state.unused.count < Self.chunksAhead { unsafe Self.addRegion(&state) }
      return unsafe state.unused.suffix(Self.chunksAhead).reversed().map { UInt(bitPattern: $0) }
    }
    for chunk in chunks {
      // Never zero: it lies in a region, which stays mapped as long as this object lives.
      _ = unsafe LargeMemory.back(UnsafeMutableRawPointer(bitPattern: chunk).unsafelyUnwrapped, Self.chunkSizeBytes)
    }
    return !chunks.isEmpty
  }

  // MARK: Pieces

  /// The first piece of a list in which all are long enough; it is in no list afterwards.
  private static func find(_ wanted: Int, _ state: inout State) -> UnsafeMutableRawPointer? {
    let first = list(holding: wanted, orLonger: true)
    let low = first < 64 ? unsafe state.filled.0 & (UInt64.max << UInt64(first)) : 0
    let high = unsafe first < 64 ? state.filled.1 : state.filled.1 & (UInt64.max << UInt64(first - 64))
    guard low | high != 0 else { return nil }
    let index = low != 0 ? low.trailingZeroBitCount : 64 + high.trailingZeroBitCount
    let piece = unsafe state.lists[index].unsafelyUnwrapped
    unsafe unlink(piece, &state)
    return unsafe piece
  }

  /// Leaves the first `wanted` units of a piece that is in no list, as one in use, and frees the others.
  private static func cut(_ piece: UnsafeMutableRawPointer, _ wanted: Int, _ state: inout State) {
    let (lengths, unit) = unsafe place(piece)
    let length = unsafe Int(lengths[unit] & ~freeBit)
    if length > wanted {
      unsafe mark(lengths, unit + wanted, length - wanted, isFree: true)
      unsafe link(piece + wanted * unitSizeBytes, length - wanted, &state)
    }
    unsafe mark(lengths, unit, min(length, wanted), isFree: false)
  }

  private static func free(_ piece: UnsafeMutableRawPointer, _ state: inout State) {
    var piece = unsafe piece
    var (lengths, unit) = unsafe place(piece)
    var length = unsafe Int(lengths[unit])
    precondition(length > 0 && length < Int(freeBit), "a block's memory is given back once")
    let next = unit + length
    if next < unitCount, unsafe lengths[next] & freeBit != 0 {
      unsafe unlink(piece + length * unitSizeBytes, &state)
      length += unsafe Int(lengths[next] & ~freeBit)
    }
    if unit > 1, unsafe lengths[unit - 1] & freeBit != 0 {
      let before = unsafe Int(lengths[unit - 1] & ~freeBit)
      unsafe piece -= before * unitSizeBytes
      unsafe unlink(piece, &state)
      unit -= before
      length += before
    }
    unsafe mark(lengths, unit, length, isFree: true)
    if length == unitCount - 1, unsafe state.emptyCount > 0 {
      // One chunk is kept for what comes next.
      let chunk = unsafe chunk(of: piece)
      unsafe lengths.deallocate()
      unsafe LargeMemory.discard(chunk, chunkSizeBytes)
      unsafe state.unused.insert(chunk, at: max(0, state.unused.count - chunksAhead))
      return
    }
    unsafe link(piece, length, &state)
  }

  private static func mark(_ lengths: UnsafeMutablePointer<UInt16>, _ unit: Int, _ length: Int, isFree: Bool) {
    let value = UInt16(length) | (isFree ? freeBit : 0)
    unsafe lengths[unit] = value
    unsafe lengths[unit + length - 1] = value
  }

  // MARK: Lists

  /// The list of pieces of this length; or the first in which none is shorter.
  static func list(holding length: Int, orLonger: Bool) -> Int {
    if length < 64 { return length }
    let power = Int.bitWidth - 1 - length.leadingZeroBitCount
    let rounded = orLonger ? length + (1 << (power - 3)) - 1 : length
    let found = Int.bitWidth - 1 - rounded.leadingZeroBitCount
    return 64 + (found - 6) * 8 + (rounded >> (found - 3)) & 7
  }

  private static func link(_ piece: UnsafeMutableRawPointer, _ length: Int, _ state: inout State) {
    let index = list(holding: length, orLonger: false)
    let next = unsafe state.lists[index]
    unsafe piece.storeBytes(of: Links(next: next, previous: nil), as: Links.self)
    if let next = unsafe next { unsafe links(next).pointee.previous = unsafe piece }
    unsafe state.lists[index] = unsafe piece
    if index < 64 {
      unsafe state.filled.0 |= 1 << UInt64(index)
    } else {
      unsafe state.filled.1 |= 1 << UInt64(index - 64)
    }
    if length == unitCount - 1 { unsafe state.emptyCount += 1 }
  }

  private static func unlink(_ piece: UnsafeMutableRawPointer, _ state: inout State) {
    let (lengths, unit) = unsafe place(piece)
    let length = unsafe Int(lengths[unit] & ~freeBit)
    let own = unsafe links(piece).pointee
    if let next = unsafe own.next { unsafe links(next).pointee.previous = unsafe own.previous }
    if let previous = unsafe own.previous {
      unsafe links(previous).pointee.next = unsafe own.next
    } else {
      let index = list(holding: length, orLonger: false)
      unsafe state.lists[index] = unsafe own.next
      if unsafe own.next == nil {
        if index < 64 {
          unsafe state.filled.0 &= ~(1 << UInt64(index))
        } else {
          unsafe state.filled.1 &= ~(1 << UInt64(index - 64))
        }
      }
    }
    if length == unitCount - 1 { unsafe state.emptyCount -= 1 }
  }

  private static func links(_ piece: UnsafeMutableRawPointer) -> UnsafeMutablePointer<Links> {
    unsafe piece.assumingMemoryBound(to: Links.self)
  }

  // MARK: Chunks

  private static var regionSizeBytes: Int { (chunksPerRegion + 1) * chunkSizeBytes }

  private static func firstChunk(_ region: UnsafeMutableRawPointer) -> UnsafeMutableRawPointer {
    unsafe region.alignedUp(toMultipleOf: chunkSizeBytes)
  }

  private static func chunk(of piece: UnsafeMutableRawPointer) -> UnsafeMutableRawPointer {
    unsafe UnsafeMutableRawPointer(bitPattern: UInt(bitPattern: piece) & ~UInt(chunkSizeBytes - 1)).unsafelyUnwrapped
  }

  private static func head(_ chunk: UnsafeMutableRawPointer) -> UnsafeMutablePointer<ChunkHead> {
    unsafe chunk.assumingMemoryBound(to: ChunkHead.self)
  }

  /// The lengths of a piece's chunk, and its first unit.
  private static func place(_ piece: UnsafeMutableRawPointer) -> (UnsafeMutablePointer<UInt16>, Int) {
    let chunk = unsafe chunk(of: piece)
    return unsafe (head(chunk).pointee.lengths, (piece - chunk) / unitSizeBytes)
  }

  /// Its chunks are taken behind those that are there, the lowest first.
  private static func addRegion(_ state: inout State) {
    let region = unsafe LargeMemory.reserve(regionSizeBytes)
    unsafe state.regions.append(region)
    let first = unsafe firstChunk(region)
    for index in 0..<chunksPerRegion { unsafe state.unused.insert(first + index * chunkSizeBytes, at: 0) }
  }

  /// A chunk's whole room as one piece that is in no list.
  private func addChunk(_ state: inout State) -> UnsafeMutableRawPointer {
    if unsafe state.unused.isEmpty { unsafe Self.addRegion(&state) }
    let chunk = unsafe state.unused.removeLast()
    let lengths = UnsafeMutablePointer<UInt16>.allocate(capacity: Self.unitCount)
    unsafe lengths.initialize(repeating: 0, count: Self.unitCount)
    unsafe chunk.initializeMemory(
      as: ChunkHead.self, to: ChunkHead(memory: Unmanaged.passUnretained(self), lengths: lengths))
    unsafe Self.mark(lengths, 1, Self.unitCount - 1, isFree: true)
    return unsafe chunk + Self.unitSizeBytes
  }
}
