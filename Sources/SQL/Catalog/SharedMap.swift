internal import HashTreeCollections

/// A dictionary whose copies share what they have in common: changing a copy takes time by the logarithm of its size.
///
/// It spares those who look into a catalog the import of the library that has the tree.
package struct SharedMap<Key: Hashable & Sendable, Value: Sendable>: Sendable, Sequence {
  private var tree = TreeDictionary<Key, Value>()

  package var isEmpty: Bool { tree.isEmpty }
  package var count: Int { tree.count }
  package var keys: [Key] { tree.map(\.key) }
  package var values: [Value] { tree.map(\.value) }

  package subscript(key: Key) -> Value? {
    get { tree.isEmpty ? nil : tree[key] }
    set { tree[key] = newValue }
  }

  /// Changes a value where it lies; nil stands for none.
  mutating func change(_ key: Key, _ body: (inout Value?) -> Void) {
    var value = tree.removeValue(forKey: key)
    body(&value)
    if let value { tree[key] = value }
  }

  package struct Iterator: IteratorProtocol {
    fileprivate var inner: TreeDictionary<Key, Value>.Iterator
    package mutating func next() -> (key: Key, value: Value)? { inner.next() }
  }
  package func makeIterator() -> Iterator { Iterator(inner: tree.makeIterator()) }
}
