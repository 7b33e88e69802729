import Platform
import Testing

/// A large file gives its space back piece by piece, and none that anybody can still read is cut.
@Suite struct RemovedFilesTests {
  private static let sizeBytes: UInt64 = (3 << 20) + 5
  private let disk = LinuxDisk()
  private let removed = RemovedFiles(usesThread: false)

  private func withFile(_ body: (String) throws -> Void) throws {
    try LinuxDiskTests().withDirectory { directory in
      let file = try disk.open(directory + "/a", .create)
      try file.write([7], at: Self.sizeBytes - 1)
      file.close()
      try body(file.path)
    }
  }

  /// A child that another test is starting has every descriptor of this process for a moment, and a file that it has is not cut.
  private func removeOne(_ path: String) throws {
    for _ in 0..<100 {
      try removed.remove(path)
      if removed.sizeBytes > 0 { return }
      let file = try disk.open(path, .create)
      try file.truncate(to: Self.sizeBytes)
      file.close()
    }
  }

  private static var hasPlentyOfRoom: Bool { ((try? LinuxDisk().freeSizeBytes("/tmp")) ?? 0) > 2 << 30 }

  @Test(.enabled(if: hasPlentyOfRoom)) func theNameGoesAtOnceAndTheSpaceInPieces() throws {
    try withFile { path in
      try removeOne(path)
      #expect(try disk.status(path) == nil)
      var sizes = [removed.sizeBytes]
      while removed.step() { sizes.append(removed.sizeBytes) }
      #expect(sizes == [Self.sizeBytes] + (0...6).reversed().map { UInt64($0) << 19 })
    }
  }

  @Test(.enabled(if: hasPlentyOfRoom)) func finishingLeavesNothing() throws {
    try withFile { path in
      try removeOne(path)
      #expect(removed.step() && removed.sizeBytes > 0)
      removed.finish()
      #expect(removed.sizeBytes == 0 && !removed.step())
    }
  }

  @Test func whatHasAnotherNameStaysWhole() throws {
    try withFile { path in
      try disk.link(path, to: path + ".linked")
      try removed.remove(path)
      while removed.step() {}
      #expect(try disk.open(path + ".linked", .read).readBytes(9, at: Self.sizeBytes - 1) == [7])
    }
  }

  @Test func whatSomebodyReadsStaysWhole() throws {
    try withFile { path in
      let reader = try disk.open(path, .read)
      try removed.remove(path)
      while removed.step() {}
      #expect(try reader.readBytes(9, at: Self.sizeBytes - 1) == [7])
    }
  }
}
