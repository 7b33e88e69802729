internal import Platform
package import Syntax

// Arrays in the variables of a function, which loops change element by element.
//
//   stored form ── changes that move or copy much of it, and nobody reads it whole between them ─▶ open (OpenArray.swift)
//               ◀─ whoever needs all of it ────────────────────────────────────────────────────────
//
// 1. While an array is open its variable holds `Value.opened`, which is no array. So expressions over variables go through
//    `readingArrays`, and whoever else reads one has it closed first.
// 2. Elements and bounds are read without closing it.
// 3. An element that was read stays valid until the next change, also if the array is closed meanwhile: `a[1] || a::text`.

/// Where an element is put.
package enum ArrayPlace {
  case subscripts(Arguments)
  case behind
  /// The others get the next higher subscripts.
  case before
}

extension Value {
  static var opened: Value { Value(Bytes.empty) }
  /// Of a variable that has an array's type.
  var isOpened: Bool { kind == .bytes && length == 0 }
}

/// A variable that has an array's type.
package struct ArrayVariable: Sendable {
  let slot: Int
  package let element: TypeID
  let storage: StorageClass
  let mayOpen: Bool

  /// - Parameter mayOpen: false for a record's field, which is read with its record.
  package init?(slot: Int, _ type: SQLType, mayOpen: Bool) {
    guard type.isArray, type.domain == 0, let element = type.element else { return nil }
    (self.slot, self.element, storage, self.mayOpen) = (slot, element, element.storage, mayOpen)
  }

  package func put(_ value: Value, at place: ArrayPlace, _ context: inout EvaluationContext) throws(SQLError) {
    unsafe try context.variableMemory.use { (memory) throws(SQLError) in
      unsafe try memory.put(value, at: place, in: self, &context.variable(slot).pointee, context.arena)
    }
  }

  package func value(at subscripts: Arguments, _ context: inout EvaluationContext) throws(SQLError) -> Value {
    let array = unsafe context.variable(slot).pointee
    if array.isOpened { return unsafe openArray(context).use { $0.value(at: subscripts) } }
    return try ArrayFunctions.element(of: array, at: subscripts)
  }

  @inline(__always)
  private func openArray(_ context: EvaluationContext) -> Uncounted<OpenArray> {
    unsafe context.variableMemory.use { unsafe $0.openArray(in: slot) }
  }

  // MARK: Expressions

  /// `a[i] := x`, as an expression that does it.
  package func assignment(of value: TypedExpression, at subscripts: [TypedExpression]) -> TypedExpression {
    Self.call(subscripts + [value], .void) { (a, c) throws(SQLError) in
      try put(a[a.count - 1], at: .subscripts(a[0..<a.count - 1]), &c)
      return .null
    }
  }

  /// `a := a || x` and `a := x || a` likewise; nil for any other new value.
  package func addition(giving value: TypedExpression) -> TypedExpression? {
    guard case .call(let function, let arguments) = value.node, function.routine == 0, value.type.element == element,
      let own = ["array_append", "array_prepend"].firstIndex(of: function.name),
      case .parameter(slot + 1) = arguments[own].node
    else { return nil }
    return Self.call([arguments[1 - own]], .void) { (a, c) throws(SQLError) in
      try put(a[0], at: own == 0 ? .behind : .before, &c)
      return .null
    }
  }

  /// An expression over variables of these types, for arrays that may be open.
  package static func readingArrays(_ expression: TypedExpression, _ types: [SQLType]) -> TypedExpression {
    func variable(_ part: TypedExpression?) -> ArrayVariable? {
      guard case .parameter(let number)? = part?.node, number <= types.count else { return nil }
      return ArrayVariable(slot: number - 1, types[number - 1], mayOpen: true)
    }
    func reading(_ part: TypedExpression) -> TypedExpression {
      if let array = variable(part) { return array.whole(part.type) }
      if case .subscripts(let subject, let subscripts) = part.node, let array = variable(subject) {
        return call(subscripts.map(reading), part.type) { (a, c) throws(SQLError) in try array.value(at: a, &c) }
      }
      if case .call(let function, let arguments) = part.node, function.routine == 0,
        let array = variable(arguments.first), let measure = ArrayMeasure(rawValue: function.name)
      {
        return array.measured(measure, arguments.dropFirst().map(reading))
      }
      return part.mapChildren(reading)
    }
    return expression.contains { variable($0) != nil } ? reading(expression) : expression
  }

  private func whole(_ type: SQLType) -> TypedExpression {
    Self.call([], type) { (_, c) throws(SQLError) in
      unsafe try c.variableMemory.use { (memory) throws(SQLError) in
        unsafe try memory.close(&c.variable(slot).pointee, in: slot)
      }
      return unsafe c.variable(slot).pointee
    }
  }

  private func measured(_ measure: ArrayMeasure, _ dimension: [TypedExpression]) -> TypedExpression {
    Self.call(dimension, .int4) { (a, c) throws(SQLError) in
      let array = unsafe c.variable(slot).pointee
      guard array.isOpened else { return array.isNull ? .null : try measure.of(array.bytes, a) }
      return unsafe openArray(c).use { open in
        measure.of(count: open.count, dimensions: open.dimensions.count, a) { open.dimensions[$0] }
      }
    }
  }

  private static func call(_ arguments: [TypedExpression], _ type: SQLType, _ body: @escaping ScalarImplementation)
    -> TypedExpression
  {
    let function = ScalarFunction(
      "array_variable", arguments.map(\.type.id), returns: type.id, .volatile, strict: false, body: body)
    return TypedExpression(.call(function, arguments), type)
  }
}
