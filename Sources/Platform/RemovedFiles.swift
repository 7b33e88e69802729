internal import CSynod
internal import Glibc
internal import Synchronization

// Giving back the space of large files, piece by piece.
//
// To free a file takes time by its size. Where the file system tells the device (`discard`), that does nothing else for most of a
// millisecond for each MiB, and commits wait. So a file loses its name at once, but stays open while a thread cuts it shorter.
//
// 1. Only a file is cut that has no name any more and that nobody else has open: backups link tables, and read them.
// 2. Only while the disk has plenty of room: who makes room on a full one counts on it.
// 3. Any other is closed, which is all that removing it would have done.

/// The files that were removed and still take space. Any thread.
package final class RemovedFiles: Sendable {
  package static let shared = RemovedFiles()

  private static let stepSizeBytes: UInt64 = 512 << 10
  private static let longestRestNanoseconds: UInt64 = 20_000_000
  private static let mostFiles = 64
  private static let mostSizeBytes: UInt64 = 1 << 30
  /// Of the free space, so much is not counted, and of the rest a sixteenth may wait.
  private static let scarceSizeBytes: UInt64 = 1 << 30

  private struct State {
    /// Oldest first.
    var files: [(file: LinuxFile, sizeBytes: UInt64)] = []
    var hasThread = false
    var sizeBytes: UInt64 { files.reduce(0) { $0 + $1.sizeBytes } }
  }

  private let state = Mutex(State())
  /// Held while a file is cut or closed. Who adds one does not wait for that.
  private let cutting = Mutex(())
  private let usesThread: Bool
  /// A forked child has no such thread, and may have the locks as that held them.
  private let process = getpid()

  /// - Parameter usesThread: false: files are cut only by `step`.
  package init(usesThread: Bool = true) { self.usesThread = usesThread }

  /// What is yet to be given back.
  package var sizeBytes: UInt64 { state.withLock { $0.sizeBytes } }

  /// Removes a file or an empty directory.
  package func remove(_ path: String) throws(DiskError) {
    let file = process == getpid() ? Self.openIfLarge(path) : nil
    guard unsafe Glibc.remove(path) == 0 else { throw DiskError(errno: errno, operation: "remove", path: path) }
    if let file { add(file) }
  }

  private static func openIfLarge(_ path: String) -> LinuxFile? {
    var status = stat()
    guard unsafe lstat(path, &status) == 0, status.st_mode & S_IFMT == S_IFREG, status.st_size > 2 * stepSizeBytes
    else { return nil }
    let descriptor = unsafe synod_open_file(path, O_WRONLY | O_CLOEXEC | O_NOFOLLOW | O_NONBLOCK, 0)
    return descriptor >= 0 ? LinuxFile(descriptor, path: path, isDirect: false) : nil
  }

  private func add(_ file: LinuxFile) {
    var (status, system) = (stat(), statvfs())
    guard unsafe fstat(file.number, &status) == 0, status.st_nlink == 0, unsafe fstatvfs(file.number, &system) == 0,
      synod_is_only_opener(file.number) != 0
    else { return }
    let free = UInt64(system.f_bavail) * UInt64(system.f_frsize)
    let room = min(Self.mostSizeBytes, (free - min(free, Self.scarceSizeBytes)) / 16)
    let size = UInt64(max(0, status.st_size))
    state.withLock { state in
      guard state.files.count < Self.mostFiles, state.sizeBytes + size <= room else { return }
      if usesThread && !state.hasThread {
        state.hasThread = startThread("remove") { self.run() }
        guard state.hasThread else { return }
      }
      state.files.append((file, size))
    }
  }

  /// Rests three times as long as each step took, so that a commit mostly finds the device free.
  private func run() {
    let word = FutexWord()
    while true {
      let start = LinuxClock().bootNanoseconds
      guard step() else { return }
      let rest = min(3 * (LinuxClock().bootNanoseconds - start), Self.longestRestNanoseconds)
      word.wait(while: word.load(), timeoutNanoseconds: max(1, rest))
    }
  }

  /// Cuts a piece off the oldest file; false when there is none.
  package func step() -> Bool {
    cutting.withLock { _ in
      let next: (file: LinuxFile, sizeBytes: UInt64)? = state.withLock { state in
        guard let size = state.files.first?.sizeBytes else {
          state.hasThread = false
          return nil
        }
        guard size > Self.stepSizeBytes else { return (state.files.removeFirst().file, 0) }
        // At a page's boundary, or the rest of the last page would be written.
        state.files[0].sizeBytes = (size - 1) / Self.stepSizeBytes * Self.stepSizeBytes
        return state.files[0]
      }
      guard let next else { return false }
      // What cannot be cut goes when it is closed.
      if next.sizeBytes > 0 { try? next.file.truncate(to: next.sizeBytes) } else { next.file.close() }
      return true
    }
  }

  /// Gives back all at once.
  package func finish() {
    guard process == getpid() else { return }
    cutting.withLock { _ in
      let files = state.withLock { state in
        defer { state.files = [] }
        return state.files
      }
      for (file, _) in files { file.close() }
    }
  }
}
