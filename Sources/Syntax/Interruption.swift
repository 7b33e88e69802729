public import Platform

// What ends a statement that runs, and how the loops within one function or operator look whether it is to end.

/// Why a statement was interrupted.
package enum Interruption: UInt8, Sendable {
  case cancel = 1
  case timeout
  /// The session is to end: 57P01.
  case termination
  /// Nobody is there any more to be answered.
  case disconnection
}

extension SQLError {
  private static var timeout: SQLError {
    SQLError(.queryCanceled, "canceling statement due to statement timeout")
  }

  /// What `signal` ends statements with.
  @inline(never)
  package static func interruption(_ signal: StopSignal?) -> SQLError {
    switch Interruption(rawValue: signal?.reason ?? 0) {
    case .termination: SQLError(.adminShutdown, "terminating connection due to administrator command")
    case .disconnection: SQLError(SQLState(rawValue: "08006"), "connection to client lost")
    case .timeout: timeout
    // Without a reason it is the time that is up, if it is.
    case nil where signal?.leftNanoseconds == 0: timeout
    // Nor is it that: a `StopMeter` found that there is no room for more.
    case nil where signal != nil: StatementMemory.refusal(detail: "It holds \(ProcessMemory.takenByThread >> 20) MiB.")
    case .cancel, nil: SQLError(.queryCanceled, "canceling statement due to user request")
    }
  }
}

extension StopSignal {
  @inline(__always)
  package func check() throws(SQLError) {
    if isRaised { throw SQLError.interruption(self) }
  }
}

extension StopView {
  @inlinable @inline(__always)
  package func check() throws(SQLError) {
    if isRaised { throw Stopped.reason }
  }
}

extension StopMeter {
  /// Counts steps of work, and throws where the statement that the calling thread runs is to end.
  @inlinable @inline(__always)
  package mutating func spend(_ count: Int = 1) throws(SQLError) {
    if isRaised(after: count) { throw Stopped.reason }
  }
}

@usableFromInline struct Stopped: Error {
  @usableFromInline init() {}
  @usableFromInline static var reason: SQLError { .interruption(StopSignal.current) }
}

extension Array {
  /// Sorts, and throws where the statement that the calling thread runs is to end: the order is any then.
  ///
  /// Inlined, to be compiled for each kind of element: not knowing their size takes five times as long.
  @inlinable @inline(__always)
  package mutating func sortUnlessStopped(_ isBefore: (Element, Element) -> Bool) throws(SQLError) {
    var meter = StopMeter()
    do {
      try sort { a, b in
        // A comparison may be one of long texts.
        if meter.isRaised(after: 64) { throw Stopped() }
        return isBefore(a, b)
      }
    } catch { throw Stopped.reason }
  }
}
