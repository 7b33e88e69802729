/// Which column a property is: `departureDelay` is the column of that very name where there is one, else `departure_delay`.
struct ColumnNames: Sendable {
  private let places: [String: Int]

  init(_ columns: [Column]) {
    places = Dictionary(columns.enumerated().map { ($1.name, $0) }) { first, _ in first }
  }

  func place(of key: String) -> Int? { places[key] ?? places[ColumnNames.column(of: key)] }

  /// `departureDelay` → `departure_delay`, `userID` → `user_id`; other names stay.
  static func column(of key: String) -> String {
    guard key.utf8.contains(where: { 65...90 ~= $0 }) else { return key }
    let letters = Array(key.utf8)
    let (upper, lower, underscore) = (UInt8(65)...90, UInt8(97)...122, UInt8(ascii: "_"))
    var name: [UInt8] = []
    name.reserveCapacity(2 * letters.count)
    for (index, letter) in letters.enumerated() {
      let isUpper = upper ~= letter
      if isUpper, index > 0, letters[index - 1] != underscore {
        let endsWord = !(upper ~= letters[index - 1])
        let beginsWord = index + 1 < letters.count && lower ~= letters[index + 1]
        if endsWord || beginsWord { name.append(underscore) }
      }
      name.append(isUpper ? letter | 32 : letter)
    }
    return String(decoding: name, as: UTF8.self)
  }
}
