import Foundation
import Platform
import Simulation
import Storage
import Synchronization
import Testing

@Suite struct HeadroomTests {
  /// Has nothing free from when a merge begins its first table until that is let go on.
  private final class CrowdedDisk: Disk {
    let base: SimulatedDisk
    let stopsNext = Atomic(false)
    let isFull = Atomic(false)
    let stopped = DispatchSemaphore(value: 0)
    let released = DispatchSemaphore(value: 0)
    init(_ base: SimulatedDisk) { self.base = base }

    func open(_ path: String, _ mode: FileMode) throws(DiskError) -> any DiskFile {
      if mode == .create, path.hasSuffix(".table"), stopsNext.exchange(false, ordering: .sequentiallyConsistent) {
        isFull.store(true, ordering: .sequentiallyConsistent)
        stopped.signal()
        released.wait()
        isFull.store(false, ordering: .sequentiallyConsistent)
      }
      return try base.open(path, mode)
    }
    func freeSizeBytes(_ path: String) -> UInt64 { isFull.load(ordering: .sequentiallyConsistent) ? 0 : 1 << 30 }
    func createDirectory(_ path: String) throws(DiskError) { try base.createDirectory(path) }
    func list(_ directory: String) throws(DiskError) -> [String] { try base.list(directory) }
    func status(_ path: String) throws(DiskError) -> FileStatus? { try base.status(path) }
    func rename(_ old: String, to new: String) throws(DiskError) { try base.rename(old, to: new) }
    func remove(_ path: String) throws(DiskError) { try base.remove(path) }
    func link(_ existing: String, to new: String) throws(DiskError) { try base.link(existing, to: new) }
    func syncDirectory(_ directory: String) throws(DiskError) { try base.syncDirectory(directory) }
    func lock(_ path: String) throws(DiskError) -> any DiskFile { try base.lock(path) }
  }

  @Test func whoDeletesWaitsForTheRoomThatAMergeHasTaken() throws {
    var options = EngineDriver.smallOptions(memtableSizeBytes: 1 << 20)
    options.leastFreeSizeBytes = 1 << 20
    let driver = try EngineDriver(seed: 1, spread: 100, options: options)
    driver.hasRangeDeletions = false
    for _ in 0..<3 {
      for _ in 0..<15 { try driver.applyGroup() }
      try driver.engine.flush()
    }
    let disk = CrowdedDisk(driver.disk.copy())
    let engine = try Engine.open("/db", disk: disk, options: options)
    disk.stopsNext.store(true, ordering: .sequentiallyConsistent)
    let merging = DispatchGroup()
    merging.enter()
    Thread {
      while (try? engine.work()) == true {}
      disk.stopped.signal()
      merging.leave()
    }.start()
    disk.stopped.wait()
    #expect(engine.lackOfRoom(batchSizeBytes: 100, staged: nil) { .ordinary } != nil)
    // The claim is asked for when the disk was found full.
    let lack = engine.lackOfRoom(batchSizeBytes: 100, staged: nil) {
      disk.released.signal()
      return .deleting
    }
    #expect(lack == nil)
    merging.wait()
    disk.isFull.store(true, ordering: .sequentiallyConsistent)
    #expect(engine.lackOfRoom(batchSizeBytes: 100, staged: nil) { .deleting } != nil, "nothing runs that would end")
  }
}
