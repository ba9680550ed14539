// Several limits in one acquire, all or nothing (protocol 6.10): nothing local is held while it is
// parked; limits with an owner are asked last, one after the other, each as a reservation. What was
// charged is kept refundable meanwhile, and settled with nothing used on a refusal.
// A refusal then looks at the limits that were not asked, all at once, to tell the longest wait.
//
// Threads: single-threaded (owner: node). Limits: kLimitsMax in one acquire.
#pragma once

#include <cstddef>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "node/decide/decision_client.h"

namespace brigade::node {

class MultiAcquires {
 public:
  static constexpr std::size_t kLimitsMax = 32;

  // All must outlive this.
  MultiAcquires(LocalLimits& limits, DecisionClient& decisions, ReservationClient& reservations,
                Outbox& outbox);

  // Nothing: the answer comes later.
  std::optional<Decision> acquire(std::span<const AcquireRequest> requests, Ticket ticket,
                                  Instant now);
  void abandon(Ticket ticket, Instant now);
  void run(Instant now);
  [[nodiscard]] TimePoint next_deadline(Instant now) const;
  // For checkers: what is kept here while other parts are asked for, by part; empty when nothing
  // is.
  [[nodiscard]] std::vector<ReservationId> keeping(Ticket ticket) const;

 private:
  struct Acquire {
    std::vector<std::string> texts;        // what the requests' views point into
    std::vector<AcquireRequest> requests;  // without ids
    std::vector<LedgerId> ledgers;         // whose buckets are charged, where it is done here
    std::vector<Decision> decisions;
    std::vector<std::size_t> local;
    std::vector<std::size_t> remote;  // with an owner, in limit order
    bool asking = false;              // locals are taken, remotes being asked
    std::size_t offered = 0;          // so many of the locals were asked, and count as demand
    std::size_t next = 0;             // position in `remote` of the one asked now
    std::vector<Account> accounts;    // by request: where it was charged
    struct Part {
      SettlementRequest settle;
      bool ours = true;  // charged by this acquire, not by another one with the same id
    };
    std::map<std::size_t, Part> parts;      // by request: charged at shards' leaders
    std::optional<std::size_t> refused_by;  // the first part that refused
    std::size_t looks = 0;                  // at other parts after that, not answered yet
    TimePoint begun;
    TimePoint taken;  // fast line: when the locals were, at the latest
  };

  // Why it is no request that can be decided; nullopt: it is one.
  std::optional<Decision> begin(std::span<const AcquireRequest> requests, Acquire& multi,
                                Instant now);
  std::optional<Decision> advance(Ticket ticket, Acquire& multi, Instant now);
  bool take_locals(Acquire& multi, Instant now, std::size_t& short_at);
  void give_back(Acquire& multi, Instant now);
  // A clock that was read after the take, and before its rights ended, proves it.
  static void prove(Acquire& multi, Instant now);
  // Asks for the next part elsewhere; the decision when there is none left, or no way to ask.
  std::optional<Decision> ask_next(Ticket ticket, Acquire& multi, Instant now);
  // Ends what is kept in a bucket here.
  void settle_here(Acquire& multi, std::size_t at, Tokens actual);
  // What was charged is now either a reservation of the client's or used.
  Decision admit(Acquire& multi, Instant now);
  [[nodiscard]] static Decision sum_up(const Acquire& multi);
  // The part that no wait can help, if there is one. It gets its refusal.
  std::optional<std::size_t> find_hopeless(Acquire& multi);
  // Part `at` was not admitted, and nothing is held. Nullopt: owners are asked about other parts.
  std::optional<Decision> refuse(Ticket ticket, Acquire& multi, std::size_t at, Instant now);
  std::optional<Decision> look_at(Ticket ticket, const Acquire& multi, std::size_t at, Instant now);
  [[nodiscard]] static Decision sum_up_refusal(const Acquire& multi);
  void on_part(const PendingDecision& pending, Decision decision, bool ours, Instant now);

  LocalLimits& limits_;
  DecisionClient& decisions_;
  ReservationClient& reservations_;
  Outbox& outbox_;
  std::map<Ticket, Acquire> acquires_;  // under way
};

}  // namespace brigade::node
