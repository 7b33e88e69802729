internal import Platform
internal import Syntax
internal import Values

// What comes again and again under the same text: from drivers that prepare nothing, from those that prepare each time
// anew, and from EXECUTE in functions.
//
// From its second time on such a text keeps its plan, by the rules of a prepared statement, which makes it anew when tables,
// their sizes or rights have changed. What a setting may have changed, or the time, is no constant of the plan: it is kept only
// for the very settings that it was made under, and not at all where its constants have words like 'now'.

/// A session's statements that it has been sent more than once.
struct RepeatedStatements {
  struct Key: Hashable {
    let text: String
    let types: [SQLType]
    var isSimple = false
    /// Such a statement stands for one name at a time.
    var hasName = false
    var escapesStrings = false

    /// Strings are equal, too, where they compose their characters in other ways.
    func isSame(as other: Key) -> Bool { self == other && text.utf8.elementsEqual(other.text.utf8) }
  }
  private struct Kept {
    let hash: Int
    let key: Key
    let statement: PreparedStatement
    var lastUse: UInt64
  }

  /// An application has dozens of statements. But a plan takes tens of kilobytes, and there may be thousands of sessions.
  static var mostKept: Int { hasPlenty ? 64 : 8 }
  static var hasPlenty: Bool { ProcessMemory.taken < ProcessMemory.limit / 4 }
  /// A mapper names all columns of all tables that it joins.
  static let longestText = 16 << 10

  private var kept: [Kept] = []
  private var seen = SeenHashes()
  private var uses: UInt64 = 0
  private var refusals = 0

  /// The statement of this text, if it was kept under these settings.
  mutating func find(_ key: Key, settings: UInt64) -> PreparedStatement? {
    // Megabytes of rows are not looked through.
    if kept.isEmpty || key.text.utf8.count > Self.longestText { return nil }
    let hash = key.hashValue
    guard let index = kept.firstIndex(where: { $0.hash == hash && $0.key.isSame(as: key) }) else { return nil }
    guard kept[index].statement.plannedSettings == settings, !kept[index].statement.mayPass else {
      kept.remove(at: index)
      return nil
    }
    uses += 1
    kept[index].lastUse = uses
    return kept[index].statement
  }

  func hasSeen(_ key: Key) -> Bool { key.text.utf8.count <= Self.longestText && seen.contains(key.hashValue) }

  /// Keeps a statement that has run, if its text comes for the second time.
  mutating func note(_ key: Key, _ statement: PreparedStatement) {
    guard key.text.utf8.count <= Self.longestText, statement.runner != nil || statement.shared != nil,
      !ProcessMemory.isTight
    else { return }
    let hash = key.hashValue
    guard seen.repeats(hash), !statement.mayPass, !kept.contains(where: { $0.hash == hash }) else { return }
    // Where more texts take turns than there is room for, each would be gone before it came again, and to free plans that have
    // gone cold takes longer than to keep none.
    if kept.count == Self.mostKept {
      refusals = (refusals + 1) % 8
      if refusals > 0 { return }
    }
    while kept.count >= Self.mostKept, let oldest = kept.indices.min(by: { kept[$0].lastUse < kept[$1].lastUse }) {
      kept.remove(at: oldest)
    }
    uses += 1
    kept.append(Kept(hash: hash, key: key, statement: statement, lastUse: uses))
  }
}

/// Hashes of what came lately.
struct SeenHashes {
  private static let most = 256
  private var hashes: [Int] = []
  private var next = 0

  func contains(_ hash: Int) -> Bool { hashes.contains(hash) }

  /// Whether it is among them; otherwise it is from now on.
  mutating func repeats(_ hash: Int) -> Bool {
    if contains(hash) { return true }
    if hashes.count < Self.most { hashes.append(hash) } else { hashes[next] = hash }
    next = (next + 1) % Self.most
    return false
  }
}

extension SQLSession {
  /// Those that nobody has asked to be kept.
  func forgetPlans() {
    (repeated, sharedPlans) = (RepeatedStatements(), SharedPlans())
    (dynamicStatements, dynamicPlans) = (RepeatedStatements(), SharedPlans())
  }
}
