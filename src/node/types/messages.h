// What nodes say to each other about rights, loans and decisions. (Raft's and gossip's own messages
// travel beside these.) Every message may be lost, doubled, reordered or late: each names the
// session, epoch, sequence or ticket that makes a stray one harmless.
#pragma once

#include <compare>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <variant>
#include <vector>

#include "base/hashed_name.h"
#include "base/time.h"
#include "bucket/lease_policy.h"
#include "bucket/token_lease.h"
#include "node/types/adapt_messages.h"
#include "node/types/adapt_status.h"
#include "node/types/advances.h"
#include "node/types/backup_page.h"
#include "node/types/clock_messages.h"
#include "node/types/commands.h"
#include "node/types/decision.h"
#include "node/types/history_reports.h"
#include "node/types/loans.h"
#include "node/types/published.h"
#include "node/types/records.h"
#include "node/types/rights.h"
#include "node/types/settlements.h"
#include "raft/messages.h"

namespace brigade::node {

// ---- sessions (protocol 3) ----

struct OpenSessionRequest {
  ShardId shard;
  Boot boot;
  std::uint64_t start = 0;
  std::uint64_t attempt = 0;
  base::Duration linger{0};
};
struct OpenSessionReply {
  ShardId shard;
  Boot boot;
  std::uint64_t attempt = 0;
  Account account;  // zero: refused, ask again later
};

// What a node says to a shard's leader of its bucket of one limit.
struct DemandReport {
  LedgerId ledger;
  bucket::BucketState own;
  BucketTotals totals;
  bool pressed = false;               // too busy to be given more
  std::vector<Rate> classes = {};     // the demand of each, if the limit has reserves
  std::optional<Rate> forecast = {};  // the most that it expects soon (protocol 7.5)
  std::optional<Rate> ceiling = {};   // the most that it admits (protocol 10.4)
  bool claims_part = false;  // it wants an equal part, however little it uses (protocol 7.6)
};
// A bucket that the node has, and which of its rights were adopted; none: the epoch is 0.
struct Confirmation {
  LedgerId ledger;
  Epoch epoch;
};
// One per shard; all of one leader node's shards travel together. Without an account it only asks
// which limits there are.
struct RenewRequest {
  ShardId shard;
  Account account;
  Boot boot;
  std::int64_t sent = 0;  // the sender's own fast clock, echoed; nobody else interprets it
  Version config_known;
  std::vector<Confirmation> confirmed;
  std::vector<DemandReport> demands;
  std::vector<ShardId> missing = {};  // other shards, whose limits the sender lacks (protocol 4.14)
};
struct RenewReply {
  ShardId shard;
  Account account;
  Boot boot;
  std::int64_t sent = 0;
  bool live = false;     // the session holds for tau from `sent`
  bool gone = false;     // the account does not exist any more: the session is over
  bool removed = false;  // the cluster removed this node for good
  base::Duration tau{0};
  Version config_version;
  std::vector<ConfigRecord> limits;  // changed since config_known, whose home is this shard
  bool all_limits = false;     // `limits` are all of this shard: what is not among them was deleted
  std::vector<Rights> rights;  // not confirmed yet
  std::vector<std::string> no_lend;  // limits that an override keeps this node from lending
  std::vector<LedgerId> closed;  // confirmed, but not there (any more): deleted, or back at home
  KeySeed seed = {};
  std::vector<std::string> no_borrow = {};  // like `no_lend`
  std::vector<ClusterLevel> levels = {};
  std::vector<AssuredShare> assured = {};
  std::vector<ConfigRecord> copies = {};    // of the limits with keys whose home is `missing`
  bool answers_copies = false;              // it answers a request for those, and no renewal
  std::vector<std::string> contended = {};  // limits in lasting overload (protocol 7.6)
};
// A limit changed: ask again now instead of at the next renewal. Answered when it is served.
struct ConfigHint {
  ShardId shard;
  Version version;
  bool served = false;  // the answer: the sender serves this version
};

// The sender does not lead this shard; it believes that `leader` does (zero: it does not know).
struct LeaderHint {
  ShardId shard;
  NodeId leader;
  std::uint64_t term = 0;
};

// ---- rights (protocol 4.1) ----

struct RightsNotice {
  ShardId shard;
  Account account;
  std::vector<Rights> rights;
};
// What a node has adopted of its rights.
struct ShrunkNotice {
  ShardId shard;
  Account account;
  std::vector<AckShrink> shrunk;
  std::vector<Confirmation> grown;
};

// ---- token leases (protocol 5) ----

// What one node knows of another's bucket.
struct PeerBucket {
  NodeId node;
  bucket::BucketState state;
  base::Duration age{0};  // since the other one said so
};
// A node wants tokens of a limit, or of a key, until a short expiry. The leader of a limit's shard
// also answers who has some; a key's leader is the only one who has.
struct LeaseRequest {
  LedgerId ledger;
  Version version;
  std::uint64_t number = 0;  // of the request: one answer each (L6)
  Account account;           // the borrower's; zero: none
  bucket::LendRequest wants;
  std::uint8_t priority = 0;  // index into the limit's classes, 0: none
  bool by_hand = false;       // an operator's transfer: the lender's own need does not count
  bool waits = false;         // the borrower has requests above all that it has
  bool load_moved = false;    // its load has just jumped
  bucket::BucketState own;
  std::vector<bucket::LeaseReport> reports;           // of leases that this node gave it
  std::shared_ptr<const bucket::LimitSpec> implicit;  // of a key: CL.THROTTLE's limit; else none
  std::uint64_t seed_generation = 0;                  // of the seed that hashed the key
  std::string key_text = {};                          // of a key whose limit has patterns
  // What the borrower admits, if its requests come sooner than they are told to. Otherwise zero.
  Rate served = {};
};
struct LeaseReply {
  LedgerId ledger;
  std::uint64_t number = 0;
  std::uint64_t lease = 0;  // the giver's name of the lease
  Tokens amount;            // zero: nothing was lent
  base::Duration lasts{0};  // from the first send of the request on (L3)
  bool urgent = false;      // the giver lacks the room: it wants to hear at once what is spent
  bucket::BucketState own;  // the giver's, afterwards
  bool dry = false;         // the shard's leader says that nobody has tokens
  std::vector<PeerBucket> others;  // the shard's leader names who has
  LoanRefusal refusal = LoanRefusal::kUnstated;
};
// What became of leases, for their giver.
struct LeaseReturn {
  LedgerId ledger;
  std::vector<bucket::LeaseReport> reports;
};
// A node's load has moved: for the leader of the limit's shard, ahead of the next renewal.
struct LoadNotice {
  Account account;
  DemandReport report;
};
// The leader of the limit's shard tells a node that it had sent away who has tokens now.
struct TokensFound {
  LedgerId ledger;
  PeerBucket peer;
};

// ---- decisions taken elsewhere: home keys and strict limits (protocol 6) ----

// The copies of a forwarded request that one refusal answers for good (protocol 6.1).
struct Round {
  std::uint64_t number = 0;  // ascends in the asking process; 0: the leader does not check it
  std::uint64_t term = 0;    // no leader of a later term decides it
};
struct DecisionRequest {
  ShardId shard;
  Ticket ticket = 0;
  LedgerId ledger;
  Tokens cost;
  std::string priority;
  bool peek = false;
  KeyHash id;  // strict limits and reservations: one effect per id
  std::shared_ptr<const bucket::LimitSpec> implicit;  // CL.THROTTLE: what its name stands for
  bool reserve = false;  // what is not used comes back by a settlement of this id
  bool charge = false;   // it was used already: taken below zero, too
  SlotAsk slot = {};
  // Of a strict limit without keys: the client's id as release b7c2029 hashed it. Else zero.
  KeyHash former_id = {};
  std::uint64_t seed_generation = 0;  // of the seed that hashed the key
  // The first bucket::kKeyMax bytes of the key, if the asking node knows that the limit
  // needs_key_text(). Otherwise empty.
  std::string key_text = {};
  BanAsk ban = {};
  Attempt attempt = {};
  bool strict = false;  // only the log may decide this attempt; otherwise only an owner
  Round round = {};
  base::Duration attempt_age{0};  // if the attempt began in an earlier term; otherwise zero
  bool only_counts = false;  // it is served anyway, and only adds to the key's use (protocol 6.23)
  base::Boxed<AdvanceAsk> advance = {};
  base::Duration sent{0};  // on its sender's slow line; zero: it is decided however late it comes
  CallName call = {};
  base::Boxed<std::optional<UseReport>> report = {};  // it then has `charge`, and admits nothing
  base::Boxed<QueueAsk> queue = {};                   // of a request that may wait, or has waited
  bool repeatable = false;                            // a proxy may send other tries of `call`
  // Of a joint request: its other parts, which have none of their own. They share its shard, its
  // attempt and its round.
  std::vector<DecisionRequest> others = {};
  bool shadow = false;   // of such a part: its refusal does not stop the other parts
  bool is_hold = false;  // as in Reservation

