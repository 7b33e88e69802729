internal import Platform
internal import Syntax
internal import Values

// The rows of a cursor, or of a portal that is executed with a row limit: computed as they are asked for.
//
//   DECLARE, Execute(limit)     FETCH, Execute            end of the query        COMMIT of WITH HOLD
//   ─────────────────────────▶ stream, suspended ───────▶ rows that were kept ◀── the rest is computed
//
// A query that writes nothing is suspended between the calls, with a view of the transaction as it was when it began
// (RowStream.swift); one that locks rows only at read committed. Any other is run to its end at once, and its rows are kept.
//
// 1. A cursor that may be read backwards keeps the rows that were read (KeptRows.swift: beyond work_mem in a file); one
//    that goes forward alone, and a portal, keep nothing.
// 2. An error ends the stream: what comes after it is refused.

/// Rows by their place, from 1 on; see the head of the file.
final class CursorRows {
  /// The rows so far, where they can be wanted again.
  private var kept: KeptRows?
  /// How many rows had been passed when it was begun to keep them.
  private var passed = 0
  private var stream: RowStream?
  /// How many rows the query has given.
  private(set) var count: Int
  private var loaded: ValueBuffer

  /// Rows that are all there.
  init(_ rows: KeptRows) {
    kept = rows
    count = rows.count
    loaded = ValueBuffer(rows.width)
  }

  /// - Parameter kept: empty; nil where rows are read once and in order.
  init(_ stream: RowStream, keepingIn kept: KeptRows?) {
    self.stream = stream
    self.kept = kept
    count = 0
    loaded = ValueBuffer(kept?.width ?? 1)
  }

  /// Whether rows before the one that was read last can be read.
  var canGoBack: Bool { kept != nil && passed == 0 }

  /// Whether the query is still under way.
  var isStreaming: Bool { stream != nil }

  var isRunning: Bool { stream?.isRunning == true }

  /// Row `place`, or nil behind the last; valid until the next call. Without kept rows places must grow.
  func row(_ place: Int) throws(SQLError) -> ValueBuffer? {
    precondition(place >= 1)
    if place > count {
      guard try advance(to: place) else { return nil }
      if place == count, let row = stream?.row { return row }
    }
    guard let kept, place > passed else {
      throw SQLError(
        .objectNotInState, "cursor can only scan forward",
        hint: "Declare it with SCROLL option to enable backward scan.")
    }
    try kept.load(place - 1 - passed, into: loaded)
    return loaded
  }

  /// The same, and the row that was read last also where none are kept.
  func row(again place: Int) throws(SQLError) -> ValueBuffer? {
    if let stream, place == count, kept == nil { return stream.row }
    return try row(place)
  }

  /// Computes what is missing up to row `place`; false if there are fewer.
  func advance(to place: Int) throws(SQLError) -> Bool {
    while count < place {
      guard let stream else { return false }
      guard try stream.next() else {
        self.stream = nil
        return false
      }
      count += 1
      unsafe try kept.uncounted?.use { (kept) throws(SQLError) in unsafe try kept.add(stream.row.buffer) }
    }
    return true
  }

  /// Computes the rest, which is kept.
  func complete() throws(SQLError) {
    precondition(kept != nil || stream == nil)
    _ = try advance(to: .max)
  }

  /// Computes the rest, and keeps it in what `makeKept` makes for rows of some width, unless all rows are kept anyway.
  func keepRest(_ makeKept: (Int) -> KeptRows) throws(SQLError) {
    if kept == nil, let stream {
      let rest = makeKept(stream.row.count)
      (kept, passed, loaded) = (rest, count, ValueBuffer(rest.width))
    }
    try complete()
  }

  /// Ends the query where it is, if it is under way.
  func close() {
    guard let stream else { return }
    stream.close()
    self.stream = nil
    wasCutOff = true
  }
  /// They came of a statement that changes rows. A loop over them ends in the transaction in which it began.
  var isOfModification = false
  /// The query ended before its last row.
  private(set) var wasCutOff = false
}
