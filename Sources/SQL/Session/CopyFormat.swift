internal import Glibc
internal import Syntax
internal import Values

// The options of COPY, and its text and CSV formats as PostgreSQL writes and reads them.

/// The options of one COPY.
struct CopyOptions {
  var format = CopyDescription.Format.text
  var delimiter = UInt8(ascii: "\t")
  var null: [UInt8] = Array("\\N".utf8)
  var header = false
  var matchesHeader = false
  var quote = UInt8(ascii: "\"")
  var escape = UInt8(ascii: "\"")
  var forceQuote: Set<String> = []
  var forcesAllQuotes = false
  var forceNotNull: Set<String> = []
  var forceNull: Set<String> = []
  /// Whether ENCODING says what the data is in; nil in `encoding` is UTF-8.
  var hasOwnEncoding = false
  var encoding: ClientEncoding?

  init(_ options: [Syntax.Option], isFrom: Bool) throws(SQLError) {
    var delimiter: UInt8?
    var null: [UInt8]?
    var escape: UInt8?
    var isCSVOnly: String?
    func invalid(_ message: String, _ option: Syntax.Option) -> SQLError {
      SQLError(.featureNotSupported, message, position: place(option.position))
    }
    func text(_ option: Syntax.Option) -> String { option.value.map(SQLSession.text) ?? "" }
    func byte(_ option: Syntax.Option) throws(SQLError) -> UInt8 {
      let bytes = Array(text(option).utf8)
      guard bytes.count == 1 else {
        throw invalid("COPY \(option.name) must be a single one-byte character", option)
      }
      return bytes[0]
    }
    func names(_ option: Syntax.Option) -> Set<String> {
      if case .list(let items)? = option.value { return Set(items.map(SQLSession.text)) }
      return [text(option)]
    }
    for option in options {
      switch option.name {
      case "format":
        switch text(option) {
        case "text": format = .text
        case "csv": format = .csv
        case "binary": format = .binary
        default:
          throw SQLError(
            .invalidParameterValue, "COPY format \"\(text(option))\" not recognized", position: place(option.position))
        }
      case "freeze": break
      case "delimiter": delimiter = try byte(option)
      case "null": null = Array(text(option).utf8)
      case "header":
        switch option.value.map(SQLSession.text)?.lowercased() {
        case nil, "true", "on", "1": header = true
        case "match":
          header = true
          matchesHeader = true
        case "false", "off", "0": header = false
        default:
          throw SQLError(
            .syntaxError, "header requires a Boolean value or \"match\"", position: place(option.position))
        }
      case "quote":
        quote = try byte(option)
        isCSVOnly = "quote"
      case "escape":
        escape = try byte(option)
        isCSVOnly = "escape"
      case "force_quote":
        if case .star? = option.value { forcesAllQuotes = true } else { forceQuote = names(option) }
        isCSVOnly = "force quote"
      case "force_not_null":
        forceNotNull = names(option)
        isCSVOnly = "force not null"
      case "force_null":
        forceNull = names(option)
        isCSVOnly = "force null"
      case "encoding":
        guard let name = ClientEncoding.normalName(text(option)), name != ClientEncoding.untranslated else {
          throw SQLError(
            .invalidParameterValue, "argument to option \"encoding\" must be a valid encoding name",
            position: place(option.position))
        }
        hasOwnEncoding = true
        encoding = try ClientEncoding.named(name)
      default:
        throw SQLError(
          .syntaxError, "option \"\(option.name)\" not recognized", position: place(option.position))
      }
    }
    if let isCSVOnly, format != .csv {
      throw SQLError(.featureNotSupported, "COPY \(isCSVOnly) available only in CSV mode")
    }
    if format == .binary, delimiter != nil || null != nil || header {
      throw SQLError(.syntaxError, "cannot specify DELIMITER, NULL or HEADER in BINARY mode")
    }
    self.delimiter = delimiter ?? (format == .csv ? UInt8(ascii: ",") : UInt8(ascii: "\t"))
    self.null = null ?? (format == .csv ? [] : Array("\\N".utf8))
    self.escape = escape ?? quote
    guard self.delimiter != UInt8(ascii: "\n"), self.delimiter != UInt8(ascii: "\r"),
      self.delimiter != quote || format != .csv
    else { throw SQLError(.invalidParameterValue, "COPY delimiter cannot be newline or carriage return") }
  }
}