  [[nodiscard]] bool is_excused(Verdict verdict) const {
    return shadow && verdict != Verdict::kUnknownLimit;
  }
};
struct DecisionReply {
  Ticket ticket = 0;
  bool elsewhere = false;  // not the leader: nothing was taken, ask `leader`
  bool unknown = false;    // may or may not have been taken: ask again under the same id
  NodeId leader;
  Verdict verdict = Verdict::kRefused;
  Reason reason = Reason::kNone;  // with kRefused, unless it is kEmpty
  Tokens remaining;               // below zero: in debt
  base::Duration retry_after{0};
  bool again = false;   // another request with this id, or another copy of this one, was charged
  bool exempt = false;  // admitted without taking tokens or a slot
  BucketTerms own;      // of a key with terms of its own; a size of 0: it has its limit's
  Tokens overdraft;     // of a charge: what was not taken
  SlotAnswer slots = {};
  base::Duration banned_for{0};  // the rest of a ban, a pause or a block; at most `retry_after`
  // This copy took nothing, and the leader cannot tell whether another one of its attempt did.
  bool declined = false;
  bool strict = false;  // with `declined`: the limit is strict
  // The round that is refused or, with `elsewhere`, sent back. The latter has the leader's term.
  Round round = {};
  base::Duration window_left{0};  // of a key with a calendar of its own, or a sliding window
  base::Duration empty_in{0};     // as in Decision
  AdvanceGrant advance = {};
  bool logged = false;     // an owner's reply has waited for a commit
  std::uint64_t call = 0;  // not 0: the owner keeps the call, under this CallName::number
  std::vector<DecisionReply> others = {};  // to those of a joint request, if it was decided
  bool spared = false;  // this part was only looked at, because another one was or may be refused
  bool has_place = false;   // in the queue, and its turn comes within its wait (protocol 15.2)
  bool is_held_up = false;  // as in Decision
  Tokens extra = {};        // likewise
  bool is_late = false;     // not sent: the request was refused because its call had ended
};
// Of a joint request, or of its reply. The first part is 0.
template <class Joint>
Joint& part_at(Joint& joint, std::size_t at) {
  return at == 0 ? joint : joint.others[at - 1];
}
// What one turn asks of one node, or answers to it.
template <class One>
struct Batch {
  static constexpr std::size_t kMost = 512;
  std::vector<One> all;
};
using DecisionRequests = Batch<DecisionRequest>;
using DecisionReplies = Batch<DecisionReply>;
using DeputyRequests = Batch<DeputyRequest>;
using DeputyReplies = Batch<DeputyReply>;

// ---- slots (protocol 9) ----

// Ends a slot, or all that have one name. Any node sends it, until it is answered.
struct SlotSettleRequest {
  ShardId shard;
  Ticket ticket = 0;
  KeyHash id;
  bool named = false;     // `id` is a name
  bool all_used = false;  // the cost was as reserved, whatever `actual` says
  Tokens actual;
  bucket::Outcome outcome = bucket::Outcome::kOk;
};
struct SlotSettleReply {
  Ticket ticket = 0;
  bool elsewhere = false;  // not the leader: nothing happened, ask `leader`
  bool unknown = false;    // may or may not have happened: ask again
  NodeId leader;
  SettleReply reply;
  LedgerId ledger;            // of a slot that was settled
  std::string key_text = {};  // with an overdraft, if the leader knows it
  Excess excess = Excess::kUncounted;
};
// Starts the `hold` of a slot again. Any node sends it, until a SlotSettleReply answers.
struct SlotRenewRequest {
  ShardId shard;
  Ticket ticket = 0;
  KeyHash id;
  bool disowns = false;             // its holder seems to be gone for good
  std::optional<Tokens> cost = {};  // of its call so far
};
// The owner tells the slot's holder, which answers the request.
struct SlotRenewed {
  ShardId shard;
  std::uint64_t term = 0;
  std::uint64_t boot = 0;  // of the holder
  KeyHash id;
  base::Duration hold{0};
  NodeId asked_by;
  Ticket ticket = 0;
};
// A new leader asks a holder for its open slots, in the order of their ids.
struct SlotsQuery {
  ShardId shard;
  std::uint64_t term = 0;
  KeyHash after;
};
struct SlotsReport {
  static constexpr std::size_t kMost = 2048;
  struct One {
    LedgerId ledger;
    OpenSlot slot;
  };
  ShardId shard;
  std::uint64_t term = 0;  // of the query, like `after`
  std::uint64_t boot = 0;
  KeyHash after;
  bool more = false;  // others follow the last one
  std::vector<One> slots;
};
// Has a holder's marks lowered to its open slots. It is sent until a SlotSettleReply answers.
struct LastMarksRequest {
  ShardId shard;
  Ticket ticket = 0;
  std::uint64_t boot = 0;
};
// Tells a holder which of its slots were settled through other nodes. It may be lost.
struct SlotsEnded {
  std::vector<KeyHash> ids;
};

// ---- control plane ----

struct ProposeRequest {
  ShardId shard;
  Ticket ticket = 0;
  Command command;
  std::uint64_t sender = 0;  // the asking process
  std::uint64_t term = 0;    // no leader of a later term accepts it; 0: every copy is accepted
};
struct ProposeReply {
  Ticket ticket = 0;
  bool elsewhere = false;  // not the leader: nothing happened, ask `leader`
  bool unknown = false;    // may or may not have happened
  NodeId leader;
  Outcome outcome;
};
// Moves tokens by hand: the receiver pulls through the ordinary loan protocol.
struct TransferRequest {
  Ticket ticket = 0;
  std::string limit;
  NodeId from;
  Tokens amount;
};
struct TransferReply {
  Ticket ticket = 0;
  Tokens amount;
  std::string reason;  // why less than asked
};
struct SurveyRequest {
  Ticket ticket = 0;
  bool keys = false;         // also which keys have terms of their own
  LedgerId only = {};        // of these: one limit's, or one key
  std::string refused = {};  // also which keys of this limit are refused most
  // Buckets and pools of some limits are enough: of those that are named, and the buckets of so
  // many of the busiest.
  bool partial = false;
  std::vector<std::string> limits = {};
  std::uint32_t busiest = 0;
  std::string explain = {};       // also this limit's last refusal, and its planned shares
  std::uint64_t explain_key = 0;  // the refusal of this key (DecisionHistory::id_of); 0: of any
  std::string users = {};         // also the largest users of this limit
  std::int64_t users_since_ms = 0;
  BansQuery bans = {};
  std::uint32_t keys_per_shard = 0;  // in a page, which begins at `keys_from`; 0: all
  LedgerId keys_from = {};
  bool only_overrides = false;  // keys without an override may be left out
  NoticesQuery notices = {};
  KeyFilter filter = KeyFilter::kAll;
};
struct BucketReport {
  LedgerId ledger;
  Rate rate;
  Tokens size;
  Tokens level;
  BucketTotals totals;
  Rate offered;     // admitted, refused and waiting
  Tokens shadowed;  // of totals.refused: let through, since the limit was in shadow
  RequestCounts requests = {};
  std::vector<Loan> loans = {};
  std::optional<CeilingReport> ceiling = {};
  WaitReport waits = {};
};
// The tokens that clients have asked of one node with CL.THROTTLE since it started.
struct ThrottleReport {
  Tokens admitted;
  Tokens refused;
  Rate offered;
  RequestCounts requests = {};
};
struct ReplicaReport {
  ShardId shard;
  std::uint64_t term = 0;
  bool leads = false;
  std::uint64_t commit = 0;
  std::uint64_t applied = 0;
  base::Duration leader_for{0};
  std::vector<NodeId> voters;
  std::vector<NodeId> outgoing;  // voters on their way out
  std::vector<NodeId> learners;
  ClusterVersion version = kOldestVersion;
  std::string problem;  // why it stands still, or what else is wrong with it; mostly empty
  raft::EntryId log_end;
};
struct PoolReport {
  LedgerId ledger;
  Rate rate;
  Tokens size;
  Tokens level;
  Rate effective_rate;
  Tokens effective_burst;
  // Of the last quarter minute or so: Jain's index of admitted / offered per node, and the worst
  // shortfall against the max-min fair part.
  bucket::Permille jain = 1000;
  bucket::Permille max_min_gap = 0;
};
// A change of a limit, or of an override, as operators are told of it.
struct ChangeEvent {
  std::int64_t at_ms = 0;       // wall clock of the node that was asked, since 1970
  std::string node;             // that was asked
  std::string who;              // a user, or the address of a client
  std::string limit;            // empty: several, in one event; "shard 3": not a limit
  std::string member;           // whose bucket the override is about; empty: the limit itself
  std::string key;              // likewise, of a key
  std::string from;             // as it was; empty: it was not there
  std::string to;               // as it is now; empty: it is gone
  std::uint64_t forgotten = 0;  // not 0: earlier events must not name the key with this hash_of()
  friend auto operator<=>(const ChangeEvent&, const ChangeEvent&) = default;

