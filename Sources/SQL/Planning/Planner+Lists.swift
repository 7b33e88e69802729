internal import Values

// Scans by lists: of the items of one index, or of several indexes, which PostgreSQL does with a BitmapAnd.

extension Planner {
  /// Below this cost no second index is worth its planning.
  private static let leastCostToCombine = 50 * Cost.fetch

  /// Adds the ways by lists, and has the others pay for testing what lists would prove.
  ///
  /// - Parameter items: those of each index that has any for the conditions.
  func addListPaths(_ request: ScanRequest, items: [[IndexList]], isLimited: Bool, to paths: inout [Candidate]) {
    let bounded = paths.count { $0.path.index != nil && $0.path.hasBounds }
    guard !items.isEmpty || bounded > 1 else { return }
    let all = Array(items.joined())
    let tests = testCost(of: all, beside: [], request)
    for place in paths.indices where !paths[place].path.isPoint && !paths[place].path.isKeyList {
      paths[place].cost += tests
      paths[place].weight += tests
    }
    let indexes = paths.compactMap { $0.path.hasBounds ? $0.path.index : nil }
    for lists in items {
      paths.append(listPath(Array(lists.sorted { $0.share < $1.share }.prefix(Listing.mostLists)), of: all, request))
    }
    guard mayCombineIndexes, items.count + bounded > 1, rows(request.scan.table) >= Cost.leastRows,
      let toBeat = paths.map(\.cost).min(), toBeat > Self.leastCostToCombine
    else { return }
    // Lists are read ahead, which under LIMIT would be conflicts without a reason. And lookups by one index can turn to hashing.
    guard
      !items.isEmpty || (!isSerializable || !isLimited) && slots(request.conditions).isSubset(of: request.scan.slots)
    else { return }
    let lists = all.filter { !$0.index.isPrimary } + indexes.compactMap { keyList($0, request) }
    if let combined = combination(of: lists, items: all, request), combined.cost < 0.8 * toBeat {
      paths.append(combined)
    }
  }

  /// The shortest list, and each further one that makes it cheaper.
  private func combination(of lists: [IndexList], items: [IndexList], _ request: ScanRequest) -> Candidate? {
    var chosen: [IndexList] = []
    var best: Candidate?
    for list in lists.sorted(by: { $0.share < $1.share }) where chosen.count < Listing.mostLists {
      let known = chosen.flatMap(\.sought)
      // How many entries would have to be gathered must not be a guess.
      guard !list.sought.allSatisfy(known.has), list.isKnown || list.item?.hasIntervals != true,
        !isSerializable || chosen.isEmpty || list.isOrdered || list.item != nil
      else { continue }
      let path = listPath(chosen + [list], of: items, request)
      guard path.cost < best?.cost ?? .infinity else { continue }
      chosen.append(list)
      best = path
    }
    return chosen.count > 1 ? best : nil
  }

  /// What an ordinary index has for the conditions; nil if that might be too much to sort.
  func keyList(_ index: IndexDescriptor, _ request: ScanRequest, mayBeMost: Bool = false) -> IndexList? {
    let (scan, conditions) = (request.scan, request.conditions)
    guard index.exclusion.isEmpty, let predicate = impliedParts(of: index, scan, conditions) else { return nil }
    var path = AccessPath(index: index, keyColumns: index.keys.map(\.keyColumn))
    let (used, combinations) = addBounds(index.keys, scan, conditions, request.keys, to: &path)
    guard path.hasBounds, path.overlapped == nil else { return nil }
    let share = fraction(of: path, on: index.keys.prefix(path.equal.count + (path.hasEnds ? 1 : 0)), predicate, scan)
    // The entries of a unique index do not end with their rows' keys.
    let isOrdered = path.equal.count == index.keys.count && !index.refusesDuplicates
    let sizeBytes = share * rows(scan.table) * Double(IndexList.gatheredSizeBytes)
    guard isOrdered || mayBeMost || !mayHaveFew(path, scan.slots) && 4 * sizeBytes < Double(workMemoryBytes) else {
      return nil
    }
    return IndexList(
      index: index, search: .keys(path), conditions: used.map { conditions[$0] }, isOrdered: isOrdered, share: share,
      seeks: Double(combinations), mayBeMost: mayBeMost)
  }

