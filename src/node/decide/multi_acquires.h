// Several limits in one acquire, all or nothing (protocol 6.10).
//
// Spread limits are taken first, and none of them is held while the request is parked. Limits with
// an owner follow, each as a reservation. They are asked at once, so each owner node gets one
// message. If any refuses, the reservations are called off, and the limits that were not asked are
// queried to report the longest wait. Parts that advances cover are taken last, so that nothing has
// to go back to an advance. So are borrowed tokens that would not fit into this node's bucket.
// Otherwise a sole strict quota is asked last, and needs no reservation. Limits that have the same
// key and one owner are asked as a joint request instead (protocol 6.30). This is one try of a
// request that may wait: Waiters does the waiting.
//
// Threads: single-threaded (owner: node). Limits: kLimitsMax in one acquire.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <vector>

#include "node/decide/decision_client.h"
#include "node/decide/recent_refusals.h"

namespace brigade::node {

class MultiAcquires {
 public:
  static constexpr std::size_t kLimitsMax = kRequestLimitsMax;

  // All must outlive this.
  // `keeps_calls` says whether the cluster has kCallsVersion.
  MultiAcquires(LocalLimits& limits, DecisionClient& decisions, ReservationClient& reservations,
                SlotClient& slots, Outbox& outbox, std::function<bool()> keeps_calls);

  // Nothing: the answer comes later.
  std::optional<Decision> acquire(std::span<const AcquireRequest> requests, Ticket ticket,
                                  Instant now);
  // Also call it in the turn in which an admission is withdrawn (protocol 3.5).
  void abandon(Ticket ticket, Instant now);
  // The try waits for no refill any more.
  void end_wait(Ticket ticket);
  void run(Instant now);
  [[nodiscard]] TimePoint next_deadline(Instant now) const;
  // For checkers: what is kept here while other parts are asked for, by part; empty when nothing
  // is.
  [[nodiscard]] std::vector<ReservationId> keeping(Ticket ticket) const;

 private:
  struct Acquire {
    std::vector<std::string> texts;        // what the requests' views point into
    std::vector<AcquireRequest> requests;  // without ids
    std::vector<Queueing> queueing;        // what they point to
    std::vector<LedgerId> ledgers;         // whose buckets are charged, where it is done here
    std::vector<Decision> decisions;
    std::vector<std::size_t> local;
    std::vector<std::size_t> remote;    // with an owner, in the order of asking
    std::vector<std::size_t> advanced;  // moved out of `remote`: advances here cover them
    bool asking = false;                // remotes are being asked
    bool locals_due = false;            // meanwhile: the locals are not taken yet
    std::bitset<kLimitsMax> offered;    // by request: it was asked here, and counts as demand
    std::size_t next = 0;               // position in `remote` of the first that was not asked
    std::size_t one_by_one = 0;         // so many at the start of `remote` are asked one at a time
    std::optional<std::size_t> last;    // the strict quota that is asked when all others admit
    std::vector<Account> accounts;      // by request: where it was charged
    std::vector<Ticket> tickets;        // by request: of its message in flight, or 0
    std::size_t in_flight = 0;
    struct Part {
      std::size_t index = 0;
      SettlementRequest settle;
      bool ours = true;        // charged by this acquire, not by another one with the same id
      bool asked_once = true;  // no copy of its request is still in flight
      std::uint64_t call = 0;  // as in DecisionReply
      Tokens cost = {};
      bool is_reserved = true;
    };
    std::vector<Part> parts;                // charged at shards' leaders
    std::optional<std::size_t> refused_by;  // the first part that refused
    TimePoint answer_by = base::kNever;     // after that, silent owners are left out
    TimePoint begun;
    TimePoint borrows_from;           // when it came to the locals
    std::vector<TimePoint> taken_at;  // by request, if it may wait
    std::uint8_t retakes = 0;
    TimePoint taken;  // fast line: when tokens were last taken on this node
  };

  // The parts of quotas in an admission that may yet be withdrawn.
  struct Unclosed {
    std::vector<Acquire::Part> parts;
    TimePoint admitted;
  };

