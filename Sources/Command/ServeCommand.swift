import ArgumentParser
import Foundation
internal import Laboratory
internal import Logging
internal import Paxos
internal import Platform
internal import Replication
internal import SQL
internal import Server
internal import Subscriptions
internal import Synchronization
internal import Synod

/// `synod serve`: a database over PostgreSQL's protocol.
struct ServeCommand: ParsableCommand {
  static let configuration = CommandConfiguration(
    commandName: "serve",
    abstract: "Serve a database: psql, pgbench and every PostgreSQL driver can connect.",
    discussion: """
      Listening on loopback alone, the server trusts whoever reaches it; beyond, it asks for passwords (SCRAM-SHA-256) \
      over TLS. SIGTERM lets running statements end and tells everybody else to go; a second one ends at once. SIGHUP \
      reads certificates and settings again; `synod config` says which of them need no new start.
      """)

  @Option(help: ArgumentHelp("The database's directory. Made if it is not there.", valueName: "dir"))
  var data: String

  @Option(
    help: ArgumentHelp(
      "A file of settings, name = value, with the names of these flags. Flags and SYNOD_… variables go before it.",
      valueName: "file"))
  var config: String?

  @Option(
    parsing: .singleValue,
    help: ArgumentHelp(
      "Where clients connect: host:port, port, or the path of a Unix socket. May be given again. (default: 127.0.0.1:7432)",
      valueName: "address"))
  var listen: [String] = []

  @Option(
    help: ArgumentHelp(
      "Where the console, health and metrics are served: host:port, or \"off\".", valueName: "address"))
  var http = "127.0.0.1:7434"

  @Flag(help: "Serve etcd's API (version 3, gRPC and JSON) on the HTTP port.")
  var etcd = false

  @Option(help: ArgumentHelp("Write a line with the URL to this file once clients can connect.", valueName: "file"))
  var listeningUrlFile: String?

  @Option(help: ArgumentHelp("Who may come in: trust or scram. (default: trust on loopback, scram beyond)"))
  var auth: String?

  @Option(help: ArgumentHelp("The server's certificate, PEM, with those that signed it.", valueName: "file"))
  var tlsCert: String?

  @Option(help: ArgumentHelp("The certificate's private key, PEM.", valueName: "file"))
  var tlsKey: String?

  @Option(
    help: ArgumentHelp(
      "Whose certificates let clients in, PEM: as the role that the common name is, without a password.",
      valueName: "file"))
  var tlsClientCa: String?

  @Flag(help: "Take connections in clear from beyond loopback.")
  var insecure = false

  @Option(help: "How many clients may be connected.")
  var maxConnections = 1000

  @Option(help: "How many of them are kept for superusers.")
  var superuserReservedConnections = 3

  @Option(help: "How many processors sessions use at once. (default: all that the process may use)")
  var threads: Int?

  @Option(
    help: ArgumentHelp(
      "The memory that the process may take: statements that want more use files, or fail with 53200. (default: three quarters of the machine's, or of its control group's)",
      valueName: "MiB"))
  var memory: Int?

  @Option(
    help: ArgumentHelp(
      "How much of the log replication slots may keep; the one that is furthest behind is given up beyond it. (default: as much as they need)",
      valueName: "MiB"))
  var maxSlotWalKeepSize: Int?

  @Option(
    help: ArgumentHelp(
      "How long earlier states can be read (AS OF SYSTEM TIME), at least; what was overwritten keeps its space so long. "
        + "(default: 0, with --etcd 600)",
      valueName: "seconds"))
  var history: Int?

  @Option(help: ArgumentHelp("How long running statements may take to end after SIGTERM.", valueName: "seconds"))
  var drainTimeout = 30.0

  @Option(help: ArgumentHelp("Log statements that take so long; -1 for none.", valueName: "milliseconds"))
  var logMinDuration = -1

  @Option(help: "What is logged: trace, debug, info, notice, warning, error, critical.")
  var logLevel = "notice"

  @Flag(help: "End after a failure of the program instead of starting again by itself: for debuggers and core dumps.")
  var noRestart = false

