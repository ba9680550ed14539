// What this node answered others lately, where a request must have one effect. An answer may be
// late or lost: the node asks again, and is told the same.
//
// A node's tickets ascend, so nearly every request is newer than all that were answered to its
// node. Its answer is appended to that node's sorted queue, without a search or an allocation of
// its own.
//
// Threads: single-threaded (owner: whoever holds it). Limits: kMost answers, the oldest are
// forgotten.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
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

  // Forgets what is too old, and makes room for one more. Calls `forgets(reply)` for each.
  template <class Forgets>
  void expire(base::TimePoint now, const Forgets& forgets) {
    while (!order_.empty() && (order_.front().at + kept_ < now || order_.size() >= kMost)) {
      forgets(*find(order_.front().ticket));
      forget(order_.front().ticket);
      order_.pop_front();
    }
  }
  void add(const Reply& reply, base::TimePoint now) {
    expire(now, [](const Reply&) {});
    if (find(reply.ticket) != nullptr) {
      return;
    }
    std::deque<Reply>& queue = in_order_[sender_of(reply.ticket)];
    if (queue.empty() || queue.back().ticket < reply.ticket) {
      queue.push_back(reply);
    } else {
      out_of_order_.emplace(reply.ticket, reply);
    }
    order_.push_back({.at = now, .ticket = reply.ticket});
  }
  // Null: this request was not answered so, or long ago.
  [[nodiscard]] const Reply* find(Ticket ticket) const {
    const auto queue = in_order_.find(sender_of(ticket));
    if (queue != in_order_.end() && ticket <= queue->second.back().ticket) {
      if (queue->second.front().ticket == ticket) {
        return &queue->second.front();  // spares expire() the search
      }
      const auto found =
          std::partition_point(queue->second.begin(), queue->second.end(),
                               [&](const Reply& one) { return one.ticket < ticket; });
      if (found->ticket == ticket) {
        return &*found;
      }
    }
    const auto found = out_of_order_.find(ticket);
    return found == out_of_order_.end() ? nullptr : &found->second;
  }
  [[nodiscard]] std::size_t size() const { return order_.size(); }
  // Calls `visit(reply, at)` for each answer, the oldest first.
  template <class Visit>
  void for_each(const Visit& visit) const {
    for (const Answered& one : order_) {
      visit(*find(one.ticket), one.at);
    }
  }

 private:
  struct Answered {
    base::TimePoint at;  // slow line
    Ticket ticket;
  };

  // Tickets begin at a random number in each process, so their upper half tells senders apart.
  static std::uint64_t sender_of(Ticket ticket) { return ticket >> 32U; }
  // Requires: it is the oldest answer.
  void forget(Ticket ticket) {
    const auto queue = in_order_.find(sender_of(ticket));
    if (queue == in_order_.end() || queue->second.front().ticket != ticket) {
      out_of_order_.erase(ticket);
      return;
    }
    queue->second.pop_front();
    if (queue->second.empty()) {
      in_order_.erase(queue);
    }
  }

  base::Duration kept_;
  std::unordered_map<std::uint64_t, std::deque<Reply>> in_order_;  // by sender; none is empty
  std::unordered_map<Ticket, Reply> out_of_order_;
  std::deque<Answered> order_;
};

}  // namespace brigade::node
