/// Values of settings, by names in small letters.
///
/// Role and search path are found without hashing: a function that has its own changes them twice a call.
struct SettingValues: Sendable {
  private var role: String?
  private var path: String?
  private var others: [String: String] = [:]

  @inline(__always) static func isRoleOrPath(_ name: String) -> Bool { isRole(name) || isPath(name) }
  // To tell two strings apart is a call, unless their lengths do.
  @inline(__always) private static func isRole(_ name: String) -> Bool { name.utf8.count == 4 && name == "role" }
  @inline(__always) private static func isPath(_ name: String) -> Bool {
    name.utf8.count == 11 && name == "search_path"
  }

  init(_ values: [String: String]) { for (name, value) in values { self[name] = value } }

  subscript(_ name: String) -> String? {
    get { Self.isRole(name) ? role : Self.isPath(name) ? path : others[name] }
    set {
      if Self.isRole(name) {
        role = newValue
      } else if Self.isPath(name) {
        path = newValue
      } else {
        others[name] = newValue
      }
    }
  }

  var all: [(key: String, value: String)] {
    var all = Array(others)
    if let role { all.append(("role", role)) }
    if let path { all.append(("search_path", path)) }
    return all
  }
}
