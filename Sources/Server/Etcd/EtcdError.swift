internal import Wire

/// What the gateway answers where it cannot do what was asked: the code is gRPC's, as etcd's own gateway tells it.
package struct EtcdError: Error {
  package var code: Int
  package var message: String

  static func invalid(_ message: String) -> EtcdError { EtcdError(code: 3, message: "etcdserver: \(message)") }
  static func unimplemented(_ message: String) -> EtcdError { EtcdError(code: 12, message: "etcdserver: \(message)") }
  static let tooManyOperations = invalid("too many operations in txn request")
  static let compacted = EtcdError(code: 11, message: "etcdserver: mvcc: required revision has been compacted")
  static let futureRevision = EtcdError(
    code: 11, message: "etcdserver: mvcc: required revision is a future revision")
  static let invalidToken = EtcdError(code: 16, message: "etcdserver: invalid auth token")
  static let watchDenied = EtcdError(
    code: 7, message: "etcdserver: permission denied: a watch reads all of etcd.event, and with prev_kv of etcd.kv")
  static let leaseNotFound = EtcdError(code: 5, message: "etcdserver: requested lease not found")

  /// HTTP's status for the code, as gRPC's gateways map them.
  var status: Int {
    switch code {
    case 3, 9, 11: 400
    case 5: 404
    case 6: 409
    case 7: 403
    case 12: 501
    case 14: 503
    case 16: 401
    default: 500
    }
  }

  init(code: Int, message: String) { (self.code, self.message) = (code, message) }

  init(_ report: WireReport) {
    switch report.sqlState {
    case "72000": self = .compacted
    case "28000", "28P01": self.init(code: 16, message: "etcdserver: authentication failed: \(report.message)")
    case "42501": self.init(code: 7, message: "etcdserver: permission denied: \(report.message)")
    case "22023", "22003", "54000": self = .invalid(report.message)
    case let state where ["08", "57", "53", "25P03"].contains(where: state.hasPrefix):
      self.init(code: 14, message: "etcdserver: \(report.message)")
    default: self.init(code: 2, message: "etcdserver: \(report.message) (\(report.sqlState))")
    }
  }

  /// What went wrong, whoever found it.
  init(_ error: any Error) {
    switch error {
    case let error as EtcdError: self = error
    case let report as WireReport: self.init(report)
    default: self.init(code: 2, message: "etcdserver: \(error)")
    }
  }

  var json: JSONValue {
    .object([("error", .text(message)), ("code", .integer(code)), ("message", .text(message))])
  }
}
