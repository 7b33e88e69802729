internal import Glibc

extension String {
  /// Whether the bytes of `part` stand in it. `contains` goes by characters, at a hundredth of the speed.
  package func contains(bytes part: String) -> Bool {
    var (whole, part) = (self, part)
    return whole.withUTF8 { whole in
      part.withUTF8 { part in
        guard let first = unsafe part.first else { return true }
        guard var start = unsafe UnsafeRawPointer(whole.baseAddress), whole.count >= part.count else { return false }
        let end = unsafe start + (whole.count - part.count + 1)
        while let found = unsafe memchr(start, Int32(first), end - start) {
          if unsafe memcmp(found, part.baseAddress!, part.count) == 0 { return true }
          unsafe start = UnsafeRawPointer(found) + 1
        }
        return false
      }
    }
  }
}
