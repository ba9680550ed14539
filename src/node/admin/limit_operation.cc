#include "node/admin/limit_operation.h"

#include <algorithm>

#include "base/coverage.h"
#include "node/admin/cluster_status.h"
#include "node/admin/commands.h"
#include "node/admin/key_commands.h"
#include "node/admin/override_checks.h"
#include "node/admin/propose_step.h"
#include "node/decide/local_limits.h"
#include "node/decide/sessions.h"

namespace brigade::node {
namespace {

constexpr Duration kEntryPatience = base::seconds(10);
constexpr Duration kServedPatience = base::seconds(5);
// An unanswered entry is proposed again after a pause that doubles: a leader that is only slow
// applies each repetition.
constexpr Duration kFirstRepeat = base::milliseconds(300);
constexpr Duration kLongestRepeat = base::milliseconds(1200);
// A refused entry is not tried again if its next refusal could come too late to be reported.
constexpr Duration kRefusalTakes = base::milliseconds(600);
constexpr Duration kRedirectPause = base::milliseconds(30);
// Nodes that disagree about a leader make news of one with each redirect.
constexpr Duration kNewLeaderPause = base::milliseconds(5);
constexpr Duration kProposeRestAfter = base::milliseconds(1);
constexpr Duration kServedEvery = base::milliseconds(10);  // gossip wakes nobody
// Limits that a node applies for one batch, in all of its replicas together.
constexpr std::size_t kAppliedPerBatch = 2048;
constexpr std::size_t kPatternsPerLimit = 64;     // so many cost about as much as a limit
constexpr std::size_t kPatternsPerTurn = 20'000;  // each shard gets its own copy of them

KeyChange declaration(const bucket::LimitSpec& limit, std::size_t at, const KeySpace& space) {
  const bucket::NamedKeyTerms& one = limit.keys[at];
  return {.act = KeyChange::Act::kDeclare,
          .id = {.limit = limit.name, .key = space.hash(one.key)},
          .key = one.key,
          .rule = {.terms = one.terms}};
}

class DeleteLimitCommand final : public LimitOperation {
 public:
  DeleteLimitCommand(AdminContext& context, const DeleteLimit& request)
      : LimitOperation(context, {.dropped = {request.name}, .erase = request.erase}),
        request_(request) {}

  std::optional<Refusal> start(Ticket ticket, Instant now) override {
    const auto mistake = mistake_in(request_, context_.declared(request_.name));
    return mistake ? mistake : LimitOperation::start(ticket, now);
  }

