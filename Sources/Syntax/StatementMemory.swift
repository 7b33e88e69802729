internal import Platform

/// What a statement may take of the process' memory (Platform/ProcessMemory.swift has the rules).
///
/// What a statement holds is what its thread has taken since it began. Rows that can lie in a file are also held to work_mem.
@usableFromInline package enum StatementMemory {
  /// Values below this are not looked at one by one: many of them are seen between rows.
  @inlinable package static var largeSizeBytes: Int { 1 << 20 }

  /// Asked before a value of so many bytes is made; nothing is asked of small ones. There has to be room for it twice: it is
  /// copied at least once on its way to the client or into a table.
  @inlinable @inline(__always)
  package static func require(_ bytes: Int) throws(SQLError) {
    if bytes >= largeSizeBytes { try requireLarge(bytes) }
  }

  @inline(never) @usableFromInline
  static func requireLarge(_ bytes: Int) throws(SQLError) {
    guard !ProcessMemory.hasRoom(for: 2 * bytes) else { return }
    throw refusal(detail: "It asked for a value of \(bytes >> 20) MiB.")
  }

  /// Asked between rows, where the process is over its bound: throws if this statement is the one to end.
  @inline(never)
  package static func giveWay(since start: Int) throws(SQLError) {
    let held = ProcessMemory.takenByThread - start
    guard ProcessMemory.isTooMuch(held) else { return }
    throw refusal(detail: "It holds \(held >> 20) MiB.")
  }

  /// Asked before something is made that stays with the session.
  package static func requireRoom(for what: String) throws(SQLError) {
    guard ProcessMemory.isOver else { return }
    throw refusal(detail: "There is no room for \(what).")
  }

  static func refusal(detail: String) -> SQLError {
    SQLError(
      .outOfMemory, "out of memory: statements together may take \(ProcessMemory.limit >> 20) MiB", detail: detail,
      hint: "Read or aggregate fewer rows at a time, or start the server with more: --memory.")
  }
}