  [[nodiscard]] static std::uint64_t hash_of(std::string_view key) {
    return base::hash_key(key, 0).low | 1U;
  }
};
// Without a ticket nobody asked: it tells of changes only.
struct SurveyReply {
  Ticket ticket = 0;
  std::vector<BucketReport> buckets;
  std::vector<ReplicaReport> replicas;
  std::vector<PoolReport> pools;           // of the shards led here
  std::vector<SetOverride> overrides;      // of the limits whose home is led here
  std::vector<ChangeEvent> changes;        // the latest that are known here
  std::vector<KeyRecord> keys;             // of the shards led here, if they were asked for
  RefusedReport refused;                   // likewise, as this node was asked
  std::vector<AdaptStatus> adapting = {};  // of the shards led here
  std::vector<SlotsStatus> slots = {};     // by limit, of the shards that are or were led here
  std::vector<WatchStatus> watches = {};   // of the limits whose home is led here
  ThrottleReport throttle = {};
  ExplainReport explained = {};
  UsersReport users = {};
  // Of the shards led here: those that were asked for, or else the pauses of whole limits.
  std::vector<BanRecord> bans = {};
  LedgerId keys_end = {};  // `keys` may lack this one and later ones; no limit: it lacks none
  std::vector<ShardNotices> notices = {};    // of the shards led here, if they were asked for
  std::vector<BreakerReport> breakers = {};  // those that have ever opened

