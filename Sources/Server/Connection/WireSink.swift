internal import SQL
internal import Syntax
internal import Values
internal import Wire

/// Writes a statement's results into the connection's output as the values come: no text, no array, no message is made on
/// the way. Sends whenever a buffer is full, so a result of any size takes the memory of one buffer.
@safe
final class WireSink: ResultSink {
  /// How a column's values are written; what is frequent has a way of its own.
  enum Encoding: UInt8 {
    case textInteger, textBytes, textOther, binary16, binary32, binary64, binaryBytes, binaryOther
    /// A text in the client's character set.
    case translated
  }

  private unowned let connection: Connection
  private var describes = true
  private var formats: [Bool] = []
  private var types: [TypeID] = []
  private var encodings: [Encoding] = []
  private var shape: [ColumnDescription] = []
  private var shapeFormats: [Bool] = []
  private var shapeCharacters: (any CharacterSet)?
  /// What was described last.
  private var described: (columns: [ColumnDescription], formats: [Bool], fields: [FieldDescription]) = ([], [], [])
  private var writer = ValueWriter()
  private var isCopy = false
  private var isBinaryCopy = false
  /// What a COPY takes in the client's encoding.
  private var pieces: TextPieces?

  init(_ connection: Connection) { self.connection = connection }

  /// A statement begins. `describes`: its rows are preceded by their description.
  func begin(describes: Bool, formats: [Bool] = []) {
    self.describes = describes
    self.formats = formats
    isCopy = false
  }

  func columns(_ columns: [ColumnDescription]) throws(SQLError) {
    writer.format = connection.session.textFormat
    if describes { connection.wire.output.rowDescription(fields(columns, formats)) }
    // The next run of a prepared statement has the shape of the last.
    let characters = connection.wire.characters
    if columns == shape, formats == shapeFormats, characters === shapeCharacters { return }
    shapeCharacters = characters
    shape = columns
    shapeFormats = formats
    types = columns.map(\.type.id)
    encodings = columns.indices.map { index in
      let isBinary = formats.isEmpty ? false : formats.count == 1 ? formats[0] : index < formats.count && formats[index]
      let encoding = WireSink.encoding(columns[index].type.id, isBinary: isBinary)
      let isText = encoding == .textBytes || encoding == .textOther || encoding == .binaryBytes
      return characters != nil && isText ? .translated : encoding
    }
  }

  private static func encoding(_ type: TypeID, isBinary: Bool) -> Encoding {
    switch type {
    case .int2: isBinary ? .binary16 : .textInteger
    case .int4, .oid: isBinary ? .binary32 : .textInteger
    case .int8: isBinary ? .binary64 : .textInteger
    case .text, .varchar, .bpchar, .name, .json, .unknown: isBinary ? .binaryBytes : .textBytes
    default: isBinary ? .binaryOther : .textOther
    }
  }

  func row(_ values: UnsafeBufferPointer<Value>) throws(SQLError) {
    // One access to the output for the whole row.
    let size = try unsafe write(values, to: &connection.wire.output)
    if size >= Connection.sendSizeBytes { try connection.flushResult() }
  }

  private func write(
    _ values: UnsafeBufferPointer<Value>, to output: inout WireBuffer
  ) throws(SQLError) -> Int {
    guard values.count == encodings.count else {
      throw SQLError(.internalError, "a row of \(values.count) values where \(encodings.count) were described")
    }
    let row = output.beginRow(columns: values.count)
    for index in 0..<values.count {
      let value = unsafe values[index]
      if value.isNull {
        output.nullValue()
        continue
      }
      if value.bytes.count >= StatementMemory.largeSizeBytes {
        // The buffer may double, and what the client does not take at once is kept.
        do throws(SQLError) { try StatementMemory.require(value.bytes.count) } catch {
          output.cancel(row)
          throw error
        }
      }
      switch encodings[index] {
      case .textInteger: output.value(decimal: value.int)
      case .textBytes, .binaryBytes:
        let mark = output.beginValue()
        unsafe output.append(value.bytes.buffer)
        output.endValue(mark)
      case .binary16: output.value(binary: Int16(truncatingIfNeeded: value.int))
      case .binary32: output.value(binary: Int32(truncatingIfNeeded: value.int))
      case .binary64: output.value(binary: value.int)
      case .textOther, .binaryOther, .translated:
        do throws(SQLError) { try write(value, index, to: &output) } catch {
          output.cancel(row)
          throw error
        }
      }
    }
    do throws(WireError) { try output.endRow(row) } catch {
      throw SQLError(SQLState(rawValue: error.sqlState), error.message, hint: error.hint)
    }
    return output.count
  }

