// The stem of a French word: "French" of the Snowball project, of which PostgreSQL uses the same version.
//
// Meanwhile `U`, `I` and `Y` are letters that are no vowels where they stand, and `He` and `Hi` are `ë` and `ï`.

struct FrenchStemmer {
  private enum Suffix {
    case plain, action, replaced(String), adverb, quality, active, plural(String), feminine, lengthened
    case present(String), participle
  }

  private static let vowels = LetterSet("aeiouyâàëéêèïîôûù")
  private static let standard = Endings<Suffix>([
    "ance iqUe isme able iste eux ances iqUes ismes ables istes": .plain,
    "atrice ateur ation atrices ateurs ations": .action, "logie logies": .replaced("log"),
    "usion ution usions utions": .replaced("u"), "ence ences": .replaced("ent"), "ement ements": .adverb,
    "ité ités": .quality, "if ive ifs ives": .active, "eaux": .plural("eau"), "aux": .plural("al"),
    "euse euses": .feminine, "issement issements": .lengthened, "amment": .present("ant"), "emment": .present("ent"),
    "ment ments": .participle,
  ])
  private static let verbsInI = Endings([
    """
    îmes ît îtes i ie Ie ies ir ira irai iraIent irais irait iras irent irez iriez irions irons iront is issaIent issais \
    issait issant issante issantes issants isse issent isses issez issiez issions issons it
    """: ()
  ])
  private enum Verb { case ions, plain, withVowel }
  private static let verbs = Endings<Verb>([
    "ions": .ions,
    "é ée ées és èrent er era erai eraIent erais erait eras erez eriez erions erons eront ez iez": .plain,
    "âmes ât âtes a ai aIent ais ait ant ante antes ants as asse assent asses assiez assions": .withVowel,
  ])
  private enum Rest { case ion, i, e }
  private static let rests = Endings<Rest>(["ion": .ion, "ier ière Ier Ière": .i, "e": .e])
  private static let keepingS = LetterSet("aiouès")
  private static let beginnings = ["par", "col", "tap"].map { Letters($0.unicodeScalars) }

  private var word: Letters
  private var first = 0
  private var second = 0
  /// RV: behind the third letter of a word that begins with two vowels, or behind the first vowel that does not begin it.
  private var verbal = 0

  /// The stem of a word in lower case.
  static func stem(_ word: String) -> String {
    var stemmer = FrenchStemmer(Letters(word.unicodeScalars))
    stemmer.run()
    return stemmer.written
  }

  private init(_ letters: Letters) {
    word = letters
    markConsonants()
    (first, second) = word.regions(FrenchStemmer.vowels)
    if word.count > 2, isVowel(0) && isVowel(1) || FrenchStemmer.beginnings.contains(where: { word.starts(with: $0) }) {
      verbal = 3
    } else {
      verbal = word.dropFirst().firstIndex(where: FrenchStemmer.vowels.contains).map { $0 + 1 } ?? word.count
    }
  }

  private func isVowel(_ index: Int) -> Bool {
    word.indices.contains(index) && FrenchStemmer.vowels.contains(word[index])
  }

  private mutating func markConsonants() {
    var index = 0
    while index < word.count {
      // After a change the same letter is looked at again: a vowel may have another one to change behind it.
      if !mark(index) { index += 1 }
    }
  }

  private mutating func mark(_ index: Int) -> Bool {
    let next = index + 1
    if isVowel(index), next < word.count {
      switch word[next] {
      case "u" where isVowel(next + 1): word[next] = "U"
      case "i" where isVowel(next + 1): word[next] = "I"
      case "y": word[next] = "Y"
      default: return markAlone(index)
      }
      return true
    }
    return markAlone(index)
  }

  private mutating func markAlone(_ index: Int) -> Bool {
    switch word[index] {
    case "ë": word.replaceSubrange(index...index, with: "He".unicodeScalars)
    case "ï": word.replaceSubrange(index...index, with: "Hi".unicodeScalars)
    case "y" where isVowel(index + 1): word[index] = "Y"
    case "q" where index + 1 < word.count && word[index + 1] == "u": word[index + 1] = "U"
    default: return false
    }
    return true
  }

  private var written: String {
    var text = ""
    var index = 0
    while index < word.count {
      let next = index + 1 < word.count ? word[index + 1] : nil
      switch word[index] {
      case "I": text.append("i")
      case "U": text.append("u")
      case "Y": text.append("y")
      case "H":
        if next == "e" || next == "i" {
          text.append(next == "e" ? "ë" : "ï")
          index += 1
        }
      case let letter: text.unicodeScalars.append(letter)
      }
      index += 1
    }
    return text
  }

