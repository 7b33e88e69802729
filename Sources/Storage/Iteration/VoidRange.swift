internal import Encoding

/// Keys of which one source has no entry that a snapshot could show; none at first. It has no memory but its own: a range whose
/// beginning is too long is not taken, and an end is cut, which makes the range no wider.
struct VoidRange {
  private static var mostBytes: Int { 64 }

  private var lower = SIMD64<UInt8>.zero
  private var upper = SIMD64<UInt8>.zero
  private var lowerCount = 0
  /// Nil where it has no end.
  private var upperCount: Int? = 0

  /// Becomes the keys from `first` to before `next`.
  @inline(__always)
  mutating func assign(_ first: UnsafeRawBufferPointer, _ next: UnsafeRawBufferPointer?) {
    guard first.count <= Self.mostBytes else { return }
    unsafe withUnsafeMutableBytes(of: &lower) { unsafe $0.copyMemory(from: first) }
    (lowerCount, upperCount) = (first.count, nil)
    guard let next = unsafe next else { return }
    let end = unsafe UnsafeRawBufferPointer(rebasing: next.prefix(Self.mostBytes))
    unsafe withUnsafeMutableBytes(of: &upper) { unsafe $0.copyMemory(from: end) }
    upperCount = end.count
  }

  /// Whether it has all keys from `first` to before `end`. Mutating, so that its bytes are compared where they are.
  @inline(__always)
  mutating func covers(_ first: UnsafeRawBufferPointer, _ end: UnsafeRawBufferPointer) -> Bool {
    func compare(_ bound: inout SIMD64<UInt8>, _ count: Int, with key: UnsafeRawBufferPointer) -> Int {
      unsafe withUnsafeBytes(of: &bound) {
        unsafe compareKeys(UnsafeRawBufferPointer(start: $0.baseAddress, count: count), key)
      }
    }
    if let upperCount, unsafe compare(&upper, upperCount, with: end) < 0 { return false }
    return unsafe compare(&lower, lowerCount, with: first) <= 0
  }
}
