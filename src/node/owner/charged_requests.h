// The forwarded requests that a shard's leaders have charged (protocol 6.1). The newest are kept
// with their answers. Of the others, only each sender's highest attempt number is kept.
//
// Threads: single-threaded (owner: OwnedBuckets). Limits: RecentAnswers::kMost answers, kHandedMax
// of them in a Handover; one number for each process that was charged within kForgottenFor.
#pragma once

#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>

#include "base/time.h"
#include "node/store/request_ids.h"
#include "node/types/commands.h"
#include "node/types/recent_answers.h"

namespace brigade::node {

class ChargedRequests {
 public:
  // A Handover lists the newest answers, and none that is older than kHandedFor.
  static constexpr std::size_t kHandedMax = 8192;
  static constexpr base::Duration kHandedFor = base::seconds(10);
  // Longer than any request waits.
  static constexpr base::Duration kForgottenFor = std::chrono::hours(2);

  void add(const ChargedRequest& charge, base::TimePoint now);
  void expire(base::TimePoint now);
  // Null: it was not charged, or is forgotten.
  [[nodiscard]] const ChargedRequest* find(Ticket ticket) const { return recent_.find(ticket); }
  // Whether a copy of this attempt may have been charged although find() does not know it.
  [[nodiscard]] bool may_have_forgotten(const Attempt& attempt) const;

  void hand_over(Handover& handover, base::TimePoint now) const;
  void inherit(const Handover& handover, base::TimePoint now);

 private:
  struct Highest {
    std::uint64_t number = 0;
    base::TimePoint at;  // when its sender's latest charge was forgotten
  };
  using BySender = std::map<std::uint64_t, Highest>;

  static void forget(const Attempt& attempt, base::TimePoint now, BySender& forgotten);
  void make_room(base::TimePoint now);

  // A pause or a stalled connection can delay a copy for minutes.
  RecentAnswers<ChargedRequest> recent_{RequestIds::kWindow};
  BySender forgotten_;
};

}  // namespace brigade::node
