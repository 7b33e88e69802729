internal import Storage
internal import Syntax
internal import Transactions
internal import Values

// Large objects: bytes with a number, read and written in pieces, by functions and not by statements. Drivers have them for
// what is too long to be one value: JDBC's Blob and Clob, libpq's lo_….
//
//   11 · object id, u32 big endian                       the owner, u32 · the size in bytes, i64, both big endian
//   11 · object id · page, u32 big endian                up to `pageSizeBytes` bytes
//
// A page that is not there, and what a page is short of, is noughts. Whoever writes locks the object whole: it is read,
// written and undone with its transaction, as rows are.
//
// Descriptors are numbers for objects that a transaction has open, each with a place of its own; they end with it.

extension SystemCatalog {
  static let largeObjectRelation = make(
    2995, "pg_largeobject_metadata", "oid oid, lomowner oid, lomacl text[]"
  ) { context throws(SQLError) in
    try (context.largeObjects?.all(only: context.focus?.number) ?? []).map { [oid($0.id), oid($0.owner), .null] }
  }
}

extension KeySpace {
  static let largeObject: UInt8 = 0x11

  static func largeObject(_ id: ObjectID, page: UInt32? = nil) -> [UInt8] {
    var key = [largeObject]
    for value in [id.rawValue] + (page.map { [$0] } ?? []) {
      for shift in [24, 16, 8, 0] as [UInt32] { key.append(UInt8(truncatingIfNeeded: value >> shift)) }
    }
    return key
  }
}

/// The large objects, and those that the session has open.
final class LargeObjects: @unchecked Sendable {
  // Unchecked: used by the session's thread alone.
  static let pageSizeBytes = 16 << 10
  private static let mostPagesDeletedSingly = 32
  /// PostgreSQL's.
  static let largestSizeBytes: Int64 = 1 << 42

  struct Header {
    var owner: ObjectID
    var sizeBytes: Int64

    init(owner: ObjectID, sizeBytes: Int64 = 0) {
      self.owner = owner
      self.sizeBytes = sizeBytes
    }
    init(_ bytes: [UInt8]) throws(SQLError) {
      guard bytes.count == 12 else { throw SQLError(.dataCorrupted, "the header of a large object is damaged") }
      owner = ObjectID(bytes[..<4].reduce(0) { $0 << 8 | UInt32($1) })
      sizeBytes = Int64(bitPattern: bytes[4...].reduce(0) { $0 << 8 | UInt64($1) })
    }
    var bytes: [UInt8] {
      [24, 16, 8, 0].map { UInt8(truncatingIfNeeded: owner.rawValue >> UInt32($0)) }
        + stride(from: 56, through: 0, by: -8).map { UInt8(truncatingIfNeeded: sizeBytes >> Int64($0)) }
    }
  }

  struct Open {
    let id: ObjectID
    let isWritable: Bool
    var place: Int64 = 0
  }

  private unowned let session: SQLSession
  private var open: [Int64: Open] = [:]
  /// All descriptors below it are taken.
  private var leastFree: Int64 = 0

  init(_ session: SQLSession) { self.session = session }

  /// The transaction is over.
  func closeAll() { (open, leastFree) = ([:], 0) }

  // MARK: Objects

  /// - Parameter wanted: the number that it is to have; 0 for any.
  func create(_ wanted: ObjectID) throws(SQLError) -> ObjectID {
    try requireWriting("lo_create()")
    guard let owner = try session.rights().role?.id else {
      throw SQLError(.undefinedObject, "role \"\(session.user)\" does not exist")
    }
    while true {
      let id = wanted.rawValue == 0 ? try session.database.sequences.newObjectID() : wanted
      let isNew = try writing { (transaction) throws(TransactionError) in
        try transaction.insert(KeySpace.largeObject(id), Header(owner: owner).bytes)
      }
      if isNew { return id }
      // A number may have been taken by name, as a dump does.
      guard wanted.rawValue == 0 else {
        throw SQLError(
          .uniqueViolation, "duplicate key value violates unique constraint \"pg_largeobject_metadata_oid_index\"",
          detail: "Key (oid)=(\(id.rawValue)) already exists.")
      }
    }
  }

  func remove(_ id: ObjectID) throws(SQLError) {
    let header = try lock(id, "lo_unlink()", isOwner: true)
    try cutOff(id, after: 0, of: header.sizeBytes)
    try writing { (transaction) throws(TransactionError) in try transaction.delete(KeySpace.largeObject(id)) }
    for number in open.filter({ $0.value.id == id }).keys { try close(number) }
  }

