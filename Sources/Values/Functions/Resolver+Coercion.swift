package import Syntax

// Coercions: which are allowed where, and the nodes that carry them out.

extension Resolver {
  /// Whether a value of `source` may become one of `target` in `context`.
  package func canCoerce(_ source: TypeID, to target: TypeID, _ context: CastContext) -> Bool {
    if source == target || source == .unknown { return true }
    switch target {
    case .any, .anyelement, .anycompatible: return true
    case .anynonarray, .anycompatiblenonarray: return source.element == nil
    case .anyarray, .anycompatiblearray: return source.element != nil
    case .anyenum: return source.isEnumeration
    case .anyrange, .anycompatiblerange: return RangeType.of(source)?.id == source
    case .anymultirange, .anycompatiblemultirange: return RangeType.of(source)?.multirange == source
    default: break
    }
    if let cast = registry.cast(from: source, to: target) { return cast.context <= context }
    if let from = source.element, let to = target.element {
      // An array does not become one of the catalog's vectors unasked: they are ordered in another way.
      let isVector = target == .oidvector || target == .int2vector
      return isVector && context != .explicit ? false : canCoerce(from, to: to, context)
    }
    if source == .record || source == .void, target.category == .string { return context >= .assignment }
    // Which rows fit is found when they are coerced.
    if source.isRecord, target.isRecord { return source == .record || target == .record }
    if source.info.isPseudo || target.info.isPseudo { return false }
    // Through text: to a string by assignment, from a string only explicitly.
    if target.category == .string, target != .name { return context >= .assignment }
    if source.category == .string || target == .name { return context == .explicit }
    return false
  }

  /// `expression` as a value of `type`, its modifier included.
  ///
  /// - Throws: cannot_coerce (42846), or what reading an unknown literal throws.
  package func coerce(
    _ expression: TypedExpression, to type: SQLType, _ context: CastContext, at position: Int? = nil
  ) throws(SQLError) -> TypedExpression {
    guard type.domain == 0 else { return try coerce(expression, toDomain: type, context, at: position) }
    var result = try coerceBase(expression, to: type, context, at: position)
    // Whoever asks for the base type by name gets it.
    if result.type.domain != 0, context == .explicit { result.type.domain = 0 }
    return result
  }

  /// A value of a domain's base type that the domain's constraints have passed.
  private func coerce(
    _ expression: TypedExpression, toDomain type: SQLType, _ context: CastContext, at position: Int?
  ) throws(SQLError) -> TypedExpression {
    if expression.type.domain == type.domain { return expression }
    let value = try coerceBase(expression, to: type.base, context, at: position)
    guard let check = registry.domains[type.domain] else {
      throw SQLError(
        .undefinedObject, "type \"\(type.description)\" does not exist", position: position ?? expression.position)
    }
    return TypedExpression(.call(check, [value]), type, at: position ?? expression.position)
  }

  private func coerceBase(
    _ expression: TypedExpression, to type: SQLType, _ context: CastContext, at position: Int?
  ) throws(SQLError) -> TypedExpression {
    let place = position ?? expression.position
    let source = expression.type.id
    if coercions != nil, context == .implicit, source != type.id, let own = expression.position, coercions?[own] == nil
    {
      coercions?[own] = (source, type.id)
    }
    var result: TypedExpression
    if source == type.id {
      result = expression
    } else if type.id == .int8, source == .int4 || source == .int2, let constant = expression.constantValue {
      // Integers are kept in one form; lists of thousands of constants are common.
      result = TypedExpression(.constant(constant), .int8, at: expression.position)
    } else if type.id.isPolymorphic, source != .unknown, canCoerce(source, to: type.id, context) {
      // `'{1}'::int[]::anyarray` stays what it is.
      return expression
    } else if source == .unknown {
      return checkingFields(try coerceUnknown(expression, to: type, context, at: place))
    } else if source == .record, type.id.isComposite {
      return try coerceRow(expression, to: type, context, at: place)
    } else {
      guard canCoerce(source, to: type.id, context), let method = method(from: source, to: type.id) else {
        throw SQLError(
          .cannotCoerce, "cannot cast type \(SQLType(source).description) to \(SQLType(type.id).description)",
          position: place)
      }
      result = checkingFields(TypedExpression(.cast(expression, method), SQLType(type.id), at: place))
      if type.id == .bit, type.modifier >= 0, source == .int4 || source == .int8 {
        // As many bits as are asked for, from the number's end.
        let bits = BitFunctions.cast(from: source, length: Int(type.modifier))
        return TypedExpression(.cast(expression, bits), type, at: place)
      }
    }
    if type.modifier >= 0, result.type.modifier != type.modifier {
      result = TypedExpression(.cast(result, .modifier(explicit: context == .explicit)), type, at: place)
    }
    return result
  }

