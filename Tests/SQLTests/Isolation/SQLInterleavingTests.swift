import Foundation
import Platform
import SQL
import Storage
import Testing
import Transactions

// Interleavings of small SQL transactions against brute force. At SERIALIZABLE what commits has a serial order that explains
// every answer, and what fails with read/write dependencies has none. At REPEATABLE READ what commits has read one state
// that was there between two commits, and nobody has changed since what it writes. Statements are points and ranges over a
// primary key and a secondary index, inserts, upserts, deletes, FOR UPDATE, savepoints.
//
// The suite runs a sample that fits; SYNOD_INTERLEAVINGS=full runs every interleaving of every pair of programs of up to two
// steps and a hundred thousand of pairs and triples of up to four.

/// One statement of a program, over keys 0…3 of a group that belongs to the run.
enum SQLStep: Hashable, CaseIterable, CustomStringConvertible {
  case read0, read1, read2, read3, range02, range14, byValue
  case lock0, update0, update1, add0, add1, updateRange, insert2, insert3, upsert0, upsert2, delete0, delete1
  case savepoint, rollback

  var description: String { sql(0, 7) }

  func sql(_ group: Int, _ value: Int) -> String {
    let at = "WHERE g = \(group) AND k"
    return switch self {
    case .read0: "SELECT k, v FROM t \(at) = 0"
    case .read1: "SELECT k, v FROM t \(at) = 1"
    case .read2: "SELECT k, v FROM t \(at) = 2"
    case .read3: "SELECT k, v FROM t \(at) = 3"
    case .range02: "SELECT k, v FROM t \(at) >= 0 AND k < 2 ORDER BY k"
    case .range14: "SELECT k, v FROM t \(at) >= 1 AND k < 4 ORDER BY k"
    // An index-only condition: who has the initial values?
    case .byValue: "SELECT k, v FROM t WHERE g = \(group) AND v < 0 ORDER BY k"
    case .lock0: "SELECT k, v FROM t \(at) = 0 FOR UPDATE"
    case .update0: "UPDATE t SET v = \(value) \(at) = 0"
    case .update1: "UPDATE t SET v = \(value) \(at) = 1"
    case .add0: "UPDATE t SET v = v + \(value) \(at) = 0"
    case .add1: "UPDATE t SET v = v + \(value) \(at) = 1"
    case .updateRange: "UPDATE t SET v = \(value) \(at) >= 1 AND k < 3"
    case .insert2: "INSERT INTO t VALUES (\(group), 2, \(value)) ON CONFLICT DO NOTHING"
    case .insert3: "INSERT INTO t VALUES (\(group), 3, \(value)) ON CONFLICT DO NOTHING"
    case .upsert0: "INSERT INTO t VALUES (\(group), 0, \(value)) ON CONFLICT (g, k) DO UPDATE SET v = \(value)"
    case .upsert2: "INSERT INTO t VALUES (\(group), 2, \(value)) ON CONFLICT (g, k) DO UPDATE SET v = \(value)"
    case .delete0: "DELETE FROM t \(at) = 0"
    case .delete1: "DELETE FROM t \(at) = 1"
    case .savepoint: "SAVEPOINT s"
    case .rollback: "ROLLBACK TO s"
    }
  }

  var isRead: Bool {
    switch self {
    case .read0, .read1, .read2, .read3, .range02, .range14, .byValue: true
    default: false
    }
  }

  /// Runs the step alone on `state` (key → value, nil where there is no row); returns what it answers.
  func apply(_ state: inout [Int?], _ value: Int, _ marks: inout [[Int?]]) -> String {
    func rows(_ keys: some Sequence<Int>) -> String {
      let found = keys.compactMap { key in state[key].map { "\(key) | \($0)" } }
      return found.isEmpty ? "no rows" : found.joined(separator: ", ")
    }
    func update(_ keys: some Sequence<Int>) -> String {
      let found = keys.filter { state[$0] != nil }
      for key in found { state[key] = value }
      return "UPDATE \(found.count)"
    }
    func insert(_ key: Int) -> String {
      if state[key] != nil { return "INSERT 0 0" }
      state[key] = value
      return "INSERT 0 1"
    }
    func delete(_ key: Int) -> String {
      defer { state[key] = nil }
      return "DELETE \(state[key] == nil ? 0 : 1)"
    }
    switch self {
    case .read0, .lock0: return rows([0])
    case .read1: return rows([1])
    case .read2: return rows([2])
    case .read3: return rows([3])
    case .range02: return rows(0..<2)
    case .range14: return rows(1..<4)
    case .byValue: return rows((0..<4).filter { (state[$0] ?? 0) < 0 })
    case .update0: return update([0])
    case .update1: return update([1])
    case .add0, .add1:
      let key = self == .add0 ? 0 : 1
      guard let old = state[key] else { return "UPDATE 0" }
      state[key] = old + value
      return "UPDATE 1"
    case .updateRange: return update(1..<3)
    case .insert2: return insert(2)
    case .insert3: return insert(3)
    case .upsert0, .upsert2:
      state[self == .upsert0 ? 0 : 2] = value
      return "INSERT 0 1"
    case .delete0: return delete(0)
    case .delete1: return delete(1)
    case .savepoint:
      marks.append(state)
      return "SAVEPOINT"
    case .rollback:
      state = marks.last ?? state
      return "ROLLBACK"
    }
  }
}