  // MARK: Steps

  private mutating func run() {
    if removeStandard() || removeVerbInI() || removeVerb() {
      if word.last == "Y" { word[word.count - 1] = "i" }
      if word.last == "ç" { word[word.count - 1] = "c" }
    } else {
      removeRest()
    }
    if ["enn", "onn", "ett", "ell", "eill"].contains(where: word.ends) { word.removeLast() }
    // The last vowel, where consonants follow.
    guard let last = word.lastIndex(where: FrenchStemmer.vowels.contains), last < word.count - 1 else { return }
    if word[last] == "é" || word[last] == "è" { word[last] = "e" }
  }

  /// Takes `suffix` off within R2; puts `other` there, if it is given, where it begins before.
  private mutating func remove(_ suffix: String, otherwise other: String? = nil) {
    guard word.ends(suffix) else { return }
    let start = word.count - suffix.unicodeScalars.count
    if start >= second { word.cut(start) } else if let other { word.cut(start, other) }
  }

  /// False where the word may still be a verb.
  private mutating func removeStandard() -> Bool {
    guard let (start, suffix) = FrenchStemmer.standard.find(in: word) else { return false }
    switch suffix {
    case .plain, .action, .replaced, .quality, .active:
      guard start >= second else { return false }
    case .adverb:
      guard start >= verbal else { return false }
    case .lengthened:
      guard start >= first, start > 0, !isVowel(start - 1) else { return false }
    case .plural(let text):
      guard text == "eau" || start >= first else { return false }
    case .feminine:
      guard start >= first else { return false }
    case .present(let text):
      if start >= verbal { word.cut(start, text) }
      return false
    case .participle:
      if start > verbal, isVowel(start - 1) { word.cut(start) }
      return false
    }
    removeStandard(suffix, start)
    return true
  }

  private mutating func removeStandard(_ suffix: Suffix, _ start: Int) {
    switch suffix {
    case .replaced(let text), .plural(let text): word.cut(start, text)
    case .feminine: word.cut(start, start >= second ? "" : "eux")
    default: word.cut(start)
    }
    switch suffix {
    case .action: remove("ic", otherwise: "iqU")
    case .adverb: removeBeforeAdverb()
    case .quality:
      if word.ends("abil") { return remove("abil", otherwise: "abl") }
      if word.ends("ic") { return remove("ic", otherwise: "iqU") }
      remove("iv")
    case .active:
      guard word.ends("at"), word.count - 2 >= second else { return }
      word.removeLast(2)
      remove("ic", otherwise: "iqU")
    default: break
    }
  }

  private mutating func removeBeforeAdverb() {
    if word.ends("ièr") || word.ends("Ièr") {
      if word.count - 3 >= verbal { word.cut(word.count - 3, "i") }
    } else if word.ends("eus") {
      remove("eus", otherwise: word.count - 3 >= first ? "eux" : nil)
    } else if word.ends("iv") {
      guard word.count - 2 >= second else { return }
      word.removeLast(2)
      remove("at")
    } else {
      for suffix in ["abl", "iqU"] where word.ends(suffix) { return remove(suffix) }
    }
  }

  private mutating func removeVerbInI() -> Bool {
    guard let (start, _) = FrenchStemmer.verbsInI.find(in: word, from: verbal), start > verbal, !isVowel(start - 1),
      word[start - 1] != "H"
    else { return false }
    word.cut(start)
    return true
  }

  private mutating func removeVerb() -> Bool {
    guard let (start, verb) = FrenchStemmer.verbs.find(in: word, from: verbal) else { return false }
    if verb == .ions, start < second { return false }
    word.cut(start)
    if verb == .withVowel, word.last == "e", word.count > verbal { word.removeLast() }
    return true
  }

  private mutating func removeRest() {
    if word.count > 1, word.last == "s" {
      let rest = word.dropLast()
      if !FrenchStemmer.keepingS.contains(word[word.count - 2]) || Letters(rest).ends("Hi") { word.removeLast() }
    }
    guard let (start, rest) = FrenchStemmer.rests.find(in: word, from: verbal) else { return }
    switch rest {
    case .ion:
      guard start >= second, start > verbal, word[start - 1] == "s" || word[start - 1] == "t" else { return }
      word.cut(start)
    case .i: word.cut(start, "i")
    case .e: word.cut(start)
    }
  }
}
