internal import Glibc
internal import Platform
internal import Syntax

// How well a vector answers a query: ts_rank counts its words and how near to each other they are, ts_rank_cd looks at covers,
// the shortest runs of words for which the query holds (Clarke, Cormack and Tudhope, *Relevance Ranking for One to Three Term
// Queries*, 1999). The sums are PostgreSQL's, in its order and with its floats, so that ranks compare equal.

struct SearchRank {
  /// Bits of the normalisation.
  private enum Norm {
    static let (logLength, length, extentDistance, unique, logUnique, itself) = (1, 2, 4, 8, 16, 32)
  }
  static let usualWeights: [Float] = [0.1, 0.2, 0.4, 1]

  private let source: VectorSource
  private let query: SearchQuery
  private let weights: [Float]
  private let method: Int
  private var vector: SearchVector { source.vector }

  init(_ vector: SearchVector, _ query: SearchQuery, weights: [Float], method: Int) {
    source = VectorSource(vector: vector)
    self.query = query
    self.weights = weights
    self.method = method
  }

  /// The weights of D, C, B and A as an argument gives them; what is below zero is as usual.
  static func weights(_ array: Value) throws(SQLError) -> [Float] {
    let view = try ArrayView(array.bytes)
    let subscriptError = SQLState(rawValue: "2202E")
    guard view.dimensions == 1 else { throw SQLError(subscriptError, "array of weight must be one-dimensional") }
    guard view.count >= 4 else { throw SQLError(subscriptError, "array of weight is too short") }
    let values = try view.values
    guard !values.contains(where: \.isNull) else {
      throw SQLError(SQLState(rawValue: "22004"), "array of weight must not contain nulls")
    }
    let weights = zip(values, usualWeights).map { $0.double >= 0 ? Float($0.double) : $1 }
    guard weights.allSatisfy({ !($0 > 1) }) else { throw SQLError(.invalidParameterValue, "weight out of range") }
    return weights
  }

  /// The number of words, as far as places tell.
  private var length: Int { (0..<vector.count).reduce(0) { $0 + max(vector.places($1).count, 1) } }

  // MARK: ts_rank

  func rank() throws(SQLError) -> Float {
    guard vector.count > 0, let top = query.nodes.first else { return 0 }
    var words = query.nodes
    if words.count > 1 {
      words.removeAll { !$0.isWord }
      words.sort { $0.text.compare($1.text) < 0 }
      var count = 0
      for place in words.indices where count == 0 || !words[count - 1].text.equals(words[place].text) {
        words[count] = words[place]
        count += 1
      }
      words.removeLast(words.count - count)
    }
    let isTogether = (top.kind == .and || top.kind == .phrase) && words.count > 1
    var result = isTogether ? try nearness(words) : frequency(words)
    if result < 0 { result = 1e-20 }
    if method & Norm.logLength != 0 { result = Float(Double(result) / (log(Double(length + 1)) / log(2.0))) }
    if method & Norm.length != 0 { result /= Float(length) }
    if method & Norm.unique != 0 { result /= Float(vector.count) }
    if method & Norm.logUnique != 0 { result = Float(Double(result) / (log(Double(vector.count + 1)) / log(2.0))) }
    if method & Norm.itself != 0 { result /= result + 1 }
    return result
  }

  /// Each word by its weights, the second time a quarter, the third a ninth; the heaviest counts as the first.
  private func frequency(_ words: [SearchQuery.Node]) -> Float {
    var result: Float = 0
    for word in words {
      for lexeme in source.range(word) {
        let places = vector.places(lexeme)
        var sum: Float = 0
        var heaviest: (weight: Float, index: Int) = (-1, 0)
        for index in 0..<max(places.count, 1) {
          let weight = weights[places.isEmpty ? 0 : places[index].weight]
          sum += weight / Float((index + 1) * (index + 1))
          if weight > heaviest.weight { heaviest = (weight, index) }
        }
        let square = Float((heaviest.index + 1) * (heaviest.index + 1))
        // The sum of 1/n² is π²/6.
        result = Float(Double(result) + Double(heaviest.weight + sum - heaviest.weight / square) / 1.64493406685)
      }
    }
    return words.isEmpty ? result : result / Float(words.count)
  }

  /// Every two places of different words, the more the nearer they are.
  private func nearness(_ words: [SearchQuery.Node]) throws(SQLError) -> Float {
    /// A word without places stands at the end, and is as far as can be from others there.
    func place(_ index: Int, of places: SearchPlaces) -> SearchPlace {
      places.isEmpty ? SearchPlace(SearchPlace.last) : places[index]
    }
    var earlier: [SearchPlaces] = []
    earlier.reserveCapacity(words.count)
    var result: Float = -1
    var meter = StopMeter()
    for word in words {
      var last: SearchPlaces?
      for lexeme in source.range(word) {
        let found = vector.places(lexeme)
        last = found
        for other in earlier {
          try meter.spend(1 + found.count * other.count)
          for index in 0..<max(found.count, 1) {
            for otherIndex in 0..<max(other.count, 1) {
              let (own, others) = (place(index, of: found), place(otherIndex, of: other))
              var distance = abs(own.number - others.number)
              guard distance > 0 || found.isEmpty || other.isEmpty else { continue }
              if distance == 0 { distance = SearchQuery.longestDistance }
              let weight = weights[own.weight] * weights[others.weight] * SearchRank.nearness(distance)
              let current = Float(Double(weight).squareRoot())
              result = result < 0 ? current : Float(1 - (1 - Double(result)) * (1 - Double(current)))
            }
          }
        }
      }
      if let last { earlier.append(last) }
    }
    return result
  }

