// The stem of a German word: "German" of the Snowball project, of which PostgreSQL uses the same version.
//
// Meanwhile `U` and `Y` are letters between vowels, which are consonants there.

struct GermanStemmer {
  private enum Ending { case plain, withS, s }
  private enum Degree { case plain, st }
  private enum Suffix { case noun, adjective, quality, keit }

  private static let vowels = LetterSet("aeiouyäöü")
  private static let endings = Endings<Ending>(["em ern er": .plain, "e en es": .withS, "s": .s])
  private static let degrees = Endings<Degree>(["en er est": .plain, "st": .st])
  private static let suffixes = Endings<Suffix>([
    "end ung": .noun, "ig ik isch": .adjective, "lich heit": .quality, "keit": .keit,
  ])
  private static let beforeS = LetterSet("bdfghklmnrt")

  private var word: Letters
  private let first: Int
  private let second: Int

  /// The stem of a word in lower case.
  static func stem(_ word: String) -> String {
    var stemmer = GermanStemmer(word)
    stemmer.removeEnding()
    stemmer.removeDegree()
    stemmer.removeSuffix()
    var text = String.UnicodeScalarView()
    for letter in stemmer.word {
      switch letter {
      case "U", "ü": text.append("u")
      case "Y": text.append("y")
      case "ä": text.append("a")
      case "ö": text.append("o")
      default: text.append(letter)
      }
    }
    return String(text)
  }

  private init(_ text: String) {
    var letters = Letters(text.unicodeScalars)
    if letters.contains("ß") { letters = letters.flatMap { $0 == "ß" ? ["s", "s"] : [$0] } }
    for index in letters.indices.dropFirst().dropLast()
    where GermanStemmer.vowels.contains(letters[index - 1]) && GermanStemmer.vowels.contains(letters[index + 1]) {
      if letters[index] == "u" { letters[index] = "U" }
      if letters[index] == "y" { letters[index] = "Y" }
    }
    word = letters
    let regions = letters.regions(GermanStemmer.vowels)
    // What comes before a suffix has three letters at least.
    first = max(regions.first, min(3, letters.count))
    second = regions.second
  }

  private mutating func removeEnding() {
    guard let (start, ending) = GermanStemmer.endings.find(in: word), start >= first else { return }
    if ending == .s, start == 0 || !GermanStemmer.beforeS.contains(word[start - 1]) { return }
    word.cut(start)
    if ending == .withS, word.ends("niss") { word.removeLast() }
  }

  private mutating func removeDegree() {
    guard let (start, degree) = GermanStemmer.degrees.find(in: word), start >= first else { return }
    if degree == .st {
      guard start > 3, word[start - 1] != "r", GermanStemmer.beforeS.contains(word[start - 1]) else { return }
    }
    word.cut(start)
  }

  private mutating func removeSuffix() {
    guard let (start, suffix) = GermanStemmer.suffixes.find(in: word), start >= second else { return }
    if suffix == .adjective, start > 0, word[start - 1] == "e" { return }
    word.cut(start)
    switch suffix {
    case .noun: if word.ends("ig"), !word.ends("eig"), word.count - 2 >= second { word.removeLast(2) }
    case .adjective: break
    case .quality: if word.ends("er") || word.ends("en"), word.count - 2 >= first { word.removeLast(2) }
    case .keit:
      for end in ["lich", "ig"] where word.ends(end) {
        if word.count - end.count >= second { word.removeLast(end.count) }
        return
      }
    }
  }
}
