internal import Synod

/// Keys of 16 bytes in the order of their numbers, in a range that belongs to one benchmark: eight times its letter, and the
/// number.
struct NumberedKeys {
  let letter: UInt8
  init(_ letter: Character) { self.letter = letter.asciiValue ?? 0 }

  func write(_ index: UInt64, into key: inout [UInt8]) {
    unsafe key.withUnsafeMutableBytes { key in
      unsafe key.storeBytes(of: UInt64(letter) &* 0x0101_0101_0101_0101, as: UInt64.self)
      unsafe key.storeBytes(of: index.bigEndian, toByteOffset: 8, as: UInt64.self)
    }
  }

  /// Puts those below `rows` that are not there. What is there is a beginning of the whole, so a load that was ended goes on
  /// where it was.
  /// - Parameter fill: makes a row's value of the last one's: to take memory for each would be measured, too.
  /// - Returns: how many those were.
  func load(
    _ database: Database, rows: Int, isDurable: Bool = true, value: [UInt8],
    fill: (_ index: Int, _ value: inout [UInt8]) -> Void = { _, _ in }
  ) throws -> Int {
    var value = value
    var key = [UInt8](repeating: 0, count: 16)
    var low = 0
    var high = rows
    while low < high {
      let middle = (low + high) / 2
      write(UInt64(middle), into: &key)
      if try database.get(key) != nil { low = middle + 1 } else { high = middle }
    }
    for start in stride(from: low, to: rows, by: 10_000) {
      try database.transaction(isDurable: isDurable) { transaction in
        for index in start..<min(rows, start + 10_000) {
          write(UInt64(index), into: &key)
          fill(index, &value)
          try transaction.put(key, value)
        }
      }
    }
    return rows - low
  }
}

/// Adds to a table whose ids count from 0 what is missing below `rows`.
/// - Parameter values: the columns for the number `i`, in SQL.
func fill(_ database: Database, _ table: String, rows: Int, with values: String) throws {
  let present = try database.query("SELECT max(id) FROM \(table)").first?[0].int ?? -1
  for start in stride(from: Int(present) + 1, to: rows, by: 50_000) {
    try database.execute(
      "INSERT INTO \(table) SELECT \(values) FROM generate_series($1::bigint, $2::bigint) AS i", start,
      min(rows, start + 50_000) - 1)
  }
}
