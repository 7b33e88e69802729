internal import Syntax

// Operators and functions of the plane. What a shape is beside another one is said in the files of the shapes.

extension Arguments {
  fileprivate func point(_ index: Int) -> Point { Geometry.point(self[index].bytes, 0) }
  fileprivate func segment(_ index: Int) -> Segment { Segment(point(index), Geometry.point(self[index].bytes, 1)) }
  fileprivate func box(_ index: Int) -> Box { Box(point(index), Geometry.point(self[index].bytes, 1)) }
  fileprivate func line(_ index: Int) -> Line {
    let numbers = Geometry.numbers(self[index].bytes)
    return Line(a: numbers[0], b: numbers[1], c: numbers[2])
  }
  fileprivate func circle(_ index: Int) -> Circle {
    Circle(center: point(index), radius: Geometry.number(self[index].bytes, 2))
  }
  fileprivate func polygon(_ index: Int) -> Polygon { Polygon(points: Geometry.points(self[index].bytes)) }
  fileprivate func path(_ index: Int) -> Polygon {
    let bytes = self[index].bytes
    return Polygon(points: Geometry.points(bytes.dropFirst(1)), isClosed: bytes[0] != 0)
  }
}

extension Arena {
  fileprivate func value(_ point: Point) -> Value { Geometry.value([point.x, point.y], self) }
  fileprivate func value(_ box: Box) -> Value { Geometry.value([box.high, box.low], self) }
  fileprivate func value(_ segment: Segment) -> Value { Geometry.value([segment.start, segment.end], self) }
  fileprivate func value(_ circle: Circle) -> Value {
    Geometry.value([circle.center.x, circle.center.y, circle.radius], self)
  }
  fileprivate func path(_ polygon: Polygon) -> Value {
    Geometry.value(polygon.points, self, isClosed: polygon.isClosed)
  }
  /// The point, unless it lies nowhere.
  fileprivate func nearest(_ found: (point: Point, distance: Double)) -> Value {
    found.distance.isNaN ? .null : value(found.point)
  }
}

extension FunctionRegistry {
  mutating func addGeometry() {
    addPoints()
    addSegments()
    addLines()
    addBoxes()
    addCircles()
    addPaths()
    addPolygons()
    addDistances()
    addNearest()
    addInclusions()
    addCrossings()
    addGeometryCasts()
  }

  private mutating func test(
    _ name: String, _ left: TypeID, _ right: TypeID, function: String? = nil,
    _ holds: @escaping @Sendable (Arguments) throws(SQLError) -> Bool
  ) {
    infix(name, left, right, .bool, function: function) { (a, _) throws(SQLError) in Value(try holds(a)) }
  }

  /// = <> < <= > >= of a measure.
  private mutating func compare(
    _ type: TypeID, _ names: [String], _ measure: @escaping @Sendable (Arguments, Int) throws(SQLError) -> Double
  ) {
    let tests: [String: @Sendable (Double, Double) -> Bool] = [
      "=": Plane.equal, "<>": Plane.differs, "<": Plane.less, "<=": Plane.lessOrEqual, ">": Plane.greater,
      ">=": Plane.greaterOrEqual,
    ]
    for name in names {
      guard let holds = tests[name] else { continue }
      test(name, type, type) { (a) throws(SQLError) in holds(try measure(a, 0), try measure(a, 1)) }
    }
  }

