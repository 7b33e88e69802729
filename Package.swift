// swift-tools-version: 6.2

// The shape of the project: each module imports only modules above it in this list.
// `tools/test` builds with `--explicit-target-dependency-import-check error`, so what is not
// declared here cannot be imported.

import PackageDescription

/// Whether this is the build of `tools/test`; a program that is built to be used is not.
let isForTests = Context.environment["SYNOD_MUTANTS"]?.isEmpty == false

/// Swift's run-time checks for overlapping accesses look for errors of ours, which debug builds and the tests are there to find.
/// They would be an eighth of a statement's instructions, and keep the optimizer from holding properties in registers.
let accessChecks: [SwiftSetting] =
  isForTests ? [] : [.unsafeFlags(["-enforce-exclusivity=unchecked"], .when(configuration: .release))]

/// Counts of branches, by which the compiler inlines and lays out code (`bench/train`). The tests are built with them too, since
/// they are to see the code that ships. The compiler ends the path of the counts at a comma: such a checkout does without.
let profile: [SwiftSetting] =
  Context.environment["SYNOD_WITHOUT_PROFILE"]?.isEmpty == false || Context.packageDirectory.contains(",")
  ? []
  : [
    .unsafeFlags(
      [
        "-Xfrontend", "-ir-profile-use=\(Context.packageDirectory)/bench/profile/synod.profdata",
        // Private functions are known by their file's name, wherever it is built.
        "-Xllvm", "-static-func-full-module-prefix=false",
        // A function that has changed since it was counted is compiled without counts.
        "-Xllvm", "-no-pgo-warn-mismatch",
        // What was rare there may be all that somebody does: it is not compiled for size.
        "-Xllvm", "-pgso=false",
      ], .when(platforms: [.linux], configuration: .release))
  ]

/// Every module of ours: warnings are errors, and each unsafe place says so.
let strict: [SwiftSetting] =
  accessChecks + profile + [
    .strictMemorySafety(),
    .treatAllWarnings(as: .error),
    .enableUpcomingFeature("ExistentialAny"),
    .enableUpcomingFeature("InternalImportsByDefault"),
    .enableUpcomingFeature("MemberImportVisibility"),
  ]

/// Tests take unsafe pointers where the module under test does; they need not mark each place.
/// What is deprecated is tested all the same.
let tests: [SwiftSetting] = [
  .treatAllWarnings(as: .error),
  .treatWarning("DeprecatedDeclaration", as: .warning),
  .enableUpcomingFeature("ExistentialAny"),
]

/// Programs link in half the time with the toolchain's own linker. On no target that the library contains: how a program that
/// embeds it is linked is that program's choice.
let quickLink: LinkerSetting = .unsafeFlags(["-use-ld=lld"], .when(platforms: [.linux]))

