internal import Syntax

// fuzzystrmatch: how many changes make one text of another, and how English words sound. Double metaphone is not here.

extension Extension {
  static let phonetics = Extension(
    name: "fuzzystrmatch", version: "1.1", comment: "determine similarities and distance between strings",
    functions: changes + sounds)

  // MARK: Changes

  private static let changes: [ScalarFunction] = [
    ScalarFunction("levenshtein", [.text, .text], returns: .int4) { (a, _) throws(SQLError) in
      Value(try Changes().count(from: a[0].bytes, to: a[1].bytes))
    },
    ScalarFunction("levenshtein", [.text, .text, .int4, .int4, .int4], returns: .int4) { (a, _) throws(SQLError) in
      Value(try Changes(a, from: 2).count(from: a[0].bytes, to: a[1].bytes))
    },
    ScalarFunction("levenshtein_less_equal", [.text, .text, .int4], returns: .int4) { (a, _) throws(SQLError) in
      Value(try Changes().count(from: a[0].bytes, to: a[1].bytes, upTo: Int(a[2].int)))
    },
    ScalarFunction("levenshtein_less_equal", [.text, .text, .int4, .int4, .int4, .int4], returns: .int4) {
      (a, _) throws(SQLError) in
      Value(try Changes(a, from: 2).count(from: a[0].bytes, to: a[1].bytes, upTo: Int(a[5].int)))
    },
  ]

  /// What it costs to insert, delete and replace a character.
  private struct Changes {
    var insertion = 1
    var deletion = 1
    var substitution = 1

    init() {}
    init(_ arguments: Arguments, from place: Int) {
      insertion = Int(arguments[place].int)
      deletion = Int(arguments[place + 1].int)
      substitution = Int(arguments[place + 2].int)
    }

    /// - Parameter limit: of more it is only said that they are more; if it is not negative.
    func count(from source: Bytes, to target: Bytes, upTo limit: Int = -1) throws(SQLError) -> Int {
      let (source, target) = (Self.characters(source), Self.characters(target))
      guard source.count <= 255, target.count <= 255 else {
        throw SQLError(.invalidParameterValue, "levenshtein argument exceeds maximum length of 255 characters")
      }
      let isBounded = limit >= 0 && !source.isEmpty && !target.isEmpty
      // Unless a change gains something, what has cost too much so far does so in the end.
      let mayGiveUp = isBounded && min(insertion, deletion, substitution) >= 0 && limit < Int32.max
      // What it takes to make the first characters of the target of those of the source that were looked at.
      var costs = (0...target.count).map { $0 * insertion }
      for character in source {
        var diagonal = costs[0]
        costs[0] += deletion
        for (place, wanted) in target.enumerated() {
          let replaced = diagonal + (character == wanted ? 0 : substitution)
          diagonal = costs[place + 1]
          costs[place + 1] = min(replaced, diagonal + deletion, costs[place] + insertion)
        }
        if mayGiveUp, costs.allSatisfy({ $0 > limit }) { return limit + 1 }
      }
      let total = costs[target.count]
      let result = isBounded ? min(total, limit + 1) : total
      guard let fitting = Int32(exactly: result) else { throw SQLError(.numericOutOfRange, "integer out of range") }
      return Int(fitting)
    }

    /// One more at most than are allowed.
    private static func characters(_ text: Bytes) -> [UInt32] {
      var (characters, at) = ([UInt32](), 0)
      characters.reserveCapacity(min(text.count, 256))
      while at < text.count, characters.count < 256 {
        let (value, next) = text.scalar(at: at)
        characters.append(value)
        at = next
      }
      return characters
    }
  }

  // MARK: Sounds

  private static let sounds: [ScalarFunction] = [
    ScalarFunction("soundex", [.text], returns: .text) { (a, c) throws(SQLError) in
      Value(c.arena.copy(Soundex.code(a[0].bytes)))
    },
    ScalarFunction("text_soundex", [.text], returns: .text) { (a, c) throws(SQLError) in
      Value(c.arena.copy(Soundex.code(a[0].bytes)))
    },
    ScalarFunction("difference", [.text, .text], returns: .int4) { (a, _) throws(SQLError) in
      let (one, other) = (Soundex.code(a[0].bytes), Soundex.code(a[1].bytes))
      // Two texts without letters sound alike.
      return Value(one.isEmpty && other.isEmpty ? 4 : zip(one, other).count { $0 == $1 })
    },
    ScalarFunction("metaphone", [.text, .int4], returns: .text) { (a, c) throws(SQLError) in
      if a[0].bytes.isEmpty { return a[0] }
      func refused(_ what: String) -> SQLError {
        SQLError(.invalidParameterValue, "\(what) exceeds the maximum length of 255 bytes")
      }
      guard a[0].bytes.count <= 255 else { throw refused("argument") }
      guard a[1].int <= 255 else { throw refused("output") }
      guard a[1].int > 0 else { throw SQLError(SQLState(rawValue: "2200F"), "output cannot be empty string") }
      var word = Metaphone(a[0].bytes, limit: Int(a[1].int))
      return Value(c.arena.copy(word.code()))
    },
  ]
}

/// Soundex: the first letter, and three digits for kinds of consonants.
private enum Soundex {
  private static let kinds = Array("01230120022455012623010202".utf8)

