#include "adapt/open_requests.h"

namespace brigade::adapt {

void OpenRequests::add(base::TimePoint now) {
  if (used_ == 0 || (used_ < kGroups && now - at(used_ - 1).first > width_)) {
    at(used_++) = {.first = now, .last = now};
  }
  Group& newest = at(used_ - 1);
  newest.last = now;
  ++newest.count;
  ++count_;
}

void OpenRequests::drop_oldest() {
  count_ -= at(0).count;
  oldest_ = (oldest_ + 1) % kGroups;
  --used_;
}

void OpenRequests::end_oldest() {
  if (count_ == 0) {
    return;
  }
  --count_;
  if (--at(0).count == 0) {
    drop_oldest();
  }
}

void OpenRequests::withdraw_newest() {
  if (count_ == 0) {
    return;
  }
  --count_;
  if (--at(used_ - 1).count == 0) {
    --used_;
  }
}

void OpenRequests::forget_older(base::Duration age, base::TimePoint now) {
  width_ = age / (kGroups / 2);
  while (used_ > 0 && now - at(0).last > age) {
    drop_oldest();
  }
}

}  // namespace brigade::adapt
