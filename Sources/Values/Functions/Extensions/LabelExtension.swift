internal import Syntax

// ltree: see Labels/LabelPath.swift for paths, and LabelPattern and LabelSearch there for what is asked of them.

extension Extension {
  private static let paths = TypeID.ltree.info.array!
  private static let patterns = TypeID.lquery.info.array!

  static let labels = Extension(
    name: "ltree", version: "1.2", comment: "data type for hierarchical tree-like structures",
    functions: [parts, ancestors, places, joined, tests.flatMap(\.functions)].flatMap { $0 },
    operators: joins + tests.flatMap(\.operators),
    types: [.ltree, .lquery, .ltxtquery], extend: { $0.compare(.ltree, .ltree, nil) })

  // MARK: Parts

  private static let parts: [ScalarFunction] = [
    ScalarFunction("nlevel", [.ltree], returns: .int4) { (a, _) throws(SQLError) in Value(Int64(LabelPath(a[0]).count))
    },
    ScalarFunction("subltree", [.ltree, .int4, .int4], returns: .ltree) { (a, _) throws(SQLError) in
      try LabelPath(a[0]).part(Int(a[1].int), Int(a[2].int))
    },
    ScalarFunction("subpath", [.ltree, .int4], returns: .ltree) { (a, _) throws(SQLError) in
      let path = LabelPath(a[0])
      return try path.part(start(Int(a[1].int), path), LabelPath.mostLabels)
    },
    ScalarFunction("subpath", [.ltree, .int4, .int4], returns: .ltree) { (a, _) throws(SQLError) in
      let path = LabelPath(a[0])
      let (first, length) = (start(Int(a[1].int), path), Int(a[2].int))
      return try path.part(first, length < 0 ? path.count + length : first + length)
    },
    ScalarFunction("ltree2text", [.ltree], returns: .text) { (a, _) throws(SQLError) in a[0] },
    ScalarFunction("text2ltree", [.text], returns: .ltree) { (a, c) throws(SQLError) in
      try LabelPath.parse(a[0].bytes, c.arena)
    },
    ScalarFunction("lca", [paths], returns: .ltree) { (a, _) throws(SQLError) in
      LabelPath.ancestor(of: try ArrayView(a[0].bytes).values.map(LabelPath.init)) ?? .null
    },
  ]
  private static let ancestors: [ScalarFunction] = (2...8).map { (count: Int) -> ScalarFunction in
    let paths = Array(repeating: TypeID.ltree, count: count)
    return ScalarFunction("lca", paths, returns: .ltree) { (a, _) throws(SQLError) in
      LabelPath.ancestor(of: (0..<count).map { LabelPath(a[$0]) }) ?? .null
    }
  }
  private static let places: [ScalarFunction] = [false, true].map { (hasStart: Bool) -> ScalarFunction in
    let types: [TypeID] = hasStart ? [.ltree, .ltree, .int4] : [.ltree, .ltree]
    return ScalarFunction("index", types, returns: .int4) { (a, _) throws(SQLError) in
      let path = LabelPath(a[0])
      let given = hasStart ? Int(a[2].int) : 0
      let start = given < 0 ? max(0, path.count + given) : given
      return Value(Int64(path.place(of: LabelPath(a[1]), from: start) ?? -1))
    }
  }

  /// A start that counts from the end where it is below nought.
  private static func start(_ given: Int, _ path: LabelPath) -> Int { given < 0 ? path.count + given : given }

  // MARK: Joins

  private static let joined: [ScalarFunction] = [
    ScalarFunction("ltree_addltree", [.ltree, .ltree], returns: .ltree) { (a, c) throws(SQLError) in
      try LabelPath.join(a[0], a[1], c.arena)
    },
    ScalarFunction("ltree_addtext", [.ltree, .text], returns: .ltree) { (a, c) throws(SQLError) in
      try LabelPath.join(a[0], try LabelPath.parse(a[1].bytes, c.arena), c.arena)
    },
    ScalarFunction("ltree_textadd", [.text, .ltree], returns: .ltree) { (a, c) throws(SQLError) in
      try LabelPath.join(try LabelPath.parse(a[0].bytes, c.arena), a[1], c.arena)
    },
  ]
  private static let joins: [Symbol] = [
    Symbol("||", .ltree, .ltree, "ltree_addltree"), Symbol("||", .ltree, .text, "ltree_addtext"),
    Symbol("||", .text, .ltree, "ltree_textadd"),
  ]

