/// Whom watches tell: a call of gRPC for any number of them, or an answer in JSON for one.
struct EtcdWatcher: Sendable {
  enum Form { case protobuf, json }

  let stream: HTTPStream
  let form: Form

  init(_ stream: HTTPStream, _ form: Form) { (self.stream, self.form) = (stream, form) }

  var id: ObjectIdentifier { ObjectIdentifier(stream) }

  /// Sends an answer that others may be told, too, with the number of the watch.
  func tell(_ told: EtcdPrepared, of watch: EtcdWatch) {
    guard form == .protobuf else { return tell(.object(told.jsonMembers + watch.number.jsonMembers)) }
    // Messages behind each other are one with the fields of both.
    stream.send { GRPCFrames.append(told.protobuf, watch.numberInProtobuf, to: &$0) }
  }

  func tell(_ message: EtcdMessage) {
    guard form == .protobuf else { return tell(message.json) }
    let bytes = message.protobuf
    stream.send { GRPCFrames.append(bytes, to: &$0) }
  }

  private func tell(_ result: JSONValue) { stream.send(JSONValue.object([("result", result)]).json + "\n") }
}
