internal import Syntax

// pg_trgm: texts that are alike, and GIN indexes for LIKE and for them (gin_trgm_ops; see Items/TrigramItems.swift).

extension Extension {
  static let trigrams = Extension(
    name: "pg_trgm", version: "1.6", comment: "text similarity measurement and index searching based on trigrams",
    functions: TrigramMeasure.allCases.flatMap(functions) + [shown] + limits,
    operators: TrigramMeasure.allCases.flatMap(operators))

  private static let shown = ScalarFunction("show_trgm", [.text], returns: TypeID.text.info.array!) {
    (a, c) throws(SQLError) in
    let texts = try Trigrams(a[0].bytes).distinct.map { Value(c.arena.copy($0.text)) }
    return try ArrayBuilder.make(texts, element: .text, c.arena)
  }

  private static let limits: [ScalarFunction] = [
    ScalarFunction("show_limit", [], returns: .float4, .stable) { (_, c) throws(SQLError) in
      Value(Double(Float(TrigramMeasure.similarity.threshold(c))))
    },
    ScalarFunction("set_limit", [.float4], returns: .float4, .volatile) { (a, c) throws(SQLError) in
      let limit = a[0].double
      guard (0...1).contains(limit) else {
        throw SQLError(
          .invalidParameterValue,
          "\(limit) is outside the valid range for parameter \"\(TrigramMeasure.similarity.setting)\" (0 .. 1)")
      }
      try unsafe c.host?.set(TrigramMeasure.similarity.setting, to: "\(Float(limit))")
      return a[0]
    },
  ]

  private static func functions(_ measure: TrigramMeasure) -> [ScalarFunction] {
    func distance(_ name: String, _ order: @escaping @Sendable (Arguments) -> (Value, Value)) -> ScalarFunction {
      ScalarFunction(name, [.text, .text], returns: .float4) { (a, _) throws(SQLError) in
        let (one, other) = order(a)
        return Value(Double(1 - (try measure(one, other))))
      }
    }
    func isAlike(_ name: String, _ order: @escaping @Sendable (Arguments) -> (Value, Value)) -> ScalarFunction {
      ScalarFunction(name, [.text, .text], returns: .bool, .stable) { (a, c) throws(SQLError) in
        let (one, other) = order(a)
        return Value(Double(try measure(one, other)) >= measure.threshold(c))
      }
    }
    let name = measure.name
    let own = ScalarFunction(name, [.text, .text], returns: .float4) { (a, _) throws(SQLError) in
      Value(Double(try measure(a[0], a[1])))
    }
    guard measure != .similarity else {
      return [own, distance("similarity_dist") { ($0[0], $0[1]) }, isAlike("similarity_op") { ($0[0], $0[1]) }]
    }
    return [
      own, distance("\(name)_dist_op") { ($0[0], $0[1]) }, distance("\(name)_dist_commutator_op") { ($0[1], $0[0]) },
      isAlike("\(name)_op") { ($0[0], $0[1]) }, isAlike("\(name)_commutator_op") { ($0[1], $0[0]) },
    ]
  }

  private static func operators(_ measure: TrigramMeasure) -> [Extension.Symbol] {
    func symbol(_ text: String, _ function: String, _ commutator: String) -> Extension.Symbol {
      Extension.Symbol(text, .text, .text, function, commutator: commutator)
    }
    switch measure {
    case .similarity: return [symbol("%", "similarity_op", "%"), symbol("<->", "similarity_dist", "<->")]
    case .word:
      return [
        symbol("<%", "word_similarity_op", "%>"), symbol("%>", "word_similarity_commutator_op", "<%"),
        symbol("<<->", "word_similarity_dist_op", "<->>"),
        symbol("<->>", "word_similarity_dist_commutator_op", "<<->"),
      ]
    case .strictWord:
      return [
        symbol("<<%", "strict_word_similarity_op", "%>>"), symbol("%>>", "strict_word_similarity_commutator_op", "<<%"),
        symbol("<<<->", "strict_word_similarity_dist_op", "<->>>"),
        symbol("<->>>", "strict_word_similarity_dist_commutator_op", "<<<->"),
      ]
    }
  }
}

/// How two texts are compared.
enum TrigramMeasure: CaseIterable {
  case similarity, word, strictWord

  var name: String {
    switch self {
    case .similarity: "similarity"
    case .word: "word_similarity"
    case .strictWord: "strict_word_similarity"
    }
  }
  var setting: String {
    switch self {
    case .similarity: "pg_trgm.similarity_threshold"
    case .word: "pg_trgm.word_similarity_threshold"
    case .strictWord: "pg_trgm.strict_word_similarity_threshold"
    }
  }

  /// What two texts must reach to be alike.
  func threshold(_ context: EvaluationContext) -> Double { threshold { unsafe context.host?.setting($0) } }
  func threshold(_ value: (String) -> String?) -> Double {
    let usual =
      switch self {
      case .similarity: 0.3
      case .word: 0.6
      case .strictWord: 0.5
      }
    return value(setting).flatMap(Double.init) ?? usual
  }

  func callAsFunction(_ a: Value, _ b: Value) throws(SQLError) -> Float {
    switch self {
    case .similarity: try Trigrams.similarity(a.bytes, b.bytes)
    case .word: try Trigrams.wordSimilarity(a.bytes, in: b.bytes, isStrict: false)
    case .strictWord: try Trigrams.wordSimilarity(a.bytes, in: b.bytes, isStrict: true)
    }
  }
}
