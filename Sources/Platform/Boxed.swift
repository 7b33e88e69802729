// Swift copies a struct whenever it is not sure that nobody changes it: to pass it, to match it, often to compare it with nil. That
// moves all its bytes and counts each of its references. These keep what is large behind one pointer.

/// A value on the heap, which its copies share until one of them is changed.
@frozen @usableFromInline package struct Boxed<Value> {
  @usableFromInline final class Storage {
    @usableFromInline var value: Value
    @inlinable init(_ value: Value) { self.value = value }
  }

  @usableFromInline var storage: Storage

  @inlinable package init(_ value: Value) { storage = Storage(value) }

  @inlinable package var value: Value {
    @inline(__always) _read { yield storage.value }
    @inline(__always) _modify {
      if !isKnownUniquelyReferenced(&storage) { unshare() }
      yield &storage.value
    }
  }

  @inlinable @inline(never) mutating func unshare() { storage = Storage(storage.value) }
}

// `@unchecked`: storage is changed only by who alone has it.
extension Boxed: @unchecked Sendable where Value: Sendable {}

extension Boxed: Equatable where Value: Equatable {
  @inlinable package static func == (a: Self, b: Self) -> Bool { a.value == b.value }
}

extension Boxed: Hashable where Value: Hashable {
  @inlinable package func hash(into hasher: inout Hasher) { value.hash(into: &hasher) }
}

/// An optional property that is large and mostly nil: one word then, and an allocation for each change otherwise.
@propertyWrapper @frozen @usableFromInline package struct Rare<Value> {
  @usableFromInline var box: Boxed<Value>?

  @inlinable @inline(__always) package init(wrappedValue: Value?) {
    box = if let wrappedValue { Boxed(wrappedValue) } else { nil }
  }

  @inlinable package var wrappedValue: Value? {
    @inline(__always) get { box?.value }
    @inline(__always) set { self = Rare(wrappedValue: newValue) }
  }

  /// `$name`: whether there is one, which `name != nil` would copy to tell.
  @inlinable @inline(__always) package var projectedValue: Bool { box != nil }
}

extension Rare: Sendable where Value: Sendable {}