  @Flag(
    help: ArgumentHelp(
      "End at once when standard input ends: for nodes that go with whoever started them.", visibility: .hidden))
  var untilInputEnds = false

  @OptionGroup(title: "Cluster") var cluster: ClusterArguments

  func validate() throws {
    try SettingLimits.check("log-level", logLevel)
    try SettingLimits.check("auth", auth)
    try SettingLimits.check("max-connections", maxConnections)
    try SettingLimits.check("superuser-reserved-connections", superuserReservedConnections)
    guard superuserReservedConnections < maxConnections else {
      throw ValidationError("--max-connections must be more than --superuser-reserved-connections")
    }
    try SettingLimits.check("memory", memory)
    try SettingLimits.check("history", history)
    try SettingLimits.check("drain-timeout", drainTimeout)
    try SettingLimits.check("threads", threads)
    try SettingLimits.check("max-slot-wal-keep-size", maxSlotWalKeepSize)
    try SettingLimits.check("log-min-duration", logMinDuration)
    guard !etcd || http != "off" else {
      throw ValidationError("--etcd serves on the HTTP port, which --http off closes")
    }
    guard (tlsCert == nil) == (tlsKey == nil) else { throw ValidationError("--tls-cert and --tls-key go together") }
    guard tlsClientCa == nil || tlsCert != nil else {
      throw ValidationError("--tls-client-ca goes with --tls-cert and --tls-key")
    }
  }

