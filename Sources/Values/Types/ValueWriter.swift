package import Syntax

/// Writes values, each in the place of the one before.
///
/// The format lies beside the buffer so that it is lent with it: as a property of a class it is copied for each value.
package struct ValueWriter: ~Copyable {
  package var format: TextFormat
  private var buffer = ByteBuffer(capacity: 128)

  package init(_ format: TextFormat = TextFormat()) { self.format = format }

  /// Of a value that is not null; valid as long as the value, and until the next call.
  package mutating func text(_ value: Value, _ type: TypeID) throws(SQLError) -> Bytes {
    if type == .text || type == .varchar || type == .jsonb { return value.bytes }
    buffer.removeAll()
    try TypeCodec.format(value, type, into: &buffer, format)
    return buffer.bytes
  }

  /// The same in binary form.
  package mutating func binary(_ value: Value, _ type: TypeID) throws(SQLError) -> Bytes {
    if type == .text || type == .varchar || type == .bytea || type == .uuid { return value.bytes }
    buffer.removeAll()
    try TypeCodec.encodeBinary(value, type, into: &buffer)
    return buffer.bytes
  }
}
