#include "node/features/waiting/decide/moved_waiters.h"

#include <algorithm>
#include <cstdlib>

namespace brigade::node {
namespace {

constexpr int kDatesSearched = 32;    // dates on each side of a request's arrival
constexpr std::int64_t kBeside = 16;  // microseconds, with room for later ones between

}  // namespace

void MovedWaiters::add(const WaitersMoved& moved, base::TimePoint now) {
  std::erase_if(dates_, [&](const auto& one) { return one.second.until <= now; });
  until_ = now + kKept;
  for (const WaitersMoved::One& one : moved.all) {
    dates_[{one.group, one.arrival}] = {.told = one, .until = until_};
  }
}

std::optional<WaitersMoved::One> MovedWaiters::take(std::uint64_t group, std::int64_t arrival,
                                                    std::int64_t within) {
  const auto lowest = dates_.lower_bound({group, arrival - within});
  const auto end = dates_.upper_bound({group, arrival + within});
  auto one = dates_.lower_bound({group, arrival});
  for (int back = 0; back < kDatesSearched && one != lowest; ++back) {
    --one;
  }
  // Only the dates between those of the requests before and after it keep the group's order.
  const Kept* before = nullptr;
  const Kept* after = nullptr;
  Kept* nearest = nullptr;
  const auto distance = [&](const Kept& kept) { return std::abs(kept.told.arrival - arrival); };
  for (int seen = 0; seen < 2 * kDatesSearched && one != end && after == nullptr; ++seen, ++one) {
    Kept& kept = one->second;
    if (!kept.taken_by) {
      nearest = nearest == nullptr || distance(kept) < distance(*nearest) ? &kept : nearest;
    } else if (*kept.taken_by <= arrival) {
      before = &kept;
      nearest = nullptr;
    } else {
      after = &kept;
    }
  }
  if (nearest != nullptr) {
    nearest->taken_by = arrival;
    return nearest->told;
  }
  if (before == nullptr && after == nullptr) {
    return std::nullopt;
  }
  // Its neighbour has taken its dates, so it goes right beside that one.
  Kept beside = before != nullptr ? *before : *after;
  std::int64_t step = before != nullptr ? kBeside : -kBeside;
  if (before != nullptr && after != nullptr) {
    step = std::min(kBeside, (after->told.arrival - before->told.arrival) / 2);
  }
  beside.told.arrival += step;
  beside.told.shared_arrival += beside.told.shared_arrival != 0 ? step : 0;
  beside.taken_by = arrival;
  dates_.try_emplace({group, beside.told.arrival}, beside);
  return beside.told;
}

}  // namespace brigade::node
