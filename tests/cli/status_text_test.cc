#include "cli/status_text.h"

#include <algorithm>

#include <doctest/doctest.h>

#include "cli/verdict.h"

namespace brigade::cli::status_text_test {

// Nodes n1 to nN that are well. The first three vote in both shards.
json well(int nodes) {
  json status = {{"node", {{"name", "n1"}, {"uptime_s", 5}}}, {"cluster", {{"name", "prod"}}}};
  json voters = json::array();
  for (int i = 1; i <= nodes; ++i) {
    const std::string name = "n" + std::to_string(i);
    status["cluster"]["members"].push_back(
        {{"name", name}, {"state", "alive"}, {"votes", i <= 3 ? 2 : 0}});
    if (i <= 3) {
      voters.push_back(name);
    }
  }
  for (const int id : {0, 1}) {
    status["shards"].push_back(
        {{"id", id}, {"leader", "n1"}, {"voters", voters}, {"caught_up", voters}});
  }
  return status;
}

json& member(json& status, std::size_t number) {
  return status["cluster"]["members"][number - 1];
}

bool has(const std::string& text, const std::string& part) {
  return text.find(part) != std::string::npos;
}

TEST_CASE("a healthy cluster takes one line, which says whether it survives a failure") {
  CHECK(verdict_text(well(3)) == "healthy: 3 nodes are up, and any one of them may fail\n");
  CHECK(verdict_text(well(1)) == "healthy: 1 node is up; it takes three to survive a failure\n");
}

TEST_CASE("a dead node degrades the cluster, and no other may stop") {
  json status = well(3);
  member(status, 3)["state"] = "dead";
  CHECK(verdict_text(status) == R"(degraded: 2 of 3 nodes are up, and every shard has a leader
  n3 is dead
    Start it again. If it is gone for good, add a node and run `brigade remove NAME`.
  Stop no other node until `brigade health --cluster` says that it is safe.
)");
}

TEST_CASE("a node that answers for no shard is not counted as up, before gossip misses it") {
  json status = well(3);
  status["shards"][0]["caught_up"].erase(2);
  CHECK(verdict_text(status).starts_with("degraded: 3 nodes are up"));
  status["shards"][1]["caught_up"].erase(2);
  CHECK(verdict_text(status).starts_with("degraded: 2 of 3 nodes are up"));
}

TEST_CASE("a stopped voter is missed, and a node that has left for good is not") {
  json status = well(4);
  member(status, 4)["state"] = "left";
  CHECK(verdict_text(status).starts_with("healthy: 3 nodes are up"));
  CHECK(!has(status_text(status), "n4"));
  member(status, 2)["state"] = "left";
  CHECK(has(verdict_text(status), "\n  n2 is stopped\n"));
}

TEST_CASE("a dead member whose name a new node has taken is to be removed, not started") {
  json status = well(3);
  status["cluster"]["members"].push_back({{"name", "n2"}, {"state", "dead"}});
  CHECK(has(verdict_text(status), "  a former n2 is still a member\n    Run `brigade remove"));
}

TEST_CASE("a shard without a leader fails only if no majority can elect one") {
  json status = well(3);
  status["shards"][1]["leader"] = nullptr;
  CHECK(verdict_text(status).starts_with(
      "degraded: 3 nodes are up\n  an election is under way in 1 of 2 shards\n"));
  status["shards"][1]["caught_up"] = json::array({"n1"});
  const std::string text = verdict_text(status);
  CHECK(text.starts_with("failing: "));
  CHECK(has(text, "\n  no leader and no quorum in 1 of 2 shards\n"));
  CHECK(has(text, "`brigade recover --all`"));
  CHECK(has(text, "\n  n2 does not answer, or has not caught up\n  n3 does not answer"));
  status["node"]["uptime_s"] = 0.2;
  CHECK(verdict_text(status).starts_with("starting: "));
}

TEST_CASE("each trouble of a living node has its own remedy") {
  json status = well(3);
  member(status, 1)["troubles"] = json::array({"overloaded", "slow_loop", "new\x1b[2J"});
  member(status, 2)["troubles"] = json::array({"slow_disk", "wrong_clock"});
  member(status, 2)["load"] = {{"sync_ms", 200}, {"clock_offset_ms", -7000}};
  member(status, 3)["draining"] = true;
  status["shards"][0]["problems"].push_back({{"member", "n3"}, {"problem", "it has halted"}});
  const std::string text = verdict_text(status);
  CHECK(text.starts_with("degraded: 3 nodes are up, and every shard has a leader\n"));
  CHECK(has(text, "  n1 is overloaded\n    Find the busiest limit"));
  CHECK(has(text, "  n1 has a slow event loop\n    Look for CPU throttling"));
  CHECK(has(text, "  n2 has a slow disk: 200 ms a sync\n    Look for used-up IOPS"));
  CHECK(has(text, "  n2 has a wrong clock: 7 s behind\n    Repair NTP"));
  CHECK(has(text, "  n3 is draining\n    Stop it, or put it back"));
  CHECK(has(text, "  n3 has a broken replica\n    `brigade shards`"));
  CHECK(has(text, "  n1: new\\u001b[2J\n    Read its log.\n"));
}

TEST_CASE("a part of the limits is not shown as all") {
  json status = well(3);
  status["limits_incomplete"] = true;
  status["limits"] = json::parse(R"([{"name":"api"}])");
  for (const std::string& text : {status_text(status), whole_status_text(status)}) {
    CHECK(has(text, "\ndegraded: "));
    CHECK(has(text, "\nn1 does not know all limits yet, only these:\nLIMIT"));
  }
}

TEST_CASE("status sums each limit over the nodes, and shows it before the members") {
  json status = well(3);
  status["limits"] = json::parse(R"([
    {"name":"api","kind":"spread","mode":"shared","rate":"100/s","configured":{"burst":200},
     "buckets":[
      {"offered_per_s":1.25,"admitted_total":3,"refused_total":4,"borrowed_total":0},
      {"offered_per_s":2.5,"admitted_total":30,"refused_total":1,"borrowed_total":7}]},
    {"name":"jobs","mode":"shared","per":"key","shadow":true,"rate":"none","buckets":[]}])");
  const std::string text = status_text(status);
  CHECK(text.substr(0, text.find("MEMBER")) == R"(node n1, cluster prod, up 5s
healthy: 3 nodes are up, and any one of them may fail

LIMIT  MODE            PER   RATE  BURST  OFFERED/S  ADMITTED  REFUSED  BORROWED  KIND
api    shared          -    100/s    200        3.8        33        5         7  spread
jobs   shared, shadow  key      -      -          -         -        -         -  -

)");
  CHECK(!has(text, "SHARD"));
}

