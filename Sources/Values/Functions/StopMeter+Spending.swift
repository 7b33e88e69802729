internal import Platform
internal import Syntax

extension StopMeter {
  /// Stands in for the one of `Syntax`, which cannot be inlined into another module: loops here spend with every byte.
  @inline(__always) mutating func spend(_ count: Int = 1) throws(SQLError) {
    if isRaised(after: count) { throw SQLError.interruption(StopSignal.current) }
  }
}
