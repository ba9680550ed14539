// Waiting: a request may wait for tokens or a slot instead of being refused (protocol 15). This
// class has a leader's queues, one for each bucket.
//
// The problem: if refused requests simply asked again, small or lucky ones would take the tokens
// that a large one waits for. They wait at many nodes, so the shard's leader keeps their order. A
// request stays at its node, and has a *place* here. When the tokens are there, the queue gives it
// a *turn*, and its node tries it again like any other. Until then, screen() keeps later requests
// from those tokens: they are only looked at, take nothing, and are refused with the wait behind
// the others.
//
// For example, a bucket with 10/s is empty, and A waits for 5 tokens. After 0.2 s, B asks for 1.
// The bucket has 2, but those are for A. So A gets its turn at 0.5 s, and B at 0.6 s. If B may wait
// only 0.3 s, it is refused at once.
//
// A place is in one of these states (TurnQueue::State), until its request is admitted or leaves:
//   kWaiting    It is in line: by class, then by its tenant's slots, then by arrival.
//   kHasTurn    Its node is told to try. Its cost is kept from later requests.
//   kElsewhere  It waits for another limit, and holds up only requests for the same buckets.
//
// Invariant: a queue takes no token and no slot, and between its tries a request holds none. So a
// queue cannot make a limit admit too much, and losing one loses only the order. No place is
// logged: the nodes send theirs again to a new leader.
//
// Other files: turn_queue.h is one queue's order, and token_supply.h computes waits. At the
// request's node, ../decide/waiters.h keeps it and queue_client.h sends its places. A spread
// limit's tokens are not at the leader, so the nodes keep newcomers out themselves
// (../lease/queue_gate.h).
//
// The core: in leader/owner_path.cc, OwnerPath::screen calls screen(), which notes its finding in
// the request's Screening, and OwnerPath::conclude calls review(), which makes that the refusal.
// ShardLeader::run (leader/shard_leader.cc) calls run() to give turns. Waiters is a stage of
// decide/request_path.cc.
//
// Threads: single-threaded (owner: ShardLeader). Limits: each node bounds its own waiting requests;
// kTurnsMax turns of one queue at a time; kHandedMax queues in a Handover.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <unordered_map>
#include <vector>

#include "base/schedule.h"
#include "node/features/adaptive/leader/reported_limits.h"
#include "node/features/waiting/leader/held_lines.h"
#include "node/features/waiting/leader/movers.h"
#include "node/features/waiting/leader/token_supply.h"
#include "node/features/waiting/leader/turn_pace.h"
#include "node/features/waiting/leader/turn_queue.h"

namespace brigade::node {

class QueueServer {
 public:
  static constexpr std::size_t kTurnsMax = 1024;
  static constexpr std::size_t kHandedMax = 8192;

  // All must outlive this.
  struct Parts {
    OwnedBuckets& buckets;
    SlotOwner& slots;
    const BanGate& bans;
    const SessionServer& sessions;
    const ReportedLimits& reported;
  };
  QueueServer(const LeaderContext& context, const Parts& parts, const Handover* handover,
              Instant now);
  QueueServer(const QueueServer&) = delete;
  QueueServer& operator=(const QueueServer&) = delete;
  // Tells the nodes to look for the next leader.
  void stop(NodeId successor);

  // ---- decisions ----

  // Whether the bucket's requests must pass screen(). Its tokens are then not lent.
  [[nodiscard]] bool has(const KeyHash& key) const {
    return !queues_.empty() && queues_.contains(key);
  }
  // A request of this node is on its way to the queue, so later ones must follow it there.
  void expect(const LedgerId& ledger) { queue_of(ledger, {}); }
  // Notes whether others come first, and gives the request a place if it may wait. Returns false if
  // it must be held until the queue is complete.
  bool screen(OwnerRequest& request, Instant now) {
    const bool concerned =
        request.asked.queue || request.screening.held_back || has(request.asked.ledger.key) ||
        (request.found.policy != nullptr && request.found.policy->spec.blocked());
    return !concerned || screen_closely(request, now);
  }
  // Call with the reply to every screened request.
  void review(const OwnerRequest& request, DecisionReply& reply) {
    if (request.asked.queue || request.screening.held_back) [[unlikely]] {
      review_closely(request, reply);
    }
  }
  // Adds to the refusal of a blocked key when its block ends, if it does.
  void tell_block(std::string_view limit, KeyHash key, bool is_charge, DecisionReply& reply,
                  Instant now) const;

  // ---- messages and turns ----

  void on(NodeId from, const QueueUpdate& update, Instant now);
  // Call when renewals have been answered. A node that starts, or ends its drain, can borrow before
  // it has a session, so it must know at once for which spread limits requests wait.
  void follow_renewals(Instant now);
  // The bucket may have got tokens or slots.
  void wake(const KeyHash& key);
  // Wakes the queues that the command may have brought some.
  void applied(const Command& command);
  void follow_clock(const WallClock& clock) { supply_.follow_clock(clock); }
  // Gives out turns. Returns whether a queue has become complete.
  bool run(Instant now);
  void send_news();
  [[nodiscard]] TimePoint next_deadline() const;
  void hand_over(Handover& handover) const;

