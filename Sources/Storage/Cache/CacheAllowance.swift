/// How much of what one flush writes may stay in the cache.
///
/// What was written last is often read next. But where nobody reads, as in a load or a table of events, it would only take the
/// cache's whole budget of memory. So blocks that nobody has asked for are bounded by those that somebody has.
///
/// For one thread.
package final class CacheAllowance {
  /// So many times what is used may lie unasked, beyond the least.
  private static let timesAsked = 8

  let cache: BlockCache
  private var leftSizeBytes: Int

  init(_ cache: BlockCache, leastSizeBytes: Int) {
    self.cache = cache
    let (all, asked) = (cache.statistics.sizeBytes, cache.askedSizeBytes)
    leftSizeBytes = leastSizeBytes + Self.timesAsked * asked - max(0, all - asked)
  }

  /// Whether a data block of that size may stay.
  func takes(_ sizeBytes: Int) -> Bool {
    leftSizeBytes -= sizeBytes
    return leftSizeBytes >= 0
  }
}
