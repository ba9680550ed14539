// One spread limit at this node: the acquire path, requests that wait, demand, and the token leases
// that it gives to peers and holds of them.
//
// acquire() is the product: no allocation, no message, no lock when the bucket holds enough.
// Threads: single-threaded (owner: node). Limits: kParkedMost parked requests, or
// queue.max_waiting if that is more.
// Source: protocol 5 and 6.
#pragma once

#include <cstdint>
#include <optional>
#include <set>
#include <vector>

#include "base/prng.h"
#include "bucket/waiting_queue.h"
#include "node/features/waiting/lease/queue_gate.h"
#include "node/lease/level_estimate.h"
#include "node/lease/limit_demand.h"
#include "node/lease/loan_claims.h"
#include "node/lease/owed_excess.h"
#include "node/lease/own_part.h"
#include "node/lease/peer_table.h"
#include "node/lease/share_bucket.h"
#include "node/lease/token_borrower.h"
#include "node/types/injected_bugs.h"
#include "node/types/rules.h"

namespace brigade::node {

class SharedLimit {
 public:
  static constexpr std::size_t kParkedMost = 16'384;

  // `self`: this node.
  SharedLimit(const ConfigRecord& config, NodeId self, const Rules& rules, base::Prng rng,
              Instant now);

  // What acquire() made of a request.
  enum class Status : std::uint8_t { kDecided, kShort };
  // Decides at once what can be decided at once. kShort: `out` is the refusal to give if the
  // request cannot wait. Takes nothing then. `again`: it was tried before, and is no new demand.
  Status acquire(const AcquireRequest& request, Instant now, Decision& out, bool again = false);
  // Parks a short request for tokens that peers may have or, at its turn, that are still to be
  // minted. False when waiting is pointless or the queue is full; `out` then is its refusal.
  bool park(const AcquireRequest& request, Ticket ticket, const PeerTable& peers, Instant now,
            Decision& out);
  // True: acquire() would not admit it now.
  [[nodiscard]] bool is_short(const AcquireRequest& request, Instant now);
  // False: it may be paid from leases, and this node's bucket has no room for so much.
  [[nodiscard]] bool can_undo(const AcquireRequest& request) const;
  // Gives back what an admitted request took, into the same account (all-or-nothing acquires).
  void undo(const Decision& decision, Account account, Tokens cost);
  // Returns how much of a cost above an estimate is taken, now or in a moment.
  Tokens take_excess(Tokens excess, Instant now) { return excess_.add(*this, excess, now); }
  bool cancel(Ticket ticket);
  // An acquire of several limits lacks this much here: worth borrowing for until then. All
  // that wait say so once in each `round`, so that they add up.
  void wish(const AcquireRequest& request, TimePoint until, std::uint64_t round = 0);
  // The least that a short request must wait, as far as this node can tell.
  [[nodiscard]] base::Duration least_wait(const AcquireRequest& request, Instant now) const;
  // Requests that wait anywhere in the cluster come before this one.
  [[nodiscard]] bool holds_back(const AcquireRequest& request, Instant now) const {
    return gate_.is_closed(now.slow) && is_behind_queue(request) && !fits_own_part(request, now);
  }
  [[nodiscard]] bool may_borrow() const { return config_.spec.lend.enabled && !no_borrow_; }
  // A peer lends only during its session (L5), so its word of a share holds no longer than that.
  [[nodiscard]] bool has_lender(const PeerTable& peers, Instant now) const {
    return may_borrow() && borrower_.knows_lender(peers, rules_.tau, now.slow);
  }
  // True while peers may lend what is short.
  [[nodiscard]] bool hopeful(const AcquireRequest& request, const PeerTable& peers,
                             Instant now) const;

  // How long a request that is short may wait for a loan.
  [[nodiscard]] base::Duration loan_wait(const AcquireRequest& request,
                                         const PeerTable& peers) const;

  // Whenever it gets something to do in a turn, its number goes onto this list: now, and when it
  // is asked for after it fell asleep.
  void report_to(std::vector<std::size_t>& awake, std::size_t number);
  // False: nothing will be due and nothing worth a report until it is asked for.
  bool stays_awake(Instant now);
  // The end of a turn: serves and expires the parked, borrows if that helps, gives back what is not
  // needed. `leader`: of the limit's shard; zero: unknown.
  void turn(PeerTable& peers, NodeId leader, Instant now, Actions& out);
  [[nodiscard]] TimePoint next_deadline() const;