  /// All that there are, in the order of their numbers.
  func all(only id: ObjectID? = nil) throws(SQLError) -> [(id: ObjectID, owner: ObjectID)] {
    if let id { return try header(of: id).map { [(id, $0.owner)] } ?? [] }
    var found: [(id: ObjectID, owner: ObjectID)] = []
    var next: UInt32? = 0
    while let from = next {
      let key = try writing { (transaction) throws(TransactionError) -> [UInt8]? in
        let range = KeyRange(lower: KeySpace.largeObject(ObjectID(from)), upper: [KeySpace.largeObject + 1])
        let cursor = try transaction.cursor(range)
        defer { cursor.close() }
        return try cursor.next() ? unsafe Array(cursor.key) : nil
      }
      guard let key, key.count >= 5 else { return found }
      let id = ObjectID(key[1..<5].reduce(0) { $0 << 8 | UInt32($1) })
      if let header = try header(of: id) { found.append((id, header.owner)) }
      next = id.rawValue == .max ? nil : id.rawValue + 1
    }
    return found
  }

  // MARK: Bytes

  func read(_ id: ObjectID, from start: Int64, count: Int64) throws(SQLError) -> [UInt8] {
    let header = try require(id, isOwner: false)
    let end = min(header.sizeBytes, start.addingReportingOverflow(max(0, count)).partialValue)
    guard start >= 0, end > start else { return [] }
    guard end - start < 1 << 30 else {
      throw SQLError(.invalidParameterValue, "large object read request is too large")
    }
    try StatementMemory.require(Int(end - start))
    var bytes: [UInt8] = []
    bytes.reserveCapacity(Int(end - start))
    for page in Self.pages(start, end) {
      let own = try self.page(page, of: id)
      let first = Int64(page) * Int64(Self.pageSizeBytes)
      let (from, to) = (Int(max(start, first) - first), Int(min(end, first + Int64(Self.pageSizeBytes)) - first))
      if from < own.count { bytes += own[from..<min(to, own.count)] }
      bytes += repeatElement(0, count: max(0, to - max(from, own.count)))
      try session.checkInterrupt()
    }
    return bytes
  }

  func write(_ bytes: [UInt8], to id: ObjectID, at start: Int64, _ function: String) throws(SQLError) {
    let (end, isOver) = start.addingReportingOverflow(Int64(bytes.count))
    guard start >= 0, !isOver, end <= Self.largestSizeBytes else {
      throw SQLError(.invalidParameterValue, "invalid large object write request size: \(bytes.count)")
    }
    var header = try lock(id, function, isOwner: false)
    for page in Self.pages(start, end) {
      let first = Int64(page) * Int64(Self.pageSizeBytes)
      let (from, to) = (Int(max(start, first) - first), Int(min(end, first + Int64(Self.pageSizeBytes)) - first))
      var own = from == 0 && to == Self.pageSizeBytes ? [] : try self.page(page, of: id, isLocked: true)
      if own.count < to { own += repeatElement(0, count: to - own.count) }
      let offset = Int(first + Int64(from) - start)
      own.replaceSubrange(from..<to, with: bytes[offset..<offset + to - from])
      let final = own
      try writing { (transaction) throws(TransactionError) in
        try transaction.put(KeySpace.largeObject(id, page: page), final)
      }
    }
    header.sizeBytes = max(header.sizeBytes, end)
    try put(header, id)
    try writing { (transaction) throws(TransactionError) in try transaction.makeRoom() }
  }

  func truncate(_ id: ObjectID, to size: Int64) throws(SQLError) {
    guard (0...Self.largestSizeBytes).contains(size) else {
      throw SQLError(.invalidParameterValue, "invalid large object truncation target: \(size)")
    }
    var header = try lock(id, "lo_truncate()", isOwner: false)
    try cutOff(id, after: size, of: header.sizeBytes)
    header.sizeBytes = size
    try put(header, id)
  }

  /// Removes the pages behind `size`, and the end of that in which it lies.
  private func cutOff(_ id: ObjectID, after size: Int64, of old: Int64) throws(SQLError) {
    var pages = Self.pages(size, old)
    let kept = Int(size % Int64(Self.pageSizeBytes))
    if kept > 0, let first = pages.popFirst() {
      let own = try page(first, of: id, isLocked: true)
      if own.count > kept {
        try writing { (transaction) throws(TransactionError) in
          try transaction.put(KeySpace.largeObject(id, page: first), Array(own.prefix(kept)))
        }
      }
    }
    guard let first = pages.first else { return }
    // An object may have many millions of pages that were never written. But all who write look through the locks of ranges.
    let end = KeySpace.largeObject(id, page: pages.upperBound)
    try writing { (transaction) throws(TransactionError) in
      guard pages.count <= Self.mostPagesDeletedSingly else {
        return try transaction.deleteRange(KeySpace.largeObject(id, page: first), end)
      }
      for page in pages { try transaction.delete(KeySpace.largeObject(id, page: page)) }
    }
  }

