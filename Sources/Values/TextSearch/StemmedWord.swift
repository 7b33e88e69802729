// What the stemmers of the Snowball project's algorithms have in common. A word loses suffixes, each only where it lies in a
// region of the word: R1 is what follows the first consonant behind a vowel, R2 the same within R1, and RV what the language
// says. Of the suffixes of a step the longest that the word has is looked at, and no other.

typealias Letters = [Unicode.Scalar]

/// Letters of Latin-1.
struct LetterSet: Sendable {
  private var bits = SIMD4<UInt64>.zero

  init(_ letters: String) {
    for letter in letters.unicodeScalars { bits[Int(letter.value >> 6)] |= 1 &<< UInt64(letter.value) }
  }

  func contains(_ letter: Unicode.Scalar) -> Bool {
    letter.value < 256 && bits[Int(letter.value >> 6)] &>> UInt64(letter.value) & 1 == 1
  }
}

/// Suffixes of one step, and what each stands for.
struct Endings<Meaning: Sendable>: Sendable {
  /// By the lowest bits of their last letters, the longest first.
  private var endings = [[(letters: Letters, meaning: Meaning)]](repeating: [], count: 32)

  /// - Parameter groups: suffixes with blanks between them, and what they stand for.
  init(_ groups: KeyValuePairs<String, Meaning>) {
    for (suffixes, meaning) in groups {
      for suffix in suffixes.split(separator: " ") {
        let letters = Letters(suffix.unicodeScalars)
        let slot = Self.slot(letters)
        endings[slot].insert((letters, meaning), at: endings[slot].count { $0.letters.count > letters.count })
      }
    }
  }

  private static func slot(_ word: Letters) -> Int { Int((word.last?.value ?? 0) & 31) }

  /// The longest suffix of `word` that does not begin before `start`: where it begins, and what it stands for.
  func find(in word: Letters, from start: Int = 0) -> (start: Int, meaning: Meaning)? {
    for (letters, meaning) in endings[Self.slot(word)] {
      let first = word.count - letters.count
      if first >= start, letters.indices.allSatisfy({ word[first + $0] == letters[$0] }) { return (first, meaning) }
    }
    return nil
  }
}

extension Letters {
  /// The regions R1 and R2, by where they begin.
  func regions(_ vowels: LetterSet) -> (first: Int, second: Int) {
    let first = next(behind: 0, vowels)
    return (first, next(behind: first, vowels))
  }

  /// Behind the first consonant that follows a vowel.
  private func next(behind start: Int, _ vowels: LetterSet) -> Int {
    guard let vowel = self[start...].firstIndex(where: vowels.contains),
      let consonant = self[vowel...].firstIndex(where: { !vowels.contains($0) })
    else { return count }
    return consonant + 1
  }

  func ends(_ suffix: String) -> Bool { reversed().starts(with: suffix.unicodeScalars.reversed()) }

  /// Puts `text` where the word's end from `start` on was.
  mutating func cut(_ start: Int, _ text: String = "") { replaceSubrange(start..., with: text.unicodeScalars) }
}
