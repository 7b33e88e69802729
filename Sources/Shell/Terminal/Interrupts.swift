internal import Dispatch
internal import Glibc
internal import Platform
internal import Synchronization

/// Ctrl-C while a statement runs: cancels the statement instead of ending the shell.
enum Interrupts {
  /// What an interrupt does at present.
  private static let action = Hook<@Sendable () -> Void>()
  /// Keeps the signal's source alive.
  ///
  /// `@unchecked Sendable`: the source is made once, activated, and never touched again.
  private final class Source: @unchecked Sendable {
    let source: any DispatchSourceSignal
    init(_ source: any DispatchSourceSignal) { self.source = source }
  }

  private static let source: Source = {
    signal(SIGINT, SIG_IGN)
    let source = DispatchSource.makeSignalSource(signal: SIGINT, queue: DispatchQueue.global(qos: .userInitiated))
    source.setEventHandler {
      guard let run = action.function else {
        // Nothing runs: the signal means what it means to any program.
        signal(SIGINT, SIG_DFL)
        raise(SIGINT)
        return
      }
      run()
    }
    source.activate()
    return Source(source)
  }()

  /// An interrupt being watched for.
  struct Watch {
    func end() { Interrupts.action.set(nil) }
  }

  /// Runs `body` on each interrupt until the watch ends.
  static func watch(_ body: @escaping () -> Void) -> Watch {
    _ = source
    // The body only cancels, which is made to be called from any thread.
    nonisolated(unsafe) let body = body
    action.set { unsafe body() }
    return Watch()
  }
}

/// Set by an interrupt, waited for by the shell.
final class InterruptFlag: Sendable {
  private let flag = Atomic(false)
  private let pipe: (read: Int32, write: Int32)

  init() {
    var ends: [Int32] = [-1, -1]
    precondition(unsafe Glibc.pipe(&ends) == 0)
    for end in ends { _ = fcntl(end, F_SETFD, FD_CLOEXEC) }
    pipe = (ends[0], ends[1])
  }

  deinit {
    close(pipe.read)
    close(pipe.write)
  }

  var isSet: Bool { flag.load(ordering: .acquiring) }

  func set() {
    flag.store(true, ordering: .releasing)
    var byte: UInt8 = 1
    _ = unsafe write(pipe.write, &byte, 1)
  }

  /// Waits for so long, or until the flag is set.
  func wait(_ seconds: Double) {
    var entry = pollfd(fd: pipe.read, events: Int16(POLLIN), revents: 0)
    _ = unsafe poll(&entry, 1, Int32(seconds * 1000))
  }
}
