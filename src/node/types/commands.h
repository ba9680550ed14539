// Commands of the distributed token store: the only things that ever change it. Each is one entry
// of a shard's Raft log; applying one is deterministic and total.
#pragma once

#include <algorithm>
#include <cstdint>
#include <optional>
#include <string>
#include <variant>
#include <vector>

#include "bucket/key_buckets.h"
#include "bucket/limit_kind.h"
#include "bucket/limit_spec.h"
#include "bucket/refusal_counter.h"
#include "node/types/advances.h"
#include "node/types/bans.h"
#include "node/types/counters.h"
#include "node/types/queues.h"
#include "node/types/reservations.h"
#include "node/types/restore.h"
#include "node/types/rights.h"
#include "node/types/slots.h"
#include "node/types/usage.h"
#include "node/types/versions.h"
#include "raft/ids.h"

namespace brigade::node {

// The most limits that a cluster may have.
inline constexpr std::size_t kDeclaredLimitsMax = 10'000;

using bucket::BucketTerms;

// Begins a session. `attempt` counts the sessions that one process opened in this shard, so that a
// retried Open makes one account and a later session never revives an earlier one.
struct OpenSession {
  NodeId node;
  Boot boot;
  std::uint64_t start = 0;  // how often the node was started: a larger one proves others dead
  std::uint64_t attempt = 0;
  // How long after its end what it gave may still be used: assignments of proxies (protocol 5.7).
  base::Duration linger{0};
};

// The live process itself declares its session over and hands back what it had not spent.
struct ReturnedTokens {
  LedgerId ledger;
  Tokens tokens;  // the level
  // What was on its way between holder and ledger: grants above `granted` never came, and what the
  // shrink with this epoch cut counts unless its acknowledgement was applied first.
  Tokens granted = Tokens::micro(Tokens::kMaxMicro);
  Epoch epoch;
  Tokens surplus;
};
// The pool counts what comes back only from `stamp` on: its holder minted until then.
struct ReturnSession {
  ShardTime stamp{0};
  Account account;
  Boot boot;
  std::vector<ReturnedTokens> returned;
};

// The session's time is over: its rights return to the pool, with zero tokens.
struct ReclaimSession {
  ShardTime stamp{0};
  Account account;
};

// Rights on their way down: still counted until acknowledged (protocol 4.2).
struct ShrinkShare {
  LedgerId ledger;
  Account account;
  Rate rate;  // absolute, at most what is held
  Tokens size;
};
struct AckShrink {
  LedgerId ledger;
  Account account;
  Epoch epoch;
  Tokens size;     // what the holder keeps: the target, or more while its leases take more (L11)
  Tokens surplus;  // cut from the level and frozen since adoption
  // The same of the rate; below the target: the target. Assignments take it.
  Rate rate;
};
struct GrowShare {
  LedgerId ledger;
  Account account;
  Rate more_rate;
  Tokens more_size;
  Tokens tokens;  // at most more_size, so that level + in flight never exceeds the right to hold
};
using ShareChange = std::variant<ShrinkShare, AckShrink, GrowShare>;
// One log entry for everything that a shard's leader changes in one turn.
struct ChangeShares {
  ShardTime stamp{0};
  std::vector<ShareChange> changes;
};

// What the owner of a limit's buckets has in memory, to go on from there.
struct LimitBuckets {
  std::string limit;
  bool per_key = false;
  bool implicit = false;  // CL.THROTTLE: no configuration declares it
  BucketTerms terms;      // implicit limits only, derated
  bucket::KeyListing buckets;
  bool part = false;  // only these keys: the others are as they were
};
// Amounts by key. In a Handover or a Configure: logged ahead and not spent, so they go back into
// their buckets.
struct KeyCredit {
  KeyHash key;
  Tokens amount;
};
struct LimitCredits {
  std::string limit;
  std::vector<KeyCredit> keys;
};

// What is said of one key of a limit from now on (protocol 4.9). Only the key's shard knows it.
struct KeyChange {
  enum class Act : std::uint8_t {
    kDeclare,   // by the limits file
    kOverride,  // by hand
    kReset,     // nothing: its bucket is whole again
    kForget     // no terms at all, and its text is erased
  };
  Act act = Act::kDeclare;
  LedgerId id;
  std::string key;  // as clients write it
  // Without `terms` what was said before ends. For kOverride see after_command() in key_layers.h.
  OverrideRule rule;
  KeyHash request;         // kReset: one effect for each
  bool by_client = false;  // kReset: the limit must have `client_reset`
};

// Declares limits. The shard of a limit's name decides about it, the others copy that (protocol
// 4.8). The shard's leader adds what it has in memory of the limits that change, and decides
// nothing of them until it is applied (protocol 4.5).
struct Configure {
  ShardTime stamp{0};
  std::vector<bucket::LimitSpec> limits;
  // Of each limit, in a copy: of the shard that decided. Older ones change nothing.
  std::vector<Version> versions;
  std::vector<std::string> dropped;
  bool prune = false;  // also drop every limit that this shard decides about and that is not listed
  std::vector<LimitBuckets> buckets;
  std::vector<LimitCredits> credits;
  std::vector<KeyChange> keys;
  // Limits of which the file says all: keys that are not among `keys` have no declared terms.
  std::vector<std::string> keys_of;
  std::optional<Restore> restore = {};
  std::vector<std::string> counted = {};  // limits that get counters; the leader lists them
  std::optional<TopUp> top_up = {};       // it comes alone
  std::int64_t wall_ms = 0;  // when it was proposed, from kCountersVersion on; 0: not known
};

// Strict mode: one effect per id while it is remembered; refusals are not (protocol 6.7).
struct StrictTake {
  LedgerId ledger;
  KeyHash id;    // hash of the client's id, or one that the requester made (request_ids.h)
  Tokens cost;   // >= 0
  Tokens floor;  // the class's reserve
  bool peek = false;
  bool reserve = false;       // what is not used comes back by a settlement of this id
  std::uint64_t holder = 0;   // the request that is charged: the requester's ticket
  bool charge = false;        // taken below zero, too
  std::string key_text = {};  // if the store needs it, and from kCustomersVersion on
  bool no_room = false;       // the leader has no memory for the key, if it is new
  std::string priority = {};  // the log then ignores `floor`
  bool only_counts = false;   // as in DecisionRequest; only of a limit with counters
  CallName call = {};         // these two from kCallsVersion on
  std::optional<UseReport> report = {};
  bool joins_next = false;  // the next take is of the same request, and both or neither are made
  bool is_hold = false;     // as in Reservation; from kRealCostVersion on

