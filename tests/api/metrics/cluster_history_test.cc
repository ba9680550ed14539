// What a node remembers of its cluster, and how it tells of it.
#include "api/metrics/cluster_history.h"

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include "api/http/json_history.h"

namespace brigade::api::cluster_history_test {

using nlohmann::json;
using node::MemberInfo;
using node::NodeId;
using node::Tokens;
using Peers = std::map<NodeId, MemberInfo>;

constexpr std::int64_t kStart = 1'000'000;
constexpr std::int64_t kMinute = ClusterHistory::kPointMs;

MemberInfo member(std::uint64_t id, const std::string& name, const std::string& state = "alive") {
  return {.id = NodeId(id), .name = name, .state = state, .addresses = {}, .home = {}};
}

// Limit `api` after so many tokens at each of these nodes.
node::StatusView status(const std::map<std::string, LimitTotals>& nodes) {
  node::LimitView limit;
  limit.spec.name = "api";
  for (const auto& [name, totals] : nodes) {
    node::BucketReport report;
    report.totals.admitted = totals.admitted;
    report.totals.refused = totals.refused + totals.would_refuse;
    report.shadowed = totals.would_refuse;
    limit.buckets.push_back({.node = name, .report = report});
  }
  return {.limits = {limit}};
}

LimitTotals totals(int admitted, int refused = 0, int would_refuse = 0) {
  return {.admitted = Tokens::whole(admitted),
          .refused = Tokens::whole(refused),
          .would_refuse = Tokens::whole(would_refuse)};
}

json told(const ClusterHistory& history) {
  return history_json(history, [](const std::string&) { return true; });
}
json told(const ClusterHistory& history, const std::string& limit) {
  return limit_history_json(history, limit)["points"];
}

TEST_CASE("members that come, die and are forgotten are events; those met at the start are not") {
  ClusterHistory history;
  const MemberInfo self = member(1, "n1");
  history.saw(self, {}, kStart);
  history.saw(self, {{NodeId(2), member(2, "n2")}, {NodeId(3), member(3, "n3")}}, kStart + 1000);
  history.saw(self, {{NodeId(2), member(2, "n2")}, {NodeId(3), member(3, "n3", "dead")}},
              kStart + 20'000);
  Peers more{{NodeId(2), member(2, "n2")}, {NodeId(4), member(4, "n4")}};
  history.saw(self, more, kStart + 30'000);
  const auto text = [](const json& event) {
    const auto word = [](const json& value) {
      return value.is_null() ? std::string("-") : value.get<std::string>();
    };
    return word(event["member"]) + " " + word(event["from"]) + " " + word(event["to"]) + " " +
           std::to_string(event["at_ms"].get<std::int64_t>() - kStart);
  };
  std::vector<std::string> texts;
  const json events = told(history)["events"];
  for (const json& event : events) {
    texts.push_back(text(event));
  }
  CHECK(texts == std::vector<std::string>{"n1 - alive 0", "n3 alive dead 20000", "n4 - alive 30000",
                                          "n3 dead - 30000"});
  const json members = told(history)["members"];
  REQUIRE(members.size() == 3);
  CHECK(members[0]["since_ms"] == kStart);
  CHECK(members[1]["since_ms"].is_null());
  CHECK(members[2]["since_ms"] == kStart + 30'000);
}

TEST_CASE("a guest causes no event, and its counts are forgotten with it") {
  ClusterHistory history;
  const MemberInfo self = member(1, "n1");
  MemberInfo guest = member(2, "g1");
  guest.guest = true;
  history.saw(self, {}, kStart);
  history.saw(self, {{guest.id, guest}}, kStart + kMinute);
  history.saw(status({{"g1", totals(5)}}), kStart + kMinute);
  guest.state = "left";
  history.saw(self, {{guest.id, guest}}, kStart + (2 * kMinute));
  history.saw(self, {}, kStart + (3 * kMinute));
  CHECK(history.events().size() == 1);
  history.saw(status({{"g1", totals(9)}}), kStart + (4 * kMinute));
  CHECK(history.last_hour().empty());  // both were first readings
}

TEST_CASE("shards whose leader went away are an event, those that it handed on are not") {
  ClusterHistory history;
  std::string third = "alive";
  const auto led = [&](const std::vector<std::string>& leaders, double since_s) {
    node::StatusView view;
    view.members = {{.info = member(1, "n1")}, {.info = member(3, "n3", third)}};
    for (std::uint32_t i = 0; i < leaders.size(); ++i) {
      view.shards.push_back({.id = i, .leader = leaders[i], .leader_since_s = since_s});
    }
    return view;
  };
  history.saw(led({"n1", "", "n3", "n3"}, 9), kStart - 1000);
  CHECK(history.wants_status(kStart));
  history.saw(led({"n1", "n3", "n3", "n3"}, 9), kStart);
  CHECK(!history.wants_status(kStart + 1000));
  history.saw(led({"n1", "n3", "n3", "n1"}, 60), kStart + 100'000);  // handed on
  history.saw(led({"n1", "n1", "", "n1"}, 0.5), kStart + 101'000);   // not known to be dead yet
  CHECK(told(history)["events"].empty());
  third = "dead";
  history.saw(led({"n1", "n1", "n1", "n1"}, 2), kStart + 102'500);
  const json events = told(history)["events"];
  REQUIRE(events.size() == 1);
  CHECK(events[0] == json{{"at_ms", kStart + 100'500},
                          {"member", nullptr},
                          {"shards", {1, 2}},
                          {"from", "n3"},
                          {"to", "n1"}});
}

TEST_CASE("a shard that was handed on before its leader died is no event") {
  ClusterHistory history;
  const auto led = [](const std::string& leader, double since_s, const std::string& state) {
    node::StatusView view;
    view.members = {{.info = member(3, "n3", state)}};
    view.shards.push_back({.id = 0, .leader = leader, .leader_since_s = since_s});
    return view;
  };
  history.saw(member(1, "n1"), {{NodeId(3), member(3, "n3")}}, kStart);
  history.saw(led("n3", 9, "alive"), kStart);
  history.saw(member(1, "n1"), {{NodeId(3), member(3, "n3", "dead")}}, kStart + 50'000);
  history.saw(led("n1", 40, "dead"), kStart + 60'000);
  CHECK(told(history)["events"].size() == 2);  // n1 came, n3 died
}

TEST_CASE("an hour of what a limit admitted and refused, of all nodes") {
  ClusterHistory history;
  CHECK(history.wants_status(kStart));
  history.saw(status({{"n1", totals(1000)}, {"n2", totals(500, 500)}}), kStart);
  CHECK(!history.wants_status(kStart + kMinute - 1));
  CHECK(history.wants_status(kStart + kMinute));
  CHECK(told(history, "api").empty());
  CHECK(told(history)["limits"].empty());

  history.saw(status({{"n1", totals(1060)}, {"n2", totals(500, 560, 30)}}), kStart + kMinute);
  // n1 started again.
  history.saw(status({{"n1", totals(6)}, {"n2", totals(500, 560, 30)}}), kStart + kMinute + 2000);
  const json points = told(history, "api");
  REQUIRE(points.size() == 2);
  CHECK(
      points[0] ==
      json{{"from_ms", kStart},
           {"until_ms", kStart + kMinute},
           {"admitted_per_s", 1.0},
           {"refused_per_s", 1.0},
           {"would_refuse_per_s", 0.5},
           {"requests", {{"admitted_per_s", 0}, {"refused_per_s", 0}, {"would_refuse_per_s", 0}}}});
  CHECK(points[1]["admitted_per_s"] == 3.0);
  CHECK(points[1]["from_ms"] == kStart + kMinute);
  CHECK(told(history)["limits"] ==
        json{{{"name", "api"}, {"admitted", 66.0}, {"refused", 60.0}, {"would_refuse", 30.0}}});
  CHECK(history_json(history, [](const std::string&) { return false; })["limits"].empty());
  CHECK(told(history, "none").empty());
}

TEST_CASE("while somebody watches there is a point a second, and later a point a minute") {
  ClusterHistory history;
  const auto watch = [&](int second, int admitted) {
    node::StatusView view = status({{"n2", totals(admitted)}});
    view.limits_total = 1;
    history.saw(view, kStart + 1000L * second);
  };
  for (int second = 0; second <= 12; ++second) {
    watch(second, 40 * std::max(0, second - 6));
  }
  const json points = told(history, "api");
  REQUIRE(points.size() == 7);  // the idle seconds are one
  CHECK(points[0]["admitted_per_s"] == 0);
  CHECK(points[1]["from_ms"] == kStart + 6000);
  CHECK(points[1]["admitted_per_s"] == 40);
  for (int second = 13; second <= 1800; ++second) {
    watch(second, 40 * (second - 6));
  }
  CHECK(told(history, "api").size() == 300 + 25);
  CHECK(told(history, "api")[1]["admitted_per_s"] == 40);
  CHECK(told(history)["limits"][0]["admitted"] == 40 * 1794);
}

TEST_CASE("a limit that is not watched has no peak in the second of its count") {
  ClusterHistory history;
  history.saw(status({{"n2", totals(0)}}), kStart);
  node::StatusView other = status({{"n2", totals(0)}});
  other.limits[0].spec.name = "other";
  other.limits_total = 2;
  history.saw(other, kStart + kMinute - 1000);
  history.saw(status({{"n2", totals(60)}}), kStart + kMinute);
  CHECK(told(history, "api").back()["admitted_per_s"] == 1);
}

TEST_CASE("what this node counted since it started counts, however early") {
  ClusterHistory history;
  history.saw(member(1, "n1"), {}, kStart);
  history.saw(status({{"n1", totals(5)}, {"n2", totals(1000)}}), kStart + 5000);
  CHECK(told(history)["limits"][0]["admitted"] == 5.0);
}

TEST_CASE("of a limit that is declared after the start everything counts") {
  ClusterHistory history;
  history.saw(member(1, "n1"), {}, kStart);
  history.saw(node::StatusView(), kStart);
  history.saw(status({{"n1", totals(7)}}), kStart + kMinute);
  CHECK(told(history)["limits"][0]["admitted"] == 7.0);
  history.saw(status({{"n1", totals(8)}, {"n2", totals(1000)}}), kStart + 2 * kMinute);
  CHECK(told(history)["limits"][0]["admitted"] == 8.0);
}

TEST_CASE("what peers counted before a starting node knew the limit does not count") {
  ClusterHistory history;
  history.saw(member(1, "n1"), {}, kStart);
  node::StatusView starting;
  starting.limits_incomplete = true;
  history.saw(starting, kStart);
  history.saw(status({{"n1", totals(5)}, {"n2", totals(1000)}}), kStart + kMinute);
  CHECK(told(history)["limits"][0]["admitted"] == 5.0);
}

TEST_CASE("what is older than an hour is forgotten, and a limit that is gone") {
  ClusterHistory history;
  history.saw(status({{"n1", totals(0)}}), kStart);
  for (int minute = 1; minute <= 100; ++minute) {
    history.saw(status({{"n1", totals(minute)}}), kStart + minute * kMinute);
  }
  const json points = told(history, "api");
  CHECK(points.size() == ClusterHistory::kPoints + 1);
  CHECK(points.back()["until_ms"] == kStart + 100 * kMinute);
  CHECK(told(history)["limits"][0]["admitted"] == ClusterHistory::kPoints + 1);
  // The wall clock was set back.
  CHECK(history.wants_status(kStart));
  history.saw(status({{"n1", totals(101)}}), kStart);
  history.saw(status({{"n1", totals(102)}}), kStart + 1000);
  CHECK(told(history, "api").back()["admitted_per_s"] == 2.0);
  history.saw(node::StatusView(), kStart + 2000);
  CHECK(told(history, "api").empty());
}

TEST_CASE("CL.THROTTLE has a history of its own, apart from the limits") {
  ClusterHistory history;
  history.saw(member(1, "n1"), {}, kStart);
  for (const int second : {0, 1, 2}) {
    const node::ThrottleReport report{
        .admitted = Tokens::whole(10L * second), .refused = Tokens::whole(second), .offered = {}};
    history.saw({.limits_total = 0, .throttle = node::ThrottleView{.nodes = {{"n1", report}}}},
                kStart + 1000L * second);
  }
  CHECK(told(history)["throttle"] == json{{"admitted", 20.0}, {"refused", 2.0}});
  CHECK(told(history)["limits"].empty());
  CHECK(told(history, "cl.throttle").at(0)["admitted_per_s"] == 10.0);
  const auto only_api = [](const std::string& limit) { return limit == "api"; };
  CHECK_FALSE(history_json(history, only_api).contains("throttle"));
}

TEST_CASE("requests are counted beside their tokens") {
  ClusterHistory history;
  const auto saw = [&](int tokens, std::uint64_t requests, std::int64_t ms) {
    node::StatusView view = status({{"n2", totals(tokens)}});
    view.limits[0].buckets[0].report.requests = {.admitted = requests, .refused = 2 * requests};
    history.saw(view, kStart + ms);
  };
  saw(100, 1, 0);
  saw(5100, 11, 10'000);
  const json point = told(history, "api").at(0);
  CHECK(point["admitted_per_s"] == 500);
  CHECK(point["requests"]["admitted_per_s"] == 1);
  CHECK(point["requests"]["refused_per_s"] == 2);
}

TEST_CASE("a spread limit's shares are kept for an hour, while nodes come and go") {
  ClusterHistory history;
  const auto saw = [&](const std::map<std::string, int>& sizes, std::int64_t ms,
                       bucket::Spread spread = bucket::Spread::kYes) {
    node::LimitView limit{.spec = {.name = "api"}, .pool = {.effective_burst = Tokens::whole(90)}};
    limit.spec.rate = base::Rate::per_second(90);
    limit.spec.burst = Tokens::whole(90);
    limit.spec.spread = spread;
    for (const auto& [name, size] : sizes) {
      limit.buckets.push_back({.node = name, .report = {.size = Tokens::whole(size)}});
    }
    history.saw(node::StatusView{.limits = {limit}}, kStart + ms);
    return json(limit_history_json(history, "api")).value("shares", json());
  };
  saw({{"n2", 90}}, 0);
  const json two = saw({{"n1", 30}, {"n2", 60}}, 1000);
  CHECK(two["nodes"].dump() == R"(["n1","n2"])");
  CHECK(two["samples"][0]["sizes"].dump() == "[0.0,90.0]");
  CHECK(two["samples"][1].dump() == R"({"at_ms":1001000,"burst":90.0,"sizes":[30.0,60.0]})");

  CHECK(saw({{"n1", 90}}, 30 * kMinute)["samples"].size() == 2);
  const json later = saw({{"n1", 90}}, 62 * kMinute);
  CHECK(later["nodes"].dump() == R"(["n1"])");
  CHECK(later["samples"][0]["sizes"].dump() == "[90.0]");
  CHECK(saw({{"n1", 0}}, 63 * kMinute, bucket::Spread::kNo).is_null());
}

TEST_CASE("what each server admits is kept with its ceiling, through restarts and clock steps") {
  ClusterHistory history;
  const auto saw = [&](const std::map<std::string, LimitTotals>& nodes, std::int64_t ms,
                       std::optional<double> ceiling = {}) {
    node::StatusView view = status(nodes);
    view.limits[0].spec.adapt.per_node = true;
    view.limits[0].buckets[0].report.ceiling = node::CeilingReport{.status = {.rate = ceiling}};
    history.saw(view, kStart + ms);
    return json(limit_history_json(history, "api"))["servers"];
  };
  CHECK(saw({{"n1", totals(500)}, {"n2", totals(0)}}, 0)[0]["samples"].empty());
  const json two = saw({{"n1", totals(520, 60)}, {"n2", totals(80)}}, 2000, 12);
  CHECK(two[0]["samples"].dump() ==
        R"([{"admitted_per_s":10.0,"at_ms":1002000,"ceiling_per_s":12.0}])");
  CHECK(two[1]["samples"][0]["ceiling_per_s"].is_null());
  CHECK(saw({{"n1", totals(3)}}, 4000)[0]["samples"].size() == 1);
  CHECK(saw({{"n2", totals(240)}}, 6000)[1]["samples"][1]["admitted_per_s"] == 40);
  CHECK(saw({{"n2", totals(240)}}, 62 * kMinute).size() == 1);
  CHECK(saw({{"n2", totals(240)}}, kMinute)[0]["samples"].empty());
}

}  // namespace brigade::api::cluster_history_test