  private mutating func addPoints() {
    scalar("point", [.float8, .float8], .point) { (a, c) throws(SQLError) in
      c.arena.value(Point(x: a[0].double, y: a[1].double))
    }
    test("<<", .point, .point) { (a) throws(SQLError) in Plane.less(a.point(0).x, a.point(1).x) }
    test(">>", .point, .point) { (a) throws(SQLError) in Plane.greater(a.point(0).x, a.point(1).x) }
    for name in ["<^", "<<|"] {
      test(name, .point, .point) { (a) throws(SQLError) in Plane.less(a.point(0).y, a.point(1).y) }
    }
    for name in [">^", "|>>"] {
      test(name, .point, .point) { (a) throws(SQLError) in Plane.greater(a.point(0).y, a.point(1).y) }
    }
    test("?-", .point, .point, function: "ishorizontal") { (a) throws(SQLError) in
      Plane.equal(a.point(0).y, a.point(1).y)
    }
    test("?|", .point, .point, function: "isvertical") { (a) throws(SQLError) in
      Plane.equal(a.point(0).x, a.point(1).x)
    }
    test("~=", .point, .point) { (a) throws(SQLError) in a.point(0).isSame(as: a.point(1)) }
    test("<>", .point, .point) { (a) throws(SQLError) in !a.point(0).isSame(as: a.point(1)) }
    scalar("slope", [.point, .point], .float8) { (a, _) throws(SQLError) in Value(try a.point(0).slope(to: a.point(1)))
    }
    // A point moves, turns and stretches what stands on the left.
    typealias Change = @Sendable (Point, Point) throws(SQLError) -> Point
    let changes: [(String, Change)] = [
      ("+", { (p, q) throws(SQLError) in try p.adding(q) }), ("-", { (p, q) throws(SQLError) in try p.subtracting(q) }),
      ("*", { (p, q) throws(SQLError) in try p.multiplied(by: q) }),
      ("/", { (p, q) throws(SQLError) in try p.divided(by: q) }),
    ]
    for (name, change) in changes {
      infix(name, .point, .point, .point) { (a, c) throws(SQLError) in
        c.arena.value(try change(a.point(0), a.point(1)))
      }
      infix(name, .box, .point, .box) { (a, c) throws(SQLError) in
        let (box, point) = (a.box(0), a.point(1))
        return c.arena.value(Box(try change(box.high, point), try change(box.low, point)))
      }
      infix(name, .path, .point, .path) { (a, c) throws(SQLError) in
        var path = a.path(0)
        for index in path.points.indices { path.points[index] = try change(path.points[index], a.point(1)) }
        return c.arena.path(path)
      }
      infix(name, .circle, .point, .circle) { (a, c) throws(SQLError) in
        var circle = a.circle(0)
        let point = a.point(1)
        circle.center = try change(circle.center, point)
        let length = name == "*" || name == "/" ? try Plane.length(point.x, point.y) : 1
        if name == "*" { circle.radius = try Plane.product(circle.radius, length) }
        if name == "/" { circle.radius = try Plane.quotient(circle.radius, length) }
        return c.arena.value(circle)
      }
    }
  }

  private mutating func addSegments() {
    scalar("lseg", [.point, .point], .lseg) { (a, c) throws(SQLError) in
      c.arena.value(Segment(a.point(0), a.point(1)))
    }
    for (name, isEqual) in [("=", true), ("<>", false)] {
      test(name, .lseg, .lseg) { (a) throws(SQLError) in
        let (s, t) = (a.segment(0), a.segment(1))
        return (s.start.isSame(as: t.start) && s.end.isSame(as: t.end)) == isEqual
      }
    }
    compare(.lseg, ["<", "<=", ">", ">="]) { (a, index) throws(SQLError) in try a.segment(index).length }
    prefix("?|", .lseg, .bool, function: "isvertical") { (a, _) throws(SQLError) in
      Value(Plane.equal(a.segment(0).start.x, a.segment(0).end.x))
    }
    prefix("?-", .lseg, .bool, function: "ishorizontal") { (a, _) throws(SQLError) in
      Value(Plane.equal(a.segment(0).start.y, a.segment(0).end.y))
    }
    test("?||", .lseg, .lseg, function: "isparallel") { (a) throws(SQLError) in
      Plane.equal(try a.segment(0).slope, try a.segment(1).slope)
    }
    test("?-|", .lseg, .lseg, function: "isperp") { (a) throws(SQLError) in
      Plane.equal(try a.segment(0).slope, try a.segment(1).inverseSlope)
    }
    prefix("@-@", .lseg, .float8, function: "length") { (a, _) throws(SQLError) in Value(try a.segment(0).length) }
    prefix("@@", .lseg, .point) { (a, c) throws(SQLError) in
      c.arena.value(try Point.middle(a.segment(0).start, a.segment(0).end))
    }
  }

