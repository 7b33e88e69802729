internal import Syntax

// Functions and operators of tsvector and tsquery.

extension FunctionRegistry {
  mutating func addTextSearch() {
    addSearchVectors()
    addSearchQueries()
    addSearchMatches()
    addSearchText()
    addSearchRanks()
    addHeadlines()
    addSearchDiagnosis()
  }

  // MARK: Vectors

  private mutating func addSearchVectors() {
    let texts = TypeID(1009)
    scalar("length", [.tsvector], .int4) { (a, _) throws(SQLError) in Value(try SearchVector(a[0]).count) }
    scalar("strip", [.tsvector], .tsvector) { (a, c) throws(SQLError) in
      try SearchFunctions.changed(a[0], c.arena) { $0.places = [] }
    }
    scalar("setweight", [.tsvector, .char], .tsvector) { (a, c) throws(SQLError) in
      let weight = try SearchFunctions.weight(a[1])
      return try SearchFunctions.changed(a[0], c.arena) { SearchFunctions.set(weight, &$0) }
    }
    scalar("setweight", [.tsvector, .char, texts], .tsvector) { (a, c) throws(SQLError) in
      let weight = try SearchFunctions.weight(a[1])
      let chosen = try SearchFunctions.texts(a[2])
      return try SearchFunctions.changed(a[0], c.arena) { lexeme in
        if chosen.contains(lexeme.text.array) { SearchFunctions.set(weight, &lexeme) }
      }
    }
    scalar("ts_delete", [.tsvector, .text], .tsvector) { (a, c) throws(SQLError) in
      try SearchVector.make(try SearchVector(a[0]).lexemes.filter { !$0.text.equals(a[1].bytes) }, c.arena)
    }
    scalar("ts_delete", [.tsvector, texts], .tsvector) { (a, c) throws(SQLError) in
      let gone = try SearchFunctions.texts(a[1])
      return try SearchVector.make(try SearchVector(a[0]).lexemes.filter { !gone.contains($0.text.array) }, c.arena)
    }
    scalar("ts_filter", [.tsvector, TypeID(1002)], .tsvector) { (a, c) throws(SQLError) in
      var kept: Set<Int> = []
      for letter in try ArrayView(a[1].bytes).values {
        guard !letter.isNull else { throw SearchFunctions.null("weight array may not contain nulls") }
        guard let weight = letter.bytes.isEmpty ? nil : SearchPlace.weight(letter.bytes[0]) else {
          throw SQLError(.invalidParameterValue, "unrecognized weight: \"\(letter.string)\"")
        }
        kept.insert(weight)
      }
      var lexemes = try SearchVector(a[0]).lexemes
      for index in lexemes.indices { lexemes[index].places.removeAll { !kept.contains($0.weight) } }
      return try SearchVector.make(lexemes.filter { !$0.places.isEmpty }, c.arena)
    }
    scalar("tsvector_to_array", [.tsvector], texts) { (a, c) throws(SQLError) in
      try ArrayBuilder.make(try SearchVector(a[0]).lexemes.map { Value($0.text) }, element: .text, c.arena)
    }
    scalar("array_to_tsvector", [texts], .tsvector) { (a, c) throws(SQLError) in
      let values = try ArrayView(a[0].bytes).values
      guard !values.contains(where: \.isNull) else {
        throw SearchFunctions.null("lexeme array may not contain nulls")
      }
      guard !values.contains(where: \.bytes.isEmpty) else {
        throw SQLError(SQLState(rawValue: "2200F"), "lexeme array may not contain empty strings")
      }
      return try SearchVector.join(values.map { SearchLexeme(text: $0.bytes) }, c.arena)
    }
    infix("||", .tsvector, .tsvector, .tsvector) { (a, c) throws(SQLError) in
      try SearchFunctions.concatenated(try SearchVector(a[0]), try SearchVector(a[1]), c.arena)
    }
    add(
      SetFunction(
        "unnest", [.tsvector],
        columns: [
          (name: "lexeme", type: .text), (name: "positions", type: TypeID(1005)), (name: "weights", type: texts),
        ]
      ) { (a, c) throws(SQLError) in
        let arena = c.stateArena
        let lexemes = try SearchVector(a[0].copied(into: arena)).lexemes
        return RowsIterator(
          try lexemes.map { (lexeme) throws(SQLError) in
            guard !lexeme.places.isEmpty else { return [Value(lexeme.text), .null, .null] }
            let letters = lexeme.places.map { Value(arena.copy([SearchPlace.letters[$0.weight]])) }
            return [
              Value(lexeme.text),
              try ArrayBuilder.make(lexeme.places.map { Value($0.number) }, element: .int2, arena),
              try ArrayBuilder.make(letters, element: .text, arena),
            ]
          })
      })
  }

