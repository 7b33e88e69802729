/// What the slots of FROM are called, for messages and EXPLAIN.
struct SlotNames {
  typealias Name = (table: String, column: String)
  private var names: [Name?] = []

  subscript(slot: FrameSlot) -> Name? {
    get { slot < names.count ? names[slot] : nil }
    set {
      if names.isEmpty { names.reserveCapacity(32) }
      while names.count <= slot { names.append(nil) }
      names[slot] = newValue
    }
  }
}
