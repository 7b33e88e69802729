internal import Syntax
internal import Values

/// The user's functions and triggers in pg_proc, pg_trigger and information_schema.
extension SystemCatalog {
  static let languages: [(number: Int, name: String)] = [(12, "internal"), (13, "c"), (14, "sql"), (13_700, "plpgsql")]

  static func procedures(_ context: SystemContext) throws(SQLError) -> [Row] {
    var rows: [Row] = []
    for routine in context.objects.routines where !routine.isSign {
      let inputs = routine.inputs
      let hasOutputs = routine.parameters.contains { $0.mode != .in }
      let letters: [Syntax.RoutineParameter.Mode: String] = [
        .in: "i", .out: "o", .inout: "b", .variadic: "v", .table: "t",
      ]
      let defaults = inputs.compactMap(\.defaultValue?.text)
      let names = routine.parameters.map { text($0.name) }
      let settings = routine.settings.sorted { $0.key < $1.key }.map { text("\($0.key)=\($0.value)") }
      let variadic = inputs.last?.mode == .variadic ? inputs.last?.type.element : nil
      let language = languages.first { $0.name == routine.language }?.number ?? 0
      let volatility = routine.volatility == .volatile ? "v" : routine.volatility == .stable ? "s" : "i"
      rows.append([
        oid(routine.id), text(routine.name), oid(routine.schema), oid(routine.owner), int(language),
        .double(routine.cost), .double(routine.rows), int(Int(variadic?.rawValue ?? 0)), int(0),
        text(routine.kind == .procedure ? "p" : routine.kind == .aggregate ? "a" : "f"),
        flag(routine.isSecurityDefiner), flag(routine.isLeakproof),
        flag(routine.isStrict), flag(routine.returnsSet), text(volatility), text(routine.parallel),
        int(inputs.count), int(defaults.count), int(Int(routine.result.id.rawValue)),
        try vector(inputs.map { Int($0.type.id.rawValue) }, .oid),
        hasOutputs ? try array(routine.parameters.map { int(Int($0.type.id.rawValue)) }, .oid) : .null,
        hasOutputs ? try array(routine.parameters.map { text(letters[$0.mode] ?? "i") }, .char) : .null,
        routine.parameters.contains { !$0.name.isEmpty } ? try array(names, .text) : .null,
        defaults.isEmpty ? .null : text(defaults.joined(separator: ", ")),
        text(routine.kind == .aggregate ? "aggregate_dummy" : routine.body), .null, .null,
        settings.isEmpty ? .null : try array(settings, .text), try context.accessList(.object(routine.id)),
      ])
    }
    return rows
  }

  static let triggerRelation = make(
    2620, "pg_trigger",
    """
    oid oid, tgrelid oid, tgparentid oid, tgname name, tgfoid oid, tgtype int2, tgenabled char, tgisinternal bool,
    tgconstrrelid oid, tgconstrindid oid, tgconstraint oid, tgdeferrable bool, tginitdeferred bool, tgnargs int2,
    tgattr int2vector, tgargs bytea, tgqual pg_node_tree, tgoldtable name, tgnewtable name
    """
  ) { context throws(SQLError) in
    var rows: [Row] = []
    for trigger in context.objects.triggers {
      let arguments = trigger.arguments.flatMap { Array($0.utf8) + [0 as UInt8] }
      let state = String(UnicodeScalar(trigger.state.rawValue))
      rows.append([
        oid(trigger.id), oid(trigger.table), oid(trigger.parent), text(trigger.name), oid(trigger.function),
        int(Int(trigger.kind.rawValue)), text(state), flag(false), int(0), int(0),
        trigger.isConstraint ? oid(trigger.id) : int(0), flag(trigger.deferrable), flag(trigger.initiallyDeferred),
        int(trigger.arguments.count), try vector(trigger.columns, .int2), .bytes(arguments),
        trigger.condition.map { text($0.text) } ?? .null, text(trigger.oldTable), text(trigger.newTable),
      ])
    }
    return rows
  }
}

extension InformationSchema {
  private static let noType = Array(repeating: Datum.null, count: 14)

  static func routines(_ context: SystemContext) -> [[Datum]] {
    let database = text(context.database)
    return context.catalog.allRoutines.map { routine in
      let schema = text(context.catalog.schema(routine.schema)?.name)
      let specific = text("\(routine.name)_\(routine.id)")
      let isProcedure = routine.kind == .procedure
      let type: [Datum] =
        isProcedure
        ? [.null, .null, .null, .null]
        : [database, schemaName(routine.result, context), typeName(routine.result, context), dataType(routine.result)]
      let head = [
        database, schema, specific, database, schema, text(routine.name),
        text(isProcedure ? "PROCEDURE" : "FUNCTION"), .null, .null, .null, type[0], type[1], type[2], type[3],
      ]
      return head + noType + [
        type[0], type[1], type[2], text("0"), text("EXTERNAL"), text(routine.body), .null,
        text(routine.language.uppercased()), text("GENERAL"), text(routine.volatility == .immutable ? "YES" : "NO"),
        text("MODIFIES"), isProcedure ? .null : text(routine.isStrict ? "YES" : "NO"), .null, text("YES"),
        text(routine.isSecurityDefiner ? "DEFINER" : "INVOKER"), text("NO"), text("NO"), text("NO"),
      ]
    }
  }

  static func parameters(_ context: SystemContext) -> [[Datum]] {
    let database = text(context.database)
    return context.catalog.allRoutines.flatMap { routine in
      let schema = text(context.catalog.schema(routine.schema)?.name)
      let specific = text("\(routine.name)_\(routine.id)")
      return routine.parameters.enumerated().map { index, parameter in
        let mode = parameter.mode == .inout ? "INOUT" : parameter.isInput ? "IN" : "OUT"
        let head = [
          database, schema, specific, .int(Int64(index + 1)), text(mode), text("NO"), text("NO"),
          parameter.name.isEmpty ? .null : text(parameter.name), dataType(parameter.type),
        ]
        return head + noType + [
          database, schemaName(parameter.type, context), typeName(parameter.type, context), text("\(index + 1)"),
          parameter.defaultValue.map { text($0.text) } ?? .null,
        ]
      }
    }
  }

  static func triggers(_ context: SystemContext) -> [[Datum]] {
    let database = text(context.database)
    var rows: [[Datum]] = []
    for trigger in context.objects.triggers {
      guard let table = context.catalog.owner(of: trigger) else { continue }
      let schema = text(context.catalog.schema(table.schema)?.name)
      let definition = RoutineText.trigger(
        trigger, context.catalog, searchPath: context.searchPath, pretty: false)
      let action = definition.firstRange(of: "EXECUTE FUNCTION").map { String(definition[$0.lowerBound...]) } ?? ""
      let events: [(TriggerKind, String)] = [(.insert, "INSERT"), (.delete, "DELETE"), (.update, "UPDATE")]
      for (event, word) in events where trigger.kind.contains(event) {
        let others = (context.catalog.triggers[trigger.table] ?? []).filter {
          $0.kind.contains(event) && $0.timing == trigger.timing
            && $0.kind.contains(.row) == trigger.kind.contains(.row)
        }
        rows.append([
          database, schema, text(trigger.name), text(word), database, schema, text(table.name),
          .int(Int64((others.firstIndex { $0.id == trigger.id } ?? 0) + 1)),
          trigger.condition.map { text($0.text) } ?? .null, text(action),
          text(trigger.kind.contains(.row) ? "ROW" : "STATEMENT"), text(trigger.timing), text(trigger.oldTable),
          text(trigger.newTable), .null, .null, .null,
        ])
      }
    }
    return rows
  }
}
