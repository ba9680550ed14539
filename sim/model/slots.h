// How many slots of one key may be taken (docs/limits.md, "Requests in flight").
#pragma once

#include <algorithm>
#include <map>

#include "sim/model/request.h"

namespace brigade::sim::model {

constexpr double kSlotsEndLate = 0.5;  // seconds

class Slots {
 public:
  // The slot is surely open until `until.least`, and surely ended after `until.most`.
  void take(RequestId id, Range until) { open_[id] = until; }
  void may_end(RequestId id) {
    if (const auto found = open_.find(id); found != open_.end()) {
      found->second.least = 0;
    }
  }
  // It stays open for at least or at most so long, if it is open or may be.
  void extend(RequestId id, Range until) {
    if (const auto found = open_.find(id); found != open_.end()) {
      found->second = {std::max(found->second.least, until.least),
                       std::max(found->second.most, until.most)};
    }
  }
  [[nodiscard]] bool is_surely_open(RequestId id, double now) const {
    return open_.contains(id) && now < open_.at(id).least;
  }
  void end(RequestId id) { open_.erase(id); }
  void may_all_end() {
    for (auto& [id, until] : open_) {
      until.least = 0;
    }
  }
  // Those that may have been open at `from` may last longer by the time until `to`.
  void may_pause(double from, double to) {
    for (auto& [id, until] : open_) {
      until.most += until.most > from ? to - from : 0;
    }
  }
  // Any number may count as taken until then.
  void block(double until) { blocked_until_ = std::max(blocked_until_, until); }

  [[nodiscard]] Range in_flight(double now) const {
    Range count{0, now < blocked_until_ ? kEndless : 0};
    for (const auto& [id, until] : open_) {
      count.add(now < until.least ? 1 : 0, now < until.most ? 1 : 0);
    }
    return count;
  }

 private:
  std::map<RequestId, Range> open_;
  double blocked_until_ = 0;
};

}  // namespace brigade::sim::model
