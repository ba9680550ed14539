// Reservations on the buckets that a shard's leader keeps: keys in home mode, strict limits. How
// much each may still give back, and what was answered when it was settled.
//
// Rule (protocol 6.11): level + refundable <= size of the bucket at all times, so what is minted
// eats into what is refundable, the oldest reservation first and advances last. Between two touches
// of a bucket its level only rises: its owner calls cut() before each touch, and that is exact.
//
// Threads: single-threaded (owner: OwnedBuckets or TokenStore). Limits: `most` reservations,
// settled ones included, and kWindow; the oldest is forgotten, which means spent.
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "node/types/calls.h"
#include "node/types/counters.h"
#include "node/types/rights.h"
#include "node/types/rules.h"
#include "node/types/versions.h"

namespace brigade::node {

struct Settled;

struct Reservation {
  KeyHash id;
  LedgerId bucket;
  ShardTime since{0};        // the owner's clock when it was made or renewed
  Tokens reserved;           // see also `renewed`
  Tokens remaining;          // what its acquire was told
  Tokens refundable;         // of what was reserved, still; zero once settled
  std::uint64_t holder = 0;  // the request that was charged
  bool repeated = false;     // others were told of it under the same id
  bool settled = false;
  Tokens actual;    // settled: what was used
  Tokens refunded;  // settled: what went back into the bucket
  // Of a quota with counters; `bucket` then names its limit. Cleared if an excess is left unbilled.
  bucket::CounterMark counted = {};
  // Of a call that its owner keeps (protocol 6.27).
  CallName call = {};
  std::string key_text = {};  // if the key's terms or its bill may need it
  std::uint64_t settler = 0;  // as in SettlementRequest
  ToldRequests told = {};
  Tokens overdraft = {};  // settled: what was used, and taken from nothing
  struct Renewed {
    base::Duration age{0};                  // of the call, at `since`
    Tokens counted = {};                    // for good, beside `reserved`
    Tokens overdraft = {};                  // the part of that which nothing has taken
    std::optional<Tokens> final_cost = {};  // if it is abandoned; nullopt: all that it holds
    bool is_regained = false;               // an owner had lost it
    friend bool operator==(const Renewed&, const Renewed&) = default;
  };
  Renewed renewed = {};
  // A node made it for one of a request's several limits, to give it back if another one refuses.
  // No client settles it, so it stays open after an admission.
  bool is_hold = false;
  friend bool operator==(const Reservation&, const Reservation&) = default;

  // One that an owner has lost, and of which so much is taken. Nothing of that can be refunded.
  [[nodiscard]] static Reservation regained(const KeyHash& id, const LedgerId& bucket,
                                            const CallName& call, Tokens taken, ShardTime now);
  [[nodiscard]] Tokens held() const { return renewed.counted + reserved; }
  // Of the call's whole cost: the part that its renewals have not counted, and the part above all
  // that it holds.
  [[nodiscard]] Tokens uncounted(Tokens cost) const {
    return std::max(Tokens{}, cost - renewed.counted);
  }
  [[nodiscard]] Tokens excess(Tokens cost) const { return std::max(Tokens{}, cost - held()); }
  [[nodiscard]] bool is_called_off() const { return settled && held() == Tokens{}; }
  // What a client's settlement is told when it is settled already. The repeats of a request's id
  // may each settle it, with one cost.
  [[nodiscard]] Settled settled_again(Tokens cost, std::uint64_t by) const;
  // The cost at which a renewal first settles it, since it has outgrown what it holds or its
  // quota's window. Nullopt: neither. `table`: of its quota, if it has one.
  [[nodiscard]] std::optional<Tokens> due(std::optional<Tokens> cost_so_far,
                                          const CounterTableRecord* table) const;
};
// What is read from elsewhere may be senseless.
[[nodiscard]] bool consistent(const Reservation& reservation);

// Who bills what was used above a reservation. Only its owner decides, so it is billed once.
enum class Excess : std::uint8_t {
  kUncounted,   // the limit has no counters
  kBilled,      // the settlement did
  kUnbilled,    // the node must send it as a charge
  kUnreserved,  // the owner has no reserved cost: that was 0, or the reservation is forgotten
  kTaken        // the settlement did, and charged it if the limit charges: see Settled::overdraft
};
// `charges`: LimitSpec::takes_excess(), as far as the settling node knows.
[[nodiscard]] inline bool needs_charge(Excess excess, bool charges) {
  return excess == Excess::kUnbilled ||
         (charges && excess != Excess::kBilled && excess != Excess::kTaken);
}

// What a settlement is told; the same whenever it is repeated.
struct Settled {
  bool conflict = false;  // it was settled before, and differently
  Tokens refunded;
  Excess excess = Excess::kUncounted;
  // Of a call that its owner keeps.
  Tokens overdraft = {};
  bool unknown = false;    // the owner has no such call
  std::string limit = {};  // if the request named none
  friend bool operator==(const Settled&, const Settled&) = default;
};

class Reservations {
 public:
  // How long after it was made a reservation can be settled.
  static constexpr base::Duration kWindow = std::chrono::minutes(10);
  // The same after a renewal. An abandoned one is then settled, in time for the export of its
  // window.
  static constexpr base::Duration kRenewedFor = std::chrono::minutes(9);
  // However short memory is, a request that is repeated within this time is charged once.
  static constexpr base::Duration kLeastWindow = base::seconds(5);
  static constexpr std::size_t kTrimmedMax = 8192;