 private:
  DeleteLimit request_;
};

}  // namespace

CommandPtr make_command(AdminContext& context, PutLimits request) {
  return std::make_unique<LimitOperation>(context, std::move(request));
}

CommandPtr make_command(AdminContext& context, const DeleteLimit& request) {
  return std::make_unique<DeleteLimitCommand>(context, request);
}

std::size_t LimitOperation::batch_size(std::uint32_t shards) {
  return std::clamp<std::size_t>(kAppliedPerBatch / shards, 32, 512);
}

LimitOperation::LimitOperation(AdminContext& context, PutLimits request)
    : AdminCommand(context),
      node_(context.node),
      sessions_(context.sessions),
      plan_(node_, context.limits.configs(), std::move(request), batch_size(node_.config.shards)) {}

std::optional<Refusal> LimitOperation::start(Ticket /*ticket*/, Instant now) {
  begin(Step::kProbe, kEntryPatience, now);
  // A node that has just started would take a quota for a new limit, and erase its bills.
  const auto is_known = [this](ShardId shard) { return sessions_.knows_limits_of(shard); };
  if (!plan_.is_one_entry() ||
      !(plan_.may_erase() || std::ranges::all_of(plan_.homes(), is_known))) {
    for (const ShardId shard : plan_.homes()) {
      entries_.try_emplace(shard);
    }
  }
  return std::nullopt;
}

void LimitOperation::begin(Step step, Duration patience, Instant now) {
  step_ = step;
  timer_.start(patience, now);
  pause_ = kFirstRepeat;
}

// ---- inputs ----

void LimitOperation::on_propose_reply(NodeId from, const ProposeReply& reply, Instant now) {
  const auto entry = std::find_if(entries_.begin(), entries_.end(), [&](const auto& one) {
    return one.second.ticket == reply.ticket && reply.ticket != 0;
  });
  if (entry == entries_.end()) {
    return;
  }
  const ShardId shard = entry->first;
  const Outcome& outcome = reply.outcome;
  if (reply.elsewhere || reply.unknown) {
    node_.outbox.leaders().redirected(shard, from, reply.leader);
    entry->second.ticket = 0;  // answers to its repetitions must not redirect again
    entry->second.refused.clear();
    timer_.wake_by(now.slow + kRedirectPause);
    return;
  }
  if (outcome.applied == Applied::kRefused) {
    const std::string why = outcome.reason.empty() ? "refused by the token store" : outcome.reason;
    if (!outcome.version && (step_ != Step::kKeys || outcome.is_premature())) {
      // The plan found room, so the shard still has copies of deleted limits. Its leader drops
      // them within a second. Or its in-memory buckets must refill first (G7).
      COVERED("a shard refuses limits for which the cluster has room");
      entry->second.refused = why;
      return;
    }
    refusal_ = Refusal::conflict(why);  // it took the limits, but not all of their keys
  }
  entries_.erase(entry);
  if (step_ != Step::kCopy && step_ != Step::kKeys) {
    decided(shard, outcome.version);
  }
  if (entries_.empty()) {
    timer_.wake_at = now.slow;
  }
}

void LimitOperation::on_survey_reply(NodeId /*from*/, const SurveyReply& survey) {
  keys_.on_reply(survey);
}

void LimitOperation::on_limits_served(NodeId member, const ConfigHint& hint) {
  served_.note(member, hint);
  if (step_ == Step::kCatchUp || step_ == Step::kServe) {
    timer_.wake_at = TimePoint{};
  }
}

void LimitOperation::on_new_leader(Instant now) {
  timer_.wake_by(now.slow + kNewLeaderPause);
}

void LimitOperation::decided(ShardId shard, Version version) {
  versions_[shard] = std::max(versions_[shard], version);
  for (std::size_t i = first_; i < end_; ++i) {
    if (PlannedLimit& limit = plan_.limits()[i]; limit.home == shard) {
      limit.state = PlannedLimit::State::kDecided;
      limit.version = version;
    }
  }
}

// Each member renews at once, and says when it serves the version.
void LimitOperation::hint_members(ShardId shard) {
  const ConfigHint hint{.shard = shard, .version = versions_.at(shard)};
  node_.outbox.send(node_.config.id, hint);
  for (const auto& [id, peer] : node_.members.peers()) {
    if (peer.live) {
      node_.outbox.send(id, hint);
    }
  }
}

// ---- before the first change ----

bool LimitOperation::catch_up(Instant now) {
  for (const auto& [shard, version] : versions_) {
    if (sessions_.of(shard).config_known() >= version) {
      continue;
    }
    if (timer_.expired(now)) {
      refusal_ = no_leader_commits(shard);
    }
    timer_.wake_at = now.slow + kServedEvery;
    return false;
  }
  std::set<std::string> keyed = plan_.keyed_limits();
  begin(keyed.empty() ? Step::kCompare : Step::kSurvey, kEntryPatience, now);
  if (!keyed.empty()) {
    const KeyFilter filter = plan_.concerns_customers() ? KeyFilter::kAll : KeyFilter::kDeclared;
    keys_.start(std::move(keyed), {.filter = filter}, now);
  }
  return true;
}

// A shard without a leader does not keep the others from changing.
bool LimitOperation::await_keys(Instant now) {
  if (auto page = keys_.next_page(now)) {
    plan_.heard(*std::move(page));
  }
  if (keys_.running()) {
    return false;
  }
  plan_.missed(keys_.silent());
  begin(Step::kCompare, kEntryPatience, now);
  return true;
}

bool LimitOperation::compare(Instant now) {
  if (!plan_.compare()) {
    return false;
  }
  std::set<const LimitPlan*>& in_flight = context_.plans_in_flight;
  refusal_ =
      plan_.refusal() ? plan_.refusal() : plan_.check_count({in_flight.begin(), in_flight.end()});
  if (!refusal_) {
    in_flight.insert(&plan_);
    begin_batch(now);
  }
  return !refusal_;
}

// ---- batches ----

// Keys that end come before the new ones, which may need their places.
void LimitOperation::add(PlannedLimit& limit, ShardId shard, Configure& command) const {
  if (!limit.change.after) {
    command.dropped.push_back(limit.name());
    return;
  }
  bucket::LimitSpec& after = *limit.change.after;
  command.limits.push_back(limit.in_steps ? without_keys(after) : after);
  if (keeps_plans_) {
    command.limits.back().plans = plans_of_both(*limit.change.before, after);
  }
  if (shard != limit.home) {
    command.versions.push_back(limit.version);
  }
  if (limit.in_steps) {
    return;
  }
  const std::uint64_t placement = ShardMap::placement(limit.name());
  for (const KeyChange& ended : limit.keys.ended) {
    if (ShardMap::home_of(placement, ended.id.key, node_.config.shards) == shard) {
      command.keys.push_back(ended);
    }
  }
}

bool LimitOperation::is_in_steps() {
  return first_ < end_ && plan_.limits()[first_].in_steps;
}

void LimitOperation::finish_entries() {
  if (is_in_steps()) {
    return;
  }
  const KeyCommands keys(node_.config.key_seed, node_.config.shards);
  for (auto& [shard, entry] : entries_) {
    keys.declare(entry.command, shard);
  }
}

// Deletions have batches of their own: every shard must have dropped them before it has room.
void LimitOperation::begin_batch(Instant now) {
  std::vector<PlannedLimit>& limits = plan_.limits();
  first_ = end_;
  keys_sent_ = 0;
  if (first_ == limits.size()) {
    begin(Step::kServe, kServedPatience, now);
    for (const auto& [shard, version] : versions_) {
      hint_members(shard);
    }
    return;
  }
  begin(Step::kDecide, kEntryPatience, now);
  const bool declares = limits[first_].change.after.has_value();
  const std::size_t most = plan_.is_one_entry() ? SIZE_MAX : batch_size(node_.config.shards);
  for (std::size_t size = 0;
       end_ < limits.size() && size < most && limits[end_].change.after.has_value() == declares;
       ++end_) {
    PlannedLimit& limit = limits[end_];
    if (end_ > first_ && (limit.in_steps || limits[first_].in_steps)) {
      break;
    }
    if (limit.in_steps && limit.change.before) {
      const std::size_t both =
          plans_of_both(*limit.change.before, *limit.change.after).list().size();
      keeps_plans_ = both > limit.change.after->plans.list().size() && both <= bucket::kPlansMax;
    }
    limit.state = PlannedLimit::State::kProposed;
    add(limit, limit.home, entries_[limit.home].command);
    const std::size_t keys = declares ? limit.change.after->keys.size() : 0;
    size += 1 + (keys + limit.keys.ended.size()) / node_.config.shards;
    size += declares ? limit.change.after->match.list().size() / kPatternsPerLimit : 0;
  }
  finish_entries();
}

void LimitOperation::begin_copies(Instant now) {
  begin(Step::kCopy, kEntryPatience, now);
  for (std::uint32_t i = 0; i < node_.config.shards; ++i) {
    const ShardId shard(i);
    for (std::size_t at = first_; at < end_ && !behind_.contains(shard); ++at) {
      PlannedLimit& limit = plan_.limits()[at];
      if (limit.home != shard && limit.state == PlannedLimit::State::kDecided) {
        add(limit, shard, entries_[shard].command);
      }
    }
  }
  finish_entries();
}

bool LimitOperation::begin_key_step(Instant now) {
  PlannedLimit& limit = plan_.limits()[first_];
  const KeyDifferences& keys = limit.keys;
  const std::size_t count = keys.ended.size() + keys.changed.size();
  if (keys_sent_ == count) {
    if (!std::exchange(keeps_plans_, false)) {
      return false;
    }
    begin(Step::kDecide, kEntryPatience, now);
    add(limit, limit.home, entries_[limit.home].command);
    return true;
  }
  if (!behind_.empty()) {
    refusal_ = no_leader_commits(*behind_.begin());  // it may lack the plans of its keys
    return true;
  }
  begin(Step::kKeys, kEntryPatience, now);
  const KeySpace space(limit.name(), node_.config.key_seed);
  const std::size_t end = std::min(count, keys_sent_ + kKeysPerStep);
  for (; keys_sent_ < end; ++keys_sent_) {
    KeyChange change =
        keys_sent_ < keys.ended.size()
            ? keys.ended[keys_sent_]
            : declaration(*limit.change.after, keys.changed[keys_sent_ - keys.ended.size()], space);
    const ShardId shard = space.home(change.id.key, node_.config.shards);
    entries_[shard].command.keys.push_back(std::move(change));
  }
  return true;
}

void LimitOperation::give_up_entries() {
  for (const auto& [shard, entry] : std::exchange(entries_, {})) {
    if (step_ == Step::kCopy) {
      behind_.insert(shard);
      if (!entry.refused.empty()) {
        refusal_ = Refusal::conflict(entry.refused);
      }
      continue;
    }
    refusal_ = entry.refused.empty() ? no_leader_commits(shard) : Refusal::conflict(entry.refused);
    for (std::size_t i = first_; i < end_ && !entry.refused.empty() && step_ != Step::kKeys; ++i) {
      if (PlannedLimit& limit = plan_.limits()[i]; limit.home == shard) {
        limit.state = PlannedLimit::State::kPlanned;
      }
    }
  }
}

bool LimitOperation::propose_entries(Instant now) {
  std::size_t patterns = 0;
  for (auto& [shard, entry] : entries_) {
    if (entry.proposed || (!entry.refused.empty() && now.slow + kRefusalTakes > timer_.deadline)) {
      continue;
    }
    if (patterns >= kPatternsPerTurn) {
      return false;
    }
    entry.proposed = true;
    entry.refused.clear();  // this attempt may commit without a reply
    node_.outbox.propose(shard, entry.ticket, entry.command);
    for (const bucket::LimitSpec& limit : entry.command.limits) {
      patterns += limit.match.list().size();
    }
  }
  for (auto& [shard, entry] : entries_) {
    entry.proposed = false;
  }
  return true;
}

bool LimitOperation::await_entries(Instant now) {
  if (timer_.expired(now)) {
    give_up_entries();
  }
  if (!entries_.empty()) {
    if (!propose_entries(now)) {
      timer_.wake_at = now.slow + kProposeRestAfter;
      return false;
    }
    timer_.wake_at = now.slow + pause_;
    pause_ = std::min(2 * pause_, kLongestRepeat);
    return false;
  }
  if (refusal_) {
    return false;
  }
  if (step_ == Step::kProbe) {
    begin(Step::kCatchUp, kServedPatience, now);
    for (const auto& [shard, version] : versions_) {
      if (sessions_.of(shard).config_known() < version) {
        node_.outbox.send(node_.config.id, ConfigHint{.shard = shard, .version = version});
      }
    }
  } else if (step_ == Step::kDecide) {
    begin_copies(now);
  } else if (!is_in_steps() || !begin_key_step(now)) {
    if (end_ < plan_.limits().size()) {
      hint_members(plan_.limits()[first_].home);  // members take the limits batch by batch, too
    }
    begin_batch(now);
  }
  return true;
}

// ---- the answer ----

std::optional<AdminReply> LimitOperation::outcome(Instant now) {
  if (refusal_ && entries_.empty()) {
    if (is_in_steps() && plan_.limits()[first_].state == PlannedLimit::State::kDecided) {
      plan_.limits()[first_].state = PlannedLimit::State::kProposed;  // its keys are not all there
      refusal_->message += "; some keys of " + plan_.limits()[first_].name() +
                           " may be changed: send the request again for the rest";
    }
    const ChangedLimits& changed = refusal_->changed = plan_.take_changed();
    const std::size_t listed = static_cast<std::size_t>(
        std::count_if(changed.listed.begin(), changed.listed.end(),
                      [](const ChangedLimit& one) { return one.confirmed; }));
    if (listed + changed.more > 0) {
      refusal_->message += "; " + std::to_string(listed + changed.more) +
                           " of the limits are changed: send the request again for the rest";
    }
    return *std::move(refusal_);
  }
  if (step_ != Step::kServe) {
    return std::nullopt;
  }
  Done done{.laggards = served_.laggards(versions_, context_)};
  if (!done.laggards.empty() && !timer_.expired(now)) {
    timer_.wake_at = now.slow + kServedEvery;
    return std::nullopt;
  }
  for (const auto& [shard, version] : versions_) {
    done.version = std::max(done.version, version.value());
  }
  for (const ShardId shard : behind_) {
    done.laggards.push_back("shard " + std::to_string(shard.value()));
  }
  done.changed = plan_.take_changed();
  return done;
}

std::optional<AdminReply> LimitOperation::result(Instant now) {
  for (bool goes_on = true; goes_on && step_ != Step::kServe;) {
    goes_on = step_ == Step::kCatchUp   ? catch_up(now)
              : step_ == Step::kSurvey  ? await_keys(now)
              : step_ == Step::kCompare ? compare(now)
                                        : await_entries(now);
  }
  return outcome(now);
}

}  // namespace brigade::node