  private static func kind(_ letter: UInt8) -> UInt8? {
    TextScan.isLetter(letter) ? kinds[Int((letter | 0x20) - 97)] : nil
  }

  /// Empty for a text without letters.
  static func code(_ text: Bytes) -> [UInt8] {
    var code: [UInt8] = []
    var last: UInt8?
    for byte in text {
      if code.count == 4 { break }
      let kind = kind(byte)
      if let kind {
        if code.isEmpty {
          code.append(byte & ~0x20)
        } else if kind != last, kind != UInt8(ascii: "0") {
          code.append(kind)
        }
      }
      last = kind
    }
    return code.isEmpty ? [] : code + [UInt8](repeating: UInt8(ascii: "0"), count: 4 - code.count)
  }
}

/// Metaphone: consonants as they sound in English; vowels only at the beginning. `0` is th, `X` is sh.
private struct Metaphone {
  /// In upper case.
  private let word: [Unicode.Scalar]
  private let limit: Int
  private var place = 0
  private var sounds = ""

  init(_ text: Bytes, limit: Int) {
    word = text.map { Unicode.Scalar(TextScan.isLetter($0) ? $0 & ~0x20 : 0x2d) }
    self.limit = limit
  }

  /// The letter so many places further on; a dash where there is none.
  private func letter(_ offset: Int = 0) -> Unicode.Scalar {
    word.indices.contains(place + offset) ? word[place + offset] : "-"
  }
  private func isAmong(_ letters: String, _ offset: Int) -> Bool {
    letters.utf8.contains(UInt8(truncatingIfNeeded: letter(offset).value))
  }
  private func isVowel(_ offset: Int) -> Bool { isAmong("AEIOU", offset) }
  /// Whether a letter makes C and G before it soft.
  private func isSoft(_ offset: Int) -> Bool { isAmong("EIY", offset) }

  mutating func code() -> String {
    while place < word.count, letter() == "-" { place += 1 }
    begin()
    while place < word.count, sounds.utf8.count < limit {
      // Of two equal letters the second is silent.
      if letter() != "-", letter() != letter(-1) || letter() == "C" { place += speak() }
      place += 1
    }
    return sounds.utf8.count > limit ? String(sounds.prefix(limit)) : sounds
  }

  /// The first letters, which sound in a way of their own.
  private mutating func begin() {
    func take(_ sound: Unicode.Scalar, _ count: Int) {
      sounds.unicodeScalars.append(sound)
      place += count
    }
    switch (letter(), letter(1)) {
    case ("A", "E"): take("E", 2)
    case ("G", "N"), ("K", "N"), ("P", "N"): take("N", 2)
    case ("W", "H"), ("W", "R"): take(letter(1), 2)
    case ("W", _) where isVowel(1): take("W", 2)
    case ("X", _): take("S", 1)
    case (let first, _) where isVowel(0): take(first, 1)
    default: break
    }
  }

  /// Adds what the letter sounds like; returns how many letters behind it belong to the sound.
  private mutating func speak() -> Int {
    switch letter() {
    case "B": if letter(-1) != "M" { sounds += "B" }
    case "C": return speakC()
    case "D":
      guard letter(1) == "G", isSoft(2) else { return add("T") }
      return add("J", 1)
    case "G": return speakG()
    case "H": if isVowel(1), !isAmong("CGPST", -1) { sounds += "H" }
    case "K": if letter(-1) != "C" { sounds += "K" }
    case "P": sounds += letter(1) == "H" ? "F" : "P"
    case "Q": sounds += "K"
    case "S":
      if letter(1) == "I", isAmong("OA", 2) { return add("X") }
      if letter(1) == "H" { return add("X", 1) }
      return letter(1) == "C" && letter(2) == "H" && letter(3) == "W" ? add("X", 2) : add("S")
    case "T":
      if letter(1) == "I", isAmong("OA", 2) { return add("X") }
      return letter(1) == "H" ? add("0", 1) : add("T")
    case "V": sounds += "F"
    case "W", "Y": if isVowel(1) { sounds.unicodeScalars.append(letter()) }
    case "X": sounds += "KS"
    case "Z": sounds += "S"
    case let other where isAmong("FJLMNR", 0): sounds.unicodeScalars.append(other)
    default: break
    }
    return 0
  }

  private mutating func add(_ sound: String, _ more: Int = 0) -> Int {
    sounds += sound
    return more
  }

  private mutating func speakC() -> Int {
    if letter(1) == "H" { return add(letter(2) == "R" || letter(-1) == "S" ? "K" : "X", 1) }
    guard isSoft(1) else { return add("K") }
    if letter(1) == "I", letter(2) == "A" { return add("X") }
    return letter(-1) == "S" ? 0 : add("S")
  }

  private mutating func speakG() -> Int {
    switch letter(1) {
    case "H":
      // Silent in "night" and "though"; not in "laugh".
      return isAmong("BDH", -3) || letter(-4) == "H" ? 0 : add("F", 1)
    case "N":
      let isSilent = letter(2) == "-" || letter(2) == "E" && letter(3) == "D"
      return isSilent ? 0 : add("K")
    default: return add(isSoft(1) && letter(-1) != "G" ? "J" : "K")
    }
  }
}
