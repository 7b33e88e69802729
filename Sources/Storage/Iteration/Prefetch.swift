internal import CSynod

/// Asks the processor for the memory at `address`, which need not be valid.
@inline(__always)
package func prefetch(address: UnsafeRawPointer?) { unsafe synod_prefetch(address) }
