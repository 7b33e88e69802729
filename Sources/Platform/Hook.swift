internal import Synchronization

/// A function that one thread sets and others call.
///
/// A `Mutex` of the function itself will not do: each `withLock` writes it back within two more of the compiler's thunks, also
/// one that only reads. Calls get slower every time, until they overflow the stack.
package final class Hook<Function: Sendable>: Sendable {
  private struct Kept { var function: Function? }
  private let kept = Mutex(Kept())

  package init() {}

  package var function: Function? { kept.withLock { $0.function } }

  package func set(_ function: Function?) { kept.withLock { $0 = Kept(function: function) } }
}
