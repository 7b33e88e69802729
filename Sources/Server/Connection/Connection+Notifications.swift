internal import Logging
internal import Platform
internal import SQL
internal import Wire

// Telling a client what was said on the channels that it listens to: between its transactions, before ReadyForQuery or while
// it is idle.
//
// 1. Who does not read is cut off when so much is unsent; who stays in a transaction, when so much waits
//    (`NotificationListener.limitSizeBytes`).

extension Connection {
  /// There may be something to tell.
  func notified() {
    guard !isEnded, !isTurning, !awaitsCommit, !isMidSequence, !isReplaying, departure == nil, !isRelayed,
      wire.phase == .idle, let sql
    else { return }
    guard sql.status == .idle else {
      if sql.takesNoMoreNotifications { turnAway() }
      return
    }
    tellNotifications()
    flush()
    guard stream.unsentSizeBytes > NotificationListener.limitSizeBytes else { return }
    services.logger.notice(
      "connection ended: the client does not read its notifications",
      metadata: ["pid": "\(processID)", "user": "\(roleName)", "unsent": "\(stream.unsentSizeBytes)"])
    stream.abort()
  }

  /// Writes what there is to tell into the output.
  func tellNotifications() {
    guard unsafe sql.uncounted?.use({ $0.isListening }) == true, let sql, sql.status == .idle, !isReplaying else {
      return
    }
    guard let said = sql.takeNotifications() else { return turnAway() }
    write(said)
  }

  /// The same for a session that goes on elsewhere, and hears the rest there.
  func tellLastNotifications() {
    guard let sql, sql.isListening else { return }
    write(sql.takeLastNotifications())
  }

  private func write(_ said: [SQLNotification]) {
    for notification in said {
      // The client knows itself by the key that it was given first.
      let isOwn = notification.process == processID
      wire.output.notification(
        process: isOwn ? clientKey?.process ?? processID : notification.process, channel: notification.channel,
        payload: notification.payload)
    }
  }

  private func turnAway() {
    var report = WireReport(
      severity: .fatal, sqlState: "54000",
      message: "terminating connection: too many notifications wait for it")
    report.detail = "More than \(NotificationListener.limitSizeBytes >> 20) MB came while it was in a transaction."
    report.hint = "Keep transactions short in sessions that listen."
    terminate(report, now: false)
  }
}
