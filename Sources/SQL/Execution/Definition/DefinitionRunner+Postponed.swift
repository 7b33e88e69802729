internal import Syntax
internal import Transactions
internal import Values

// One ALTER TABLE writes its table once, for all computed columns that it adds and for the primary key that it drops and adds.
//
// Meanwhile the catalog is ahead of the rows: they read as null in those columns, and lie in the order of a key that is gone. So
// whatever may look at them, a function of the user's too, comes after `finishRewrite`. Any `rewrite` does what was postponed.

/// What is still to be done to the rows of a table.
struct PostponedRewrite {
  let table: ObjectID
  /// In their order: a generated column may read one before it.
  var columns: [(place: Int, value: CompiledExpression)] = []
}

extension DefinitionRunner {
  /// Gives the table this record and has its rows follow later; false, with nothing changed, where they cannot wait.
  func postponeRewrite(of table: TableDescriptor, into record: TableRecord) throws(SQLError) -> Bool {
    guard inheritanceDepth == 0, try children(table).isEmpty,
      !table.indexes.contains(where: { $0.readsWholeRows(of: table) }), !computes(table, by: \.callsUsersFunction)
    else { return false }
    try keepOutRowLocks(of: table)
    try lockForChange(table)
    try put(.table(record))
    if postponed == nil { postponed = PostponedRewrite(table: table.id) }
    return true
  }

  func finishRewrite() throws(SQLError) {
    guard let id = postponed?.table else { return }
    let table = try table(id)
    try rewrite(table, into: table.record, primary: nil)
  }
}
