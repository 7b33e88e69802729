/// What this node's own clients have written, until the hub hands it on: it need not be read again. The hub reads all else.
///
/// A commit is next where it has the version behind the last that was handed on, or is the first that was heard of behind that.
package struct EtcdEchoes<Event: Sendable>: Sendable {
  /// Transactions whose writers will say what became of them.
  private var expected: Set<Int64> = []
  private var known: [Int64: Event] = [:]
  /// All transactions with events behind `horizon`, as far as they were heard of, in their order.
  private var heard: [(version: Int64, transaction: Int64?)] = []
  private var horizon = Int64.max

  package init() {}

  /// From now on everything behind this version is heard of.
  package mutating func listen(after version: Int64) { (heard, horizon) = ([], version) }

  var expectsAny: Bool { !expected.isEmpty }

  package mutating func expect(_ transaction: Int64) { expected.insert(transaction) }

  /// - Parameter done: nil where it has failed, or nobody knows.
  package mutating func settle(_ transaction: Int64, _ done: (version: Int64, event: Event)?) {
    expected.remove(transaction)
    if let done { known[done.version] = done.event }
  }

  package mutating func hear(of transaction: Int64?, at version: Int64) { heard.append((version, transaction)) }

  /// Nobody wants to hear of what has happened so far.
  package mutating func forget() {
    listen(after: max(horizon, heard.last?.version ?? 0))
    known = [:]
  }

  /// The events that follow `last` without a gap, and whether what follows those has to be read.
  ///
  /// - Parameter applied: no watch is told what its node cannot show.
  package mutating func take(after last: Int64, applied: Int64) -> (events: [Event], mustRead: Bool) {
    var (events, last, first): ([Event], Int64, Int) = ([], last, 0)
    while true {
      while first < heard.count, heard[first].version <= last { first += 1 }
      let next = known[last + 1] == nil && first < heard.count && last >= horizon ? heard[first].version : last + 1
      guard next <= applied, let event = known.removeValue(forKey: next) else { break }
      events.append(event)
      last = next
    }
    if first > 0 { horizon = max(horizon, heard[first - 1].version) }
    heard.removeFirst(first)
    if known.keys.contains(where: { $0 <= last }) { known = known.filter { $0.key > last } }
    let isAwaited = heard.first.map { $0.transaction.map(expected.contains) ?? false } ?? true
    return (events, last < horizon || !isAwaited)
  }
}
