internal import Values

extension String {
  /// Whether the bytes of `part` stand in it. `contains` goes by characters, which is much slower.
  package func contains(bytes part: String) -> Bool {
    if isEmpty || part.isEmpty { return part.isEmpty }
    // Not by `Bytes.with`, which copies: each text parameter comes here.
    var (whole, part) = (self, part)
    return whole.withUTF8 { whole in
      part.withUTF8 { part in
        unsafe Bytes(UnsafeRawBufferPointer(whole)).firstIndex(of: Bytes(UnsafeRawBufferPointer(part))) != nil
      }
    }
  }
}
