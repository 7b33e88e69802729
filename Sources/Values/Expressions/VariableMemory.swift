internal import Platform
package import Syntax

/// Where the variables of a function keep what is more than a word.
///
/// Each has two arenas: a new value is copied to the second before the first is emptied, because it may be made of the old.
@safe package final class VariableMemory {
  @safe @exclusivity(unchecked) private var homes: [Arena?]
  @safe @exclusivity(unchecked) private var spares: [Arena?]
  @safe @exclusivity(unchecked) private var isUsed = false
  /// By slot, as far as arrays have had costly changes: those since it was read whole, and what it was when it was last open.
  @safe @exclusivity(unchecked) private var arrays: [(moves: Int, open: OpenArray?)] = []
  private lazy var scratch = Arena(initialBytes: 64)
  /// The large values that the caller has lent.
  @safe @exclusivity(unchecked) private var lent: [Bytes] = []
  /// Those that were asked for: of a slot's home, or without a slot of all that is lent.
  @safe @exclusivity(unchecked) private var tenures: [(slot: Int?, tenure: Tenure)] = []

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
    defer { if slot < arrays.count { arrays[slot] = (0, nil) } }
    return inNextHome(slot) { value.copied(into: $0) }
  }

  /// Copies the fields of a record, which have one home together: that of `slot`.
  @unsafe package func keep(_ row: Arguments, in slot: Int, as fields: UnsafeMutablePointer<Value>) {
    inNextHome(slot) { home in for index in 0..<row.count { unsafe fields[index] = row[index].copied(into: home) } }
  }

  /// With an empty arena. What the variable has stays until the next call.
  @inline(__always)
  private func inNextHome<R, E>(_ slot: Int, _ body: (Arena) throws(E) -> R) throws(E) -> R {
    isUsed = true
    willChange(slot)
    swap(&homes[slot], &spares[slot])
    if homes[slot] == nil { homes[slot] = Arena(initialBytes: 64) }
    return unsafe try homes[slot].uncounted.unsafelyUnwrapped.use { (home) throws(E) in
      home.reset()
      return try body(home)
    }
  }

  // MARK: Tenures

  /// Of a value that stays as it is until `endCall`.
  @inline(__always)
  package func noteLent(_ value: Value) {
    if value.kind == .bytes, value.bytes.count >= DocumentOutlines.sizesBytes.lowerBound { lent.append(value.bytes) }
  }

  /// Nil unless the bytes are a part of what a variable holds, or of what was lent.
  package func tenure(of bytes: Bytes) -> Tenure? {
    let slot = homes.firstIndex { $0?.contains(bytes) == true }
    guard slot != nil || lent.contains(where: { $0.contains(part: bytes) }) else { return nil }
    if let known = tenures.first(where: { $0.slot == slot }) { return known.tenure }
    let tenure = Tenure()
    tenures.append((slot, tenure))
    return tenure
  }

  @inline(__always)
  private func willChange(_ slot: Int) { if !tenures.isEmpty { endTenure(of: slot) } }

  @inline(never)
  private func endTenure(of slot: Int) {
    if let place = tenures.firstIndex(where: { $0.slot == slot }) { tenures.remove(at: place).tenure.end() }
  }

  /// Also of a call that fails.
  @inline(__always)
  package func endCall() {
    if !lent.isEmpty { lent.removeAll(keepingCapacity: true) }
    while !tenures.isEmpty { tenures.removeLast().tenure.end() }
  }

  // MARK: Arrays

  /// Moving a shorter array takes no longer than a step does anyway.
  private static let leastOpenedBytes = 1024
  /// Opening and closing an array take about as long as moving it so often; making it anew a quarter of that.
  private static let movesToOpen = 32

  package var mayHaveOpenArrays: Bool { !arrays.isEmpty }

  func openArray(in slot: Int) -> Uncounted<OpenArray> {
    guard let open = unsafe arrays[slot].open.uncounted else { preconditionFailure("it was opened here") }
    return unsafe open
  }

  /// Before all of a variable is read, of whatever type: gives an open array its stored form.
  package func close(_ value: inout Value, in slot: Int) throws(SQLError) {
    guard slot < arrays.count else { return }
    arrays[slot].moves = 0
    if value.isOpened, let open = arrays[slot].open { value = try inNextHome(slot, open.stored) }
  }

  func put(
    _ element: Value, at place: ArrayPlace, in variable: ArrayVariable, _ array: inout Value, _ arena: Arena
  ) throws(SQLError) {
    let slot = variable.slot
    willChange(slot)
    if array.isOpened {
      if unsafe try openArray(in: slot).use({ (open) throws(SQLError) in try open.put(element, at: place) }) { return }
      try close(&array, in: slot)
    }
    let sizeBytes = array.bytes.count
    var moves = 1
    if try putInPlace(element, variable.storage, at: place, in: slot, &array) {
      if array.bytes.count == sizeBytes || variable.storage.fixedSize != nil && array.bytes[5] == 0 { return }
    } else {
      let changed = try ArrayAssignment.putting(element, at: place, in: array, of: variable.element, arena)
      (array, moves) = (inNextHome(slot) { changed.copied(into: $0) }, Self.movesToOpen / 4)
    }
    guard sizeBytes >= Self.leastOpenedBytes, variable.mayOpen else { return }
    while arrays.count <= slot { arrays.append((0, nil)) }
    arrays[slot] = (arrays[slot].moves + moves, nil)
    guard arrays[slot].moves >= Self.movesToOpen, !ProcessMemory.isTight,
      let open = try OpenArray(array.bytes, of: variable.element)
    else { return }
    (arrays[slot].open, array) = (open, .opened)
    homes[slot]?.reset()
    spares[slot]?.reset()
  }

  /// Puts an element into an array where that lies, also behind the last one.
  ///
  /// - Returns: false where the array has to be made anew.
  private func putInPlace(
    _ element: Value, _ storage: StorageClass, at place: ArrayPlace, in slot: Int, _ array: inout Value
  ) throws(SQLError) -> Bool {
    let subscripts: Arguments?
    switch place {
    case .subscripts(let given): subscripts = given
    case .behind: subscripts = nil
    case .before: return false
    }
    guard array.kind == .bytes, case var bytes = array.bytes,
      bytes.count >= 16, Int(bytes[4]) == subscripts?.count ?? 1, homes[slot]?.isLast(bytes) == true
    else { return false }
    let (dimensions, hasNull) = (Int(bytes[4]), bytes[5] != 0)
    var (count, index) = (1, 0)
    for dimension in 0..<dimensions {
      let length = Int(bytes.load(8 + 8 * dimension, as: Int32.self))
      var place = length
      if let subscripts {
        if subscripts[dimension].isNull { return false }
        place = Int(subscripts[dimension].int) - Int(bytes.load(12 + 8 * dimension, as: Int32.self))
      }
      if dimensions == 1, place > length || place == length && (hasNull || element.isNull) {
        return try putWithNulls(element, storage, at: place, slot, &array)
      }
      guard !element.isNull, place >= 0, place < length || place == length && dimensions == 1 else { return false }
      (count, index) = (count * length, index * length + place)
    }
    guard index < ArrayBuilder.elementLimit else { return false }
    let bitmap = 8 + 8 * dimensions
    let body = bitmap + (hasNull ? (count + 7) / 8 : 0)
    // An array without nulls has no bitmap.
    if hasNull, !Self.hasNull(in: bytes[bitmap..<body], besides: index) { return false }
    if let size = storage.fixedSize {
      if index == count { bytes = try longer(bytes, by: size, slot) }
      unsafe RowLayout.store(element, storage, at: UnsafeMutableRawPointer(mutating: bytes.start) + body + size * index)
    } else {
      let data = storage == .numeric ? packed(element) : element.bytes
      // An element of the array itself would move with the others.
      guard !bytes.overlaps(data), bytes.count + 4 + data.count < 1 << 30 else { return false }
      bytes =
        index == count
        ? try appending(data, to: bytes, of: count, slot)
        : try replacing(index, by: data, in: bytes, ends: body..<body + 4 * count, slot)
    }
    let start = unsafe UnsafeMutableRawPointer(mutating: bytes.start)
    if index == count { unsafe start.storeBytes(of: Int32(count + 1).littleEndian, toByteOffset: 8, as: Int32.self) }
    if hasNull {
      let others = bytes[bitmap + index / 8] & ~(1 << UInt8(index & 7))
      unsafe start.storeBytes(of: others, toByteOffset: bitmap + index / 8, as: UInt8.self)
    }
    array = Value(bytes)
    return true
  }

  /// Behind the last element of one dimension, where that leaves the array with a null: all between them are null, too.
  private func putWithNulls(
    _ element: Value, _ storage: StorageClass, at index: Int, _ slot: Int, _ array: inout Value
  ) throws(SQLError) -> Bool {
    let old = array.bytes
    let (count, size) = (Int(old.load(8, as: Int32.self)), storage.fixedSize ?? 4)
    let own = element.isNull || storage.fixedSize != nil ? nil : storage == .numeric ? packed(element) : element.bytes
    let (oldBody, body) = (16 + (old[5] == 0 ? 0 : (count + 7) / 8), 16 + (index + 8) / 8)
    let (oldData, data) = (oldBody + size * count, body + size * (index + 1))
    let (dataCount, more) = (old.count - oldData, data - oldData + (own?.count ?? 0))
    // A far leap is made anew, within the statement's bounds.
    guard index - count < 1024, index < ArrayBuilder.elementLimit, old.count + more < 1 << 30,
      Int(old.load(12, as: Int32.self)) + index < Int32.max, element.kind != .bytes || !old.overlaps(element.bytes)
    else { return false }
    let bytes = try longer(old, by: more, slot)
    let start = unsafe UnsafeMutableRawPointer(mutating: bytes.start)
    unsafe (start + data).copyMemory(from: start + oldData, byteCount: dataCount)
    if body > oldBody { unsafe (start + body).copyMemory(from: start + oldBody, byteCount: size * count) }
    for empty in [oldBody..<body, body + size * count..<data] {
      unsafe (start + empty.lowerBound).initializeMemory(as: UInt8.self, repeating: 0, count: empty.count)
    }
    for place in count...index {
      let isNull = place < index || element.isNull
      if isNull {
        unsafe start.storeBytes(
          of: bytes[16 + place / 8] | 1 << UInt8(place & 7), toByteOffset: 16 + place / 8, as: UInt8.self)
      }
      if storage.fixedSize == nil {
        let end = UInt32(dataCount + (isNull ? 0 : own?.count ?? 0))
        unsafe start.storeBytes(of: end.littleEndian, toByteOffset: body + 4 * place, as: UInt32.self)
      } else if !isNull {
        unsafe RowLayout.store(element, storage, at: start + body + size * place)
      }
    }
    if let own { unsafe (start + data + dataCount).copyMemory(from: own.start, byteCount: own.count) }
    unsafe start.storeBytes(of: 1, toByteOffset: 5, as: UInt8.self)
    unsafe start.storeBytes(of: Int32(index + 1).littleEndian, toByteOffset: 8, as: Int32.self)
    array = Value(bytes)
    return true
  }

  /// It looks outwards: who fills an array from either end has the next null beside him.
  private static func hasNull(in bitmap: Bytes, besides index: Int) -> Bool {
    let own = index / 8
    if bitmap[own] & ~(1 << UInt8(index & 7)) != 0 { return true }
    return (1..<max(bitmap.count, 1)).contains { distance in
      own + distance < bitmap.count && bitmap[own + distance] != 0 || distance <= own && bitmap[own - distance] != 0
    }
  }

  private func packed(_ number: Value) -> Bytes {
    scratch.reset()
    let start = unsafe scratch.allocate(NumericCodec.packedSize(number))
    return unsafe Bytes(start: start, count: NumericCodec.pack(number, at: start))
  }

  /// An element of any length behind `count` others, which make room for its end.
  private func appending(
    _ element: Bytes, to array: Bytes, of count: Int, _ slot: Int
  ) throws(SQLError) -> Bytes {
    let (data, length) = (16 + 4 * count, array.count)
    let bytes = try longer(array, by: 4 + element.count, slot)
    let start = unsafe UnsafeMutableRawPointer(mutating: bytes.start)
    unsafe (start + data + 4).copyMemory(from: start + data, byteCount: length - data)
    unsafe (start + length + 4).copyMemory(from: element.start, byteCount: element.count)
    unsafe start.storeBytes(of: UInt32(length - data + element.count).littleEndian, toByteOffset: data, as: UInt32.self)
    return bytes
  }

  /// Another element of any length: what lies behind the old one moves.
  private func replacing(
    _ index: Int, by element: Bytes, in array: Bytes, ends: Range<Int>, _ slot: Int
  ) throws(SQLError) -> Bytes {
    let (own, data) = (ends.lowerBound + 4 * index, ends.upperBound)
    let first = index == 0 ? 0 : Int(array.load(own - 4, as: UInt32.self))
    let end = Int(array.load(own, as: UInt32.self))
    let (length, more) = (array.count, element.count - (end - first))
    let bytes = more > 0 ? try longer(array, by: more, slot) : array
    let start = unsafe UnsafeMutableRawPointer(mutating: bytes.start)
    if more != 0 {
      let rest = unsafe start + data + end
      unsafe (rest + more).copyMemory(from: rest, byteCount: length - data - end)
      for place in stride(from: own, to: data, by: 4) {
        let end = Int(bytes.load(place, as: UInt32.self)) + more
        unsafe start.storeBytes(of: UInt32(end).littleEndian, toByteOffset: place, as: UInt32.self)
      }
    }
    unsafe (start + data + first).copyMemory(from: element.start, byteCount: element.count)
    return more < 0 ? homes[slot]?.shorten(bytes, to: length + more) ?? bytes : bytes
  }

  private func longer(_ bytes: Bytes, by size: Int, _ slot: Int) throws(SQLError) -> Bytes {
    if let longer = homes[slot]?.lengthen(bytes, by: size) { return longer }
    try StatementMemory.require(2 * bytes.count)
    let longer = inNextHome(slot) { $0.lengthen($0.copy(bytes, room: bytes.count + size), by: size) }
    guard let longer else { preconditionFailure("there is room for it") }
    return longer
  }

  /// No variable has a value any more.
  package func reset() {
    endCall()
    guard isUsed else { return }
    for index in homes.indices {
      homes[index]?.reset()
      spares[index]?.reset()
    }
    if !arrays.isEmpty { arrays = [] }
    isUsed = false
  }
}
