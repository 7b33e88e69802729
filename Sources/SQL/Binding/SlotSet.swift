/// Slots of a frame. Planning makes and compares hundreds of such sets for a join, so the first slots, which are all that most
/// statements have, are bits.
package struct SlotSet: Sendable, Equatable {
  private static let bitCount = 256
  private var bits = SIMD4<UInt64>.zero
  /// Those beyond the bits; never empty. As bits, a set of one late slot would be as large as the frame.
  private var others: Set<FrameSlot>?

  package init() {}
  package init(_ slots: some Sequence<FrameSlot>) { formUnion(slots) }

  package var isEmpty: Bool { bits == .zero && others == nil }
  package var count: Int { Int(bits.nonzeroBitCount.wrappedSum()) + (others?.count ?? 0) }

  package func contains(_ slot: FrameSlot) -> Bool {
    guard 0..<Self.bitCount ~= slot else { return others?.contains(slot) ?? false }
    return bits[slot >> 6] >> UInt64(slot & 63) & 1 == 1
  }

  package mutating func insert(_ slot: FrameSlot) {
    if 0..<Self.bitCount ~= slot {
      bits[slot >> 6] |= 1 << UInt64(slot & 63)
    } else if others?.insert(slot) == nil {
      others = [slot]
    }
  }

  package mutating func formUnion(_ slots: some Sequence<FrameSlot>) { for slot in slots { insert(slot) } }
  package mutating func formUnion(_ other: SlotSet) {
    bits |= other.bits
    if let more = other.others, others?.formUnion(more) == nil { others = more }
  }

  package func union(_ slots: some Sequence<FrameSlot>) -> SlotSet { union(SlotSet(slots)) }
  package func union(_ other: SlotSet) -> SlotSet {
    var all = self
    all.formUnion(other)
    return all
  }

  package func intersection(_ other: SlotSet) -> SlotSet {
    guard let others, let more = other.others else { return SlotSet(bits & other.bits, nil) }
    return SlotSet(bits & other.bits, others.intersection(more))
  }

  package func subtracting(_ other: SlotSet) -> SlotSet {
    guard let others, let more = other.others else { return SlotSet(bits & ~other.bits, others) }
    return SlotSet(bits & ~other.bits, others.subtracting(more))
  }

  package func isDisjoint(with other: SlotSet) -> Bool {
    guard bits & other.bits == .zero else { return false }
    guard let others, let more = other.others else { return true }
    return others.isDisjoint(with: more)
  }

  package func isSubset(of other: SlotSet) -> Bool {
    bits & ~other.bits == .zero && others?.isSubset(of: other.others ?? []) != false
  }

  private init(_ bits: SIMD4<UInt64>, _ others: Set<FrameSlot>?) {
    self.bits = bits
    self.others = others?.isEmpty == false ? others : nil
  }
}

extension SlotSet: ExpressibleByArrayLiteral {
  package init(arrayLiteral slots: FrameSlot...) { self.init(slots) }
}

extension SlotSet: Sequence {
  /// In no order that can be relied on.
  package struct Iterator: IteratorProtocol {
    fileprivate var bits: SIMD4<UInt64>
    fileprivate var others: Set<FrameSlot>.Iterator?

    package mutating func next() -> FrameSlot? {
      for word in bits.indices where bits[word] != 0 {
        defer { bits[word] &= bits[word] - 1 }
        return word << 6 + bits[word].trailingZeroBitCount
      }
      return others?.next()
    }
  }

  package func makeIterator() -> Iterator { Iterator(bits: bits, others: others?.makeIterator()) }
  package var underestimatedCount: Int { count }
}
