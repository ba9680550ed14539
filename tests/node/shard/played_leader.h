// A leader, and the messages with which tests play another node.
#pragma once

#include <cstdint>
#include <vector>

#include <doctest/doctest.h>

#include "node/types/key_space.h"
#include "tests/node/decide/requester.h"

namespace brigade::node::played {

constexpr const char* kLimit = "users";

// Ten tokens a key, which refill in a second.
inline bucket::LimitSpec quick_limit(bool strict = false) {
  bucket::LimitSpec spec = strict ? strict_limit(kLimit, 10) : owned_limit(kLimit, 10);
  spec.per_key = true;
  spec.rate = Rate::per_second(10);
  return spec;
}

class Leader : public Alone {
 public:
  explicit Leader(const bucket::LimitSpec& spec, std::size_t memory_max = 0)
      : Alone(Bug::kNone, 1, 0, memory_max) {
    declare({spec});
  }

  const Replica& replica() { return *node().replicas().at(ShardId(0)); }
  std::uint64_t term() { return replica().core().term().value(); }
  Tokens burst() { return replica().store().limit(kLimit)->spec.burst; }
  Tokens level() {
    AcquireRequest look = of_key(kLimit, "x", 1);
    look.peek = true;
    return acquire(look).remaining;
  }
  ProposeRequest new_burst(Ticket ticket, std::int64_t burst, std::uint64_t sender = 77) {
    return {.ticket = ticket,
            .command = Configure{.limits = {keyed_limit(kLimit, burst)}},
            .sender = sender,
            .term = term()};
  }
  DecisionRequest request(Ticket ticket, std::int64_t cost) {
    const bucket::LimitSpec& spec = replica().store().limit(kLimit)->spec;
    DecisionRequest request{.ticket = ticket};
    request.ledger = {.limit = kLimit, .key = KeySpace(kLimit).hash("x")};
    request.cost = Tokens::whole(cost);
    request.id = nodes_id({.high = ticket, .low = 2});
    request.reserve = request.slot.wanted = spec.has_slots();
    request.attempt = {.sender = 77, .number = ticket};
    request.strict = spec.mode == bucket::Mode::kStrict;
    request.round = {.number = ticket, .term = term()};
    return request;
  }

  void receive(const PeerMessage& message) { node().received(NodeId(7), message, now()); }
  template <class Reply>
  std::vector<Reply> replies() {
    run(50);
    std::vector<Reply> all;
    for (const Send& send : take_sent()) {
      if (const auto* reply = std::get_if<Reply>(&send.message)) {
        all.push_back(*reply);
      }
    }
    return all;
  }
  template <class Reply>
  Reply answer_to(const PeerMessage& message) {
    receive(message);
    const std::vector<Reply> all = replies<Reply>();
    REQUIRE(all.size() == 1);
    return all.front();
  }
  ProposeReply ask(const ProposeRequest& request) { return answer_to<ProposeReply>(request); }
  DecisionReply ask(const DecisionRequest& request) {
    return answer_to<DecisionReplies>(DecisionRequests{.all = {request}}).all.at(0);
  }
};

}  // namespace brigade::node::played
