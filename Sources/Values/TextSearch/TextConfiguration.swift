internal import Encoding
internal import Platform
package import Syntax

// How words become lexemes. A configuration shows each kind of token to dictionaries, one after another, until one knows it.
// Those that are built in have PostgreSQL's names and numbers: `simple` puts words into lower case, those of languages also drop
// what says nothing and take the stems of the others. Addresses, paths and numbers stay what they are. Applications make others
// of them.

/// A text search configuration: what a value of regconfig stands for.
package struct TextConfiguration: Hashable, Sendable {
  package let number: UInt32
  package let name: String
  /// The dictionaries of each kind of token, at the kind's number; none for one that is not searched for.
  private var chains: [[TextDictionary]]

  /// One that knows no token.
  package init(number: UInt32, name: String) {
    self.number = number
    self.name = name
    chains = Array(repeating: [], count: TextToken.Kind.allCases.count + 1)
  }

  private init(number: UInt32, name: String, words: TextDictionary) {
    self.init(number: number, name: name)
    for kind in TextToken.Kind.allCases {
      switch kind {
      case .blank, .tag, .protocolHead, .entity: break
      case .asciiWord, .word, .part, .asciiPart, .asciiCompound, .compound: chains[kind.rawValue] = [words]
      default: chains[kind.rawValue] = [.simple]
      }
    }
  }

  package static let simple = TextConfiguration(number: 3748, name: "simple", words: .simple)
  package static let english = TextConfiguration(number: 13164, name: "english", words: .english)
  package static let french = TextConfiguration(number: 13168, name: "french", words: .french)
  package static let german = TextConfiguration(number: 13170, name: "german", words: .german)
  package static let builtIn = [simple, english, french, german]

  /// One that is built in.
  ///
  /// - Throws: undefined_object (42704); feature_not_supported (0A000) for PostgreSQL's other languages.
  package static func named(_ name: String) throws(SQLError) -> TextConfiguration {
    if let known = builtIn.first(where: { $0.name == name }) { return known }
    guard languages.contains(name) else {
      throw SQLError(.undefinedObject, "text search configuration \"\(name)\" does not exist")
    }
    throw SQLError(
      .featureNotSupported, "text search configuration \"\(name)\" is not supported",
      hint: "\"english\", \"french\", \"german\" and \"simple\" are. \"simple\" serves every language, without stems.")
  }

  private static let languages: Set<String> = Set(
    """
    arabic armenian basque catalan danish dutch finnish greek hindi hungarian indonesian irish italian \
    lithuanian nepali norwegian portuguese romanian russian serbian spanish swedish tamil turkish yiddish
    """.split(separator: " ").map(String.init))

  /// A value of type regconfig.
  package static func of(_ value: Value, _ names: (any ObjectNames)?) throws(SQLError) -> TextConfiguration {
    let number = UInt32(truncatingIfNeeded: value.int)
    if number == simple.number { return simple }
    if number == english.number { return english }
    if let known = builtIn.first(where: { $0.number == number }) { return known }
    guard let known = names?.searchConfiguration(number) else {
      throw SQLError(.undefinedObject, "text search configuration with OID \(value.int) does not exist")
    }
    return known
  }

  /// The words of several texts, numbered through; null stands for none.
  package func words(of texts: [Value], _ arena: Arena) throws(SQLError) -> Value {
    var lexemes = TextLexemes(self, arena)
    for text in texts where !text.isNull { try lexemes.add(text.bytes) }
    return try lexemes.vector()
  }

  /// What default_text_search_config says.
  static func current(_ context: EvaluationContext) throws(SQLError) -> TextConfiguration {
    guard let name = unsafe context.host?.setting("default_text_search_config") else { return .english }
    let system = "pg_catalog."
    if name.hasPrefix(system) { return try named(String(name.dropFirst(system.count))) }
    guard let names = context.format.names else { return try named(name) }
    return try of(Value(Int64(try names.oid(named: name, .regconfig))), names)
  }

  // MARK: Tokens

  /// What kinds of tokens go where: the rows of pg_ts_config_map.
  package var dictionaries: [(token: Int, place: Int, dictionary: TextDictionary)] {
    chains.enumerated().flatMap { token, chain in
      chain.enumerated().map { (token, $0.offset + 1, $0.element) }
    }
  }

  func dictionaries(_ kind: TextToken.Kind) -> [TextDictionary] { chains[kind.rawValue] }

  /// What a token is searched for by; nil where no dictionary knows it.
  func find(_ token: TextToken) throws(SQLError) -> FoundWord? {
    // What is left of the word by dictionaries that only change it.
    var changed: [UInt8]?
    for dictionary in chains[token.kind.rawValue] {
      guard dictionary == .unaccent else {
        let lexeme = changed.map { Bytes.with($0) { dictionary.lexeme($0) } } ?? dictionary.lexeme(token.text)
        return lexeme.map { FoundWord.lexeme($0) } ?? .saysNothing
      }
      if changed == nil { changed = try Accents.removed(from: token.text) }
    }
    return nil
  }

  // MARK: Changes

  package enum MappingChange: Hashable, Sendable {
    /// Kinds that are not searched for yet.
    case add([TextDictionary])
    case set([TextDictionary])
    case replace(TextDictionary, with: TextDictionary)
    case drop
  }

  /// - Parameter kinds: by their names; nil for all.
  /// - Returns: the kinds that DROP did not find.
  /// - Throws: 22023 for what is no kind of token; 23505 where one has dictionaries already.
  package mutating func change(_ kinds: [String]?, _ change: MappingChange) throws(SQLError) -> [String] {
    var missing: [String] = []
    for name in kinds ?? TextToken.Kind.allCases.map(\.names.alias) {
      guard let kind = TextToken.Kind.allCases.first(where: { $0.names.alias == name }) else {
        throw SQLError(.invalidParameterValue, "token type \"\(name)\" does not exist")
      }
      let old = chains[kind.rawValue]
      switch change {
      case .add(let dictionaries):
        guard old.isEmpty else {
          throw SQLError(
            .uniqueViolation, "duplicate key value violates unique constraint \"pg_ts_config_map_index\"",
            detail: "Tokens of type \"\(name)\" have a mapping already.")
        }
        chains[kind.rawValue] = dictionaries
      case .set(let dictionaries): chains[kind.rawValue] = dictionaries
      case .replace(let one, let other): chains[kind.rawValue] = old.map { $0 == one ? other : $0 }
      case .drop:
        if old.isEmpty { missing.append(name) }
        chains[kind.rawValue] = []
      }
    }
    return missing
  }

  package func uses(_ dictionary: TextDictionary) -> Bool { chains.contains { $0.contains(dictionary) } }

  /// As the catalog keeps the dictionaries: `asciiword=simple word=unaccent,simple`.
  package var text: String {
    TextToken.Kind.allCases.compactMap { kind in
      let chain = chains[kind.rawValue]
      return chain.isEmpty ? nil : "\(kind.names.alias)=\(chain.map(\.name).joined(separator: ","))"
    }.joined(separator: " ")
  }

  package init(number: UInt32, name: String, text: String) {
    self.init(number: number, name: name)
    for entry in text.split(separator: " ") {
      let parts = entry.split(separator: "=")
      guard parts.count == 2, let kind = TextToken.Kind.allCases.first(where: { $0.names.alias == parts[0] }) else {
        continue
      }
      chains[kind.rawValue] = parts[1].split(separator: ",").compactMap { name in
        TextDictionary.allCases.first { $0.name == name }
      }
    }
  }
}