  // MARK: Queries

  private mutating func addSearchQueries() {
    scalar("numnode", [.tsquery], .int4) { (a, _) throws(SQLError) in Value(try SearchQuery(a[0]).count) }
    scalar("querytree", [.tsquery], .text) { (a, c) throws(SQLError) in
      let query = try SearchQuery(a[0])
      let rest = try query.withoutNegations()
      if rest.isEmpty { return Value(c.arena.copy(query.isEmpty ? "" : "T")) }
      var buffer = ByteBuffer()
      try rest.write(into: &buffer)
      return Value(buffer.copied(into: c.arena))
    }
    for (name, kind) in [("&&", SearchQuery.Kind.and), ("||", .or)] {
      infix(name, .tsquery, .tsquery, .tsquery) { (a, c) throws(SQLError) in
        try SearchQuery.join(try SearchQuery(a[0]), try SearchQuery(a[1]), SearchQuery.Node(kind: kind)).value(c.arena)
      }
    }
    prefix("!!", .tsquery, .tsquery) { (a, c) throws(SQLError) in try SearchQuery(a[0]).negated.value(c.arena) }
    infix("<->", .tsquery, .tsquery, .tsquery) { (a, c) throws(SQLError) in
      try SearchQuery.join(try SearchQuery(a[0]), try SearchQuery(a[1]), .phrase(1)).value(c.arena)
    }
    scalar("tsquery_phrase", [.tsquery, .tsquery, .int4], .tsquery) { (a, c) throws(SQLError) in
      guard 0...SearchQuery.longestDistance ~= Int(a[2].int) else { throw SearchQuery.distanceError() }
      return try SearchQuery.join(try SearchQuery(a[0]), try SearchQuery(a[1]), .phrase(Int(a[2].int))).value(c.arena)
    }
    scalar("ts_rewrite", [.tsquery, .tsquery, .tsquery], .tsquery) { (a, c) throws(SQLError) in
      try SearchTree.rewrite(try SearchQuery(a[0]), try SearchQuery(a[1]), try SearchQuery(a[2])).value(c.arena)
    }
    infix("@>", .tsquery, .tsquery, .bool, commutator: "<@") { (a, _) throws(SQLError) in
      try SearchFunctions.contains(a[0], a[1])
    }
    infix("<@", .tsquery, .tsquery, .bool, commutator: "@>") { (a, _) throws(SQLError) in
      try SearchFunctions.contains(a[1], a[0])
    }
  }

  private mutating func addSearchMatches() {
    for name in ["@@", "@@@"] {
      infix(name, .tsvector, .tsquery, .bool, commutator: name) { (a, _) throws(SQLError) in
        try SearchFunctions.matches(a[0], a[1])
      }
      infix(name, .tsquery, .tsvector, .bool, commutator: name) { (a, _) throws(SQLError) in
        try SearchFunctions.matches(a[1], a[0])
      }
    }
    infix("@@", .text, .tsquery, .bool, .stable) { (a, c) throws(SQLError) in
      try SearchFunctions.matches(try SearchFunctions.vector(a[0].bytes, try .current(c), c.arena), a[1])
    }
    infix("@@", .text, .text, .bool, .stable) { (a, c) throws(SQLError) in
      let configuration = try TextConfiguration.current(c)
      let query = try SearchFunctions.query(a[1].bytes, .plain, .and, configuration, c)
      return try SearchFunctions.matches(try SearchFunctions.vector(a[0].bytes, configuration, c.arena), query)
    }
  }

  // MARK: From text

  /// A function that is told its configuration first, or takes the session's.
  private mutating func configured(
    _ name: String, _ arguments: [TypeID], _ result: TypeID,
    _ body: @escaping @Sendable (TextConfiguration, Arguments, Int, inout EvaluationContext) throws(SQLError) -> Value
  ) {
    scalar(name, [.regconfig] + arguments, result) { (a, c) throws(SQLError) in
      let configuration = try TextConfiguration.of(a[0], c.format.names)
      return try body(configuration, a, 1, &c)
    }
    scalar(name, arguments, result, .stable) { (a, c) throws(SQLError) in try body(try .current(c), a, 0, &c) }
  }

