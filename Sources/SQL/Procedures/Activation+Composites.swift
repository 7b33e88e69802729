internal import Syntax
internal import Values

/// Variables of composite types, and the parts of values that are assigned.
extension Activation {
  /// A row as a value of a composite type: field by field. What is too much is left out, what is missing is null.
  func composite(_ row: [Value], _ types: [SQLType], _ wanted: SQLType) throws(SQLError) -> Value {
    let own = try fieldTypes(of: wanted)
    let fields = try own.indices.map { (index) throws(SQLError) in
      index < row.count ? try convert(row[index], types[index], own[index]) : .null
    }
    let value = try TypeCodec.makeRecord(fields, own, evaluator.arena)
    return wanted.domain == 0 ? value : try convert(value, wanted.base, wanted)
  }

  /// Whether columns of these types are the fields of a composite type as they are.
  func isRow(_ types: [SQLType], of type: SQLType) throws(SQLError) -> Bool {
    try types == fieldTypes(of: type) && type.domain == 0
  }

  private func fieldTypes(of type: SQLType) throws(SQLError) -> [SQLType] {
    let epoch = epochNumber
    if let lastFields, lastFields.epoch == epoch, lastFields.of == type.id { return lastFields.types }
    let types = try attributes(of: type).map(\.type)
    lastFields = (epoch, type.id, types)
    return types
  }

  private func attributes(of type: SQLType) throws(SQLError) -> [Attribute] {
    guard let attributes = TypeScope.attributes(type.id) else {
      throw SQLError(.undefinedObject, "type \"\(type.description)\" does not exist")
    }
    return attributes
  }

  /// The fields of a value that is a row.
  func row(_ value: Value, _ type: SQLType) throws(SQLError) -> RecordFields {
    let view = try RecordView(value.bytes)
    defer { withExtendedLifetime(view) {} }
    guard let attributes = TypeScope.attributes(type.id) else {
      let values = try view.values.map { $0.copied(into: evaluator.arena) }
      return RecordFields(
        values: values, names: (0..<view.count).map { view.name($0) ?? "f\($0 + 1)" }, types: view.types)
    }
    var values: [Value] = []
    for index in attributes.indices { values.append(try view.value(index)) }
    return RecordFields(values: values, names: attributes.map(\.name), types: attributes.map(\.type), type: type.base)
  }

  // MARK: Parts

  /// The value `old` of type `wanted` with another at a place in it.
  func put(
    _ value: Value, _ type: SQLType, at parts: ArraySlice<Step.Target.Part>, in old: Value, _ wanted: SQLType,
    _ target: Step.Target
  ) throws(SQLError) -> Value {
    guard let part = parts.first else { return try convert(value, type, wanted) }
    let changed: Value
    switch part {
    case .field(let name): changed = try field(name, value, type, parts.dropFirst(), old, wanted, target)
    case .element(let subscripts) where parts.count == 1 && (wanted.id == .jsonb || wanted.id == .hstore):
      changed = try member(subscripts, value, type, old, isJSON: wanted.id == .jsonb)
    case .element(let subscripts):
      changed = try element(subscripts, value, type, parts.dropFirst(), old, wanted, target)
    case .slice(let bounds, let given):
      let (element, places) = (try element(of: wanted), try places(bounds))
      let new = try put(value, type, at: parts.dropFirst(), in: old, wanted.base, target)
      changed = try ArrayAssignment.putting(new, within: places, given, in: old, of: element, evaluator.arena)
    }
    return wanted.domain == 0 ? changed : try convert(changed, wanted.base, wanted)
  }

