internal import Synchronization

/// Which operators were chosen where none is for exactly the operands' types, as none is for `varchar`. A choice weighs all
/// that have the name: for `=` that takes longer than the rest of a short statement's binding.
final class OperatorChoices: Sendable {
  struct Key: Hashable {
    var name: String
    var left: TypeID?
    var right: TypeID
  }
  private static let mostKept = 4096
  private let chosen = Mutex<[Key: Operator]>([:])

  func find(_ key: Key) -> Operator? { chosen.withLock { $0[key] } }

  /// Not for types of the catalog: what can be made of those is not the registry's alone to say.
  func keep(_ entry: Operator, for key: Key) {
    guard key.left?.needsCatalog != true, !key.right.needsCatalog else { return }
    chosen.withLock { if $0.count < Self.mostKept { $0[key] = entry } }
  }
}
