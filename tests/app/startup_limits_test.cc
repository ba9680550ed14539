#include "app/startup_limits.h"

#include <doctest/doctest.h>

#include "api/config/limits_file.h"

namespace brigade::app::startup_limits_test {

// A cluster whose limit has another rate than the node's file.
struct Cluster final : api::AdminService {
  bool was_changed = false;
  std::string limits = "limits: [{name: a, rate: 9/s}]";

  void admin(node::AdminRequest request, const std::string& /*who*/,
             std::function<void(node::AdminReply&&)> answer) override {
    if (std::holds_alternative<node::PutLimits>(request)) {
      was_changed = true;
      answer(node::Done());
      return;
    }
    node::StatusView status;
    status.limits.emplace_back().spec = api::read_limits(limits, "")->at(0);
    answer(std::move(status));
  }
};

TEST_CASE("a start undoes no command if the remembered file cannot be read") {
  const auto changes_after = [](const std::string& earlier_file) {
    Cluster cluster;
    const auto limits = api::read_limits("limits: [{name: a, rate: 5/s}]", "");
    StartupLimits(cluster, *limits, earlier_file, [] {}).follow();
    return cluster.was_changed;
  };
  CHECK(changes_after("limits: [{name: a, rate: 1/s}]"));
  CHECK_FALSE(changes_after("limits: [{name: a, rate: 5/s}]"));
  CHECK_FALSE(changes_after("limits: ["));
}

TEST_CASE("a start with an unchanged file leaves a shared quota as it is") {
  const std::string file = "limits: [{name: a, window: day, burst: 5}]";
  Cluster cluster;
  cluster.limits = "limits: [{name: a, window: day, burst: 5, mode: shared}]";
  StartupLimits(cluster, *api::read_limits(file, ""), file, [] {}).follow();
  CHECK_FALSE(cluster.was_changed);
}

}  // namespace brigade::app::startup_limits_test
