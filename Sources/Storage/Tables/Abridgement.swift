internal import Encoding

// Long values, for readers who may not need all of them: the rows of a table of documents without their bodies.
//
//   root entry ─┬─ leaf ────────── │ a b c │ LONG │ d │ LONG │ LONG │ e f g │     data blocks, as in any table
//               └─ abridged leaf ─ │   ↑   │   long d long long    │   ↑   │     the same entries; ↑: the same block
//
// 1. Both leaves lead to the same keys, versions and kinds. So a reader may take either, leaf by leaf, and merges, mending and
//    whatever copies a database know nothing of it.
// 2. What is left of a value is for the `Abridger` to say, and for its reader to recognise. Memtables have only whole values.
// 3. A stretch of blocks is written a second time only as far as that takes no more than a quarter of its size.

/// Makes the short forms of values.
@safe package struct Abridger: Sendable {
  package typealias Function = @Sendable (_ key: UnsafeRawBufferPointer, _ value: UnsafeRawBufferPointer) -> [UInt8]?
  /// Shorter values stay as they are.
  let leastSizeBytes: Int
  /// Nil for a value that stays.
  let abridge: Function

  package init(leastSizeBytes: Int, _ abridge: @escaping Function) {
    self.leastSizeBytes = leastSizeBytes
    unsafe self.abridge = unsafe abridge
  }
}

/// Whether a reader takes abridged values. It may change its mind while a cursor is open, which follows with its next leaf.
@usableFromInline package final class AbridgedReading {
  @safe @exclusivity(unchecked) @usableFromInline package var isOn: Bool

  package init(isOn: Bool = true) { self.isOn = isOn }
}

/// Gathers the abridged twin of the leaf that is being written. Its blocks wait in memory, to lie side by side in the file.
struct AbridgedLeafBuilder: ~Copyable {
  /// An entry of the leaf.
  struct Child {
    enum Block {
      case shared(BlockHandle)
      case own([UInt8])
    }
    var block: Block
    var versions: ClosedRange<UInt64>
    var separator: [UInt8]
    var separatorVersion: UInt64
  }

  private let options: TableOptions
  private var children: [Child] = []
  private var data: BlockBuilder
  /// That of the last block whose entries are in `data`.
  private var end: (separator: [UInt8], version: UInt64) = ([], 0)
  /// What the stretch at hand may still take.
  private var roomSizeBytes = 0
  private var hasOwnBlocks = false

  init(_ options: TableOptions) {
    self.options = options
    data = BlockBuilder(restartInterval: options.restartInterval)
  }

  /// Takes the leaf's next data block, whose bytes are `block`.
  ///
  /// - Parameter shortForms: by the numbers of their entries, each with the size of the value that it stands for.
  mutating func add(_ child: Child, _ block: [UInt8], shortForms: [Int: (bytes: [UInt8], wholeSizeBytes: Int)]) {
    let sizeBytes = shortForms.values.reduce(block.count) { $0 - $1.wholeSizeBytes + $1.bytes.count }
    roomSizeBytes += block.count / 4 - sizeBytes
    // The short entries between two long ones have a small block of their own, which would cost a read.
    guard roomSizeBytes >= 0, !shortForms.isEmpty || block.count < options.blockSizeBytes / 2 else {
      finishBlock()
      roomSizeBytes = 0
      return children.append(child)
    }
    unsafe block.withUnsafeBytes { bytes in
      var number = 0
      let view = unsafe bytes.baseAddress.flatMap { unsafe BlockView($0, count: bytes.count) }
      let isSound = unsafe view?.forEachEntry { key, version, kind, value in
        func add(_ value: UnsafeRawBufferPointer) {
          unsafe data.add(key, version: version.rawValue, isDelete: kind == .delete, value: value)
        }
        if let short = shortForms[number] { unsafe short.bytes.withUnsafeBytes(add) } else { unsafe add(value) }
        number += 1
      }
      precondition(isSound == true, "a block that was just made makes no sense")
    }
    end = (child.separator, child.separatorVersion)
    if data.estimatedSizeBytes >= options.blockSizeBytes { finishBlock() }
  }

  private mutating func finishBlock() {
    guard !data.isEmpty else { return }
    let versions = data.minimumVersion...data.maximumVersion
    var block = ByteWriter()
    data.finish(into: &block)
    children.append(
      Child(block: .own(block.bytes), versions: versions, separator: end.separator, separatorVersion: end.version))
    hasOwnBlocks = true
  }

  /// The leaf's entries, none where it would be like the other. Then the next leaf begins.
  mutating func finish() -> [Child] {
    finishBlock()
    defer { (children, hasOwnBlocks, roomSizeBytes) = ([], false, 0) }
    return hasOwnBlocks ? children : []
  }
}
