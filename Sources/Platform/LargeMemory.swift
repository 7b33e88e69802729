internal import CSynod
internal import Glibc
internal import Synchronization

/// Memory that one thing takes at a time and fills: from a few MiB on it is worth asking for large pages. A bulk load took
/// a quarter of its time for page faults of 4 KiB.
package enum LargeMemory {
  /// From this many bytes on.
  package static let smallestSizeBytes = 4 << 20
  package static let largePageSizeBytes = 2 << 20

  /// Asks the system to fill `memory`, which is about to be written for the first time, with large pages where they fit.
  /// Nothing for less than `smallestSizeBytes`; a system that has none does as before.
  package static func prepare(_ memory: UnsafeMutableRawPointer, count: Int) {
    guard count >= smallestSizeBytes else { return }
    let page = UInt(largePageSizeBytes)
    let start = (UInt(bitPattern: memory) + page - 1) & ~(page - 1)
    let end = (UInt(bitPattern: memory) + UInt(count)) & ~(page - 1)
    guard start < end else { return }
    _ = unsafe madvise(UnsafeMutableRawPointer(bitPattern: start), Int(end - start), MADV_HUGEPAGE)
  }

  /// Zeroed memory of its own mapping, at a page's boundary; given back by `unmap`. Stops the process when there is none, as
  /// every allocation does; callers bound what others ask for.
  package static func map(_ count: Int) -> UnsafeMutableRawPointer {
    synod_heap_count(Int64(count))
    return unsafe map(count, MAP_PRIVATE | MAP_ANONYMOUS)
  }

  /// The same, without room being set aside for what is never touched; given back by `release`, and not counted.
  package static func reserve(_ count: Int) -> UnsafeMutableRawPointer {
    unsafe map(count, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE)
  }

  /// So many zeros, which take no memory and stay for ever; nil where the system has no addresses to spare.
  package static func zeros(_ count: Int) -> UnsafeRawPointer? {
    guard count <= mostZeros else { return nil }
    return unsafe UnsafeRawPointer(bitPattern: zerosAddress)
  }
  private static let mostZeros = 1 << 30
  private static let zerosAddress: UInt = {
    let memory = unsafe mmap(nil, mostZeros, PROT_READ, MAP_PRIVATE | MAP_ANONYMOUS | MAP_NORESERVE, -1, 0)
    return unsafe memory == MAP_FAILED ? 0 : UInt(bitPattern: memory)
  }()

  private static func map(_ count: Int, _ flags: Int32) -> UnsafeMutableRawPointer {
    let memory = unsafe mmap(nil, count, PROT_READ | PROT_WRITE, flags, -1, 0)
    guard let memory = unsafe memory, unsafe memory != MAP_FAILED else { fatalError("out of memory: \(count) bytes") }
    unsafe prepare(memory, count: count)
    return unsafe memory
  }

  /// Has the system put memory behind `count` bytes, which hold what they held; others may read and write them meanwhile.
  /// Milliseconds for a large page where it has to be found first.
  ///
  /// - Returns: `count`; 0 where the system cannot do it (before Linux 5.14) or has no memory.
  package static func back(_ memory: UnsafeMutableRawPointer, _ count: Int) -> Int {
    unsafe madvise(memory, count, synod_populate_write) == 0 ? count : 0
  }

  /// The same with small pages, a few at a time; in between, whoever waits for this processor goes first. Nothing interrupts
  /// the clearing of a large page. The memory keeps its small pages as long as it is mapped.
  package static func backInSteps(_ memory: UnsafeMutableRawPointer, _ count: Int) -> Int {
    // Refused by a system without large pages, and by one that cannot split the mapping: either backs it all the same.
    _ = unsafe madvise(memory, count, MADV_NOHUGEPAGE)
    let step = 64 << 10
    for start in stride(from: 0, to: count, by: step) {
      guard unsafe back(memory + start, min(step, count - start)) > 0 else { return 0 }
      sched_yield()
    }
    return count
  }

  /// Gives the memory behind whole pages back to the system; they read as zeros from then on.
  package static func discard(_ memory: UnsafeMutableRawPointer, _ count: Int) {
    // What the system cannot take it keeps: nothing is wrong then.
    _ = unsafe madvise(memory, count, MADV_DONTNEED)
  }

  package static func unmap(_ memory: UnsafeMutableRawPointer, _ count: Int) {
    synod_heap_count(-Int64(count))
    unsafe munmap(memory, count)
  }

  package static func release(_ memory: UnsafeMutableRawPointer, _ count: Int) { unsafe munmap(memory, count) }

  // MARK: Used again

  /// Memory is borrowed in such steps, so that what one leaves fits the next.
  private static let stepSizeBytes = 256 << 10
  private static let largestSpareSizeBytes = 2 << 20
  private static let mostSpares = 4
  /// Oldest first.
  private static let spares = Mutex<[(address: UInt, sizeBytes: Int)]>([])

  /// Like `map`, for at least `count` bytes with anything in them; given back by `giveBack`. A load makes one transaction after
  /// the other, and to write into memory that the system has to find first takes thrice as long: so a few pieces of a MiB or
  /// two are kept for the next.
  package static func borrow(_ count: Int) -> UnsafeMutableRawBufferPointer {
    let size = (count + stepSizeBytes - 1) / stepSizeBytes * stepSizeBytes
    let found = spares.withLock { spares in
      spares.lastIndex { $0.sizeBytes == size }.map { spares.remove(at: $0).address } ?? 0
    }
    let start = unsafe UnsafeMutableRawPointer(bitPattern: found) ?? map(size, MAP_PRIVATE | MAP_ANONYMOUS)
    synod_heap_count(Int64(size))
    return unsafe UnsafeMutableRawBufferPointer(start: start, count: size)
  }

  package static func giveBack(_ memory: UnsafeMutableRawBufferPointer) {
    synod_heap_count(-Int64(memory.count))
    var old = (address: UInt(bitPattern: memory.baseAddress), sizeBytes: memory.count)
    if old.sizeBytes <= largestSpareSizeBytes {
      old = spares.withLock { spares in
        spares.append(old)
        return spares.count > mostSpares ? spares.removeFirst() : (0, 0)
      }
    }
    if let start = unsafe UnsafeMutableRawPointer(bitPattern: old.address) { unsafe release(start, old.sizeBytes) }
  }
}

