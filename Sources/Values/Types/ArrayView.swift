package import Syntax

// Arrays: self-describing bytes, so that an array is one value like any other.
//
//   offset  size        field
//   0       4           the element type's oid, little-endian like everything here
//   4       1           d, the number of dimensions, 0…6 (0: the empty array)
//   5       1           1 if any element is null, else 0
//   6       2           zero
//   8       8·d         per dimension: length Int32, lower bound Int32
//   …       ⌈n/8⌉       null bitmap, only if there is a null; n is the product of the lengths
//   …       n·size      elements of a fixed-size type, as in a row's fixed section
//   or      4·n, data   elements of a variable type: their ends (UInt32, relative to the data's start), then their bytes

/// A view of an array's bytes.
package struct ArrayView {
  package let bytes: Bytes
  package let element: TypeID
  package let dimensions: Int
  package let count: Int
  private let storage: StorageClass
  private let bitmap: Int
  private let body: Int

  static func damaged() -> SQLError { RowLayout.damaged("an array value is not in its form") }

  package init(_ bytes: Bytes) throws(SQLError) {
    guard bytes.count >= 8 else { throw ArrayView.damaged() }
    self.bytes = bytes
    element = TypeID(bytes.load(0, as: UInt32.self))
    dimensions = Int(bytes[4])
    storage = TypeTable.storage(of: element)
    guard dimensions <= 6, bytes.count >= 8 + 8 * dimensions else { throw ArrayView.damaged() }
    var n = dimensions == 0 ? 0 : 1
    for d in 0..<dimensions {
      let length = Int(bytes.load(8 + 8 * d, as: Int32.self))
      guard length > 0, length <= 1 << 27, n <= 1 << 27 else { throw ArrayView.damaged() }
      n *= length
    }
    guard n <= 1 << 27 else { throw ArrayView.damaged() }
    count = n
    let start = 8 + 8 * dimensions
    bitmap = bytes[5] != 0 ? start : 0
    body = start + (bytes[5] != 0 ? (n + 7) / 8 : 0)
    guard bytes.count >= body + n * (storage.fixedSize ?? 4) else { throw ArrayView.damaged() }
  }

  package func length(_ dimension: Int) -> Int { Int(bytes.load(8 + 8 * dimension, as: Int32.self)) }
  package func lowerBound(_ dimension: Int) -> Int { Int(bytes.load(12 + 8 * dimension, as: Int32.self)) }

  /// Element `index` in storage order; its bytes are borrowed from the array.
  package func value(_ index: Int) throws(SQLError) -> Value {
    guard index >= 0, index < count else { return .null }
    if bitmap != 0, bytes[bitmap + index / 8] & (1 << UInt8(index & 7)) != 0 { return .null }
    switch storage {
    case .bool: return Value(bytes[body + index] != 0)
    case .int16: return Value(Int64(bytes.load(body + 2 * index, as: Int16.self)))
    case .int32: return Value(Int64(bytes.load(body + 4 * index, as: Int32.self)))
    case .oid: return Value(Int64(bytes.load(body + 4 * index, as: UInt32.self)))
    case .int64: return Value(bytes.load(body + 8 * index, as: Int64.self))
    case .float32: return Value(Double(Float(bitPattern: bytes.load(body + 4 * index, as: UInt32.self))))
    case .float64: return Value(Double(bitPattern: bytes.load(body + 8 * index, as: UInt64.self)))
    case .fixed16: return Value(bytes[body + 16 * index..<body + 16 * index + 16])
    case .numeric: return try NumericCodec.unpack(try variable(index))
    case .variable: return Value(try variable(index))
    }
  }

  /// Whether an element is this number, where they are integers without nulls, which are compared as they lie; else nil.
  func hasNumber(_ number: Value) -> Bool? {
    guard bitmap == 0, number.kind == .int else { return nil }
    switch storage {
    case .int32: return (0..<count).contains { Int64(bytes.load(body &+ 4 &* $0, as: Int32.self)) == number.int }
    case .int64: return (0..<count).contains { bytes.load(body &+ 8 &* $0, as: Int64.self) == number.int }
    default: return nil
    }
  }

  private func variable(_ index: Int) throws(SQLError) -> Bytes {
    let data = body + 4 * count
    let end = Int(bytes.load(body + 4 * index, as: UInt32.self))
    let start = index == 0 ? 0 : Int(bytes.load(body + 4 * index - 4, as: UInt32.self))
    guard start <= end, data + end <= bytes.count else { throw ArrayView.damaged() }
    return bytes[data + start..<data + end]
  }

  var shape: [(length: Int, lowerBound: Int)] { (0..<dimensions).map { (length($0), lowerBound($0)) } }

  /// The element at subscripts counted as SQL does; nil when they are null, outside or of another number.
  func offset(_ subscripts: Arguments) -> Int? {
    Self.offset(subscripts, dimensions: dimensions) { (length($0), lowerBound($0)) }
  }

  @inline(__always)
  static func offset(_ subscripts: Arguments, dimensions: Int, _ dimension: (Int) -> (length: Int, lowerBound: Int))
    -> Int?
  {
    guard subscripts.count == dimensions, dimensions > 0 else { return nil }
    var offset = 0
    for d in 0..<dimensions {
      let (length, lowerBound) = dimension(d)
      let at = Int(subscripts[d].int) - lowerBound
      guard !subscripts[d].isNull, at >= 0, at < length else { return nil }
      offset = offset * length + at
    }
    return offset
  }

  package var values: [Value] {
    get throws(SQLError) {
      try StatementMemory.require(count * MemoryLayout<Value>.stride)
      var list: [Value] = []
      list.reserveCapacity(count)
      for index in 0..<count { list.append(try value(index)) }
      return list
    }
  }

  /// Stretches of arrays' elements as one array. Without nulls they are copied as they lie.
  static func joined(
    _ parts: some Collection<(array: ArrayView, elements: Range<Int>)>, element: TypeID,
    dimensions: some Collection<(length: Int, lowerBound: Int)>,
    _ arena: Arena
  ) throws(SQLError) -> Value {
    let count = parts.reduce(0) { $0 + $1.elements.count }
    let storage = element.storage
    guard parts.allSatisfy({ !$0.array.mayHaveNulls && $0.array.storage == storage }) else {
      try StatementMemory.require(count * MemoryLayout<Value>.stride)
      var values: [Value] = []
      values.reserveCapacity(count)
      for (array, elements) in parts { for index in elements { values.append(try array.value(index)) } }
      return try ArrayBuilder.make(values, element: element, dimensions: Array(dimensions), arena)
    }
    var dataSize = 0
    for (array, elements) in parts { dataSize += try array.data(elements).count }
    let endsSize = storage.fixedSize == nil ? 4 * count : 0
    return unsafe try ArrayBuilder.build(count, element, dimensions, hasNull: false, endsSize + dataSize, arena) {
      (body) throws(SQLError) in
      var (ends, size) = unsafe (body, 0)
      for (array, elements) in parts {
        let data = try array.data(elements)
        unsafe (body + endsSize + size).copyMemory(from: data.start, byteCount: data.count)
        if endsSize > 0 {
          let shift = size - array.start(elements.lowerBound)
          for index in elements {
            unsafe ends.storeBytes(
              of: UInt32(truncatingIfNeeded: array.start(index + 1) + shift).littleEndian, as: UInt32.self)
            unsafe ends += 4
          }
        }
        size += data.count
      }
    }
  }

  /// Where an element of a variable type begins in the data, or the last one ends.
  private func start(_ index: Int) -> Int { index == 0 ? 0 : Int(bytes.load(body + 4 * index - 4, as: UInt32.self)) }

  private func data(_ elements: Range<Int>) throws(SQLError) -> Bytes {
    if let size = storage.fixedSize {
      return bytes[body + size * elements.lowerBound..<body + size * elements.upperBound]
    }
    let (data, from, to) = (body + 4 * count, start(elements.lowerBound), start(elements.upperBound))
    guard from <= to, data + to <= bytes.count else { throw ArrayView.damaged() }
    return bytes[data + from..<data + to]
  }

  /// Nil unless the elements are integers of four or eight bytes, and none is null.
  func contains(integer wanted: Int64) -> Bool? {
    guard bitmap == 0 else { return nil }
    switch storage {
    case .int32: return (0..<count).contains { Int64(bytes.load(body + 4 * $0, as: Int32.self)) == wanted }
    case .int64: return (0..<count).contains { bytes.load(body + 8 * $0, as: Int64.self) == wanted }
    default: return nil
    }
  }

  var mayHaveNulls: Bool { bitmap != 0 }

  /// How many elements, which rise and are not null, are at most `bound`; nil unless they are stored as integers.
  func countOfIntegers(upTo bound: Value) -> Int? {
    func search<T: FixedWidthInteger & BitwiseCopyable>(_: T.Type) -> Int {
      var (low, high) = (0, count)
      while low < high {
        let middle = (low &+ high) >> 1
        // Half of the comparisons go each way, so that a branch could not be foreseen.
        let above = Int64(bytes.load(body &+ middle &* MemoryLayout<T>.size, as: T.self)) > bound.int ? -1 : 0
        high &+= (middle &- high) & above
        low &+= (middle &+ 1 &- low) & ~above
      }
      return low
    }
    return storage == .int32 ? search(Int32.self) : storage == .int64 ? search(Int64.self) : nil
  }

  /// PostgreSQL's array_cmp: elements, then the number of them, then the dimensions.
  static func compare(_ a: Bytes, _ b: Bytes) -> Int {
    guard let x = try? ArrayView(a), let y = try? ArrayView(b), let order = ValueOrder(x.element) else {
      return a.compare(b)
    }
    for index in 0..<min(x.count, y.count) {
      guard let p = try? x.value(index), let q = try? y.value(index) else { return a.compare(b) }
      if p.isNull || q.isNull {
        if p.isNull && q.isNull { continue }
        return p.isNull ? 1 : -1
      }
      let result = order.compare(p, q)
      if result != 0 { return result }
    }
    if x.count != y.count { return x.count < y.count ? -1 : 1 }
    if x.dimensions != y.dimensions { return x.dimensions < y.dimensions ? -1 : 1 }
    for d in 0..<x.dimensions {
      if x.length(d) != y.length(d) { return x.length(d) < y.length(d) ? -1 : 1 }
      if x.lowerBound(d) != y.lowerBound(d) { return x.lowerBound(d) < y.lowerBound(d) ? -1 : 1 }
    }
    return 0
  }

  /// The catalog's vectors: the shorter first, then by elements. Where they begin to count does not matter.
  static func compareVectors(_ a: Bytes, _ b: Bytes) -> Int {
    guard let x = try? ArrayView(a), let y = try? ArrayView(b) else { return a.compare(b) }
    if x.count != y.count { return x.count < y.count ? -1 : 1 }
    for index in 0..<x.count {
      guard let p = try? x.value(index), let q = try? y.value(index) else { return a.compare(b) }
      if p.int != q.int { return p.int < q.int ? -1 : 1 }
    }
    return 0
  }

  static func hash(_ bytes: Bytes) -> UInt64 {
    guard let view = try? ArrayView(bytes), let order = ValueOrder(view.element) else { return ValueOrder.hash(bytes) }
    var hash: UInt64 = 1
    for index in 0..<view.count {
      let value = (try? view.value(index)) ?? .null
      hash = ValueOrder.mix(hash &* 31 &+ (value.isNull ? 0 : order.hash(value)))
    }
    return hash
  }
}

