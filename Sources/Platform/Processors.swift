internal import Glibc

/// How many threads of this process can run at once.
package enum Processors {
  /// The machine's processors.
  package static var online: Int { sysconf(Int32(_SC_NPROCESSORS_ONLN)) }

  /// The machine's processors, as far as the process may run on them and its control group has time for them.
  package static func available() -> Int {
    let quotas = ControlGroup.folders(of: "cpu").flatMap { folder in
      [
        ControlGroup.text(folder + "/cpu.max"),
        ControlGroup.text(folder + "/cpu.cfs_quota_us") + ControlGroup.text(folder + "/cpu.cfs_period_us"),
      ]
    }
    return available(online: online, status: ControlGroup.text("/proc/self/status"), quotas: quotas)
  }

  /// - Parameters:
  ///   - status: the text of /proc/self/status, which has the mask of processors.
  ///   - quotas: each a time and the period in which it may be used; anything else is no limit.
  package static func available(online: Int, status: String, quotas: [String]) -> Int {
    let name = "Cpus_allowed:"
    let mask = status.split(separator: "\n").first { $0.hasPrefix(name) }?.dropFirst(name.count) ?? ""
    let allowed = mask.reduce(0) { $0 + ($1.hexDigitValue?.nonzeroBitCount ?? 0) }
    let paid = quotas.compactMap { quota -> Int? in
      let numbers = quota.split(whereSeparator: \.isWhitespace).compactMap { Int($0) }.filter { $0 > 0 }
      return numbers.count == 2 ? (numbers[0] - 1) / numbers[1] + 1 : nil
    }
    return ([online, allowed] + paid).filter { $0 > 0 }.min() ?? 1
  }
}
