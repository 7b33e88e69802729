internal import Syntax
internal import Values

/// Types in pg_catalog and information_schema, the system's and those that applications define.
extension SystemCatalog {
  static let enumRelation = make(3501, "pg_enum", "oid oid, enumtypid oid, enumsortorder float4, enumlabel name") {
    context throws(SQLError) in
    context.objects.types.flatMap { type in
      (type.labels ?? []).enumerated().map { place, label in
        [int(Int(label.id)), oid(type.id), .double(Double(place + 1)), text(label.name)]
      }
    }
  }

  /// The rows of pg_type.
  static func types(_ context: SystemContext) throws(SQLError) -> [Row] {
    let builtIn = TypeTable.all.filter { context.wants(ObjectID($0.id.rawValue), $0.name, in: .systemSchema) }
    let objects = context.objects
    var rows = builtIn.sorted { $0.id < $1.id }.map { row($0, .systemSchema, .bootstrapRole, nil, context) }
    for type in objects.types + objects.rowTypes {
      let own = type.id.rawValue
      for number in type.multirange == nil ? [own, own | 1] : [own, own | 1, own | 2, own | 3] {
        guard let entry = context.catalog.definedTypes[TypeID(number)] else { continue }
        var row = row(entry.info, type.schema, type.owner, number & 1 == 0 ? type.domain : nil, context)
        if number == own { row[row.count - 1] = try context.accessList(.object(type.id)) }
        rows.append(row)
      }
    }
    return rows
  }

  /// The relation that has the fields of a composite type: itself, or the one whose rows they are; 0 for other types.
  private static func relation(of type: TypeID, _ context: SystemContext) -> ObjectID {
    guard type.isComposite else { return ObjectID(0) }
    let own = ObjectID(type.rawValue)
    return context.catalog.records[own] == nil ? ObjectID(type.relation) : own
  }

  private static func row(
    _ info: TypeInfo, _ schema: ObjectID, _ owner: ObjectID, _ domain: TypeDescriptor.Domain?, _ context: SystemContext
  ) -> Row {
    let category = String(UnicodeScalar(info.category.rawValue))
    var functions = TypeFunctions.numbers(of: domain?.base.info ?? info)
    if domain != nil { (functions.input, functions.receive) = (TypeFunctions.domainInput, TypeFunctions.domainReceive) }
    let value = domain.map { defaultText($0, context) } ?? .null
    let delimiter = String(UnicodeScalar((info.element ?? info.id).delimiter))
    return [
      int(Int(info.id.rawValue)), text(info.name), oid(schema), oid(owner), int(info.length),
      flag(info.length > 0 && info.length <= 8), text(domain == nil ? info.kindLetter : "d"), text(category),
      flag(info.isPreferred), flag(true), text(delimiter), oid(relation(of: info.id, context)), int(0),
      int(Int(info.element?.rawValue ?? 0)),
      int(Int(info.array?.rawValue ?? 0)), int(functions.input), int(functions.output),
      int(functions.receive), int(functions.send), int(0), int(0), int(0),
      text(info.length == 8 ? "d" : "i"), text(info.length < 0 ? "x" : "p"), flag(domain?.notNull ?? false),
      int(Int(domain?.base.number ?? 0)), int(Int(domain?.base.modifier ?? -1)), int(0),
      int(collation(of: SQLType(domain?.base.id ?? info.id))), value, value, .null,
    ]
  }

  static func defaultText(_ domain: TypeDescriptor.Domain, _ context: SystemContext) -> Datum {
    text(domain.defaultValue.map { $0.constantText(of: domain.base) ?? context.shown($0, of: nil) })
  }

  /// The rows of pg_constraint that domains have.
  static func domainConstraints(_ context: SystemContext) -> [Row] {
    context.objects.types.flatMap { type in
      (type.domain?.checks ?? []).map { check in
        let head = [
          oid(check.id), text(check.name), oid(type.schema), text("c"), flag(false), flag(false),
          flag(check.isValidated), int(0), oid(type.id), int(0), int(0), int(0), text(" "), text(" "), text(" "),
          flag(true), int(0), flag(false),
        ]
        return head + Array(repeating: .null, count: 7) + [text(check.expression.text)]
      }
    }
  }
}

extension InformationSchema {
  /// data_type: what the standard calls the type.
  static func dataType(_ type: SQLType) -> Datum {
    text(
      type.isArray
        ? "ARRAY"
        : type.id.defined != nil ? "USER-DEFINED" : type.id == .record ? "record" : SQLType(type.id).description)
  }

  /// udt_schema.
  static func schemaName(_ type: SQLType, _ context: SystemContext) -> Datum {
    let number = type.domain & 1 == 1 ? TypeID(type.domain) : type.id
    return text(context.catalog.definedTypes[number]?.schema ?? "pg_catalog")
  }

  /// udt_name: a domain's is that of the type beneath it, but an array of a domain has its own.
  static func typeName(_ type: SQLType, _ context: SystemContext) -> Datum {
    let own = type.domain & 1 == 1 ? context.catalog.definedTypes[TypeID(type.domain)] : nil
    return text((own?.info ?? type.info).name)
  }

  /// domain_catalog, domain_schema, domain_name.
  static func domainName(_ type: SQLType, _ context: SystemContext) -> [Datum] {
    guard type.domain & 1 == 0, let domain = context.catalog.definition(of: type), domain.domain != nil else {
      return [.null, .null, .null]
    }
    return [text(context.database), text(context.catalog.schema(domain.schema)?.name), text(domain.name)]
  }

  /// The columns from character_maximum_length to interval_precision.
  private static func sizes(_ type: SQLType) -> [Datum] {
    let numeric = type.numericPrecisionAndScale
    return [
      type.characterLimit.map { .int(Int64($0)) } ?? .null, .null, .null, .null, .null, .null, .null, .null,
      numeric.map { .int(Int64($0.precision)) } ?? .null, .null, numeric.map { .int(Int64($0.scale)) } ?? .null,
      .null, .null, .null,
    ]
  }

  static func userTypes(_ context: SystemContext) -> [[Datum]] {
    context.objects.types.filter { $0.attributes != nil }.map { type in
      [
        text(context.database), text(context.catalog.schema(type.schema)?.name), text(type.name), text("STRUCTURED"),
        text("YES"), .null, .null,
      ]
    }
  }

  static func attributes(_ context: SystemContext) -> [[Datum]] {
    context.objects.types.flatMap { type in
      (type.attributes ?? []).enumerated().map { place, attribute in
        let own = attribute.type
        let head = [
          text(context.database), text(context.catalog.schema(type.schema)?.name), text(type.name),
          text(attribute.name),
          .int(Int64(place + 1)), .null, text("YES"), dataType(own),
        ]
        return head + sizes(own) + [
          text(context.database), schemaName(own, context), typeName(own, context), text("\(place + 1)"),
        ]
      }
    }
  }

  static func domains(_ context: SystemContext) -> [[Datum]] {
    context.objects.types.compactMap { type in
      guard let domain = type.domain else { return nil }
      let base = domain.base
      let head = domainName(type.type, context) + [dataType(base)]
      return head + sizes(base) + [
        SystemCatalog.defaultText(domain, context), text(context.database),
        schemaName(base, context), text(base.info.name), text("1"),
      ]
    }
  }

  static func domainConstraints(_ context: SystemContext) -> [[Datum]] {
    context.objects.types.flatMap { type in
      (type.domain?.checks ?? []).map { check in
        let place = domainName(type.type, context)
        return [place[0], place[1], text(check.name)] + place + [text("NO"), text("NO")]
      }
    }
  }
}
