#include "cli/adaptation_table.h"

#include <doctest/doctest.h>

#include "cli/show_tables.h"

namespace brigade::cli::adaptation_table_test {

// The row of the limit `a` with these fields.
std::string row(const std::string& fields) {
  const std::string text = adaptation_table({json::parse(R"({"name":"a",)" + fields + "}")}).text();
  return text.substr(text.find("\na      ") + 8);
}

TEST_CASE("slots that adapt show their use, their range, the latency and the last move") {
  CHECK(row(R"("slots":{"in_use":41,"allowed":44,"waiting":3},"adapt":{"min":4,"max":400,"now":{
      "latency_ms":132.4,"unloaded_latency_ms":100.6,"why":"cut","since_move_s":3}})") ==
        "41/44 slots (4..400), 132 ms, unloaded 101  cut (3s ago), 3 waiting\n");
}

TEST_CASE("slots of keys are summed, and the lowest limit is shown") {
  const std::string slots = R"("per":"key","slots":{"in_use":7,"keys":3,"in_flight":64})";
  CHECK(row(slots) == "7 in use by 3 keys, 64 slots each  -\n");
  CHECK(row(slots + R"(,"adapt":{"min":1,"max":64,"now":{"limit":5.8}})")
            .starts_with("7 in use by 3 keys, lowest 5 slots (1..64)  "));
}

TEST_CASE("a rate is shown in its declared unit, with what is wrong with its watch") {
  CHECK(row(R"("adapt":{"min":0.1,"max":0.5,"now":{"limit":0.25,"reason":"start","why":"new"},
      "watch":{"problem":"nobody watches db"}})") == "15/m (6..30)  new, nobody watches db\n");
}

TEST_CASE("without a leader the present limit is not known, and other limits have no row") {
  CHECK(row(R"("slots":{"in_use":0,"allowed":0})") == "0/? slots  -\n");
  CHECK(row(R"("adapt":{"min":5,"max":500,"now":null})") == "?/s (5..500)  -\n");
  CHECK(adaptation_table({json{{"name", "plain"}}}).empty());
}

TEST_CASE("of many nodes in trouble, those with a ceiling are named first") {
  json limit{{"name", "a"}, {"ceilings", json::array()}};
  for (int i = 1; i <= 7; ++i) {
    limit["ceilings"].push_back({{"node", "n" + std::to_string(i)}, {"problem", "no db"}});
  }
  limit["ceilings"][6].update(
      {{"rate_per_s", 45.2}, {"cause", "cpu"}, {"why", "CPU"}, {"since_s", 3}});
  const std::string text = adaptation_table({limit}).text();
  CHECK(text.find("WHY\na      ceiling of n7: 45/s  CPU (for 3s); no db\n"
                  "a      ceiling of n1: none  no db\n") != std::string::npos);
  CHECK(text.ends_with("a      and 2 more           see `brigade buckets a`\n"));
  CHECK(buckets_text(limit).find("see `brigade buckets") == std::string::npos);
  CHECK(buckets_text(limit).find("\nn6 ") != std::string::npos);
}

TEST_CASE("a full machine is no trouble at a node that gets no requests") {
  const json limit = json::parse(R"({"name": "a", "ceilings": [
      {"node": "n1", "rate_per_s": 1, "cause": "cpu", "why": "CPU at 100%", "idle": true}]})");
  CHECK(adaptation_table({limit}).text().ends_with("no node sheds load\n"));
  CHECK(ceilings_text(limit).ends_with("gets no requests\n"));
}

}  // namespace brigade::cli::adaptation_table_test
