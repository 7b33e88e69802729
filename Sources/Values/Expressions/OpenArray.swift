internal import Syntax

/// An array that is taken apart, so that a change takes time by its element alone: see `ArrayVariable`.
final class OpenArray {
  private let element: TypeID
  private(set) var dimensions: [(length: Int, lowerBound: Int)]
  /// The elements, behind `first` nulls: room for those that are put before them.
  private var items: [Value]
  private var first = 0
  private var arena = Arena()
  /// What the elements take of the arena. The rest was theirs before they were replaced.
  private var liveBytes = 0

  /// Larger ones are left to `ArrayBuilder`, which knows the limits.
  private static let mostSizeBytes = 1 << 29
  /// So are leaps over more elements.
  private static let longestLeap = 1 << 16

  /// Nil for one that is empty or very large.
  init?(_ array: Bytes, of element: TypeID) throws(SQLError) {
    let view = try ArrayView(array)
    guard view.count > 0, array.count + 16 * view.count < Self.mostSizeBytes else { return nil }
    self.element = element
    dimensions = view.shape
    items = try view.values
    liveBytes = items.reduce(0) { $0 + $1.bytes.count }
    try moveToNewArena()
  }

  var count: Int { items.count - first }

  func stored(in arena: Arena) throws(SQLError) -> Value {
    try ArrayBuilder.make(first == 0 ? items : Array(items[first...]), element: element, dimensions: dimensions, arena)
  }

  /// Null outside the bounds; valid until the next change.
  func value(at subscripts: Arguments) -> Value { offset(subscripts).map { items[first + $0] } ?? .null }

  private func offset(_ subscripts: Arguments) -> Int? {
    ArrayView.offset(subscripts, dimensions: dimensions.count) { dimensions[$0] }
  }

  /// - Returns: false, and has changed nothing, where that may be an error.
  func put(_ value: Value, at place: ArrayPlace) throws(SQLError) -> Bool {
    guard liveBytes + value.bytes.count + 16 * count < Self.mostSizeBytes, let index = makeRoom(at: place) else {
      return false
    }
    liveBytes += value.bytes.count - items[first + index].bytes.count
    items[first + index] = value.copied(into: arena)
    if unsafe arena.reservedBytes > 3 * liveBytes + 32 * count + 2 << 20 { try moveToNewArena() }
    return true
  }

  /// The offset of the element at a place, which is null if there was none.
  private func makeRoom(at place: ArrayPlace) -> Int? {
    var (index, lowerBound) = (count, dimensions[0].lowerBound)
    switch place {
    case .behind: break
    case .before: index = -1
    case .subscripts(let subscripts):
      if let offset = offset(subscripts) { return offset }
      guard subscripts.count == 1, !subscripts[0].isNull else { return nil }
      index = Int(subscripts[0].int) - lowerBound
      lowerBound += min(index, 0)
    }
    let more = index < 0 ? -index : index + 1 - count
    guard dimensions.count == 1, more <= Self.longestLeap, lowerBound + count + more <= Int32.max else { return nil }
    if index < 0 {
      if first < more {
        let room = more + count / 2
        items.insert(contentsOf: repeatElement(.null, count: room), at: 0)
        first += room
      }
      first -= more
    } else {
      for _ in 0..<more { items.append(.null) }
    }
    dimensions[0] = (count, lowerBound)
    return max(index, 0)
  }

  private func moveToNewArena() throws(SQLError) {
    try StatementMemory.require(liveBytes)
    let next = Arena()
    for index in first..<items.count { items[index] = items[index].copied(into: next) }
    arena = next
  }
}
