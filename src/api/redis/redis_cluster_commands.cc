// What the clients of Redis Cluster ask, on a node with --redis-cluster.
#include <algorithm>
#include <array>
#include <cstdint>
#include <string>

#include "api/redis/redis_arguments.h"
#include "api/redis/redis_session.h"
#include "api/redis/slot_map.h"

namespace brigade::api {
namespace {

// Clients route each by its first argument. A node that cannot decide still settles and reports.
struct Described {
  std::string_view name;
  std::string_view lower_case;
  bool decides;
};
constexpr std::array<Described, 11> kDescribed{{{"CL.THROTTLE", "cl.throttle", true},
                                                {"BRIGADE.ACQUIRE", "brigade.acquire", true},
                                                {"BRIGADE.ACQUIREALL", "brigade.acquireall", true},
                                                {"BRIGADE.PEEK", "brigade.peek", true},
                                                {"BRIGADE.SETTLE", "brigade.settle", false},
                                                {"BRIGADE.RENEW", "brigade.renew", false},
                                                {"BRIGADE.USED", "brigade.used", false},
                                                {"BRIGADE.REPORT", "brigade.report", false},
                                                {"BRIGADE.GATE", "brigade.gate", false},
                                                {"BRIGADE.PAUSE", "brigade.pause", true},
                                                {"BRIGADE.RESET", "brigade.reset", true}}};

const Described* described(std::string_view name) {
  const auto* const found =
      std::ranges::find_if(kDescribed, [&](const Described& one) { return same(name, one.name); });
  return found == kDescribed.end() ? nullptr : found;
}

}  // namespace

bool RedisSession::execute_for_cluster(std::string_view name) {
  if (same(name, "CLUSTER")) {
    follows_moves_ = true;
    cluster();
  } else if (same(name, "READONLY") || same(name, "READWRITE") || same(name, "ASKING")) {
    follows_moves_ = true;
    add("+OK\r\n");
  } else if (same(name, "COMMAND")) {
    return describe_commands();
  } else {
    // This is all that a cluster client says on most of its connections. Brigade's own packages,
    // which do not know MOVED, never send it.
    follows_moves_ =
        follows_moves_ || (same(name, "CLIENT") && args_.size() > 1 && same(args_[1], "SETINFO"));
    return false;
  }
  return true;
}

// Some clients never ask for the slots again while their node answers.
bool RedisSession::redirected(std::string_view name) {
  const Described* const command = service_.cannot_decide() ? described(name) : nullptr;
  if (command == nullptr || !command->decides || args_.size() < 2) {
    return false;
  }
  const SlotMap map(service_.cluster_nodes());
  if (map.ranges().empty()) {
    return false;
  }
  const int slot = hash_slot(args_[1]);
  add_error("MOVED " + std::to_string(slot) + " " + SlotMap::address_of(map.owner(slot)));
  return true;
}

bool RedisSession::describe_commands() {
  const auto describe = [&](const Described& command) {
    add_array(std::size_t{7});
    add_bulk(command.lower_case);
    // At least one argument; flags; the first key, the last, and their step; categories.
    add(":-2\r\n*2\r\n+write\r\n+fast\r\n:1\r\n:1\r\n:1\r\n*0\r\n");
  };
  if (args_.size() == 1) {
    add_array(kDescribed.size());
    std::ranges::for_each(kDescribed, describe);
  } else if (same(args_[1], "COUNT")) {
    add_number(kDescribed.size());
  } else if (same(args_[1], "INFO")) {
    add_array(args_.size() - 2);
    for (std::size_t i = 2; i < args_.size(); ++i) {
      const Described* const command = described(args_[i]);
      command != nullptr ? describe(*command) : add_null();
    }
  } else {
    return false;
  }
  return true;
}

void RedisSession::cluster() {
  const auto is = [&](std::string_view what) { return args_.size() == 2 && same(args_[1], what); };
  if (args_.size() == 3 && same(args_[1], "KEYSLOT")) {
    add_number(hash_slot(args_[2]));
    return;
  }
  if (!is("SLOTS") && !is("SHARDS") && !is("NODES") && !is("INFO") && !is("MYID")) {
    add_error(
        "ERR unknown subcommand or wrong number of arguments: expected CLUSTER SLOTS, SHARDS, "
        "NODES, INFO, MYID or KEYSLOT key");
    return;
  }
  const std::vector<ClusterNode> nodes = service_.cluster_nodes();
  const SlotMap map(nodes);
  if (is("INFO")) {
    add_bulk(map.info_text());
  } else if (is("MYID")) {
    add_bulk(SlotMap::id_of(nodes.front()));
  } else if (map.ranges().empty()) {
    // The client then keeps the slots that it has, and asks another node.
    add_error("CLUSTERDOWN this node knows of no ready node");
  } else if (is("NODES")) {
    add_bulk(map.nodes_text());
  } else {
    is("SLOTS") ? cluster_slots(map) : cluster_shards(map);
  }
}

void RedisSession::cluster_slots(const SlotMap& map) {
  add_array(map.ranges().size());
  for (const auto& [node, first, last] : map.ranges()) {
    add_array(3);
    add_number(first);
    add_number(last);
    add_array(3);
    add_bulk(node.host);
    add_number(node.port);
    add_bulk(SlotMap::id_of(node));
  }
}

void RedisSession::cluster_shards(const SlotMap& map) {
  const auto text = [&](std::string_view name, std::string_view value) {
    add_bulk(name);
    add_bulk(value);
  };
  const auto number = [&](std::string_view name, std::int64_t value) {
    add_bulk(name);
    add_number(value);
  };
  add_array(map.ranges().size());
  for (const auto& [node, first, last] : map.ranges()) {
    add(resp3_ ? "%2\r\n" : "*4\r\n");
    add_bulk("slots");
    add_array(2);
    add_number(first);
    add_number(last);
    add_bulk("nodes");
    add(resp3_ ? "*1\r\n%7\r\n" : "*1\r\n*14\r\n");
    text("id", SlotMap::id_of(node));
    number("port", node.port);
    text("ip", node.host);
    text("endpoint", node.host);
    text("role", "master");
    number("replication-offset", 0);
    text("health", "online");
  }
}

}  // namespace brigade::api