  func run() throws {
    let fault = Restarting.lastFault
    let faults = FaultReport(directory: data)
    if let fault { try faults.take(fault) }
    // Before anything is opened, blocked or started.
    if !noRestart { Restarting.arm(after: fault) }
    signal(SIGPIPE, SIG_IGN)
    // Before any thread is made.
    let signals = AwaitedSignals(SIGTERM, SIGINT)
    let hangUps = readsAgain ? AwaitedSignals(SIGHUP) : nil
    // Tables and clients take a descriptor each.
    ResourceLimits.raiseOpenFiles()
    var databaseOptions = boundMemory()
    // etcd's clients read lists page by page at one revision, and want to hear what keys were before.
    databaseOptions.history = .seconds(history ?? (etcd ? 600 : 0))
    if untilInputEnds {
      Thread.detachNewThread {
        var byte: UInt8 = 0
        while unsafe read(STDIN_FILENO, &byte, 1) != 0 {}
        Foundation._exit(1)
      }
    }
    var options = try serverOptions()
    ServerLogHandler.setLevel(logLevel)
    LoggingSystem.bootstrap { ServerLogHandler(label: $0) }
    let logger = Logger(label: "synod")
    if let fault { faults.log(fault, logger) }
    let metrics = PrometheusFactory(help: MetricNames.help)
    metrics.bootstrap()

    // Before the others are looked for, which may take long: whoever watches this process is to see that it lives.
    let standing = Standing()
    let console = Console(version: SynodCommand.version)
    let gateway = etcd ? EtcdGateway(version: SynodCommand.version) : nil
    let httpTLS = try tlsForHTTP()
    let health = try serveHTTP(standing, metrics, HTTPServices([console] + (gateway.map { [$0] } ?? [])), httpTLS)
    let database: Database
    var member: ClusterMember?
    var serving: ClusterServing?
    if try cluster.isAsked || ClusterArguments.isNode(data) {
      let opened = try cluster.open(
        data, databaseOptions, clientAddress: cluster.advertiseClients ?? "", insecure: insecure, logger: logger)
      member = opened
      serving = ClusterServing(
        opened, drainNanoseconds: UInt64(cluster.transferTimeout * 1e9), takesFaults: cluster.faults)
      options.cluster = serving
      options.relayTLS = try cluster.relayTLS(isServingTLS: options.tls != nil)
      database = opened.database
    } else {
      do throws(DatabaseError) {
        database = try Database.open(at: data, databaseOptions)
        if let error = database.writeError {
          try database.close()
          throw error
        }
      } catch { throw CommandFailure(error) }
    }
    let server: Server
    let bound: [SocketAddress]
    do {
      try member?.awaitCatalog()
      server = try Server(
        database: database, options: options, metrics: ServerMetrics(factory: metrics), logger: logger)
      bound = try server.start()
    } catch {
      try? member?.close()
      try? database.close()
      throw CommandFailure("\(error)")
    }
    if let member, cluster.advertiseClients == nil, let first = bound.first(where: { $0.family != .unix }) {
      let address = cluster.clientAddress(first, peerAddress: member.peerAddress, logger)
      member.network.changeHello { $0.clientAddress = address }
    }
    serving?.watch(server, logger)
    adjust(server)
    server.services.sql.slots.warn.set { logger.warning("\($0)") }
    let subscriptions = SubscriptionService(server.services.sql) { logger.warning("\($0)") }
    subscriptions.start()
    ProcessSamples.register(metrics, version: SynodCommand.version)
    server.registerSamples(metrics)
    serving?.register(metrics)
    standing.parts.withLock { $0 = (server, serving) }
    var clusterView: (@Sendable () -> JSONValue)?
    if let serving { clusterView = { serving.consoleView() } }
    console.start(server, directory: data, cluster: clusterView)
    gateway?.start(server, url: health.map { etcdURL($0, isSecure: httpTLS != nil, member) } ?? "")
    let (tls, relays, peers) = (options.tls, options.relayTLS, member?.network)
    let live = LiveSettings(drainTimeout: drainTimeout)
    let hasCertificates = tlsCert != nil || cluster.peerCert != nil
    // Connections made from then on are shown the files as they are then.
    hangUps?.onEach {
      live.reload(server, logger)
      guard hasCertificates else { return }
      do throws(TLSError) {
        try tls?.reload()
        try httpTLS?.reload()
        try relays?.reload()
        try peers?.reloadCertificates()
        logger.notice("certificates were read again")
      } catch { logger.error("certificates stay as they were", metadata: ["reason": "\(error)"]) }
    }
    Restarting.ready([
      "listen": bound.map { "\($0.port)" }, "http": health.map { ["\($0.port)"] } ?? [],
      "peers": member.map { ["\($0.listeningPort)"] } ?? [],
    ])
    try announce(bound, health)
    ServiceManager.notify("READY=1")
    if member == nil { adviseOnPasswords(database, bound, logger) }
    signals.wait()
    // Who was told to end does not come back.
    Restarting.disarm()
    signals.onEach { Foundation._exit(1) }
    ServiceManager.notify("STOPPING=1")
    subscriptions.stop()
    if let member, let serving, member.replication.status.role == .leader {
      if let refusal = serving.transfer(to: nil) {
        logger.warning("leadership was not handed over", metadata: ["reason": "\(refusal)"])
      } else {
        server.awaitMoves(timeoutNanoseconds: 2_000_000_000)
      }
    }
    logger.notice("draining", metadata: ["connections": "\(server.services.registry.count)"])
    let isEmpty = server.drain(timeoutNanoseconds: UInt64(live.drainTimeout * 1e9))
    if !isEmpty { logger.warning("statements were cut off", metadata: ["seconds": "\(live.drainTimeout)"]) }
    console.stop()
    gateway?.stop()
    health?.stop()
    server.stop()
    serving?.stop()
    try? member?.close()
    do throws(DatabaseError) { try database.close() } catch { throw CommandFailure(error) }
    logger.notice("stopped")
  }

  /// Holds the process to its memory; returns how a database is opened that leaves most of it to statements.
  private func boundMemory() -> DatabaseOptions {
    let bytes = memory.map { $0 << 20 } ?? max(256 << 20, ProcessMemory.available() / 4 * 3)
    ProcessMemory.setBound(bytes)
    HeapKeeper.start(bound: bytes)
    var options = DatabaseOptions()
    options.blockCacheSizeBytes = min(options.blockCacheSizeBytes, bytes / 8)
    options.memtableSizeBytes = min(options.memtableSizeBytes, bytes / 32)
    return options
  }

