import Platform
import Testing

@Suite struct HookTests {
  /// A function that grew with each look would overflow the stack.
  @Test func aFunctionStaysAsItWasSet() {
    let hook = Hook<@Sendable (Int) -> Int>()
    hook.set { $0 + 1 }
    #expect((0..<1_000_000).allSatisfy { _ in hook.function != nil })
    #expect(hook.function?(1) == 2)
    hook.set(nil)
    #expect(hook.function == nil)
  }
}
