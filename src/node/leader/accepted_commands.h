// The ProposeRequests that a leader has accepted in its term, so that it accepts none twice and
// none after a later one of the same process (protocol 4.13).
//
// Threads: single-threaded (owner: ShardLeader). Limits: one ticket for each process that has
// proposed lately; RecentAnswers::kMost outcomes.
#pragma once

#include <cstdint>
#include <set>

#include "node/leader/sender_table.h"
#include "node/types/messages.h"
#include "node/types/recent_answers.h"

namespace brigade::node {

class AcceptedCommands {
 public:
  // Whether its ticket is above all that were accepted from its sender.
  [[nodiscard]] bool is_new(const ProposeRequest& request) const {
    const Ticket* const highest = highest_.find(request.sender);
    return highest == nullptr || request.ticket > *highest;
  }
  [[nodiscard]] bool is_under_way(Ticket ticket) const { return under_way_.contains(ticket); }
  // Null: it has no outcome, or that is forgotten.
  [[nodiscard]] const ProposeReply* answer_to(Ticket ticket) const { return answers_.find(ticket); }

  void accept(const ProposeRequest& request) {
    if (request.term != 0 && is_new(request)) {
      highest_[request.sender] = request.ticket;
      under_way_.insert(request.ticket);
    }
  }
  void answered(const ProposeReply& reply, base::TimePoint now) {
    if (under_way_.erase(reply.ticket) != 0) {
      answers_.add(reply, now);
    }
  }
  // It ends without an outcome.
  void dropped(Ticket ticket) { under_way_.erase(ticket); }

  void forget_silent() { highest_.sweep(); }
  [[nodiscard]] std::size_t senders() const { return highest_.size(); }

 private:
  SenderTable<Ticket> highest_;
  std::set<Ticket> under_way_;
  RecentAnswers<ProposeReply> answers_{base::seconds(10)};
};

}  // namespace brigade::node
