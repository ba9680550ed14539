// Bans: a key that is refused too often is refused everything for a while (protocol 12). A *pause*
// is a ban that a client begins, of a limit with `max_pause`. This class counts refusals, begins
// bans and enforces them.
//
// The problem: a rate alone lets a password guesser have every token that refills, and its requests
// may come through any node. So a limit with `ban` lends no tokens. The leader of a key's shard
// then decides all its requests, and sees all its refusals.
//
// For example, a limit has `rate: 10/min`, `burst: 5` and `ban: {after: 2, within: 1m, for: 15m}`.
// Of seven quick requests, five are admitted. The sixth is refused. The seventh begins the ban, and
// is told to come back in 15 minutes, although the bucket is full again after 30 s.
//
// A key is in one of these states:
//   counted   Its recent refusals are in memory. A crash loses them, which only delays a ban.
//   unlogged  It is banned from the refusal that reached the count. A crash would lose the ban.
//   logged    The ban is in the store, until a wall time or until an operator lifts it.
//   over      With `grow`, the ended ban is remembered, so that the next one is longer.
//
// Invariant: once a ban is committed, no new request of the key is admitted until it ends or is
// lifted. Charges, exempt keys and shadow limits are among the exceptions (protocol 12.1, 12.3). A
// ban only refuses, so it cannot make a limit admit too much.
//
// The core: in leader/owner_path.cc, OwnerPath::advance calls screen(), before the key's queue sees
// the request. A ban is noted in the request's Screening. The request is then only looked at and
// takes nothing, even at its turn in a queue. The look tells how long the cost itself would have to
// wait, for every kind of limit. OwnerPath::conclude calls review(), which counts a refusal, or
// refuses a banned key with the longer of the two waits. OwnerPath::decide_at_once, the shortcut
// for the leader's own clients, checks for bans too. ShardLeader::flush_bans
// (leader/shard_leader.cc) proposes next_entry().
//
// Other files: ../store/ban_table.h has the logged bans, ../admin/ban_commands.cc lists and lifts
// them, and bucket/refusal_counter.h counts.
//
// Threads: single-threaded (owner: ShardLeader). Limits: kCountedKeys keys have counts; a Handover
// has kHandedOver of their entries. Bans are bounded by BanTable.
#pragma once

#include <bitset>
#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <vector>

#include "bucket/refusal_counter.h"
#include "node/leader/leader_context.h"
#include "node/leader/recent_ids.h"
#include "node/owner/owner_request.h"
#include "node/types/key_request.h"
#include "node/types/wall_clock.h"

namespace brigade::node {

class BanGate {
 public:
  static constexpr std::size_t kCountedKeys = 16'384;
  static constexpr std::size_t kHandedOver = 8192;

  // `context` must outlive this.
  BanGate(const LeaderContext& context, const Handover* handover, Instant now);

  // ---- decisions ----

  // False for nearly all limits that have neither `ban` nor bans, at the cost of testing one bit.
  [[nodiscard]] bool may_concern(const KeyRequest& take) const {
    return limits_[take.limit.hash % kLimitBits] ||
           (take.implicit != nullptr && take.implicit->ban.enabled());
  }
  // Whether a key with this policy can be banned.
  [[nodiscard]] static bool applies_to(const bucket::LimitSpec& policy) {
    return policy.has_bans() && !policy.exempt && !policy.blocked();
  }
  // Zero if the key is not banned.
  [[nodiscard]] base::Duration left_of(const KeyHash& key, Instant now) const;
  // Turns what the key's bucket has answered into the refusal of a ban that lasts for `left`.
  void overrule(std::string_view limit, DecisionReply& reply, base::Duration left) const;
  // Whether the key's requests must reach its leader: then none of its tokens may be lent.
  [[nodiscard]] bool watches(const LedgerId& id, const bucket::LimitSpec* implicit,
                             Instant now) const;
  void screen(OwnerRequest& request, Instant now) {
    const ConfigRecord* const policy = request.found.policy;
    if (policy != nullptr ? policy->spec.has_bans() : concerns_throttle(request.asked))
        [[unlikely]] {
      screen_closely(request, now);
    }
  }
  // Whether the request was kept from taking, and the log has admitted the request's id since.
  [[nodiscard]] bool was_screened_early(const OwnerRequest& request) const {
    return (request.screening.is_banned() || (request.screening.held_back && request.peeks())) &&
           was_admitted(request.asked.id);
  }
  // Counts a final refusal, and turns the reply into the refusal of a ban if there is one.
  // `excused`: the refusal does not count.
  void review(const OwnerRequest& request, DecisionReply& reply, bool excused, Instant now) {
    if (request.screening.ban != Screening::Ban::kUnconcerned) [[unlikely]] {
      review_closely(request, reply, excused, now);
    }
  }

  // ---- the log ----

  void follow_clock(const WallClock& clock);
  // The entry to propose now, if any. Call applied() or refused() before there is another.
  std::optional<ChangeBans> next_entry(Instant now);
  // Call for every command that the store has applied. `ours`: it came from next_entry().
  void applied(const Command& command, bool ours);
  // Whether one of the keys has a ban that is not in the store yet.
  [[nodiscard]] bool has_unlogged(const std::vector<KeyHash>& keys) const;
  void refused() { proposed_ = false; }
  void hand_over(Handover& handover, Instant now) const;
  [[nodiscard]] base::TimePoint next_deadline() const;

 private:
  static constexpr std::size_t kLimitBits = 4096;

  [[nodiscard]] bool concerns_throttle(const DecisionRequest& request) const {
    return request.implicit &&
           (request.implicit->ban.enabled() || request.ban.block > base::Duration::zero() ||
            !unlogged_.empty() || !context_.store.bans().all().empty());
  }
  void screen_closely(OwnerRequest& request, Instant now);
  void review_closely(const OwnerRequest& request, DecisionReply& reply, bool excused, Instant now);
  [[nodiscard]] bool was_admitted(const KeyHash& strict_id) const;
  [[nodiscard]] bool may_be_due_to_crash(const OwnerRequest& request, const DecisionReply& reply,
                                         Instant now) const;
  void count(const DecisionRequest& request, Instant now);
  // The length of the ban that a new one of the key would repeat, or zero.
  [[nodiscard]] base::Duration repeated_length(const KeyHash& key, Instant now) const;
  void begin(const DecisionRequest& request, const bucket::BanSpec& rule, Instant now);
  void forget(const KeyHash& key);
  void follow(const Configure& change);
  void logged(const std::vector<BanRecord>& bans);
  void mark(std::string_view limit) { limits_.set(base::HashedName(limit).hash % kLimitBits); }

  const LeaderContext& context_;
  std::bitset<kLimitBits> limits_;  // by the hash of the name; no bit is cleared within a term
  std::set<std::string> banning_;   // the declared limits with `ban`
  WallClock clock_;
  std::optional<base::TimePoint> levels_lost_;  // when a leader last began without a Handover
  bucket::RefusalCounter counter_{kCountedKeys};
  // The counts of a Handover, until the wall clock tells how old they are.
  struct {
    std::vector<bucket::CountedRefusals> counts;
    std::int64_t listed_ms = 0;
    Instant at;
  } inherited_;
  RecentIds counted_;  // tickets, so that a repeated request counts once
  std::map<KeyHash, BanRecord> unlogged_;
  bool proposed_ = false;
  base::TimePoint next_entry_{};
  base::TimePoint next_sweep_{};
};

}  // namespace brigade::node