  private func write(_ value: Value, _ index: Int, to output: inout WireBuffer) throws(SQLError) {
    let (encoding, type) = (encodings[index], types[index])
    let bytes = try encoding == .binaryOther ? writer.binary(value, type) : writer.text(value, type)
    let mark = output.beginValue()
    if encoding == .translated {
      output.append(unsafe try translated(bytes.buffer))
    } else {
      unsafe output.append(bytes.buffer)
    }
    output.endValue(mark)
  }

  /// Text in the client's character set, which it has.
  private func translated(_ text: UnsafeRawBufferPointer) throws(SQLError) -> [UInt8] {
    guard let characters = shapeCharacters else { return unsafe Array(text) }
    do throws(WireError) { return unsafe try characters.encoded(text, substitute: nil) } catch { throw SQLError(error) }
  }

  func completed(_ tag: String) {
    if isCopy { connection.wire.output.copyDone() }
    isCopy = false
    connection.wire.output.commandComplete(tag)
  }

  /// Bind has its own say.
  func preferBinary() { if describes { formats = [true] } }

  func statementBegins() {
    formats = []
    connection.renewStatementLimit()
  }
  func empty() { connection.wire.output.emptyQuery() }

  func notice(_ notice: SQLNotice) {
    guard WireSink.rank(notice.severity.rawValue) >= WireSink.rank(connection.session.setting("client_min_messages"))
    else { return }
    var report = WireReport(notice.content)
    report.severity = WireReport.Severity(rawValue: notice.severity.rawValue) ?? .notice
    if notice.content.state.rawValue == "XX000" { report.sqlState = "00000" }
    let isAlone = connection.wire.output.isEmpty
    connection.wire.output.notice(report)
    if connection.session.isInRoutine { connection.flushNotice(isAlone: isAlone) }
  }

  private static func rank(_ severity: String?) -> Int {
    switch severity?.lowercased() {
    case "debug5", "debug4", "debug3", "debug2", "debug1", "debug": 0
    case "log": 1
    case "info": 5
    case "notice": 2
    case "warning": 3
    case "error": 4
    default: 2
    }
  }

  // MARK: COPY

  func copyOut(_ description: CopyDescription) throws(SQLError) {
    isCopy = true
    isBinaryCopy = description.format == .binary
    (shape, shapeCharacters) = ([], isBinaryCopy || description.hasOwnEncoding ? nil : connection.wire.characters)
    connection.wire.output.copyOutResponse(WireSink.formats(description))
  }

  func copyData(_ bytes: UnsafeRawBufferPointer) throws(SQLError) {
    let mark = connection.wire.output.beginCopyData()
    if shapeCharacters != nil {
      connection.wire.output.append(unsafe try translated(bytes))
    } else {
      unsafe connection.wire.output.append(bytes)
    }
    do throws(WireError) { try connection.wire.output.endCopyData(mark) } catch {
      throw SQLError(SQLState(rawValue: error.sqlState), error.message, hint: error.hint)
    }
    if connection.wire.output.count >= Connection.sendSizeBytes { try connection.flushResult() }
  }

  func copyIn(_ description: CopyDescription) throws(SQLError) {
    isBinaryCopy = description.format == .binary
    let characters = isBinaryCopy || description.hasOwnEncoding ? nil : connection.wire.characters
    pieces = (characters as? ClientCharacters).map { TextPieces($0.encoding) }
    connection.beginCopyIn(description)
  }

