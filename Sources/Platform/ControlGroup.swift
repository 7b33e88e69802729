internal import Glibc

/// What the kernel allows a process, as in a container: its control group and those above it, in either version.
enum ControlGroup {
  /// The folders that may have files of a controller.
  static func folders(of controller: String) -> [String] {
    var folders = ["/sys/fs/cgroup", "/sys/fs/cgroup/\(controller)"]
    // One line for each hierarchy: number:controllers:path. Version 2 has number 0.
    for line in text("/proc/self/cgroup").split(separator: "\n") {
      let parts = line.split(separator: ":", maxSplits: 2, omittingEmptySubsequences: false)
      guard parts.count == 3 else { continue }
      let isNew = parts[0] == "0"
      guard isNew || parts[1].split(separator: ",").contains(controller[...]) else { continue }
      var path = parts[2]
      while path.count > 1 {
        folders.append(isNew ? "/sys/fs/cgroup\(path)" : "/sys/fs/cgroup/\(controller)\(path)")
        path = path[..<(path.lastIndex(of: "/") ?? path.startIndex)]
      }
    }
    return folders
  }

  /// A small file's text; empty where there is none.
  static func text(_ path: String) -> String {
    let descriptor = unsafe open(path, O_RDONLY | O_CLOEXEC)
    guard descriptor >= 0 else { return "" }
    defer { close(descriptor) }
    var bytes = [UInt8](repeating: 0, count: 8192)
    let count = unsafe read(descriptor, &bytes, bytes.count)
    return String(decoding: bytes.prefix(max(0, count)), as: UTF8.self)
  }
}
