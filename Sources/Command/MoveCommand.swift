import ArgumentParser
import Foundation
internal import Laboratory
internal import Shell
internal import Subscriptions
internal import Synod

/// `synod move SOURCE TARGET`.
struct MoveCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "move", abstract: "Move a PostgreSQL database here, while it is in use.",
    discussion: """
      Says first what cannot be brought. Then makes the tables, copies their rows and follows what changes; applications go \
      on with the old database. With --switch it lets the old database only read, brings the rest, and is done: from then on \
      applications use the new one.

        synod move postgres://postgres@old/shop shop.db --check
        synod move postgres://postgres@old/shop postgres://synod@new:7432/synod
        synod move postgres://postgres@old/shop postgres://synod@new:7432/synod --switch

      It can be stopped at any time: the same command goes on where it was. A server as the target goes on by itself, and \
      connects to the old one under the address that is given here.
      """)

  @Argument(help: "The old database's URL, as a role that owns its tables and has REPLICATION.") var source: String
  @Argument(help: "The new database: a directory, or a server's URL; as a superuser.") var target: String
  @Flag(help: "Only say what cannot be brought.") var check = false
  @Flag(help: "Go on without definitions that are not taken here.") var leaveOut = false
  @Flag(name: .customLong("switch"), help: "Finish: the old database only reads from then on.") var switches = false

  private static let pauseMicroseconds: UInt32 = 250_000

  func run() throws {
    guard ConnectionSettings.isURL(source) else {
      throw ValidationError("the source is a server's URL: postgres://user@host/database")
    }
    try reportingDatabaseErrors {
      let settings = try ConnectionSettings(url: source, defaultPort: 5432) { name in
        ProcessInfo.processInfo.environment[name]
      }
      if check { return try self.check(settings) }
      let connection = try openConnection(to: target, createsIfMissing: true)
      defer { try? connection.close() }
      // A directory has no server that follows.
      let service = try (connection as? LocalConnection).map { local in
        SubscriptionService(try local.database.sqlDatabase()) { say($0) }
      }
      service?.start()
      defer { service?.stop() }
      let move = try Move(from: settings, to: connection)
      defer { move.close() }
      if try move.hasBegun() {
        say("going on with what has begun")
      } else {
        let plan = try MovePlan(move.source)
        try show(plan)
        say("waiting for the transactions that are open or prepared there")
        try move.begin(plan)
        say("\(plan.tables.count) tables are made; their rows are copied")
      }
      try follow(move, isServed: service == nil)
    }
  }

  private func check(_ settings: ConnectionSettings) throws {
    let source = try RemoteConnection(settings, reconnects: false) { askPassword(for: $0) }
    defer { try? source.close() }
    try show(try MovePlan(source))
  }

  // MARK: What is said

  private func say(_ line: String) { FileHandle.standardError.write(Data((line + "\n").utf8)) }

  /// Says what stays behind; ends the command where that was not agreed to.
  private func show(_ plan: MovePlan) throws {
    say("\(plan.tables.count) tables, \(plan.sizeBytes >> 20) MB, can be brought with their rows")
    for refusal in plan.refusals {
      let statement = refusal.statement.split(whereSeparator: \.isNewline).joined(separator: " ")
      say("not taken: \(statement.prefix(120))\n  \(refusal.error.message)")
      if let hint = refusal.error.hint { say("  \(hint)") }
    }
    for note in plan.notes { say("not brought: \(note)") }
    if !plan.roles.isEmpty {
      say("named by policies, and so needed in the new database: \(plan.roles.joined(separator: ", "))")
    }
    for slot in plan.otherMoves {
      say("a move has begun, and keeps the old side's log. Only if it was given up, run there:")
      say("  SELECT pg_drop_replication_slot('\(slot)'); DROP PUBLICATION \(slot)")
    }
    if !plan.keyless.isEmpty {
      let names = plan.keyless.joined(separator: ", ")
      say("without a key that changes can name, and so set to REPLICA IDENTITY FULL on the old side: \(names)")
    }
    guard plan.obstacles.isEmpty else { throw CommandFailure(plan.obstacles.joined(separator: "\n")) }
    let missed = plan.refusals.count(where: \.matters)
    guard missed == 0 || leaveOut || check else {
      throw CommandFailure(
        "definitions that are not taken here: \(missed). --leave-out goes on without them, and their rows")
    }
  }

  private func text(_ progress: Move.Progress) -> String {
    if let error = progress.error { return "\(progress.state), after an error: \(error)" }
    if progress.copiedTables < progress.tables {
      let table = progress.table.map { ", \($0): \(progress.copiedRows) rows" } ?? ""
      return "copied \(progress.copiedTables) of \(progress.tables) tables\(table)"
    }
    guard let lag = progress.lagBytes else { return progress.state }
    return "following, \(lag >> 10) kB of the old side's log behind"
  }

  // MARK: Following

  private func follow(_ move: Move, isServed: Bool) throws {
    var last = ""
    func show(_ progress: Move.Progress) {
      let line = text(progress)
      if line != last { say(line) }
      last = line
      usleep(Self.pauseMicroseconds)
    }
    var hasCaughtUp = false
    while true {
      let progress = try move.progress()
      show(progress)
      guard progress.hasCaughtUp else { continue }
      if switches { break }
      if isServed {
        return say("the new server follows by itself; the same command with --switch finishes")
      }
      if !hasCaughtUp { say("follows until it is stopped; the same command with --switch finishes") }
      hasCaughtUp = true
    }
    if try move.freeze() {
      say(
        "the old database only reads from now on: ALTER DATABASE … RESET default_transaction_read_only opens it again")
      try move.endClients()
    } else {
      say("what is written to the old database from now on is not brought")
    }
    try move.catchUp(show)
    for failure in try move.complete() { say("not done: \(failure)") }
    try move.finish()
    say("moved: the tables that were brought have everything that was committed there")
  }
}
