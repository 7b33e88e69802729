import Foundation
import SQL
import Testing
import Transactions

/// A foreign key's action waits for a row that somebody else changes.
@Suite struct ForgottenMoveTests {
  /// Deletes the parent 1 behind `change`, and returns the answer to `question` then.
  private func act(
    _ action: String, setup: String = "", behind change: String, isRestored: Bool = false, _ question: String
  ) throws -> String? {
    let test = try TestSQL()
    let (changer, deleter) = (test.session(), LocalSession(test, []))
    defer { deleter.close() }
    var said = changer.lines(
      """
      CREATE TABLE p (id int PRIMARY KEY); CREATE TABLE c (id text PRIMARY KEY, p int REFERENCES p ON DELETE \(action));
      INSERT INTO p VALUES (1), (2); INSERT INTO c VALUES ('a', 1), ('b', 1); \(setup)
      """)
    said += changer.lines("BEGIN; \(change)")
    if isRestored {
      said += changer.lines("PREPARE TRANSACTION 'x'")
      try test.manager.restorePrepared()
    }
    deleter.submit("DELETE FROM p WHERE id = 1")
    while deleter.answer == nil && !deleter.isWaiting { sched_yield() }
    said += changer.lines(isRestored ? "COMMIT PREPARED 'x'" : "COMMIT")
    while deleter.answer == nil { sched_yield() }
    #expect(deleter.answer?.outcome == "DELETE 1" && !said.contains { $0.hasPrefix("ERROR") }, "\(said)")
    return changer.lines(question).last
  }

  @Test(arguments: ["CASCADE", "SET NULL"]) func theMoveWasPreparedBeforeARestart(_ action: String) throws {
    #expect(try act(action, behind: "UPDATE c SET id = id || 'x'", isRestored: true, "SELECT count(p) FROM c") == "0")
  }

  @Test func theMovesAreTooMany() throws {
    let setup = "INSERT INTO c SELECT g || repeat(repeat('k', 50), 50) FROM generate_series(1, 3300) g"
    #expect(try act("CASCADE", setup: setup, behind: "UPDATE c SET id = 'x' || id", "SELECT count(p) FROM c") == "0")
  }

  @Test func withoutAMoveTriggersFireOnce() throws {
    let setup = """
      CREATE TABLE fired (); CREATE FUNCTION f() RETURNS trigger LANGUAGE plpgsql AS $$ BEGIN INSERT INTO fired DEFAULT VALUES; RETURN NULL; END $$;
      CREATE TRIGGER f BEFORE DELETE ON c FOR EACH ROW EXECUTE FUNCTION f()
      """
    #expect(
      try act("CASCADE", setup: setup, behind: "UPDATE c SET p = 2 WHERE id = 'a'", "SELECT count(*) FROM fired") == "1"
    )
  }
}
