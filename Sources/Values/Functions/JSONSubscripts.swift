internal import Syntax

// `UPDATE t SET d['a'][2] = '…'`: a jsonb document with one value replaced.
//
// What the path names and the document has not is made: members of objects; elements of arrays, with nulls in between; and on
// the way an object for a name and an array for a number. A null document begins as what the first subscript asks for.

package enum JSONSubscripts {
  /// A function of the document, the subscripts, and the new value. `areNumbers` says which subscripts are integers.
  package static func assignment(_ areNumbers: [Bool]) -> ScalarFunction {
    let types = [TypeID.jsonb] + areNumbers.map { $0 ? TypeID.int4 : .text } + [.jsonb]
    return ScalarFunction("jsonb_set_element", types, returns: .jsonb, strict: false) { (a, c) throws(SQLError) in
      guard areNumbers.count <= JSONText.depthLimit else { throw JSONText.tooDeep() }
      var path: [String] = []
      for (index, isNumber) in areNumbers.enumerated() {
        guard !a[index + 1].isNull else {
          throw SQLError(SQLState(rawValue: "22004"), "jsonb subscript in assignment must not be null")
        }
        path.append(isNumber ? String(a[index + 1].int) : a[index + 1].string)
      }
      let value = a[areNumbers.count + 1].isNull ? JSON.null : try JSONFunctions.parse(a[areNumbers.count + 1])
      let document = a[0].isNull ? (areNumbers[0] ? JSON.array([]) : .object([])) : try JSONFunctions.parse(a[0])
      return try JSONFunctions.result(try set(document, path[...], areNumbers[...], value, position: 1), true, c.arena)
    }
  }

  private static func made(_ path: ArraySlice<String>, _ areNumbers: ArraySlice<Bool>, _ value: JSON) throws(SQLError)
    -> JSON
  {
    guard !path.isEmpty else { return value }
    let container = areNumbers.first == true ? JSON.array([]) : .object([])
    return try set(container, path, areNumbers, value, position: 1)
  }

  private static func set(
    _ json: JSON, _ path: ArraySlice<String>, _ areNumbers: ArraySlice<Bool>, _ value: JSON, position: Int
  ) throws(SQLError) -> JSON {
    guard let key = path.first else { return value }
    let (rest, others) = (path.dropFirst(), areNumbers.dropFirst())
    switch json {
    case .object(var members):
      if let at = members.firstIndex(where: { $0.key.isSame(as: key) }) {
        members[at].value = try set(members[at].value, rest, others, value, position: position + 1)
      } else {
        members.append((key, try made(rest, others, value)))
      }
      return .object(members)
    case .array(var items):
      guard let index = Int32(key) else {
        throw SQLError(.invalidText, "path element at position \(position) is not an integer: \"\(key)\"")
      }
      let at = index < 0 ? items.count + Int(index) : Int(index)
      guard at >= 0 else {
        throw SQLError(.invalidParameterValue, "path element at position \(position) is out of range: \(index)")
      }
      if at < items.count {
        items[at] = try set(items[at], rest, others, value, position: position + 1)
        return .array(items)
      }
      guard at < 1 << 24 else {
        throw SQLError(.programLimit, "number of jsonb array elements exceeds the maximum allowed (\(1 << 24))")
      }
      items += Array(repeating: .null, count: at - items.count)
      items.append(try made(rest, others, value))
      return .array(items)
    default:
      throw SQLError(
        .invalidParameterValue, "cannot replace existing key",
        detail: "The path assumes key is a composite object, but it is a scalar value.")
    }
  }
}