  private mutating func addLines() {
    scalar("line", [.point, .point], .line) { (a, c) throws(SQLError) in
      let (p, q) = (a.point(0), a.point(1))
      guard !p.isSame(as: q) else {
        throw SQLError(.invalidParameterValue, "invalid line specification: must be two distinct points")
      }
      let line = try Line(through: p, slope: try p.slope(to: q))
      return Geometry.value([line.a, line.b, line.c], c.arena)
    }
    test("=", .line, .line) { (a) throws(SQLError) in try a.line(0).isSame(as: a.line(1)) }
    prefix("?|", .line, .bool, function: "isvertical") { (a, _) throws(SQLError) in Value(Plane.isZero(a.line(0).b)) }
    prefix("?-", .line, .bool, function: "ishorizontal") { (a, _) throws(SQLError) in Value(Plane.isZero(a.line(0).a)) }
    test("?||", .line, .line, function: "isparallel") { (a) throws(SQLError) in
      try a.line(0).crossing(a.line(1)) == nil
    }
    test("?-|", .line, .line, function: "isperp") { (a) throws(SQLError) in
      try a.line(0).isPerpendicular(to: a.line(1))
    }
  }

  /// Where a shape lies beside another of its type: `edges` gives its left, right, lower and upper one.
  private mutating func addSides(
    _ type: TypeID, isExact: Bool,
    _ edges:
      @escaping @Sendable (Arguments, Int) throws(SQLError) -> (left: Double, right: Double, low: Double, high: Double)
  ) {
    let less: @Sendable (Double, Double) -> Bool = { isExact ? $0 < $1 : Plane.less($0, $1) }
    let atMost: @Sendable (Double, Double) -> Bool = { isExact ? $0 <= $1 : Plane.lessOrEqual($0, $1) }
    let more: @Sendable (Double, Double) -> Bool = { isExact ? $0 > $1 : Plane.greater($0, $1) }
    let atLeast: @Sendable (Double, Double) -> Bool = { isExact ? $0 >= $1 : Plane.greaterOrEqual($0, $1) }
    test("<<", type, type) { (a) throws(SQLError) in less(try edges(a, 0).right, try edges(a, 1).left) }
    test("&<", type, type) { (a) throws(SQLError) in atMost(try edges(a, 0).right, try edges(a, 1).right) }
    test("&>", type, type) { (a) throws(SQLError) in atLeast(try edges(a, 0).left, try edges(a, 1).left) }
    test(">>", type, type) { (a) throws(SQLError) in more(try edges(a, 0).left, try edges(a, 1).right) }
    test("<<|", type, type) { (a) throws(SQLError) in less(try edges(a, 0).high, try edges(a, 1).low) }
    test("&<|", type, type) { (a) throws(SQLError) in atMost(try edges(a, 0).high, try edges(a, 1).high) }
    test("|&>", type, type) { (a) throws(SQLError) in atLeast(try edges(a, 0).low, try edges(a, 1).low) }
    test("|>>", type, type) { (a) throws(SQLError) in more(try edges(a, 0).low, try edges(a, 1).high) }
  }

  private mutating func addBoxes() {
    scalar("box", [.point, .point], .box) { (a, c) throws(SQLError) in c.arena.value(Box(a.point(0), a.point(1))) }
    addSides(.box, isExact: false) { (a, index) throws(SQLError) in
      let box = a.box(index)
      return (box.low.x, box.high.x, box.low.y, box.high.y)
    }
    compare(.box, ["=", "<", "<=", ">", ">="]) { (a, index) throws(SQLError) in try a.box(index).area }
    for name in ["&&", "?#"] { test(name, .box, .box) { (a) throws(SQLError) in a.box(0).overlaps(a.box(1)) } }
    test("~=", .box, .box) { (a) throws(SQLError) in
      a.box(0).high.isSame(as: a.box(1).high) && a.box(0).low.isSame(as: a.box(1).low)
    }
    test("<^", .box, .box) { (a) throws(SQLError) in Plane.lessOrEqual(a.box(0).high.y, a.box(1).low.y) }
    test(">^", .box, .box) { (a) throws(SQLError) in Plane.greaterOrEqual(a.box(0).low.y, a.box(1).high.y) }
    infix("#", .box, .box, .box) { (a, c) throws(SQLError) in
      let (x, y) = (a.box(0), a.box(1))
      guard x.overlaps(y) else { return .null }
      let high = Point(x: Plane.smaller(x.high.x, y.high.x), y: Plane.smaller(x.high.y, y.high.y))
      let low = Point(x: Plane.larger(x.low.x, y.low.x), y: Plane.larger(x.low.y, y.low.y))
      return Geometry.value([high, low], c.arena)
    }
    prefix("@@", .box, .point, function: "center") { (a, c) throws(SQLError) in c.arena.value(try a.box(0).center) }
    scalar("area", [.box], .float8) { (a, _) throws(SQLError) in Value(try a.box(0).area) }
    scalar("width", [.box], .float8) { (a, _) throws(SQLError) in Value(try a.box(0).width) }
    scalar("height", [.box], .float8) { (a, _) throws(SQLError) in Value(try a.box(0).height) }
    scalar("diagonal", [.box], .lseg) { (a, c) throws(SQLError) in
      c.arena.value(Segment(a.box(0).high, a.box(0).low))
    }
    scalar("bound_box", [.box, .box], .box) { (a, c) throws(SQLError) in
      c.arena.value(Box(around: [a.box(0).high, a.box(0).low, a.box(1).high, a.box(1).low]))
    }
  }