/// What a dictionary makes of a word that it knows.
enum FoundWord {
  case lexeme([UInt8])
  /// It counts as a word, and is not looked for.
  case saysNothing
}

package enum TextDictionary: UInt32, CaseIterable, Sendable {
  case simple = 3765
  case english = 13163
  case french = 13167
  case german = 13169
  /// That of the extension, which only takes accents away.
  case unaccent = 13199

  package var name: String {
    switch self {
    case .simple: "simple"
    case .english: "english_stem"
    case .french: "french_stem"
    case .german: "german_stem"
    case .unaccent: "unaccent"
    }
  }

  package static func named(_ name: String) throws(SQLError) -> TextDictionary {
    guard let known = allCases.first(where: { $0.name == name }) else {
      throw SQLError(.undefinedObject, "text search dictionary \"\(name)\" does not exist")
    }
    return known
  }

  /// What ts_lexize() tells: the lexemes of a word, or null where the dictionary has nothing to say of it.
  func lexemes(of word: Bytes, _ arena: Arena) throws(SQLError) -> Value {
    if self == .unaccent {
      guard let plain = try Accents.removed(from: word) else { return .null }
      return try ArrayBuilder.make([Value(arena.copy(plain))], element: .text, arena)
    }
    let lexeme = lexeme(word).map { Value(arena.copy($0)) }
    return try ArrayBuilder.make(lexeme.map { [$0] } ?? [], element: .text, arena)
  }

  /// The lexeme of a word; nil for one that says nothing.
  func lexeme(_ word: Bytes) -> [UInt8]? {
    let folded = FoldedText.folded(word)
    guard let stopWords else { return folded }
    if stopWords.contains(folded) || folded.isEmpty { return nil }
    // Nobody's word: its stem would cost more than it tells.
    if folded.count > 1000 { return folded }
    switch self {
    case .french: return Array(FrenchStemmer.stem(String(decoding: folded, as: UTF8.self)).utf8)
    case .german: return Array(GermanStemmer.stem(String(decoding: folded, as: UTF8.self)).utf8)
    default: return EnglishStemmer.stem(folded)
    }
  }

  /// Words that say nothing; nil where words are kept as they are.
  private var stopWords: Vocabulary<Void>? {
    switch self {
    case .simple, .unaccent: nil
    case .english: TextDictionary.englishStopWords
    case .french: TextDictionary.frenchStopWords
    case .german: TextDictionary.germanStopWords
    }
  }

  private static let englishStopWords = Vocabulary(
    """
    i me my myself we our ours ourselves you your yours yourself yourselves he him his himself she her hers herself it its \
    itself they them their theirs themselves what which who whom this that these those am is are was were be been being have \
    has had having do does did doing a an the and but if or because as until while of at by for with about against between \
    into through during before after above below to from up down in out on off over under again further then once here there \
    when where why how all any both each few more most other some such no nor not only own same so than too very s t can will \
    just don should now
    """)
  private static let frenchStopWords = Vocabulary(
    """
    au aux avec ce ces dans de des du elle en et eux il je la le leur lui ma mais me même mes moi mon ne nos notre nous \
    on ou par pas pour qu que qui sa se ses son sur ta te tes toi ton tu un une vos votre vous c d j l à m n s t y été \
    étée étées étés étant étante étants étantes suis es est sommes êtes sont serai seras sera serons serez seront \
    serais serait serions seriez seraient étais était étions étiez étaient fus fut fûmes fûtes furent sois soit soyons \
    soyez soient fusse fusses fût fussions fussiez fussent ayant ayante ayantes ayants eu eue eues eus ai as avons avez \
    ont aurai auras aura aurons aurez auront aurais aurait aurions auriez auraient avais avait avions aviez avaient eut \
    eûmes eûtes eurent aie aies ait ayons ayez aient eusse eusses eût eussions eussiez eussent
    """)
  private static let germanStopWords = Vocabulary(
    """
    aber alle allem allen aller alles als also am an ander andere anderem anderen anderer anderes anderm andern anderr \
    anders auch auf aus bei bin bis bist da damit dann der den des dem die das daß derselbe derselben denselben \
    desselben demselben dieselbe dieselben dasselbe dazu dein deine deinem deinen deiner deines denn derer dessen dich \
    dir du dies diese diesem diesen dieser dieses doch dort durch ein eine einem einen einer eines einig einige einigem \
    einigen einiger einiges einmal er ihn ihm es etwas euer eure eurem euren eurer eures für gegen gewesen hab habe \
    haben hat hatte hatten hier hin hinter ich mich mir ihr ihre ihrem ihren ihrer ihres euch im in indem ins ist jede \
    jedem jeden jeder jedes jene jenem jenen jener jenes jetzt kann kein keine keinem keinen keiner keines können \
    könnte machen man manche manchem manchen mancher manches mein meine meinem meinen meiner meines mit muss musste \
    nach nicht nichts noch nun nur ob oder ohne sehr sein seine seinem seinen seiner seines selbst sich sie ihnen sind \
    so solche solchem solchen solcher solches soll sollte sondern sonst über um und uns unse unsem unsen unser unses \
    unter viel vom von vor während war waren warst was weg weil weiter welche welchem welchen welcher welches wenn \
    werde werden wie wieder will wir wird wirst wo wollen wollte würde würden zu zum zur zwar zwischen
    """)
}

