// How many different values a column has, without keeping them.
//
// HyperLogLog (Flajolet, Fusy, Gandouet and Meunier, 2007): 4,096 registers, each of which remembers the longest run of
// leading zeros among the hashes that fell to it; the error is 1.6 %. Where registers are left empty, their number tells
// more (linear counting).

struct DistinctCounter {
  private static let bits = 12
  private var registers = [UInt8](repeating: 0, count: 1 << bits)

  /// Returns whether the estimate has changed.
  mutating func add(hash: UInt64) -> Bool {
    let place = Int(hash & (1 << UInt64(DistinctCounter.bits) - 1))
    let zeros = UInt8((hash >> UInt64(DistinctCounter.bits)).leadingZeroBitCount - DistinctCounter.bits + 1)
    guard registers[place] < zeros else { return false }
    registers[place] = zeros
    return true
  }

  var estimate: Double {
    let count = Double(registers.count)
    var sum = 0.0
    var empty = 0
    for register in registers {
      sum += 1 / Double(UInt64(1) << UInt64(register))
      if register == 0 { empty += 1 }
    }
    let raw = 0.7213 / (1 + 1.079 / count) * count * count / sum
    return raw <= 2.5 * count && empty > 0 ? count * (count / Double(empty)).naturalLogarithm : raw
  }
}

extension Double {
  /// The logarithm by the series of atanh over the mantissa; estimates need no more.
  fileprivate var naturalLogarithm: Double {
    let y = (significand - 1) / (significand + 1)
    var term = y
    var sum = 0.0
    for n in stride(from: 1, through: 15, by: 2) {
      sum += term / Double(n)
      term *= y * y
    }
    return 2 * sum + Double(exponent) * 0.693_147_180_559_945
  }
}
