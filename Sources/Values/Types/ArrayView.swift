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

  private func variable(_ index: Int) throws(SQLError) -> Bytes {
    let data = body + 4 * count
    let end = Int(bytes.load(body + 4 * index, as: UInt32.self))
    let start = index == 0 ? 0 : Int(bytes.load(body + 4 * index - 4, as: UInt32.self))
    guard start <= end, data + end <= bytes.count else { throw ArrayView.damaged() }
    return bytes[data + start..<data + end]
  }

  /// The element at subscripts counted as SQL does; nil when they are outside or of another number.
  package func offset(_ subscripts: [Int]) -> Int? {
    guard subscripts.count == dimensions, dimensions > 0 else { return nil }
    var offset = 0
    for (d, subscriptValue) in subscripts.enumerated() {
      let at = subscriptValue - lowerBound(d)
      guard at >= 0, at < length(d) else { return nil }
      offset = offset * length(d) + at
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

  /// The elements of two arrays, copied as they lie; nil unless both have one dimension and no null.
  static func joined(
    _ x: ArrayView, _ y: ArrayView, element: TypeID, lowerBound: Int, _ arena: Arena
  ) throws(SQLError) -> Value? {
    let (count, size) = (x.count + y.count, x.bytes.count + y.bytes.count - 16)
    guard x.isPlain, y.isPlain, x.element == element, y.element == element, count <= ArrayBuilder.elementLimit,
      size < 1 << 30, x.storage.fixedSize.map({ size == 16 + count * $0 }) ?? true
    else { return nil }
    try StatementMemory.require(size)
    // Elements of a fixed size are all data.
    let (first, second) = x.storage.fixedSize == nil ? (16 + 4 * x.count, 16 + 4 * y.count) : (16, 16)
    let bytes = unsafe try arena.build(capacity: size) { start in
      var at = 0
      for part in [
        x.bytes[0..<first], y.bytes[16..<second], x.bytes[first..<x.bytes.count], y.bytes[second..<y.bytes.count],
      ] {
        unsafe (start + at).copyMemory(from: part.start, byteCount: part.count)
        at += part.count
      }
      unsafe start.storeBytes(of: Int32(count).littleEndian, toByteOffset: 8, as: Int32.self)
      unsafe start.storeBytes(of: Int32(lowerBound).littleEndian, toByteOffset: 12, as: Int32.self)
      for place in stride(from: 16, to: second, by: 4) {
        let end = y.bytes.load(place, as: UInt32.self) &+ UInt32(x.bytes.count - first)
        unsafe start.storeBytes(of: end.littleEndian, toByteOffset: first + place - 16, as: UInt32.self)
      }
      return size
    }
    return Value(bytes)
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
  private var isPlain: Bool { dimensions == 1 && bitmap == 0 }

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
    try make(values, element: element, dimensions: values.isEmpty ? [] : [(values.count, 1)], arena)
  }

  /// An array of any dimensions: the product of the lengths is the number of values.
  package static func make(
    _ values: [Value], element: TypeID, dimensions: [(length: Int, lowerBound: Int)], _ arena: Arena
  ) throws(SQLError) -> Value {
    guard dimensions.count <= 6 else {
      throw SQLError(
        .programLimit, "number of array dimensions (\(dimensions.count)) exceeds the maximum allowed (6)")
    }
    guard values.count <= elementLimit else {
      throw SQLError(.programLimit, "array size exceeds the maximum allowed (\(elementLimit))")
    }
    let storage = TypeTable.storage(of: element)
    try StatementMemory.require(values.count * (storage.fixedSize ?? 16))
    var buffer = ByteBuffer(capacity: 24 + values.count * (storage.fixedSize ?? 16))
    let hasNull = values.contains { $0.isNull }
    buffer.append(little: element.rawValue)
    buffer.append(UInt8(dimensions.count))
    buffer.append(hasNull ? 1 as UInt8 : 0)
    buffer.append(little: UInt16(0))
    for (length, lowerBound) in dimensions {
      buffer.append(little: Int32(length))
      buffer.append(little: Int32(truncatingIfNeeded: lowerBound))
    }
    if hasNull {
      let bitmap = buffer.count
      buffer.append(repeating: 0, count: (values.count + 7) / 8)
      for (index, value) in values.enumerated() where value.isNull {
        buffer[bitmap + index / 8] |= 1 << UInt8(index & 7)
      }
    }
    if storage.fixedSize != nil {
      for value in values { RowLayout.appendFixed(value, storage, &buffer) }
    } else {
      var end = 0
      for value in values {
        if !value.isNull { end += storage == .numeric ? NumericCodec.packedSize(value) : value.bytes.count }
        guard end < 1 << 30 else {
          throw SQLError(.programLimit, "array size exceeds the maximum allowed (1073741823)")
        }
        buffer.append(little: UInt32(end))
      }
      for value in values where !value.isNull {
        if storage == .numeric { NumericCodec.pack(value, into: &buffer) } else { buffer.append(value.bytes) }
      }
    }
    return Value(buffer.copied(into: arena))
  }
}
