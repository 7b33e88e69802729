import Encoding
import Glibc
import Platform
import Storage
import Testing

@Suite struct BlockMemoryTests {
  private struct Piece {
    var start: UnsafeMutableRawPointer
    var sizeBytes: Int
    var mark: UInt8

    func fill() { start.initializeMemory(as: UInt8.self, repeating: mark, count: sizeBytes) }

    var isWhole: Bool {
      UnsafeRawBufferPointer(start: start, count: sizeBytes).allSatisfy { $0 == mark }
    }
  }

  /// Sizes as they are in a cache, with some of every other.
  private static func size(_ random: inout SeededRandomness) -> Int {
    switch random.below(20) {
    case 0: 16_000 + Int(random.below(4_000))
    case 1: 1 + Int(random.below(2_000))
    case 2: 1 + Int(random.below(BlockMemory.largestSizeBytes))
    default: 4_100 + Int(random.below(300))
    }
  }

  /// No piece overlaps another, and what is freed is used again.
  @Test func piecesAreTheirOwners() throws {
    let memory = BlockMemory()
    var random = SeededRandomness(seed: 1)
    var pieces: [Piece] = []
    var held = 0
    for step in 0..<20_000 {
      if pieces.isEmpty || held < 8 << 20 && random.below(3) != 0 {
        let size = Self.size(&random)
        let start = try #require(memory.take(size))
        #expect(UInt(bitPattern: start) % 128 == 0)
        pieces.append(Piece(start: start, sizeBytes: size, mark: UInt8(truncatingIfNeeded: step)))
        pieces[pieces.count - 1].fill()
        held += size
      } else {
        pieces.swapAt(Int(random.below(pieces.count)), pieces.count - 1)
        let piece = pieces.removeLast()
        #expect(piece.isWhole)
        BlockMemory.give(piece.start)
        held -= piece.sizeBytes
      }
    }
    #expect(memory.pieceCount == pieces.count)
    #expect(memory.chunkCount <= 12)
    #expect(pieces.allSatisfy { $0.isWhole })
    for piece in pieces { BlockMemory.give(piece.start) }
    // All of it has come together again: one empty chunk is kept.
    #expect(memory.pieceCount == 0)
    #expect(memory.chunkCount == 1)
  }

  /// Across regions, and without harm to what is in use. A system that cannot back memory ahead leaves nothing to see.
  @Test func theNextChunksAreBackedWhileItGrows() throws {
    let (memory, chunkSizeBytes) = (BlockMemory(), LargeMemory.largePageSizeBytes)
    let probe = LargeMemory.reserve(4096)
    defer { LargeMemory.release(probe, 4096) }
    let canBack = LargeMemory.back(probe, 4096) > 0
    var pieces: [Piece] = []
    while memory.chunkCount < 20 {
      let before = memory.chunkCount
      let start = try #require(memory.take(200_000))
      let hasGrown = memory.chunkCount > before
      if hasGrown, before >= BlockMemory.chunksAhead, canBack {
        // Its last page: nobody has touched that, where pages are small.
        var isThere: UInt8 = 0
        #expect(mincore(start.alignedUp(toMultipleOf: chunkSizeBytes) - 4096, 4096, &isThere) == 0 && isThere & 1 == 1)
      }
      pieces.append(Piece(start: start, sizeBytes: 200_000, mark: UInt8(truncatingIfNeeded: pieces.count + 1)))
      pieces[pieces.count - 1].fill()
      #expect(memory.backAhead() == (hasGrown && memory.chunkCount >= BlockMemory.chunksAhead))
    }
    #expect(pieces.allSatisfy { $0.isWhole })
    for piece in pieces { BlockMemory.give(piece.start) }
    #expect(memory.chunkCount == 1)
  }

  @Test func longBlocksAreOthers() {
    #expect(BlockMemory().take(BlockMemory.largestSizeBytes + 1) == nil)
  }

  /// A reader may hold a block when the cache has gone.
  @Test func theLastPieceKeepsIt() throws {
    var memory: BlockMemory? = BlockMemory()
    let piece = Piece(start: try #require(memory?.take(5_000)), sizeBytes: 5_000, mark: 7)
    let isThere = { [weak memory] in memory != nil }
    memory = nil
    #expect(isThere())
    piece.fill()
    #expect(piece.isWhole)
    BlockMemory.give(piece.start)
    #expect(!isThere())
  }
}
