import Foundation
import Server
import TestSupport
import Testing

/// Requests of clients that meet at a few keys mean what they would one after the other, in the order of their revisions.
@Suite struct EtcdHistoryTests {
  private typealias Gateway = EtcdCallTests.Gateway
  private static let watch = "etcdserverpb.Watch/Watch"

  private struct Step {
    let request: EtcdModel.Request
    let answer: String
    let revision: Int

    /// Who has read at a revision comes behind who has made it.
    var place: Int {
      let hasWritten = request.names.method == "Put" || answer.contains("response_put") || answer.contains("deleted")
      return 2 * revision + (hasWritten ? 0 : 1)
    }
  }

  private static func ask(_ request: EtcdModel.Request, _ etcd: Gateway) async throws -> Step {
    let told = try await etcd.events("etcdserverpb.KV/" + request.names.method, request.json)
    try #require(told.count == 2, "\(request.json): \(told)")
    let header = try Gateway.object(told[0])["header"] as? [String: String]
    return Step(request: request, answer: withoutHeaders(told[0]), revision: Int(header?["revision"] ?? "") ?? 0)
  }

  private static func withoutHeaders(_ json: String) -> String {
    json.replacingOccurrences(of: #""header":\{[^}]*\},?"#, with: "", options: .regularExpression)
  }

  /// Without zeros, and numbers as texts.
  private static func plain(_ json: String, _ method: String) throws -> String {
    try EtcdMessage(EtcdMethod.named("/" + method).response, json: Array(json.utf8)).json.json
  }

  @Test(arguments: [1, 8]) func revisionsAreTheOrder(_ clientCount: Int) async throws {
    let seed = Dice.seed(.random(in: 1...1_000_000))
    let etcd = try Gateway()
    _ = try await etcd.ask("etcdserverpb.Lease/LeaseGrant", #"{"ID":\#(EtcdModel.lease),"TTL":100000}"#)
    let call = try await etcd.client.begin(Self.watch)
    call.send(try Gateway.request(Self.watch, #"{"create_request":{"key":"AA==","range_end":"AA=="}}"#))
    _ = await call.next()
    var steps = try await withThrowingTaskGroup(of: [Step].self) { group in
      for client in 0..<clientCount {
        group.addTask {
          var (dice, steps) = (Dice(seed: seed * 100 + UInt64(client)), [Step]())
          for _ in 0..<200 {
            let revision = steps.dropLast(dice.below(3)).last?.revision ?? 0
            steps.append(try await Self.ask(EtcdModel.request(after: revision, &dice), etcd))
          }
          #expect(steps.map(\.place) == steps.map(\.place).sorted(), "SYNOD_SEED=\(seed)")
          return steps
        }
      }
      return try await group.reduce([], +)
    }
    steps.append(try await Self.ask(.put("end", value: "", lease: 0, tellsPrevious: false), etcd))
    var model = EtcdModel()
    for step in steps.sorted(by: { $0.place < $1.place }) {
      let expected = try Self.plain(
        model.answer(step.request, at: step.revision), "etcdserverpb.KV/" + step.request.names.method)
      try #require(step.answer == expected, "SYNOD_SEED=\(seed): \(step.request.json) at \(step.revision)")
    }
    var heard: [String] = []
    while heard.last?.contains(EtcdCallTests.base64("end")) != true {
      let told = Self.withoutHeaders(try Gateway.text(try #require(await call.next()), Self.watch))
      heard.append(String(told.dropFirst(#"{"events":["#.count).dropLast(2)))
    }
    let all = try [heard, model.events].map { try Self.plain(#"{"events":\#(EtcdModel.list($0))}"#, Self.watch) }
    #expect(all[0] == all[1], "SYNOD_SEED=\(seed)")
  }
}
