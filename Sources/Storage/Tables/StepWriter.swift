package import Platform

/// Hands a table's file to the device in small steps, with rests between them while others commit, and syncs it every few.
///
/// A commit waits for whatever the device is doing at that moment, and its own sync for all that the device has to make durable: a
/// whole table at once was a stall of up to 0.8 s (docs/performance.md). So the device never has more than one step to do.
package struct StepWriter {
  private let file: any DiskFile
  private let pace: Pace?
  private let stepSizeBytes: Int
  private let syncStepSizeBytes: Int
  /// The bytes in the file.
  private(set) var written: UInt64 = 0
  /// From here on they may still be on their way to the device.
  private var pendingOffset: UInt64 = 0
  /// What was written since the last sync.
  private var unsyncedSizeBytes = 0

  package init(_ file: any DiskFile, options: TableOptions, pace: Pace?) {
    (self.file, self.pace) = (file, pace)
    (stepSizeBytes, syncStepSizeBytes) = (options.writeStepSizeBytes, options.syncStepSizeBytes)
  }

  /// Of any length: one block may be as long as the longest value.
  package mutating func append(_ bytes: [UInt8]) throws(DiskError) {
    var rest = bytes[...]
    while !rest.isEmpty {
      // The last block mostly overshoots a step. By itself that would be a request of its own, which waits for the step.
      let step = rest.count <= stepSizeBytes + stepSizeBytes / 4 ? rest : rest.prefix(stepSizeBytes)
      rest = rest.dropFirst(step.count)
      let began = LinuxClock().bootNanoseconds
      try write(step, waits: pace?.isQuiet == false)
      pace?.rest(after: LinuxClock().bootNanoseconds &- began)
    }
  }

  /// - Parameter waits: for this step, and not only for the one before.
  private mutating func write(_ step: ArraySlice<UInt8>, waits: Bool) throws(DiskError) {
    var failure: DiskError?
    unsafe step.withUnsafeBytes { bytes in
      do throws(DiskError) { unsafe try file.write(bytes, at: written) } catch { failure = error }
    }
    if let failure { throw failure }
    let end = written + UInt64(step.count)
    // Whole pages: what follows goes into the last one.
    let pages = pendingOffset & ~4095..<end & ~4095
    if waits { try file.writeOut(pages) } else { try file.beginWriteOut(pages) }
    (pendingOffset, written) = (waits ? end : written, end)
    unsyncedSizeBytes += step.count
    guard unsyncedSizeBytes >= syncStepSizeBytes else { return }
    try file.sync()
    unsyncedSizeBytes = 0
  }
}
