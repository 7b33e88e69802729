internal import Platform
internal import Syntax

// How alike texts are by the runs of three characters that they share: what pg_trgm counts.
//
// A word is a run of letters and digits. In lower case, with two blanks before it and one behind, it gives one trigram for
// each of its characters and one more: "cat" gives "  c", " ca", "cat" and "at ".
//
//   similarity       trigrams that both texts have, as a part of all that either has, each counted once
//   word similarity  the greatest similarity of the first text's trigrams with any stretch of the second's; the strict one
//                    looks at stretches of whole words alone

/// Three characters in a row.
struct Trigram: Hashable, Comparable {
  /// Three bytes. PostgreSQL orders them as signed numbers, hence each has its highest bit turned.
  private let order: UInt32

  /// Of characters as `Trigrams` packs them. Those of one byte each are their own; of longer ones the beginning of a checksum
  /// is kept.
  fileprivate init(_ first: UInt32, _ second: UInt32, _ third: UInt32) {
    guard first | second | third >= 0x80 else {
      order = (first << 16 | second << 8 | third) ^ 0x80_8080
      return
    }
    let sum = ~Trigram.checksum(Trigram.checksum(Trigram.checksum(.max, first), second), third)
    order = ((sum & 0xff) << 16 | sum & 0xff00 | sum >> 16 & 0xff) ^ 0x80_8080
  }

  private var value: UInt32 { order ^ 0x80_8080 }
  /// The bytes in their order: an item of a GIN index.
  var bytes: [UInt8] { [UInt8(value >> 16), UInt8(value >> 8 & 0xff), UInt8(value & 0xff)] }

  func write(into buffer: inout ByteBuffer) {
    buffer.append(UInt8(value >> 16))
    buffer.append(big: UInt16(value & 0xffff))
  }

  /// As show_trgm prints it: what is not plain text is a number.
  var text: String {
    let isPlain = bytes.allSatisfy { $0 == 0x20 || TextScan.isLetter($0) || TextScan.isDigit($0) }
    if isPlain { return String(decoding: bytes, as: UTF8.self) }
    let digits = String(value, radix: 16)
    return "0x" + String(repeating: "0", count: 6 - digits.count) + digits
  }

  static func < (a: Trigram, b: Trigram) -> Bool { a.order < b.order }

  private static let table: [UInt32] = (0..<256).map { byte in
    (0..<8).reduce(UInt32(byte)) { sum, _ in sum >> 1 ^ (sum & 1 == 0 ? 0 : 0xedb8_8320) }
  }

  /// PostgreSQL's oldest checksum: that of zlib with its table read from the other end.
  private static func checksum(_ sum: UInt32, _ character: UInt32) -> UInt32 {
    stride(from: 24 - character.leadingZeroBitCount / 8 * 8, through: 0, by: -8).reduce(sum) { sum, shift in
      table[Int((sum >> 24 ^ character >> shift) & 0xff)] ^ sum << 8
    }
  }
}

/// The trigrams of a text.
struct Trigrams {
  /// In the order of the text, as often as they are there.
  private(set) var all: [Trigram] = []
  /// Where words begin and end in `all`.
  private(set) var words: [Range<Int>] = []

  init(_ text: Bytes) throws(SQLError) {
    try StatementMemory.require(text.count * 8)
    var meter = StopMeter()
    try read(text, begins: true, ends: true) { (count) throws(SQLError) in try meter.spend(8 * count) }
  }

  /// Of a piece of a text: unless the text `begins` or `ends` with it, a word at that end may go on.
  init(piece: Bytes, begins: Bool, ends: Bool) { read(piece, begins: begins, ends: ends) { _ in } }

  private mutating func read<Failure>(
    _ text: Bytes, begins: Bool, ends: Bool, _ spend: (Int) throws(Failure) -> Void
  ) throws(Failure) {
    let blank: UInt32 = 0x20
    all.reserveCapacity(text.count + 1)
    // The two characters before; 0 for one that is not known.
    var (first, second) = begins ? (blank, blank) : (0, 0)
    var (at, start, isInWord) = (0, 0, false)
    while at < text.count || isInWord && ends {
      if let character = at < text.count ? Trigrams.letter(text, &at) : nil {
        if first != 0 { all.append(Trigram(first, second, character)) }
        (first, second, isInWord) = (second, character, true)
        continue
      }
      if isInWord {
        if first != 0 { all.append(Trigram(first, second, blank)) }
        words.append(start..<all.count)
        try spend(all.count - start)
      }
      (first, second, start, isInWord) = (blank, blank, all.count, false)
    }
  }

  /// Each once, in their order.
  var distinct: [Trigram] {
    var (sorted, count) = (all.sorted(), 0)
    for place in sorted.indices where count == 0 || sorted[place] != sorted[count - 1] {
      sorted[count] = sorted[place]
      count += 1
    }
    sorted.removeLast(sorted.count - count)
    return sorted
  }