  private func field(
    _ name: String, _ value: Value, _ type: SQLType, _ rest: ArraySlice<Step.Target.Part>, _ old: Value,
    _ wanted: SQLType, _ target: Step.Target
  ) throws(SQLError) -> Value {
    guard wanted.id.isComposite else {
      throw SQLError(
        .datatypeMismatch,
        "cannot assign to field \"\(name)\" because type \(wanted.description) is not a composite type")
    }
    let attributes = try attributes(of: wanted)
    guard let place = attributes.firstIndex(where: { $0.name == name }) else {
      guard case .variable(let variable) = target.place else {
        throw SQLError(.undefinedColumn, "column \"\(name)\" not found in data type \(wanted.description)")
      }
      throw SQLError(.undefinedColumn, "record \"\(variable.name)\" has no field \"\(name)\"")
    }
    let view = old.isNull ? nil : try RecordView(old.bytes)
    let new = try put(value, type, at: rest, in: view?.value(place) ?? .null, attributes[place].type, target)
    return try TypeCodec.record(old, with: new, at: place, attributes.map(\.type), evaluator.arena)
  }

  /// Of a jsonb or an hstore.
  private func member(_ subscripts: [Piece], _ value: Value, _ type: SQLType, _ old: Value, isJSON: Bool)
    throws(SQLError) -> Value
  {
    guard isJSON || subscripts.count == 1 else { throw TextPairs.severalSubscripts(at: nil) }
    let arguments = ValueBuffer(subscripts.count + 2)
    arguments[0] = old
    var areNumbers: [Bool] = []
    for (index, piece) in subscripts.enumerated() {
      let (place, placeType) = try self.value(piece)
      areNumbers.append(isJSON && (placeType.id == .int2 || placeType.id == .int4))
      guard !isJSON || areNumbers[index] || placeType.id == .unknown || placeType.id.category == .string else {
        throw SQLError(
          .datatypeMismatch, "subscript type \(placeType.description) is not supported",
          hint: "jsonb subscript must be coercible to either integer or text.")
      }
      arguments[index + 1] = try convert(place, placeType, areNumbers[index] ? .int4 : .text).copied(
        into: evaluator.arena)
    }
    arguments[subscripts.count + 1] = try convert(value, type, isJSON ? .jsonb : .text)
    let function = isJSON ? JSONSubscripts.assignment(areNumbers) : TextPairs.assignment
    return unsafe try function.body(arguments.arguments, &evaluator.context)
  }

  private func element(of wanted: SQLType) throws(SQLError) -> TypeID {
    guard let element = wanted.element, wanted.isArray else {
      throw SQLError(
        .datatypeMismatch, "cannot subscript type \(wanted.description) because it does not support subscripting")
    }
    return element
  }

  private func element(
    _ subscripts: [Piece], _ value: Value, _ type: SQLType, _ rest: ArraySlice<Step.Target.Part>, _ old: Value,
    _ wanted: SQLType, _ target: Step.Target
  ) throws(SQLError) -> Value {
    let element = try element(of: wanted)
    let places = try places(subscripts)
    let present = try ArrayFunctions.element(of: old, at: places)
    let new = try put(value, type, at: rest, in: present, SQLType(element, modifier: wanted.modifier), target)
    return try ArrayAssignment.putting(new, at: places, in: old, of: element, evaluator.arena)
  }

  /// The same where the array is what the target begins with: it is not copied.
  func put(
    _ value: Value, _ type: SQLType, at subscripts: [Piece], in array: ArrayVariable, _ wanted: SQLType,
    _ target: Step.Target
  ) throws(SQLError) {
    let (places, rest) = (try places(subscripts), target.parts.dropFirst())
    let present = rest.isEmpty ? .null : unsafe try array.value(at: places, &evaluator.context)
    let new = try put(value, type, at: rest, in: present, SQLType(array.element, modifier: wanted.modifier), target)
    unsafe try array.put(new, at: .subscripts(places), &evaluator.context)
  }

  /// The values of subscripts; they live until the step is done.
  private func places(_ subscripts: [Piece]) throws(SQLError) -> Arguments {
    let places = unsafe evaluator.arena.allocate(subscripts.count * MemoryLayout<Value>.stride)
      .bindMemory(to: Value.self, capacity: subscripts.count)
    for (index, piece) in subscripts.enumerated() {
      let (place, type) = try value(piece)
      unsafe places[index] = try convert(place, type, .int4)
    }
    return unsafe Arguments(places, count: subscripts.count)
  }
}