  /// The pages that hold the bytes from `start` to before `end`.
  private static func pages(_ start: Int64, _ end: Int64) -> Range<UInt32> {
    let size = Int64(pageSizeBytes)
    return end > start ? UInt32(start / size)..<UInt32((end - 1) / size) + 1 : 0..<0
  }

  /// - Parameter isLocked: as it is now, with what those have written for whom the lock has waited.
  private func page(_ page: UInt32, of id: ObjectID, isLocked: Bool = false) throws(SQLError) -> [UInt8] {
    let key = KeySpace.largeObject(id, page: page)
    return try writing { (transaction) throws(TransactionError) in
      try (isLocked ? transaction.getLatest(key) : transaction.get(key)) ?? []
    }
  }

  private func put(_ header: Header, _ id: ObjectID) throws(SQLError) {
    try writing { (transaction) throws(TransactionError) in
      try transaction.put(KeySpace.largeObject(id), header.bytes)
    }
  }

  // MARK: Descriptors

  func open(_ id: ObjectID, isWritable: Bool) throws(SQLError) -> Int64 {
    if isWritable {
      _ = try lock(id, "lo_open(INV_WRITE)", isOwner: false)
    } else {
      _ = try require(id, isOwner: false)
    }
    let number = (leastFree...).first { open[$0] == nil } ?? 0
    leastFree = number + 1
    open[number] = Open(id: id, isWritable: isWritable)
    return number
  }

  func close(_ number: Int64) throws(SQLError) {
    _ = try opened(number)
    open[number] = nil
    leastFree = min(leastFree, number)
  }

  func opened(_ number: Int64, forWriting: Bool = false) throws(SQLError) -> Open {
    guard let found = open[number] else {
      throw SQLError(.undefinedObject, "invalid large-object descriptor: \(number)")
    }
    guard found.isWritable || !forWriting else {
      throw SQLError(.objectNotInState, "large object descriptor \(number) was not opened for writing")
    }
    return found
  }

  func move(_ number: Int64, to place: Int64) { open[number]?.place = place }

  /// - Parameter whence: 0 from the beginning, 1 from the place, 2 from the end.
  func seek(_ number: Int64, by offset: Int64, whence: Int64) throws(SQLError) -> Int64 {
    let object = try opened(number)
    let base: Int64
    switch whence {
    case 0: base = 0
    case 1: base = object.place
    case 2: base = try require(object.id, isOwner: false).sizeBytes
    default: throw SQLError(.invalidParameterValue, "invalid whence setting: \(whence)")
    }
    let (place, isOver) = base.addingReportingOverflow(offset)
    guard !isOver, (0...Self.largestSizeBytes).contains(place) else {
      throw SQLError(.invalidParameterValue, "invalid large object seek target: \(isOver ? offset : place)")
    }
    move(number, to: place)
    return place
  }

  // MARK: Transactions

  private func header(of id: ObjectID) throws(SQLError) -> Header? {
    let bytes = try writing { (transaction) throws(TransactionError) in try transaction.get(KeySpace.largeObject(id)) }
    guard let bytes else { return nil }
    return try Header(bytes)
  }

  private func require(_ id: ObjectID, isOwner: Bool) throws(SQLError) -> Header {
    try checked(try header(of: id), id, isOwner: isOwner)
  }

  /// The same as it is now, for who is to change the object.
  private func lock(_ id: ObjectID, _ function: String, isOwner: Bool) throws(SQLError) -> Header {
    try requireWriting(function)
    let bytes = try writing { (transaction) throws(TransactionError) -> [UInt8]? in
      _ = try transaction.lock(KeySpace.largeObject(id), .update, .wait)
      return try transaction.getLatest(KeySpace.largeObject(id))
    }
    return try checked(try bytes.map { (bytes) throws(SQLError) in try Header(bytes) }, id, isOwner: isOwner)
  }

  private func checked(_ header: Header?, _ id: ObjectID, isOwner: Bool) throws(SQLError) -> Header {
    guard let header else {
      throw SQLError(.undefinedObject, "large object \(id.rawValue) does not exist")
    }
    guard try session.rights().owns(header.owner) else {
      throw SQLError(
        .insufficientPrivilege,
        isOwner ? "must be owner of large object \(id.rawValue)" : "permission denied for large object \(id.rawValue)")
    }
    return header
  }

  private func requireWriting(_ function: String) throws(SQLError) {
    if session.transaction?.isReadOnly == true { throw session.readOnlyError(function) }
  }

  /// Runs `body`, which sees all that the transaction has written, in this statement too.
  private func writing<T>(_ body: (Transaction) throws(TransactionError) -> T) throws(SQLError) -> T {
    guard let transaction = session.transaction else {
      throw SQLError(.noActiveTransaction, "large objects are there only in a transaction")
    }
    return try sqlErrors { () throws(TransactionError) in
      try transaction.outsideView { () throws(TransactionError) in try body(transaction) }
    }
  }
}