  // The parked are refused when the classes or the queue's bound change under them.
  void configure(const ConfigRecord& config, Instant now, Actions& out);

  // ---- token leases ----
  void on(NodeId from, const LeaseReply& reply, PeerTable& peers, Instant now);
  void on(NodeId from, const LeaseReturn& back, Instant now);
  void on(const TokensFound& found, Instant now);
  void on(const QueueNotice& notice, Instant now) { gate_.on(notice, now.slow); }
  // With the notices that came before this bucket was there.
  void set_gate(const QueueGate& gate) { gate_ = gate; }
  void heard(NodeId peer, const bucket::BucketState& state, Instant now) {
    borrower_.heard(peer, state, base::Duration::zero(), now.slow);
  }
  void left(NodeId peer) {
    borrower_.forget(peer);
    claims_.forget(peer);
  }
  // A renewal is answered. Nullptr: it tells no level of this limit.
  void told(const ClusterLevel* whole, const PeerTable& peers, Instant now);
  // The shard answers for the first time, or after an outage. The limit's tokens may be lost.
  void note_leader_back(Instant now) { refills_until_ = now.slow + rules_.tau * 5 / 3; }
  // Answers a peer's request, the same each time.
  LeaseReply lend(NodeId borrower, const LeaseRequest& request, PeerTable& peers, Instant now);
  // An operator's transfer: borrows from this lender. False while another round is under way.
  bool pull(NodeId lender, Tokens amount, const PeerTable& peers, Instant now, Actions& out);
  void forbid_lending(bool forbidden) { no_lend_ = forbidden; }
  [[nodiscard]] bool lending_forbidden() const { return no_lend_; }
  void forbid_borrowing(bool forbidden) { no_borrow_ = forbidden; }
  [[nodiscard]] bool borrowing_forbidden() const { return no_borrow_; }
  // An override gives this node a share of at least this size.
  void assure(Tokens size) { assured_ = size; }
  // The leader finds that overload lasts, and the limit's fairness is unset.
  void set_contended(bool contended) { is_contended_ = contended; }
  // The node drains: what it holds of others goes back, it lends no more, and nobody waits here.
  void stop_leasing(bool stop);

  [[nodiscard]] Rate offered(Instant now) const {
    return capped_sum(demand_.average().rate(now.slow), gate_.held_back(now.slow));
  }
  // Clients of other servers ask here, and this node's ceiling does not apply to them.
  [[nodiscard]] bool is_fallback(Instant now) const { return now.slow < fallback_until_; }
  [[nodiscard]] bucket::BucketState state(Instant now) const;
  // What the shard's leader should know; `load_moved` when it is worth telling ahead of time.
  DemandReport report(Instant now);
  [[nodiscard]] bool load_moved(Instant now) { return demand_.moved(now.slow); }
  [[nodiscard]] bool is_awake() const { return awake_; }
  [[nodiscard]] TimePoint reported_at() const { return demand_.reported_at(); }
  [[nodiscard]] FreeReport free_report(Instant now);
  [[nodiscard]] BucketReport bucket_report(Instant now);
  // Waiters counts the refusal of a request that may wait.
  void count_refused(const AcquireRequest& request, const Decision& refusal);
  void set_totals(Tokens admitted, Tokens refused, Tokens shadowed) {
    estimate_.shift(admitted - share_.totals().admitted);
    faded_ += admitted - share_.totals().admitted;
    share_.totals().admitted = admitted;
    share_.totals().refused = refused;
    shadowed_ = shadowed;
  }

  ShareBucket& share() { return share_; }
  [[nodiscard]] const ShareBucket& share() const { return share_; }
  [[nodiscard]] const bucket::HeldLeases& held() const { return held_; }
  [[nodiscard]] const TokenBorrower& borrower() const { return borrower_; }
  [[nodiscard]] const ConfigRecord& config() const { return config_; }
  [[nodiscard]] const LedgerId& ledger() const { return ledger_; }
  [[nodiscard]] bool busy() const {
    return !queue_.empty() || !displaced_.empty() || borrower_.asking();
  }
  void check_invariants() const;

 private:
  friend class OwedExcess;