/// What a transaction did and was answered.
struct SQLHistory {
  struct Entry {
    var step: SQLStep
    var value: Int
    var answer: String
  }
  static let initial: [Int?] = [-1, -2, nil, nil]
  var transactions: [[Entry]]
  /// How many of the others, in the order of their commits, must come before each.
  var predecessors: [Int]? = nil

  /// Whether some serial order that keeps time gives every answer, and a state that is possible.
  func isSerializable(_ isPossible: ([Int?]) -> Bool) -> Bool {
    exists(SQLHistory.initial, Array(transactions.indices), isPossible)
  }

  private func exists(_ state: [Int?], _ left: [Int], _ isPossible: ([Int?]) -> Bool) -> Bool {
    if left.isEmpty { return isPossible(state) }
    for index in left {
      if let predecessors, left.contains(where: { $0 < predecessors[index] }) { continue }
      var after = state
      var marks: [[Int?]] = []
      let fits = transactions[index].allSatisfy { $0.step.apply(&after, $0.value, &marks) == $0.answer }
      if fits, exists(after, left.filter { $0 != index }, isPossible) { return true }
    }
    return false
  }
}

extension SQLHistory {
  /// Whether the transactions, in the order of their commits, are snapshot isolated: each saw one state between two commits,
  /// and nobody changed after that what it writes.
  func isSnapshotIsolated(final: [Int?]) -> Bool { follows([SQLHistory.initial], [], final) }

  private func follows(_ states: [[Int?]], _ written: [Set<Int>], _ final: [Int?]) -> Bool {
    guard written.count < transactions.count else { return states.last! == final }
    for (place, snapshot) in states.enumerated() {
      var after = snapshot
      var marks: [[Int?]] = []
      let fits = transactions[written.count].allSatisfy { $0.step.apply(&after, $0.value, &marks) == $0.answer }
      guard fits else { continue }
      let keys = Set(after.indices.filter { after[$0] != snapshot[$0] })
      guard written[place...].allSatisfy({ $0.isDisjoint(with: keys) }) else { continue }
      var next = states.last!
      for key in keys { next[key] = after[key] }
      if follows(states + [next], written + [keys], final) { return true }
    }
    return false
  }
}

/// What a transaction has written, as far as its answers tell.
struct SQLWrites {
  /// The last value; nil: deleted.
  var values: [Int: Int?] = [:]
  /// Changed or not: an UPDATE of several rows does not say which.
  var unknown: Set<Int> = []
  /// A change was rolled back to a savepoint. The row was looked at, and the answer does not tell what was seen.
  var hasRolledBack = false

  init(_ entries: [SQLHistory.Entry]) {
    var marks: [(values: [Int: Int?], unknown: Set<Int>)] = []
    for entry in entries where !entry.answer.hasSuffix(" 0") {
      switch entry.step {
      case .update0, .upsert0: put(0, entry.value)
      case .update1: put(1, entry.value)
      case .insert2, .upsert2: put(2, entry.value)
      case .insert3: put(3, entry.value)
      case .delete0: put(0, nil)
      case .delete1: put(1, nil)
      case .add0: unknown.insert(0)
      case .add1: unknown.insert(1)
      case .updateRange: unknown.formUnion([1, 2])
      case .savepoint: marks.append((values, unknown))
      case .rollback:
        guard let mark = marks.last else { continue }
        if mark.values != values || mark.unknown != unknown { hasRolledBack = true }
        (values, unknown) = mark
      case .read0, .read1, .read2, .read3, .range02, .range14, .byValue, .lock0: break
      }
    }
  }

  private mutating func put(_ key: Int, _ value: Int?) {
    values[key] = .some(value)
    unknown.remove(key)
  }
}

