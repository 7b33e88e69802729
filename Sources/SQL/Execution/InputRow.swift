/// The row at which an input stands, while its reader puts other values into the same slots.
///
/// The input must find it in the frame when it goes on: a join writes the slots of its outer row only once. Nothing is copied. An
/// input lends its values until it moves, and those of an outer row for longer than any copy here would last.
final class InputRow {
  private let frame: Frame
  private let slots: [FrameSlot]
  private let values: ValueBuffer

  init(_ frame: Frame, _ slots: [FrameSlot]) {
    (self.frame, self.slots) = (frame, slots)
    values = ValueBuffer(slots.count)
  }

  func keep() { for place in slots.indices { values[place] = frame[slots[place]] } }
  func restore() { for place in slots.indices { frame[slots[place]] = values[place] } }
}