  /// Whether SIGHUP asks for the files to be read again. Who started the server at a terminal, without any, has closed that.
  private var readsAgain: Bool {
    let names = [config, tlsCert, cluster.peerCert, ProcessInfo.processInfo.environment["SYNOD_CONFIG"]]
    return isatty(STDIN_FILENO) == 0 || names.contains { $0 != nil }
  }

  /// Where passwords are asked for and nobody has one, says how the first is set.
  private func adviseOnPasswords(_ database: Database, _ bound: [SocketAddress], _ logger: Logger) {
    let asks = auth == "scram" || auth == nil && bound.contains { !$0.isLoopback }
    guard asks, tlsClientCa == nil,
      let rows = try? database.query("SELECT 1 FROM pg_catalog.pg_authid WHERE rolpassword IS NOT NULL LIMIT 1").rows,
      rows.isEmpty
    else { return }
    let how =
      auth == "scram"
      ? "stop, and: synod '\(data)' \"ALTER ROLE synod PASSWORD '…'\""
      : "on this machine: ALTER ROLE synod PASSWORD '…'"
    logger.notice("no role has a password yet: nobody can come in where one is asked for", metadata: ["set": "\(how)"])
  }

  private var loopCount: Int { max(1, threads ?? Processors.available()) }

  private func serverOptions() throws -> Server.Options {
    let places = try (listen.isEmpty ? ["127.0.0.1:7432"] : listen).enumerated().map { index, text in
      Self.kept(try Self.address(text, defaultPort: 7432), "listen", index)
    }
    var options = Server.Options(listen: places, loops: loopCount)
    options.serving.authentication =
      auth.flatMap(ServingOptions.Authentication.init(rawValue:)) ?? options.serving.authentication
    options.serving.maximumConnections = maxConnections
    options.serving.superuserReservedConnections = superuserReservedConnections
    options.serving.isInsecure = insecure
    // Whoever tries again what made the server fail must not end it for everybody.
    if let fault = Restarting.lastFault, fault.early > 1, !fault.work.isEmpty {
      options.serving.refusal = StatementRefusal(fault.work)
    }
    options.serving.slowStatementMilliseconds = logMinDuration
    if let certificate = tlsCert, let key = tlsKey {
      do throws(TLSError) {
        options.tls = try TLSContext(
          server: TLSContext.Identity(certificate: .file(certificate), key: .file(key)),
          authorities: tlsClientCa.map { .file($0) }, clients: tlsClientCa == nil ? .none : .ifGiven)
      } catch { throw CommandFailure("\(error)") }
    }
    return options
  }

  /// In a directory the socket has the name by which PostgreSQL's clients look for it there.
  private static func socketPath(_ text: String, _ port: UInt16) -> String {
    var isDirectory: ObjCBool = false
    guard unsafe FileManager.default.fileExists(atPath: text, isDirectory: &isDirectory), isDirectory.boolValue else {
      return text
    }
    return URL(fileURLWithPath: text).appendingPathComponent(".s.PGSQL.\(port)").path
  }

  /// `host:port`, `port`, `[v6]:port`, or the path of a Unix socket or of the directory for one.
  static func address(_ text: String, defaultPort: UInt16) throws -> SocketAddress {
    do throws(NetworkError) {
      if text.hasPrefix("/") || text.hasPrefix(".") { return try SocketAddress(path: socketPath(text, defaultPort)) }
      var host = "127.0.0.1"
      var port = Substring(text)
      if let colon = text.lastIndex(of: ":") {
        host = String(text[..<colon]).trimmingCharacters(in: CharacterSet(charactersIn: "[]"))
        port = text[text.index(after: colon)...]
      }
      guard let number = UInt16(port) else {
        throw NetworkError(.badAddress, operation: "listen on", address: text, reason: "a port is a number up to 65535")
      }
      if host.isEmpty || host == "*" { host = "0.0.0.0" }
      let found = try SocketAddress.resolve(host, port: number)
      return found[0]
    } catch { throw CommandFailure("\(error)") }
  }

