import Foundation
import Platform
import SQL
import Simulation
import Testing
import Transactions

/// Definitions that let others write meanwhile. A function in them waits for an advisory lock, so that they stand still where a test wants.
@Suite struct ConcurrentDefinitionTests {
  private final class Stage {
    let test: TestSQL
    let writer: SQLSession
    let definer: LocalSession

    init(stagingSizeBytes: Int = 32 << 20) throws {
      var options = TransactionManagerOptions()
      options.stagingSizeBytes = stagingSizeBytes
      test = try TestSQL(transactions: options)
      writer = test.session()
      definer = LocalSession(test, ["SET my.gate = 'on'"])
      run(
        """
        SET lock_timeout = '2min';
        CREATE FUNCTION gate(n int) RETURNS int IMMUTABLE LANGUAGE plpgsql AS $$ BEGIN
          IF current_setting('my.gate', true) = 'on' THEN PERFORM pg_advisory_xact_lock_shared(1); END IF; RETURN n; END $$;
        CREATE TABLE t (id int PRIMARY KEY, n int);
        INSERT INTO t SELECT i, i FROM generate_series(1, 300) i
        """)
    }
    deinit { definer.close() }

    @discardableResult
    func run(_ sql: String) -> [String] {
      let lines = writer.lines(sql)
      #expect(!lines.contains { $0.hasPrefix("ERROR") }, "\(sql): \(lines)")
      return lines
    }

    func awaitDefiner() { while definer.answer == nil && !definer.isWaiting { sched_yield() } }

    /// Begins a definition, which stops at its first row until `writes` are done.
    func define(_ sql: String, while writes: [String]) {
      run("SELECT pg_advisory_lock(1)")
      definer.submit(sql)
      awaitDefiner()
      #expect(definer.answer == nil)
      for write in writes { run(write) }
      run("SELECT pg_advisory_unlock(1)")
    }

    func outcome() -> String? {
      while definer.answer == nil { usleep(1000) }
      return definer.answer?.outcome
    }

    /// Those of the index that was made last, without its number.
    func entries() throws -> [[UInt8]] {
      let reader = try test.manager.begin(TransactionOptions(isReadOnly: true))
      defer { reader.rollback() }
      let storage = try #require(try CatalogStore.load(reader, CatalogCache()).indexes.map(\.storage).max())
      let cursor = try reader.cursor(KeySpace.range(storage))
      defer { cursor.close() }
      var found: [[UInt8]] = []
      while try cursor.next() { found.append(Array(cursor.key.dropFirst(KeySpace.prefixLength)) + Array(cursor.value)) }
      return found
    }
  }

  /// Changes that keep `n` unique.
  private func changes(_ random: inout SeededRandomness, _ numbers: Range<Int>) -> [String] {
    numbers.map { number in
      let first = Int.random(in: 1...280, using: &random)
      let some = "WHERE id BETWEEN \(first) AND \(first + Int.random(in: 0...20, using: &random))"
      return switch Int.random(in: 0..<5, using: &random) {
      case 0: "DELETE FROM t \(some)"
      case 1: "UPDATE t SET n = NULL \(some)"
      case 2: "UPDATE t SET id = -id - 1000 * \(number) \(some)"
      case 3: "UPDATE t SET n = -n \(some)"
      default: "INSERT INTO t VALUES (\(first), 1000 + \(number)) ON CONFLICT (id) DO UPDATE SET n = excluded.n"
      }
    }
  }

  /// With little memory the entries are staged, and the changed keys are too many to be listed.
  @Test(
    arguments: [
      "UNIQUE INDEX % ON t (gate(n))", "INDEX % ON t (n) WHERE gate(n) > 0",
      "INDEX % ON t USING gin ((ARRAY[gate(n), n / 9]))",
    ],
    [32 << 20, 4096])
  func theEntriesAreThoseOfAPlainBuild(_ index: String, stagingSizeBytes: Int) throws {
    let seed = UInt64.random(in: 0 ... .max)
    var random = SeededRandomness(seed: seed)
    let stage = try Stage(stagingSizeBytes: stagingSizeBytes)
    for (round, definition) in [
      "CREATE " + index.replacing("%", with: "CONCURRENTLY i"), "REINDEX TABLE CONCURRENTLY t",
    ].enumerated() {
      let writes = changes(&random, round * 30..<round * 30 + 30)
      let last = "INSERT INTO t VALUES (\(5000 + round), \(5000 + round))"
      stage.define(definition, while: writes[..<20] + ["BEGIN", last] + writes[20...])
      // What commits while the table is waited for is caught up with under its lock.
      while stage.definer.answer == nil,
        !stage.test.manager.locks().contains(where: { !$0.isGranted && $0.strength == .update })
      { sched_yield() }
      stage.run("COMMIT")
      #expect(stage.outcome() == ["CREATE INDEX", "REINDEX"][round], "seed \(seed)")
      let built = try stage.entries()
      stage.run("REINDEX TABLE t")
      #expect(try built == stage.entries() && !built.isEmpty, "seed \(seed)")
    }
  }