/// Writes arrays.
package enum ArrayBuilder {
  static let elementLimit = (1 << 27) - 1

  /// A one-dimensional array with lower bound 1; empty for no elements.
  package static func make(_ values: [Value], element: TypeID, _ arena: Arena) throws(SQLError) -> Value {
    try write(values, element, line(values.count), arena)
  }

  static func make(of items: Arguments, element: TypeID, _ arena: Arena) throws(SQLError) -> Value {
    try write((0..<items.count).lazy.map { items[$0] }, element, line(items.count), arena)
  }

  /// Their dimensions. Most arrays are short, and a list of its own would take as long as the elements.
  static func line(_ count: Int) -> Repeated<(length: Int, lowerBound: Int)> {
    repeatElement((count, 1), count: min(count, 1))
  }

  /// An array of any dimensions: the product of the lengths is the number of values.
  package static func make(
    _ values: [Value], element: TypeID, dimensions: [(length: Int, lowerBound: Int)], _ arena: Arena
  ) throws(SQLError) -> Value {
    try write(values, element, dimensions, arena)
  }

  private static func write(
    _ values: some Collection<Value>, _ element: TypeID, _ dimensions: some Collection<(length: Int, lowerBound: Int)>,
    _ arena: Arena
  ) throws(SQLError) -> Value {
    let storage = element.storage
    var (hasNull, dataSize) = (false, 0)
    for value in values {
      if value.isNull {
        hasNull = true
      } else if storage.fixedSize == nil {
        dataSize += RowLayout.size(of: value, storage)
      }
    }
    let (bitmapSize, stride) = (hasNull ? (values.count + 7) / 8 : 0, storage.fixedSize ?? 4)
    let data = bitmapSize + stride * values.count
    return unsafe try build(values.count, element, dimensions, hasNull: hasNull, data + dataSize, arena) { body in
      if hasNull { unsafe body.initializeMemory(as: UInt8.self, repeating: 0, count: data) }
      var end = 0
      for (index, value) in values.enumerated() {
        let own = unsafe body + bitmapSize + stride * index
        if value.isNull {
          unsafe body.assumingMemoryBound(to: UInt8.self)[index / 8] |= 1 << UInt8(index & 7)
        } else {
          end += unsafe RowLayout.write(value, storage, at: storage.fixedSize == nil ? body + data + end : own)
        }
        if storage.fixedSize == nil { unsafe own.storeBytes(of: UInt32(end).littleEndian, as: UInt32.self) }
      }
    }
  }

  /// Checks the limits and writes the head; `fill` writes the `size` bytes behind that.
  @unsafe @inline(__always)
  fileprivate static func build(
    _ count: Int, _ element: TypeID, _ dimensions: some Collection<(length: Int, lowerBound: Int)>, hasNull: Bool,
    _ size: Int,
    _ arena: Arena, _ fill: (UnsafeMutableRawPointer) throws(SQLError) -> Void
  ) throws(SQLError) -> Value {
    guard dimensions.count <= 6 else {
      throw SQLError(
        .programLimit, "number of array dimensions (\(dimensions.count)) exceeds the maximum allowed (6)")
    }
    guard count <= elementLimit, size < 1 << 30 else {
      let limit = count > elementLimit ? elementLimit : 1 << 30 - 1
      throw SQLError(.programLimit, "array size exceeds the maximum allowed (\(limit))")
    }
    try StatementMemory.require(size)
    let head = 8 + 8 * dimensions.count
    let start = unsafe arena.allocate(head + size)
    func put(_ word: Int, at offset: Int) {
      unsafe start.storeBytes(of: UInt32(truncatingIfNeeded: word).littleEndian, toByteOffset: offset, as: UInt32.self)
    }
    put(Int(element.rawValue), at: 0)
    put(dimensions.count | (hasNull ? 1 << 8 : 0), at: 4)
    for (d, (length, lowerBound)) in dimensions.enumerated() {
      put(length, at: 8 + 8 * d)
      put(lowerBound, at: 12 + 8 * d)
    }
    unsafe try fill(start + head)
    return unsafe Value(Bytes(start: start, count: head + size))
  }
}
