internal import Values

/// Where a text has a word by which a date or time that is read from it may be another one later.
enum PassingWord {
  /// `'today 12:00'` and `'[now,)'`.
  case first
  /// `'buy now'`; and what is longer than a text whose plan is kept, and is not looked through.
  case later

  fileprivate static let all: [[UInt8]] = ["now", "today", "tomorrow", "yesterday"].map { Array($0.utf8) }
  fileprivate static let longestTextBytes = 4096
}

extension String {
  var passingWord: PassingWord? {
    // A constant may have hundreds of megabytes.
    Bytes.with(Array(utf8.prefix(PassingWord.longestTextBytes + 1))) { $0.passingWord }
  }
}

extension Bytes {
  var passingWord: PassingWord? {
    let end = Swift.min(count, PassingWord.longestTextBytes)
    var (start, place) = (0, PassingWord.first)
    for index in 0...end where index == end || (self[index] | 0x20) &- UInt8(ascii: "a") >= 26 {
      if index > start {
        if self[start..<index].isPassing { return place }
        place = .later
      }
      start = index + 1
    }
    return count > end ? .later : nil
  }

  private var isPassing: Bool {
    let last = self[count - 1] | 0x20
    guard last == UInt8(ascii: "w") || last == UInt8(ascii: "y") else { return false }
    return PassingWord.all.contains { word in
      word.count == count && word.indices.allSatisfy { self[$0] | 0x20 == word[$0] }
    }
  }
}