  private func coerceUnknown(
    _ expression: TypedExpression, to type: SQLType, _ context: CastContext, at place: Int?
  ) throws(SQLError) -> TypedExpression {
    switch expression.node {
    case .constant(.null): return .constant(.null, type, at: expression.position)
    case .constant(.bytes(let text)):
      do throws(SQLError) {
        // The modifier of a literal is applied as its cast would: text is cut only when the cast is explicit.
        let base = try Bytes.with(text) { (bytes) throws(SQLError) in
          if type.id == .regclass || type.id == .regconfig, let number = named?(bytes.string, type.id) {
            return Value(Int64(number))
          }
          return try TypeCodec.parse(
            bytes, SQLType(type.id, modifier: type.id == .interval ? type.modifier : -1), arena, format)
        }
        let value = try TypeModifier.apply(base, type, explicit: context == .explicit, arena)
        if let onLiteral, let position = expression.position { onLiteral(position, type) }
        if let onTime, let position = expression.position, type.id.hasTimes {
          onTime(position, try spelling(base, type.id))
        }
        if type.id == .regclass || type.id == .regconfig {
          let number = UInt32(truncatingIfNeeded: value.int)
          note(Naming(type: type.id, number: number, position: expression.position))
        }
        return .constant(Datum(value), type, at: expression.position)
      } catch {
        throw error.at(expression.position ?? place)
      }
    case .parameter(let n):
      try decideParameter(n, type, at: expression.position)
      let typed = TypedExpression(.parameter(n), SQLType(type.id), at: expression.position)
      guard type.modifier >= 0 else { return typed }
      return TypedExpression(.cast(typed, .modifier(explicit: context == .explicit)), type, at: place)
    default:
      return TypedExpression(.cast(expression, .viaText), type, at: place)
    }
  }

  /// In ISO's style, and with the offset of the session's zone where that can be read again: `SET TIME ZONE` takes larger ones.
  private func spelling(_ value: Value, _ type: TypeID) throws(SQLError) -> String {
    var plain = TextFormat()
    plain.timeZone = format.timeZone
    let text = try TypeCodec.text(value, type, arena, plain)
    let again = try? TypeCodec.text(TypeCodec.parse(text, SQLType(type), arena, plain), type, arena, plain)
    return try again?.string == text.string ? text.string : TypeCodec.text(value, type, arena, TextFormat()).string
  }

  /// How to go from one type to another, whatever the context.
  func method(from source: TypeID, to target: TypeID) -> TypedExpression.CastMethod? {
    if source == target || source.isComposite && target == .record { return .relabel }
    if let cast = registry.cast(from: source, to: target) { return cast.method }
    if let from = source.element, let to = target.element {
      guard let inner = method(from: from, to: to) else { return nil }
      return .elements(inner, from: from, to: to)
    }
    if source.info.isPseudo && source != .record && source != .void || target.info.isPseudo { return nil }
    return .viaText
  }

  /// An unknown literal becomes text; everything else stays.
  package func settle(_ expression: TypedExpression) throws(SQLError) -> TypedExpression {
    expression.type.id == .unknown ? try coerce(expression, to: .text, .implicit) : expression
  }

