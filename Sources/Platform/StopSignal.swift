internal import Glibc
public import Synchronization

/// Tells the work that a thread does to stop: raised by anybody, looked at by the work.
///
/// Whatever may take long looks at the signal now and then: an operator as it takes rows, an expression as it calls a
/// function, a function within its own loops. One word says everything, so a look is one relaxed load:
///
/// ```
///   0                       go on
///   reason (1 … 7)          stop, for this reason
///   deadline                go on until then: monotonic nanoseconds, whose lowest three bits are cut off
/// ```
///
/// Code that runs often has a `StopView` at hand. What lies deeper (arithmetic, a regular expression, a cursor that passes
/// over deleted rows) asks the signal of the thread that it runs on, `StopSignal.current`, once in many steps
/// (`StopMeter`): that costs some nanoseconds.
///
/// `@unchecked Sendable`: the memory holds one atomic, initialised before the object is shared and freed with it.
@safe
@usableFromInline package final class StopSignal: @unchecked Sendable {
  private let word: UnsafeMutablePointer<Atomic<UInt64>>

  package init() {
    unsafe word = .allocate(capacity: 1)
    unsafe word.initialize(to: Atomic(0))
  }

  deinit {
    unsafe word.deinitialize(count: 1)
    unsafe word.deallocate()
  }

  /// For code that looks often; the signal must outlive it.
  package var view: StopView { unsafe StopView(UnsafePointer(word)) }

  /// Nobody raises it.
  package static let never = StopSignal()

  /// A piece of work begins, which has so much time (0: as much as it needs).
  package func reset(limitNanoseconds limit: UInt64 = 0) {
    var deadline: UInt64 = 0
    if limit > 0 {
      let (sum, isOver) = StopView.nanoseconds(CLOCK_MONOTONIC).addingReportingOverflow(limit)
      deadline = isOver ? 0 : max(sum & ~7, 8)
    }
    unsafe word.pointee.store(deadline, ordering: .releasing)
  }

  /// Makes the work stop. Any thread. The first reason stays.
  package func raise(_ reason: UInt8) {
    precondition(reason > 0 && reason < 8)
    var seen = unsafe word.pointee.load(ordering: .relaxed)
    while seen & 7 == 0 {
      let (isDone, original) = unsafe word.pointee.compareExchange(
        expected: seen, desired: UInt64(reason), ordering: .acquiringAndReleasing)
      if isDone { return }
      seen = original
    }
  }

  /// Whether the work is to stop.
  package var isRaised: Bool { view.isRaised }

  /// Why the work is to stop; 0 where it is not, or where its time is up.
  package var reason: UInt8 { unsafe UInt8(truncatingIfNeeded: word.pointee.load(ordering: .acquiring) & 7) }

  /// How much time the work has left, for whoever is about to sleep; nil where it has all.
  package var leftNanoseconds: UInt64? {
    let word = unsafe word.pointee.load(ordering: .acquiring)
    if word & 7 != 0 { return 0 }
    if word == 0 { return nil }
    let now = StopView.nanoseconds(CLOCK_MONOTONIC)
    return now >= word ? 0 : word - now
  }

  // MARK: The thread's

  @usableFromInline static let key = ThreadKey<StopSignal>()

  /// The signal of the work that the calling thread does; nil where nothing can stop it.
  package static var current: StopSignal? { key.current }

  /// Runs `body`, whose work this signal stops. Work within work has its own.
  @inlinable @inline(__always)
  package func attended<R, E: Error>(_ body: () throws(E) -> R) throws(E) -> R {
    try StopSignal.key.holding(self, body)
  }
}

/// Looks at a signal, without counting references to it.
@safe @frozen
@usableFromInline package struct StopView: BitwiseCopyable {
  @usableFromInline let word: UnsafePointer<Atomic<UInt64>>

  init(_ word: UnsafePointer<Atomic<UInt64>>) { unsafe self.word = word }

  /// Whether the work is to stop.
  @inlinable @inline(__always)
  package var isRaised: Bool { unsafe word.pointee.load(ordering: .relaxed) != 0 && isDue }

  /// What `isRaised` asks where the word says something.
  @inline(never) @usableFromInline
  var isDue: Bool {
    let word = unsafe word.pointee.load(ordering: .acquiring)
    if word & 7 != 0 { return true }
    // To some milliseconds, which is exact enough, and a fifth of the exact clock's price.
    return word != 0 && StopView.nanoseconds(CLOCK_MONOTONIC_COARSE) >= word
  }

  static func nanoseconds(_ clock: clockid_t) -> UInt64 {
    var time = timespec()
    _ = unsafe clock_gettime(clock, &time)
    return UInt64(time.tv_sec) * 1_000_000_000 + UInt64(time.tv_nsec)
  }
}

/// Counts steps of work, and looks at the thread's signal once in many. Where the work makes a list, it also looks at what that
/// has taken of the process' memory: one that could not grow once more within the bound has to end.
@frozen
@usableFromInline package struct StopMeter {
  /// Less than a tenth of a millisecond of the cheapest steps.
  @usableFromInline static let steps = 1 << 15
  /// The first look comes early: an operation of some microseconds may itself be one of many.
  @usableFromInline var left = 1 << 12
  /// What the thread had taken at the first look; `Int.min` before it, `Int.max` where memory is not looked at.
  @usableFromInline var takenAtStart: Int
  /// What a list may take in any case.
  private static let leastBytes = 64 << 20

  /// - Parameter watchesMemory: false where what the thread takes meanwhile are rows that others keep, and can put into a file.
  @inlinable package init(watchesMemory: Bool = true) { takenAtStart = watchesMemory ? .min : .max }

  /// True where the work is to stop. `count`: how many steps (bytes looked at, digits multiplied) were done since.
  @inlinable @inline(__always)
  package mutating func isRaised(after count: Int = 1) -> Bool {
    left &-= count
    return left < 0 && look()
  }

  @inline(never) @usableFromInline
  mutating func look() -> Bool {
    left = StopMeter.steps
    guard let signal = StopSignal.current else { return false }
    if signal.isRaised || takenAtStart == .max { return signal.isRaised }
    let taken = ProcessMemory.takenByThread
    if takenAtStart == .min { takenAtStart = taken }
    let grown = taken - takenAtStart
    return grown > StopMeter.leastBytes && !ProcessMemory.hasRoom(for: 2 * grown)
  }
}
