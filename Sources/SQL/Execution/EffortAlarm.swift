internal import Syntax
internal import Values

/// Counts what the operators of an execution do (`RowSource.tick`), in about the unit of `Planner.Cost`.
final class EffortAlarm {
  private var effort = 0.0
  private var due: Double
  private let ring: (Double) throws(SQLError) -> Double

  /// - Parameter ring: is told the effort so far, and says at which it is due again. It may read tables.
  init(at due: Double, _ ring: @escaping (Double) throws(SQLError) -> Double) { (self.due, self.ring) = (due, ring) }

  func add(_ more: Double) throws(SQLError) {
    effort += more
    if effort >= due { due = try ring(effort) }
  }
}
