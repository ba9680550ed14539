// What a node knows of the queue of a spread limit, which is at the leader of the limit's shard
// (protocol 15.5).
//
// Threads: single-threaded (owner: SharedLimit). Times are on the slow line.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>

#include "bucket/demand.h"
#include "node/types/queues.h"

namespace brigade::node {

class QueueGate {
 public:
  void on(const QueueNotice& notice, base::TimePoint now) {
    // After a recovery, the numbers may begin anew.
    if (notice.number > notice_.number || now > heard_at_ + base::seconds(2)) {
      notice_ = notice;
      heard_at_ = now;
      closed_until_ = now + notice.lasts;
    }
  }
  // What is refused here is shown as offered, but draws no share and no loan to this node.
  void count(Tokens cost, base::TimePoint now) {
    (held_back_ ? *held_back_ : held_back_.emplace(now)).offer(cost, now);
  }

  [[nodiscard]] bool is_closed(base::TimePoint now) const { return now < closed_until_; }
  // Classes with a smaller reserve pass.
  [[nodiscard]] bucket::Permille reserved() const { return notice_.reserved; }
  // The cost that still waits, if it has been served at this rate since the notice.
  [[nodiscard]] Tokens waiting(Rate rate, base::TimePoint now) const {
    return std::max(Tokens{}, notice_.cost - rate.over(now - heard_at_));
  }
  // The cost of the calls that clients hold behind those.
  [[nodiscard]] Tokens backlog() const { return notice_.held; }
  [[nodiscard]] Rate held_back(base::TimePoint now) const {
    return held_back_ ? held_back_->rate(now) : Rate{};
  }

 private:
  QueueNotice notice_;
  base::TimePoint heard_at_{};
  base::TimePoint closed_until_{};
  std::optional<bucket::DemandMeter> held_back_;
};

}  // namespace brigade::node
