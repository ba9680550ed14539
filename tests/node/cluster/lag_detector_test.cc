#include "node/cluster/lag_detector.h"

#include <vector>

#include <doctest/doctest.h>

namespace brigade::node::lag_detector_test {

struct Watched {
  // How many samples it takes until the node is `slow` or not; 0: it never is.
  int samples_until(bool slow, LoadReport own, const std::vector<LoadReport>& others = {{}, {}}) {
    for (int samples = 1; samples <= 100; ++samples) {
      detector.observe(own, others, now += base::seconds(1));
      if (own.is_slow() == slow) {
        return samples;
      }
    }
    return 0;
  }
  LagDetector detector;
  base::TimePoint now;
};

TEST_CASE("a disk is slow only beside a majority of fast ones") {
  const LoadReport slow{.sync_ms = 100};
  Watched node;
  CHECK(node.samples_until(true, slow, {}) == 0);
  CHECK(node.samples_until(true, slow, {slow, {}}) == 0);
  CHECK(node.samples_until(true, {.sync_ms = 10}) == 0);
  CHECK(node.samples_until(true, slow) == 4);
  CHECK(node.samples_until(false, slow) == 0);
  CHECK(node.samples_until(false, slow, {slow, slow}) == 10);
}

TEST_CASE("long stalls count although good seconds lie between them") {
  Watched node;
  const std::vector<LoadReport> others(2);
  const auto is_slow_with = [&](double sync_ms, int every) {
    LoadReport own;
    for (int second = 0; second < 20 && !own.is_slow(); ++second) {
      own = {.sync_ms = second % every == 0 ? sync_ms : 1};
      node.detector.observe(own, others, node.now += base::seconds(1));
    }
    return own.is_slow();
  };
  CHECK(!is_slow_with(1000, 20));
  CHECK(!is_slow_with(40, 2));
  CHECK(is_slow_with(250, 3));
}

TEST_CASE("a node that pauses now and then is slow from its second pause on, unless all pause") {
  for (const bool all_pause : {false, true}) {
    Watched node;
    for (int second = 0; second < 100; ++second) {
      LoadReport own{.queue_ms = second % 13 == 0 ? 1500.0 : 1};
      const LoadReport other{.queue_ms = all_pause && second % 13 == 1 ? 1500.0 : 1};
      node.detector.observe(own, std::vector(2, other), node.now += base::seconds(1));
      REQUIRE(own.is_slow() == (!all_pause && second >= 13));
    }
  }
}

TEST_CASE("each move for a lagging loop, of any voter, doubles the wait for the next") {
  const LoadReport lagging{.queue_ms = 80};
  Watched node;
  CHECK(node.samples_until(true, lagging) == 4);
  CHECK(node.samples_until(false, {}) == 10);
  CHECK(node.samples_until(true, lagging, {{.slow_loop = true}, {}}) == 16);
  CHECK(node.samples_until(false, {}) == 10);
  node.now += base::seconds(3600);
  CHECK(node.samples_until(true, lagging) == 4);
}

}  // namespace brigade::node::lag_detector_test
