import Testing
import ValueSamples
import Values

/// Every built-in type that may be a key, so that a new one cannot come without bytes of its own.
@Suite struct KeysOfAllTypesTests {
  /// Each type takes those that it can read.
  private static let texts = """
    ;0;1;2;10;011;-1;1.0;1 2;1 2 3;2 1;t;f;a;A;a ;b;a.b;a b;\\x00;\\x0001;(0,0);(0,1);(0,256);(1,0);(x00);(x0001);(x80);0/1;1/0
    ::1;10.0.0.0/8;10.0.0.1;00:00:00:00:00:01;01:00:00:00:00:00;2020-01-01;1999-12-31;12:00;12:00+02;1 mon;30 days
    00000000-0000-0000-0000-000000000001;ff000000-0000-0000-0000-000000000000;empty;(,);[1,2);[1,3];(,2];{};{(,)};{[1,2),[4,5)}
    [2020-01-01,);a=>1;a=>2;a=>NULL;a=>1,b=>2;a:1;a:2;a:1A;a:1,2;a:1,3;abcdef;a:1 b;a b:1;a:1,2 b:1;a:1 b:1,2;a:*;a:B;!a;!!ab
    a & b;b & a;a | b;a <-> b;a <2> b;b <2> a;a <3> (b <-> c);a <-> (b <3> c);(a <-> b) <3> c;(a <2> b) & c;!(a <-> b);!a <-> b
    23:59;7;8
    """.split(omittingEmptySubsequences: false) { $0 == ";" || $0 == "\n" }.map(String.init)

  private func samples(_ type: SQLType, _ arena: Arena) throws -> [Value] {
    guard type.isArray, let element = type.element, type.id != .oidvector, type.id != .int2vector else {
      return Self.texts.compactMap { try? TypeCodec.parse(arena.copy($0), type, arena, TextFormat()) }
    }
    return try samples(SQLType(element), arena).suffix(8).map {
      try ArrayBuilder.make([$0, .null], element: element, arena)
    }
  }

  @Test(arguments: [false, true]) func keysOrderAsValuesAndDecode(descending: Bool) throws {
    for info in TypeTable.all where !info.isPseudo && info.element != .record {
      let column = KeyColumn(SQLType(info.id), descending: descending)
      guard column.isOrderable, let order = ValueOrder(info.id) else { continue }
      let arena = Arena()
      let values = try samples(column.type, arena)
      let keys = values.map { value in
        var buffer = ByteBuffer()
        KeyCodec.append(value, column, to: &buffer)
        return arena.copy(buffer.array)
      }
      #expect(values.contains { !order.equal($0, values[0]) }, "\(info.name) needs texts of two values")
      for (value, key) in zip(values, keys) {
        let shown = "\(info.name) \(try TypeCodec.string(value, info.id))"
        let expected = values.map { order.compare(value, $0) * (descending ? -1 : 1) }
        #expect(keys.map { key.compare($0) } == expected, "\(shown)")
        var offset = 0
        let decoded = try KeyCodec.decode(key, &offset, column, arena)
        #expect(offset == key.count && order.equal(value, decoded), "\(shown)")
        #expect(!column.isDecodable || identical(value, decoded, column.type), "\(shown)")
        for end in 0..<key.count {
          offset = 0
          #expect((try? KeyCodec.decode(key.prefix(end), &offset, column, arena)) == nil, "\(shown), cut at \(end)")
        }
      }
    }
  }
}