  // Why it is no request that can be decided; nullopt: it is one.
  std::optional<Decision> begin(std::span<const AcquireRequest> requests, Acquire& multi,
                                Instant now);
  std::optional<Decision> advance(Ticket ticket, Acquire& multi, Instant now);
  // Part `at`, with the costs of the earlier parts of the same spread limit.
  [[nodiscard]] static AcquireRequest with_earlier(const Acquire& multi, std::size_t at);
  // Takes nothing. The first spread limit that lacks tokens gets its refusal.
  std::optional<std::size_t> find_short(Acquire& multi, Instant now);
  [[nodiscard]] bool can_undo_locals(const Acquire& multi) const;
  // Takes all or none. Returns the part that refused.
  std::optional<std::size_t> take_locals(Acquire& multi, Instant now);
  bool take_local(Acquire& multi, std::size_t at, const AcquireRequest& request, Instant now);
  // Nullopt: it waits for the tokens of part `at`, or for replies to its looks.
  std::optional<Decision> wait_or_refuse(Ticket ticket, Acquire& multi, std::size_t at,
                                         Instant now);
  void give_back_locals(Acquire& multi);
  void give_back(Acquire& multi, Instant now);
  // A clock that was read after the take, and before its rights ended, proves it.
  static void prove(Acquire& multi, Instant now);
  void find_advanced(Acquire& multi, Instant now);
  // Takes all such parts. False: it takes none, and moves them back to `remote`.
  bool take_advanced(Acquire& multi, Instant now);
  // Decides which parts with an owner are asked one at a time, and moves them to the front.
  void plan_asking(Acquire& multi, Instant now) const;
  void plan_last(Acquire& multi) const;
  // Has all parts with an owner decided in one step, if they can be. Returns the part that this
  // node has refused as their owner.
  std::optional<std::size_t> ask_jointly(Ticket ticket, Acquire& multi, Instant now);
  // False: this node cannot decide joint_parts_ at once.
  bool take_jointly(Acquire& multi, std::optional<std::size_t>& refused, Instant now);
  static void keep(Acquire& multi, std::size_t at, SettlementRequest kept);
  static void offer(const Acquire& multi, ServedLimit& served, const AcquireRequest& request,
                    Instant now);
  // Asks for the next parts elsewhere; the decision when there is none left, or no way to ask.
  std::optional<Decision> ask_next(Ticket ticket, Acquire& multi, Instant now);
  // Gives back the parts that were taken too long ago, to ask for them again. False: none was.
  bool retake_stale(Acquire& multi, Instant now);
  // Returns false if the part is refused without a message.
  bool ask(Ticket ticket, Acquire& multi, std::size_t at, Instant now);
  void cancel_in_flight(Acquire& multi, Instant now);
  // Ends what is kept in a bucket here.
  void settle_here(Acquire& multi, std::size_t at, Tokens actual);
  // What was charged is now either a reservation of the client's or used.
  Decision admit(Ticket ticket, Acquire& multi, Instant now);
  void close(Acquire::Part& part, Instant now);
  // Moves the decisions of the parts into the result.
  [[nodiscard]] static Decision sum_up(Acquire& multi);
  // The part that no wait can help, if there is one. It gets its refusal.
  std::optional<std::size_t> find_hopeless(Acquire& multi);
  // Part `at` was not admitted, and nothing is held. Nullopt: replies about other parts are due.
  std::optional<Decision> refuse(Ticket ticket, Acquire& multi, std::size_t at, Instant now);
  void look_at(Ticket ticket, Acquire& multi, std::size_t at, Instant now);
  Decision sum_up_refusal(const Acquire& multi, Instant now);
  void on_part(const PendingDecision& pending, Decision decision, bool ours, Instant now);

  LocalLimits& limits_;
  DecisionClient& decisions_;
  ReservationClient& reservations_;
  SlotClient& slots_;
  HeldAdvances& advances_;
  Outbox& outbox_;
  std::function<bool()> keeps_calls_;
  RecentRefusals refusals_;
  std::vector<DecisionClient::JointPart> joint_parts_;  // of the present call
  std::map<Ticket, Unclosed> unclosed_;
  std::map<Ticket, Acquire> acquires_;  // under way
  std::uint64_t round_ = 0;             // counts the calls of run()
};

}  // namespace brigade::node