@Suite(.serialized) struct SQLInterleavingTests {
  /// One in how many of the full number is run; nil: a sample that fits.
  static let part = ProcessInfo.processInfo.environment["SYNOD_INTERLEAVINGS"].map { Int($0) ?? 1 }

  struct Counts: CustomStringConvertible {
    var runs = 0
    var commits = 0
    var updates = 0
    var deadlocks = 0
    var cycles = 0
    var harmless = 0
    /// Those that only the answers prove harmless: somebody looked at a row, changed it, and took the change back.
    var blind = 0
    var anomalies = 0
    var examples: [String] = []
    var description: String {
      "\(runs) runs: \(commits) committed; aborted: \(updates) first updater wins, \(deadlocks) deadlocks, \(cycles) cycles; "
        + "harmless by brute force: \(harmless), but for what a rolled back change has seen: \(blind); not serializable: \(anomalies)"
    }
  }

  final class Runner {
    let test: TestSQL
    let sessions: [LocalSession]
    private let isSerializable: Bool
    private let watcher: LocalSession
    private var run = 0
    private var nextValue = 1
    var counts = Counts()

    init(_ level: String = "serializable", _ options: TransactionManagerOptions = TransactionManagerOptions()) throws {
      test = try TestSQL(transactions: options)
      isSerializable = level == "serializable"
      let test = self.test
      watcher = LocalSession(test, ["SET default_transaction_isolation = 'read committed'"])
      sessions = (0..<3).map { _ in LocalSession(test, ["SET default_transaction_isolation = '\(level)'"]) }
      _ = ask("CREATE TABLE t (g int, k int, v int, PRIMARY KEY (g, k))")
      _ = ask("CREATE INDEX t_v ON t (g, v)")
      // So that indexes are worth their while.
      _ = ask("INSERT INTO t SELECT -i, i, -i FROM generate_series(1, 2000) AS i")
      _ = ask("ANALYZE t")
    }

    func close() { for session in sessions + [watcher] { session.close() } }

    private func ask(_ sql: String) -> String {
      var conductor = Conductor()
      return conductor.step("w", watcher, sql)[0].answer?.outcome ?? "waits"
    }

    /// `schedule` names whose turn it is; a program of n steps has n + 2: BEGIN (with its first statement's snapshot later)
    /// and COMMIT.
    func play(_ programs: [[SQLStep]], _ schedule: [Int]) {
      run += 1
      counts.runs += 1
      _ = ask("INSERT INTO t VALUES (\(run), 0, -1), (\(run), 1, -2)")
      var conductor = Conductor()
      var next = [Int](repeating: 0, count: programs.count)
      var entries = [[SQLHistory.Entry]](repeating: [], count: programs.count)
      var isOver = [Bool](repeating: false, count: programs.count)
      var committed: [[SQLHistory.Entry]] = []
      // How many had committed when each began, and when its snapshot may have moved last.
      var begun = [Int](repeating: 0, count: programs.count)
      var moved = [Int](repeating: 0, count: programs.count)
      var order: [Int] = []
      func take(_ name: String, _ answer: Answer) {
        let actor = Int(name)!
        if next[actor] == programs[actor].count {
          isOver[actor] = true
          if answer.isError {
            abort(actor, answer)
          } else {
            counts.commits += 1
            committed.append(entries[actor])
            order.append(actor)
          }
          return
        }
        if answer.isError {
          isOver[actor] = true
          abort(actor, answer)
          return
        }
        entries[actor][entries[actor].count - 1].answer = answer.outcome
        if !programs[actor][next[actor]].isRead { moved[actor] = committed.count }
        next[actor] += 1
      }
      func abort(_ actor: Int, _ answer: Answer) {
        precondition(answer.isRetryable, "\(answer) in \(programs) \(schedule)")
        if answer.outcome == "ERROR 40P01" {
          counts.deadlocks += 1
        } else if answer.words[0].contains("concurrent") {
          counts.updates += 1
        } else {
          counts.cycles += 1
          // As if it had committed here. Whose snapshot has moved past a commit comes behind it: only what has an order
          // even if each snapshot has moved as far as it could is harmless for certain.
          let whole = entries[actor].filter { !$0.answer.isEmpty }
          let all = committed + [whole]
          let writes = SQLWrites(whole)
          let now = state()
          let latest = (order + [actor]).map { max(begun[$0], moved[$0]) }
          let isHarmless = SQLHistory(transactions: all, predecessors: latest).isSerializable { state in
            state.indices.allSatisfy { key in
              writes.unknown.contains(key) || state[key] == writes.values[key] ?? now[key]
            }
          }
          if isHarmless && all.contains(where: { SQLWrites($0).hasRolledBack }) {
            counts.blind += 1
          } else if isHarmless {
            counts.harmless += 1
            note("harmless", programs, schedule)
          }
        }
        for item in conductor.step("\(actor)", sessions[actor], "ROLLBACK").dropFirst() {
          if let answer = item.answer { take(item.name, answer) }
        }
        // Something that succeeds: failures in a row would earn the session the right of way.
        _ = conductor.step("\(actor)", sessions[actor], "SELECT 1")
      }
      func turn(_ actor: Int) {
        guard !isOver[actor], !conductor.isPending("\(actor)") else { return }
        let sql: String
        if next[actor] < programs[actor].count {
          let step = programs[actor][next[actor]]
          if entries[actor].isEmpty {
            begun[actor] = committed.count
            // Every other run declares its readers: they may get a safe snapshot.
            let isReader = run % 2 == 0 && programs[actor].allSatisfy(\.isRead)
            _ = conductor.step("\(actor)", sessions[actor], isReader ? "BEGIN READ ONLY" : "BEGIN")
          }
          nextValue += 1
          entries[actor].append(SQLHistory.Entry(step: step, value: nextValue, answer: ""))
          sql = step.sql(run, nextValue)
        } else {
          sql = "COMMIT"
        }
        for item in conductor.step("\(actor)", sessions[actor], sql) {
          if let answer = item.answer { take(item.name, answer) }
        }
      }
      for actor in schedule { turn(actor) }
      while !isOver.allSatisfy({ $0 }) { for actor in programs.indices { turn(actor) } }
      let final = state()
      if !isSerializable {
        if !SQLHistory(transactions: committed).isSnapshotIsolated(final: final) {
          counts.anomalies += 1
          note("not snapshot isolation, at the end \(final)", programs, schedule)
        }
        return
      }
      let predecessors = order.map { begun[$0] }
      if !SQLHistory(transactions: committed, predecessors: predecessors).isSerializable({ $0 == final }) {
        counts.anomalies += 1
        note("not serializable in time, at the end \(final)", programs, schedule)
      }
    }

