internal import Glibc
internal import Synchronization
internal import Syntax

/// What was made of patterns, templates and paths, by their text: a function gets the same one with every row.
///
/// A look takes no memory. Threads are spread over shelves, so that they seldom wait for one lock or count references to one
/// object. A text has two places on a shelf; a shelf that gets too heavy is cleared.
final class PatternCache<Made: AnyObject & Sendable>: Sendable {
  private struct Entry {
    let text: [UInt8]
    let options: UInt8
    let made: Made
    let weight: Int

    func isOf(_ other: Bytes, _ options: UInt8) -> Bool {
      unsafe self.options == options && text.withUnsafeBytes { unsafe Bytes($0).equals(other) }
    }
  }
  private struct Contents {
    var entries: [Entry?] = []
    var weight = 0
  }
  private final class Shelf: Sendable {
    let contents = Mutex(Contents())
  }

  private let shelves = (0..<8).map { _ in Shelf() }
  private let places = 2048
  /// What a shelf may weigh.
  private let limit: Int
  private let weigh: @Sendable (Made) -> Int

  /// - Parameter weigh: what something weighs beside the bytes of its text.
  init(limit: Int = 1 << 16, weigh: @escaping @Sendable (Made) -> Int = { _ in 0 }) {
    self.limit = limit
    self.weigh = weigh
  }

  @inline(__always)
  func value(_ text: Bytes, options: UInt8 = 0, make: () throws(SQLError) -> Made) throws(SQLError) -> Made {
    if let known = find(text, options) { return known }
    let made = try make()
    keep(made, text, options)
    return made
  }

  func removeAll() {
    for shelf in shelves { shelf.contents.withLock { $0 = Contents() } }
  }

  private var shelf: Shelf { shelves[Int(ValueOrder.mix(UInt64(pthread_self())) & 7)] }
  private func place(_ text: Bytes, _ options: UInt8) -> Int {
    Int(truncatingIfNeeded: ValueOrder.hash(text) &+ UInt64(options)) & (places - 1)
  }

  private func find(_ text: Bytes, _ options: UInt8) -> Made? {
    guard text.count <= limit else { return nil }
    let place = place(text, options)
    return shelf.contents.withLock { contents in
      guard !contents.entries.isEmpty else { return nil }
      if let entry = contents.entries[place], entry.isOf(text, options) { return entry.made }
      if let entry = contents.entries[place ^ 1], entry.isOf(text, options) { return entry.made }
      return nil
    }
  }

  private func keep(_ made: Made, _ text: Bytes, _ options: UInt8) {
    let weight = text.count + weigh(made)
    guard weight <= limit else { return }
    let place = place(text, options)
    let entry = Entry(text: text.array, options: options, made: made, weight: weight)
    shelf.contents.withLock { contents in
      if contents.entries.isEmpty || contents.weight + weight > limit {
        contents = Contents(entries: Array(repeating: nil, count: places))
      }
      if let moved = contents.entries[place] {
        contents.weight -= contents.entries[place ^ 1]?.weight ?? 0
        contents.entries[place ^ 1] = moved
      }
      contents.entries[place] = entry
      contents.weight += weight
    }
  }
}
