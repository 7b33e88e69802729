import Platform
import Testing

@Suite struct BoxedTests {
  @Test func aChangeIsNotSeenByCopies() {
    var first = Boxed([1, 2])
    let second = first
    first.value.append(3)
    #expect(first.value == [1, 2, 3] && second.value == [1, 2])
    #expect(first != second)
    first.value.removeLast()
    #expect(Set([first, second]).count == 1)
  }

  private struct Holder {
    @Rare var names: (first: String, last: String)?
  }

  @Test func whatIsRareTakesOneWordAndIsAValue() {
    #expect(MemoryLayout<Holder>.size == MemoryLayout<Int>.size)
    var holder = Holder()
    #expect(!holder.$names)
    holder.names = ("a", "b")
    let copy = holder
    holder.names?.last = "c"
    #expect(holder.$names && holder.names?.last == "c" && copy.names?.last == "b")
    holder.names = nil
    #expect(!holder.$names && copy.$names)
  }
}
