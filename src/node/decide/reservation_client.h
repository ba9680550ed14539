// Reservations that this node gave out, and what is settled or called off elsewhere: at shards'
// leaders, and at the nodes that gave out what a client settles here (protocol 6.11).
//
// Threads: single-threaded (owner: node). Limits: kReservations given out, the oldest becomes
// spent; kSettlementsMax settlements under way at leaders and kForwardedMax at nodes, refused
// beyond.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <string_view>
#include <utility>

#include "base/schedule.h"
#include "node/decide/local_limits.h"
#include "node/decide/shard_counts.h"
#include "node/features/adaptive/decide/price.h"
#include "node/features/quotas/decide/quota_requests.h"
#include "node/lease/key_borrower.h"
#include "node/types/completion.h"
#include "node/types/recent_answers.h"
#include "node/types/requester.h"
#include "node/types/wall_clock.h"

namespace brigade::node {

class ReservationClient {
 public:
  static constexpr std::size_t kReservations = ShareBucket::kReservations;
  static constexpr std::size_t kSettlementsMax = ShardCounts::kShared;
  static constexpr std::size_t kForwardedMax = 16'384;
  static constexpr std::size_t kForwardedToEach = 1024;  // are taken beyond that

  // All must outlive this.
  ReservationClient(const NodeContext& node, LocalLimits& limits, KeyBorrower& keys);

  // ---- reservations of clients ----

  // What an admission has of a client that may settle it, once.
  struct IssuedReservation {
    LedgerId bucket;                           // in a bucket of this node; no limit: it is not
    std::optional<SettlementRequest> request;  // at a shard's leader; or nothing was taken (shadow)
    Tokens reserved;
  };
  ReservationId give_out(IssuedReservation given, Instant now);
  // The same for one at a shard's leader, which keeps it if it can. `call`: as in DecisionReply.
  ReservationId give_out(IssuedReservation given, std::uint64_t call, std::uint64_t user,
                         Instant now);
  void wall_clock(const WallClock& clock) { wall_clock_ = clock; }
  // A random number that tells nothing about the next ones.
  std::uint64_t new_secret() { return node::new_secret(node_.rng); }
  // Of what was taken from a spread limit here.
  ReservationId reserve(const LedgerId& bucket, const Decision& decision, Tokens cost, Instant now);
  // Settles or renews at once, or lets a shard's leader or another node and answers `ticket` later.
  std::optional<SettleReply> settle(const SettleRequest& request, Ticket ticket, Instant now);
  // What was reserved is the price of this cost, and its client settles in costs (protocol P2).
  void set_cost(const ReservationId& id, std::string_view limit, Tokens cost);
  struct PricedCalls {
    std::function<void(std::string_view limit, const Completion&, Instant)> ended;
    std::function<double(std::string_view limit)> factor_of;  // for an injected bug
  };
  void on_priced(PricedCalls calls) { priced_calls_ = std::move(calls); }
  // A client of that node settles what this one gave out.
  void on(NodeId from, const ForwardedSettleRequest& request, Instant now);
  void on(NodeId from, const ForwardedSettleReply& reply, Instant now);
  // More was used than reserved, of a limit that charges it: `reply` is for `client` when it has.
  struct Overdraft {
    SettlementRequest request;
    Requester client;
    std::uint64_t number = 0;  // of the reservation
    SettleReply reply;
  };
  using Charge = std::function<void(const Overdraft&, Instant)>;
  void on_overdraft(Charge charge) { charge_ = std::move(charge); }
  void charged(const Overdraft& used, const SettleReply& reply, Instant now);
  // Ends one that no client was told of.
  void settle_here(const ReservationId& id, Tokens actual);

  // ---- at shards' leaders ----

  // What may have been charged for an acquire that came to nothing goes back, as soon as a leader
  // answers. `counted`: as admitted, by its limit.
  void call_off(SettlementRequest request, bool counted, Instant now);
  // The same with the request's own `actual`.
  Ticket settle_unasked(SettlementRequest request, bool counted, Instant now);
  [[nodiscard]] bool is_settling(Ticket ticket) const { return settlements_.contains(ticket); }
  [[nodiscard]] std::size_t settling() const { return settlements_.size(); }
  [[nodiscard]] std::size_t settling(ShardId shard) const { return at_leaders_.of(shard); }
  // It was used as it was charged, and nobody will settle it. Only a quota's close is repeated.
  // `asked_once`: no copy of the acquire is in flight, so the owner need not remember it.
  void close(SettlementRequest request, Tokens cost, bool asked_once, Instant now);
  void on(NodeId from, const SettlementReply& reply, Instant now);
  [[nodiscard]] bool full(ShardId shard) const { return at_leaders_.is_full(shard); }
  [[nodiscard]] bool idle() const { return settlements_.size() == forwarded_; }

