// What this node answered others lately, where a request must have one effect. An answer may be
// late or lost: the node asks again, and is told the same.
//
// Threads: single-threaded (owner: whoever holds it). Limits: kMost answers, the oldest are
// forgotten.
#pragma once

#include <cstddef>
#include <deque>
#include <unordered_map>

#include "base/time.h"
#include "node/types/messages.h"

namespace brigade::node {

template <class Reply>
class RecentAnswers {
 public:
  static constexpr std::size_t kMost = 32'768;

  // `kept`: longer than nodes repeat an unanswered request, every 200 ms.
  explicit RecentAnswers(base::Duration kept) : kept_(kept) {}

  // Forgets what is too old, and makes room for one more.
  void expire(base::TimePoint now) {
    while (!order_.empty() && (order_.front().at + kept_ < now || order_.size() >= kMost)) {
      answers_.erase(order_.front().ticket);
      order_.pop_front();
    }
  }
  void add(const Reply& reply, base::TimePoint now) {
    expire(now);
    if (answers_.emplace(reply.ticket, reply).second) {
      order_.push_back({.at = now, .ticket = reply.ticket});
    }
  }
  // Null: this request was not answered so, or long ago.
  [[nodiscard]] const Reply* find(Ticket ticket) const {
    const auto found = answers_.find(ticket);
    return found == answers_.end() ? nullptr : &found->second;
  }

 private:
  struct Answered {
    base::TimePoint at;  // slow line
    Ticket ticket;
  };
  base::Duration kept_;
  std::unordered_map<Ticket, Reply> answers_;  // tickets begin at a random number in each process
  std::deque<Answered> order_;
};

}  // namespace brigade::node
