package import Syntax
package import Values

// Changes as followers are sent them: what an output plugin is in PostgreSQL.

/// What a follower asks for when it begins.
package struct ChangeOptions: Sendable {
  package var publications: [String] = []
  package var isBinary = false
  package var showsNumbers = true
  package var showsTimes = false
  package var skipsEmpty = false
  /// Whether large transactions come in pieces, which the client puts together.
  package var isStreamed = false
  package init() {}

  /// - Throws: invalid_parameter_value for what the plugin does not know.
  package init(_ plugin: ChangePlugin, _ options: [(name: String, value: String?)]) throws(SQLError) {
    var protocolVersion = 1
    for (name, value) in options {
      switch (plugin, name) {
      case (.pgoutput, "proto_version"):
        guard let version = value.flatMap({ Int($0) }), (1...4).contains(version) else {
          throw SQLError(
            .featureNotSupported, "client sent proto_version=\(value ?? "") but the server supports protocols 1 to 4")
        }
        protocolVersion = version
      case (.pgoutput, "publication_names"): publications = try Self.names(value ?? "")
      case (.pgoutput, "binary"): isBinary = try Self.flag(name, value)
      // `parallel` is a kind of on.
      case (.pgoutput, "streaming"): isStreamed = value?.lowercased() == "parallel" ? true : try Self.flag(name, value)
      case (.pgoutput, "messages"), (.pgoutput, "origin"): break
      case (.pgoutput, "two_phase"):
        if try Self.flag(name, value) { throw SQLError(.featureNotSupported, "two_phase is not supported") }
      case (.testDecoding, "include-xids"): showsNumbers = try Self.flag(name, value)
      case (.testDecoding, "include-timestamp"): showsTimes = try Self.flag(name, value)
      case (.testDecoding, "skip-empty-xacts"): skipsEmpty = try Self.flag(name, value)
      case (.testDecoding, "force-binary"), (.testDecoding, "only-local"), (.testDecoding, "include-rewrites"),
        (.testDecoding, "include-sequences"), (.testDecoding, "stream-changes"):
        break
      default:
        throw SQLError(.invalidParameterValue, "unrecognized \(plugin.rawValue) option: \(name)")
      }
    }
    if isStreamed, protocolVersion < 2 {
      throw SQLError(
        .featureNotSupported, "requested proto_version=\(protocolVersion) does not support streaming, need 2 or higher")
    }
    if plugin == .pgoutput, publications.isEmpty {
      throw SQLError(.invalidParameterValue, "publication_names parameter missing")
    }
  }

  private static func flag(_ name: String, _ value: String?) throws(SQLError) -> Bool {
    switch value?.lowercased() {
    case nil, "1", "t", "true", "on", "yes": return true
    case "0", "f", "false", "off", "no", "none": return false
    default:
      throw SQLError(.invalidParameterValue, "could not parse value \"\(value ?? "")\" for parameter \"\(name)\"")
    }
  }

  /// `a,"B c"`.
  static func names(_ text: String) throws(SQLError) -> [String] {
    var names: [String] = []
    var name = ""
    var (isQuoted, wasQuoted) = (false, false)
    let characters = Array(text)
    var at = 0
    func end() { if wasQuoted || !name.isEmpty { names.append(name) } }
    while at < characters.count {
      let character = characters[at]
      at += 1
      if character == "\"" {
        if isQuoted, at < characters.count, characters[at] == "\"" {
          name.append("\"")
          at += 1
        } else {
          isQuoted.toggle()
          wasQuoted = true
        }
      } else if isQuoted {
        name.append(character)
      } else if character == "," {
        end()
        (name, wasQuoted) = ("", false)
      } else if !character.isWhitespace {
        name += character.lowercased()
      }
    }
    guard !isQuoted else { throw SQLError(.invalidParameterValue, "invalid publication_names syntax") }
    end()
    return names
  }
}

