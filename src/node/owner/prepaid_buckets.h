// The owner of LimitKind::kPrepaid: slow keys, of which the log accounts for every token before it
// is spent (protocol 6.3; the buckets themselves are in logged_buckets.h).
//
// A request is decided at once if the key's *credit* covers it, which is what was logged as spent
// and is not spent yet, or if its limit's *allowance* does (allowances.h). Otherwise it waits until
// a *chunk* is logged: its own cost, or more for a key in steady use (chunk_sizes.h). A crash loses
// the credit and the allowance, and no token comes twice.
//
// level + credit <= b: the bucket goes on minting for what its leader has not spent yet, so the
// credit is cut as the bucket fills up. Otherwise b + credit could be spent at once.
//
// A cost that is charged below zero (protocol 6.12) is a chunk, too: the log has the debt before
// the answer leaves.
//
// The credit of a key that falls idle goes back into its bucket. So do all credits before a planned
// handover or a change of their limit.
//
// Threads: single-threaded (owner: OwnedBuckets). Limits: kSpendsMax chunks in one entry, one entry
// on its way. A credit lives in its bucket and no longer: memory has room for one place for both.
#pragma once

#include <algorithm>
#include <cstdint>
#include <functional>
#include <map>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <utility>
#include <vector>

#include "base/flatten.h"
#include "base/time.h"
#include "node/features/allowance/owner/allowances.h"
#include "node/owner/chunk_sizes.h"
#include "node/owner/held_requests.h"
#include "node/owner/key_moves.h"
#include "node/owner/memory_budget.h"
#include "node/owner/room_waits.h"
#include "node/owner/shard_clock.h"
#include "node/store/token_store.h"
#include "node/types/injected_bugs.h"
#include "node/types/key_request.h"
#include "node/types/messages.h"

namespace brigade::node {

class PrepaidBuckets {
 public:
  static constexpr std::size_t kSpendsMax = 1024;
  // A key that had so many chunks gets the next one before it needs it.
  static constexpr int kSteady = 2;
  // While a key is not full, shard time is logged this often: what was minted since is lost with
  // the leader.
  static constexpr base::Duration kStampEvery = base::seconds(1);
  // The pace of entries while the usage tables have a pass to finish.
  static constexpr base::Duration kPassStampEvery = base::milliseconds(100);

  // A key that has used half of the allowance is logged within this time, together with others.
  static constexpr base::Duration kGatherFor = base::milliseconds(100);

  // Those of which a key was decided here or has a credit.
  using Limits = std::set<std::string, std::less<>>;

  // Starts leading: this term's first entry is applied.
  PrepaidBuckets(const TokenStore& store, base::Drift drift, Bug bug, Instant now,
                 std::shared_ptr<MemoryBudget> memory = std::make_shared<MemoryBudget>());

  // ---- decisions ----

  // Decides into `told`. False: it must wait for the log. Requires: home authority; `spec` is the
  // limit's, declared or implicit, and is logged ahead.
  // Not inlined: each flattened caller would compile a copy of all that it calls.
  [[gnu::noinline]] BRIGADE_FLATTEN bool decide(const KeyRequest& take,
                                                const bucket::LimitSpec& spec, Instant now,
                                                DecisionReply& reply);
  // A settled reservation gives this back; what is more than a chunk goes into the bucket.
  void refund(const LedgerId& id, Tokens amount, Instant now);

  // ---- the log ----

  // What is to be logged now, if anything, so that the keys of these requests have enough. Its
  // outcome comes to applied() or failed().
  std::optional<SpendAhead> flush(const HeldRequests& waiting, Instant now);
  // The next entry also fetches a chunk for this charge, which a settlement waits for.
  void await_excess(DecisionRequest charge) {
    if (!in_flight_) {  // else the settlement is tried again when that entry is applied
      excesses_.push_back(std::move(charge));
    }
  }
  [[nodiscard]] bool in_flight() const { return in_flight_; }
  [[nodiscard]] Allowances& allowances() { return allowances_; }
  [[nodiscard]] const Allowances& allowances() const { return allowances_; }
  [[nodiscard]] KeyMoves& moves() { return moves_; }
  // Credits what was taken: the requests that waited for it can be decided.
  void applied(const SpendAhead& command, const Outcome& outcome, Instant now);
  // It is in no log.
  void failed();
  // The configuration changed.
  void follow();
  // The term ends soon: gives the credit of each key back once, with entries that have room.
  // Further calls do nothing.
  void return_credits();
  // The term goes on after all: return_credits() may begin again.
  void resume() { returns_credits_ = false; }
  // Gives at most `most` credits of these limits back: what is spent from now on must be logged
  // anew. Requires: !in_flight().
  std::vector<LimitCredits> give_up(const Limits& limits, std::size_t most, Instant now);
  // The same of one key.
  [[nodiscard]] Tokens give_up(const LedgerId& id, Instant now);
  [[nodiscard]] base::TimePoint next_deadline(Instant now) const;

  [[nodiscard]] RoomWaits room_waits(Instant now) const {
    return {.store = store_, .stamp = stamp(now), .now = now};
  }
  // The shard's time by this leader's clock.
  [[nodiscard]] ShardTime stamp(Instant now) const { return clock_.stamp(now); }

