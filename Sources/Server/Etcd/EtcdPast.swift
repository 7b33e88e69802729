internal import Wire

/// What the ranges of a Txn find that ask for earlier revisions. A transaction shows one moment, so they are read before it
/// begins, for both branches: the past stays as it is.
struct EtcdPast {
  /// With what the transaction itself may read, it fits into one message.
  private static let greatestSizeBytes = 1 << 30

  /// By their requests' protobuf. A refusal counts only in the branch that runs.
  private var answers: [[UInt8]: Result<EtcdAnswer, EtcdError>] = [:]

  init() {}

  init(_ ranges: [EtcdMessage], _ session: EtcdSession) async throws {
    guard ranges.count <= 2 * EtcdKeys.greatestOperationCount else { throw EtcdError.tooManyOperations }
    var sizeBytes = 0
    for range in ranges {
      do {
        let found = try await EtcdKeys(session).range(range)
        answers[range.protobuf] = .success(found.answer)
        sizeBytes += found.sizeBytes
      } catch  where error is EtcdError || (error as? WireReport)?.sqlState == "72000" {
        answers[range.protobuf] = .failure(EtcdError(error))
      }
      guard sizeBytes <= Self.greatestSizeBytes else {
        throw EtcdError.invalid("a transaction may read 1 GiB of earlier revisions: give its ranges limits")
      }
    }
  }

  /// Nil: the range is of the present.
  @inline(never)  // Inlined into its asynchronous caller, it crashes the compiler.
  func answer(to range: EtcdMessage) throws -> EtcdAnswer? {
    answers.isEmpty ? nil : try answers[range.protobuf]?.get()
  }
}
