extension Array {
  /// The first place that satisfies a condition which all behind it satisfy, too.
  @inlinable package func startOfRest(where holds: (Element) -> Bool) -> Int? {
    var (low, high) = (0, count)
    while low < high {
      let middle = (low + high) / 2
      if holds(self[middle]) { high = middle } else { low = middle + 1 }
    }
    return low < count ? low : nil
  }
}
