import SQL
import Testing

/// What is nested too deeply is an error.
@Suite struct DeepValueTests {
  private func answer(_ text: String) throws -> String {
    let test = try TestSQL()
    return test.session().lines(text).joined(separator: "\n")
  }

  @Test func aPathMayMeetTheEndOfTheStack() throws {
    let told = try answer(
      """
      CREATE FUNCTION down(path jsonpath) RETURNS bool LANGUAGE plpgsql AS $$ BEGIN
        RETURN down(path);
      EXCEPTION WHEN statement_too_complex THEN RETURN '[0]'::jsonb @? path; END $$;
      SELECT down(('$' || repeat('[0]', 1990))::jsonpath)
      """)
    #expect(told.hasSuffix("down\nt") || told.contains("stack depth limit"), "\(told.prefix(200))")
  }

  @Test(arguments: ["$[", "$[0 to ", "(", "-", "!(", "exists(", "$?(", "$[-("]) func aPathIsNotReadWithoutEnd(
    _ opening: String
  ) throws {
    #expect(try answer("SELECT repeat('\(opening)', 100000)::jsonpath").contains("54001"))
  }

  @Test func anArrayOfItemsIsALevel() throws {
    func wrapped(_ levels: Int) throws -> String {
      try answer(
        "SELECT length(jsonb_path_query_array((repeat('[', \(levels)) || repeat(']', \(levels)))::jsonb, '$')::text)")
    }
    #expect(try wrapped(999).hasSuffix("2000"))
    #expect(try wrapped(1000).contains("54001"))
  }
}
