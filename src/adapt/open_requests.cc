#include "adapt/open_requests.h"

#include <algorithm>
#include <span>

namespace brigade::adapt {

void OpenRequests::add(double now) {
  constexpr double kSameTime = 0.005;
  if (used_ == 0 || now - groups_[used_ - 1].first > kSameTime) {
    if (used_ == kGroups) {
      merge_nearest();
    }
    groups_[used_++] = {.first = now};
  }
  Group& newest = groups_[used_ - 1];
  newest.last = now;
  newest.ahead += ++count_;
  ++newest.size;
  ++newest.open;
}

void OpenRequests::merge_nearest() {
  const auto width = [&](std::size_t i) { return groups_[i + 1].last - groups_[i].first; };
  std::size_t best = 0;
  for (std::size_t i = 1; i + 1 < used_; ++i) {
    best = width(i) < width(best) ? i : best;
  }
  const std::span later = std::span(groups_).first(used_--).subspan(best + 1);
  Group& kept = groups_[best];
  kept.last = later.front().last;
  kept.ahead += later.front().ahead;
  kept.size += later.front().size;
  kept.open += later.front().open;
  std::shift_left(later.begin(), later.end(), 1);
}

double OpenRequests::end(double began) {
  constexpr double kInexact = 0.055;  // of the requests so near, the oldest is ended
  if (count_ == 0 || began < forgotten_before_) {
    return count_ + 1;
  }
  const auto distance = [&](const Group& group) {
    return std::max(group.first - began, began - group.last);
  };
  const Group* own = groups_.data();
  Group* open = nullptr;
  for (Group& group : std::span(groups_).first(used_)) {
    own = distance(group) < distance(*own) ? &group : own;
    if (group.open > 0 &&
        (open == nullptr || std::max(distance(group), kInexact) < distance(*open))) {
      open = &group;
    }
  }
  if (open != nullptr) {
    --open->open;
    --count_;
  }
  return own->ahead / own->size;
}

std::uint32_t OpenRequests::count_between(double from, double to) const {
  std::uint32_t count = 0;
  for (std::size_t i = 0; i < used_ && groups_[i].last < to - 0.02; ++i) {
    count += groups_[i].last > from ? groups_[i].open : 0;
  }
  return count;
}

void OpenRequests::forget_before(double time) {
  const std::span all = std::span(groups_).first(used_);
  std::ptrdiff_t old = 0;
  for (const Group& group : all) {
    if (group.last >= time) {
      break;
    }
    count_ -= group.open;
    --used_;
    ++old;
  }
  std::shift_left(all.begin(), all.end(), old);
  forgotten_before_ = std::max(forgotten_before_, used_ > 0 ? std::min(time, all[0].first) : time);
}

}  // namespace brigade::adapt
