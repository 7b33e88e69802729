import Encoding
import Foundation
import Platform
import Storage
import Testing

/// Which memory gets small pages, and what becomes of it.
@Suite struct PageChoiceTests {
  private let reserve = ArenaReserve()

  private func makeMemtable() -> Memtable { Memtable(sizeBytes: 32 << 20, reserve: reserve) }

  /// Adds so many MiB, and finds memory after each as the keeper would. Returns how much got small pages.
  @discardableResult
  private func fill(_ memtable: Memtable, mebibytes: Int, rowSizeBytes: Int, rowsInCommit: Int = 1) -> Int {
    let before = memtable.smallPagedBytes
    for _ in 0..<mebibytes {
      let end = memtable.usedBytes + 1 << 20
      while memtable.usedBytes < end {
        let version = memtable.newestVersion.rawValue + 1
        for _ in 0..<rowsInCommit {
          let key = withUnsafeBytes(of: memtable.count.bigEndian, Array.init)
          let value = [UInt8](repeating: UInt8(version & 255), count: rowSizeBytes)
          MemtableTests.insert(.init(key: key, version: version, value: value), memtable)
        }
      }
      memtable.prepareMemory()
      #expect(!memtable.needsMemory)
    }
    return memtable.smallPagedBytes - before
  }

  @Test(arguments: [(4000, 1, true), (1000, 4, true), (100, 1, false), (100, 50, false), (4000, 50, false)])
  func smallCommitsOfLongRowsGetSmallPages(_ rowSizeBytes: Int, _ rowsInCommit: Int, _ isSmall: Bool) {
    let memtable = makeMemtable()
    let found = fill(memtable, mebibytes: 4, rowSizeBytes: rowSizeBytes, rowsInCommit: rowsInCommit)
    #expect(isSmall ? found >= 4 << 20 : found == 0)
    let cursor = MemtableCursor(memtable)
    var whole = 0
    cursor.seekToFirst()
    while cursor.isValid {
      let entry = MemtableTests.entry(cursor)
      if entry.value == Array(repeating: UInt8(entry.version & 255), count: rowSizeBytes) { whole += 1 }
      cursor.next()
    }
    #expect(whole == memtable.count, "finding memory changes nothing")
  }

  @Test(.enabled(if: FileManager.default.fileExists(atPath: "/sys/kernel/mm/transparent_hugepage")))
  func theSystemIsTold() throws {
    let memtable = makeMemtable()
    fill(memtable, mebibytes: 4, rowSizeBytes: 4000)
    let cursor = MemtableCursor(memtable)
    cursor.seekToLast()
    let address = unsafe UInt(bitPattern: cursor.value.baseAddress)
    let file = try #require(FileHandle(forReadingAtPath: "/proc/self/smaps"))
    let mappings = String(decoding: try file.readToEnd() ?? Data(), as: UTF8.self)
    let flags = mappings.split(separator: "\n").drop { line in
      let bounds = line.prefix { $0 != " " }.split(separator: "-").compactMap { UInt($0, radix: 16) }
      return bounds.count != 2 || address < bounds[0] || address >= bounds[1]
    }.first { $0.hasPrefix("VmFlags:") }
    #expect(try #require(flags).split(separator: " ").contains("nh"))
  }

  @Test func whatCameLatelyDecides() {
    let memtable = makeMemtable()
    #expect(fill(memtable, mebibytes: 4, rowSizeBytes: 100) == 0)
    #expect(fill(memtable, mebibytes: 3, rowSizeBytes: 4000) > 0)
    #expect(fill(memtable, mebibytes: 3, rowSizeBytes: 100) == 0)
  }

  @Test func smallPagesAreUsedAgainUntilRowsAreShort() {
    fill(makeMemtable(), mebibytes: 4, rowSizeBytes: 4000)
    #expect(reserve.sizeBytes > 0)
    #expect(fill(makeMemtable(), mebibytes: 4, rowSizeBytes: 4000) == 0, "they are there already")
    fill(makeMemtable(), mebibytes: 1, rowSizeBytes: 100)
    #expect(reserve.sizeBytes > 0, "a few short rows are no reason")
    fill(makeMemtable(), mebibytes: 4, rowSizeBytes: 100)
    #expect(reserve.sizeBytes == 0)
    fill(makeMemtable(), mebibytes: 4, rowSizeBytes: 100)
    #expect(reserve.sizeBytes > 0)
  }
}