extension CopyOptions {
  func description(columnCount: Int) -> CopyDescription {
    CopyDescription(format: format, columnCount: columnCount, hasOwnEncoding: hasOwnEncoding)
  }
}

/// Cuts a stream of bytes into rows of fields.
///
/// Fields are unescaped into one buffer that is kept between rows: `field(i)` is valid until the next row.
struct CopyReader: ~Copyable {
  let options: CopyOptions
  private var input: [UInt8] = []
  private var at = 0
  private var isAtEnd = false
  private var fields = ByteBuffer(capacity: 1024)
  /// Where each field of the row lies in `fields`.
  private var spans: [Span] = []
  private struct Span {
    var start: Int
    var end: Int
    var isNull: Bool
  }
  /// The current line, from 1.
  private(set) var line = 0
  /// What ends a line: a newline, perhaps behind a carriage return, or a carriage return alone. The first one says it.
  private var lineEnd: UInt8?
  /// What comes in another encoding.
  private var pieces: TextPieces?
  private static let (newline, carriageReturn) = (UInt8(ascii: "\n"), UInt8(ascii: "\r"))

  init(_ options: CopyOptions) {
    self.options = options
    pieces = options.encoding.map(TextPieces.init)
  }

  var count: Int { spans.count }
  /// Field `index` of the row; nil for null.
  @inline(__always)
  func field(_ index: Int) -> Bytes? {
    let span = spans[index]
    return span.isNull ? nil : fields.bytes[span.start..<span.end]
  }

  private mutating func fill(_ sink: any ResultSink) throws(SQLError) -> Bool {
    if isAtEnd { return false }
    var next = try sink.nextCopyData()
    if pieces != nil { next = try pieces?.decoded(next) }
    guard let piece = next else {
      isAtEnd = true
      return false
    }
    if at > 0 {
      input.removeFirst(at)
      at = 0
    }
    guard input.count + piece.count <= 1 << 30 else {
      throw SQLError(.programLimit, "COPY line \(line + 1) is longer than 1 GiB")
    }
    input += piece
    return true
  }

  /// Reads the next row; false at the end of the data.
  mutating func next(_ sink: any ResultSink) throws(SQLError) -> Bool {
    if lineEnd == nil { lineEnd = try firstLineEnd(sink) }
    let hasNewlines = lineEnd == CopyReader.newline
    var searched = at
    while true {
      if let end = options.format == .csv ? endOfRecord(from: &searched) : endOfLine(from: &searched) {
        line += 1
        var stop = end
        if hasNewlines, stop > at, input[stop - 1] == CopyReader.carriageReturn { stop -= 1 }
        let start = at
        at = end + 1
        if !hasNewlines { try refuseNewline(start, stop) }
        if isTerminator(start, stop) {
          isAtEnd = true
          at = input.count
          return false
        }
        try split(start, stop)
        return true
      }
      let offset = searched - at
      if try fill(sink) {
        searched = at + offset
        continue
      }
      guard at < input.count else { return false }
      // The last line may lack its newline.
      line += 1
      var stop = input.count
      if input[stop - 1] == CopyReader.carriageReturn { stop -= 1 }
      let start = at
      at = input.count
      if !hasNewlines { try refuseNewline(start, stop) }
      if isTerminator(start, stop) { return false }
      if options.format == .csv, isInQuotes {
        throw SQLError(.badCopyFormat, "unterminated CSV quoted field", detail: "COPY, line \(line)")
      }
      try split(start, stop)
      return true
    }
  }

