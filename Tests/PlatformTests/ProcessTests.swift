import Platform
import Testing

@Suite struct ProcessTests {
  @Test func theGreatestStatementEndsFirst() {
    let limit = 1 << 30
    // Within the bound nobody has to end.
    #expect(!ProcessMemory.isTooMuch(limit, taken: limit, limit: limit))
    // A little beyond it, who holds a quarter; further, who holds less; who holds little never.
    #expect(ProcessMemory.isTooMuch(limit / 4, taken: limit + 1, limit: limit))
    #expect(!ProcessMemory.isTooMuch(limit / 5, taken: limit + 1, limit: limit))
    #expect(ProcessMemory.isTooMuch(limit / 8, taken: limit + limit / 32, limit: limit))
    #expect(ProcessMemory.isTooMuch(limit / 64, taken: 2 * limit, limit: limit))
    #expect(!ProcessMemory.isTooMuch(limit / 65, taken: 2 * limit, limit: limit))
    // A library has no bound.
    #expect(!ProcessMemory.isTooMuch(.max, taken: .max - 1, limit: .max))
    #expect(ProcessMemory.available() > 64 << 20)
  }

  @Test func processorsAreThoseThatMayBeUsed() {
    func count(_ mask: String, _ quotas: String...) -> Int {
      let status = "Name:\tsynod\nCpus_allowed:\t\(mask)\nCpus_allowed_list:\t0-63\n"
      return Processors.available(online: 48, status: status, quotas: quotas)
    }
    let all = "ffffffff,ffffffff"
    #expect(count(all) == 48)
    #expect(count("00000003,00000010") == 3)
    // A part of a processor needs a whole one, and the narrowest group counts.
    #expect(count(all, "50000 100000\n") == 1)
    #expect(count(all, "800000 100000\n", "250000\n100000\n") == 3)
    #expect(count("3", "800000 100000\n") == 2)
    #expect(count(all, "max 100000\n", "-1\n100000\n", "", "5 0", "\(Int.max) 1") == 48)
    #expect(Processors.available(online: -1, status: "", quotas: []) == 1)
    #expect(Processors.available() >= 1)
  }

  @Test func aFaultIsReadAsItWasWritten() throws {
    let fault = try #require(ProcessFault("2 4 1767225600000 1 1a2b,3c\nloop\nSELECT 1\nFROM t"))
    #expect(fault.early == 2 && fault.signalName == "SIGILL" && fault.wasReady)
    #expect(fault.places == [0x1a2b, 0x3c] && fault.thread == "loop" && fault.work == "SELECT 1\nFROM t")
    #expect(try #require(ProcessFault("1 11 5 0 -\nlog\n")).places.isEmpty)
    // A variable of the environment may be anybody's.
    for text in ["", "1", "\n\n", "x 4 5 1 -\n\n", "-1 4 5 1 -\n\n", "1 4 5\n\n", "1 99999999999 5 1 -\n\n"] {
      #expect(ProcessFault(text) == nil, "\(text)")
    }
  }
}