  private mutating func addSearchText() {
    scalar("get_current_ts_config", [], .regconfig, .stable) { (_, c) throws(SQLError) in
      Value(Int64(try TextConfiguration.current(c).number))
    }
    configured("to_tsvector", [.text], .tsvector) { (configuration, a, at, c) throws(SQLError) in
      try SearchFunctions.vector(a[at].bytes, configuration, c.arena)
    }
    for type in [TypeID.json, .jsonb] {
      configured("to_tsvector", [type], .tsvector) { (configuration, a, at, c) throws(SQLError) in
        try SearchFunctions.vector(json: a[at], [.string], configuration, c.arena)
      }
      configured("\(type.info.name)_to_tsvector", [type, .jsonb], .tsvector) {
        (configuration, a, at, c) throws(SQLError) in
        let parts = try JSONParts(filter: a[at + 1])
        return try SearchFunctions.vector(json: a[at], parts, configuration, c.arena)
      }
    }
    let forms: [(String, SearchQueryParser.Form, SearchQuery.Kind)] = [
      ("to_tsquery", .operators, .phrase), ("plainto_tsquery", .plain, .and), ("phraseto_tsquery", .plain, .phrase),
      ("websearch_to_tsquery", .web, .phrase),
    ]
    for (name, form, kind) in forms {
      configured(name, [.text], .tsquery) { (configuration, a, at, c) throws(SQLError) in
        try SearchFunctions.query(a[at].bytes, form, kind, configuration, c)
      }
    }
  }

  // MARK: Ranks and excerpts

  private mutating func addSearchRanks() {
    let weights = TypeID(1021)
    for isByCovers in [false, true] {
      let name = isByCovers ? "ts_rank_cd" : "ts_rank"
      for hasWeights in [false, true] {
        for hasMethod in [false, true] {
          let arguments = (hasWeights ? [weights] : []) + [.tsvector, .tsquery] + (hasMethod ? [.int4] : [])
          scalar(name, arguments, .float4) { (a, _) throws(SQLError) in
            let at = hasWeights ? 1 : 0
            let rank = SearchRank(
              try SearchVector(a[at]), try SearchQuery(a[at + 1]),
              weights: hasWeights ? try SearchRank.weights(a[0]) : SearchRank.usualWeights,
              method: hasMethod ? Int(a[at + 2].int) : 0)
            return Value(Double(isByCovers ? try rank.coverRank() : try rank.rank()))
          }
        }
      }
    }
  }

  private mutating func addHeadlines() {
    for type in [TypeID.text, .json, .jsonb] {
      for hasOptions in [false, true] {
        configured("ts_headline", [type, .tsquery] + (hasOptions ? [.text] : []), type) {
          (configuration, a, at, c) throws(SQLError) in
          let query = try SearchQuery(a[at + 1])
          let options = hasOptions ? try SearchHeadline.Options(a[at + 2].bytes) : SearchHeadline.Options()
          guard type != .text else {
            return Value(c.arena.copy(try SearchHeadline.make(a[at].bytes, query, options, configuration)))
          }
          let document = try JSONFunctions.parse(a[at]).mappingStrings { (text) throws(SQLError) in
            let excerpt = try Bytes.with(text) { (bytes) throws(SQLError) in
              try SearchHeadline.make(bytes, query, options, configuration)
            }
            return String(decoding: excerpt, as: UTF8.self)
          }
          return try JSONFunctions.result(document, type == .jsonb, c.arena)
        }
      }
    }
  }

  // MARK: Looking inside