    /// What is committed.
    private func state() -> [Int?] {
      let rows = ask("SELECT k, v FROM t WHERE g = \(run) ORDER BY k")
      var state = [Int?](repeating: nil, count: 4)
      for row in rows == "no rows" ? [] : rows.split(separator: ", ") {
        let parts = row.split(separator: " | ").compactMap { Int($0) }
        state[parts[0]] = parts[1]
      }
      return state
    }

    private func note(_ what: String, _ programs: [[SQLStep]], _ schedule: [Int]) {
      if counts.examples.count < 3 { counts.examples.append("\(what): \(programs) \(schedule)") }
    }
  }

  private func check(_ runner: Runner, _ what: String) {
    print("SQL interleavings, \(what): \(runner.counts)")
    for example in runner.counts.examples { print("  \(example)") }
    #expect(runner.counts.anomalies == 0, "\(runner.counts.examples)")
    #expect(runner.counts.harmless == 0, "\(runner.counts.examples)")
    runner.close()
    #expect(runner.test.manager.statistics.lockedKeys == 0)
    #expect(runner.test.manager.statistics.remembered == 0)
    #expect(runner.test.manager.statistics.open == 0)
  }

  /// A program: savepoints only in their order.
  private static func program(_ random: inout SeededRandomness, _ length: Int) -> [SQLStep] {
    let plain = SQLStep.allCases.filter { $0 != .savepoint && $0 != .rollback }
    var steps = (0..<length).map { _ in plain[random.below(plain.count)] }
    if length >= 3, random.oneIn(3) {
      let start = random.below(length - 1)
      steps[start] = .savepoint
      steps[start + 1 + random.below(length - 1 - start)] = .rollback
    }
    return steps
  }

  private static func playRandom(_ random: inout SeededRandomness, _ runner: Runner, count: Int) {
    let programs = (0..<count).map { _ in program(&random, 1 + random.below(4)) }
    var schedule = programs.enumerated().flatMap { index, program in [Int](repeating: index, count: program.count + 1) }
    schedule.shuffle(using: &random)
    runner.play(programs, schedule)
  }

  @Test(arguments: ["serializable", "repeatable read"]) func randomPairsAndTriples(_ level: String) throws {
    let runner = try Runner(level)
    var random = SeededRandomness(seed: 31)
    for round in 0..<(Self.part.map { 100_000 / $0 } ?? 400) {
      Self.playRandom(&random, runner, count: round % 3 == 0 ? 3 : 2)
    }
    check(runner, "random pairs and triples of up to four statements at \(level)")
  }

