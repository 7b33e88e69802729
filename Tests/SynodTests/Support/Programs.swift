import Foundation
import Testing

/// Programs outside this package, compiled against the library as it was built for the tests: debug or release.
enum Programs {
  static let root: URL = URL(fileURLWithPath: #filePath).deletingLastPathComponent().deletingLastPathComponent()
    .deletingLastPathComponent().deletingLastPathComponent()
  /// Where the test bundle lies, and what it was built from.
  private static let build: URL = URL(fileURLWithPath: CommandLine.arguments[0]).resolvingSymlinksInPath()
    .deletingLastPathComponent()

  /// What `Synod` is linked from: itself, and what it imports.
  private static let modules = [
    "CSynod", "Encoding", "Paxos", "Platform", "Log", "Commits", "Replication", "Storage", "Transactions", "Syntax",
    "Values",
    "SQL",
    "Synod", "HashTreeCollections", "OrderedCollections", "InternalCollectionsUtilities", "ContainersPreview",
  ]

  struct Outcome {
    var status: Int32
    var output: String
    var errors: String
  }

  static func run(_ executable: URL, _ arguments: [String]) async throws -> Outcome {
    let folder = URL(fileURLWithPath: NSTemporaryDirectory()).appendingPathComponent(
      "synod-output-\(UUID().uuidString)")
    try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(at: folder) }
    // Files take any amount without a reader.
    func file(_ name: String) throws -> (url: URL, handle: FileHandle) {
      let url = folder.appendingPathComponent(name)
      try Data().write(to: url)
      return (url, try FileHandle(forWritingTo: url))
    }
    let (output, errors) = (try file("output"), try file("errors"))
    let process = Process()
    process.executableURL = executable
    process.arguments = arguments
    process.standardOutput = output.handle
    process.standardError = errors.handle
    // Tests that run beside need the threads.
    try await withCheckedThrowingContinuation { (continuation: CheckedContinuation<Void, any Error>) in
      process.terminationHandler = { _ in continuation.resume() }
      do { try process.run() } catch { continuation.resume(throwing: error) }
    }
    return Outcome(
      status: process.terminationStatus, output: try String(contentsOf: output.url, encoding: .utf8),
      errors: try String(contentsOf: errors.url, encoding: .utf8))
  }

  /// Beside the `swift` that runs the tests.
  private static let compiler: URL? = {
    for folder in (ProcessInfo.processInfo.environment["PATH"] ?? "").split(separator: ":") {
      let swift = URL(fileURLWithPath: "\(folder)/swift").resolvingSymlinksInPath()
      let compiler = swift.deletingLastPathComponent().appendingPathComponent("swiftc")
      if FileManager.default.isExecutableFile(atPath: compiler.path) { return compiler }
    }
    return nil
  }()

  private static func compile(_ source: URL, _ options: [String]) async throws -> Outcome {
    var arguments = options + [source.path, "-I", build.appendingPathComponent("Modules").path]
    arguments += ["-module-cache-path", build.appendingPathComponent("ModuleCache").path]
    let maps = [build.appendingPathComponent("CSynod.build")]
    for folder in maps + ["CLZ4", "COpenSSL"].map({ root.appendingPathComponent("Sources/\($0)") }) {
      arguments += ["-Xcc", "-fmodule-map-file=\(folder.path)/module.modulemap"]
    }
    return try await run(try #require(compiler, "there is no swiftc beside the swift in PATH"), arguments)
  }

  /// What the compiler says of a program, without making one.
  static func check(_ text: String, mode: Int = 6) async throws -> Outcome {
    let file = URL(fileURLWithPath: NSTemporaryDirectory()).appendingPathComponent("synod-\(UUID().uuidString).swift")
    try text.write(to: file, atomically: true, encoding: .utf8)
    defer { try? FileManager.default.removeItem(at: file) }
    return try await compile(file, ["-typecheck", "-swift-version", "\(mode)"])
  }

  /// Compiles a program and runs it with a directory of its own as its argument.
  static func compileAndRun(_ source: URL) async throws -> Outcome {
    let folder = URL(fileURLWithPath: NSTemporaryDirectory()).appendingPathComponent(
      "synod-program-\(UUID().uuidString)")
    try FileManager.default.createDirectory(at: folder, withIntermediateDirectories: true)
    defer { try? FileManager.default.removeItem(at: folder) }
    let program = folder.appendingPathComponent("program")
    // The compiler lists the libraries to link in a file of this name beside the first object: those that run at once need one each.
    let name = "Program" + source.pathComponents.suffix(2).joined().filter { $0.isLetter || $0.isNumber }
    var options = ["-swift-version", "6", "-module-name", name, "-o", program.path]
    for module in modules {
      let objects = FileManager.default.enumerator(
        at: build.appendingPathComponent("\(module).build"), includingPropertiesForKeys: nil)
      // A build folder keeps the objects of sources that are gone.
      let sources = FileManager.default.enumerator(atPath: root.appendingPathComponent("Sources/\(module)").path)
      let names = Set((sources?.compactMap { $0 as? String } ?? []).map { ($0 as NSString).lastPathComponent + ".o" })
      options += (objects?.compactMap { $0 as? URL } ?? []).filter {
        $0.pathExtension == "o" && (names.isEmpty || names.contains($0.lastPathComponent))
      }.map(\.path)
    }
    let compiled = try await compile(source, options)
    guard compiled.status == 0 else { return compiled }
    return try await run(program, [folder.appendingPathComponent("my.db").path])
  }
}

/// A database's directory, which goes when the test is over.
final class TemporaryDirectory {
  let path = NSTemporaryDirectory() + "/synod-library-\(UUID().uuidString).db"
  deinit { try? FileManager.default.removeItem(atPath: path) }
}
