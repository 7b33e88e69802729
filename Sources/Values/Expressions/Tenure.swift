/// The time for which some bytes stay where they are and as they are. Until it is over, their address tells them from all others.
package class Tenure {
  @safe @exclusivity(unchecked) private(set) final var isOver = false

  final func end() { isOver = true }
}
