internal import Syntax
internal import Values

// What row-level security says of rows that are written: after BEFORE triggers, before any constraint.

/// The policies that a statement is held to, ready to run.
struct CompiledPolicies {
  struct Test {
    let moment: PolicyTest.Moment
    let policy: String?
    let condition: CompiledExpression
  }
  let tests: [Test]
  let table: String

  /// Nil if there are none.
  init?(_ modification: BoundModification) throws(SQLError) {
    if modification.policies.isEmpty { return nil }
    table = modification.table.name
    var tests: [Test] = []
    for test in modification.policies {
      tests.append(
        Test(
          moment: test.moment, policy: test.policy,
          condition: try CompiledExpression(test.condition, asCondition: true)))
    }
    self.tests = tests
  }

  func broken(_ test: Test) -> SQLError {
    let policy = test.policy.map { " \"\($0)\"" } ?? ""
    let (row, how) =
      switch test.moment {
      case .insert, .update: ("new row", "")
      case .conflict: ("new row", " (USING expression)")
      case .mergeUpdate, .mergeDelete: ("target row", " (USING expression)")
      }
    return SQLError(
      .insufficientPrivilege, "\(row) violates row-level security policy\(policy)\(how) for table \"\(table)\"")
  }
}

extension EvaluationContext {
  /// `Rights.maySee` of the current user.
  func maySee(_ columns: [Int?], of table: TableDescriptor) -> Bool {
    (try? ExecutionState.of(self).services.rights())?.maySee(columns, of: table) == true
  }
}

extension SQLError {
  /// The error without the values that it tells: under policies they may be those of rows that the role cannot see.
  var withoutRows: SQLError {
    guard state.rawValue.hasPrefix("23") else { return self }
    var copy = self
    copy.detail = nil
    return copy
  }
}

extension ModificationRunner {
  /// Tests a new row, as its table stores it; nil: the one in the frame, which is to be changed.
  @inline(__always)
  func obeyPolicies(_ moment: PolicyTest.Moment, _ row: ValueBuffer? = nil) throws(SQLError) {
    if let policies { try obey(policies, moment, row) }
  }

  private func obey(
    _ policies: CompiledPolicies, _ moment: PolicyTest.Moment, _ row: ValueBuffer?
  ) throws(SQLError) {
    if let row {
      unsafe try writer.fill(row, &evaluator.context)
      target.show(row, in: new)
      show(new, at: base)
    }
    for test in policies.tests where test.moment == moment {
      if unsafe !(try test.condition.holds(state.frame, &evaluator.context)) { throw policies.broken(test) }
    }
  }
}