  private mutating func addCircles() {
    scalar("circle", [.point, .float8], .circle) { (a, c) throws(SQLError) in
      c.arena.value(Circle(center: a.point(0), radius: a[1].double))
    }
    addSides(.circle, isExact: false) { (a, index) throws(SQLError) in
      let circle = a.circle(index)
      return (
        try Plane.difference(circle.center.x, circle.radius), try Plane.sum(circle.center.x, circle.radius),
        try Plane.difference(circle.center.y, circle.radius), try Plane.sum(circle.center.y, circle.radius)
      )
    }
    compare(.circle, ["=", "<>", "<", "<=", ">", ">="]) { (a, index) throws(SQLError) in try a.circle(index).area }
    test("~=", .circle, .circle) { (a) throws(SQLError) in
      let (x, y) = (a.circle(0), a.circle(1))
      return (x.radius.isNaN && y.radius.isNaN || Plane.equal(x.radius, y.radius)) && x.center.isSame(as: y.center)
    }
    test("&&", .circle, .circle) { (a) throws(SQLError) in
      let (x, y) = (a.circle(0), a.circle(1))
      return Plane.lessOrEqual(try x.center.distance(to: y.center), try Plane.sum(x.radius, y.radius))
    }
    prefix("@@", .circle, .point, function: "center") { (a, c) throws(SQLError) in c.arena.value(a.circle(0).center) }
    scalar("area", [.circle], .float8) { (a, _) throws(SQLError) in Value(try a.circle(0).area) }
    scalar("radius", [.circle], .float8) { (a, _) throws(SQLError) in Value(a.circle(0).radius) }
    scalar("diameter", [.circle], .float8) { (a, _) throws(SQLError) in
      Value(try Plane.product(a.circle(0).radius, 2))
    }
  }

  private mutating func addPaths() {
    compare(.path, ["=", "<", "<=", ">", ">="]) { (a, index) throws(SQLError) in Double(a.path(index).points.count) }
    prefix("#", .path, .int4, function: "npoints") { (a, _) throws(SQLError) in Value(a.path(0).points.count) }
    prefix("@-@", .path, .float8, function: "length") { (a, _) throws(SQLError) in Value(try a.path(0).length) }
    scalar("area", [.path], .float8) { (a, _) throws(SQLError) in
      a.path(0).isClosed ? Value(try a.path(0).area) : .null
    }
    scalar("isclosed", [.path], .bool) { (a, _) throws(SQLError) in Value(a.path(0).isClosed) }
    scalar("isopen", [.path], .bool) { (a, _) throws(SQLError) in Value(!a.path(0).isClosed) }
    for (name, isClosed) in [("pclose", true), ("popen", false)] {
      scalar(name, [.path], .path) { (a, c) throws(SQLError) in
        c.arena.path(Polygon(points: a.path(0).points, isClosed: isClosed))
      }
    }
    infix("+", .path, .path, .path) { (a, c) throws(SQLError) in
      let (p, q) = (a.path(0), a.path(1))
      return p.isClosed || q.isClosed ? .null : c.arena.path(Polygon(points: p.points + q.points, isClosed: false))
    }
  }