let package = Package(
  name: "synod",
  platforms: [.macOS(.v15)],
  products: [
    .library(name: "Synod", targets: ["Synod"]),
    .executable(name: "synod", targets: ["Command"]),
    // libsynod, as tools/package installs it: for C, and for what calls C.
    .library(name: "SynodC", type: .dynamic, targets: ["CLibrary"]),
  ],
  dependencies: [
    .package(url: "https://github.com/apple/swift-argument-parser", from: "1.8.2"),
    .package(url: "https://github.com/apple/swift-collections", from: "1.6.0"),
    .package(url: "https://github.com/HdrHistogram/hdrhistogram-swift", from: "0.2.0"),
    .package(url: "https://github.com/apple/swift-nio", from: "2.101.2"),
    // For the tests' client of gRPC, which shares no code with the server.
    .package(url: "https://github.com/apple/swift-nio-http2", from: "1.46.0"),
    .package(url: "https://github.com/apple/swift-log", from: "1.16.2"),
    .package(url: "https://github.com/apple/swift-metrics", from: "2.13.0"),
  ],
  targets: [
    // C: what Swift cannot say, and the system's libraries.
    .target(name: "CSynod"),
    // Counts what the program takes from the heap; in no library.
    .target(name: "CHeap", dependencies: ["CSynod"]),
    // The console's page, which its C source takes in.
    .target(name: "CConsole", exclude: ["page"]),
    .systemLibrary(name: "CLZ4", pkgConfig: "liblz4", providers: [.apt(["liblz4-dev"])]),
    .systemLibrary(name: "COpenSSL", pkgConfig: "libssl", providers: [.apt(["libssl-dev"])]),
    .systemLibrary(name: "CEdit", pkgConfig: "libedit", providers: [.apt(["libedit-dev"])]),
    .systemLibrary(name: "CHTTP2", pkgConfig: "libnghttp2", providers: [.apt(["libnghttp2-dev"])]),
    // synod.h, which programs in C include.
    .systemLibrary(name: "CInterface"),

    .target(name: "Encoding", dependencies: ["CSynod", "CLZ4"], swiftSettings: strict),
    .target(name: "Paxos", swiftSettings: strict),
    .target(name: "Wire", swiftSettings: strict),
    .target(name: "Platform", dependencies: ["CSynod", "COpenSSL"], swiftSettings: strict),
    .target(name: "Log", dependencies: ["Encoding", "Platform"], swiftSettings: strict),
    .target(name: "Commits", dependencies: ["Encoding", "Platform"], swiftSettings: strict),
    .target(
      name: "Replication", dependencies: ["Encoding", "Platform", "Log", "Commits", "Paxos"], swiftSettings: strict),
    .target(name: "Storage", dependencies: ["CSynod", "Encoding", "Platform"], swiftSettings: strict),
    .target(name: "Transactions", dependencies: ["Encoding", "Platform", "Commits", "Storage"], swiftSettings: strict),
    .target(name: "Syntax", dependencies: ["Platform"], swiftSettings: strict),
    .target(name: "Values", dependencies: ["Encoding", "Platform", "Syntax", "COpenSSL"], swiftSettings: strict),
    .target(
      name: "SQL",
      dependencies: [
        "Encoding", "Platform", "Commits", "Storage", "Transactions", "Syntax", "Values",
        .product(name: "HashTreeCollections", package: "swift-collections"),
        .product(name: "OrderedCollections", package: "swift-collections"),
      ],
      swiftSettings: strict),
    .target(
      name: "Synod",
      dependencies: [
        "Encoding", "Platform", "Paxos", "Log", "Commits", "Replication", "Storage", "Transactions", "Syntax", "Values",
        "SQL",
      ],
      swiftSettings: strict),
    .target(
      name: "CLibrary", dependencies: ["CInterface", "Syntax", "Values", "SQL", "Synod"], exclude: ["exports.map"],
      swiftSettings: strict,
      linkerSettings: [
        // Who uses it needs no Swift: the runtime is inside, and nothing but what synod.h declares can be seen. It stays in the
        // process, since its threads do.
        quickLink,
        .unsafeFlags([
          "-static-stdlib", "-Xlinker", "-soname=libsynod.so.0", "-Xlinker", "-z", "-Xlinker", "nodelete", "-Xlinker",
          "--version-script=\(Context.packageDirectory)/Sources/CLibrary/exports.map",
        ]),
        .linkedLibrary("_FoundationCShims"), .linkedLibrary("_FoundationCollections"),
      ]),
    .target(
      name: "Server",
      dependencies: [
        "CConsole", "CHTTP2", "Platform", "Encoding", "Wire", "Transactions", "Syntax", "Values", "SQL", "Synod",
        .product(name: "NIOCore", package: "swift-nio"),
        .product(name: "NIOPosix", package: "swift-nio"),
        .product(name: "NIOHTTP1", package: "swift-nio"),
        .product(name: "Logging", package: "swift-log"),
        .product(name: "CoreMetrics", package: "swift-metrics"),
        .product(name: "Metrics", package: "swift-metrics"),
      ],
      // Else each asynchronous function of a call asks its task where to run.
      swiftSettings: strict + [.enableUpcomingFeature("NonisolatedNonsendingByDefault")]),
    .target(
      name: "Shell", dependencies: ["Platform", "Syntax", "Values", "Synod", "Wire", "CEdit", "COpenSSL"],
      swiftSettings: strict),
    .target(
      name: "Subscriptions", dependencies: ["Platform", "Syntax", "Values", "SQL", "Synod", "Shell"],
      swiftSettings: strict),
    .target(
      name: "Simulation",
      dependencies: ["Encoding", "Platform", "Paxos", "Log"],
      swiftSettings: strict),
    .target(
      name: "Laboratory",
      dependencies: [
        "Platform", "Synod", "Shell", "Simulation",
        .product(name: "ArgumentParser", package: "swift-argument-parser"),
        .product(name: "Histogram", package: "hdrhistogram-swift"),
      ],
      swiftSettings: strict),
    .executableTarget(
      name: "Command",
      dependencies: [
        "CHeap", "Encoding", "Platform", "Log", "Commits", "Paxos", "Replication", "Storage", "Syntax", "SQL", "Synod",
        "Server", "Shell", "Subscriptions", "Laboratory",
        .product(name: "Logging", package: "swift-log"),
        .product(name: "ArgumentParser", package: "swift-argument-parser"),
      ],
      swiftSettings: strict, linkerSettings: [quickLink]),

    // Measures the hot paths, which only modules of this package can see. In no product.
    .target(name: "CAllocations", path: "bench/micro/CAllocations"),
    .executableTarget(
      name: "Microbench",
      dependencies: [
        "CAllocations", "Encoding", "Platform", "Log", "Commits", "Replication", "Storage", "Transactions", "Values",
        "SQL", "Wire", "Synod",
      ],
      path: "bench/micro/Microbench", swiftSettings: tests, linkerSettings: [quickLink]),

    .testTarget(name: "EncodingTests", dependencies: ["Encoding"], swiftSettings: tests),
    .testTarget(
      name: "PaxosTests", dependencies: ["Paxos", "Simulation"], exclude: ["Scripts"], swiftSettings: tests),
    .testTarget(
      name: "WireTests", dependencies: ["Wire", "Platform", "TestSupport"], exclude: ["Scripts"], swiftSettings: tests),
    .testTarget(name: "PlatformTests", dependencies: ["Platform", "TestSupport"], swiftSettings: tests),
    .testTarget(name: "LogTests", dependencies: ["Log", "Platform", "Encoding", "Simulation"], swiftSettings: tests),
    .testTarget(
      name: "ReplicationTests",
      dependencies: ["Replication", "Commits", "Log", "Paxos", "Platform", "Encoding", "Simulation"],
      swiftSettings: tests),
    .testTarget(
      name: "StorageTests", dependencies: ["Storage", "Platform", "Encoding", "Simulation"], swiftSettings: tests),
    .testTarget(
      name: "TransactionsTests",
      dependencies: ["Transactions", "Commits", "Storage", "Platform", "Encoding", "Simulation"],
      exclude: ["Scripts"], swiftSettings: tests),
    .target(name: "TestSupport", dependencies: ["Platform"], path: "Tests/TestSupport", swiftSettings: tests),
    .target(
      name: "ValueSamples", dependencies: ["TestSupport", "Values"], path: "Tests/ValueSamples", swiftSettings: tests),
    .testTarget(
      name: "SyntaxTests", dependencies: ["Syntax", "Platform", "TestSupport"], exclude: ["Scripts"],
      swiftSettings: tests),
    .testTarget(
      name: "ValuesTests", dependencies: ["Values", "Syntax", "Platform", "TestSupport", "ValueSamples"],
      exclude: ["Scripts"],
      swiftSettings: tests),
    .testTarget(
      name: "SQLTests",
      dependencies: [
        "SQL", "Syntax", "Values", "Transactions", "Commits", "Storage", "Platform", "Encoding", "Simulation",
        "TestSupport", "ValueSamples",
      ],
      exclude: ["Scripts"], swiftSettings: tests),
    .testTarget(
      name: "SynodTests",
      dependencies: [
        "Synod", "Simulation", "Platform", "Encoding", "Log", "Paxos", "Replication", "Transactions", "TestSupport",
      ],
      exclude: ["Data"], swiftSettings: tests),
    // Programs in C and Python, over the library as it was built.
    .testTarget(name: "CLibraryTests", exclude: ["Programs"], swiftSettings: tests),
    .testTarget(
      name: "ServerTests",
      dependencies: [
        "Server", "Wire", "Syntax", "Values", "SQL", "Synod", "Platform", "Encoding", "TestSupport",
        // A client of gRPC.
        .product(name: "NIOCore", package: "swift-nio"),
        .product(name: "NIOPosix", package: "swift-nio"),
        .product(name: "NIOHPACK", package: "swift-nio-http2"),
        .product(name: "NIOHTTP2", package: "swift-nio-http2"),
      ],
      exclude: ["Clients"], swiftSettings: tests),
    .testTarget(name: "ShellTests", dependencies: ["Shell", "Synod"], swiftSettings: tests),
    .testTarget(
      name: "SubscriptionsTests",
      dependencies: ["Subscriptions", "Server", "Shell", "Synod", "SQL", "Syntax", "Platform", "Values"],
      swiftSettings: tests),
    .testTarget(
      name: "SimulationTests",
      dependencies: ["Simulation", "Paxos", "Log", "Platform", "Encoding"],
      exclude: ["Scripts"], swiftSettings: tests),
    .testTarget(name: "CommandTests", dependencies: ["Command"], swiftSettings: tests),
    .testTarget(name: "HouseTests", dependencies: ["Synod"], swiftSettings: tests, linkerSettings: [quickLink]),
  ],
  swiftLanguageModes: [.v6]
)

// Known mistakes, for tests to switch on (docs/testing.md).
if isForTests {
  for target in package.targets where target.swiftSettings != nil {
    target.swiftSettings?.append(.define("MUTANTS"))
  }
}

// One suite alone, with what it needs (`tools/suite`): whoever changes a module does not build and link all that rests on it.
if let suite = Context.environment["SYNOD_SUITE"], !suite.isEmpty {
  var needed: Set<String> = []
  var packages: Set<String> = []
  func need(_ name: String) {
    guard needed.insert(name).inserted, let target = package.targets.first(where: { $0.name == name }) else { return }
    for dependency in target.dependencies {
      switch dependency {
      case .targetItem(let name, _), .byNameItem(let name, _): need(name)
      case .productItem(_, let package, _, _): packages.insert(package ?? "")
      @unknown default: break
      }
    }
  }
  need(suite)
  package.targets.removeAll { !needed.contains($0.name) }
  // Tests find the program by its name.
  package.products.removeAll { $0.name != "synod" || !needed.contains("Command") }
  package.dependencies.removeAll { dependency in
    guard case .sourceControl(_, let location, _) = dependency.kind else { return false }
    return !packages.contains { location.hasSuffix("/" + $0) }
  }
}
