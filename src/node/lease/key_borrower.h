// Keys that another node leads and this one is asked for all the time: it decides about them by
// itself, from token leases and from what their leader says is left (protocol 5).
//
// A key is hot after some 20 of its requests in a second went to its leader. New tokens are
// requested before the leases are used up or end. What is left goes back before a lease ends, and
// when nobody has asked for kIdle. Slow keys are not leased: tokens in the wrong place would be
// lost for long. Nor are those that may be in debt: nobody may spend of them then.
//
// The leader's answers tell a key's level. It can have risen by minting only, so a cost above that
// is refused here. What else raises a level is rare (a refund, a returned lease): no level is
// believed for longer than kBelieved. The same holds for a ban. A key of a limit with `ban` is not
// leased, and is refused here only while it is banned: its leader counts all other refusals.
//
// Threads: single-threaded (owner: node). Limits: kMost keys; requests for others go to their
// leader, one by one. Time: whoever takes reads the clock again before the admission leaves
// (protocol 3.5).
#pragma once

#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <unordered_map>
#include <vector>

#include "base/key_heat.h"
#include "base/time.h"
#include "bucket/demand.h"
#include "bucket/limit_spec.h"
#include "bucket/token_lease.h"
#include "node/types/actions.h"
#include "node/types/messages.h"
#include "node/types/rules.h"

namespace brigade::node {

// A request for a key. `spec` lives for the call.
struct KeyDemand {
  const bucket::LimitSpec& spec;
  KeyHash key;
  ShardId shard;
  Tokens cost;                 // > 0
  bool may_be_refused = true;  // false: it waits for tokens, where they are minted
  bool implicit = false;       // CL.THROTTLE's
  std::string_view text = {};  // the key as its client wrote it
  bool regional = false;       // it has advances in place of leases
  bool may_be_far = false;     // the cluster has several regions
};

class KeyBorrower {
 public:
  static constexpr std::size_t kMost = 1024;
  // A node should have what is asked for in this time.
  static constexpr Duration kAhead = base::milliseconds(100);
  static constexpr Duration kIdle = base::milliseconds(100);
  // An answer is awaited for so long.
  static constexpr Duration kPatience = base::milliseconds(100);
  // How long nothing is requested after an answer that brought too little.
  static constexpr Duration kPauseMin = base::milliseconds(2);
  static constexpr Duration kPauseMax = base::milliseconds(64);
  static constexpr Duration kBelieved = base::milliseconds(100);
  static constexpr Duration kBelievedFromAfar = base::seconds(1);  // the level of a regional key

  // `first_request`: requests are numbered from here; no two processes of a node may meet.
  KeyBorrower(std::uint64_t first_request, Bug bug) : last_request_(first_request), bug_(bug) {}

  struct Decided {
    bool taken = false;
    Tokens remaining;
    Duration retry_after{0};               // until the key can have so much
    TimePoint valid_until = base::kNever;  // of what was taken, fast line
    BucketTerms own;                // of a key with terms of its own; a size of 0: it has none
    Reason reason = Reason::kNone;  // of a ban, a pause or a timed block
  };
  // Nothing: the key's leader must be asked.
  std::optional<Decided> decide(const KeyDemand& demand, Instant now);
  void on(NodeId from, const LeaseReply& reply, Instant now);
  // The leader's word on a key, in answer to a cost that was sent at `asked` (fast line).
  struct OwnerReport {
    Tokens level;
    TimePoint asked;
    Duration took{0};  // until the answer came
    BucketTerms own;   // as in Decided
    Tokens cost;
    bool never = false;  // the key can never have so much
    Duration banned_for{0};
    Reason reason = Reason::kBanned;  // with `banned_for`
    Duration retry_after{0};          // with `banned_for`: for this cost, whatever its class
  };
  void heard(const KeyHash& key, const OwnerReport& word);
  // Spends a cost that the leader has refused. Nothing: the leases do not cover it either.
  std::optional<Decided> pay(const KeyHash& key, Tokens cost, Instant now);
  // Gives back the key's leases in this turn, if they are at least what its leader lacks.
  bool give_back(const KeyHash& key, Tokens lacks, Instant now);
  // Tokens may have come back to this key, or to any: their limits changed.
  void doubt(const KeyHash& key);
  void doubt_all();

  struct Request {  // for the leader of this shard
    ShardId shard;
    LeaseRequest request;
  };
  // What leaves in this turn: requests, and what goes back to those who lent it.
  void turn(Instant now, std::vector<Request>& requests, std::vector<Send>& returns);
  [[nodiscard]] TimePoint next_deadline() const { return look_at_; }
  [[nodiscard]] std::size_t count() const { return keys_.size(); }

  // For checkers. Null: nothing of this key is leased.
  [[nodiscard]] const bucket::HeldLeases* held(const KeyHash& key) const;
  [[nodiscard]] bool awaits(const KeyHash& key, std::uint64_t request) const;
  // What would come on top if this answer arrived now.
  [[nodiscard]] Tokens would_add(const LeaseReply& reply, Instant now) const;
  void check_invariants() const;

 private:
  // Times are on the fast line.
  struct KnownBan {
    TimePoint believed_until;
    Tokens cost;
    TimePoint retry_at;  // for that cost
    Reason reason = Reason::kBanned;
  };
  struct Key {
    LedgerId id;
    std::string text = {};  // only if its limit has patterns
    ShardId shard;
    std::shared_ptr<const bucket::LimitSpec> implicit;
    bool leased = true;  // its limit lends, and its leader is near
    bucket::HeldLeases held;
    Tokens level;                           // at its leader
    TimePoint level_at = TimePoint::min();  // fast line
    Duration level_took{0};                 // the leader had that level at most this much later
    BucketTerms own;                        // at its leader
    std::optional<Tokens> never;            // the least cost that it refused for good
    TimePoint never_until;                  // fast line; answers to other costs do not renew it
    std::optional<KnownBan> ban;
    NodeId giver;             // of the latest lease
    std::uint64_t asked = 0;  // the request that is not answered yet; zero: none
    Instant asked_at;
    TimePoint ask_again;                         // slow line: not before
    TimePoint returns_until = TimePoint::min();  // slow line: its leader needs all tokens
    Duration pause = kPauseMin;
    Tokens want;  // should have so much; half of it is too little
    bucket::DemandMeter demand;
    Tokens offered;  // since the last request
    Tokens unit;     // the last cost
    TimePoint used;  // slow line
  };
  using Keys = std::unordered_map<KeyHash, Key, base::KeyHashed>;

  std::optional<Decided> decide(Key& key, const KeyDemand& demand, Instant now);
  static Decided spend(Key& key, Tokens cost);
  [[nodiscard]] bool may_be_leased(const KeyDemand& demand, Duration round_trip) const;
  void add(const KeyDemand& demand, Instant now);
  // False when nothing is left to do for the key.
  bool step(Key& key, Instant now, std::vector<Request>& requests, std::vector<Send>& returns);
  void ask(Key& key, Tokens want, Instant now, std::vector<Request>& requests);
  [[nodiscard]] static bool is_little(const Key& key, Tokens has) {
    return 2 * has.micro() <= std::max(key.want, key.offered).micro();
  }
  static void pause(Key& key, TimePoint now);
  [[nodiscard]] static Tokens wanted(const Key& key, TimePoint now);
  void look_again(TimePoint when) { look_at_ = std::min(look_at_, when); }

  std::uint64_t last_request_;
  Bug bug_;
  base::KeyHeat heat_;
  Keys keys_;
  TimePoint look_at_ = base::kNever;  // slow line
};

}  // namespace brigade::node
