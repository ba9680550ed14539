// Lets admin commands ask what a request would be told. Such a peek takes the path of a client's,
// so it finds the bucket's owner in the same way, and takes nothing.
//
// Threads: single-threaded (owner: AdminOperations).
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <utility>
#include <vector>

#include "node/cluster/outbox.h"

namespace brigade::node {

class Peeks {
 public:
  using Acquire = std::function<std::optional<Decision>(const AcquireRequest&, Ticket, Instant)>;

  // `outbox` must outlive this.
  Peeks(Outbox& outbox, Acquire acquire) : outbox_(outbox), acquire_(std::move(acquire)) {}

  // Every peek gets an answer. The caller must take() it.
  Ticket start(AcquireRequest request, Instant now) {
    request.peek = true;
    const Ticket ticket = outbox_.new_ticket();
    answers_[ticket] = acquire_(request, ticket, now);
    return ticket;
  }
  // Nullopt: the answer has not come yet.
  std::optional<Decision> take(Ticket ticket) {
    const auto found = answers_.find(ticket);
    return found->second ? std::move(answers_.extract(found).mapped()) : std::nullopt;
  }
  // Moves the answers to peeks out of those for clients.
  void collect(std::vector<Answer>& answers) {
    if (answers_.empty()) {
      return;
    }
    std::erase_if(answers, [&](const Answer& answer) {
      const auto found = answers_.find(answer.ticket);
      if (found != answers_.end()) {
        found->second = answer.decision;
      }
      return found != answers_.end();
    });
  }

 private:
  Outbox& outbox_;
  Acquire acquire_;
  std::map<Ticket, std::optional<Decision>> answers_;
};

}  // namespace brigade::node
