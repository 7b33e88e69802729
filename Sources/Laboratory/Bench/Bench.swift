package import ArgumentParser

/// What `--clients` and `--seconds` of a benchmark may be.
func checkLoad(clients: Int, seconds: Double) throws {
  guard (1...4096).contains(clients) else { throw ValidationError("--clients must be 1 to 4096") }
  guard seconds > 0, seconds <= 86_400 else { throw ValidationError("--seconds must be more than 0 and at most a day") }
}

/// `synod bench …`: workloads with their peers' names, so that figures can be compared.
package struct Bench: ParsableCommand {
  package static let configuration = CommandConfiguration(
    commandName: "bench",
    abstract: "Measure commits, reads, transactions, scans and isolation on this machine.",
    subcommands: [
      BenchCommit.self, BenchRead.self, BenchTPCB.self, BenchScan.self, BenchSSI.self, BenchCatchUp.self,
      BenchFollower.self, BenchGrow.self,
    ])

  package init() {}
}
