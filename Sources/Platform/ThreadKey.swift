internal import Glibc

/// Where each thread finds an object of its own, for as long as it does some work.
@frozen
@usableFromInline package struct ThreadKey<Object: AnyObject>: Sendable {
  @usableFromInline let key: UInt32

  package init() {
    var key = pthread_key_t()
    let status = unsafe pthread_key_create(&key, nil)
    precondition(status == 0, "no thread-specific key is free")
    self.key = key
  }

  /// The calling thread's; nil outside of `holding`.
  @inlinable
  package var current: Object? {
    guard let pointer = unsafe threadValue(key) else { return nil }
    return unsafe Unmanaged<Object>.fromOpaque(pointer).takeUnretainedValue()
  }

  /// Runs `body`, which finds `object` here. Work within work may have another one.
  @inlinable @inline(__always)
  package func holding<R, E: Error>(_ object: Object, _ body: () throws(E) -> R) throws(E) -> R {
    let outer = unsafe threadValue(key)
    unsafe setThreadValue(key, Unmanaged.passUnretained(object).toOpaque())
    defer { withExtendedLifetime(object) { unsafe setThreadValue(key, outer) } }
    return try body()
  }
}

@usableFromInline
func threadValue(_ key: UInt32) -> UnsafeMutableRawPointer? { unsafe pthread_getspecific(key) }

@usableFromInline
func setThreadValue(_ key: UInt32, _ value: UnsafeMutableRawPointer?) { _ = unsafe pthread_setspecific(key, value) }