  /// The address; where the system is to choose a port, the one that it chose for this server before it failed.
  static func kept(_ address: SocketAddress, _ kind: String, _ index: Int = 0) -> SocketAddress {
    guard address.family != .unix, address.port == 0, let ports = Restarting.keptPlaces[kind], index < ports.count,
      let port = UInt16(ports[index])
    else { return address }
    return address.with(port: port)
  }

  /// What the HTTP port tells of: nothing yet while the node starts.
  private final class Standing: Sendable {
    let parts = Mutex<(server: Server?, cluster: ClusterServing?)>((nil, nil))
    var server: Server? { parts.withLock { $0.server } }
    var cluster: ClusterServing? { parts.withLock { $0.cluster } }
  }

  /// For browsers, with the certificate that clients are shown.
  private func tlsForHTTP() throws -> TLSContext? {
    guard let tlsCert, let tlsKey, http != "off" else { return nil }
    do throws(TLSError) {
      return try TLSContext(http: TLSContext.Identity(certificate: .file(tlsCert), key: .file(tlsKey)))
    } catch { throw CommandFailure("\(error)") }
  }

  private func serveHTTP(
    _ standing: Standing, _ metrics: PrometheusFactory, _ services: HTTPServices, _ tls: TLSContext?
  ) throws -> HTTPServer? {
    guard http != "off" else { return nil }
    let place = Self.kept(try Self.address(http, defaultPort: 7434), "http")
    let service = HealthService(
      live: [.init("process") { nil }],
      ready: [
        .init("started") {
          standing.server == nil ? "the node starts: it opens its database or looks for others" : nil
        },
        .init("draining") { standing.server?.isStopping == true ? "the server is about to stop" : nil },
        .init("database") { standing.server?.databaseFailure() },
        .init("leader") { standing.cluster?.leaderFailure() },
      ],
      metrics: { metrics.text() })
    return try HTTPServer(
      host: place.host, port: Int(place.port), tls: tls, service: services
    ) { path, query in
      if standing.server == nil, ["/primary", "/replica", "/read-only"].contains(path) {
        return HTTPAnswer(503, "the node starts\n")
      }
      return standing.cluster?.answer(path, query) ?? service.answer(path, query)
    }
  }

  /// Where other machines reach the HTTP port: at the host that peers know, if it listens everywhere.
  private func etcdURL(_ http: HTTPServer, isSecure: Bool, _ member: ClusterMember?) -> String {
    var host = http.host.contains(":") ? "[\(http.host)]" : http.host
    if ["0.0.0.0", "[::]"].contains(host), let peer = member?.peerAddress, let colon = peer.lastIndex(of: ":") {
      host = String(peer[..<colon])
    }
    return "\(isSecure ? "https" : "http")://\(host):\(http.port)"
  }

  private func announce(_ bound: [SocketAddress], _ health: HTTPServer?) throws {
    let name = "synod"
    var lines = bound.map { address in
      address.family == .unix
        ? "listening on \(address); connect with: psql 'host=\((address.host as NSString).deletingLastPathComponent) user=synod dbname=\(name)'"
        : "listening on \(address); connect with: psql 'postgres://synod@\(address)/\(name)'"
    }
    if let health {
      lines.append("console: http://\(health.host):\(health.port)/console/   health and metrics: /readyz  /metrics")
    } else {
      lines.append("no console, health or metrics: --http names a port for them")
    }
    FileHandle.standardError.write(Data((lines.joined(separator: "\n") + "\n").utf8))
    guard let listeningUrlFile else { return }
    let address = bound.first { $0.family != .unix } ?? bound[0]
    let url =
      address.family == .unix
      ? "postgres:///\(name)?host=\((address.host as NSString).deletingLastPathComponent)&user=synod"
      : "postgres://synod@\(address)/\(name)"
    var text = url + "\n"
    if let health { text += "http://\(health.host):\(health.port)\n" }
    try Data(text.utf8).write(to: URL(fileURLWithPath: listeningUrlFile), options: .atomic)
  }
}