  [[nodiscard]] Tokens floor_in(const bucket::LimitSpec& policy) const {
    return priority.empty() ? floor : policy.kept_from(priority, policy.burst);
  }
};
// Ends the reservation of this id, once; an id that is not known is called off.
struct StrictSettle {
  LedgerId ledger;
  KeyHash id;
  Tokens actual;             // >= 0
  std::uint64_t holder = 0;  // not 0: only what this request was charged, and the id is free again
  Tokens cost;               // >= 0; of an acquire that nobody reserved: what may go back of it
  CallName call = {};        // these two as in SettlementRequest, from kCallsVersion on
  std::uint64_t settler = 0;
  bool calls_off = false;  // as in SettlementRequest
  CallStep step = {};
};
struct StrictBatch {
  ShardTime stamp{0};
  std::vector<StrictTake> takes;
  std::vector<StrictSettle> settles;  // after the takes
  // Not 0: the leader is short of memory, and the oldest beyond so many are forgotten.
  std::uint32_t ids_kept = 0;
  std::uint32_t reservations_kept = 0;
  std::int64_t wall_ms = 0;  // the leader's, for notices; 0 in a shard without counters

  [[nodiscard]] bool saves_memory() const {
    return ids_kept > 0 || reservations_kept > 0 ||
           std::any_of(takes.begin(), takes.end(), [](const auto& take) { return take.no_room; });
  }
};

// Slow keys are spent only once that is logged (protocol 6.3): each takes a chunk out of a key's
// bucket, which the shard's leader then spends in memory.
struct AheadSpend {
  LedgerId ledger;
  BucketTerms implicit;  // of CL.THROTTLE, whose name stands for them; a size of zero: declared
  Tokens amount;         // below zero: goes back, its leader will not spend it
  // Not 0: nothing is spent, but all buckets of the limit are in this window from now on.
  std::int64_t window = 0;
};
// Opens or closes a limit's allowance (protocol 6.15).
struct AllowanceChange {
  std::string limit;
  bool per_key = false;
  BucketTerms implicit;  // as in AheadSpend
  Tokens amount;         // what any key may spend unlogged from now on; zero closes it
  bool deduct = false;   // first takes the open allowance from every key
};
// A key takes what it has spent to the table of the group that it matches now (protocol 4.11).
struct KeyMove {
  LedgerId from;
  std::string to;
};
// One log entry for all keys of a turn; without any, it moves shard time on, so that what was
// minted until now survives this leader. Applied in the order: allowances, spent, corrections,
// spends, moves, texts.
struct SpendAhead {
  ShardTime stamp{0};
  std::vector<AheadSpend> spends;
  std::vector<LimitCredits> spent = {};  // from open allowances
  std::vector<AllowanceChange> allowances = {};
  std::vector<WindowCorrections> corrections = {};  // of the windows that `spends` end
  std::vector<KeyText> texts = {};
  std::vector<KeyMove> moves = {};
};

// Also what is stored of it.
struct SetOverride {
  std::string limit;
  NodeId node;
  OverrideRule rule;
  friend bool operator==(const SetOverride&, const SetOverride&) = default;
};
struct ClearOverride {
  std::string limit;
  NodeId node;
  std::int64_t expires_ms = 0;  // not 0: only the one that ends then, not one set since
};

// Planned rotation (protocol 3.8): the old leader's last word before it transfers leadership.
struct HandoverSession {
  Account account;
  base::Duration remaining{0};
};
// The copies of a forwarded request of which only one may be charged (protocol 6.1).
struct Attempt {
  std::uint64_t sender = 0;  // the asking process
  std::uint64_t number = 0;  // ascends in that process; 0: the leader does not check it
};
// What an owner remembers of its DecisionReply to a request that it has charged (protocol 6.1).
struct ChargedRequest {
  struct Details {
    Tokens overdraft = {};
    base::Duration retry_after{0};
    bucket::BucketTerms own = {};
    bool refused = false;  // a cost that was used already is charged all the same
    bool exempt = false;
    friend bool operator==(const Details&, const Details&) = default;
  };
  std::uint64_t ticket = 0;
  Tokens remaining;
  Details details;
  Attempt attempt = {};
};
struct ForgottenCharges {
  Attempt highest;  // of one sender
  base::Duration age{0};
};
struct HandedCharge {
  ChargedRequest request;
  base::Duration age{0};
};
struct Handover {
  // The most keys of `limits` and `credits` together, also in a Configure.
  static constexpr std::size_t kKeysMax = 32'768;

