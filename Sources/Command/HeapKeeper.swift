internal import CHeap
import Foundation
internal import Platform

/// Sees to it that what is counted of the heap and what the process has in memory stay close, for the bound is about the
/// second and statements are held to the first (Platform/ProcessMemory.swift).
///
/// 1. What statements have freed stays in the heaps of the threads that took it, for the next: that is quick, and no harm while
///    there is enough. It is given back to the system near the bound, and when much has not been needed for a second.
/// 2. What was taken and never touched is in no memory: a prepared statement reserves more than it uses. The bound is wider by
///    so much. It widens slowly, since what was taken a moment ago is about to be touched, and narrows at once.
struct HeapKeeper {
  private let bound: Int
  private var untouched = 0
  /// The most that was seen taken since memory was given back, and for how long much less has been.
  private var mostTaken = 0
  private var spareMicroseconds: UInt32 = 0
  private static let muchSizeBytes = 8 << 20

  static func start(bound: Int) {
    Thread.detachNewThread {
      nameThread("heap")
      var keeper = HeapKeeper(bound: bound)
      while true { usleep(keeper.turn()) }
    }
  }

  private init(bound: Int) { self.bound = bound }

  /// Returns the microseconds until the next look: seldom while there is enough, often near the bound.
  private mutating func turn() -> UInt32 {
    let resident = Int(synod_resident_bytes())
    let taken = ProcessMemory.taken
    let isNear = max(resident, taken) > bound / 2
    let pause: UInt32 = isNear ? 10_000 : 100_000
    // 4% of the bound in a second.
    untouched = max(0, min(taken - resident, untouched + bound / 2560 * (isNear ? 1 : 10)))
    ProcessMemory.setBound(bound + untouched)
    mostTaken = max(mostTaken, taken)
    spareMicroseconds = mostTaken - taken > Self.muchSizeBytes ? spareMicroseconds + pause : 0
    let isPressed = resident > bound / 2 && resident - taken > bound / 8
    guard isPressed || spareMicroseconds >= 1_000_000 else { return pause }
    (mostTaken, spareMicroseconds) = (taken, 0)
    synod_heap_trim()
    // What is in pieces cannot be given back, and looking for it takes time.
    return resident - Int(synod_resident_bytes()) > bound / 32 ? pause : 500_000
  }
}