  @Test func itsFunctionsStayAndItsSiblingsGrowWithIt() throws {
    let stage = try Stage()
    let drop =
      "DO $$ BEGIN SET LOCAL lock_timeout = 1; DROP FUNCTION gate; EXCEPTION WHEN lock_not_available THEN END $$"
    stage.define("CREATE INDEX CONCURRENTLY i ON t (gate(id))", while: [drop])
    #expect(stage.outcome() == "CREATE INDEX")
    stage.run("CREATE INDEX j ON t (n)")
    stage.define("REINDEX TABLE CONCURRENTLY t", while: ["UPDATE t SET n = -n WHERE id < 50"])
    #expect(stage.outcome() == "REINDEX")
    let built = try stage.entries()
    stage.run("REINDEX INDEX j")
    #expect(try built == stage.entries())
  }

  @Test func aRewriteIsToldWhomItWaitsFor() throws {
    let stage = try Stage()
    stage.run("CREATE TABLE c (t int REFERENCES t)")
    stage.run("BEGIN; INSERT INTO c VALUES (1)")
    stage.definer.submit("ALTER TABLE t ALTER n TYPE text")
    stage.awaitDefiner()
    #expect(stage.run("SELECT pg_blocking_pids(\(stage.definer.id))").contains("{\(stage.writer.id)}"))
    stage.run("COMMIT")
    #expect(stage.outcome() == "ALTER TABLE")
  }

  @Test func aDuplicateThatComesMeanwhileLeavesNothing() throws {
    let stage = try Stage()
    let definition = "CREATE UNIQUE INDEX CONCURRENTLY i ON t (gate(n))"
    stage.define(definition, while: ["INSERT INTO t VALUES (0, 7)"])
    #expect(stage.outcome() == "ERROR 23505")
    stage.run("DELETE FROM t WHERE id = 0")
    stage.define(definition, while: ["UPDATE t SET n = 301 - n"])
    #expect(stage.outcome() == "CREATE INDEX")
  }

  @Test(arguments: [
    "CREATE INDEX CONCURRENTLY ON t (n)", "DROP INDEX CONCURRENTLY i", "ALTER TABLE t VALIDATE CONSTRAINT c",
  ])
  func anOpenTransactionHoldsUpTheDefinitionAlone(_ definition: String) throws {
    let stage = try Stage()
    stage.run("CREATE INDEX i ON t (n); ALTER TABLE t ADD CONSTRAINT c FOREIGN KEY (n) REFERENCES t NOT VALID")
    let open = stage.test.session()
    _ = open.lines("BEGIN; UPDATE t SET n = 2 WHERE id = 1")
    #expect(stage.test.session().lines("SET lock_timeout = 50; \(definition)").contains { $0.contains("55P03") })
    stage.definer.submit(definition)
    stage.awaitDefiner()
    stage.run("INSERT INTO t VALUES (0, 1)")
    #expect(stage.definer.answer == nil)
    _ = open.lines("COMMIT")
    #expect(stage.outcome().map(definition.hasPrefix) == true)
  }

  @Test func aCheckIsValidatedBesideWritersAndStandsForNotNull() throws {
    let stage = try Stage()
    stage.run(
      "INSERT INTO t VALUES (0); ALTER TABLE t ADD CONSTRAINT c CHECK (n IS NOT NULL AND gate(n) > 0) NOT VALID")
    #expect(stage.writer.lines("ALTER TABLE t ALTER n SET NOT NULL").contains { $0.contains("23502") })
    stage.run("DELETE FROM t WHERE id = 0")
    stage.define("ALTER TABLE t VALIDATE CONSTRAINT c", while: ["UPDATE t SET n = n + 1"])
    #expect(stage.outcome() == "ALTER TABLE")
    stage.run("ALTER TABLE t ALTER n SET NOT NULL; ALTER TABLE t DROP CONSTRAINT c")
    #expect(stage.writer.lines("INSERT INTO t VALUES (0)").contains { $0.contains("23502") })
  }
}
