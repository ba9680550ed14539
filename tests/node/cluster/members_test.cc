#include "node/cluster/members.h"

#include <doctest/doctest.h>

namespace brigade::node::members_test {

TEST_CASE("a member that is removed after a restart is no longer expected") {
  NodeConfig config;
  config.members_expected = 3;
  Members members(config, {});
  NodeTable logged;
  logged.remove(NodeId(7));  // long ago
  members.count_present(&logged, {});
  CHECK(members.expected() == 3);
  logged.remove(NodeId(2));
  members.count_present(&logged, {});
  members.count_present(&logged, {});
  CHECK(members.expected() == 2);
}

TEST_CASE("neither a guest is expected, nor a member that has stopped without replicas") {
  const NodeConfig config;
  Members members(config, {});
  for (const std::uint32_t id : {1U, 2U, 3U}) {
    members.seen({.id = NodeId(id), .state = "alive", .live = true, .guest = id == 3});
    members.heard(NodeId(id), {.replicas = id == 1 ? 4U : 0U});
  }
  members.count_present(nullptr, {});
  CHECK(members.expected() == 2);
  members.seen({.id = NodeId(1), .state = "left"});
  members.seen({.id = NodeId(2), .state = "left"});
  members.count_present(nullptr, {});
  CHECK(members.expected() == 1);
}

TEST_CASE("a removal displaces the oldest one from a full table, and no node that stays") {
  constexpr auto kMost = static_cast<std::uint32_t>(NodeTable::kMaxNodes);
  NodeTable table;
  table.note_replica(NodeId(1), 3);
  for (std::uint32_t i = 1; i <= kMost; ++i) {
    table.restore({.node = NodeId(2 * kMost - i), .removed = true, .order = i});
  }
  CHECK(!table.remove(NodeId(2), kGuestsVersion - 1));
  for (const std::uint32_t id : {2U, 3U, 3U}) {
    CHECK(table.remove(NodeId(id)));
  }
  CHECK(table.all().size() == kMost + 1);
  CHECK(table.removed(NodeId(2)));
  CHECK(!table.removed(NodeId(2 * kMost - 2)));
  CHECK(table.removed(NodeId(2 * kMost - 3)));
  CHECK(table.last_generation(NodeId(1)) == 3);
}

TEST_CASE("nodes that are replaced without a removal do not fill the table") {
  constexpr auto kMost = static_cast<std::uint32_t>(NodeTable::kMaxNodes);
  NodeTable table;
  for (std::uint32_t i = 1; i <= kMost; ++i) {
    table.restore({.node = NodeId(i), .generation = 3, .order = i});
  }
  for (std::uint32_t i = kMost + 1; i <= kMost + 5; ++i) {
    table.note_replica(NodeId(i), 1);
    table.note_placed({NodeId(1), NodeId(i)});
  }
  CHECK(table.all().size() == kMost + 2);
  CHECK(table.last_generation(NodeId(1)) == 3);
  CHECK(table.last_generation(NodeId(4)) == 0);
  CHECK(table.last_generation(NodeId(5)) == 3);
}

}  // namespace brigade::node::members_test
