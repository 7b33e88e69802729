internal import CInterface
internal import Glibc
internal import SQL
internal import Synchronization
internal import Synod
internal import Syntax

/// What a `synod *` stands for: a session over a database that the process has open.
final class Connection {
  let origin: Origin
  let session: Session
  /// The handles of its statements.
  private var statements: Set<Handle> = []
  /// Rows that the last statement which changes any has changed.
  private(set) var changes: Int64 = 0
  /// Mostly the next one, too, which then need not be read.
  private var lastTag = ""

  /// A statement that was ended while the connection was at work: its plan belongs to the session.
  ///
  /// `@unchecked Sendable`: nobody has its handle, and who takes it from here has the connection.
  private struct Ended: @unchecked Sendable { let query: Query }
  private let ended = Mutex<[Ended]>([])

  /// What another connection like it is made from.
  struct Origin: Sendable {
    let shared: SharedDatabase
    let options: ConnectionOptions
  }

  /// - Parameter origin: claimed; given back where this fails, and by `close`.
  private init(_ origin: Origin, isOpen: Bool) throws(DatabaseError) {
    self.origin = origin
    let (shared, options) = (origin.shared, origin.options)
    do throws(DatabaseError) {
      let database = try shared.open(options, isOpen: isOpen)
      do throws(DatabaseError) {
        session = try database.makeSession()
        for setting in options.settings { try session.change(setting.name, to: setting.value) }
      } catch {
        try? shared.leave()
        throw error
      }
    } catch {
      OpenDatabases.release(shared)
      throw error
    }
  }

  static func open(_ path: String, _ options: String) throws(DatabaseError) -> Connection {
    let options = try ConnectionOptions(options)
    let shared = path == ":memory:" ? SharedDatabase(path: nil) : OpenDatabases.claim(path)
    return try Connection(Origin(shared: shared, options: options), isOpen: false)
  }

  /// Another connection to a database that is open.
  static func another(like origin: Origin) throws(DatabaseError) -> Connection {
    OpenDatabases.claim(origin.shared)
    return try Connection(origin, isOpen: true)
  }

  /// Ends it. The caller has taken it, and nobody has it afterwards.
  func close() throws(DatabaseError) {
    for handle in statements where (try? Handles.statements.takeSoon(handle)) != nil {
      // Another thread was reading a value at most, or about to learn that the connection is in use.
      Handles.statements.remove(handle)
    }
    statements = []
    tidy()
    session.close()
    defer { OpenDatabases.release(origin.shared) }
    try origin.shared.leave()
  }

  // MARK: Its statements

  func add(_ statement: Handle) { statements.insert(statement) }

  /// Lets go of a statement when the connection is next used. Any thread.
  func putAside(_ query: Query) {
    let aside = Ended(query: query)
    ended.withLock { $0.append(aside) }
  }

  /// Lets go of the statements that were put aside.
  func tidy() {
    let ended = self.ended.withLock { (ended) -> [Ended] in
      if ended.isEmpty { return [] }
      defer { ended = [] }
      return ended
    }
    for aside in ended {
      if let handle = aside.query.handle { statements.remove(handle) }
    }
  }

  /// Notes the number of changed rows that a command tag tells.
  func note(_ tag: String) {
    guard tag != lastTag else { return }
    lastTag = tag
    let words = tag.split(separator: " ")
    guard words.count > 1, ["INSERT", "UPDATE", "DELETE", "MERGE", "COPY"].contains(words[0]) else { return }
    changes = words.last.flatMap { Int64($0) } ?? changes
  }
}

extension Session {
  fileprivate func change(_ name: String, to value: String) throws(DatabaseError) {
    do throws(SQLError) { try sql.set(name, to: value) } catch { throw DatabaseError(error) }
  }
}
