internal import Synchronization

/// One direction of a line within the process, past the kernel: four system calls less for a question and its answer.
///
/// It serves until it is closed, which whoever meets anything unusual does: more than it holds, a reader that blocks, an end. From
/// then on bytes go by the socket, so what is in here always comes before what is in there.
final class LinePassage: Sendable {
  private struct State {
    var bytes: [UInt8] = []
    /// Nil: it is closed.
    var reader: StreamConnection?
  }
  private let state: Mutex<State>

  init(to reader: StreamConnection) { state = Mutex(State(reader: reader)) }

  func close() { state.withLock { $0.reader = nil } }

  /// False: these bytes, and all that follow, are to go by the socket.
  func put(_ bytes: UnsafeRawBufferPointer) -> Bool {
    let (reader, isFirst) = state.withLock { state in
      if state.bytes.count + bytes.count > LoopThread.scratchBytes { state.reader = nil }
      let isFirst = state.bytes.isEmpty
      if state.reader != nil { unsafe state.bytes.append(contentsOf: bytes) }
      return (state.reader, isFirst)
    }
    if let reader, isFirst { reader.loop.post(.readable(reader)) }
    return reader != nil
  }

  /// Moves what has come into `memory`, which has room for it.
  func take(into memory: UnsafeMutableRawBufferPointer) -> (count: Int, isClosed: Bool) {
    state.withLock { state in
      defer { state.bytes.removeAll(keepingCapacity: state.bytes.count <= 4096) }
      unsafe state.bytes.withUnsafeBytes { unsafe memory.copyMemory(from: $0) }
      return (state.bytes.count, state.reader == nil)
    }
  }
}