  /// The same where each row goes to the store as it is written.
  @Test(arguments: ["serializable", "repeatable read"]) func stagedPairsAndTriples(_ level: String) throws {
    var options = TransactionManagerOptions()
    (options.stagingSizeBytes, options.claimThreshold) = (0, 1)
    let runner = try Runner(level, options)
    var random = SeededRandomness(seed: 34)
    for round in 0..<(Self.part.map { 10_000 / $0 } ?? 200) {
      // Each staged commit leaves a memtable that waits.
      while try runner.test.engine.work() {}
      Self.playRandom(&random, runner, count: round % 3 == 0 ? 3 : 2)
    }
    check(runner, "staged pairs and triples at \(level)")
  }

  #if MUTANTS
    /// Programs that a mutant is tried with in every order; most are found by random ones.
    static let hints: [CertifierMutant: [[SQLStep]]] = [
      .ignoresIntervals: [[.range14, .insert2], [.range14, .insert3]],
      .forgetsMisses: [[.read2, .insert3], [.read3, .insert2]],
      .forgetsReadsOfSavepoints: [[.savepoint, .read0, .rollback, .update1], [.read1, .update0]],
      .forgetsReadsAtCommit: [[.read0, .update1], [.read1, .update0]],
      .trustsReaders: [[.read0, .update1], [.update0], [.read0, .read1]],
      .prunesPointedAt: [[.read0, .update1], [.update0], [.read1, .read0]],
      .movesOverPoints: [[.read0, .add1], [.update0, .update1]],
      .movesOverIntervals: [[.range02, .add1], [.update0, .update1]],
      .movesInMidStatement: [[.add0], [.add0]],
      // The first reads 0 and is the last to commit; the second changes 0, and is over before the third begins.
      .ignoresTime: [[.read0, .read1], [.update0], [.update1]],
    ]

    /// What the levels promise is kept by the certifier and by the moving of snapshots: broken in one of its ways, either is
    /// found out through SQL, too. Left out are those that SQL cannot tell: with a log that delivers at once nothing is
    /// sequenced and invisible.
    @Test(
      .enabled(if: part != nil),
      arguments: CertifierMutant.allCases.filter {
        ![.none, .ignoresInvisible, .releasesOldSnapshotFirst].contains($0)
      })
    func findsMutants(_ mutant: CertifierMutant) throws {
      var options = TransactionManagerOptions()
      options.mutant = mutant
      let runner = try Runner("serializable", options)
      defer { runner.close() }
      // Each order twice: every other run declares its readers.
      for _ in 0..<2 {
        if let programs = Self.hints[mutant] {
          for schedule in Self.orders(programs.map { $0.count + 1 }) where runner.counts.anomalies == 0 {
            runner.play(programs, schedule)
            runner.play(programs, schedule)
          }
        }
      }
      var random = SeededRandomness(seed: 33)
      for _ in 0..<20_000 where runner.counts.anomalies == 0 { Self.playRandom(&random, runner, count: 3) }
      if runner.counts.anomalies > 0 {
        print("SQL mutant \(mutant): found after \(runner.counts.runs) runs: \(runner.counts.examples[0])")
      } else {
        Issue.record("the mutant \(mutant) was not found")
      }
    }

    /// Every order of `counts[i]` turns of each i.
    private static func orders(_ counts: [Int]) -> [[Int]] {
      if counts.allSatisfy({ $0 == 0 }) { return [[]] }
      return counts.indices.filter { counts[$0] > 0 }.flatMap { index in
        var left = counts
        left[index] -= 1
        return orders(left).map { [index] + $0 }
      }
    }
  #endif

  /// Every interleaving of every pair of programs of two statements (by default of a part of them).
  @Test(arguments: ["serializable", "repeatable read"]) func pairs(_ level: String) throws {
    let runner = try Runner(level)
    let plain = SQLStep.allCases.filter { $0 != .savepoint && $0 != .rollback }
    let programs = plain.flatMap { first in plain.map { [first, $0] } }
    var random = SeededRandomness(seed: 32)
    for first in programs.indices {
      for second in first..<programs.count {
        guard random.oneIn(Self.part.map { $0 * 4 } ?? 2500) else { continue }
        for mask in 0..<64 where mask.nonzeroBitCount == 3 {
          runner.play([programs[first], programs[second]], (0..<6).map { mask >> $0 & 1 })
        }
      }
    }
    check(runner, "pairs of two statements at \(level)")
  }
}
