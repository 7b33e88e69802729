internal import Syntax

/// Where the variables of a function keep what is more than a word.
///
/// Each has two arenas: a new value is copied to the second before the first is emptied, because it may be made of the old.
@safe package final class VariableMemory {
  @safe @exclusivity(unchecked) private var homes: [Arena?]
  @safe @exclusivity(unchecked) private var spares: [Arena?]
  @safe @exclusivity(unchecked) private var isUsed = false
  private lazy var scratch = Arena(initialBytes: 64)

  package init(count: Int) {
    homes = Array(repeating: nil, count: count)
    spares = homes
  }

  package func grow(to count: Int) {
    guard count > homes.count else { return }
    let more = [Arena?](repeating: nil, count: count - homes.count)
    homes += more
    spares += more
  }

  /// The value as variable `slot` has it from here on.
  @inline(__always)
  package func kept(_ value: Value, in slot: Int) -> Value {
    value.kind == .bytes || value.kind == .bigNumeric ? copied(value, in: slot) : value
  }

  @inline(never)
  private func copied(_ value: Value, in slot: Int) -> Value {
    let spare = spares[slot] ?? Arena(initialBytes: 64)
    spare.reset()
    let kept = value.copied(into: spare)
    spares[slot] = homes[slot]
    homes[slot] = spare
    isUsed = true
    return kept
  }

  // MARK: Arrays

  /// Puts an element into an array of one dimension where that lies, also behind the last one: loops that fill arrays do not
  /// copy them.
  ///
  /// - Parameter place: nil for behind the last one.
  /// - Returns: false where the array has to be made anew.
  func put(
    _ element: Value, _ storage: StorageClass, at place: Int64?, in slot: Int, _ array: inout Value
  ) throws(SQLError) -> Bool {
    guard !element.isNull, let home = homes[slot], array.kind == .bytes, case var bytes = array.bytes,
      bytes.count >= 16, bytes[4] == 1, bytes[5] == 0, home.isLast(bytes)
    else { return false }
    let count = Int(bytes.load(8, as: Int32.self))
    let index = place.map { Int($0) - Int(bytes.load(12, as: Int32.self)) } ?? count
    guard index >= 0, index <= count, index < ArrayBuilder.elementLimit else { return false }
    guard let size = storage.fixedSize else {
      guard storage == .numeric else { return try put(element.bytes, at: index, of: count, in: slot, &array) }
      var packed = ByteBuffer(capacity: NumericCodec.packedSize(element))
      NumericCodec.pack(element, into: &packed)
      scratch.reset()
      return try put(packed.copied(into: scratch), at: index, of: count, in: slot, &array)
    }
    if index == count {
      bytes = try longer(bytes, by: size, home, slot)
      unsafe UnsafeMutableRawPointer(mutating: bytes.start).storeBytes(
        of: Int32(count + 1).littleEndian, toByteOffset: 8, as: Int32.self)
      array = Value(bytes)
    }
    unsafe RowLayout.store(element, storage, at: UnsafeMutableRawPointer(mutating: bytes.start) + 16 + size * index)
    return true
  }

  /// Puts an element of any length into an array of `count`: what lies behind the old one moves.
  private func put(
    _ element: Bytes, at index: Int, of count: Int, in slot: Int, _ array: inout Value
  ) throws(SQLError) -> Bool {
    var bytes = array.bytes
    let data = 16 + 4 * count
    if index == count {
      let length = bytes.count
      guard let home = homes[slot], !bytes.overlaps(element), length + 4 + element.count < 1 << 30 else { return false }
      bytes = try longer(bytes, by: 4 + element.count, home, slot)
      let start = unsafe UnsafeMutableRawPointer(mutating: bytes.start)
      unsafe (start + data + 4).copyMemory(from: start + data, byteCount: length - data)
      unsafe (start + length + 4).copyMemory(from: element.start, byteCount: element.count)
      unsafe start.storeBytes(
        of: UInt32(length - data + element.count).littleEndian, toByteOffset: data, as: UInt32.self)
      unsafe start.storeBytes(of: Int32(count + 1).littleEndian, toByteOffset: 8, as: Int32.self)
      array = Value(bytes)
      return true
    }
    let first = index == 0 ? 0 : Int(bytes.load(12 + 4 * index, as: UInt32.self))
    let end = Int(bytes.load(16 + 4 * index, as: UInt32.self))
    let (length, more) = (bytes.count, element.count - (end - first))
    // An element of the array itself would move with the others.
    guard let home = homes[slot], !bytes.overlaps(element), length + more < 1 << 30 else { return false }
    if more > 0 { bytes = try longer(bytes, by: more, home, slot) }
    let start = unsafe UnsafeMutableRawPointer(mutating: bytes.start)
    if more != 0 {
      let rest = unsafe start + data + end
      unsafe (rest + more).copyMemory(from: rest, byteCount: length - data - end)
      for place in stride(from: 16 + 4 * index, to: data, by: 4) {
        let end = Int(bytes.load(place, as: UInt32.self)) + more
        unsafe start.storeBytes(of: UInt32(end).littleEndian, toByteOffset: place, as: UInt32.self)
      }
    }
    unsafe (start + data + first).copyMemory(from: element.start, byteCount: element.count)
    if more < 0, let home = homes[slot] { bytes = home.shorten(bytes, to: length + more) }
    array = Value(bytes)
    return true
  }

  private func longer(_ bytes: Bytes, by size: Int, _ home: Arena, _ slot: Int) throws(SQLError) -> Bytes {
    if let longer = home.lengthen(bytes, by: size) { return longer }
    try StatementMemory.require(2 * bytes.count)
    let spare = spares[slot] ?? Arena(initialBytes: 64)
    spare.reset()
    let copy = spare.copy(bytes, room: bytes.count + size)
    spares[slot] = home
    homes[slot] = spare
    guard let longer = spare.lengthen(copy, by: size) else { preconditionFailure("there is room for it") }
    return longer
  }

  /// No variable has a value any more.
  package func reset() {
    guard isUsed else { return }
    for index in homes.indices {
      homes[index]?.reset()
      spares[index]?.reset()
    }
    isUsed = false
  }
}
