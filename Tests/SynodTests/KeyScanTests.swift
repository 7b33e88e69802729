import Synod
import Testing

/// Scans of keys take them in batches, in either direction.
@Suite struct KeyScanTests {
  /// Of many lengths: they are copied in several ways.
  private static func key(_ number: Int) -> [UInt8] {
    [UInt8(number >> 8), UInt8(number & 255)] + [UInt8](repeating: UInt8(number % 251), count: number * 7 % 90)
  }

  @Test(arguments: [false, true]) func aScanShowsWhatWasThereWhenItBegan(reverse: Bool) throws {
    let database = try LargeTransactionTests.open(stagingSizeBytes: 1 << 25)
    var model: [[UInt8]: [UInt8]] = [:]
    func write(every step: Int, _ transaction: Transaction) throws {
      for number in stride(from: 0, to: 4000, by: step) {
        let (key, value) = (Self.key(number), [UInt8](repeating: UInt8(step), count: number % 150))
        model[key] = number % 5 == step % 5 ? nil : value
        if model[key] == nil { try transaction.delete(key) } else { try transaction.put(key, value) }
      }
    }
    for step in [1, 3, 17] {
      try database.flush()
      try database.transaction { try write(every: step, $0) }
    }
    for hasOwnWrites in [false, true] {
      try database.transaction { transaction in
        if hasOwnWrites { try write(every: 29, transaction) }
        let keys = model.keys.sorted { $0.lexicographicallyPrecedes($1) != reverse }
        let expected = keys.map { [$0, model[$0] ?? []] }
        var found: [[[UInt8]]] = []
        try transaction.scan(reverse: reverse) { key, value in
          found.append([key, value])
          let ahead = keys[min(found.count + 2, keys.count - 1)]
          if found.count % 97 == 0 {
            try transaction.delete(ahead)
            model[ahead] = nil
          }
          return true
        }
        #expect(found.count > 2000 && found == expected)
      }
    }
  }
}