  private mutating func addSearchDiagnosis() {
    let texts = TypeID(1009)
    scalar("ts_lexize", [.regdictionary, .text], texts) { (a, c) throws(SQLError) in
      guard let dictionary = TextDictionary(rawValue: UInt32(truncatingIfNeeded: a[0].int)) else {
        throw SQLError(.undefinedObject, "text search dictionary with OID \(a[0].int) does not exist")
      }
      return try dictionary.lexemes(of: a[1].bytes, c.arena)
    }
    for parser in [TypeID.oid, .text] {
      let parts = [(name: "tokid", type: TypeID.int4), (name: "token", type: .text)]
      add(
        SetFunction("ts_parse", [parser, .text], columns: parts) {
          (a, c) throws(SQLError) in
          try SearchFunctions.checkParser(a[0])
          return TokenRows(c.stateArena.copy(a[1].bytes)) { [Value($0.kind.rawValue), Value($0.text)] }
        })
      let columns = [
        (name: "tokid", type: TypeID.int4), (name: "alias", type: .text), (name: "description", type: .text),
      ]
      add(
        SetFunction("ts_token_type", [parser], columns: columns) { (a, c) throws(SQLError) in
          try SearchFunctions.checkParser(a[0])
          let arena = c.stateArena
          return RowsIterator(
            TextToken.Kind.allCases.map { kind in
              [Value(kind.rawValue), Value(arena.copy(kind.names.alias)), Value(arena.copy(kind.names.description))]
            })
        })
    }
    let columns = [
      (name: "alias", type: TypeID.text), (name: "description", type: .text), (name: "token", type: .text),
      (name: "dictionaries", type: TypeID(3770)), (name: "dictionary", type: .regdictionary),
      (name: "lexemes", type: texts),
    ]
    for hasConfiguration in [false, true] {
      add(
        SetFunction("ts_debug", (hasConfiguration ? [.regconfig] : []) + [.text], columns: columns, .stable) {
          (a, c) throws(SQLError) in
          let configuration = hasConfiguration ? try TextConfiguration.of(a[0], c.format.names) : try .current(c)
          let arena = c.stateArena
          return TokenRows(arena.copy(a[a.count - 1].bytes)) { (token) throws(SQLError) in
            try SearchFunctions.explained(token, configuration, arena)
          }
        })
    }
  }
}

/// A row for each token of a text, made when it is asked for.
private final class TokenRows: SetIterator {
  private var tokens: TextTokens
  private let row: (TextToken) throws(SQLError) -> [Value]

  init(_ text: Bytes, _ row: @escaping (TextToken) throws(SQLError) -> [Value]) {
    tokens = TextTokens(text)
    self.row = row
  }

  func next(_ output: UnsafeMutablePointer<Value>, _ context: inout EvaluationContext) throws(SQLError) -> Bool {
    guard let token = try tokens.next() else { return false }
    for (index, value) in try row(token).enumerated() { unsafe output[index] = value }
    return true
  }
}

enum SearchFunctions {
  static func null(_ message: String) -> SQLError { SQLError(SQLState(rawValue: "22004"), message) }

  static func weight(_ letter: Value) throws(SQLError) -> Int {
    guard let weight = letter.bytes.isEmpty ? nil : SearchPlace.weight(letter.bytes[0]) else {
      throw SQLError(
        .invalidParameterValue, "unrecognized weight: \"\(letter.string)\"", hint: "Weights are A, B, C and D.")
    }
    return weight
  }

  static func set(_ weight: Int, _ lexeme: inout SearchLexeme) {
    for index in lexeme.places.indices { lexeme.places[index].weight = weight }
  }

  /// The elements of an array of text that are not null.
  static func texts(_ array: Value) throws(SQLError) -> Set<[UInt8]> {
    Set(try ArrayView(array.bytes).values.filter { !$0.isNull }.map(\.bytes.array))
  }

  static func changed(
    _ vector: Value, _ arena: Arena, _ body: (inout SearchLexeme) -> Void
  ) throws(SQLError) -> Value {
    var lexemes = try SearchVector(vector).lexemes
    for index in lexemes.indices { body(&lexemes[index]) }
    return try SearchVector.make(lexemes, arena)
  }

  /// The second vector's words stand behind the first one's.
  static func concatenated(_ a: SearchVector, _ b: SearchVector, _ arena: Arena) throws(SQLError) -> Value {
    let (first, second) = (a.lexemes, b.lexemes)
    let last = first.reduce(0) { max($0, $1.places.last?.number ?? 0) }
    var result: [SearchLexeme] = []
    result.reserveCapacity(first.count + second.count)
    var (i, j) = (0, 0)
    while i < first.count || j < second.count {
      let order = i == first.count ? 1 : j == second.count ? -1 : first[i].text.compare(second[j].text)
      var lexeme = order <= 0 ? first[i] : SearchLexeme(text: second[j].text)
      if order <= 0 { i += 1 }
      if order >= 0 {
        for place in second[j].places {
          guard lexeme.places.count < SearchVector.mostPlaces, lexeme.places.last?.number != SearchPlace.last else {
            break
          }
          lexeme.places.append(SearchPlace(place.number + last, weight: place.weight))
        }
        j += 1
      }
      result.append(lexeme)
    }
    return try SearchVector.make(result, arena)
  }

