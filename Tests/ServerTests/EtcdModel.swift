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
    /// Nil: the version is compared.
    var value: String?
    var version: Int
    var isEqual: Bool

    var json: String {
      let target =
        value.map { #""target":"VALUE","value":"\#(EtcdCallTests.base64($0))""# } ?? #""version":\#(version)"#
      return #"{\#(keys.json),"result":"\#(isEqual ? "EQUAL" : "NOT_EQUAL")",\#(target)}"#
    }
  }

  enum Request {
    case range(Keys)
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
      case .range(let keys): "{\(keys.json)}"
      case .put(let key, let value, let lease, let tells):
        #"{\#(Keys(first: key).json),"value":"\#(EtcdCallTests.base64(value))","lease":\#(lease),"prev_kv":\#(tells)}"#
      case .delete(let keys, let tells): #"{\#(keys.json),"prev_kv":\#(tells)}"#
      case .transaction(let comparisons, let success, let failure):
        #"{"compare":\#(list(comparisons.map(\.json))),"success":\#(branch(success)),"failure":\#(branch(failure))}"#
      }
    }
  }

  static let lease = 7

  private var pairs: [String: (value: String, created: Int, modified: Int, version: Int, lease: Int)] = [:]
  /// What a watch of everything is told.
  private(set) var events: [String] = []

  static func list(_ items: [String]) -> String { "[" + items.joined(separator: ",") + "]" }

  mutating func answer(_ request: Request, at revision: Int) -> String {
    switch request {
    case .range(let keys): return #"{"kvs":\#(Self.list(found(keys).map(told))),"count":\#(found(keys).count)}"#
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
    if all.isEmpty { return comparison.value == nil && (comparison.version == 0) == comparison.isEqual }
    return all.allSatisfy { pair in
      (comparison.value.map { $0 == pair.value } ?? (pair.version == comparison.version)) == comparison.isEqual
    }
  }

  // MARK: Any request

  private static let names = ["a", "b", "c", "d", "e"]
  private static let values = ["", "x"]

  static func request(_ dice: inout Dice) -> Request {
    let key = dice.pick(names)
    if dice.chance(35) { return operation(key, mayDeleteMany: true, &dice) }
    let comparisons = (0..<dice.pick([0, 1, 1, 1, 2])).map { _ in
      Comparison(
        keys: keys(dice.chance(50) ? key : dice.pick(names), &dice), value: dice.chance(40) ? dice.pick(values) : nil,
        version: dice.below(2), isEqual: dice.chance(75))
    }
    func branch() -> [Request] {
      let others = names.filter { $0 != key && dice.chance(20) }
      return ([key] + others).map { operation($0, mayDeleteMany: others.isEmpty, &dice) }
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
