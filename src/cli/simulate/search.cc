#include "cli/simulate/search.h"

#include <cstddef>
#include <vector>

namespace brigade::simulate {
namespace {

// 1, 2, ... 999, 1000, 1010, ... 9990, 10000, 10100, ...
std::vector<std::int64_t> sizes_up_to(std::int64_t largest) {
  std::vector<std::int64_t> sizes;
  for (std::int64_t size = 1, step = 1; size <= largest; size += step) {
    sizes.push_back(size);
    step *= size == 1000 * step ? 10 : 1;
  }
  return sizes;
}

}  // namespace

std::optional<Found> smallest_size(std::int64_t largest, bool is_monotonic,
                                   const std::function<bool(std::int64_t)>& passes) {
  const std::vector<std::int64_t> sizes = sizes_up_to(largest);
  std::size_t best = sizes.size();  // the index of a size that passed, or the end
  for (std::size_t low = 0; low < best;) {
    const std::size_t middle = low + (best - low) / 2;
    if (passes(sizes[middle])) {
      best = middle;
    } else {
      low = middle + 1;
    }
  }
  // The bisection saw the size below `best` fail.
  std::size_t lowest_tried = best == 0 ? 0 : best - 1;
  while (!is_monotonic && lowest_tried > 0 && best - lowest_tried < kLookBelow) {
    if (passes(sizes[--lowest_tried])) {
      best = lowest_tried;
    }
  }
  if (best == sizes.size()) {
    return std::nullopt;
  }
  return Found{.size = sizes[best], .is_proven = is_monotonic || lowest_tried == 0};
}

}  // namespace brigade::simulate