  /// Takes a character. Of a letter or digit it gives the lower case, its bytes of UTF-8 as a big-endian number.
  @inline(__always) private static func letter(_ text: Bytes, _ at: inout Int) -> UInt32? {
    let byte = text[at]
    if byte < 0x80 {
      at += 1
      return TextScan.isLetter(byte) || TextScan.isDigit(byte) ? UInt32(TextScan.lower(byte)) : nil
    }
    let end = min(at + max(1, TextScan.characterLength(byte)), text.count)
    defer { at = end }
    guard let scalar = text[at..<end].string.unicodeScalars.first,
      scalar.properties.isAlphabetic || scalar.properties.numericType == .decimal
    else { return nil }
    let mapping = scalar.properties.lowercaseMapping.unicodeScalars
    return (mapping.count == 1 ? mapping.first! : scalar).utf8.reduce(0) { $0 << 8 | UInt32($1) }
  }
}

// MARK: Similarity

extension Trigrams {
  private static func share(_ common: Int, _ a: Int, _ b: Int) -> Float { Float(common) / Float(a + b - common) }

  static func similarity(_ a: Bytes, _ b: Bytes) throws(SQLError) -> Float {
    let (a, b) = (try Trigrams(a).distinct, try Trigrams(b).distinct)
    guard !a.isEmpty, !b.isEmpty else { return 0 }
    var (i, j, common) = (0, 0, 0)
    while i < a.count, j < b.count {
      let (x, y) = (a[i], b[j])
      if x == y { common += 1 }
      if x <= y { i += 1 }
      if x >= y { j += 1 }
    }
    return share(common, a.count, b.count)
  }

  /// - Parameter isStrict: whether stretches begin and end where words do.
  static func wordSimilarity(_ words: Bytes, in text: Bytes, isStrict: Bool) throws(SQLError) -> Float {
    let wanted = try Trigrams(words).distinct
    let text = try Trigrams(text)
    var stretch = Stretch(text, wanted: wanted)
    var (best, meter) = (Float(0), StopMeter())
    var bounds = Array(repeating: (begins: !isStrict, ends: false), count: text.all.count)
    for word in text.words where isStrict && !word.isEmpty {
      (bounds[word.lowerBound].begins, bounds[word.upperBound - 1].ends) = (true, true)
    }
    for place in text.all.indices {
      let isWanted = stretch.isWanted(place)
      // A stretch of letters begins with a trigram that is looked for.
      if !isStrict, !stretch.hasBegun, !isWanted { continue }
      stretch.take(place)
      guard isStrict ? bounds[place].ends : isWanted else { continue }
      try meter.spend(place - stretch.start + 1)
      best = max(best, stretch.shorten(to: place) { bounds[$0].begins })
    }
    return best
  }

  /// A stretch of a text that grows at its end and is cut at its start wherever that makes it more alike.
  private struct Stretch {
    /// For each place of the text, that of its trigram in `kinds`.
    private let places: [Int]
    /// The text's different trigrams: whether one is looked for, and where in the stretch it was seen last, or -1.
    private var kinds: [(isWanted: Bool, last: Int)]
    private let wantedCount: Int
    private(set) var start = 0
    private(set) var hasBegun = false
    /// How many different trigrams it has, and how many of those are looked for.
    private var count = 0
    private var common = 0

    /// - Parameter wanted: each once, in their order.
    init(_ text: Trigrams, wanted: [Trigram]) {
      let distinct = text.distinct
      places = text.all.map { Trigrams.place(of: $0, in: distinct) ?? 0 }
      kinds = distinct.map { (Trigrams.place(of: $0, in: wanted) != nil, -1) }
      wantedCount = wanted.count
    }

    func isWanted(_ place: Int) -> Bool { kinds[places[place]].isWanted }

    mutating func take(_ place: Int) {
      if !hasBegun { (hasBegun, start) = (true, place) }
      if kinds[places[place]].last < 0 { (count, common) = (count + 1, common + (isWanted(place) ? 1 : 0)) }
      kinds[places[place]].last = place
    }

    /// The greatest similarity of a part that ends where the stretch does, at `end`; the stretch becomes that part.
    mutating func shorten(to end: Int, _ mayBegin: (Int) -> Bool) -> Float {
      var best = (share: Trigrams.share(common, wantedCount, count), start: start, count: count, common: common)
      for place in start...end {
        let share = Trigrams.share(common, wantedCount, count)
        if mayBegin(place), share > best.share { best = (share, place, count, common) }
        // Only where it is seen for the last time does the stretch lose a trigram.
        guard kinds[places[place]].last == place else { continue }
        count -= 1
        if isWanted(place) { common -= 1 }
      }
      for place in start..<best.start where kinds[places[place]].last == place { kinds[places[place]].last = -1 }
      (start, count, common) = (best.start, best.count, best.common)
      return best.share
    }
  }

  private static func place(of trigram: Trigram, in sorted: [Trigram]) -> Int? {
    var (low, high) = (0, sorted.count)
    while low < high {
      let middle = (low + high) / 2
      if sorted[middle] < trigram { low = middle + 1 } else { high = middle }
    }
    return low < sorted.count && sorted[low] == trigram ? low : nil
  }
}