  ShardTime stamp{0};
  std::vector<HandoverSession> sessions;  // one that is not listed waits in full
  std::vector<LimitBuckets> limits;       // spent in memory; one that is not listed starts empty
  // Of keys; `since` is how old each is. One that is not listed is spent.
  std::vector<Reservation> reservations;
  // How long leaders have handed over to each other without a gap: nobody spent an implicit limit
  // that is not listed for at least this long.
  base::Duration unbroken{0};
  std::vector<LimitCredits> credits;
  // Of a limit or key that has marks and is not listed, the holders are asked (protocol 9.5).
  std::vector<HandedSlots> slots = {};
  // Counts towards bans, and bans that no entry has yet (protocol 12.2).
  std::vector<bucket::CountedRefusals> refusals = {};
  std::vector<BanRecord> bans = {};
  std::vector<HandedCharge> charges = {};        // the oldest first
  std::vector<ForgottenCharges> forgotten = {};  // covers those that are not listed
  std::int64_t refusals_at_ms = 0;         // when they were listed, by the wall clock; 0: not known
  std::vector<OpenAdvance> advances = {};  // their reservations are among `reservations`
  std::vector<HandedQueue> queues = {};
  std::vector<AllowanceChange> allowances = {};  // closed by now; the next leader opens them again
};
struct CancelHandover {};

// Raises or lowers the high-water marks of slots (protocol 9.3).
struct MarkSlots {
  ShardTime stamp{0};
  std::vector<SlotMark> marks;
  std::vector<LearnedSlots> learned = {};  // protocol 9.7
};

// The cluster forgets a node for good: it gets no session and no replica again.
struct RemoveNode {
  ShardTime stamp{0};
  NodeId node;
};

// All members know this version: what needs it may be logged from here on.
struct RaiseVersion {
  ClusterVersion version = kOldestVersion;
};

// Where a walk through a store's records goes on: among those of which there may be millions.
struct RecordPosition {
  enum class Part : std::uint8_t {
    kOthers,
    kReservations,
    kIds,
    kBuckets,
    kUsage,
    kPlanKeys,
    kCounters,
    kNotices,  // from the number `key.low` on
    kWindows,  // from `key` on; if `bucket.begun`, from its entry of the time `bucket.key.low`
    kRefunds
  };
  Part part = Part::kOthers;
  KeyHash key;  // of kOthers, `low` is how many have been visited
  // From kBuckets on: at this limit, and if that is begun at this key.
  struct Bucket {
    std::string limit;
    bool per_key = false;
    bool begun = false;
    KeyHash key;
    friend bool operator==(const Bucket&, const Bucket&) = default;
  };
  Bucket bucket = {};
  friend bool operator==(const RecordPosition&, const RecordPosition&) = default;
};
// At this entry, each replica looks at its records from there on (shard/state_check.h).
struct CheckState {
  RecordPosition from;
};
// What a replica found at the CheckState with this index.
struct StateChecked {
  raft::Index at;
  raft::ReplicaId replica;
  std::uint64_t hash = 0;
};

using Command =
    std::variant<OpenSession, ReturnSession, ReclaimSession, ChangeShares, Configure, StrictBatch,
                 SetOverride, ClearOverride, Handover, CancelHandover, RemoveNode, SpendAhead,
                 RaiseVersion, CheckState, StateChecked, MarkSlots, ChangeBans, LogCounters>;

// Whether requests make many such entries, of which only the leader reads the effect
// (protocol 6.7).
[[nodiscard]] inline bool is_routine(const Command& command) {
  return std::holds_alternative<SpendAhead>(command) ||
         std::holds_alternative<StrictBatch>(command) ||
         std::holds_alternative<LogCounters>(command) || std::holds_alternative<MarkSlots>(command);
}

// The first version of the cluster in which this may be logged (protocol 8.5). RaiseVersion is
// known to whoever knows what it raises to.
[[nodiscard]] ClusterVersion needed_version(const Command& command);

// ---- what applying them answers ----

enum class Applied : std::uint8_t {
  kDone,
  kRefused,    // would break an invariant or names what is not there; nothing changed
  kDuplicate,  // had its effect before
  // Strict limits:
  kNoRoom,    // for another key: max_keys
  kNotYet,    // nodes still have shares of a limit that was spread
  kNotStrict  // the limit is strict no more: ask again
};

struct StrictAnswer {
  Applied applied = Applied::kRefused;
  bool admitted = false;
  Tokens remaining;
  base::Duration retry_after{0};
  BucketTerms own;                // of a key with terms of its own; a size of 0: of its limit
  Tokens overdraft;               // of a charge: what was not taken
  base::Duration window_left{0};  // as in DecisionReply; the leader adds it
  base::Duration empty_in{0};     // likewise
  std::uint64_t call = 0;         // as in DecisionReply
  bool costlier = false;          // its id was admitted with a smaller cost
  bool is_late = false;           // as in DecisionReply
  bool spared = false;            // it only looked, because a take that it is joined to is refused
  bool is_held_up = false;        // as in Decision; the leader adds it
  Tokens extra = {};              // as in Decision
};

struct Outcome {
  Applied applied = Applied::kDone;
  Account account;                    // OpenSession
  std::vector<Applied> changes;       // ChangeShares, SpendAhead: one per change or spend
  std::vector<StrictAnswer> answers;  // StrictBatch: one per take
  std::vector<Settled> settled;       // StrictBatch: one per settlement
  std::string reason;                 // Configure: why it, or a part of it, was refused
  Version version;                    // Configure: the shard's configuration now
  // Of a Configure that only overrides one key, from kLayersVersion on.
  KeyLayers layers = {};
  KeyLayers removed = {};
  std::optional<ToppedUp> topped_up = {};

  // Ends the reason of a refusal that passes by itself (G7). Released leaders send this text too.
  static constexpr std::string_view kPasses = "try again shortly";
  [[nodiscard]] bool is_premature() const {
    return applied == Applied::kRefused && reason.ends_with(kPasses);
  }
};

}  // namespace brigade::node
