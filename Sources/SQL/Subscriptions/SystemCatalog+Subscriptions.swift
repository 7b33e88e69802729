internal import Syntax
internal import Values

/// Subscriptions, their tables, and how they fare.
extension SystemCatalog {
  static let subscriptions: [SystemRelation] = [
    make(
      6100, "pg_subscription",
      """
      oid oid, subdbid oid, subskiplsn pg_lsn, subname name, subowner oid, subenabled bool, subbinary bool,
      substream bool, subtwophasestate char, subdisableonerr bool, subconninfo text, subslotname name,
      subsynccommit text, subpublications text[]
      """
    ) { context throws(SQLError) in
      try context.catalog.subscriptions.map { (subscription) throws(SQLError) in
        [
          oid(subscription.id), int(5), .position(subscription.skipped), text(subscription.name),
          oid(subscription.owner), flag(subscription.isEnabled), flag(subscription.isBinary),
          flag(subscription.isStreamed), text("d"), flag(subscription.stopsOnError), text(subscription.connection),
          text(subscription.slot), text(subscription.synchronousCommit),
          try array(subscription.publications.map { text($0) }, .text),
        ]
      }
    },
    make(6102, "pg_subscription_rel", "srsubid oid, srrelid oid, srsubstate char, srsublsn pg_lsn") {
      context throws(SQLError) in
      var rows: [Row] = []
      for subscription in context.catalog.subscriptions {
        let copied = context.status(of: subscription)?.table
        for var table in try context.tables(of: subscription) {
          if table.state == .new, table.table == copied { table.state = .copying }
          rows.append([
            oid(subscription.id), oid(table.table), text(String(UnicodeScalar(table.state.rawValue))),
            table.place == 0 ? .null : .position(table.place),
          ])
        }
      }
      return rows
    },
    make(
      12074, "pg_stat_subscription",
      """
      subid oid, subname name, pid int4, relid oid, received_lsn pg_lsn, last_msg_send_time timestamptz,
      last_msg_receipt_time timestamptz, latest_end_lsn pg_lsn, latest_end_time timestamptz
      """
    ) { context throws(SQLError) in
      context.catalog.subscriptions.map { subscription in
        let status = context.status(of: subscription)
        return [
          oid(subscription.id), text(subscription.name), .null, status?.table.map { oid($0) } ?? .null,
          place(status?.received), time(status?.sent), time(status?.receivedAt), place(status?.applied),
          time(status?.reportedAt),
        ]
      }
    },
    make(
      12075, "pg_stat_subscription_stats",
      "subid oid, subname name, apply_error_count int8, sync_error_count int8, stats_reset timestamptz"
    ) { context throws(SQLError) in
      context.catalog.subscriptions.map { subscription in
        let status = context.status(of: subscription)
        return [
          oid(subscription.id), text(subscription.name), int(status?.applyErrors ?? 0), int(status?.copyErrors ?? 0),
          .null,
        ]
      }
    },
    make(
      15003, "synod_subscriptions",
      """
      name name, state text, tables int4, copied_tables int4, copying regclass, copied_rows int8, applied_lsn pg_lsn,
      publisher_lsn pg_lsn, error text, error_detail text, error_time timestamptz
      """
    ) { context throws(SQLError) in
      try context.catalog.subscriptions.map { (subscription) throws(SQLError) in
        let status = context.status(of: subscription)
        let tables = try context.tables(of: subscription)
        let stored = try context.manager?.subscribed(subscription.id).place
        // It may tell values of rows.
        let error = status?.error.map { context.readsAll ? $0 : SQLError($0.state, "<insufficient privilege>") }
        return [
          text(subscription.name),
          text(subscription.isEnabled ? status?.phase.rawValue ?? "not followed here" : "disabled"),
          int(tables.count), int(tables.count { $0.state == .copied || $0.state == .ready }),
          status?.table.map { oid($0) } ?? .null, status?.table == nil ? .null : int(status?.copiedRows ?? 0),
          place(max(stored ?? 0, status?.applied ?? 0)), place(status?.end),
          text(error.map { "\($0.state.rawValue): \($0.message)" }),
          text(error.map { ([$0.detail].compactMap(\.self) + $0.context).joined(separator: "\n") }),
          error == nil ? .null : time(status?.failedAt),
        ]
      }
    },
  ]

  private static func place(_ place: UInt64?) -> Datum { place.map { $0 == 0 ? .null : .position($0) } ?? .null }
  private static func time(_ time: Int64?) -> Datum { time.map { $0 == 0 ? .null : .int($0) } ?? .null }
}

extension SystemContext {
  fileprivate func status(of subscription: SubscriptionDescriptor) -> SubscriptionStatus? {
    subscriptions?.statuses.first { $0.subscription == subscription.id }
  }

  /// Those that are still here, by their numbers.
  fileprivate func tables(of subscription: SubscriptionDescriptor) throws(SQLError) -> [SubscribedTable] {
    try manager?.subscribed(subscription.id).tables.filter { catalog.tables[$0.table] != nil } ?? []
  }
}