  [[nodiscard]] bool has_more_keys() const { return !keys_end.limit.empty(); }
};

// ---- backups (protocol 11.1) ----

// Only a leader with authority answers. Repeated until one does.
struct BackupRequest {
  ShardId shard;
  Ticket ticket = 0;
  BackupPosition from;
};
// All tokens that a spread limit's pool has granted to its present shares.
struct GrantedTokens {
  std::string limit;
  Tokens tokens;
};
struct BackupReply {
  Ticket ticket = 0;
  RestoreState restore;
  KeySeed seed;
  bool has_limits = false;
  bool has_throttles = false;  // slow keys of CL.THROTTLE
  BackupPage page;
  std::vector<GrantedTokens> spread;  // the page's spread limits, whose shares it counts as spent
  bool more = false;                  // this part of the shard goes on at `next`
  BackupPosition next;
  std::string protected_limit;  // in a summary: one with `protect` whose home is this shard
};

// ---- replicas (protocol 3.11) ----

// The committed configuration of the shard has no place for this replica, and never will again.
struct ReplicaGone {
  ShardId shard;
  raft::ReplicaId replica;
  bool node_removed = false;  // nor for any other of its node
};
// A part of the snapshot that a leader sends to a replica far behind.
struct SnapshotPart {
  static constexpr std::size_t kBytes = std::size_t{256} << 10U;

