import Foundation
import Testing

/// What a package brings beside the program: settings, manual pages, manifests.
@Suite struct InstallTests {
  @Test func settingsAreListedWithUnitRangeAndDefault() throws {
    let listed = try Synod.run(["config"])
    #expect(listed.status == 0, "\(listed.errors)")
    for lines in [
      "# (MiB, 1 to 1048576)\n#retain-log = 1024\n", "# (milliseconds, -1 to 2147483647)\n#log-min-duration = -1\n",
      "# (seconds, 0 to 1000000)\n#drain-timeout = 30.0\n", "# (trust, scram)\n#auth = \n",
      "# (on, off)\n#insecure = off\n",
    ] {
      #expect(listed.output.contains(lines), "\(lines)\n\(listed.output)")
    }
    let outside = try Synod.run(["config", "check", "--data", "x", "--retain-log", "0"])
    #expect(outside.errors.contains("--retain-log is between 1 and 1048576 MiB"), "\(outside.errors)")
    let word = try Synod.run(["config", "check", "--data", "x", "--auth", "md5"])
    #expect(word.errors.contains("unknown --auth \"md5\"; there are trust and scram"), "\(word.errors)")
  }

  @Test func misspeltSettingIsNamedWithTheRightOne() throws {
    let scratch = Scratch()
    let file = scratch.path + "/synod.conf"
    try "data = x\nmax-conections = 5\n".write(toFile: file, atomically: true, encoding: .utf8)
    let inFile = try Synod.run(["config", "check", "--config", file])
    #expect(inFile.status != 0)
    #expect(
      inFile.errors.contains(
        "synod.conf:2: there is no setting \"max-conections\"; did you mean \"max-connections\"?"), "\(inFile.errors)")
    let asVariable = try Synod.run(["config", "check", "--data", "x"], environment: ["SYNOD_TLS_CRT": "a.crt"])
    #expect(asVariable.status != 0)
    #expect(
      asVariable.errors.contains("there is no setting SYNOD_TLS_CRT; did you mean SYNOD_TLS_CERT?"),
      "\(asVariable.errors)")
    // What Kubernetes says of a service that is called synod.
    let foreign = try Synod.run(
      ["config", "check", "--data", "x"],
      environment: ["SYNOD_PORT": "tcp://10.0.0.1:7432", "SYNOD_SERVICE_HOST": "10.0.0.1"])
    #expect(foreign.status == 0, "\(foreign.errors)")
    let asFlag = try Synod.run(["config", "check", "--data", "x", "--tls-crt", "a.crt"])
    #expect(asFlag.status != 0 && asFlag.errors.contains("--tls-cert"), "\(asFlag.errors)")
  }

  /// `systemctl reload`: what can be changed is, a file that makes no sense changes nothing, and nobody is cut off.
  @Test func hangUpTakesSettingsAgain() throws {
    let scratch = Scratch()
    let file = scratch.path + "/synod.conf"
    func write(_ text: String) throws { try text.write(toFile: file, atomically: true, encoding: .utf8) }
    try write("max-connections = 20\n")
    let server = try ServedShellTests.Server(scratch, options: ["--config", file])
    func says(_ text: String) -> Bool {
      for _ in 0..<6000 where !server.log.contains(text) { usleep(5000) }
      return server.log.contains(text)
    }
    func hangUp(_ settings: String) throws {
      try write(settings)
      kill(server.processIdentifier, SIGHUP)
    }
    try hangUp("max-connections = 20\nlog-min-duration = 0\nhistory = 5\n")
    #expect(says("settings were read again"), "\(server.log)")
    #expect(server.log.contains("changed=log-min-duration") && server.log.contains("at the next start=history"))
    #expect(try Synod.run([server.url, "SELECT 'noted'"]).status == 0)
    #expect(says("slow statement") && server.log.contains("'noted'"), "\(server.log)")
    try hangUp("max-conections = 20\n")
    #expect(says("did you mean \"max-connections\"?"), "\(server.log)")
    #expect(try Synod.run([server.url, "SELECT 1"]).output == "1\n")
    #expect(server.stop() == 0)
  }

  /// Pools size themselves by these, and monitors warn by them.
  @Test func aServerShowsHowItLetsClientsIn() throws {
    let scratch = Scratch()
    let file = scratch.path + "/synod.conf"
    func write(_ text: String) throws { try text.write(toFile: file, atomically: true, encoding: .utf8) }
    try write("max-connections = 20\n")
    let server = try ServedShellTests.Server(scratch, options: ["--config", file])
    func ask(_ text: String) throws -> String { try Synod.run([server.url, text]).output }
    #expect(try ask("SHOW max_connections") == "20\n")
    #expect(try ask("SELECT setting FROM pg_settings WHERE name = 'superuser_reserved_connections'") == "3\n")
    #expect(try ask("SHOW ssl") == "off\n")
    #expect(try ask("SELECT strpos('\(server.url)/', ':' || current_setting('port') || '/') > 0") == "t\n")
    #expect(try Synod.run([server.url, "SET max_connections = 5"]).errors.contains("cannot be changed"))
    try write("max-connections = 30\n")
    kill(server.processIdentifier, SIGHUP)
    for _ in 0..<6000 where !server.log.contains("settings were read again") { usleep(5000) }
    #expect(try ask("SHOW max_connections") == "30\n")
    #expect(server.stop() == 0)
  }

  /// A service without a file of settings is not ended by it either.
  @Test func hangUpEndsNoService() throws {
    let scratch = Scratch()
    let server = try ServedShellTests.Server(scratch)
    kill(server.processIdentifier, SIGHUP)
    for _ in 0..<6000 where !server.log.contains("settings were read again") { usleep(5000) }
    #expect(try Synod.run([server.url, "SELECT 1"]).output == "1\n")
    #expect(server.stop() == 0)
  }

  /// The arguments of the container are ones that the server takes.
  @Test func manifestNamesSettingsThatExist() throws {
    let manifest = Synod.root.appendingPathComponent("tools/kubernetes/synod.yaml")
    let text = try String(contentsOf: manifest, encoding: .utf8)
    let arguments: [String] = text.matches(of: #/\n +- (--\S+)/#).map {
      String($0.1).replacing("$(POD_NAME)", with: "synod-0").replacing("$(POD_IP)", with: "127.0.0.1")
    }
    #expect(arguments.count == 13)
    let checked = try Synod.run(["config", "check"] + arguments)
    #expect(checked.status == 0, "\(checked.errors)")
  }

  @Test(.enabled(if: BenchScriptTests.hasPython)) func manualTellsEveryCommand() throws {
    let scratch = Scratch()
    let tool = Process()
    tool.executableURL = URL(fileURLWithPath: "/usr/bin/env")
    tool.arguments = [
      "python3", Synod.root.appendingPathComponent("tools/manual").path, Synod.executable.path, scratch.path,
    ]
    try tool.run()
    tool.waitUntilExit()
    #expect(tool.terminationStatus == 0)
    let page = try String(contentsOfFile: scratch.path + "/synod.1", encoding: .utf8)
    for word in [".SH SYNOD SERVE", ".SH SYNOD CLUSTER STATUS", "\\fB\\-\\-max\\-connections\\fR", ".SH SYNOD RESTORE"]
    {
      #expect(page.contains(word), "\(word)")
    }
    let settings = try String(contentsOfFile: scratch.path + "/synod.conf.5", encoding: .utf8)
    #expect(settings.contains("#max\\-connections = 1000"))
    // No line is taken for a command of roff's that is none.
    let known = [".TH", ".SH", ".SS", ".PP", ".TP", ".nf", ".fi", ".BR"]
    for line in (page + settings).split(separator: "\n") where line.hasPrefix(".") || line.hasPrefix("'") {
      #expect(known.contains { line.hasPrefix($0) }, "\(line)")
    }
  }
}
