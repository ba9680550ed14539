// What operators ask of a node and what they are told: plain values that client protocols turn into
// JSON.
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <optional>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "base/boxed.h"
#include "bucket/limit_spec.h"
#include "node/types/explanation.h"
#include "node/types/messages.h"
#include "node/types/rights.h"
#include "node/types/usage_view.h"

namespace brigade::node {

struct Addresses {
  std::string peer;
  std::string redis;  // "off" when nothing listens
  std::string http;
  std::string envoy;
};
struct Location {
  std::string region;
  std::string zone;
};
// Who a member is: what gossip says of others, and a node of itself.
struct MemberInfo {
  NodeId id;
  std::string name;
  std::string state;  // alive, suspect, dead, left
  Addresses addresses;
  Location home;
  bool live = false;                        // alive or suspect: worth talking to
  ClusterVersion version = kOldestVersion;  // the newest that its program knows
  std::string program = {};                 // "0.1.0"; empty: not known
  bool guest = false;                       // it stores no shard (protocol 8.11)
  std::uint32_t starts = 0;                 // tells its processes apart; not sent
  bool has_cluster_key = false;             // a guest whose keys file controls the cluster
};

// ---- status (docs/reference/monitoring.md) ----
struct MemberView {
  MemberInfo info;
  LoadReport load;
  bool draining = false;         // hands its rights back and admits nothing
  std::uint32_t votes = 0;       // shards in which it is a voter, dead or alive
  bool has_other_users = false;  // than most members that live
  bool lacks_users = false;      // it lives and has none, while another member has some
  // From kGuestKeysVersion on, what is left of the move to guest keys.
  bool needs_guest_key = false;
  bool needs_new_key = false;  // it accepts a cluster key that a guest has had
};
struct ShardView {
  std::uint32_t id = 0;
  std::string leader;  // a node's name; empty when unknown
  std::uint64_t term = 0;
  double leader_since_s = 0;
  std::vector<std::string> voters;
  std::vector<std::string> outgoing;    // voters that are being replaced or removed
  std::vector<std::string> learners;    // on their way to vote
  std::optional<std::uint64_t> commit;  // nullopt without a replica here
  std::optional<std::uint64_t> applied;
  // What is wrong with single copies, by member.
  std::vector<std::pair<std::string, std::string>> problems = {};
  // In a cluster with several regions: the one without which the shard has no quorum.
  std::optional<std::string> needs_region = {};
  std::vector<std::string> caught_up = {};  // members that answered, and have nearly all of its log
};
struct BucketView {
  std::string node;
  BucketReport report;
  std::vector<std::pair<std::string, Tokens>> lent_to = {};  // its loans, by the borrower's name
};
struct LimitView {
  bucket::LimitSpec spec;
  std::uint32_t shard = 0;
  PoolReport pool;
  // The worst node's |lent - borrowed| / (lent + borrowed), in total.
  bucket::Permille lend_balance = 0;
  std::vector<BucketView> buckets;
  std::optional<AdaptStatus> adapt = {};  // of an adaptive limit that a leader reports
  SlotsStatus slots = {};                 // of a limit with `in_flight`
  std::optional<WatchStatus> watch = {};  // of a limit with `watch` that its leader reports
  std::int64_t paused_until_ms = 0;       // of a limit without keys; 0: it is not paused
};
struct ThrottleView {
  std::vector<std::pair<std::string, ThrottleReport>> nodes;  // by name
};
struct BreakerView {
  std::string node;
  std::string peer;
  BreakerReport report;
};
struct BreakersView {
  std::vector<BreakerView> opened;   // those that ever did; the others are closed
  std::vector<std::string> unknown;  // members that did not answer
};
// A change that the node's own files ask for, and that the cluster has refused.
struct SkippedView {
  std::string limit;
  std::string source;  // the flag of those files
  std::string reason;
  std::string command;  // that completes the change
};
struct StatusView {
  std::int64_t as_of_ms = 0;  // wall clock, filled by the caller
  MemberInfo node;            // that was asked
  std::string version;
  double uptime_s = 0;
  base::ClusterId cluster_id;
  std::string cluster_name;
  ClusterVersion cluster_version = 0;  // of the shard that is behind; zero: no leader said it
  std::vector<MemberView> members;
  std::vector<ShardView> shards;
  std::vector<LimitView> limits;
  // Set if `limits` may not be all of the cluster: how many limits the request matched.
  std::optional<std::size_t> limits_total;
  std::vector<ChangeEvent> changes;  // of limits and overrides, oldest first
  // CL.THROTTLE, unless the request or the user's permissions leave it out.
  std::optional<ThrottleView> throttle = {};
  std::optional<BreakersView> breakers = {};  // unless the user's permissions leave them out
  bool limits_incomplete = false;  // the node may lack limits, or have old ones (protocol 4.14)
  std::string clock_wait = {};     // Node::clock_wait(), filled by the caller
  std::vector<SkippedView> skipped = {};  // likewise
};

struct Explanation {
  std::string limit;
  std::string key;
  std::int64_t as_of_ms = 0;
  std::optional<LimitView> view = {};  // missing for CL.THROTTLE
  // Also missing if the key's shard has no leader: only it knows whether the key has own terms.
  std::optional<ExplainedTerms> terms = {};
  std::optional<OverrideRule> pin = {};  // of the slots or the adaptive rate