/// Writes one transaction after the other for one follower, who is told of a table before its first change.
package final class ChangeWriter {
  /// Takes a message, and the place in the log that it stands for.
  package typealias Sink = (_ position: UInt64, _ message: Bytes) throws(SQLError) -> Void

  private let plugin: ChangePlugin
  private let options: ChangeOptions
  private let registry: FunctionRegistry
  let format: TextFormat
  private var published: PublishedTables?
  private let text = TestDecoding()
  private let messages = PgOutput()
  private var context: EvaluationContext
  /// What is being told of, and how far that is.
  private var telling: (transaction: ChangedTransaction, changes: ChangeReader, hasBegun: Bool)?
  /// What comes before its changes: the former rows of tables that are sent again, then the tables that are truncated.
  private var former: (rows: ChangeReader, published: PublishedTables)?
  private var resent: Set<ObjectID> = []
  private var truncated: [TableDescriptor] = []
  /// Where one call of `write` stops.
  private static let partSizeBytes = 64 << 10
  private static let mostChanges = 10_000

  package init(_ plugin: ChangePlugin, _ options: ChangeOptions, _ database: SQLDatabase, _ format: TextFormat) {
    (self.plugin, self.options, self.format) = (plugin, options, format)
    registry = database.registry
    context = EvaluationContext(arena: Arena(initialBytes: 1 << 12), format: format)
  }

  /// Begins to tell of a transaction: `write` does it.
  package func begin(_ transaction: ChangedTransaction) throws(SQLError) {
    let changes = try transaction.reader { (table) throws(SQLError) in
      plugin == .testDecoding ? true : try self.published(in: transaction.catalog).contains(table)
    }
    (telling, former, truncated) = (
      (transaction, changes, false), nil, plugin == .pgoutput ? transaction.truncated : []
    )
    resent = transaction.replaced.map { Set($0.emptiedTables) } ?? []
    guard !truncated.isEmpty, let replaced = transaction.replaced,
      let before = try? PublishedTables(options.publications, transaction.formerCatalog, registry)
    else { return }
    before.later = transaction.catalog
    let now = try published(in: transaction.catalog)
    let deleted = resent.intersection(
      truncated.filter { now.contains($0) && !now.isTruncatedFirst($0, after: before.catalog) }.map(\.id))
    truncated.removeAll { deleted.contains($0.id) }
    former = (try ChangeReader([], replaced) { deleted.contains($0.id) }, before)
  }

  private func published(in catalog: CatalogSnapshot) throws(SQLError) -> PublishedTables {
    if let published, published.catalog === catalog { return published }
    let made = try PublishedTables(options.publications, catalog, registry)
    published = made
    return made
  }

  /// Hands some of the transaction's messages to `sink`, about 64 KiB of them; none where it has nothing for this follower, or not
  /// yet.
  ///
  /// - Returns: false when that was the rest.
  package func write(to sink: Sink) throws(SQLError) -> Bool {
    guard let (transaction, changes, _) = telling else { return false }
    let (rows, catalog) = (former?.rows ?? changes, former?.published.catalog ?? transaction.catalog)
    var sizeBytes = 0
    var left = Self.mostChanges
    let goesOn = try catalog.withTypes { () throws(SQLError) -> Bool in
      func count(_ position: UInt64, _ message: Bytes) throws(SQLError) {
        sizeBytes += message.count
        try sink(position, message)
      }
      try startPart(transaction, to: count)
      if former == nil, !truncated.isEmpty {
        let tables = try published(in: catalog).told(
          truncating: exchange(&truncated, with: []), after: transaction.formerCatalog)
        if !tables.isEmpty {
          try begin(transaction, to: count)
          try messages.truncate(tables, transaction, to: count)
        }
      }
      while sizeBytes < Self.partSizeBytes, left > 0 {
        left -= 1
        guard let change = try rows.next() else {
          if former.take() != nil { break }
          try end(transaction, to: count)
          return false
        }
        try write(change, transaction, catalog, to: count)
      }
      if telling?.hasBegun == true, messages.isStreaming { try messages.endPiece(transaction, to: count) }
      return true
    }
    if !goesOn { telling = nil }
    return goesOn
  }

  /// What comes before the first change whether or not there is one, or before those that follow a piece.
  private func startPart(_ transaction: ChangedTransaction, to sink: Sink) throws(SQLError) {
    guard let telling else { return }
    if telling.hasBegun {
      if messages.isStreaming { try messages.beginPiece(transaction, isFirst: false, to: sink) }
    } else if plugin == .testDecoding, !options.skipsEmpty, !transaction.isOwn {
      try begin(transaction, to: sink)
    }
  }

  private func begin(_ transaction: ChangedTransaction, to sink: Sink) throws(SQLError) {
    guard telling?.hasBegun == false else { return }
    telling?.hasBegun = true
    switch plugin {
    case .testDecoding: try text.begin(transaction, options, to: sink)
    case .pgoutput where options.isStreamed && transaction.isLarge:
      try messages.beginPiece(transaction, isFirst: true, to: sink)
    case .pgoutput: try messages.begin(transaction, to: sink)
    }
  }

  private func end(_ transaction: ChangedTransaction, to sink: Sink) throws(SQLError) {
    guard telling?.hasBegun == true else { return }
    switch plugin {
    case .testDecoding: try text.commit(transaction, options, format, to: sink)
    case .pgoutput:
      if messages.isStreaming { try messages.endPiece(transaction, to: sink) }
      try messages.commit(transaction, isStreamed: options.isStreamed && transaction.isLarge, to: sink)
    }
  }

  private func write(_ change: RowChange, _ transaction: ChangedTransaction, _ catalog: CatalogSnapshot, to sink: Sink)
    throws(SQLError)
  {
    if plugin == .testDecoding {
      try begin(transaction, to: sink)
      return try text.write(change, transaction, format, to: sink)
    }
    context.arena.reset()
    let tables = if let former { former.published } else { try published(in: catalog) }
    guard let table = try tables.find(change.table),
      let told = try table.told(change, isResent: resent.contains(change.table.id), &context)
    else {
      return
    }
    try begin(transaction, to: sink)
    try messages.write(told, table, catalog, at: transaction.version.position, options, format, to: sink)
  }
}
