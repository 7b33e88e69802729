/// Some of the integers that the groups of an aggregate with DISTINCT have lately got. Behind a join each comes many times in a
/// short while, and is then turned away here for one comparison.
///
/// Unsafe: it is copied without being counted. Its `BufferedRows` frees it.
@unsafe struct RecentNumbers {
  private static var count: Int { 256 }
  /// An owner is a group's number plus what the entry behind the last has, so that all can be forgotten at once.
  private let entries: UnsafeMutablePointer<(number: Int64, owner: Int)>

  init() {
    unsafe entries = .allocate(capacity: Self.count + 1)
    unsafe entries.initialize(repeating: (0, -1), count: Self.count + 1)
    unsafe entries[Self.count].owner = 0
  }

  func free() { unsafe entries.deallocate() }

  /// - Parameter groupCount: more than the number of any group that has got something.
  func removeAll(groupCount: Int) { unsafe entries[Self.count].owner &+= groupCount }

  /// False: the group has it already. Else it must go on to `BufferedRows.add`, which counts the groups for `removeAll`.
  @inline(__always)
  func insert(_ number: Int64, into group: Int) -> Bool {
    let entry = unsafe (number, entries[Self.count].owner &+ group)
    let place = Int((UInt64(bitPattern: number &+ Int64(group)) &* 0x9e37_79b9_7f4a_7c15) >> 56)
    if unsafe entries[place] == entry { return false }
    unsafe entries[place] = entry
    return true
  }
}