  /// A value for a column of INSERT or UPDATE.
  ///
  /// - Throws: datatype_mismatch (42804) naming the column.
  package func assign(
    _ expression: TypedExpression, to type: SQLType, column: String
  ) throws(SQLError) -> TypedExpression {
    guard expression.type.id == .unknown || canCoerce(expression.type.id, to: type.id, .assignment) else {
      throw SQLError(
        .datatypeMismatch,
        "column \"\(column)\" is of type \(SQLType(type.id).description) but expression is of type \(SQLType(expression.type.id).description)",
        hint: "You will need to rewrite or cast the expression.", position: expression.position, column: column)
    }
    return try coerce(expression, to: type, .assignment)
  }

  /// A condition: `construct` is "WHERE", "HAVING", "JOIN/ON", "AND", "CASE/WHEN", ….
  package func condition(_ expression: TypedExpression, _ construct: String) throws(SQLError) -> TypedExpression {
    if expression.type.id == .bool { return expression }
    guard canCoerce(expression.type.id, to: .bool, .implicit) else {
      throw SQLError(
        .datatypeMismatch,
        "argument of \(construct) must be type boolean, not type \(SQLType(expression.type.id).description)",
        position: expression.position)
    }
    return try coerce(expression, to: .bool, .implicit)
  }

  /// A row count or similar: `construct` is "LIMIT", "OFFSET".
  package func bigint(_ expression: TypedExpression, _ construct: String) throws(SQLError) -> TypedExpression {
    if expression.type.id == .int8 { return expression }
    guard expression.type.id == .unknown || canCoerce(expression.type.id, to: .int8, .assignment) else {
      throw SQLError(
        .datatypeMismatch,
        "argument of \(construct) must be type bigint, not type \(SQLType(expression.type.id).description)",
        position: expression.position)
    }
    return try coerce(expression, to: .int8, .assignment)
  }

  // MARK: Common types (UNION, CASE, VALUES, ARRAY, COALESCE, IN …)

  /// The type that all of `types` become, by PostgreSQL's rules (manual 10.5).
  ///
  /// - Throws: datatype_mismatch (42804): "CASE types integer and text cannot be matched".
  package func commonType(
    _ types: [SQLType], _ construct: String, positions: [Int?] = []
  ) throws(SQLError) -> SQLType {
    guard let first = types.first else { return .text }
    if first.id != .unknown, types.allSatisfy({ $0.id == first.id }) {
      if types.allSatisfy({ $0 == first }) { return first }
      return SQLType(first.id, modifier: types.allSatisfy { $0.modifier == first.modifier } ? first.modifier : -1)
    }
    var chosen = TypeID.unknown
    for (index, type) in types.enumerated() where type.id != .unknown {
      if chosen == .unknown || chosen == type.id {
        chosen = type.id
        continue
      }
      if chosen.category != type.id.category {
        throw SQLError(
          .datatypeMismatch,
          "\(construct) types \(SQLType(chosen).description) and \(SQLType(type.id).description) cannot be matched",
          position: index < positions.count ? positions[index] : nil)
      }
      if !chosen.info.isPreferred, canCoerce(chosen, to: type.id, .implicit),
        !canCoerce(type.id, to: chosen, .implicit)
      {
        chosen = type.id
      }
    }
    return SQLType(chosen == .unknown ? .text : chosen)
  }

  /// All expressions coerced to their common type.
  package func unify(
    _ expressions: [TypedExpression], _ construct: String
  ) throws(SQLError) -> (expressions: [TypedExpression], type: SQLType) {
    let type = try commonType(expressions.map(\.type), construct, positions: expressions.map(\.position))
    var result: [TypedExpression] = []
    for expression in expressions {
      guard expression.type.id == .unknown || canCoerce(expression.type.id, to: type.id, .implicit) else {
        throw SQLError(
          .cannotCoerce,
          "\(construct) could not convert type \(SQLType(expression.type.id).description) to \(SQLType(type.id).description)",
          position: expression.position)
      }
      result.append(try coerce(expression, to: SQLType(type.id), .implicit))
    }
    return (result, type)
  }
}

extension TypeID {
  /// Whether what a text of it means may depend on the time zone, the order of dates or the time: `'01/02/2000'`, `'today'`.
  fileprivate var hasTimes: Bool {
    isDay || self == .time || self == .timetz || (info.element ?? RangeType.of(self)?.subtype)?.hasTimes == true
  }
}
