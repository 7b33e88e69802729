/// Settings that belong to whoever serves the database, and that pools and monitors ask for. Sessions only show them. The
/// values here are those of a database that nobody serves.
enum ServerSettings {
  static let all: [SettingDefinition] = {
    func make(_ name: String, _ kind: SettingDefinition.Kind, _ initial: String, _ description: String)
      -> SettingDefinition
    {
      SettingDefinition(
        name: name, kind: kind, initial: initial, isFixed: true, description: description, isReported: false)
    }
    let count = SettingDefinition.Kind.integer(0...1_000_000, unit: "")
    return [
      make("max_connections", count, "1000000", "Shows the maximum number of concurrent connections."),
      make("port", .integer(0...65535, unit: ""), "0", "Shows the TCP port the server listens on."),
      make("ssl", .boolean, "off", "Shows whether SSL connections are enabled."),
      make(
        "superuser_reserved_connections", count, "0", "Shows the number of connection slots reserved for superusers."),
    ]
  }()
}
