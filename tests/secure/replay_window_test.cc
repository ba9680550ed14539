#include "secure/replay_window.h"

#include <algorithm>
#include <set>

#include <doctest/doctest.h>

#include "base/prng.h"

namespace brigade::replay_window_test {

using namespace brigade;
using secure::ReplayWindow;

TEST_CASE("each counter is taken once, late ones up to the window's size") {
  ReplayWindow window;
  CHECK(window.take(0));
  CHECK_FALSE(window.take(0));
  CHECK(window.take(5000));
  CHECK_FALSE(window.take(5000 - ReplayWindow::kSize));
  CHECK(window.take(5001 - ReplayWindow::kSize));
  CHECK_FALSE(window.take(5001 - ReplayWindow::kSize));
  CHECK(window.take(4999));
  CHECK_FALSE(window.take(UINT64_MAX));
  CHECK(window.take(UINT64_MAX - 1));
  CHECK_FALSE(window.take(5001));
}

TEST_CASE("any order: what was taken is never taken again, what is recent is always") {
  base::Prng rng(1);
  ReplayWindow window;
  std::set<std::uint64_t> taken;
  std::uint64_t highest = 0;
  for (int i = 0; i < 200'000; ++i) {
    const std::uint64_t counter =
        highest + rng.below(3) * rng.below(900) - rng.below(highest + 1) / 50;
    const bool fresh = window.take(counter);
    const bool recent = counter + ReplayWindow::kSize > highest;
    CHECK(fresh == (recent && !taken.contains(counter)));
    taken.insert(counter);
    highest = std::max(highest, counter);
  }
}

}  // namespace brigade::replay_window_test