  private mutating func addPolygons() {
    addSides(.polygon, isExact: true) { (a, index) throws(SQLError) in
      let box = a.polygon(index).bounds
      return (box.low.x, box.high.x, box.low.y, box.high.y)
    }
    test("~=", .polygon, .polygon) { (a) throws(SQLError) in a.polygon(0).isSame(as: a.polygon(1)) }
    test("&&", .polygon, .polygon) { (a) throws(SQLError) in try a.polygon(0).overlaps(a.polygon(1)) }
    prefix("#", .polygon, .int4, function: "npoints") { (a, _) throws(SQLError) in Value(a.polygon(0).points.count) }
    prefix("@@", .polygon, .point) { (a, c) throws(SQLError) in c.arena.value(try a.polygon(0).circle.center) }
    scalar("polygon", [.int4, .circle], .polygon) { (a, c) throws(SQLError) in
      Geometry.value(try Polygon(a.circle(1), count: a[0].int).points, c.arena)
    }
  }

  // MARK: Between types

  /// An operator and the same with its operands exchanged.
  private mutating func either(
    _ name: String, _ left: TypeID, _ right: TypeID, exchanged: String? = nil, _ result: TypeID,
    _ body: @escaping @Sendable (Arguments, Int, Int, Arena) throws(SQLError) -> Value
  ) {
    infix(name, left, right, result, commutator: exchanged ?? name) { (a, c) throws(SQLError) in
      try body(a, 0, 1, c.arena)
    }
    if left != right {
      infix(exchanged ?? name, right, left, result, commutator: name) { (a, c) throws(SQLError) in
        try body(a, 1, 0, c.arena)
      }
    }
  }

  private mutating func addDistances() {
    typealias Distance = @Sendable (Arguments, Int, Int) throws(SQLError) -> Double
    let distances: [(TypeID, TypeID, Distance)] = [
      (.point, .point, { (a, i, j) throws(SQLError) in try a.point(i).distance(to: a.point(j)) }),
      (.point, .line, { (a, i, j) throws(SQLError) in try a.line(j).nearest(to: a.point(i)).distance }),
      (.point, .lseg, { (a, i, j) throws(SQLError) in try a.segment(j).nearest(to: a.point(i)).distance }),
      (.point, .box, { (a, i, j) throws(SQLError) in try a.box(j).nearest(to: a.point(i)).distance }),
      (
        .point, .path,
        { (a, i, j) throws(SQLError) in
          let (point, path) = (a.point(i), a.path(j))
          if path.points.count == 1 { return try point.distance(to: path.points[0]) }
          return try path.distance { (side) throws(SQLError) in try side.nearest(to: point).distance }
        }
      ),
      (.point, .polygon, { (a, i, j) throws(SQLError) in try a.polygon(j).distance(to: a.point(i)) }),
      (
        .point, .circle,
        { (a, i, j) throws(SQLError) in
          let circle = a.circle(j)
          return Plane.gap(try Plane.difference(try a.point(i).distance(to: circle.center), circle.radius))
        }
      ),
      (.lseg, .lseg, { (a, i, j) throws(SQLError) in try a.segment(i).nearest(to: a.segment(j)).distance }),
      (.lseg, .line, { (a, i, j) throws(SQLError) in try a.segment(i).nearest(to: a.line(j)).distance }),
      (.lseg, .box, { (a, i, j) throws(SQLError) in try a.box(j).nearest(to: a.segment(i)).distance }),
      (.line, .line, { (a, i, j) throws(SQLError) in try a.line(i).distance(to: a.line(j)) }),
      (.box, .box, { (a, i, j) throws(SQLError) in try a.box(i).center.distance(to: a.box(j).center) }),
      (
        .path, .path,
        { (a, i, j) throws(SQLError) in
          let (p, q) = (a.path(i), a.path(j))
          return try p.distance { (side) throws(SQLError) in
            try q.distance { (other) throws(SQLError) in try side.nearest(to: other).distance }
          }
        }
      ),
      (
        .circle, .circle,
        { (a, i, j) throws(SQLError) in
          let (x, y) = (a.circle(i), a.circle(j))
          let apart = try x.center.distance(to: y.center)
          return Plane.gap(try Plane.difference(apart, try Plane.sum(x.radius, y.radius)))
        }
      ),
      (
        .circle, .polygon,
        { (a, i, j) throws(SQLError) in
          let circle = a.circle(i)
          return Plane.gap(try Plane.difference(try a.polygon(j).distance(to: circle.center), circle.radius))
        }
      ),
    ]
    for (left, right, distance) in distances {
      either("<->", left, right, .float8) { (a, i, j, _) throws(SQLError) in
        let apart = try distance(a, i, j)
        return apart.isNaN && left == .path ? .null : Value(apart)
      }
    }
    infix("<->", .polygon, .polygon, .float8) { (_, _) throws(SQLError) in
      throw SQLError(.featureNotSupported, "function \"poly_distance\" not implemented")
    }
  }

