internal import Platform
internal import Synchronization
package import Syntax

// The character sets in which clients may talk. Everything inside is UTF-8; the server translates at its edge.

/// A character set other than UTF-8, whose first half is ASCII.
package struct ClientEncoding: Sendable {
  private enum Form: Sendable {
    /// One byte a character: what the bytes from 0x80 on stand for, 0 where a byte stands for nothing; and the way back.
    case narrow([UInt32], [UInt32: UInt8])
    case wide(WideEncoding)
  }

  /// As `SHOW client_encoding` says it.
  package let name: String
  private let form: Form

  /// The normal name of an encoding: `latin-1` is LATIN1. Nil if there is none.
  package static func normalName(_ name: String) -> String? {
    let plain = plain(name)
    return byPlainName[aliases[plain] ?? plain]
  }

  /// The encoding of that normal name; nil for UTF8 and SQL_ASCII, where nothing is translated.
  ///
  /// - Throws: feature_not_supported (0A000) for what the C library does not translate here.
  package static func named(_ name: String) throws(SQLError) -> ClientEncoding? {
    if let text = ranges[name] { return narrow[name] ?? read(name, text) }
    guard let form = WideEncoding.Form.of[name] else { return nil }
    if let known = wide.withLock({ $0[name] }) { return known }
    guard let encoding = WideEncoding(name, form) else {
      throw SQLError(
        .featureNotSupported, "encoding \"\(name)\" is not supported on this machine",
        hint: "Install the C library's conversions (gconv).")
    }
    let opened = ClientEncoding(name: name, form: .wide(encoding))
    wide.withLock { $0[name] = opened }
    return opened
  }

  private static let narrow = Dictionary(uniqueKeysWithValues: ranges.map { ($0, read($0, $1)) })
  /// Those of the C library that were asked for.
  private static let wide = Mutex<[String: ClientEncoding]>([:])

  private static func read(_ name: String, _ text: String) -> ClientEncoding {
    var upper: [UInt32] = []
    for run in text.split(separator: " ") {
      let parts = run.split(separator: "*")
      let first = UInt32(parts[0], radix: 16) ?? 0
      let count = parts.count > 1 ? UInt32(parts[1]) ?? 1 : 1
      for offset in 0..<count { upper.append(first == 0 ? 0 : first + offset) }
    }
    let places = Dictionary(zip(upper, UInt8(0x80)...0xff), uniquingKeysWith: { first, _ in first })
    return ClientEncoding(name: name, form: .narrow(upper, places))
  }

  /// The encoding that a function names; nil for UTF8, which text is in.
  ///
  /// - Parameter role: "source", "destination" or nothing, for the error.
  /// - Throws: invalid_parameter_value (22023), undefined_function (42883).
  static func given(_ name: String, _ role: String = "") throws(SQLError) -> ClientEncoding? {
    if name == "UTF8" || name == "utf8" || name == "UTF-8" { return nil }
    guard let normal = normalName(name) else {
      throw SQLError(.invalidParameterValue, "invalid \(role)encoding name \"\(name)\"")
    }
    guard normal != untranslated else {
      let (source, target) = role.hasPrefix("dest") ? ("UTF8", normal) : (normal, "UTF8")
      throw SQLError(
        .undefinedFunction,
        "default conversion function for encoding \"\(source)\" to \"\(target)\" does not exist")
    }
    return try named(normal)
  }

  private static func plain(_ name: String) -> String {
    String(name.lowercased().unicodeScalars.filter { $0.properties.isAlphabetic || $0.properties.numericType != nil })
  }

  // MARK: Translating

  /// Text of this encoding in UTF-8.
  ///
  /// - Throws: untranslatable_character (22P05), character_not_in_repertoire (22021).
  package func decoded(_ bytes: Bytes) throws(SQLError) -> [UInt8] {
    switch form {
    case .wide(let encoding): return try encoding.decoded(bytes)
    case .narrow(let upper, _):
      var result: [UInt8] = []
      result.reserveCapacity(bytes.count + bytes.count / 2)
      var meter = StopMeter()
      for byte in bytes {
        try meter.spend()
        if byte < 0x80 {
          result.append(byte)
          continue
        }
        guard let scalar = UnicodeScalar(upper[Int(byte) - 0x80]), scalar.value != 0 else {
          throw ClientEncoding.untranslatable([byte], name, "UTF8")
        }
        result.append(contentsOf: UTF8.encode(scalar)!)
      }
      return result
    }
  }

  /// Text in this encoding.
  ///
  /// - Parameter substitute: for what the encoding does not have; nil: it is an error.
  /// - Throws: untranslatable_character (22P05).
  package func encoded(_ text: Bytes, substitute: UInt8? = nil) throws(SQLError) -> [UInt8] {
    switch form {
    case .wide(let encoding): return try encoding.encoded(text, substitute: substitute)
    case .narrow(_, let places):
      var result: [UInt8] = []
      result.reserveCapacity(text.count)
      var meter = StopMeter()
      for scalar in text.string.unicodeScalars {
        try meter.spend()
        guard let byte = scalar.value < 0x80 ? UInt8(scalar.value) : places[scalar.value] ?? substitute else {
          throw ClientEncoding.untranslatable(Array(UTF8.encode(scalar)!), "UTF8", name)
        }
        result.append(byte)
      }
      return result
    }
  }

  /// How many bytes at the start of a piece of a longer text are whole characters: the next piece may begin within one.
  package func wholeCharacters(_ piece: Bytes) -> Int {
    if case .wide(let encoding) = form { return encoding.wholeCharacters(piece) }
    return piece.count
  }

  static func untranslatable(_ bytes: [UInt8], _ source: String, _ target: String) -> SQLError {
    SQLError(
      .untranslatableCharacter,
      "character with byte sequence \(shown(bytes)) in encoding \"\(source)\" has no equivalent in encoding \"\(target)\""
    )
  }

  static func damaged(_ bytes: [UInt8], _ encoding: String) -> SQLError {
    SQLError(.invalidEncoding, "invalid byte sequence for encoding \"\(encoding)\": \(shown(bytes))")
  }

  private static func shown(_ bytes: [UInt8]) -> String {
    bytes.map { "0x" + ($0 < 16 ? "0" : "") + String($0, radix: 16) }.joined(separator: " ")
  }

  // MARK: Names

  /// Each in the place of its number in PostgreSQL.
  package static let names = """
    SQL_ASCII EUC_JP EUC_CN EUC_KR EUC_TW EUC_JIS_2004 UTF8 MULE_INTERNAL LATIN1 LATIN2 LATIN3 LATIN4 LATIN5 LATIN6 LATIN7 \
    LATIN8 LATIN9 LATIN10 WIN1256 WIN1258 WIN866 WIN874 KOI8R WIN1251 WIN1252 ISO_8859_5 ISO_8859_6 ISO_8859_7 ISO_8859_8 \
    WIN1250 WIN1253 WIN1254 WIN1255 WIN1257 KOI8U SJIS BIG5 GBK UHC GB18030 JOHAB SHIFT_JIS_2004
    """.split(separator: " ").map(String.init)

  /// Nothing is translated between it and UTF-8, in PostgreSQL neither.
  package static let untranslated = "MULE_INTERNAL"

  /// How many bytes a character of the encoding has at most.
  package static func maximumLength(_ name: String) -> Int {
    switch name {
    case "UTF8", untranslated: 4
    // PostgreSQL counts it among those of EUC.
    case "JOHAB": 3
    default: WideEncoding.Form.of[name]?.maximumLength ?? 1
    }
  }

  private static let byPlainName = Dictionary(uniqueKeysWithValues: names.map { (plain($0), $0) })

  private static let aliases: [String: String] = [
    "unicode": "utf8", "iso88591": "latin1", "iso88592": "latin2", "iso88593": "latin3", "iso88594": "latin4",
    "iso88599": "latin5", "iso885910": "latin6", "iso885913": "latin7", "iso885914": "latin8", "iso885915": "latin9",
    "iso885916": "latin10", "koi8": "koi8r", "alt": "win866", "win": "win1251", "abc": "win1258", "tcvn": "win1258",
    "tcvn5712": "win1258", "vscii": "win1258", "windows866": "win866", "windows874": "win874", "windows1250": "win1250",
    "windows1251": "win1251", "windows1252": "win1252", "windows1253": "win1253", "windows1254": "win1254",
    "windows1255": "win1255", "windows1256": "win1256", "windows1257": "win1257", "windows1258": "win1258",
    "mskanji": "sjis", "shiftjis": "sjis", "win932": "sjis", "windows932": "sjis", "shiftjis2004": "shiftjis2004",
    "win936": "gbk", "windows936": "gbk", "win949": "uhc", "windows949": "uhc", "win950": "big5", "windows950": "big5",
  ]

  /// Code points of the bytes from 0x80 on: each run is its first, in hexadecimal, and how many follow one another.
  private static let ranges: [String: String] = [
    "LATIN1": "80*128",
    "LATIN2": """
    80*33 104 2d8 141 a4 13d 15a a7*2 160 15e 164 179 ad 17d 17b b0 105 2db 142 b4 13e 15b 2c7 b8 161 \
    15f 165 17a 2dd 17e 17c 154 c1*2 102 c4 139 106 c7 10c c9 118 cb 11a cd*2 10e 110 143 147 d3*2 150 \
    d6*2 158 16e da 170 dc*2 162 df 155 e1*2 103 e4 13a 107 e7 10d e9 119 eb 11b ed*2 10f 111 144 148 \
    f3*2 151 f6*2 159 16f fa 171 fc*2 163 2d9
    """,
    "LATIN3": """
    80*33 126 2d8 a3*2 0 124 a7*2 130 15e 11e 134 ad 0 17b b0 127 b2*4 125 b7*2 131 15f 11f 135 bd 0 17c \
    c0*3 0 c4 10a 108 c7*9 0 d1*4 120 d6*2 11c d9*4 16c 15c df*4 0 e4 10b 109 e7*9 0 f1*4 121 f6*2 11d \
    f9*4 16d 15d 2d9
    """,
    "LATIN4": """
    80*33 104 138 156 a4 128 13b a7*2 160 112 122 166 ad 17d af*2 105 2db 157 b4 129 13c 2c7 b8 161 113 \
    123 167 14a 17e 14b 100 c1*6 12e 10c c9 118 cb 116 cd*2 12a 110 145 14c 136 d4*5 172 da*3 168 16a df \
    101 e1*6 12f 10d e9 119 eb 117 ed*2 12b 111 146 14d 137 f4*5 173 fa*3 169 16b 2d9
    """,
    "LATIN5": "80*80 11e d1*12 130 15e df*17 11f f1*12 131 15f ff",
    "LATIN6": """
    80*33 104 112 122 12a 128 136 a7 13b 110 160 166 17d ad 16a 14a b0 105 113 123 12b 129 137 b7 13c \
    111 161 167 17e 2015 16b 14b 100 c1*6 12e 10c c9 118 cb 116 cd*4 145 14c d3*4 168 d8 172 da*6 101 \
    e1*6 12f 10d e9 119 eb 117 ed*4 146 14d f3*4 169 f8 173 fa*5 138
    """,
    "LATIN7": """
    80*33 201d a2*3 201e a6*2 d8 a9 156 ab*4 c6 b0*4 201c b5*3 f8 b9 157 bb*4 e6 104 12e 100 106 c4*2 \
    118 112 10c c9 179 116 122 136 12a 13b 160 143 145 d3 14c d5*3 172 141 15a 16a dc 17b 17d df 105 12f \
    101 107 e4*2 119 113 10d e9 17a 117 123 137 12b 13c 161 144 146 f3 14d f5*3 173 142 15b 16b fc 17c \
    17e 2019
    """,
    "LATIN8": """
    80*33 1e02*2 a3 10a*2 1e0a a7 1e80 a9 1e82 1e0b 1ef2 ad*2 178 1e1e*2 120*2 1e40*2 b6 1e56 1e81 1e57 \
    1e83 1e60 1ef3 1e84*2 1e61 c0*16 174 d1*6 1e6a d8*6 176 df*17 175 f1*6 1e6b f8*6 177 ff
    """,
    "LATIN9": "80*36 20ac a5 160 a7 161 a9*11 17d b5*3 17e b9*3 152*2 178 bf*65",
    "LATIN10": """
    80*33 104*2 141 20ac 201e 160 a7 161 a9 218 ab 179 ad 17a*2 b0*2 10c 142 17d 201d b6*2 17e 10d 219 \
    bb 152*2 178 17c c0*3 102 c4 106 c6*10 110 143 d2*3 150 d6 15a 170 d9*4 118 21a df*4 103 e4 107 \
    e6*10 111 144 f2*3 151 f6 15b 171 f9*4 119 21b ff
    """,
    "ISO_8859_5": "80*33 401*12 ad 40e*66 2116 451*12 a7 45e*2",
    "ISO_8859_6": "80*33 0*3 a4 0*7 60c ad 0*13 61b 0*3 61f 0 621*26 0*5 640*19 0*13",
    "ISO_8859_7": "80*33 2018*2 a3 20ac 20af a6*4 37a ab*3 0 2015 b0*4 384*3 b7 388*3 bb 38c bd 38e*20 0 3a3*44 0",
    "ISO_8859_8": "80*33 0 a2*8 d7 ab*15 f7 bb*4 0*32 2017 5d0*27 0*2 200e*2 0",
    "KOI8R": """
    2500 2502 250c 2510 2514 2518 251c 2524 252c 2534 253c 2580 2584 2588 258c 2590*4 2320 25a0 2219*2 \
    2248 2264*2 a0 2321 b0 b2 b7 f7 2550*3 451 2553*15 401 2562*11 a9 44e 430*2 446 434*2 444 433 445 \
    438*8 44f 440*4 436 432 44c 44b 437 448 44d 449 447 44a 42e 410*2 426 414*2 424 413 425 418*8 42f \
    420*4 416 412 42c 42b 417 428 42d 429 427 42a
    """,
    "KOI8U": """
    2500 2502 250c 2510 2514 2518 251c 2524 252c 2534 253c 2580 2584 2588 258c 2590*4 2320 25a0 2219*2 \
    2248 2264*2 a0 2321 b0 b2 b7 f7 2550*3 451 454 2554 456*2 2557*5 491 255d*5 401 404 2563 406*2 \
    2566*5 490 256c a9 44e 430*2 446 434*2 444 433 445 438*8 44f 440*4 436 432 44c 44b 437 448 44d 449 \
    447 44a 42e 410*2 426 414*2 424 413 425 418*8 42f 420*4 416 412 42c 42b 417 428 42d 429 427 42a
    """,
    "WIN866": """
    410*48 2591*3 2502 2524 2561*2 2556 2555 2563 2551 2557 255d 255c 255b 2510 2514 2534 252c 251c 2500 \
    253c 255e*2 255a 2554 2569 2566 2560 2550 256c 2567*2 2564*2 2559 2558 2552*2 256b 256a 2518 250c \
    2588 2584 258c 2590 2580 440*16 401 451 404 454 407 457 40e 45e b0 2219 b7 221a 2116 a4 25a0 a0
    """,
    "WIN874": "20ac 0*4 2026 0*11 2018*2 201c*2 2022 2013*2 0*8 a0 e01*58 0*4 e3f*29 0*4",
    "WIN1250": """
    20ac 0 201a 0 201e 2026 2020*2 0 2030 160 2039 15a 164 17d 179 0 2018*2 201c*2 2022 2013*2 0 2122 \
    161 203a 15b 165 17e 17a a0 2c7 2d8 141 a4 104 a6*4 15e ab*4 17b b0*2 2db 142 b4*5 105 15f bb 13d \
    2dd 13e 17c 154 c1*2 102 c4 139 106 c7 10c c9 118 cb 11a cd*2 10e 110 143 147 d3*2 150 d6*2 158 16e \
    da 170 dc*2 162 df 155 e1*2 103 e4 13a 107 e7 10d e9 119 eb 11b ed*2 10f 111 144 148 f3*2 151 f6*2 \
    159 16f fa 171 fc*2 163 2d9
    """,
    "WIN1251": """
    402*2 201a 453 201e 2026 2020*2 20ac 2030 409 2039 40a 40c 40b 40f 452 2018*2 201c*2 2022 2013*2 0 \
    2122 459 203a 45a 45c 45b 45f a0 40e 45e 408 a4 490 a6*2 401 a9 404 ab*4 407 b0*2 406 456 491 b5*3 \
    451 2116 454 bb 458 405 455 457 410*64
    """,
    "WIN1252": """
    20ac 0 201a 192 201e 2026 2020*2 2c6 2030 160 2039 152 0 17d 0*2 2018*2 201c*2 2022 2013*2 2dc 2122 \
    161 203a 153 0 17e 178 a0*96
    """,
    "WIN1253": """
    20ac 0 201a 192 201e 2026 2020*2 0 2030 0 2039 0*5 2018*2 201c*2 2022 2013*2 0 2122 0 203a 0*4 a0 \
    385*2 a3*7 0 ab*4 2015 b0*4 384 b5*3 388*3 bb 38c bd 38e*20 0 3a3*44 0
    """,
    "WIN1254": """
    20ac 0 201a 192 201e 2026 2020*2 2c6 2030 160 2039 152 0*4 2018*2 201c*2 2022 2013*2 2dc 2122 161 \
    203a 153 0*2 178 a0*48 11e d1*12 130 15e df*17 11f f1*12 131 15f ff
    """,
    "WIN1255": """
    20ac 0 201a 192 201e 2026 2020*2 2c6 2030 0 2039 0*5 2018*2 201c*2 2022 2013*2 2dc 2122 0 203a 0*4 \
    a0*4 20aa a5*5 d7 ab*15 f7 bb*5 5b0*10 0 5bb*9 5f0*5 0*7 5d0*27 0*2 200e*2 0
    """,
    "WIN1256": """
    20ac 67e 201a 192 201e 2026 2020*2 2c6 2030 679 2039 152 686 698 688 6af 2018*2 201c*2 2022 2013*2 \
    6a9 2122 691 203a 153 200c*2 6ba a0 60c a2*8 6be ab*15 61b bb*4 61f 6c1 621*22 d7 637*4 640*4 e0 644 \
    e2 645*4 e7*5 649*2 ee*2 64b*4 f4 64f*2 f7 651 f9 652 fb*2 200e*2 6d2
    """,
    "WIN1257": """
    20ac 0 201a 0 201e 2026 2020*2 0 2030 0 2039 0 a8 2c7 b8 0 2018*2 201c*2 2022 2013*2 0 2122 0 203a 0 \
    af 2db 0 a0 0 a2*3 0 a6*2 d8 a9 156 ab*4 c6 b0*8 f8 b9 157 bb*4 e6 104 12e 100 106 c4*2 118 112 10c \
    c9 179 116 122 136 12a 13b 160 143 145 d3 14c d5*3 172 141 15a 16a dc 17b 17d df 105 12f 101 107 \
    e4*2 119 113 10d e9 17a 117 123 137 12b 13c 161 144 146 f3 14d f5*3 173 142 15b 16b fc 17c 17e 2d9
    """,
    "WIN1258": """
    20ac 0 201a 192 201e 2026 2020*2 2c6 2030 0 2039 152 0*4 2018*2 201c*2 2022 2013*2 2dc 2122 0 203a \
    153 0*2 178 a0*35 102 c4*8 300 cd*3 110 d1 309 d3*2 1a0 d6*7 1af 303 df*4 103 e4*8 301 ed*3 111 f1 \
    323 f3*2 1a1 f6*7 1b0 20ab ff
    """,
  ]
}
