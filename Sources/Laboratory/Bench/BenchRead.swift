import ArgumentParser
import Foundation
import Histogram
internal import Platform
internal import Synod

/// `synod bench read`: random point reads, by key and by prepared SELECT, over rows that the run loads itself.
struct BenchRead: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "read",
    abstract: "Random point reads: of the key-value layer, and as prepared SELECTs.",
    discussion: """
      Loads the rows on the first run (a table and a key range of its own) and keeps them. A second of reads, which fill the \
      cache, comes before those that are measured.
      """)

  @Option(help: "The database; made if it is not there.")
  var path: String

  @Option(help: "Concurrent clients.")
  var clients = 1

  @Option(help: "Rows to read from.")
  var rows = 1_000_000

  @Option(help: "How long to measure each way.")
  var seconds = 5.0

  @Flag(name: .customLong("sql"), help: "Only the prepared SELECTs.")
  var onlySQL = false

  @Flag(help: "One JSON object instead of text.")
  var json = false

  func validate() throws {
    try checkLoad(clients: clients, seconds: seconds)
    guard (1...100_000_000).contains(rows) else { throw ValidationError("--rows must be 1 to 100000000") }
  }

  private static let keys = NumberedKeys("b")

  func run() throws {
    let database = try openForBench(path)
    defer { try? database.close() }
    try load(database)
    let count = UInt64(rows)
    let keyValue =
      try onlySQL
      ? nil
      : measureWarm { client in
        var random = SeededRandomness(seed: UInt64(client))
        var key = [UInt8](repeating: 0, count: 16)
        return { _ in
          Self.keys.write(random.next() % count, into: &key)
          guard try database.withValue(of: key, { $0.byteCount }) == 100 else {
            throw CommandFailure("a row that was loaded is not there")
          }
          return 0
        }
      }
    let sql = try measureWarm { client in
      var random = SeededRandomness(seed: UInt64(client))
      let session = try database.makeSession()
      let select = try session.prepare("SELECT value FROM synod_bench_read WHERE id = $1")
      return { _ in
        var size = 0
        try select.forEach(.int(Int64(random.next() % count))) { row in size = row.withBytes(0) { $0.byteCount } ?? 0 }
        guard size == 100 else { throw CommandFailure("a row that was loaded is not there") }
        return 0
      }
    }
    try report(keyValue, sql)
  }

  /// A database that was just opened has nothing in its cache.
  private func measureWarm(_ makeOperation: @escaping @Sendable (_ client: Int) throws -> Operation) throws
    -> Measurement
  {
    _ = try measure(clients: clients, seconds: min(seconds, 1), makeOperation: makeOperation)
    return try measure(clients: clients, seconds: seconds, makeOperation: makeOperation)
  }

  private func load(_ database: Database) throws {
    let value = [UInt8](repeating: 0x76, count: 100)
    _ = try Self.keys.load(database, rows: rows, value: value)
    try database.execute("CREATE TABLE IF NOT EXISTS synod_bench_read (id bigint PRIMARY KEY, value text NOT NULL)")
    try fill(database, "synod_bench_read", rows: rows, with: "i, repeat('v', 100)")
  }

  private func report(_ keyValue: Measurement?, _ sql: Measurement) throws {
    if json {
      func object(_ measured: Measurement) -> [String: Any] {
        [
          "reads": measured.operations, "reads_per_second": rounded(measured.perSecond, 1),
          "reads_per_second_per_client": rounded(measured.perSecond / Double(clients), 1),
          "latency_us": latencyObject(measured.latencies),
          "cpu_us_per_read": rounded(measured.processorMicrosecondsPerOperation),
        ]
      }
      var all: [String: Any] = ["clients": clients, "rows": rows, "sql": object(sql)]
      if let keyValue { all["key_value"] = object(keyValue) }
      return try printJSON(all)
    }
    for case (let name, let measured?) in [("key-value", keyValue), ("SQL", sql)] {
      print(
        """
        \(name.padding(toLength: 10, withPad: " ", startingAt: 0)) \(Int(measured.perSecond)) reads a second by \(clients) \
        client\(clients == 1 ? "" : "s"), p50 \(microseconds(measured.latencies.valueAtPercentile(50))) µs, \
        p99 \(microseconds(measured.latencies.valueAtPercentile(99))) µs, \
        \(rounded(measured.processorMicrosecondsPerOperation)) µs of processor each
        """)
    }
  }
}