/// The lexemes of texts, numbered through.
struct TextLexemes {
  let configuration: TextConfiguration
  private let arena: Arena
  private(set) var lexemes: [(text: Bytes, place: SearchPlace)] = []
  /// The number of words so far, those that say nothing included.
  private(set) var position = 0

  init(_ configuration: TextConfiguration, _ arena: Arena) {
    self.configuration = configuration
    self.arena = arena
  }

  mutating func add(_ text: Bytes) throws(SQLError) {
    var tokens = TextTokens(text)
    while let token = try tokens.next() {
      guard token.text.count <= SearchVector.longestText, let found = try configuration.find(token) else { continue }
      position += 1
      guard case .lexeme(let lexeme) = found else { continue }
      lexemes.append((arena.copy(lexeme), SearchPlace(position)))
    }
  }

  /// Leaves a gap, so that no phrase goes from one text into the next.
  mutating func addApart(_ text: Bytes) throws(SQLError) {
    let before = lexemes.count
    try add(text)
    if lexemes.count > before { position += 1 }
  }

  func vector() throws(SQLError) -> Value {
    // Equal ones stay in the order of their places.
    var order = lexemes.indices.map { (head: unsafe keyHead(lexemes[$0].text.buffer), index: $0) }
    try order.sortUnlessStopped {
      $0.head != $1.head ? $0.head < $1.head : lexemes[$0.index].text.compare(lexemes[$1.index].text) < 0
    }
    var joined: [SearchLexeme] = []
    joined.reserveCapacity(min(order.count, 1024))
    for (_, index) in order {
      let ((text, place), last) = (lexemes[index], joined.count - 1)
      if last < 0 || !joined[last].text.equals(text) {
        joined.append(SearchLexeme(text: text, places: [place]))
      } else if joined[last].places.last != place, joined[last].places.count < SearchVector.mostPlaces - 1 {
        // A vector made of text has one place fewer for each lexeme than one that is written out.
        joined[last].places.append(place)
      }
    }
    return try SearchVector.make(joined, arena)
  }
}
