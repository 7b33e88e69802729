import ArgumentParser
import Foundation
internal import Laboratory

/// `synod config`: what `synod serve` would run with, and who said so.
struct ConfigCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "config", abstract: "Show or check the settings of `synod serve`.",
    discussion: """
      A setting is a flag (--tls-cert F), a variable of the environment (SYNOD_TLS_CERT=F) or a line of the file that \
      --config or SYNOD_CONFIG names (tls-cert = F). The first of these that names it decides.
      """,
    subcommands: [Show.self, Check.self], defaultSubcommand: Show.self)

  /// Flags of `synod serve`, taken as they are.
  struct Given: ParsableArguments {
    @Argument(parsing: .captureForPassthrough, help: "Flags of `synod serve`, --config among them.")
    var arguments: [String] = []

    func configuration() throws -> ServeConfiguration {
      try ServeConfiguration(arguments, environment: ProcessInfo.processInfo.environment)
    }
  }

  struct Show: ParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "show",
      abstract: "List every setting with its unit and range, its value and where that comes from.")
    @OptionGroup var given: Given

    func run() throws {
      let found = try given.configuration()
      var section: String?
      for setting in ServeSetting.all {
        if setting.section != section {
          section = setting.section
          if let section { print("\n# \(section)") }
        }
        print("\n# \(setting.summary)\(LiveSettings.names.contains(setting.name) ? " Taken again on SIGHUP." : "")")
        if let limits = setting.isFlag ? "on, off" : SettingLimits.all[setting.name]?.description {
          print("# (\(limits))")
        }
        guard let entry = found.entries[setting.name] else {
          print("#\(setting.name) = \(setting.standard ?? (setting.isFlag ? "off" : ""))")
          continue
        }
        print("\(setting.name) = \(entry.values.joined(separator: ", "))    # \(entry.origin)")
      }
    }
  }

  struct Check: ParsableCommand {
    static let configuration = CommandConfiguration(
      commandName: "check", abstract: "Fail where `synod serve` would not take its settings.")
    @OptionGroup var given: Given

    func run() throws {
      let found = try given.configuration()
      do { _ = try ServeCommand.parse(found.arguments) } catch {
        throw CommandFailure(ServeCommand.message(for: error))
      }
      print("\(found.entries.count) settings, all well")
    }
  }
}
