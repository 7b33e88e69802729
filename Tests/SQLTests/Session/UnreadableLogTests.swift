import SQL
import Testing

@Suite struct UnreadableLogTests {
  /// `InstantLog` fails whoever reads it back. A follower that is told 72000 would make a new copy of everything.
  @Test func changesThatAreKeptAreNotCalledGone() throws {
    let sql = try TestSQL()
    let session = sql.session()
    _ = session.lines("CREATE TABLE t (id int PRIMARY KEY)")
    _ = session.lines("SELECT pg_create_logical_replication_slot('s', 'test_decoding')")
    _ = session.lines("INSERT INTO t VALUES (1)")
    let said = session.lines("SELECT data FROM pg_logical_slot_peek_changes('s', NULL, NULL)").joined()
    #expect(said.contains("58030") && said.contains("cannot be read back"), "\(said)")
  }
}
