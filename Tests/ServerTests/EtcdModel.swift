import TestSupport

/// etcd's keys, changed by one request at a time. Requests and answers are in JSON, the latter without headers.
struct EtcdModel {
  struct Keys {
    var first: String
    /// Empty: one key.
    var end = ""

    var json: String { #""key":"\#(EtcdCallTests.base64(first))","range_end":"\#(EtcdCallTests.base64(end))""# }

    func contains(_ key: String) -> Bool { end.isEmpty ? key == first : key >= first && (end == "\0" || key < end) }
  }

  struct Comparison {
    var keys: Keys
    var target: String
    var value: String
    var number: Int
    var result: String

    var json: String {
      let fields = ["VERSION": "version", "MOD": "mod_revision", "CREATE": "create_revision", "LEASE": "lease"]
      let operand = fields[target].map { #""\#($0)":\#(number)"# } ?? #""value":"\#(EtcdCallTests.base64(value))""#
      return #"{\#(keys.json),"result":"\#(result)","target":"\#(target)",\#(operand)}"#
    }

    func isSo<T: Comparable>(_ own: T, _ wanted: T) -> Bool {
      ["EQUAL": own == wanted, "LESS": own < wanted, "GREATER": own > wanted][result] ?? (own != wanted)
    }
  }

  enum Request {
    case range(Keys, revision: Int = 0)
    case put(String, value: String, lease: Int, tellsPrevious: Bool)
    case delete(Keys, tellsPrevious: Bool)
    case transaction([Comparison], [Request], [Request])

    var names: (method: String, field: String) {
      switch self {
      case .range: ("Range", "range")
      case .put: ("Put", "put")
      case .delete: ("DeleteRange", "delete_range")
      case .transaction: ("Txn", "txn")
      }
    }

    var json: String {
      func branch(_ requests: [Request]) -> String {
        list(requests.map { #"{"request_\#($0.names.field)":\#($0.json)}"# })
      }
      return switch self {
      case .range(let keys, let revision): #"{\#(keys.json),"revision":\#(revision)}"#
      case .put(let key, let value, let lease, let tells):
        #"{\#(Keys(first: key).json),"value":"\#(EtcdCallTests.base64(value))","lease":\#(lease),"prev_kv":\#(tells)}"#
      case .delete(let keys, let tells): #"{\#(keys.json),"prev_kv":\#(tells)}"#
      case .transaction(let comparisons, let success, let failure):
        #"{"compare":\#(list(comparisons.map(\.json))),"success":\#(branch(success)),"failure":\#(branch(failure))}"#
      }
    }
  }

  static let lease = 7

  private typealias Pairs = [String: (value: String, created: Int, modified: Int, version: Int, lease: Int)]
  private var pairs: Pairs = [:]
  /// At the revisions that were told.
  private var states: [Int: Pairs] = [:]
  /// What a watch of everything is told.
  private(set) var events: [String] = []

  static func list(_ items: [String]) -> String { "[" + items.joined(separator: ",") + "]" }

  mutating func answer(_ request: Request, at revision: Int) -> String {
    defer { states[revision] = pairs }
    switch request {
    case .range(let keys, let earlier):
      let now = exchange(&pairs, with: states[earlier] ?? pairs)
      defer { pairs = now }
      return #"{"kvs":\#(Self.list(found(keys).map(told))),"count":\#(found(keys).count)}"#
    case .put(let key, let value, let lease, let tells):
      let before = tells ? told(key) : "null"
      pairs[key] = (value, pairs[key]?.created ?? revision, revision, (pairs[key]?.version ?? 0) + 1, lease)
      events.append(#"{"kv":\#(told(key))}"#)
      return #"{"prev_kv":\#(before)}"#
    case .delete(let keys, let tells):
      let before = found(keys).map(told)
      for key in found(keys) {
        pairs[key] = nil
        events.append(#"{"type":"DELETE","kv":{\#(Keys(first: key).json),"mod_revision":\#(revision)}}"#)
      }
      return #"{"deleted":\#(before.count),"prev_kvs":\#(Self.list(tells ? before : []))}"#
    case .transaction(let comparisons, let success, let failure):
      let holds = comparisons.allSatisfy(holds)
      let answers = (holds ? success : failure).map { #"{"response_\#($0.names.field)":\#(answer($0, at: revision))}"# }
      return #"{"succeeded":\#(holds),"responses":\#(Self.list(answers))}"#
    }
  }

  private func found(_ keys: Keys) -> [String] { pairs.keys.filter(keys.contains).sorted() }

  private func told(_ key: String) -> String {
    guard let pair = pairs[key] else { return "null" }
    return #"{\#(Keys(first: key).json),"create_revision":\#(pair.created),"mod_revision":\#(pair.modified),"#
      + #""version":\#(pair.version),"value":"\#(EtcdCallTests.base64(pair.value))","lease":\#(pair.lease)}"#
  }

  private func holds(_ comparison: Comparison) -> Bool {
    let all = found(comparison.keys).compactMap { pairs[$0] }
    if all.isEmpty { return comparison.target != "VALUE" && comparison.isSo(0, comparison.number) }
    return all.allSatisfy { pair in
      let own = ["VERSION": pair.version, "MOD": pair.modified, "CREATE": pair.created, "LEASE": pair.lease]
      return own[comparison.target].map { comparison.isSo($0, comparison.number) }
        ?? comparison.isSo(pair.value, comparison.value)
    }
  }

  // MARK: Any request

  private static let names = ["a", "b", "c", "d", "e"]
  private static let values = ["", "x"]

  /// - Parameter revision: one that its client was told.
  static func request(after revision: Int, _ dice: inout Dice) -> Request {
    let key = dice.pick(names)
    if dice.chance(35) { return operation(key, mayDeleteMany: true, &dice) }
    let comparisons = (0..<dice.pick([0, 1, 1, 1, 2])).map { _ in
      let (target, number) = dice.pick([
        ("VALUE", 0), ("VALUE", 0), ("VERSION", 1), ("MOD", revision), ("CREATE", revision), ("LEASE", lease),
      ])
      return Comparison(
        keys: keys(dice.chance(50) ? key : dice.pick(names), &dice), target: target, value: dice.pick(values),
        number: dice.chance(35) ? 0 : number,
        result: dice.chance(65) ? "EQUAL" : dice.pick(["NOT_EQUAL", "LESS", "GREATER"]))
    }
    func branch() -> [Request] {
      let others = names.filter { $0 != key && dice.chance(20) }
      if dice.chance(25) {
        return ([key] + others).map { .range(Keys(first: $0), revision: dice.pick([0, revision])) }
      }
      let past: [Request] = dice.chance(15) ? [.range(keys(key, &dice), revision: revision)] : []
      return ([key] + others).map { operation($0, mayDeleteMany: others.isEmpty, &dice) } + past
    }
    return .transaction(comparisons, branch(), dice.chance(50) ? branch() : [])
  }

  private static func keys(_ first: String, _ dice: inout Dice) -> Keys {
    Keys(first: first, end: dice.chance(75) ? "" : dice.pick(names + ["\0"]))
  }

  private static func operation(_ key: String, mayDeleteMany: Bool, _ dice: inout Dice) -> Request {
    switch dice.below(10) {
    case 0, 1: .range(keys(key, &dice))
    case 2...4: .delete(mayDeleteMany ? keys(key, &dice) : Keys(first: key), tellsPrevious: dice.chance(20))
    default: .put(key, value: dice.pick(values), lease: dice.chance(20) ? lease : 0, tellsPrevious: dice.chance(15))
    }
  }
}
