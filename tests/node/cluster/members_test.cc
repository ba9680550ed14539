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

}  // namespace brigade::node::members_test