  func nextCopyData() throws(SQLError) -> [UInt8]? {
    let data = try connection.nextCopyData()
    return pieces == nil ? data : try pieces?.decoded(data)
  }

  func endCopyIn() throws(SQLError) { while try connection.nextCopyData() != nil {} }

  static func formats(_ description: CopyDescription) -> CopyFormats {
    let format: WireFormat = description.format == .binary ? .binary : .text
    return CopyFormats(format: format, columns: Array(repeating: format, count: description.columnCount))
  }

  // MARK: Descriptions

  /// How the client is told of columns. A client describes the portal of a prepared statement each time that it runs it, and
  /// the same array is compared in no time.
  func fields(_ columns: [ColumnDescription], _ formats: [Bool]) -> [FieldDescription] {
    if columns == described.columns, formats == described.formats { return described.fields }
    described = (columns, formats, WireSink.fields(columns, formats))
    return described.fields
  }

  private static func fields(_ columns: [ColumnDescription], _ formats: [Bool]) -> [FieldDescription] {
    columns.enumerated().map { index, column in
      let isBinary = formats.isEmpty ? false : formats.count == 1 ? formats[0] : index < formats.count && formats[index]
      return FieldDescription(
        name: column.name, table: column.tableID, column: Int16(truncatingIfNeeded: column.columnNumber),
        type: column.type.id.rawValue, typeSize: Int16(truncatingIfNeeded: column.type.info.length),
        typeModifier: column.type.modifier, format: isBinary ? .binary : .text)
    }
  }
}

/// Reads the values that clients send with Bind.
@safe
final class ParameterDecoder {
  private let arena = Arena(initialBytes: 256)

  func decode(
    _ span: RawSpan, _ type: SQLType, isBinary: Bool, _ characters: (any CharacterSet)?, _ session: SQLSession
  ) throws(SQLError) -> Datum {
    try unsafe span.withUnsafeBytes { (buffer) throws(SQLError) in
      if let characters, !isBinary || [.text, .varchar, .bpchar, .name, .unknown].contains(type.id) {
        let text: [UInt8]
        do throws(WireError) { text = unsafe try characters.decoded(buffer) } catch { throw SQLError(error) }
        return try Bytes.with(text) { (bytes) throws(SQLError) in
          return try session.parameter(bytes, type, isBinary: isBinary, arena)
        }
      }
      let bytes = unsafe Bytes(buffer)
      if isBinary {
        switch (type.id, bytes.count) {
        case (.int4, 4): return .int(Int64(bytes.load(0, as: Int32.self).byteSwapped))
        case (.int8, 8): return .int(bytes.load(0, as: Int64.self).byteSwapped)
        default: break
        }
      } else if type.id == .text || type.id == .varchar || type.id == .unknown {
        try TextScan.checkUTF8(bytes)
        return .bytes(bytes.array)
      } else if type.id == .int4 || type.id == .int8, let number = try? TypeCodec.parseInt(bytes, type.id) {
        return .int(number)
      }
      return try session.parameter(bytes, type, isBinary: isBinary, arena)
    }
  }
}

extension SQLError {
  init(_ error: WireError) { self.init(SQLState(rawValue: error.sqlState), error.message, hint: error.hint) }
}

extension WireReport {
  /// An error of a statement as the client is told it.
  init(_ error: SQLError) {
    self.init(
      severity: error.state == .adminShutdown ? .fatal : .error, sqlState: error.state.rawValue, message: error.message)
    detail = error.detail
    hint = error.hint
    position = error.position
    schema = error.schema
    table = error.table
    column = error.column
    constraint = error.constraint
    if !error.context.isEmpty { context = error.context.joined(separator: "\n") }
    if let query = error.query { (internalQuery, internalPosition) = (query.text, query.position) }
    // The one routine of PostgreSQL's that a driver (pgjdbc) looks at.
    if error == .resultTypeChanged { routine = "RevalidateCachedQuery" }
  }
}