  // `recorded`: every change is kept for take_changes().
  Reservations(std::size_t most, bool recorded, Bug bug);

  [[nodiscard]] bool empty() const { return by_id_.empty(); }
  [[nodiscard]] std::size_t count() const { return by_id_.size(); }
  // Whether those from `since` on may be forgotten early: none is older, and half the room is used.
  [[nodiscard]] bool is_crowded_since(ShardTime since) const {
    return ages_.size() > most_ / 2 && next_to_go().first >= since;
  }
  // The one to forget before add(), so that settled ones go before open ones. Null: there is room.
  [[nodiscard]] const Reservation* surplus() const {
    return ages_.size() >= most_ && !ages_.empty() ? find(next_to_go().second) : nullptr;
  }
  // Grows with every change.
  [[nodiscard]] std::uint64_t revision() const { return revision_; }
  [[nodiscard]] const Reservation* find(const KeyHash& id) const;
  // What all reservations on this bucket may still give back.
  [[nodiscard]] Tokens refundable(std::string_view limit, const KeyHash& key) const;
  // The part of that which a counter has counted before this period.
  [[nodiscard]] Tokens refundable_before(std::string_view limit, const KeyHash& key,
                                         std::uint32_t period) const;
  // Whether clients' settlements of this key may give back what a request of this class lacks.
  [[nodiscard]] bool hold_up(const bucket::LimitSpec& policy, const KeyHash& key,
                             std::string_view priority, Tokens lack) const;
  // The keys of this limit with something refundable, or with an open call of cost 0.
  [[nodiscard]] std::vector<KeyHash> keys_of(std::string_view limit) const;
  [[nodiscard]] const std::map<KeyHash, Reservation>& all() const { return by_id_; }
  // At most `most` for a Handover, the newest: open calls of quotas and renewed ones, then the
  // others that may still give something back, and then a few calls that clients have settled.
  [[nodiscard]] std::vector<Reservation> newest_open(std::size_t most) const;

