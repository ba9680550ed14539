// What operators see of CL.THROTTLE: its tokens in the status, and its most refused keys.
#include <string>
#include <variant>

#include <doctest/doctest.h>

#include "node/admin/cluster_status.h"
#include "tests/node/alone.h"
#include "tests/node/decide/requester.h"

namespace brigade::node::throttle_traffic_test {

struct Throttled : Alone {
  Decision throttle(const ThrottleRequest& request) {
    ++ticket;
    return decided(node().throttle(request, ticket, now()), ticket);
  }
  StatusView status(GetStatus request = {}) {
    return std::get<StatusView>(admin(std::move(request)));
  }
  ThrottleReport report() { return status().throttle->nodes.at(0).second; }
  RefusedReport refused() {
    return std::get<RefusedReport>(admin(ListRefused{.limit = "cl.throttle"}));
  }

  Ticket ticket = 1000;
};

TEST_CASE("CL.THROTTLE is counted in the status, and is not among the limits") {
  Throttled alone;
  alone.run(10'000);  // buckets in memory start empty
  // One key refills within seconds and is decided in memory. The other one is slow.
  for (int i = 0; i < 5; ++i) {
    alone.throttle({.key = "ann", .max_burst = 1, .count = 1, .period_s = 1, .quantity = 1});
    alone.throttle({.key = "bob", .max_burst = 2, .count = 1, .period_s = 3600, .quantity = 1});
  }
  CHECK(alone.report().admitted == Tokens::whole(5));
  CHECK(alone.report().refused == Tokens::whole(5));
  CHECK(alone.status().limits.empty());
  const RefusedReport refused = alone.refused();
  REQUIRE(refused.keys.size() == 2);
  CHECK(refused.keys[0].key == "ann");
  CHECK(refused.keys[0].refused == 3);
  CHECK(refused.keys[1].key == "bob");
  CHECK(refused.keys[1].refused == 2);
  CHECK_FALSE(alone.status({.matches = [](const std::string& name) { return name == "api"; }})
                  .throttle.has_value());
}

TEST_CASE("a quantity above the burst counts as refused, and a peek does not count") {
  Throttled alone;
  ThrottleRequest request{.key = "ann", .max_burst = 1, .count = 1, .period_s = 60, .quantity = 7};
  CHECK_FALSE(alone.throttle(request).admitted());
  request.peek = true;
  alone.throttle(request);
  alone.throttle({.key = "ann", .max_burst = 1, .count = 1, .period_s = 60, .quantity = 0});
  CHECK(alone.report().admitted == Tokens{});
  CHECK(alone.report().refused == Tokens::whole(7));
  CHECK(alone.refused().keys.at(0).refused == 1);
}

TEST_CASE("the largest quantities do not overflow the totals of CL.THROTTLE") {
  Throttled alone;
  constexpr std::int64_t kLargest = Tokens::kMaxMicro / Tokens::kMicro - 2;
  for (int i = 0; i < 20; ++i) {
    alone.throttle({.key = "k", .max_burst = 1, .count = 1, .period_s = 1, .quantity = kLargest});
  }
  CHECK(alone.report().refused == Tokens::whole(kLargest));
}

TEST_CASE("a node counts the CL.THROTTLE requests that another node decides") {
  requester::Requester asker;
  const ThrottleRequest request{
      .key = "ann", .max_burst = 9, .count = 1, .period_s = 3600, .quantity = 4};
  REQUIRE_FALSE(asker.node().throttle(request, 1, asker.now()).has_value());
  asker.run(base::milliseconds(1));
  asker.tell(DecisionReply{.ticket = asker.take_asks().at(0).ticket,
                           .verdict = Verdict::kRefused,
                           .retry_after = base::seconds(5)});
  asker.tell(SurveyRequest{.ticket = 9, .refused = "cl.throttle"});
  const SurveyReply reply = asker.take<SurveyReply>().at(0);
  CHECK(reply.throttle.refused == Tokens::whole(4));
  CHECK(reply.refused.keys.at(0).key == "ann");
}

TEST_CASE("the status has the counts of CL.THROTTLE only of the members that answer") {
  const NodeConfig config{.id = kSelf, .boot = {1, 1}, .name = "n1", .shards = 1};
  Members members(config, {});
  members.seen({.id = NodeId(3), .name = "silent", .state = "dead"});
  const StatusView status = status_of({{kSelf, {}}}, members, {.load = {}});
  REQUIRE(status.throttle->nodes.size() == 1);
  CHECK(status.throttle->nodes[0].first == "n1");
}

}  // namespace brigade::node::throttle_traffic_test