  private mutating func addNearest() {
    infix("##", .point, .line, .point) { (a, c) throws(SQLError) in
      c.arena.nearest(try a.line(1).nearest(to: a.point(0)))
    }
    infix("##", .point, .lseg, .point) { (a, c) throws(SQLError) in
      c.arena.nearest(try a.segment(1).nearest(to: a.point(0)))
    }
    infix("##", .point, .box, .point) { (a, c) throws(SQLError) in
      c.arena.nearest(try a.box(1).nearest(to: a.point(0)))
    }
    infix("##", .lseg, .box, .point) { (a, c) throws(SQLError) in
      c.arena.nearest(try a.box(1).nearest(to: a.segment(0)))
    }
    infix("##", .line, .lseg, .point) { (a, c) throws(SQLError) in
      let (line, segment) = (a.line(0), a.segment(1))
      return try segment.slope == line.slope ? .null : c.arena.nearest(try segment.nearest(to: line))
    }
    infix("##", .lseg, .lseg, .point) { (a, c) throws(SQLError) in
      let (s, t) = (a.segment(0), a.segment(1))
      return try s.slope == t.slope ? .null : c.arena.nearest(try t.nearest(to: s))
    }
  }

  private mutating func addInclusions() {
    typealias Test = @Sendable (Arguments, Int, Int) throws(SQLError) -> Bool
    // The inner one is the first.
    let both: [(TypeID, TypeID, Test)] = [
      (.point, .box, { (a, i, j) throws(SQLError) in a.box(j).contains(a.point(i)) }),
      (
        .point, .path,
        { (a, i, j) throws(SQLError) in
          let (point, path) = (a.point(i), a.path(j))
          if path.isClosed { return try path.contains(point) }
          for side in path.segments { if try side.contains(point) { return true } }
          return false
        }
      ),
      (.point, .polygon, { (a, i, j) throws(SQLError) in try a.polygon(j).contains(a.point(i)) }),
      (
        .point, .circle,
        { (a, i, j) throws(SQLError) in try a.circle(j).center.distance(to: a.point(i)) <= a.circle(j).radius }
      ),
      (.box, .box, { (a, i, j) throws(SQLError) in a.box(j).contains(a.box(i)) }),
      (.polygon, .polygon, { (a, i, j) throws(SQLError) in try a.polygon(j).contains(a.polygon(i)) }),
      (
        .circle, .circle,
        { (a, i, j) throws(SQLError) in
          let (inner, outer) = (a.circle(i), a.circle(j))
          return Plane.lessOrEqual(
            try inner.center.distance(to: outer.center), try Plane.difference(outer.radius, inner.radius))
        }
      ),
    ]
    for (inner, outer, holds) in both {
      infix("<@", inner, outer, .bool, commutator: "@>") { (a, _) throws(SQLError) in Value(try holds(a, 0, 1)) }
      infix("@>", outer, inner, .bool, commutator: "<@") { (a, _) throws(SQLError) in Value(try holds(a, 1, 0)) }
    }
    test("<@", .point, .line) { (a) throws(SQLError) in try a.line(1).contains(a.point(0)) }
    test("<@", .point, .lseg) { (a) throws(SQLError) in try a.segment(1).contains(a.point(0)) }
    test("<@", .lseg, .line) { (a) throws(SQLError) in
      let (segment, line) = (a.segment(0), a.line(1))
      return try line.contains(segment.start) ? try line.contains(segment.end) : false
    }
    test("<@", .lseg, .box) { (a) throws(SQLError) in
      a.box(1).contains(a.segment(0).start) && a.box(1).contains(a.segment(0).end)
    }
  }