  // False when the id is known already; nothing changes then. Requires: consistent.
  bool add(Reservation reservation);
  // Nobody made this reservation, and nobody will: a request that is still under way finds it
  // settled. `holder`: not 0 if that is about this request only, and others may use the id.
  void call_off(const KeyHash& id, LedgerId bucket, Tokens actual, ShardTime now,
                std::uint64_t holder = 0);
  // A request with the same id is told the same. True when it is the holder's own.
  bool repeat(const KeyHash& id, std::uint64_t holder);
  // Neither its age nor a lack of room forgets it from now on, and newest_open() leaves it out.
  void pin(const KeyHash& id) { ages_.erase({by_id_.at(id).since, id}); }
  [[nodiscard]] bool has_pinned() const { return by_id_.size() > ages_.size(); }
  [[nodiscard]] bool is_pinned(const Reservation& one) const {
    return !ages_.contains({one.since, one.id});
  }
  // The bucket has room for this much beside its level: more is not refundable any more.
  void cut(std::string_view limit, const KeyHash& key, Tokens room);
  struct Settlement {
    Settled told;
    Tokens back;  // goes back into the bucket, now
  };
  // Requires: the id is known, and its bucket was cut just now.
  Settlement settle(const KeyHash& id, Tokens actual,
                    Tokens most = Tokens::micro(Tokens::kMaxMicro));
  // The same for a reservation of this limit that `counter` has counted. It corrects the counter.
  Settled settle(const KeyHash& id, Tokens actual, const bucket::LimitSpec& limit,
                 bucket::Counter& counter);
  void set_told(const KeyHash& id, ToldRequests told);
  // The call goes on. `before` is its reservation as it was before the settlement at `due`, if any.
  void renew(Reservation before, std::optional<Tokens> cost_so_far, std::optional<Tokens> due,
             ShardTime now);
  // At most `most` abandoned ones, which must be settled at their `final_cost`.
  [[nodiscard]] std::vector<Reservation> lapsed(ShardTime now, std::size_t most) const;
  // Notes a settlement that the caller has applied to the counter or the bucket.
  void end(const KeyHash& id, Tokens actual, const Settled& told, std::uint64_t settler);
  // Moves reservations from buckets to the counters that `counter_of` finds for their limits' keys.
  void adopt(const std::function<std::optional<bucket::Counter>(const LedgerId&)>& counter_of);
  // The counter of this key is in that calendar of its table now. Before kRealCostVersion, only
  // reservations with something refundable follow.
  void follow_calendar(const CounterTableRecord& table, const KeyHash& key, std::uint16_t calendar,
                       ClusterVersion version);
  // The bucket has another name.
  void move(const LedgerId& from, const LedgerId& to);
  void forget(const KeyHash& id);
  void forget_limits(const std::function<bool(const std::string&)>& gone);
  // Forgets what is older than the window.
  void expire(ShardTime now);
  // Forgets up to kTrimmedMax of those beyond `kept`: the oldest, and first those that can refund
  // nothing. 0 keeps all.
  void trim(std::size_t kept, ShardTime now);

  struct Change {
    Reservation reservation;
    bool dropped = false;
    bool goes_on = false;  // with `dropped`: it is renewed
  };
  // What changed since the last call, in order.
  std::vector<Change> take_changes() { return std::exchange(changes_, {}); }
  void check_invariants() const;

 private:
  using Age = std::pair<ShardTime, KeyHash>;
  using View = std::pair<std::string_view, KeyHash>;
  struct ByName {
    using is_transparent = void;
    static View view(const LedgerId& id) { return {id.limit, id.key}; }
    static View view(const View& id) { return id; }
    template <class A, class B>
    bool operator()(const A& a, const B& b) const {
      return view(a) < view(b);
    }
  };
  // What may still be refunded of one bucket; no entry when nothing may.
  struct Open {
    std::set<Age> oldest_first;
    Tokens refundable;
    Tokens of_holds;  // a part of that
    // The last result of refundable_before(), kept up to date. Period 0: there is none.
    mutable std::uint32_t period = 0;
    mutable Tokens before_period;

    void add(const Reservation& one, Tokens amount) {
      refundable += amount;
      of_holds += one.is_hold ? amount : Tokens{};
      before_period += one.counted.period < period ? amount : Tokens{};
    }
  };

  // A settled one answers late copies, so those keep a quarter of the room.
  [[nodiscard]] const Age& next_to_go() const {
    return settled_.size() > most_ / 4 ? *settled_.begin() : *ages_.begin();
  }
  [[nodiscard]] std::set<Age>::const_iterator next_to_cut(const Open& open) const;
  void close(Reservation& reservation);
  void mark_settled(Reservation& reservation, Tokens actual, Tokens refunded);
  void note(const Reservation& reservation, bool dropped = false);

  std::size_t most_;
  bool recorded_;
  Bug bug_;
  std::map<KeyHash, Reservation> by_id_;
  std::set<Age> ages_;
  std::set<Age> settled_;  // of those
  std::set<Age> lapsing_;  // of those, the open ones with a `final_cost`
  std::map<LedgerId, Open, ByName> open_;
  std::set<std::pair<KeyHash, KeyHash>>
      costless_;  // key and id of counted, open ones outside those
  std::vector<Change> changes_;
  std::uint64_t revision_ = 0;
};

}  // namespace brigade::node
