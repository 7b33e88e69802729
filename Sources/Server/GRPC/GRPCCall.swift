package import Platform
internal import Synchronization

/// What gRPC's clients can call.
package protocol GRPCService: Sendable {
  /// Serves a call up to its status. The task is cancelled when the client has gone or its time is over.
  func answer(_ call: GRPCCall) async -> GRPCStatus
  /// Where its clients' connections are best served; nil: anywhere.
  var loops: EventLoopGroup? { get }
}

/// A call: its head, what the client says, and what it is told. Any thread.
package final class GRPCCall: Sendable {
  private struct Input {
    var frames = GRPCFrames()
    /// Nothing more will come.
    var isOver = false
    var waiter: CheckedContinuation<Void, Never>?
    /// Who brings the bytes rests until there is no message left.
    var isHeldBack = false
  }

  /// The path is `/SERVICE/METHOD`.
  package let request: HTTPRequest
  /// What was given to `send`.
  package let output = HTTPStream()
  private let input = Mutex(Input())
  private let goOn: @Sendable () -> Void

  /// - Parameter goOn: called when more can be taken in after `receive` has wanted no more.
  package init(_ request: HTTPRequest, goOn: @escaping @Sendable () -> Void) {
    self.request = request
    self.goOn = goOn
  }

  /// Refuses longer messages, before they are whole.
  func limitMessages(to sizeBytes: Int) { input.withLock { $0.frames.greatestMessageSizeBytes = sizeBytes } }

  /// The client's next message; nil: it says no more, or has gone. One caller at a time.
  package func next() async throws(GRPCStatus) -> [UInt8]? {
    while true {
      let (result, isOver, isWhole, wasHeldBack) = input.withLock { input in
        let result = Result { () throws(GRPCStatus) in try input.frames.next() }
        let wasHeldBack = input.isHeldBack && !input.frames.hasNext && !input.isOver
        if wasHeldBack { input.isHeldBack = false }
        return (result, input.isOver, input.frames.isEmpty, wasHeldBack)
      }
      if wasHeldBack { goOn() }
      if let message = try result.get() { return message }
      if isOver {
        guard isWhole else { throw .internal("the last message has no end") }
        return nil
      }
      await withCheckedContinuation { continuation in
        let isThere = input.withLock { input in
          if !input.isOver, !input.frames.hasNext {
            input.waiter = continuation
            return false
          }
          return true
        }
        if isThere { continuation.resume() }
      }
    }
  }

  /// Tells the client a message, and returns when it may be told more.
  package func send(_ message: [UInt8]) async {
    output.send { GRPCFrames.append(message, to: &$0) }
    await output.ease()
  }

  /// Returns when the client has gone.
  package func departure() async {
    await withCheckedContinuation { continuation in output.whenGone { continuation.resume() } }
  }

  // MARK: The socket's side

  /// Returns whether more is wanted: not while messages wait that the service has not taken.
  func receive(_ bytes: some Collection<UInt8>) -> Bool {
    var wantsMore = true
    change { input in
      input.frames.append(bytes)
      input.isHeldBack = input.frames.hasNext
      wantsMore = !input.isHeldBack
    }
    return wantsMore
  }

  /// The client says no more.
  package func end() { change { $0.isOver = true } }

  /// The client has gone, or has its answer.
  func gone() {
    change { ($0.isOver, $0.frames, $0.isHeldBack) = (true, GRPCFrames(), false) }
    output.gone()
  }

  private func change(_ body: (inout Input) -> Void) {
    let waiter = input.withLock { input in
      body(&input)
      guard input.isOver || input.frames.hasNext else { return nil as CheckedContinuation<Void, Never>? }
      defer { input.waiter = nil }
      return input.waiter
    }
    waiter?.resume()
  }
}

extension HTTPRequest {
  /// How long a caller waits: `grpc-timeout`, up to 8 digits and a unit.
  var timeoutNanoseconds: Int64? {
    guard let text = fields["grpc-timeout"], let unit = text.last, let count = Int64(text.dropLast()),
      (0...99_999_999).contains(count)
    else { return nil }
    let units: [Character: Int64] = [
      "H": 3600_000_000_000, "M": 60_000_000_000, "S": 1_000_000_000, "m": 1_000_000, "u": 1_000, "n": 1,
    ]
    return units[unit].map { count.multipliedReportingOverflow(by: $0) }.map { $0.overflow ? .max : $0.partialValue }
  }
}
