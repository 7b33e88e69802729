package import Encoding

// What NOTIFY says, as it is stored: with the commit, so that every node has it, in the order of commits.
//
//   08 01 · version, u64 big endian · number, u16 big endian     (StampedWrites.swift)
//      → time of the transaction, i64 µs since 2000 · session, u32   (little endian)
//        then for each notification: varint length · channel, UTF-8 · varint length · payload, UTF-8
//   08 02 → the newest version whose notifications were deleted, i64 little endian
//
//   NOTIFY ─ the session keeps it ─ COMMIT ─▶ log ─▶ engine of every node ─ woken ─▶ NotificationHub ─▶ who listens there
//
// 1. What a transaction says twice is said once. What it says before a savepoint that it returns to is not said.
// 2. Stored notifications are deleted when they are ten minutes old, by the clock of the node that leads.

/// What somebody said on a channel.
package struct SQLNotification: Hashable, Sendable {
  /// Where it was committed.
  package var version: Version
  /// The session that said it.
  package var process: UInt32
  package var channel: String
  package var payload: String
}

enum NotificationStore {
  static let space: UInt8 = 8
  static let prefix: [UInt8] = [space, 1]
  static let horizonKey: [UInt8] = [space, 2]
  /// PostgreSQL's limits, in bytes.
  static let largestChannelSizeBytes = 63
  static let largestPayloadSizeBytes = 7999
  /// What one transaction may say.
  static let largestTransactionSizeBytes = 64 << 20
  /// A stored value is closed when it has grown to this.
  private static let valueSizeBytes = 256 << 10

  /// The first key that may hold what was committed at `version`.
  static func key(_ version: Version) -> [UInt8] {
    prefix + stride(from: 56, through: 0, by: -8).map { UInt8(truncatingIfNeeded: version.rawValue >> UInt64($0)) }
  }

  /// The version in a key of ours.
  static func version(_ key: UnsafeRawBufferPointer) -> Version {
    Version(unsafe key.dropFirst(prefix.count).prefix(8).reduce(0) { $0 << 8 | UInt64($1) })
  }

  /// The values to store for what a transaction says.
  static func encode(_ texts: [NotificationText], time: Int64, process: UInt32) -> [[UInt8]] {
    var values: [[UInt8]] = []
    var writer = ByteWriter()
    for text in texts {
      if writer.count == 0 {
        writer = ByteWriter(capacity: 12 + text.sizeBytes)
        writer.append(integer: time)
        writer.append(integer: process)
      }
      var text = text
      text.channel.withUTF8 { unsafe writer.append(lengthPrefixed: UnsafeRawBufferPointer($0)) }
      text.payload.withUTF8 { unsafe writer.append(lengthPrefixed: UnsafeRawBufferPointer($0)) }
      if writer.count >= valueSizeBytes {
        values.append(writer.bytes)
        writer = ByteWriter()
      }
    }
    if writer.count > 0 { values.append(writer.bytes) }
    return values
  }

  /// When the transaction was that wrote a value.
  static func time(_ value: UnsafeRawBufferPointer) -> Int64 {
    var reader = unsafe ByteReader(value)
    return (try? unsafe reader.readInteger(Int64.self)) ?? 0
  }

  /// What a value says, in its order. What cannot be read is passed over: its checksum was right, so a later program wrote it.
  static func forEach(
    _ value: UnsafeRawBufferPointer, _ body: (_ process: UInt32, _ channel: String, _ payload: String) -> Void
  ) {
    var reader = unsafe ByteReader(value)
    do throws(DecodingError) {
      _ = unsafe try reader.readInteger(Int64.self)
      let process = unsafe try reader.readInteger(UInt32.self)
      while unsafe !reader.isAtEnd {
        let channel = unsafe String(decoding: try reader.readLengthPrefixed(), as: UTF8.self)
        let payload = unsafe String(decoding: try reader.readLengthPrefixed(), as: UTF8.self)
        body(process, channel, payload)
      }
    } catch {}
  }
}

/// What is said on a channel.
struct NotificationText: Hashable, Sendable {
  var channel: String
  var payload: String
  var sizeBytes: Int { channel.utf8.count + payload.utf8.count + 8 }

  /// By bytes: to `String`, texts whose accents are composed differently are the same.
  static func == (a: Self, b: Self) -> Bool {
    // The first tells most of them apart, many bytes at a time.
    a.payload == b.payload && a.payload.utf8.elementsEqual(b.payload.utf8)
      && a.channel.utf8.elementsEqual(b.channel.utf8)
  }
}