  private static func nearness(_ distance: Int) -> Float {
    distance > 100 ? 1e-30 : Float(1 / (1.005 + 0.05 * exp(Double(Float(distance)) / 1.5 - 2)))
  }

  // MARK: ts_rank_cd

  /// A place in the text where words of the query stand.
  private struct Spot {
    var place: SearchPlace
    var lexeme: Int
    /// Their indexes among the query's nodes.
    var nodes: [Int]
  }

  /// The spots looked at so far, by the query's nodes.
  private struct SpotSource: SearchSource {
    var numbers: [[Int]]
    var isBackward = false

    func has(_ index: Int, _ node: SearchQuery.Node) -> Bool { !numbers[index].isEmpty }
    func find(_ index: Int, _ node: SearchQuery.Node, _ found: inout [Int]) -> SearchTruth {
      found = isBackward ? numbers[index].reversed() : numbers[index]
      return found.isEmpty ? .no : .yes
    }
    mutating func add(_ spot: Spot) {
      for node in spot.nodes where numbers[node].last != spot.place.number { numbers[node].append(spot.place.number) }
    }
  }

  private func spots() -> [Spot] {
    var spots: [Spot] = []
    for (index, node) in query.nodes.enumerated() where node.isWord {
      for lexeme in source.range(node) {
        for place in vector.places(lexeme) where node.weights == 0 || node.weights & 1 << place.weight != 0 {
          spots.append(Spot(place: place, lexeme: lexeme, nodes: [index]))
        }
      }
    }
    spots.sort { a, b in
      a.place != b.place ? a.place < b.place : a.lexeme != b.lexeme ? a.lexeme < b.lexeme : a.nodes[0] < b.nodes[0]
    }
    var result: [Spot] = []
    for spot in spots {
      if let last = result.last, last.place == spot.place, last.lexeme == spot.lexeme {
        result[result.count - 1].nodes += spot.nodes
      } else {
        result.append(spot)
      }
    }
    return result
  }

  /// The next shortest run of spots from `from` on for which the query holds.
  private func cover(_ spots: [Spot], from: Int) throws(SQLError) -> ClosedRange<Int>? {
    let empty = [[Int]](repeating: [], count: query.count)
    var meter = StopMeter()
    for start in from..<spots.count {
      var seen = SpotSource(numbers: empty)
      var end = start
      while true {
        guard end < spots.count else { return nil }
        try meter.spend(16 * query.count)
        seen.add(spots[end])
        if try query.holds(in: seen) { break }
        end += 1
      }
      seen = SpotSource(numbers: empty, isBackward: true)
      for begin in (start...end).reversed() {
        try meter.spend(16 * query.count)
        seen.add(spots[begin])
        if try query.holds(in: seen) { return begin...end }
      }
    }
    return nil
  }

  func coverRank() throws(SQLError) -> Float {
    let spots = spots()
    guard !spots.isEmpty else { return 0 }
    let inverses = weights.map { 1 / Double($0) }
    var result = 0.0
    var distances = 0.0
    var lastMiddle = 0.0
    var covers = 0
    var start = 0
    while start < spots.count {
      guard let cover = try cover(spots, from: start) else { break }
      start = cover.lowerBound + 1
      let (first, last) = (spots[cover.lowerBound].place.number, spots[cover.upperBound].place.number)
      let sum = cover.reduce(0) { $0 + inverses[spots[$1].place.weight] }
      let steps = cover.count - 1
      // Where places end, many words stand at the last one: half of them may be others.
      let noise = last - first - steps
      result += Double(cover.count) / sum / Double(1 + (noise < 0 ? steps / 2 : noise))
      let middle = Double(first + last) / 2
      if covers > 0, middle > lastMiddle { distances += 1 / (middle - lastMiddle) }
      lastMiddle = middle
      covers += 1
    }
    if method & Norm.logLength != 0 { result /= log(Double(length + 1)) }
    if method & Norm.length != 0 { result /= Double(length) }
    if method & Norm.extentDistance != 0, covers > 0, distances > 0 { result /= Double(covers) / distances }
    if method & Norm.unique != 0 { result /= Double(vector.count) }
    if method & Norm.logUnique != 0 { result /= log(Double(vector.count + 1)) / log(2.0) }
    if method & Norm.itself != 0 { result /= result + 1 }
    return Float(result)
  }
}