  // MARK: Tests

  /// What is asked of a path: of one, of any in an array, and of the first in an array for which it holds.
  private struct Test: Sendable {
    var symbol: String
    /// The same with its operands exchanged.
    var flipped: String
    var query: TypeID
    /// The functions' names: path and query, query and path; the same for arrays; the first of an array.
    var names: (own: String, flipped: String, several: String, severalFlipped: String, first: String?)
    var holds: @Sendable (_ path: Value, _ query: Value) throws(SQLError) -> Bool

    /// The functions of each form, with the operators that mean them.
    private var forms: [(function: ScalarFunction, symbols: [(String, commutator: String?)])] {
      let (query, holds) = (query, holds)
      @Sendable func first(_ array: Value, _ asked: Value) throws(SQLError) -> Value? {
        for item in try ArrayView(array.bytes).values where !item.isNull {
          if try holds(item, asked) { return item }
        }
        return nil
      }
      let plain = [(symbol, commutator: flipped), ("^" + symbol, commutator: "^" + flipped)]
      let turned = [(flipped, commutator: symbol), ("^" + flipped, commutator: "^" + symbol)]
      var forms: [(function: ScalarFunction, symbols: [(String, commutator: String?)])] = [
        (
          ScalarFunction(names.own, [.ltree, query], returns: .bool) { (a, _) throws(SQLError) in
            Value(try holds(a[0], a[1]))
          }, plain
        ),
        (
          ScalarFunction(names.several, [paths, query], returns: .bool) { (a, _) throws(SQLError) in
            Value(try first(a[0], a[1]) != nil)
          }, plain
        ),
        (
          ScalarFunction(names.severalFlipped, [query, paths], returns: .bool) { (a, _) throws(SQLError) in
            Value(try first(a[1], a[0]) != nil)
          }, turned
        ),
      ]
      // Paths are compared with paths by the test that means the other direction.
      if query != .ltree {
        forms.append(
          (
            ScalarFunction(names.flipped, [query, .ltree], returns: .bool) { (a, _) throws(SQLError) in
              Value(try holds(a[1], a[0]))
            }, turned
          ))
      }
      if let name = names.first {
        forms.append(
          (
            ScalarFunction(name, [paths, query], returns: .ltree) { (a, _) throws(SQLError) in
              try first(a[0], a[1]) ?? .null
            }, [("?" + symbol, commutator: nil)]
          ))
      }
      return forms
    }

    var functions: [ScalarFunction] { forms.map(\.function) }
    var operators: [Symbol] {
      forms.flatMap { form in
        form.symbols.map { name, commutator in
          Symbol(
            name, form.function.arguments[0], form.function.arguments[1], form.function.name, commutator: commutator)
        }
      }
    }
  }

  private static let tests: [Test] = [
    Test(
      symbol: "@>", flipped: "<@", query: .ltree,
      names: ("ltree_isparent", "", "_ltree_isparent", "_ltree_r_isparent", "_ltree_extract_isparent")
    ) { (path, other) throws(SQLError) in LabelPath.starts(other.bytes, with: path.bytes) },
    Test(
      symbol: "<@", flipped: "@>", query: .ltree,
      names: ("ltree_risparent", "", "_ltree_risparent", "_ltree_r_risparent", "_ltree_extract_risparent")
    ) { (path, other) throws(SQLError) in LabelPath.starts(path.bytes, with: other.bytes) },
    Test(
      symbol: "~", flipped: "~", query: .lquery,
      names: ("ltq_regex", "ltq_rregex", "_ltq_regex", "_ltq_rregex", "_ltq_extract_regex")
    ) { (path, query) throws(SQLError) in try LabelPattern.matches(query, path) },
    Test(
      symbol: "?", flipped: "?", query: patterns,
      names: ("lt_q_regex", "lt_q_rregex", "_lt_q_regex", "_lt_q_rregex", nil)
    ) { (path, queries) throws(SQLError) in
      for query in try ArrayView(queries.bytes).values where !query.isNull {
        if try LabelPattern.matches(query, path) { return true }
      }
      return false
    },
    Test(
      symbol: "@", flipped: "@", query: .ltxtquery,
      names: ("ltxtq_exec", "ltxtq_rexec", "_ltxtq_exec", "_ltxtq_rexec", "_ltxtq_extract_exec")
    ) { (path, query) throws(SQLError) in try LabelSearch.matches(query, path) },
  ]
}