  [[nodiscard]] bool is_behind_queue(const AcquireRequest& request) const;
  void follow_own_part(Instant now);
  void note_for_own_part(const AcquireRequest& request, Instant now);
  [[nodiscard]] bool fits_own_part(const AcquireRequest& request, Instant now) const;
  // As in DemandReport.
  [[nodiscard]] bool is_max_min() const { return is_contended_ || config_.spec.is_max_min(); }
  [[nodiscard]] bool claims_part(Instant now) const;
  [[nodiscard]] Tokens own_part_kept_from(const LeaseRequest& request, const PeerTable& peers,
                                          Instant now) const;
  void refuse_behind_queue(const AcquireRequest& request, Instant now, Decision& out, bool again);
  // Tells a refused request that may wait its least wait, if it has that much time.
  void invite(const AcquireRequest& request, Instant now, Decision& out) const;
  [[nodiscard]] bool borrows() const { return peer_count_ > 0 && may_borrow(); }
  // The estimate has this cost for this class, and has not just proved wrong.
  [[nodiscard]] bool has_plenty(Tokens cost, std::size_t index) const;
  // Refills the estimate, and lets admissions fade. Requires: `turned_at_` is of the last turn.
  void follow_admissions(Instant now);
  // As in LeaseRequest.
  [[nodiscard]] Rate served(Instant now) const;
  // Borrowing has not brought this cost.
  void note_failure(Tokens cost, std::size_t index, Instant now);
  // The part of a bucket that is kept from this class, and how much that is here.
  [[nodiscard]] bucket::Permille reserve_of(std::size_t index) const {
    return index == 0 ? 0 : config_.spec.priorities[index - 1].reserved;
  }
  [[nodiscard]] bucket::Permille lease_reserve_of(std::size_t index) const {
    return rules_.bug == Bug::kLeaseOfAnyClass ? 0 : reserve_of(index);
  }
  [[nodiscard]] Tokens floor_of(std::size_t index) const;
  // Who may be served next: the request in turn, then those that may pass it. Each has a smaller
  // reserve than all before it.
  [[nodiscard]] std::vector<const bucket::Waiting*> next_served() const;
  // The cost of the waiting requests from whose classes no more than this is kept.
  [[nodiscard]] Tokens waiting_within(bucket::Permille reserve) const;
  // No request waits, or only those of lower classes do.
  [[nodiscard]] bool may_pass(std::size_t index) const {
    return queue_.empty() || outranks_waiting(index);
  }
  [[nodiscard]] bool outranks_waiting(std::size_t index) const;
  // Takes the newest request of the lowest class below this one out of the queue, to be refused.
  void displace_below(std::size_t index);
  // The class to borrow for while no request waits.
  [[nodiscard]] std::size_t class_ahead(Instant now) const;
  // The lowest class that passes the queue, if its requests should use the tokens of a peer's
  // share before those of this one (protocol 15.5).
  [[nodiscard]] std::optional<std::size_t> class_to_relieve_peer(Instant now) const;
  // Its session is not open yet, or its first share is on the way. Worth waiting for, once: where a
  // share does not come, requests must not wait one after the other.
  [[nodiscard]] bool awaits_share(Instant now) const {
    return !share_.valid(now) || (!share_.epoch() && now.slow < first_share_by_);
  }
  // What a request is told for which this node has found no tokens.
  [[nodiscard]] Verdict verdict_if_short(Tokens cost, std::size_t index, bool may_wait,
                                         Instant now) const;
  [[nodiscard]] bool awaits_first_tokens(Tokens cost, std::size_t index, Instant now) const;
  [[nodiscard]] bool lacks_only_answers(Instant now) const;
  // What this class can spend: above its floor in the bucket, and of leases.
  [[nodiscard]] Tokens available(std::size_t index, Instant now) const;
  [[nodiscard]] bool covers(Tokens cost, std::size_t index, Instant now) const;
  // Counts a request, whatever becomes of it.
  void wanted(Tokens cost, std::size_t index, Instant now);
  // What acquire() makes of it, enforced or not.
  Status decide(const AcquireRequest& request, Instant now, Decision& out, bool again);
  // Takes the cost and says so, or changes nothing. Requires: minted, leases expired.
  bool take(Tokens cost, std::size_t index, Instant now, Decision& out);
  bool take_with_leases(Tokens cost, std::size_t index, Instant now, Decision& out);
  void fill(Decision& out, Tokens cost, std::size_t index, Instant now) const;
  // What must be refilled before this class gets anything: the cost of the requests that wait, and
  // its reserve, of which peers are taken to lack as large a part as this node.
  [[nodiscard]] Tokens comes_first(std::size_t index, Instant now) const;
  // Until the limit's rate has refilled what this node lacks for the request.
  [[nodiscard]] base::Duration refill_time(Tokens cost, std::size_t index, Instant now) const;
  [[nodiscard]] base::Duration retry_after(Tokens cost, std::size_t index, Instant now) const;
  [[nodiscard]] TokenCollection::Shortage shortage(Tokens cost, std::size_t index,
                                                   Instant now) const;
  // No request has come for the quiet time: whatever its demand says, it needs no tokens.
  [[nodiscard]] bool idle(Instant now) const {
    return now.slow >= asked_at_ + bucket::quiet_time(peer_count_);
  }
  // Spent leases are not reported yet, and their lenders should not wait until they expire.
  [[nodiscard]] bool owes_reports() const;
  [[nodiscard]] TokenBorrower::Needs needs(NodeId leader, Instant now) const;
  void wake();
  void serve(Instant now, Actions& out);
  void refuse(const std::vector<bucket::Waiting>& parked, Instant now, Actions& out);
  // Refuses the requests that wait for a loan which the last rounds did not bring.
  void give_up_loans(Instant now, Actions& out);
  void refresh_floors(Instant now);
  void divide_by_classes();
  void give_back(Instant now, Actions& out);
  void tell_load(NodeId leader, Instant now, Actions& out);
  [[nodiscard]] bucket::Permille reserve_of(const LeaseRequest& request) const;
  // Notes the borrower's claim, and returns what is kept from it for those that rank higher.
  [[nodiscard]] Tokens withheld(NodeId borrower, const LeaseRequest& request,
                                const PeerTable& peers, Instant now);
  [[nodiscard]] Tokens spare(NodeId borrower, const LeaseRequest& request, Tokens claimed,
                             const PeerTable& peers, Instant now);