/// A transaction's batch of several MiB in memory of its own, which is passed on where a small one is copied: for a bulk
/// load a copy is a hundred MiB and as many milliseconds. Before it there is room for its length, so that it can become a
/// group's payload as it is.
///
/// `@unchecked Sendable`: whoever makes it fills it before it shares it; then it is only read.
@safe
package final class LargeBatch: @unchecked Sendable {
  /// Smaller batches are copied.
  package static let smallestSizeBytes = 4 << 20
  private static let prefixSizeBytes = 4

  private let memory: UnsafeMutableRawBufferPointer
  private var count = 0
  /// What the log has made of it before it is appended.
  package var prepared: AnyObject?

  /// Room for a batch of `capacityBytes`.
  package init(capacityBytes: Int) {
    precondition(capacityBytes > 0 && capacityBytes <= Int(UInt32.max))
    unsafe memory = LargeMemory.borrow(capacityBytes + Self.prefixSizeBytes)
  }

  deinit { unsafe LargeMemory.giveBack(memory) }

  /// Has `body` write the batch, and notes its length, which `body` returns.
  package func fill(_ body: (UnsafeMutableRawBufferPointer) -> Int) {
    count = unsafe body(UnsafeMutableRawBufferPointer(rebasing: memory[Self.prefixSizeBytes...]))
    precondition(unsafe count >= 0 && count <= memory.count - Self.prefixSizeBytes)
    unsafe memory.storeBytes(of: UInt32(count).littleEndian, as: UInt32.self)
  }

  /// The batch; valid as long as the object.
  package var bytes: UnsafeRawBufferPointer {
    unsafe UnsafeRawBufferPointer(rebasing: memory[Self.prefixSizeBytes..<Self.prefixSizeBytes + count])
  }

  /// The batch behind its length, 32 bits, little endian; valid as long as the object.
  package var payload: UnsafeRawBufferPointer {
    unsafe UnsafeRawBufferPointer(rebasing: memory[..<(Self.prefixSizeBytes + count)])
  }
}
