// The stem of an English word: Porter's second algorithm, "English (Porter2)" of the Snowball project, of which PostgreSQL
// uses the same version.
//
// Steps take suffixes off one after another, each only where enough is left: R1 is what follows the first consonant behind a
// vowel, R2 the same within R1. A `y` that begins a word or follows a vowel is a consonant, and is `Y` meanwhile. Of a step's
// suffixes the longest that the word has is looked at, and no other.
//
// Letters are bytes. One that is not ASCII is a consonant, written 0x80 meanwhile: no step changes it.

struct EnglishStemmer {
  /// Up to eight letters as a number, the last one lowest: a word ends with them where its own number does.
  private struct Suffix: Equatable {
    let letters: UInt64
    let count: Int

    init(of word: Bytes) {
      (letters, count) = (word.reduce(0) { $0 << 8 | UInt64($1) }, min(word.count, 8))
    }
    init(_ text: StaticString) { self.init(of: Bytes(text)) }

    func ends(with other: Suffix) -> Bool { (letters ^ other.letters) &<< (64 &- 8 &* other.count) == 0 }
  }
  private typealias Rule = (suffix: Suffix, replacement: [UInt8])

  private static func pairs(_ text: String) -> [(word: [UInt8], meaning: [UInt8])] {
    text.split(separator: " ").map { pair in
      let parts = pair.split(separator: ">", omittingEmptySubsequences: false)
      return ([UInt8](parts[0].utf8), parts.count > 1 ? [UInt8](parts[1].utf8) : [])
    }
  }
  private static func rules(_ text: String) -> [Rule] { pairs(text).map { (Bytes.with($0, Suffix.init(of:)), $1) } }

  /// Longer suffixes first: a rule is found by its suffix alone.
  private static let second = rules(
    """
    ization>ize ational>ate fulness>ful ousness>ous iveness>ive tional>tion biliti>ble lessli>less entli>ent ation>ate \
    alism>al aliti>al ousli>ous iviti>ive fulli>ful enci>ence anci>ance abli>able izer>ize ator>ate alli>al bli>ble ogi>og li>
    """)
  private static let third = rules(
    "ational>ate tional>tion alize>al icate>ic iciti>ic ative> ical>ic ness> ful>")
  private static let fourth = rules("ement ance ence able ible ment ant ent ism ate iti ous ive ize ion al er ic")
  private static let whole = Vocabulary(
    pairs(
      """
      skis>ski skies>sky dying>die lying>lie tying>tie idly>idl gently>gentl ugly>ugli early>earli only>onli singly>singl \
      sky>sky news>news howe>howe atlas>atlas cosmos>cosmos bias>bias andes>andes
      """
    ))
  private static let finished = Vocabulary(
    "inning outing canning herring earring proceed exceed succeed")

  private var word: [UInt8]
  private var first = 0
  private var second = 0

  /// The stem of a word in lower case.
  static func stem(_ word: [UInt8]) -> [UInt8] {
    if let known = whole[word] { return known }
    guard word.contains(where: { $0 >= 0x80 }) else { return stemOfLetters(word) }
    // Characters that are not ASCII, to be put back.
    var others: [[UInt8]] = []
    var letters: [UInt8] = []
    for byte in word {
      if byte & 0xc0 == 0x80, !others.isEmpty {
        others[others.count - 1].append(byte)
      } else {
        letters.append(min(byte, 0x80))
        if byte >= 0x80 { others.append([byte]) }
      }
    }
    var next = others.makeIterator()
    return stemOfLetters(letters).flatMap { $0 == 0x80 ? next.next() ?? [] : [$0] }
  }

  private static func stemOfLetters(_ letters: [UInt8]) -> [UInt8] {
    guard letters.count > 2 else { return letters }
    var stemmer = EnglishStemmer(letters)
    stemmer.run()
    for index in stemmer.word.indices where stemmer.word[index] == UInt8(ascii: "Y") {
      stemmer.word[index] = UInt8(ascii: "y")
    }
    return stemmer.word
  }

  private init(_ letters: [UInt8]) {
    word = letters
    if word[0] == UInt8(ascii: "'") { word.removeFirst() }
    for index in word.indices where word[index] == UInt8(ascii: "y") {
      if index == 0 || isVowel(index - 1) { word[index] = UInt8(ascii: "Y") }
    }
    first = EnglishStemmer.beginnings.first { word.starts(with: Bytes($0)) }?.utf8CodeUnitCount ?? regionStart(0)
    second = regionStart(first)
  }
  private static let beginnings: [StaticString] = ["gener", "commun", "arsen"]

  private func isVowel(_ index: Int) -> Bool {
    switch word[index] {
    case UInt8(ascii: "a"), UInt8(ascii: "e"), UInt8(ascii: "i"), UInt8(ascii: "o"), UInt8(ascii: "u"),
      UInt8(ascii: "y"):
      true
    default: false
    }
  }