  /// Looks for the first end of a line, past quotes and escapes, as far as there is input.
  private mutating func firstLineEnd(_ sink: any ResultSink) throws(SQLError) -> UInt8 {
    var position = at
    var isQuoted = false
    while true {
      while position < input.count {
        let byte = input[position]
        if options.format == .csv, byte == options.quote {
          isQuoted.toggle()
        } else if byte == (options.format == .csv ? options.escape : UInt8(ascii: "\\")),
          isQuoted || options.format != .csv
        {
          position += 1
        } else if byte == CopyReader.newline, !isQuoted {
          return byte
        } else if byte == CopyReader.carriageReturn, !isQuoted {
          if position + 1 == input.count { break }
          return input[position + 1] == CopyReader.newline ? CopyReader.newline : byte
        }
        position += 1
      }
      let offset = position - at
      guard try fill(sink) else {
        return position < input.count ? CopyReader.carriageReturn : CopyReader.newline
      }
      position = at + offset
    }
  }

  /// Where carriage returns end the lines, a newline is a mistake.
  private func refuseNewline(_ start: Int, _ end: Int) throws(SQLError) {
    let isCSV = options.format == .csv
    guard let found = find(CopyReader.newline, from: start, to: end),
      !isCSV || find(options.quote, from: start, to: end) == nil,
      isCSV || found == start || input[found - 1] != UInt8(ascii: "\\")
    else { return }
    throw SQLError(
      .badCopyFormat, "\(isCSV ? "unquoted" : "literal") newline found in data", detail: "COPY, line \(line)",
      hint: isCSV ? "Use quoted CSV field to represent newline." : "Use \"\\n\" to represent newline.")
  }

  /// `\.` alone on a line.
  private func isTerminator(_ start: Int, _ end: Int) -> Bool {
    end - start == 2 && input[start] == UInt8(ascii: "\\") && input[start + 1] == UInt8(ascii: ".")
  }

  private func endOfLine(from position: inout Int) -> Int? {
    while let found = find(lineEnd ?? CopyReader.newline, from: position, to: input.count) {
      position = found
      if found == at || input[found - 1] != UInt8(ascii: "\\") || !isEscaped(found) { return found }
      // A newline behind a backslash belongs to the field.
      position += 1
    }
    position = input.count
    return nil
  }

  /// Whether an odd number of backslashes stands before a place of the line.
  private func isEscaped(_ place: Int) -> Bool {
    var first = place
    while first > at, input[first - 1] == UInt8(ascii: "\\") { first -= 1 }
    return (place - first) % 2 == 1
  }

  /// The first `byte` in a part of the input.
  private func find(_ byte: UInt8, from start: Int, to end: Int) -> Int? {
    precondition(start >= 0 && start <= end && end <= input.count)
    return unsafe input.withUnsafeBytes { bytes in
      guard start < end, let base = bytes.baseAddress, let found = unsafe memchr(base + start, Int32(byte), end - start)
      else { return nil }
      return unsafe UnsafeRawPointer(found) - base
    }
  }

  private var isInQuotes = false
  /// The newline that ends a CSV record: not one inside quotes.
  private mutating func endOfRecord(from position: inout Int) -> Int? {
    let newline = lineEnd ?? CopyReader.newline
    let quote = options.quote
    let escape = options.escape
    let count = input.count
    if position == at { isInQuotes = false }
    // Up to the first quote a newline ends the record.
    if !isInQuotes {
      let line = find(newline, from: position, to: count)
      guard let first = find(quote, from: position, to: line ?? count) else {
        position = line ?? count
        return line
      }
      position = first
    }
    var inside = isInQuotes
    let found: Int? = unsafe input.withUnsafeBufferPointer { bytes in
      while position < count {
        let byte = unsafe bytes[position]
        if byte == quote {
          inside.toggle()
        } else if inside, byte == escape, escape != quote {
          position += 1
        } else if byte == newline, !inside {
          return position
        }
        position += 1
      }
      return nil
    }
    isInQuotes = inside
    return found
  }

  private mutating func split(_ start: Int, _ end: Int) throws(SQLError) {
    fields.removeAll()
    spans.removeAll(keepingCapacity: true)
    let special = options.format == .csv ? options.quote : UInt8(ascii: "\\")
    // A second reference, so that the reader may change while the bytes are lent.
    let input = input
    try Bytes.with(input) { (bytes) throws(SQLError) in
      let row = bytes[start..<end]
      if row.firstIndex(of: special) == nil {
        splitPlainly(row)
      } else if options.format == .csv {
        try splitCSV(row)
      } else {
        splitText(row)
      }
    }
  }

