// Replies that may leave only when the spend that they admit is logged (protocol 6.15).
//
// Threads: single-threaded (owner: QuotaOwner).
#pragma once

#include <algorithm>
#include <cstddef>
#include <optional>
#include <unordered_map>
#include <utility>
#include <vector>

#include "node/types/messages.h"

namespace brigade::node {

class WithheldReplies {
 public:
  struct Reply {
    NodeId to;
    DecisionReply reply;
    base::TimePoint since;
  };

  [[nodiscard]] std::size_t size() const { return waiting_.size(); }
  [[nodiscard]] bool holds(Ticket ticket) const { return waiting_.contains(ticket); }
  // The request's spend is not logged yet.
  void expect(Ticket ticket) { waiting_.try_emplace(ticket); }
  // Keeps the reply until the spends of all its parts are logged. One reply answers all copies of a
  // request.
  bool withhold(NodeId to, const DecisionReply& reply, base::TimePoint now) {
    auto found = waiting_.empty() ? waiting_.end() : waiting_.find(reply.ticket);
    for (const DecisionReply& other : reply.others) {
      found = found != waiting_.end() ? found : waiting_.find(other.ticket);
    }
    if (found != waiting_.end() && !found->second) {
      found->second = {.to = to, .reply = reply, .since = now};
    }
    return found != waiting_.end();
  }
  // The request's spend is logged. A slot's grant may not have been made yet.
  void release(Ticket ticket) {
    auto found = waiting_.extract(ticket);
    Reply* const one = found && found.mapped() ? &*found.mapped() : nullptr;
    if (one != nullptr && !withhold(one->to, one->reply, one->since)) {
      released_.push_back(std::move(*one));
    }
  }
  void release_all() {
    while (!waiting_.empty()) {
      release(waiting_.begin()->first);
    }
    std::ranges::sort(released_, {}, [](const Reply& one) { return one.reply.ticket; });
  }
  [[nodiscard]] std::vector<Reply> take_released() { return std::exchange(released_, {}); }

 private:
  std::unordered_map<Ticket, std::optional<Reply>> waiting_;
  std::vector<Reply> released_;
};

}  // namespace brigade::node