  private func regionStart(_ from: Int) -> Int {
    var index = from
    while index < word.count, !isVowel(index) { index += 1 }
    while index < word.count, isVowel(index) { index += 1 }
    return min(index + 1, word.count)
  }

  @inline(__always)
  private func ends(_ suffix: StaticString) -> Bool {
    let (suffix, start) = (Bytes(suffix), word.count - suffix.utf8CodeUnitCount)
    return start >= 0 && (0..<suffix.count).allSatisfy { word[start + $0] == suffix[$0] }
  }
  private func hasVowel(before end: Int) -> Bool { (0..<max(end, 0)).contains(where: isVowel) }

  /// Whether the word ends in a short syllable: consonant, vowel, consonant other than w, x and Y; or vowel, consonant alone.
  private var endsShort: Bool {
    let last = word.count - 1
    guard last >= 1, !isVowel(last), isVowel(last - 1) else { return false }
    return last == 1 || !"wxY".utf8.contains(word[last]) && !isVowel(last - 2)
  }

  private mutating func run() {
    removePossessive()
    removePlural()
    if EnglishStemmer.finished.contains(word) { return }
    removeTense()
    let last = word.count - 1
    if last > 1, word[last] | 0x20 == UInt8(ascii: "y"), !isVowel(last - 1) { word[last] = UInt8(ascii: "i") }
    apply(EnglishStemmer.second) { stemmer, suffix, rest in
      guard rest >= stemmer.first else { return false }
      switch suffix.count {
      case 3 where suffix == EnglishStemmer.ogi: return stemmer.isAny(of: "l", rest - 1)
      case 2: return stemmer.isAny(of: "cdeghkmnrt", rest - 1)
      default: return true
      }
    }
    apply(EnglishStemmer.third) { stemmer, suffix, rest in
      rest >= (suffix == EnglishStemmer.ative ? stemmer.second : stemmer.first)
    }
    apply(EnglishStemmer.fourth) { stemmer, suffix, rest in
      rest >= stemmer.second && (suffix != EnglishStemmer.ion || stemmer.isAny(of: "st", rest - 1))
    }
    removeFinal()
  }
  private static let ogi = Suffix("ogi")
  private static let ative = Suffix("ative")
  private static let ion = Suffix("ion")

  private func isAny(of letters: StaticString, _ index: Int) -> Bool {
    index >= 0 && Bytes(letters).contains(word[index])
  }

  /// Applies the rule whose suffix the word has, if `holds` for the suffix and the length of what is before it.
  private mutating func apply(_ rules: [Rule], _ holds: (EnglishStemmer, Suffix, Int) -> Bool) {
    let end = Bytes.with(word) { Suffix(of: $0) }
    guard let place = rules.indices.first(where: { end.ends(with: rules[$0].suffix) }) else { return }
    let rule = rules[place]
    let rest = word.count - rule.suffix.count
    if holds(self, rule.suffix, rest) { word.replaceSubrange(rest..., with: rule.replacement) }
  }

  private mutating func removePossessive() {
    for suffix in ["'s'", "'s", "'"] as [StaticString] where ends(suffix) {
      word.removeLast(suffix.utf8CodeUnitCount)
      return
    }
  }

  private mutating func removePlural() {
    if ends("sses") {
      word.removeLast(2)
    } else if ends("ied") || ends("ies") {
      word.removeLast(word.count > 4 ? 2 : 1)
    } else if ends("s"), !ends("us"), !ends("ss"), hasVowel(before: word.count - 2) {
      word.removeLast()
    }
  }

  private mutating func removeTense() {
    for suffix in ["eedly", "eed"] as [StaticString] where ends(suffix) {
      let rest = word.count - suffix.utf8CodeUnitCount
      if rest >= first { word.replaceSubrange(rest..., with: "ee".utf8) }
      return
    }
    guard let suffix = (["ingly", "edly", "ing", "ed"] as [StaticString]).first(where: { ends($0) }),
      hasVowel(before: word.count - suffix.utf8CodeUnitCount)
    else { return }
    word.removeLast(suffix.utf8CodeUnitCount)
    if ends("at") || ends("bl") || ends("iz") {
      word.append(UInt8(ascii: "e"))
    } else if word.count > 1, word[word.count - 1] == word[word.count - 2], "bdfgmnprt".utf8.contains(word.last!) {
      word.removeLast()
    } else if word.count <= first, endsShort {
      word.append(UInt8(ascii: "e"))
    }
  }

  private mutating func removeFinal() {
    let rest = word.count - 1
    guard rest >= first else { return }
    if word[rest] == UInt8(ascii: "l") {
      if rest >= second, rest > 0, word[rest - 1] == UInt8(ascii: "l") { word.removeLast() }
    } else if word[rest] == UInt8(ascii: "e") {
      if rest >= second {
        word.removeLast()
        return
      }
      word.removeLast()
      if endsShort { word.append(UInt8(ascii: "e")) }
    }
  }
}
