/// COPY's data in a script. As in psql it follows the statement, and ends with `\.` on a line of its own.
struct InlineRows {
  private let source: (any LineSource)?
  private var isOpen = false

  init(_ source: (any LineSource)?) { self.source = source }

  mutating func next() -> [UInt8]? {
    isOpen = false
    guard let line = source?.nextLine(), line != [0x5C, 0x2E], line != [0x5C, 0x2E, 0x0D] else { return nil }
    isOpen = true
    return line + [0x0A]
  }

  /// What a COPY that has failed leaves of them must not be taken for statements.
  mutating func skipRest() { while isOpen { _ = next() } }
}
