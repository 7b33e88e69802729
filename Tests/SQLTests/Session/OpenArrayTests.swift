import Platform
import SQL
import Testing

/// An array in a variable is changed in place, made anew or taken apart, by what was done to it before. A list is the model.
@Suite struct OpenArrayTests {
  @Test(arguments: ["text", "numeric", "bigint"], 1...4 as ClosedRange<UInt64>)
  func changesGiveWhatTheModelHas(type: String, seed: UInt64) throws {
    var random = SeededRandomness(seed: seed)
    var (model, lower): ([Int?], Int) = (Array(1...300), 1)
    var (steps, expected): ([String], [String]) = ([], [])
    func element(_ place: Int) -> Int? { model.indices.contains(place - lower) ? model[place - lower] : nil }
    func text(_ number: Int?) -> String { number.map(String.init) ?? "NULL" }
    for turn in 1...400 {
      let (place, other) = (lower - 9 + random.below(model.count + 18), lower + random.below(model.count + 2))
      var value: Int? = random.below(8) == 0 ? nil : 1 << random.below(50)
      var written = "\(text(value))::\(type)"
      if random.below(4) == 0 { (value, written) = (element(other), "a[\(other)]") }
      // A volatile function keeps the step out of the program.
      if random.below(3) == 0 { written = "itself(\(written))" }
      switch random.below(6) {
      case 0:
        steps.append("a := a || \(written);")
        model.append(value)
      case 1:
        steps.append("a := \(written) || a;")
        model.insert(value, at: 0)
      default:
        steps.append("a[\(place)] := \(written);")
        model.insert(contentsOf: repeatElement(nil, count: max(0, lower - place)), at: 0)
        lower = min(lower, place)
        model += repeatElement(nil, count: max(0, place - lower + 1 - model.count))
        model[place - lower] = value
      }
      guard turn == 400 || random.below(50) == 0 else { continue }
      let whole = random.below(2) == 0 ? "a" : "(SELECT a)"
      steps.append(
        "RETURN NEXT array_lower(a, 1) || ' ' || cardinality(a) || ' ' || array_to_string(\(whole), ',', 'NULL');")
      expected.append("\(lower) \(model.count) " + model.map(text).joined(separator: ","))
    }
    let sql = try TestSQL()
    let session = sql.session()
    _ = session.lines(
      """
      CREATE FUNCTION itself(x anyelement) RETURNS anyelement LANGUAGE plpgsql AS 'BEGIN RETURN x; END';
      CREATE FUNCTION f() RETURNS SETOF text LANGUAGE plpgsql AS $$
      DECLARE a \(type)[] := ARRAY(SELECT generate_series(1, 300));
      BEGIN \(steps.joined(separator: "\n")) END $$
      """)
    for _ in 1...2 { #expect(session.lines("SELECT f()") == ["f"] + expected, "seed \(seed)") }
  }
}
