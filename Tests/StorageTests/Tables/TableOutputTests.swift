import Encoding
import Platform
import Simulation
import Storage
import Testing

@Suite struct TableOutputTests {
  /// Thirty keys, each of which begins with the one before, in three versions.
  private func write(tableSizeBytes: Int, _ limits: TableOutput.Limits = .init()) throws -> [TableMetadata] {
    var (options, number) = (TableOptions(), UInt64(0))
    options.tableSizeBytes = tableSizeBytes
    let disk = SimulatedDisk(seed: 1)
    try disk.createDirectory("/tables")
    let output = TableOutput(disk: disk, directory: "/tables", options: options, limits: limits) {
      number += 1
      return number
    }
    for count in 1...30 {
      for version in [9, 5, 2] as [UInt64] {
        try [UInt8](repeating: 0, count: count).withUnsafeBytes { try output.add($0, Version(version), .put, $0) }
      }
    }
    return try output.finish()
  }

  @Test func versionsOfAKeyStayTogether() throws {
    let tables = try write(tableSizeBytes: 1)
    #expect(tables.map(\.upper.count) == Array(1...30))
    #expect(tables.allSatisfy { $0.minimumVersion == Version(2) && $0.maximumVersion == Version(9) })
  }

  @Test func aTableEndsWhereItOverlapsTooMuchBelow() throws {
    var limits = TableOutput.Limits()
    limits.below = try write(tableSizeBytes: 1).filter { $0.upper.count % 8 == 0 }
    limits.overlapSizeBytes = 1
    #expect(try write(tableSizeBytes: 1 << 20, limits).map(\.upper.count) == [8, 16, 24, 30])
  }
}