  void run(Instant now);
  [[nodiscard]] TimePoint next_deadline() const { return std::min(due_.next(), closes_due_); }

 private:
  // Of a reservation of a limit whose rate adapts.
  struct Priced {
    std::string limit;
    PaidPrice paid;
    bool reported = false;  // its outcome is counted
  };
  struct Reserved {
    IssuedReservation given;
    ReservationId id;
    TimePoint since;     // slow line
    Requester settling;  // for whom it is being settled; ticket 0: it is not
    std::optional<Priced> priced = {};
    bool is_renewed = false;
    std::optional<Tokens> cost_so_far = {};
  };
  // What a shard's leader, or another node, must hear of; repeated until it is answered.
  struct Settlement {
    SettlementRequest request;
    ReservationId forwarded;   // node not 0: it is asked, not a leader
    Requester client;          // who waits for it; ticket 0: nobody
    std::uint64_t number = 0;  // of the reservation; 0: of an acquire that came to nothing
    Tokens reserved;           // of the reservation
    bool counted = true;       // its limit counted the cost as admitted
    TimePoint deadline;
    Duration pause{0};  // until it is asked again
    std::optional<Priced> priced = {};
    bucket::Outcome outcome = bucket::Outcome::kOk;  // of one that is forwarded
    TimePoint begun = {};                            // of a client's, which takes room
    bool expired = false;                            // a kept one is too old to be known
  };

  // It is as old as one may be, or there are too many. A renewed one is passed over.
  void spend_oldest();
  // Counts the outcome of a priced reservation, and returns the tokens that stay spent.
  Tokens price_use(Reserved& reserved, Tokens actual, bucket::Outcome outcome, Instant now);
  // Converts a refund to the client's costs.
  void unprice(const std::optional<Priced>& priced, SettleReply& reply);
  // Whether every member knows kRealCostVersion.
  [[nodiscard]] bool is_current();
  std::optional<SettleReply> settle_own(const ForwardedSettleRequest& asked,
                                        const Requester& client, Instant now);
  std::optional<SettleReply> forward(const ForwardedSettleRequest& asked, Ticket ticket,
                                     Instant now);
  std::optional<SettleReply> settle_kept(const ForwardedSettleRequest& asked, Ticket ticket,
                                         Instant now);
  void finish_kept(const Settlement& settlement, const Settled& settled, Instant now);
  Ticket begin(Settlement settlement, Instant now);
  void ask(Settlement& settlement, Instant now);
  void finish(const Settlement& settlement, const Settled& settled, Instant now);
  void end_forwarded(std::uint64_t node);
  void answer(const Requester& client, const SettleReply& reply, Instant now);

  NodeContext node_;
  LocalLimits& limits_;
  KeyBorrower& keys_;
  std::map<std::uint64_t, Reserved> reserved_;  // by the sequence of their ids
  std::uint64_t next_sequence_ = 1;
  std::map<Ticket, Settlement> settlements_;           // by our ticket
  std::map<std::uint64_t, std::size_t> forwarded_to_;  // by node
  std::size_t forwarded_ = 0;  // of them: clients' nonsense must not refuse acquires
  ShardCounts at_leaders_{node_.config.shards};  // the others
  base::Schedule<Ticket> due_;
  TimePoint closes_due_ = base::kNever;  // when deferred closes leave at the latest
  RecentAnswers<ForwardedSettleReply> told_to_others_;
  std::uint64_t renewed_up_to_ = 0;       // all of `reserved_` up to this sequence are renewed
  base::Schedule<std::uint64_t> lapses_;  // of the renewed ones
  bool is_current_ = false;
  // The `settler` of each kept call whose client was told to settle again.
  std::map<KeyHash, std::uint64_t> unanswered_;
  WallClock wall_clock_;
  Charge charge_;
  PricedCalls priced_calls_;
};

}  // namespace brigade::node
