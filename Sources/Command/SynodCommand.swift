import ArgumentParser
import Foundation
internal import Laboratory
internal import Platform
internal import Synod

/// The `synod` executable.
///
/// Each command says its `commandName`: to find one from its type searches all conformances of the program, at every start.
@main
struct SynodCommand: ParsableCommand {
  static let version = Database.version

  static let configuration = CommandConfiguration(
    commandName: "synod",
    abstract: "A transactional database in your process, with PostgreSQL's SQL and one replicated log.",
    usage: """
      synod [PATH] [SQL …]           open the shell, or run statements and exit
      synod serve --data DIR         serve it to psql and PostgreSQL's drivers
      synod bench commit --path P    measure this machine
      """,
    discussion: """
      With a path and nothing more, opens the shell on that database, which is made if it is not there. Without a path \
      the database lives in a temporary directory and ends with the shell.
      """,
    version: version,
    subcommands: [
      ShellCommand.self, ServeCommand.self, DemoCommand.self, ClusterCommand.self, Bench.self, BackupCommand.self,
      RestoreCommand.self, ConfigCommand.self,
      DumpCommandLine.self, ChangesCommand.self, MoveCommand.self,
      Inspect.self, Verify.self, Torture.self, ClusterTorture.self, TransferTorture.self, FenceTorture.self, Sim.self,
      Cert.self,
    ],
    defaultSubcommand: ShellCommand.self)

  /// `synod serve` also takes what a file of configuration and the environment say.
  static func main() {
    // For the libraries: our own modules are built without them (Package.swift). Here there are no threads yet.
    #if !DEBUG
      endExclusivityChecks()
    #endif
    var arguments = Array(CommandLine.arguments.dropFirst())
    if arguments.first == ServeCommand.configuration.commandName {
      do throws(CommandFailure) {
        arguments = [arguments[0]] + (try ServeConfiguration.ofProcess()).arguments
      } catch { exit(withError: error) }
    }
    main(arguments)
  }
}