  // Of the bucket. Without a key, a limit with `per: key` has none.
  Reason refusing = Reason::kNone;  // why a request of cost 1 would be refused now
  bool drained = false;             // the node that was asked could not look
  std::optional<ExplainedLevel> level = {};
  std::optional<Duration> ban_left = {};  // not known in shadow mode
  std::optional<std::uint32_t> shard = {};
  std::string leader = {};  // empty: none answered
  std::vector<ExplainedShare> shares = {};
  std::vector<OpenAdvance> advances = {};
  std::optional<KeyUsage> use = {};  // of a quota; it always has its `window`

  LastRefusal last_refusal = {};
  std::string refused_by = {};                 // the node that the client asked
  std::int64_t refusals_since_ms = 0;          // no later refusal is forgotten
  std::vector<std::string> silent_nodes = {};  // members whose refusals are not known
};

// ---- commands ----
struct PutLimits {
  std::vector<bucket::LimitSpec> limits;
  bool prune = false;       // also delete every limit that is not listed
  std::string spared = {};  // with `prune`, limits whose names begin so stay; empty: none do
  std::vector<std::string> dropped = {};  // also delete these, if they exist and are not listed
  bool erase = false;                     // it may erase bills and plans (bucket/erasure.h)
  // A limit that cannot change keeps its stored terms, and the rest applies. For requests whose
  // reply no operator reads.
  bool skips_refused = false;
  // The limits whose customers' plans and blocks the new ones may get. None: all.
  std::function<bool(const std::string& limit)> may_copy_from = {};
};
struct DeleteLimit {
  std::string name;
  bool erase = false;  // as in PutLimits
};
struct Override {
  std::string limit;
  std::string node;  // a member's name; empty: it is about a key
  OverrideRule rule;
  std::string key = {};
  bucket::Window window = bucket::Window::kNone;  // of the limit: a key's burst is then a quota
  // Of a key, in a listing. `rule` is its highest layer.
  KeyLayers layers = {};
  std::vector<std::string> missing_plans = {};  // that they name, and the limit does not have
  bool replaces_timed = false;  // in a command: a client has read the layer `timed`, and edited it
};
struct PutOverride {
  Override override_;
};
struct DeleteOverride {
  std::string limit;
  std::string node;
  std::string key = {};              // in place of a node
  KeyLayer layer = KeyLayer::kNone;  // the only one that is removed
};
// Of keys: all of them, one limit's, or one.
struct ListOverrides {
  std::string limit = {};
  std::string key = {};
};
// The keys that have a plan, a calendar or a block, of one limit or of all.
struct ListPlans {
  std::string limit = {};
  std::string key = {};  // only this one; it needs a limit
  KeyFilter filter = KeyFilter::kAll;
};
struct PlanEntry {
  std::string limit;
  std::string key;
  std::string plan = {};        // empty: none
  bool declared = false;        // that plan is from the limit's `keys`
  bool blocked = false;         // by hand
  std::int64_t ends_ms = 0;     // of that plan; 0: it lasts
  bucket::KeyStart start = {};  // as far as it fits the limit's window
  std::string next_plan = {};
  std::int64_t next_ms = 0;
  std::string trial_plan = {};
  std::int64_t trial_ends_ms = 0;
  base::Boxed<OverrideRule> block = {};  // only at the node that made the list
};
// In no order. A key may come twice, from two leaders.
struct PlanList {
  std::vector<PlanEntry> entries;
};
// Gives many keys a plan or a calendar. Nothing changes unless all of them are valid.
struct SetPlans {
  std::vector<Override> keys;
  bool only_check = false;
};
// Removes a key's terms and its text. What it has spent stays, under its hash.
struct ForgetKey {
  std::string key;
  std::vector<std::string> limits;
  std::string reason = {};
};
// A full bucket: a key's, or the only one of a limit without keys.
struct ResetBucket {
  std::string limit;
  std::string key;
  bool only_ban = false;   // lifts the key's ban, and leaves its bucket as it is
  bool by_client = false;  // it needs `client_reset`, and is no audit event
};
// Gives a key of a calendar quota tokens beyond it, once for each id.
struct AddCredit {
  std::string limit;
  std::string key;
  base::Tokens amount;  // below zero: it takes credit away
  std::string id;
  bool this_window = false;
  std::int64_t wall_ms = 0;
};
struct Transfer {
  std::string limit;
  std::string from;
  std::string to;
  base::Tokens amount;
};
struct Drain {
  bool undo = false;  // the node takes part again
};
struct Leave {};
struct Remove {
  std::string node;
};
// A shard that has lost most of its voters for good goes on from the copy here.
struct RecoverShard {
  ShardId shard;
  bool confirmed = false;  // else it is only told what would be lost
  int withhold = 0;        // percent of its burst that every bucket loses
  std::int64_t wall_ms = 0;
};
// Which keys are refused most.
struct ListRefused {
  std::string limit;
};
// One page of the bans that are in force.
struct ListBans {
  BansQuery query;
};
struct BanList {
  std::vector<BanRecord> bans;
  std::optional<KeyHash> next = {};  // BansQuery::after of the next page; nullopt: this is the last
};
// One page of a backup. Without a cursor it is the first.
struct ReadBackup {
  std::string cursor;
  std::int64_t wall_ms = 0;
};
// One step of a restore: kBegin, kClear while shards are pending, kLoad for each page, kFinish.
struct RestoreBackup {
  enum class Step : std::uint8_t { kBegin, kClear, kLoad, kFinish };
  Step step = Step::kBegin;
  std::uint64_t number = 0;  // what kBegin answered
  bool replace = false;      // kBegin: also if the cluster has limits
  bool erase = false;        // kBegin: also if those have bills or plans
  std::string page;          // encoded; the backup's first page, except for kLoad
  std::int64_t wall_ms = 0;
};
struct GetStatus {
  bool keys = false;            // also the terms that keys are declared with
  std::string limit;            // only this limit; empty: all that match
  bool buckets = true;          // false: limits as they are declared, without pools and buckets
  std::size_t most = SIZE_MAX;  // of more limits: the busiest, or without buckets the first
  std::function<bool(const std::string& limit)> matches = {};  // none: all do
  // Without buckets, it lists the limits, and needs all of them. Unless this is set.
  bool is_of_cluster = false;
};

using AdminRequest =
    std::variant<GetStatus, PutLimits, DeleteLimit, PutOverride, DeleteOverride, ListOverrides,
                 Transfer, Drain, Leave, Remove, ResetBucket, ListRefused, RecoverShard, ReadBackup,
                 RestoreBackup, ListUsage, Explain, ListBans, AddCredit, ListNotices, ListPlans,
                 SetPlans, ForgetKey>;

// A limit as it was and as it is, with the keys that it declares. Nullopt: there is none.
struct ChangedLimit {
  std::optional<bucket::LimitSpec> before;
  std::optional<bucket::LimitSpec> after;
  bool confirmed = true;  // false: its shard did not answer, and may commit the change or not
};
// What a limit with `per: key` has got by a request.
struct LimitGain {
  bool is_new = false;                  // it had no keys before, or did not exist
  std::vector<std::string> plans = {};  // sorted
};
// What a request did to limits.
struct ChangedLimits {
  static constexpr std::size_t kListedMax = 20;
  std::vector<ChangedLimit> listed;
  // Beyond those.
  std::size_t more = 0;
  std::size_t more_unconfirmed = 0;
  // These two are by name, and of all limits.
  std::map<std::string, LimitGain> gains = {};
  std::map<std::string, std::string> skipped = {};  // why, with PutLimits::skips_refused
};

struct Refusal {
  enum class Kind : std::uint8_t { kBadRequest, kNotFound, kConflict, kUnavailable };
  Kind kind = Kind::kBadRequest;
  std::string message;         // what is wrong and what to do
  ChangedLimits changed = {};  // before a shard failed in the middle of the request
  bool unconfirmed = false;    // it timed out after it was submitted, and may still take effect