  private mutating func addCrossings() {
    infix("#", .lseg, .lseg, .point) { (a, c) throws(SQLError) in
      try a.segment(0).crossing(a.segment(1)).map { c.arena.value($0) } ?? .null
    }
    infix("#", .line, .line, .point) { (a, c) throws(SQLError) in
      try a.line(0).crossing(a.line(1)).map { c.arena.value($0) } ?? .null
    }
    test("?#", .lseg, .lseg) { (a) throws(SQLError) in try a.segment(0).crossing(a.segment(1)) != nil }
    test("?#", .lseg, .line) { (a) throws(SQLError) in try a.segment(0).crossing(a.line(1)) != nil }
    test("?#", .lseg, .box) { (a) throws(SQLError) in try a.box(1).meets(a.segment(0)) }
    test("?#", .line, .line) { (a) throws(SQLError) in try a.line(0).crossing(a.line(1)) != nil }
    test("?#", .line, .box) { (a) throws(SQLError) in
      let line = a.line(0)
      for side in a.box(1).sides { if try side.crossing(line) != nil { return true } }
      return false
    }
    test("?#", .path, .path) { (a) throws(SQLError) in
      let (p, q) = (a.path(0), a.path(1))
      return p.bounds.overlaps(q.bounds) ? try p.meets(q) : false
    }
  }

  // MARK: Casts

  private mutating func addGeometryCasts() {
    func cast(
      _ source: TypeID, _ target: TypeID, _ context: CastContext = .explicit, _ body: @escaping ScalarImplementation
    ) {
      let function = ScalarFunction(target.info.name, [source], returns: target, body: body)
      add(CastEntry(source: source, target: target, context: context, method: .function(function)))
      add(function)
    }
    cast(.point, .box, .assignment) { (a, c) throws(SQLError) in c.arena.value(Box(a.point(0), a.point(0))) }
    cast(.lseg, .point) { (a, c) throws(SQLError) in
      c.arena.value(try Point.middle(a.segment(0).start, a.segment(0).end))
    }
    cast(.path, .polygon, .assignment) { (a, c) throws(SQLError) in
      guard a.path(0).isClosed else {
        throw SQLError(.invalidParameterValue, "open path cannot be converted to polygon")
      }
      return Geometry.value(a.path(0).points, c.arena)
    }
    cast(.polygon, .path, .assignment) { (a, c) throws(SQLError) in c.arena.path(a.polygon(0)) }
    cast(.box, .point) { (a, c) throws(SQLError) in c.arena.value(try a.box(0).center) }
    cast(.box, .lseg) { (a, c) throws(SQLError) in c.arena.value(Segment(a.box(0).high, a.box(0).low)) }
    cast(.box, .polygon, .assignment) { (a, c) throws(SQLError) in
      let (high, low) = (a.box(0).high, a.box(0).low)
      return Geometry.value([low, Point(x: low.x, y: high.y), high, Point(x: high.x, y: low.y)], c.arena)
    }
    cast(.box, .circle) { (a, c) throws(SQLError) in
      let center = try a.box(0).center
      return c.arena.value(Circle(center: center, radius: try center.distance(to: a.box(0).high)))
    }
    cast(.polygon, .point) { (a, c) throws(SQLError) in c.arena.value(try a.polygon(0).circle.center) }
    cast(.polygon, .box) { (a, c) throws(SQLError) in c.arena.value(a.polygon(0).bounds) }
    cast(.polygon, .circle) { (a, c) throws(SQLError) in c.arena.value(try a.polygon(0).circle) }
    cast(.circle, .point) { (a, c) throws(SQLError) in c.arena.value(a.circle(0).center) }
    cast(.circle, .box) { (a, c) throws(SQLError) in
      let (center, half) = (a.circle(0).center, try Plane.quotient(a.circle(0).radius, 2.0.squareRoot()))
      let corner = Point(x: half, y: half)
      return c.arena.value(Box(try center.adding(corner), try center.subtracting(corner)))
    }
    cast(.circle, .polygon) { (a, c) throws(SQLError) in
      Geometry.value(try Polygon(a.circle(0), count: 12).points, c.arena)
    }
  }
}
