internal import Platform
internal import Syntax
internal import Values

// The file is removed when its operator goes; after a crash, when the database is opened (`Core.removeLeftFiles`). Nothing of it
// is synced, since it is of no use afterwards.

/// A temporary file for one operator.
final class TemporaryFile {
  let file: any DiskFile
  private let disk: any Disk
  private(set) var sizeBytes: UInt64 = 0
  let limitBytes: UInt64

  init(disk: any Disk, path: String, limitBytes: UInt64) throws(SQLError) {
    self.disk = disk
    self.limitBytes = limitBytes
    do throws(DiskError) {
      if try disk.status(path) != nil { try disk.remove(path) }
      file = try disk.open(path, .create)
    } catch { throw TemporaryFile.failed(error) }
  }
  deinit {
    file.close()
    try? disk.remove(file.path)
  }

  static func failed(_ error: DiskError) -> SQLError {
    SQLError(
      error.kind == .noSpace ? .diskFull : .ioError, "a temporary file failed: \(error)",
      hint: "Free some space, or raise work_mem.")
  }

  static func damaged() -> SQLError { SQLError(.ioError, "a temporary file ends early") }

  func append(_ bytes: [UInt8]) throws(SQLError) {
    try Bytes.with(bytes) { (bytes) throws(SQLError) in try append(bytes) }
  }

  func append(_ bytes: Bytes) throws(SQLError) {
    // Rows that share long values in memory may take far more than work_mem here.
    var meter = StopMeter(watchesMemory: false)
    try meter.spend(bytes.count)
    guard sizeBytes + UInt64(bytes.count) <= limitBytes else {
      throw SQLError(.configurationLimit, "temporary file size exceeds temp_file_limit")
    }
    do throws(DiskError) { unsafe try file.write(bytes.buffer, at: sizeBytes) } catch {
      throw TemporaryFile.failed(error)
    }
    sizeBytes += UInt64(bytes.count)
  }

  /// Fills all of `buffer`.
  func read(into buffer: UnsafeMutableRawBufferPointer, at offset: UInt64) throws(SQLError) {
    let count: Int
    do throws(DiskError) { count = unsafe try file.read(into: buffer, at: offset) } catch {
      throw TemporaryFile.failed(error)
    }
    guard count == buffer.count else { throw TemporaryFile.damaged() }
  }

  func read(_ count: Int, at offset: UInt64) throws(SQLError) -> [UInt8] {
    do throws(DiskError) { return try file.readBytes(count, at: offset) } catch { throw TemporaryFile.failed(error) }
  }
}
