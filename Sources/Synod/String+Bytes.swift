internal import Values

extension String {
  /// Whether the bytes of `part` stand in it. `contains` goes by characters, which is much slower.
  package func contains(bytes part: String) -> Bool {
    Bytes.with(self) { whole in Bytes.with(part) { whole.firstIndex(of: $0) != nil } }
  }
}