  ConfigRecord config_;
  LedgerId ledger_;
  NodeId self_;
  Rules rules_;
  ShareBucket share_;
  bucket::HeldLeases held_;
  TokenBorrower borrower_;
  LimitDemand demand_;
  LevelEstimate estimate_;
  LoanClaims claims_;
  QueueGate gate_;
  OwnPart part_;
  Tokens assured_;
  bool is_contended_ = false;
  TimePoint part_used_at_ = TimePoint::min();  // the last request that may not wait, slow line
  bucket::Permille part_reserve_ = 0;          // of its class
  TimePoint had_turn_at_ = TimePoint::min();   // the last request with a turn, slow line
  Tokens faded_;     // trails the total of admissions: what lies between them was admitted lately
  Tokens shadowed_;  // refused in shadow only, in total
  Tokens unit_;      // the usual cost of a request
  bucket::WaitingQueue queue_;
  std::set<Ticket> peeks_;  // of the parked
  Tokens wished_;           // the last wish, and all of its round
  Tokens all_wished_;
  OwedExcess excess_;
  std::uint64_t wish_round_ = 0;
  std::size_t wished_class_ = 0;
  TimePoint wished_until_{};
  TimePoint turned_at_ = TimePoint::min();   // slow line
  TimePoint next_look_ = base::kNever;       // at leases and load, slow line
  TimePoint first_share_by_ = base::kNever;  // slow line; from the first request that waits for it
  TimePoint refills_until_ = TimePoint::min();   // slow line
  TimePoint used_up_until_ = TimePoint::min();   // by the others' demand, slow line
  TimePoint fallback_until_ = TimePoint::min();  // slow line
  TimePoint pulled_until_ = TimePoint::min();    // an operator wants the leases here, slow line
  TimePoint asked_at_ = TimePoint::min();        // the last request, slow line
  TimePoint admitted_at_ = TimePoint::min();     // the last admission, slow line
  TimePoint failed_at_ = TimePoint::min();       // of borrowing for a request, slow line
  TimePoint drained_until_ = TimePoint::min();   // slow line
  Rate drained_by_;  // until then: the others' demand when under half of the limit was left
  std::size_t peer_count_ = 0;  // when it last saw the table of peers
  bool no_lend_ = false;
  bool no_borrow_ = false;
  bool is_half_full_ = true;  // the whole limit, by the last renewal
  bool stopped_ = false;
  bool heard_ = false;  // an answer, or tokens, since requests that wait for a loan were looked at
  std::vector<std::size_t>* waking_ = nullptr;  // where to report
  std::size_t number_ = 0;
  bool awake_ = false;
  std::vector<bucket::Waiting> expired_;    // reused
  std::vector<bucket::Waiting> displaced_;  // by a higher class, in this turn
};

}  // namespace brigade::node