  /// The interval of the primary key that the conditions leave, if it is one.
  private func keyInterval(_ request: ScanRequest) -> AccessPath? {
    guard let keys = request.scan.table.searchablePrimary?.keys else { return nil }
    var path = AccessPath(keyColumns: keys.map(\.keyColumn))
    _ = addBounds(keys, request.scan, request.conditions, request.keys, to: &path)
    return path.hasBounds && path.equal.allSatisfy(\.isSingle) ? path : nil
  }

  /// - Parameter items: all lists of items that there are for the conditions.
  func listPath(
    _ lists: [IndexList], of items: [IndexList], _ request: ScanRequest, mostGathered: Double = .infinity,
    wrapsAround: Bool = false
  ) -> Candidate {
    let scan = request.scan
    let isOpen = lists[0].mayBeMost && lists[0].item == nil
    let within = isOpen || lists.contains(where: \.isOrdered) ? keyInterval(request) : nil
    let proven = lists.filter(\.isExact).flatMap(\.conditions)
    let tested = request.conditions.filter { !proven.has($0) }
    let sparesFetch = scan.isInKey(places(request.needed.union(slots(tested)), scan))
    var path = AccessPath(index: lists[0].index.isPrimary ? nil : lists[0].index)
    let part = within.map { fraction($0.conditions, of: scan) } ?? 1
    let reading = Cost.seek + rows(scan.table) * part * (1 + (lists.map(\.testCost).max() ?? 0))
    let most = lists.contains(where: \.mayBeMost) ? reading / Cost.fetch : reading
    path.listing = Listing(
      lists, within: within, mostGathered: Int(estimate: min(most, mostGathered)), sparesFetch: sparesFetch,
      triesInterval: isOpen && slots(within?.conditions ?? []).isSubset(of: scan.slots), wrapsAround: wrapsAround,
      racesTable: isOpen && within?.conditions.contains { isOfUnknownLength($0, scan) } == true)
    path.conditions = request.conditions.filter((lists.flatMap(\.sought) + (within?.conditions ?? [])).has)
    // What is left behind each list. Columns may go together, and a second guess adds little to the first.
    let left = lists.indices.map { last in
      let some = lists[...last]
      let known = request.conditions.filter(some.filter(\.isKnown).flatMap(\.sought).has)
      let guesses = some.filter { !$0.isKnown }.enumerated().reduce(1.0) {
        $0 * ($1.offset == 0 ? $1.element.share : 0.2)
      }
      return part * (last == 0 ? lists[0].share : min(lists[0].share, fraction(known, of: scan) * guesses))
    }
    func cost(_ total: Double) -> Double {
      var cost = 0.0
      for (place, list) in lists.enumerated() {
        let entries = total * list.share * (list.isOrdered ? Cost.listed * (list.isKnown ? part : 1) : Cost.indexRow)
        cost += Cost.seek * list.seeks * (lists.count > 1 ? 2 : 1)
        cost += place == 0 || !list.isOrdered ? entries : min(entries, total * left[place - 1] * Cost.fetch)
      }
      let matched = max(1, total * left[lists.count - 1])
      // Many rows in the table's order are taken by a cursor.
      let walking = path.listing?.isStreamed == true ? .infinity : (total * part + matched) * Cost.neighbour / 2
      return cost + (sparesFetch ? 0 : min(matched * Cost.fetch, walking)) + matched * Cost.test * Double(tested.count)
    }
    let (total, tests) = (rows(scan.table), testCost(of: items, beside: lists, request))
    return (
      path, TypedExpression.conjunction(request.conditions), cost(total) + tests,
      cost(max(total, Cost.leastRows)) + tests
    )
  }

  /// Of testing the conditions of the items that are not among `lists`, on the rows that pass all others.
  private func testCost(of items: [IndexList], beside lists: [IndexList], _ request: ScanRequest) -> Double {
    let served = lists.flatMap(\.conditions)
    let open = items.filter { !$0.conditions.allSatisfy(served.has) }
    guard let most = open.map(\.testCost).max(), most > 0 else { return 0 }
    let tested = open.flatMap(\.conditions)
    return most * rows(request.scan.table) * fraction(request.conditions.filter { !tested.has($0) }, of: request.scan)
  }

  /// What is read before the first row.
  func startup(of listing: Listing, _ table: TableDescriptor) -> Double {
    guard !listing.isStreamed else { return 0 }
    return listing.lists.reduce(0) {
      $0 + Cost.seek * $1.seeks + ($1.isOrdered ? 0 : rows(table) * $1.share * Cost.indexRow)
    }
  }
}

extension [TypedExpression] {
  func has(_ expression: TypedExpression) -> Bool { contains { $0.isSame(as: expression) } }
}
