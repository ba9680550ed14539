// What the clients of Redis Cluster are told.
#include <cstdint>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "api/redis/slot_map.h"
#include "tests/api/redis/redis_asking.h"

namespace brigade::api::redis_cluster_test {
namespace {

ClusterNode cluster_node(std::uint16_t number, bool ready = true) {
  return {.id = base::NodeId(number), .host = "h", .port = number, .ready = ready};
}

std::string slot_id(char number) {
  return std::string(15, '0') + number + std::string(24, '0');
}

}  // namespace

TEST_CASE("a key has the slot that Redis gives it") {
  CHECK(hash_slot("123456789") == 0x31c3);
  CHECK(hash_slot("") == 0);
  CHECK(hash_slot("a{123456789}{b}") == 0x31c3);
  CHECK(hash_slot("}{123456789}") == 0x31c3);
  CHECK(hash_slot("{}{123456789}") != 0x31c3);
  CHECK(hash_slot("{123456789") != 0x31c3);
}

TEST_CASE("every slot has one ready node, whichever node is asked") {
  std::vector<ClusterNode> nodes{cluster_node(100, false)};
  for (std::uint16_t count = 1; count < 40; ++count) {
    nodes.push_back(cluster_node(count));
    const SlotMap map(nodes);
    const SlotMap other({nodes.rbegin(), nodes.rend()});
    REQUIRE(map.ranges().size() == count);
    int next = 0;
    for (const auto& range : map.ranges()) {
      CHECK(range.first == next);
      CHECK(range.last - range.first + 1 >= kHashSlots / count);
      CHECK(other.owner(range.first).id == range.node.id);
      CHECK(other.owner(range.last).id == range.node.id);
      next = range.last + 1;
    }
    CHECK(next == kHashSlots);
  }
}

TEST_CASE("without the flag a node is no Redis Cluster") {
  Asking client;
  client.service.drained = true;
  CHECK(client.say("CLUSTER SLOTS").starts_with("-ERR unknown command"));
  CHECK(client.say("READONLY").starts_with("-ERR unknown command"));
  CHECK(client.say("COMMAND") == "*0\r\n");
  CHECK(client.say("HELLO").find("standalone") != std::string::npos);
}

TEST_CASE("a node that is not ready names itself without slots") {
  Asking client;
  client.service.cluster = {cluster_node(1, false), cluster_node(2)};
  CHECK(client.say("cluster slots") ==
        "*1\r\n*3\r\n:0\r\n:16383\r\n*3\r\n$1\r\nh\r\n:2\r\n$40\r\n" + slot_id('2') + "\r\n");
  CHECK(client.say("CLUSTER NODES")
            .ends_with(slot_id('1') + " h:1@0 myself,master - 0 0 0 connected\n" + slot_id('2') +
                       " h:2@0 master - 0 0 0 connected 0-16383\n\r\n"));
  CHECK(client.say("CLUSTER MYID") == "$40\r\n" + slot_id('1') + "\r\n");
  CHECK(client.say("CLUSTER INFO").find("cluster_state:ok") != std::string::npos);
  CHECK(client.say("CLUSTER FAILOVER").starts_with("-ERR unknown subcommand"));
  CHECK(client.say("CLUSTER").starts_with("-ERR unknown subcommand"));

  client.service.cluster.pop_back();
  CHECK(client.say("CLUSTER SLOTS").starts_with("-CLUSTERDOWN "));
  CHECK(client.say("CLUSTER INFO").find("cluster_state:fail") != std::string::npos);
}

TEST_CASE("a drained node redirects only the decisions of clients that may follow") {
  Asking client;
  client.service.next = node::Decision{.verdict = node::Verdict::kRefused};
  client.service.cluster = {cluster_node(1, false), cluster_node(2), cluster_node(3)};
  client.service.drained = true;
  const auto is_moved = [&](const std::string& line) {
    return client.say(line).starts_with("-MOVED ");
  };
  client.say("CLIENT ROUTE api");
  CHECK_FALSE(is_moved("BRIGADE.ACQUIRE api"));
  CHECK(client.say("CLIENT SETINFO LIB-NAME x") == "+OK\r\n");
  CHECK(client.say("CL.THROTTLE 123456789 1 1 1") == "-MOVED 12739 h:3\r\n");
  CHECK(is_moved("brigade.acquireall api"));
  CHECK_FALSE(is_moved("BRIGADE.ACQUIRE"));
  CHECK_FALSE(is_moved("BRIGADE.SETTLE nonsense 1"));
  client.service.drained = false;  // it only stops soon
  CHECK_FALSE(is_moved("BRIGADE.ACQUIRE api"));
  client.service.drained = true;
  client.service.cluster.resize(1);
  CHECK_FALSE(is_moved("BRIGADE.ACQUIRE api"));
}

}  // namespace brigade::api::redis_cluster_test
