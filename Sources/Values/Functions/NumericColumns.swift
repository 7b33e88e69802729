/// A sum of numerics with some dozens of digits, as on paper: a column for each digit of 10,000, and no carries before the end.
///
/// The columns are taken from an arena with the first number. Digits that are damaged give a wrong sum, but trap nowhere.
struct NumericColumns: BitwiseCopyable {
  @safe private struct Sheet {
    let cells: UnsafeMutablePointer<Int64>

    /// By weight.
    subscript(_ weight: Int) -> Int64 {
      get { unsafe cells[2 + weight - weights.lowerBound] }
      nonmutating set { unsafe cells[2 + weight - weights.lowerBound] = newValue }
    }
    var displayScale: Int64 {
      get { unsafe cells[0] }
      nonmutating set { unsafe cells[0] = newValue }
    }
    var count: Int64 {
      get { unsafe cells[1] }
      nonmutating set { unsafe cells[1] = newValue }
    }
  }

  private static var weights: ClosedRange<Int> { -16...15 }
  /// A square adds less than 16 · 10^8 to a column.
  private static var countLimit: Int64 { 1 << 32 }

  private var address: UInt = 0

  private var sheet: Sheet? { unsafe UnsafeMutablePointer<Int64>(bitPattern: address).map { unsafe Sheet(cells: $0) } }

  /// Nil where a number with digits of these weights has no room.
  private mutating func sheet(bottom: Int, top: Int, displayScale: Int, _ arena: Arena) -> Sheet? {
    guard bottom >= Self.weights.lowerBound, top <= Self.weights.upperBound else { return nil }
    if address == 0 {
      let count = 2 + Self.weights.count
      address = unsafe UInt(
        bitPattern: arena.allocate(8 * count).initializeMemory(as: Int64.self, repeating: 0, count: count))
    }
    guard let sheet, sheet.count < Self.countLimit, displayScale <= NumericVariable.maximumDisplayScale else {
      return nil
    }
    sheet.count += 1
    sheet.displayScale = max(sheet.displayScale, Int64(displayScale))
    return sheet
  }

  /// False where the number has no room.
  mutating func add(_ x: LongNumeric, _ arena: Arena) -> Bool {
    guard let sheet = sheet(bottom: x.bottom, top: x.weight, displayScale: x.displayScale, arena) else { return false }
    for index in 0..<x.count { sheet[x.weight - index] &+= Int64(x.isNegative ? -x.digit(index) : x.digit(index)) }
    return true
  }

  mutating func add(squareOf x: LongNumeric, _ arena: Arena) -> Bool {
    guard let sheet = sheet(bottom: 2 * x.bottom, top: 2 * x.weight, displayScale: 2 * x.displayScale, arena) else {
      return false
    }
    for i in 0..<x.count {
      for j in 0..<x.count { sheet[2 * x.weight - i - j] &+= Int64(x.digit(i) &* x.digit(j)) }
    }
    return true
  }

  /// Nil before the first number.
  var total: NumericVariable? {
    guard let sheet else { return nil }
    // What is carried out of the highest column has five digits at most.
    let top = Self.weights.upperBound + 5
    var sum = NumericVariable()
    sum.digits = [Int16](repeating: 0, count: top - Self.weights.lowerBound + 1)
    for sign: Int64 in [1, -1] {
      var carry: Int64 = 0
      for weight in Self.weights.lowerBound...top {
        let column = carry &+ (weight <= Self.weights.upperBound ? sign &* sheet[weight] : 0)
        let digit = (column % 10_000 + 10_000) % 10_000
        carry = (column &- digit) / 10_000
        sum.digits[top - weight] = Int16(digit)
      }
      sum.isNegative = sign < 0
      if carry >= 0 { break }
    }
    (sum.weight, sum.displayScale) = (top, Int(sheet.displayScale))
    sum.normalize()
    return sum
  }
}
