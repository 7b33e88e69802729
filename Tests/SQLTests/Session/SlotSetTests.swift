import Platform
import SQL
import Testing

@Suite struct SlotSetTests {
  /// Slots on both sides of where the bits end.
  @Test(arguments: 0..<4)
  func isWhatASetIs(seed: UInt64) {
    var random = SeededRandomness(seed: seed)
    let slots = [0, 1, 63, 64, 127, 128, 200, 255, 256, 257, 100_000]
    func some() -> Set<Int> { Set((0..<random.below(5)).map { _ in slots[random.below(slots.count)] }) }
    for _ in 0..<500 {
      let (a, b) = (some(), some())
      let (x, y) = (SlotSet(a), SlotSet(b))
      let results = [
        (x.union(y), a.union(b)), (x.union(Array(b)), a.union(b)), (x.intersection(y), a.intersection(b)),
        (x.subtracting(y), a.subtracting(b)),
      ]
      for (found, wanted) in results {
        #expect(found == SlotSet(wanted) && found.sorted() == wanted.sorted(), "\(a), \(b)")
        #expect(found.count == wanted.count && found.isEmpty == wanted.isEmpty, "\(a), \(b)")
        #expect(slots.filter { found.contains($0) } == wanted.sorted(), "\(a), \(b)")
      }
      #expect(x.isDisjoint(with: y) == a.isDisjoint(with: b), "\(a), \(b)")
      #expect(x.isSubset(of: y) == a.isSubset(of: b), "\(a), \(b)")
    }
  }
}
