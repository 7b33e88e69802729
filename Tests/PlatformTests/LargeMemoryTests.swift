import Platform
import Testing

@Suite struct LargeMemoryTests {
  /// More pieces than are kept, of sizes that are kept and of one that is not.
  @Test func whatIsBorrowedIsNobodyElses() {
    let sizes = [1, 1 << 20, 1 << 20, 1 << 20, (1 << 20) + 1, 2 << 20, 5 << 20]
    for _ in 0..<3 {
      let pieces = sizes.map(LargeMemory.borrow)
      for (index, piece) in pieces.enumerated() {
        #expect(piece.count >= sizes[index] && UInt(bitPattern: piece.baseAddress) % 4096 == 0)
        piece.initializeMemory(as: UInt8.self, repeating: UInt8(index))
      }
      for (index, piece) in pieces.enumerated() { #expect(piece.first == UInt8(index) && piece.last == UInt8(index)) }
      pieces.forEach(LargeMemory.giveBack)
    }
  }
}