  static Refusal bad_request(std::string why) { return {Kind::kBadRequest, std::move(why)}; }
  static Refusal not_found(std::string why) { return {Kind::kNotFound, std::move(why)}; }
  static Refusal conflict(std::string why) { return {Kind::kConflict, std::move(why)}; }
  static Refusal unavailable(std::string why) { return {Kind::kUnavailable, std::move(why)}; }
};
// Committed everywhere it must; `laggards` are live members that do not serve it yet, and shards
// ("shard 3") that have no leader to copy it.
struct Done {
  std::uint64_t version = 0;
  std::vector<std::string> laggards;
  ChangedLimits changed = {};
  bool only_ban = false;  // a reset lifted a ban, and the key has no bucket
  bool repeated = false;  // credit with this id was added before
  // After an override of a key was set or cleared, from kLayersVersion on.
  KeyLayers layers = {};
  KeyLayers removed = {};
  std::optional<ToppedUp> topped_up = {};  // its amount is that of this command
  std::vector<std::string> warnings = {};
};
struct Transferred {
  base::Tokens amount;
};
struct EncodedPage {
  std::string bytes;
};
struct Restored {
  std::uint64_t number = 0;
  // Shards that are not empty yet; after kFinish, members that do not serve the limits yet.
  std::vector<std::string> pending = {};
  std::vector<std::string> skipped = {};  // what of the page has no place in this cluster, and why
};

using AdminReply =
    std::variant<Refusal, Done, StatusView, Transferred, std::vector<Override>, RefusedReport,
                 EncodedPage, Restored, UsageView, Explanation, BanList, NoticeList, PlanList>;

}  // namespace brigade::node