  ShardId shard;
  raft::ReplicaId from;
  raft::ReplicaId to;
  raft::Term term;
  raft::EntryId last;
  raft::ConfState conf;
  std::uint64_t number = 0;  // of the snapshot; its sender uses none twice in a term
  std::uint64_t offset = 0;  // of the bytes in its state
  base::Bytes bytes;         // records, cut anywhere (base/packed_pairs.h)
  bool ends = false;         // with this part
};
struct SnapshotHave {
  ShardId shard;
  raft::ReplicaId from;  // the receiver of the parts
  raft::ReplicaId to;
  std::uint64_t number = 0;
  std::uint64_t have = 0;  // bytes, from the beginning
};

using PeerMessage =
    std::variant<OpenSessionRequest, OpenSessionReply, RenewRequest, RenewReply, ConfigHint,
                 LeaderHint, RightsNotice, ShrunkNotice, LeaseRequest, LeaseReply, DecisionRequests,
                 DecisionReplies, ProposeRequest, ProposeReply, TransferRequest, TransferReply,
                 SurveyRequest, SurveyReply, ReplicaGone, SnapshotPart, SnapshotHave,
                 SettlementRequest, SettlementReply, LeaseReturn, LoadNotice, TokensFound,
                 ForwardedSettleRequest, ForwardedSettleReply, SlotSettleRequest, SlotSettleReply,
                 SlotsQuery, SlotsReport, SlotsEnded, AdaptReports, AdaptNotices, BackupRequest,
                 BackupReply, UsageRequest, UsageReply, SlotRenewRequest, SlotRenewed,
                 AdvanceRecall, DeputyRequests, DeputyReplies, ClockQuery, ClockReply, QueueUpdate,
                 QueueNews, QueueNotice, WaitersMoved, LastMarksRequest>;

}  // namespace brigade::node