TEST_CASE("the status of a large cluster stays short, and keeps the members that need attention") {
  json status = well(100);
  for (std::size_t number = 95; number <= 100; ++number) {
    member(status, number)["state"] = "dead";
  }
  const std::string text = status_text(status);
  CHECK(std::ranges::count(text, '\n') < 30);
  CHECK(has(text, "  note: n98 is dead\n  and 2 more\n"));
  CHECK(has(text, "\nn100    dead"));
  CHECK(has(text, "\n10 of 100 members\n"));
  CHECK(has(whole_status_text(status), "\nn50     alive"));
}

TEST_CASE("a dead member without votes is a note, unless some shard's voters are not known") {
  json status = well(4);
  member(status, 4)["state"] = "dead";
  CHECK(verdict_text(status).starts_with(
      "healthy: 3 nodes are up, and any one of them may fail\n  note: n4 is dead\n"));
  status["shards"][0] = {{"id", 0}};
  CHECK(has(verdict_text(status), "\n  n4 is dead\n"));
}

TEST_CASE("a hundred guests are counted, and only those in trouble are named") {
  json status = well(104);
  for (std::size_t number = 1; number <= 104; ++number) {
    member(status, number)
        .update({{"guest", number > 3}, {"cluster_version", number > 3 ? 13 : 14}});
    status["throttle"]["buckets"].push_back(
        {{"node", member(status, number)["name"]}, {"admitted_total", number}});
  }
  member(status, 50)["state"] = "left";
  member(status, 60)["state"] = "suspect";
  member(status, 70)["troubles"] = {"overloaded"};
  const std::string text = status_text(status);
  CHECK(std::ranges::count(text, '\n') < 36);
  for (const char* part :
       {"healthy: 3 nodes are up, and any one of them may fail\n  99 guests are up\n",
        "note: n60 does not answer", "note: n70 is overloaded", "\nand 98 guests without trouble\n",
        "the 10 busiest of 104 nodes", "an older program on 100 guests"}) {
    CHECK_MESSAGE(has(text, part), text);
  }
  CHECK(!has(text, "n50"));
  CHECK(!has(text, "n80"));
  CHECK(has(whole_status_text(status), "\nn80     alive"));
  member(status, 80)["troubles"] = {"no_users"};
  CHECK(verdict_text(status).starts_with(
      "degraded: 3 nodes are up, and every shard has a leader\n  n80 has no --users"));
}

TEST_CASE("a guest that reaches no replica names the missing nodes") {
  json status = well(5);
  for (json& shard : status["shards"]) {
    shard = {{"id", shard["id"]}};
  }
  for (const std::size_t number : {1U, 2U, 3U, 4U}) {
    member(status, number).update({{"state", number == 3 ? "dead" : "left"}, {"votes", 0}});
  }
  member(status, 4)["guest"] = member(status, 5)["guest"] = true;
  const std::string text = status_text(status);
  CHECK(has(text, "failing: 0 of 3 nodes are up"));
  CHECK(has(text, "\n  n1 is stopped\n  n2 is stopped\n  n3 is dead\n"));
  CHECK(!has(text, "n4"));
}

TEST_CASE("a wait for clocks is not called an election") {
  json status = well(3);
  status["shards"][0]["leader"] = nullptr;
  status["clock_wait"] = "waiting for the clocks of n4";
  CHECK(verdict_text(status).starts_with("failing: "));
  CHECK(has(verdict_text(status), "\n  waiting for the clocks of n4\n"));
  CHECK(!has(verdict_text(status), "election"));
}

}  // namespace brigade::cli::status_text_test