  private mutating func endField(_ begin: Int, isNull: Bool) {
    spans.append(Span(start: begin, end: fields.count, isNull: isNull))
  }

  @inline(__always)
  private func isNull(_ field: Bytes) -> Bool {
    field.count == options.null.count && Bytes.with(options.null) { $0.equals(field) }
  }

  /// A row without quotes or backslashes: its bytes as they are, cut at the delimiters.
  private mutating func splitPlainly(_ row: Bytes) {
    fields.append(row)
    var begin = 0
    while true {
      let stop = row.firstIndex(of: options.delimiter, from: begin) ?? row.count
      let isNull = isNull(row[begin..<stop])
      spans.append(Span(start: begin, end: stop, isNull: isNull))
      if stop == row.count { return }
      begin = stop + 1
    }
  }

  private mutating func splitText(_ row: Bytes) {
    let (delimiter, backslash) = (options.delimiter, UInt8(ascii: "\\"))
    var (position, start, begin) = (0, 0, 0)
    while true {
      let byte = fields.appendPlain(row, from: &position, before: delimiter, backslash)
      if let byte, byte != delimiter {
        fields.append(byte == backslash && position < row.count ? CopyReader.unescaped(row, &position) : byte)
        continue
      }
      let isNull = isNull(row[start..<position - 1])
      if isNull { fields.truncate(to: begin) }
      endField(begin, isNull: isNull)
      if byte == nil { return }
      (start, begin) = (position, fields.count)
    }
  }

  /// The byte that stands behind a backslash from `position` on.
  private static func unescaped(_ row: Bytes, _ position: inout Int) -> UInt8 {
    let escaped = row[position]
    position += 1
    switch escaped {
    case UInt8(ascii: "b"): return 8
    case UInt8(ascii: "f"): return 12
    case UInt8(ascii: "n"): return 10
    case UInt8(ascii: "r"): return 13
    case UInt8(ascii: "t"): return 9
    case UInt8(ascii: "v"): return 11
    case UInt8(ascii: "x"):
      var value: UInt8?
      let end = min(row.count, position + 2)
      while position < end, let digit = TextScan.hexValue(row[position]) {
        value = (value ?? 0) &* 16 &+ digit
        position += 1
      }
      return value ?? escaped
    case UInt8(ascii: "0")...UInt8(ascii: "7"):
      var value = escaped - UInt8(ascii: "0")
      let end = min(row.count, position + 2)
      while position < end, row[position] &- UInt8(ascii: "0") < 8 {
        value = value &* 8 &+ (row[position] - UInt8(ascii: "0"))
        position += 1
      }
      return value
    default: return escaped
    }
  }

  private mutating func splitCSV(_ row: Bytes) throws(SQLError) {
    let (delimiter, quote) = (options.delimiter, options.quote)
    var (position, begin, wasQuoted) = (0, 0, false)
    while true {
      let byte = fields.appendPlain(row, from: &position, before: delimiter, quote)
      if let byte, byte != delimiter {
        if byte == quote { try takeQuoted(row, &position) } else { fields.append(byte) }
        wasQuoted = wasQuoted || byte == quote
        continue
      }
      let isNull = !wasQuoted && isNull(fields.bytes[begin..<fields.count])
      if isNull { fields.truncate(to: begin) }
      endField(begin, isNull: isNull)
      if byte == nil { return }
      (begin, wasQuoted) = (fields.count, false)
    }
  }

  /// From behind a quote to behind the one that closes it.
  private mutating func takeQuoted(_ row: Bytes, _ position: inout Int) throws(SQLError) {
    let (quote, escape) = (options.quote, options.escape)
    while let byte = fields.appendPlain(row, from: &position, before: quote, escape) {
      if byte == escape, position < row.count, row[position] == quote || row[position] == escape {
        fields.append(row[position])
        position += 1
      } else if byte == quote {
        return
      } else {
        fields.append(byte)
      }
    }
    throw SQLError(.badCopyFormat, "unterminated CSV quoted field", detail: "COPY, line \(line)")
  }
}
