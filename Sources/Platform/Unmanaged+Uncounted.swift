extension Unmanaged {
  /// Calls `body` with the object, which somebody else keeps alive meanwhile, without counting a reference to it: threads that
  /// read at once would all write that count.
  @inlinable @inline(__always)
  package func withUncounted<R, E: Error>(_ body: (Instance) throws(E) -> R) throws(E) -> R {
    // Nothing is thrown but what `body` throws. To carry a `Result` out instead costs calls where nothing fails.
    do { return unsafe try _withUnsafeGuaranteedRef(body) } catch { throw error as! E }
  }
}
