// What `brigade top` makes of a node's answers.
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "cli/event_groups.h"
#include "cli/top_figures.h"
#include "cli/top_text.h"

namespace brigade::cli::top_test {

json bucket(const std::string& node, double admitted, double refused, double lent = 0) {
  return {{"node", node},
          {"admitted_total", admitted},
          {"refused_total", refused},
          {"would_refuse_total", 0.0},
          {"lent_total", lent},
          {"borrowed_total", 0.0}};
}

json limit(const std::string& name, double rate, const std::vector<json>& buckets) {
  return {{"name", name},
          {"kind", "spread"},
          {"mode", "shared"},
          {"per", nullptr},
          {"shadow", false},
          {"rate", std::to_string(static_cast<int>(rate * 60)) + "/m"},
          {"configured", {{"rate_per_s", rate}, {"burst", 100.0}}},
          {"effective", {{"rate_per_s", rate}, {"burst", 100.0}}},
          {"buckets", buckets}};
}

json status(double at_ms, const json& limits) {
  const json load = {
      {"cpu", 0.25}, {"memory_bytes", 1048576}, {"request_ms_p99", 0.51}, {"offered_per_s", 12.04}};
  return {{"as_of_ms", at_ms},
          {"node", {{"name", "n1"}}},
          {"cluster",
           {{"name", "prod"},
            {"members",
             {{{"id", "1"}, {"name", "n1"}, {"state", "alive"}, {"load", load}},
              {{"id", "2"}, {"name", "n2"}, {"state", "dead"}, {"load", load}}}}}},
          {"shards",
           {{{"id", 0}, {"leader", "n1"}},
            {{"id", 1},
             {"leader", nullptr},
             {"problems", {{{"member", "n2"}, {"problem", "differs from the others"}}}}}}},
          {"limits", limits},
          {"events",
           {{{"at_ms", 1000},
             {"node", "n1"},
             {"who", "ann"},
             {"limit", "api"},
             {"member", nullptr},
             {"from", nullptr},
             {"to", "rate 600/m"}}}}};
}

const json kHistory = {
    {"members",
     {{{"id", "1"}, {"state", "alive"}, {"since_ms", nullptr}},
      {{"id", "2"}, {"state", "dead"}, {"since_ms", 2000}}}},
    {"events",
     {{{"at_ms", 2000},
       {"member", "n2"},
       {"shards", json::array()},
       {"from", "alive"},
       {"to", "dead"}},
      {{"at_ms", 3000}, {"member", nullptr}, {"shards", {1, 4}}, {"from", "n2"}, {"to", "n1"}}}},
    {"limits", json::array()}};

json sample() {
  const json before = {limit("api", 10, {bucket("n1", 0, 0), bucket("n2", 100, 0)}),
                       limit("idle", 1, {bucket("n1", 7, 7)}),
                       limit("full", 10, {bucket("n1", 50, 10, 3)})};
  // n2 started again meanwhile.
  const json now = {limit("api", 10, {bucket("n1", 40, 0), bucket("n2", 4, 0)}),
                    limit("idle", 1, {bucket("n1", 7, 7)}),
                    limit("full", 10, {bucket("n1", 90, 30, 5)})};
  return top_figures(status(0, before), status(4000, now), kHistory);
}

std::string text(const TopScreen& screen) {
  std::string all;
  for (const TopLine& line : top_lines(sample(), screen)) {
    all += line.text + '\n';
  }
  return all;
}

TEST_CASE("rates are differences, and the hardest pressed limit comes first") {
  const json figures = sample();
  REQUIRE(figures["limits"].size() == 2);
  CHECK(figures["idle_limits"] == 1);
  CHECK(figures["leaderless_shards"] == 1);
  CHECK(figures["broken_copies"] == 1);
  const json& full = figures["limits"][0];
  CHECK(full["name"] == "full");
  CHECK(full["rate"] == "600/m");
  CHECK(full["admitted_per_s"] == 10.0);
  CHECK(full["refused_per_s"] == 5.0);
  CHECK(full["offered_per_s"] == 15.0);
  CHECK(full["lent_per_s"] == 0.5);
  CHECK(full["pressure"] == 1.5);
  CHECK(figures["limits"][1]["admitted_per_s"] == 10.0);
  CHECK(figures["members"][0]["since_ms"] == 2000);
  CHECK(figures["events"][0]["at_ms"] == 3000);
  CHECK(figures["events"][2]["who"] == "ann");
}

TEST_CASE("one screen says what is wrong, then shows limits, nodes and events") {
  const std::string all = text({});
  CHECK(all.starts_with("n2 dead since "));
  for (const char* part :
       {", 1 shard has no leader, 1 copy of a shard is broken, 1 limit refuses\n",
        "\nLIMIT  REFUSED/S  ADMITTED/S  OFFERED/S  PRESSURE   RATE  LENT/S  BORROWED/S  MODE    "
        "KIND\n"
        "full           5          10         15      150%  600/m     0.5           0  shared  "
        "spread\n"
        "api            0          10         10      100%  600/m       0           0  shared  "
        "spread\n"
        "1 limit had no requests in the last hour\n",
        "shards 1, 4: led by n1, was n2", "n2 is dead, was alive", "api: new, rate 600/m  "}) {
    CAPTURE(all);
    CHECK(all.find(part) != std::string::npos);
  }
  CHECK(all.find("n2    dead") < all.find("n1    alive"));
}

TEST_CASE("a request that changes many limits does not hide other events") {
  json many = sample();
  for (int i = 0; i < 20; ++i) {
    many["events"].insert(many["events"].begin(), json{{"at_ms", 9000 + i / 10},
                                                       {"who", "bob"},
                                                       {"limit", "l" + std::to_string(i)},
                                                       {"to", "rate 1/s"}});
  }
  std::string all;
  for (const TopLine& line : top_lines(many, {})) {
    all += line.text + '\n';
  }
  CHECK(all.find("20 limits created: l0, l1, l10, ") != std::string::npos);
  CHECK(all.find(": new, rate 1/s") == std::string::npos);
  CHECK(all.find("n2 is dead") != std::string::npos);
}

TEST_CASE("the events of a large request say how many limits it created, changed and deleted") {
  const auto event = [](const char* limit, const json& from, const json& to) {
    return json{{"at_ms", 9000}, {"who", "bob"}, {"limit", limit}, {"from", from}, {"to", to}};
  };
  json blocked = event("users", nullptr, "blocked (abuse)");
  blocked["key"] = "mallory";
  const auto events =
      grouped_events({event("d", "rate 1/s", nullptr), event("c", "rate 1/s", nullptr), blocked,
                      event("b", "rate 1/s", "rate 2/s"), event("a", nullptr, "rate 1/s"),
                      event("pinned", "pin 5 (test)", nullptr)});
  REQUIRE(events.size() == 5);
  CHECK(events[0] == blocked);
  CHECK(events[1]["limit"] == "pinned");
  CHECK(events[2]["summary"] == "1 limit changed: b");
  CHECK(events[3]["summary"] == "1 limit created: a");
  CHECK(events[4]["summary"] == "2 limits deleted: c, d");
}

TEST_CASE("CL.THROTTLE is a row among the limits, but not in the list of limits") {
  json before = status(0, json::array());
  json now = status(2000, json::array());
  before["throttle"] = {{"name", "cl.throttle"}, {"buckets", {bucket("n1", 10, 0)}}};
  now["throttle"] = {{"name", "cl.throttle"}, {"buckets", {bucket("n1", 16, 8)}}};
  const json figures = top_figures(before, now, kHistory);
  CHECK(figures["limits"].empty());
  CHECK(figures["throttle"]["refused_per_s"] == 4.0);
  const auto lines = top_lines(figures, {});
  CHECK(lines[0].text.ends_with("broken, CL.THROTTLE refuses"));
  CHECK(lines[4].text.starts_with("cl.throttle          4           3          7         -     -"));
  CHECK_FALSE(top_figures(before, before, kHistory).contains("throttle"));
}

TEST_CASE("a narrow terminal shows whole columns only") {
  CHECK(text({.columns = 72, .rows = 40})
            .find("\nLIMIT  REFUSED/S  ADMITTED/S  OFFERED/S  PRESSURE   RATE  LENT/S\n"
                  "full           5          10         15      150%  600/m     0.5\n") !=
        std::string::npos);
}

TEST_CASE("a limit with slots in use is shown with them, and no line is about zero idle limits") {
  json orders = limit("orders", 0, {});
  orders["slots"] = {{"in_use", 3}, {"allowed", 5}};
  const json limits = json::array({orders});
  std::string all;
  for (const TopLine& line :
       top_lines(top_figures(status(0, limits), status(1000, limits), {}), {})) {
    all += line.text + '\n';
  }
  CHECK(all.find("spread\n\nLIMIT   NOW        WHY\norders  3/5 slots  -\n") != std::string::npos);
  CHECK(all.find("last hour") == std::string::npos);
}

TEST_CASE("a node that started less than an hour ago says how far back it knows of idle limits") {
  const auto has = [](double uptime_s, const std::string& sentence) {
    json now = status(1000, json::array({limit("idle", 1, {bucket("n1", 0, 0)})}));
    now["node"]["uptime_s"] = uptime_s;
    std::string all;
    for (const TopLine& line : top_lines(top_figures(status(0, now["limits"]), now, {}), {})) {
      all += line.text + '\n';
    }
    return all.find(sentence) != std::string::npos;
  };
  CHECK(has(3599, "1 limit had no requests since this node started\n"));
  CHECK(has(3600, "1 limit had no requests in the last hour\n"));
}

TEST_CASE("it fits every terminal") {
  for (const std::size_t rows : {1U, 2U, 5U, 10U, 24U, 100U}) {
    for (const std::size_t columns : {1U, 10U, 40U, 200U}) {
      const auto lines = top_lines(sample(), {.columns = columns, .rows = rows, .skipped = 9});
      CHECK(lines.size() <= rows);
      for (const TopLine& line : lines) {
        CHECK(line.text.size() <= columns);
      }
    }
  }
  CHECK(text({.columns = 40, .rows = 20}).find("LIMIT  REFUSED/S") != std::string::npos);
}

TEST_CASE("a node without history, or of another version, is no reason to fail") {
  CHECK(top_lines(top_figures(json(), json::object(), json()), {}).size() > 1);
  const json figures = top_figures(status(0, json::array()), status(1, json::array()), json());
  CHECK(top_lines(figures, {}).front().text.starts_with("n2 dead, "));
}

}  // namespace brigade::cli::top_test
