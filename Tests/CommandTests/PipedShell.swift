import Foundation
import Testing

/// A shell that is given its statements one after the other.
final class PipedShell {
  private let process = Process()
  private let input = Pipe()
  private let output = Pipe()
  private var said = ""

  init(_ url: String) throws {
    process.executableURL = Synod.executable
    process.arguments = ["--mode", "list", "-noheader", url]
    process.standardInput = input
    process.standardOutput = output
    process.standardError = output
    try process.run()
  }

  func say(_ text: String, until answer: String? = nil) throws {
    input.fileHandleForWriting.write(Data((text + "\n").utf8))
    while let answer, !said.contains(answer) {
      let data = output.fileHandleForReading.availableData
      try #require(!data.isEmpty, "\(said)")
      said += String(decoding: data, as: UTF8.self)
    }
  }

  /// Says the last thing; returns all answers.
  func finish(_ text: String) throws -> String {
    input.fileHandleForWriting.write(Data((text + "\n").utf8))
    try input.fileHandleForWriting.close()
    return said + String(decoding: output.fileHandleForReading.readDataToEndOfFile(), as: UTF8.self)
  }

  func stop() { if process.isRunning { kill(process.processIdentifier, SIGKILL) } }
}