  // Adds the requests that wait for limits with slots.
  void add_waiting(std::map<std::string, SlotsStatus>& by_limit) const;

 private:
  using Entry = TurnQueue::Entry;
  struct Queue {
    LedgerId ledger;
    std::string key_text;
    TurnQueue line = {};
    TurnPace pace = {};
    Movers movers = {};
    // After a Handover: so many places are still to come, until then.
    std::uint32_t missing = 0;
    TimePoint gathers_until = {};
    std::vector<QueueArrival> newcomers = {};  // came meanwhile, and may be hopeless behind those
    TimePoint repeat_at = {};                  // of the turns that are unused
    Duration farthest{0};                      // the longest round trip of a node in it
    // What the nodes were told last, if it is spread and they keep newcomers out.
    std::optional<bucket::Permille> noticed = {};
    TimePoint notice_at = {};
  };
  struct Sender {
    NodeId node;
    TimePoint ends;  // unless it is heard again
    std::uint64_t number = 0;
    QueueNews news;
  };

  Queue& queue_of(const LedgerId& ledger, std::string_view key_text);
  Sender& sender_of(NodeId node, std::uint64_t process, Instant now);
  bool screen_closely(OwnerRequest& request, Instant now);
  void screen_blocked(OwnerRequest& request, Instant now);
  void review_closely(const OwnerRequest& request, DecisionReply& reply);
  // Whether a copy of the request, or another with its id, has been admitted.
  [[nodiscard]] bool is_repeat(const DecisionRequest& request) const;
  // What the request lacks if those ahead of it are served first.
  [[nodiscard]] HeldBack shortage(const Queue& queue, const Entry& entry,
                                  const bucket::LimitSpec& policy, Instant now);
  [[nodiscard]] TurnQueue::Sum all_before(const Queue& queue, const Entry& entry,
                                          const bucket::LimitSpec& policy) const;
  // As TokenSupply::wait_for(), if others take `ahead` first.
  [[nodiscard]] std::optional<Duration> refill_for(const Queue& queue, const Entry& entry,
                                                   Tokens ahead, const bucket::LimitSpec& policy,
                                                   Instant now);
  // The wait behind requests whose turns are paced. Zero: there are none.
  [[nodiscard]] Duration pace_behind(const Queue& queue, const Entry& entry,
                                     const TurnQueue::Sum& ahead,
                                     const bucket::LimitSpec& policy) const;
  // The cost of the held calls that keep the queue filled against this class.
  [[nodiscard]] Tokens backlog(const Queue& queue, bucket::Permille reserved, Instant now) const;
  // When a request that gets no place should come back: after the held calls too.
  [[nodiscard]] Duration retry_after(const Queue& queue, const Entry& entry, const HeldBack& lack,
                                     const bucket::LimitSpec& policy, Instant now);
  [[nodiscard]] bool is_hopeless(const Queue& queue, const Entry& entry,
                                 const bucket::LimitSpec& policy, Instant now);
  // Until the bucket has enough for a stalled request and all before it.
  [[nodiscard]] Duration stalled_for(const Queue& queue, const Entry& entry,
                                     const ConfigRecord& policy, Instant now);
  // Whether a newcomer has room and hope. Otherwise its node is told.
  bool lets_in(const Queue& queue, const Entry& entry, Instant now);
  void end_gathering(Queue& queue, Instant now);
  [[nodiscard]] bool is_full(const Queue& queue, const bucket::LimitSpec& policy) const;
  void take_place(const QueuePlace& place, Duration farthest, Instant now);
  void await_mover(const QueuePlace& place, Instant now);
  void drop_silent(Instant now);
  void tell(const Queue& queue, QueueArrival arrival, QueueNews::Word word);
  void send_away(Queue& queue, QueueArrival arrival);
  void broadcast(const Queue& queue, const QueueNotice& notice);

  // These return when the queue must be looked at again.
  TimePoint serve(Queue& queue, Instant now);
  TimePoint give_turns(Queue& queue, const ConfigRecord* policy, Instant now);
  TimePoint give_stalled_turns(Queue& queue, const ConfigRecord* policy, Instant now);
  TimePoint send_notices(Queue& queue, bool is_spread, Instant now);
  [[nodiscard]] const SlotPool* pool_of(const Queue& queue, const ConfigRecord* policy,
                                        Instant now);
  [[nodiscard]] const ConfigRecord* policy_of(const Queue& queue) const;

  const LeaderContext& context_;
  OwnedBuckets& buckets_;
  SlotOwner& slots_;
  const ReportedLimits& reported_;
  TokenSupply supply_;
  std::unordered_map<KeyHash, Queue, base::KeyHashed> queues_;
  base::Schedule<KeyHash, base::KeyHashed> due_;
  std::map<std::uint64_t, Sender> senders_;  // by process
  std::map<KeyHash, QueueNotice> notices_;   // those that stand
  std::map<NodeId, TimePoint> listeners_;    // get notices until then, also without a session
  HeldLines held_;
  std::uint64_t numbered_;  // eras and notices; the term is in the high half
  bool completed_ = false;
};

}  // namespace brigade::node
