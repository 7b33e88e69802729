// Swift counts a reference for the time of a call whenever it comes from a `var`, an array or an `if let`: two atomic
// operations, which take longer than most steps of a row do. `Uncounted(rows).use { $0.add(row) }` does without them.
//
// Only for an object that a property keeps, and that nothing within the call takes from there. A local variable is not enough: it
// may be released as soon as the reference is made.

/// A reference to an object that somebody else keeps alive.
@unsafe @frozen @usableFromInline package struct Uncounted<Object: AnyObject> {
  @usableFromInline let object: Unmanaged<Object>

  @inlinable @inline(__always) package init(_ object: Object) { unsafe self.object = .passUnretained(object) }

  @inlinable @inline(__always)
  package func use<R, E: Error>(_ body: (Object) throws(E) -> R) throws(E) -> R {
    unsafe try object.withUncounted(body)
  }
}

extension Optional where Wrapped: AnyObject {
  /// For `if let`, which would count the object itself.
  @inlinable @inline(__always) package var uncounted: Uncounted<Wrapped>? { unsafe map(Uncounted.init) }
}

extension Unmanaged {
  /// Calls `body` with the object, which somebody else keeps alive meanwhile, without counting a reference to it: threads that
  /// read at once would all write that count.
  @inlinable @inline(__always)
  package func withUncounted<R, E: Error>(_ body: (Instance) throws(E) -> R) throws(E) -> R {
    // Nothing is thrown but what `body` throws. To carry a `Result` out instead costs calls where nothing fails.
    do { return unsafe try _withUnsafeGuaranteedRef(body) } catch { throw error as! E }
  }
}
