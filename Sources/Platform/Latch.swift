internal import Glibc

/// A lock of the process's own structures, held for a few hundred nanoseconds at most and never across I/O ("latch": locks
/// are what transactions hold on keys).
///
/// A pthread mutex rather than `Synchronization.Mutex`: as fast without contention, and the thread sanitizer knows it. The other
/// is handed to a waiter that sleeps: where threads outnumber processors, they then queue up for every turn.
@safe
@usableFromInline package struct Latch: ~Copyable, @unchecked Sendable {
  // `@unchecked`: the memory holds a mutex, whose purpose is to be shared.
  private let memory: UnsafeMutableRawPointer
  private var mutex: UnsafeMutablePointer<pthread_mutex_t> {
    unsafe memory.assumingMemoryBound(to: pthread_mutex_t.self)
  }

  package init() {
    // A cache line of its own: latches lie in arrays.
    unsafe memory = .allocate(byteCount: 64, alignment: 64)
    let code = unsafe pthread_mutex_init(memory.bindMemory(to: pthread_mutex_t.self, capacity: 1), nil)
    precondition(code == 0, "pthread_mutex_init failed with \(code)")
  }

  deinit {
    unsafe pthread_mutex_destroy(memory.assumingMemoryBound(to: pthread_mutex_t.self))
    unsafe memory.deallocate()
  }

  @usableFromInline
  package borrowing func lock() { _ = unsafe pthread_mutex_lock(mutex) }

  @usableFromInline
  package borrowing func unlock() { _ = unsafe pthread_mutex_unlock(mutex) }

  @inlinable @inline(__always)
  package borrowing func withLock<R: ~Copyable, E: Error>(_ body: () throws(E) -> R) throws(E) -> R {
    lock()
    defer { unlock() }
    return try body()
  }
}