  static func matches(_ vector: Value, _ query: Value) throws(SQLError) -> Value {
    Value(try SearchQuery(query).holds(in: VectorSource(vector: try SearchVector(vector))))
  }

  static func contains(_ a: Value, _ b: Value) throws(SQLError) -> Value {
    let words = Set(try SearchQuery(a).words.map(\.text.array))
    return Value(try SearchQuery(b).words.allSatisfy { words.contains($0.text.array) })
  }

  // MARK: From text

  static func vector(_ text: Bytes, _ configuration: TextConfiguration, _ arena: Arena) throws(SQLError) -> Value {
    var lexemes = TextLexemes(configuration, arena)
    try lexemes.add(text)
    return try lexemes.vector()
  }

  static func vector(
    json: Value, _ parts: JSONParts, _ configuration: TextConfiguration, _ arena: Arena
  ) throws(SQLError) -> Value {
    var lexemes = TextLexemes(configuration, arena)
    try JSONFunctions.parse(json).forEach(parts) { (text) throws(SQLError) in
      try Bytes.with(text) { (bytes) throws(SQLError) in try lexemes.addApart(bytes) }
    }
    return try lexemes.vector()
  }

  /// A query whose words are lexemes of the configuration; several that come of one word are joined by `kind`.
  static func query(
    _ text: Bytes, _ form: SearchQueryParser.Form, _ kind: SearchQuery.Kind, _ configuration: TextConfiguration,
    _ context: EvaluationContext
  ) throws(SQLError) -> Value {
    let arena = context.arena
    let joint = SearchQuery.Node(kind: kind, distance: kind == .phrase ? 1 : 0)
    let query = try SearchQueryParser.parse(text, form) { (word, node, nodes) throws(SQLError) in
      var lexemes = TextLexemes(configuration, arena)
      try lexemes.add(word)
      guard !lexemes.lexemes.isEmpty else { return nodes.append(SearchQuery.Node(kind: .stop)) }
      var position = 0
      for lexeme in lexemes.lexemes {
        let next = lexeme.place.number
        // Words in between that say nothing keep their places.
        while position > 0, position + 1 < next {
          nodes.append(SearchQuery.Node(kind: .stop))
          nodes.append(joint)
          position += 1
        }
        var node = node
        node.text = lexeme.text
        nodes.append(node)
        if position > 0 { nodes.append(joint) }
        position = next
      }
    }
    let result = try query.withoutStops()
    if result.isEmpty {
      let message =
        query.isEmpty
        ? "text-search query doesn't contain lexemes: \"\(text.string)\""
        : "text-search query contains only stop words or doesn't contain lexemes, ignored"
      unsafe context.host?.notice(message)
    }
    return try result.value(arena)
  }

  // MARK: Looking inside

  static func checkParser(_ parser: Value) throws(SQLError) {
    if parser.kind == .int ? parser.int == 3722 : parser.string == "default" || parser.string == "pg_catalog.default" {
      return
    }
    let name = parser.kind == .int ? "\(parser.int)" : parser.string
    throw SQLError(.undefinedObject, "text search parser \"\(name)\" does not exist")
  }

  static func explained(
    _ token: TextToken, _ configuration: TextConfiguration, _ arena: Arena
  ) throws(SQLError) -> [Value] {
    let names = token.kind.names
    let dictionaries = configuration.dictionaries(token.kind)
    var told: (dictionary: TextDictionary, lexemes: Value)?
    for dictionary in dictionaries where told?.lexemes.isNull != false {
      let lexemes = try dictionary.lexemes(of: token.text, arena)
      if told == nil || !lexemes.isNull { told = (dictionary, lexemes) }
    }
    return [
      Value(arena.copy(names.alias)), Value(arena.copy(names.description)), Value(token.text),
      try ArrayBuilder.make(
        dictionaries.map { Value(Int64($0.rawValue)) }, element: .regdictionary, arena),
      told.map { Value(Int64($0.dictionary.rawValue)) } ?? .null, told?.lexemes ?? .null,
    ]
  }
}