  // ---- state ----
  // What a key of a declared limit may still be refunded: b - level - credit.
  [[nodiscard]] Tokens room(std::string_view limit, const KeyHash& key, Instant now) const;
  [[nodiscard]] const Limits& limits() const { return limits_; }
  // For checkers, of a declared limit's key: all that it has, and the credit alone.
  [[nodiscard]] Tokens spendable(const LedgerId& id, Instant now) const;
  [[nodiscard]] Tokens credit(const LedgerId& id, Instant now) const;
  // What a key has spent beyond the log; below zero, its credit.
  [[nodiscard]] Tokens unlogged(const LedgerId& id, Instant now) const {
    const auto view =
        allowances_.inherited(id.limit) > Tokens{} ? std::nullopt : look(id.limit, id.key, {}, now);
    return view ? view->level - total(id.limit, id.key, *view, now) : Tokens{};
  }
  // Visits the LedgerId of each key that may have credit, some more than once.
  template <class Visit>
  void for_each_with_credit(const Visit& visit) const {
    chunks_.for_each(visit);
    std::for_each(idle_.begin(), idle_.end(), visit);
    std::for_each(asked_.begin(), asked_.end(), visit);
  }

 private:
  // What a key has at the moment of a decision.
  struct Holding {
    ShardTime stamp;
    Tokens total;                    // all that it may spend
    Allowance* allowance = nullptr;  // its limit's
    bool listed = false;             // in the allowance, which then knows its level
    bool returning = false;          // some of its credit is on its way back into the bucket
  };
  // Why a key is in an entry.
  struct Need {
    BucketTerms implicit;
    Tokens missing = {};                  // the cost of the requests that wait
    Tokens debt = {};                     // how far below zero the bucket may be for them
    std::optional<Tokens> cheapest = {};  // of those requests
  };

  [[nodiscard]] std::optional<TokenStore::AheadView> look(std::string_view limit,
                                                          const KeyHash& key,
                                                          const BucketTerms& implicit,
                                                          Instant now) const;
  [[nodiscard]] bucket::Prepaid* credit_of(const LedgerId& id) const;
  // What of a credit is on its way back into the bucket: nobody can spend it until then.
  [[nodiscard]] Tokens returning(std::string_view limit, const KeyHash& key,
                                 const bucket::Prepaid& credit) const;
  // What a key has besides its level, what is on its way back included.
  [[nodiscard]] Tokens besides(std::string_view limit, const KeyHash& key,
                               const TokenStore::AheadView& view) const;
  [[nodiscard]] Tokens cut(Tokens credit, const TokenStore::AheadView& view) const;
  [[nodiscard]] Tokens total(std::string_view limit, const KeyHash& key,
                             const TokenStore::AheadView& view, Instant now) const;
  // The largest chunk, which leaves room for the limit's allowance within largest_loss().
  [[nodiscard]] Tokens largest_chunk(std::string_view limit, const BucketTerms& terms) const;
  [[nodiscard]] Holding holding(const KeyRequest& take, const TokenStore::AheadView& view,
                                Instant now);
  // Takes the memory of a key without a record. Returns false if there is none.
  bool claim_memory(const KeyRequest& take, const Holding& key) {
    const MemoryBudget::NewKey unseen{
        .table = take.limit.text,
        .key = take.key,
        .unlogged = key.allowance != nullptr ? key.allowance->keys() : 0};
    const bool fits = take.has_room() || memory_->admits(store_, unseen);
    if (fits && !take.peek && !take.is_trial() && memory_->is_limited()) {
      memory_->take_logged(store_, unseen);
    }
    return fits;
  }
  // These return false if the request must wait for the log.
  bool pay(const KeyRequest& take, Tokens cost, const TokenStore::AheadView& view);
  bool pay_from_allowance(const KeyRequest& take, Tokens cost, const Holding& key,
                          const TokenStore::AheadView& view, Instant now);
  void log_soon(LedgerId id, const BucketTerms& implicit, Instant now);
  [[nodiscard]] std::map<LedgerId, Need> needs(const HeldRequests& waiting, Instant now);
  void add_chunk(const LedgerId& id, const Need& need, SpendAhead& command, Instant now);
  [[nodiscard]] Tokens chunk_for(const LedgerId& id, const Need& need, Tokens unlogged,
                                 Instant now);
  // Also returns the credit that a refund may have given a key in the table that it leaves.
  void add_moves(SpendAhead& command, Instant now);
  void add_idle_returns(SpendAhead& command, Instant now);
  void add_returns(SpendAhead& command, Instant now);
  void add_return(const LedgerId& id, const LoggedBuckets::Limit& limit, SpendAhead& command,
                  Instant now);
  // Whether a crash would lose minting that matters, unless shard time is logged.
  [[nodiscard]] bool keeps_time() const {
    return store_.buckets().keys() > 0 || allowances_.awaits_refill() ||
           store_.buckets().usage().has_work() || !store_.strict().windows().empty();
  }
  void answered();
  [[nodiscard]] Tokens take_back(const bucket::KeyBuckets& keys, const KeyHash& key, Instant now);

  const TokenStore& store_;
  base::Drift drift_;
  Bug bug_;
  ShardClock clock_;
  Allowances allowances_;
  KeyMoves moves_;
  ChunkSizes chunks_;
  Limits limits_;
  std::map<LedgerId, BucketTerms> soon_;  // for an entry at soon_at_
  base::TimePoint soon_at_ = base::kNever;
  std::vector<LedgerId> idle_;  // whose credit goes back
  std::vector<DecisionRequest> excesses_;
  std::map<LedgerId, BucketTerms> wanted_;  // chunks ahead of their need
  std::vector<LedgerId> asked_;             // by the entry on its way
  std::map<LedgerId, Tokens> returning_;    // with it, into their buckets
  std::optional<LedgerId> next_return_;     // where return_credits() goes on
  bool returns_credits_ = false;
  bool in_flight_ = false;
  base::TimePoint next_stamp_;
  std::shared_ptr<MemoryBudget> memory_;
};

}  // namespace brigade::node
