/// Whom watches tell: a call of gRPC for any number of them, or an answer in JSON for one.
protocol EtcdWatcher: AnyObject, Sendable {
  /// Sends an answer that others may be told, too, with the number of the watch.
  func tell(_ told: EtcdPrepared, of watch: EtcdWatch)
  /// So much waits for the client that it is to be told no more before `ease` has returned.
  var isCongested: Bool { get }
  /// Returns when the client has taken most of what waits, or has gone.
  func ease() async
}

extension GRPCCall: EtcdWatcher {
  func tell(_ told: EtcdPrepared, of watch: EtcdWatch) {
    // Messages behind each other are one with the fields of both.
    send(GRPCMessage(told.protobuf, watch.numberInProtobuf))
  }
}

extension HTTPStream: EtcdWatcher {
  func tell(_ told: EtcdPrepared, of watch: EtcdWatch) { tell(told.message.adding(watch.number)) }

  /// One of a stream's answers, on a line.
  func tell(_ message: EtcdMessage) { send(JSONValue.object([("result", message.json)]).json + "\n") }

  /// A commit is told once here, not thousands of times: who does not keep up with that is cut off.
  var isCongested: Bool { false }
  func ease() async {}
}
