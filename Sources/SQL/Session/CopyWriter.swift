internal import Syntax
internal import Values

/// Rows as text or CSV, for COPY TO.
final class CopyWriter {
  private let options: CopyOptions
  private let columns: [ColumnDescription]
  private let types: [TypeID]
  private var writer: ValueWriter
  private var buffer = ByteBuffer(capacity: 70 << 10)
  private let forced: [Bool]

  init(_ options: CopyOptions, _ columns: [ColumnDescription], _ format: TextFormat) {
    self.options = options
    self.columns = columns
    types = columns.map(\.type.id)
    writer = ValueWriter(format)
    forced = columns.map { options.forcesAllQuotes || options.forceQuote.contains($0.name) }
  }

  func header(_ sink: any ResultSink) throws(SQLError) {
    for (index, column) in columns.enumerated() {
      if index > 0 { buffer.append(options.delimiter) }
      Bytes.with(column.name) { put($0, forced: false) }
    }
    try endLine(sink)
  }

  func row(_ values: UnsafeBufferPointer<Value>, _ sink: any ResultSink) throws(SQLError) {
    for index in types.indices {
      if index > 0 { buffer.append(options.delimiter) }
      let value = unsafe values[index]
      if value.isNull {
        buffer.append(options.null)
      } else {
        put(try writer.text(value, types[index]), forced: forced[index])
      }
    }
    try endLine(sink)
  }

  private func endLine(_ sink: any ResultSink) throws(SQLError) {
    buffer.append(UInt8(ascii: "\n"))
    // A message for each row, as PostgreSQL sends it: readers of COPY rely on that.
    try flush(sink)
  }

  func flush(_ sink: any ResultSink) throws(SQLError) {
    guard buffer.count > 0 else { return }
    if let encoding = options.encoding {
      let encoded = try encoding.encoded(buffer.bytes)
      try Bytes.with(encoded) { (bytes) throws(SQLError) in unsafe try sink.copyData(bytes.buffer) }
    } else {
      unsafe try sink.copyData(buffer.bytes.buffer)
    }
    buffer.removeAll()
  }

  private func put(_ text: Bytes, forced: Bool) {
    guard options.format == .csv else { return putEscaped(text) }
    if forced || needsQuotes(text) { putQuoted(text) } else { buffer.append(text) }
  }

  private func needsQuotes(_ text: Bytes) -> Bool {
    if text.count == options.null.count, text.elementsEqual(options.null) { return true }
    if text.count == 2, text[0] == UInt8(ascii: "\\"), text[1] == UInt8(ascii: ".") { return true }
    let (delimiter, quote) = (options.delimiter, options.quote)
    return text.dropFirst(TextScan.plainEnd(text, 0, before: delimiter, quote)).contains {
      $0 == delimiter || $0 == quote || $0 == UInt8(ascii: "\n") || $0 == UInt8(ascii: "\r")
    }
  }

  private func putQuoted(_ text: Bytes) {
    let (quote, escape) = (options.quote, options.escape)
    buffer.append(quote)
    var at = 0
    while let byte = buffer.appendPlain(text, from: &at, before: quote, escape) {
      if byte == quote || byte == escape { buffer.append(escape) }
      buffer.append(byte)
    }
    buffer.append(quote)
  }

  private func putEscaped(_ text: Bytes) {
    let delimiter = options.delimiter
    var at = 0
    while let byte = buffer.appendPlain(text, from: &at, before: delimiter, UInt8(ascii: "\\")) {
      switch byte {
      case 8: buffer.append("\\b" as StaticString)
      case 9: buffer.append("\\t" as StaticString)
      case 10: buffer.append("\\n" as StaticString)
      case 11: buffer.append("\\v" as StaticString)
      case 12: buffer.append("\\f" as StaticString)
      case 13: buffer.append("\\r" as StaticString)
      case UInt8(ascii: "\\"), delimiter:
        buffer.append(UInt8(ascii: "\\"))
        buffer.append(byte)
      default: buffer.append(byte)
      }
    }
  }
}
