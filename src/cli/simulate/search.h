// Finds the smallest size of a limit that refuses few enough requests.
//
// Sizes are whole numbers with at most three significant digits. If all requests cost the same, a
// larger limit never refuses more, and bisection finds the smallest size. With unequal costs a
// larger limit can admit a costly request and then refuse many cheap ones. So the search goes on
// below the result of the bisection, until kLookBelow sizes in a row have failed.
#pragma once

#include <cstdint>
#include <functional>
#include <optional>

namespace brigade::simulate {

constexpr int kLookBelow = 30;

struct Found {
  std::int64_t size = 0;   // it was tried, and passed
  bool is_proven = false;  // no smaller size passes
};

// Searches from 1 to `largest`. Returns nothing if no size that it tried has passed.
// Requires: 1 <= largest < 1e15.
std::optional<Found> smallest_size(std::int64_t largest, bool is_monotonic,
                                   const std::function<bool(std::int64_t)>& passes);

}  // namespace brigade::simulate
