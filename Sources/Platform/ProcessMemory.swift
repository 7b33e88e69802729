internal import CSynod
internal import Glibc

/// The memory of a server, and what of it statements may take.
///
/// The program counts what is taken from the heap, by thread and altogether (CHeap), whoever takes it. Statements look at
/// the count where they also look whether they were cancelled, and before they take much at once:
///
/// 1. From three quarters of the bound on, what can lie in temporary files goes there early (`isTight`).
/// 2. Beyond the bound the statement that holds a quarter of it has to end; the further beyond, the smaller the share that
///    is too much, down to a 64th. So the greatest goes first, and statements that take little never do.
///
/// Without a bound, as in a program that embeds the database, nothing is ever tight.
package enum ProcessMemory {
  /// Sets what the whole process may take, as the system counts it, in bytes.
  package static func setBound(_ bytes: Int) {
    // The heap is not all: code and stacks (32 MiB), and memory that the allocator keeps between what is in use.
    synod_heap_set_limit(Int64(max(bytes - 32 << 20, 64 << 20)) / 8 * 7)
  }

  /// What the calling thread has taken, more than given back.
  package static var takenByThread: Int { Int(synod_heap_taken_by_thread()) }
  package static var taken: Int { Int(synod_heap_taken()) }
  /// What may be taken from the heap; `Int.max` without a bound.
  package static var limit: Int { Int(synod_heap_limit()) }

  @inline(__always)
  package static var isOver: Bool { synod_heap_taken() > synod_heap_limit() }

  @inline(__always)
  package static var isTight: Bool {
    let limit = synod_heap_limit()
    return synod_heap_taken() > limit - limit / 4
  }

  /// Whether `more` bytes at once are within the bound.
  package static func hasRoom(for more: Int) -> Bool {
    let (sum, isTooMuch) = synod_heap_taken().addingReportingOverflow(Int64(more))
    return !isTooMuch && sum <= synod_heap_limit()
  }

  /// Whether a statement that holds `share` bytes has to end.
  package static func isTooMuch(_ share: Int) -> Bool {
    isTooMuch(share, taken: taken, limit: limit)
  }

  package static func isTooMuch(_ share: Int, taken: Int, limit: Int) -> Bool {
    guard taken > limit else { return false }
    let beyond = min(4, (taken - limit) / max(1, limit / 32))
    return share >= (limit / 4) >> beyond
  }

  // MARK: The machine

  /// What the machine has, or what the process' control group may take of it, in bytes.
  package static func available() -> Int {
    let machine = sysconf(Int32(_SC_PHYS_PAGES)) * sysconf(Int32(_SC_PAGESIZE))
    let files = ControlGroup.folders(of: "memory").flatMap { [$0 + "/memory.max", $0 + "/memory.limit_in_bytes"] }
    return files.compactMap { Int(ControlGroup.text($0).prefix { $0.isNumber }) }.filter { $0 > 0 }.reduce(machine, min)
  }
}
