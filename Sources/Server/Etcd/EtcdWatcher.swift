/// Whom watches tell: a call of gRPC for any number of them, or an answer in JSON for one.
struct EtcdWatcher: Sendable {
  enum Form { case protobuf, json }

  let stream: HTTPStream
  let form: Form

  init(_ stream: HTTPStream, _ form: Form) { (self.stream, self.form) = (stream, form) }

  var id: ObjectIdentifier { ObjectIdentifier(stream) }

  /// Sends an answer that others may be told, too, with the number of the watch.
  func tell(_ told: EtcdPrepared, of watch: EtcdWatch) {
    guard form == .protobuf else { return tell(told.message.adding(watch.number)) }
    // Messages behind each other are one with the fields of both.
    stream.send { GRPCFrames.append(told.protobuf, watch.numberInProtobuf, to: &$0) }
  }

  func tell(_ message: EtcdMessage) {
    guard form == .protobuf else { return stream.send(JSONValue.object([("result", message.json)]).json + "\n") }
    let bytes = message.protobuf
    stream.send { GRPCFrames.append(bytes, to: &$0) }
  }
}
