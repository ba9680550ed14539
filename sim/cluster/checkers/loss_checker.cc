#include "sim/cluster/checkers/loss_checker.h"

#include <algorithm>
#include <cstdint>
#include <string>

#include "bucket/limit_kind.h"

namespace brigade::sim {
namespace {

// A chunk is overdrawn by what a second mints.
constexpr Duration kOverdrawn = base::seconds(1);
// A request is retried, or its reservation settled, for about this long.
constexpr Duration kRequestLasts = base::seconds(3);
// A leader may go on for this long after its bucket was last checked.
constexpr Duration kSeenWithin = base::milliseconds(200);
// So many crashes can empty a bucket.
constexpr std::uint64_t kCrashesMax = 20;

}  // namespace

void LossChecker::asked(const Bucket& bucket, node::Ticket ticket, Tokens cost) {
  const bucket::LimitSpec* spec = limits_.find(bucket.limit);
  if (spec != nullptr && bucket::is_owned(bucket::kind_of(*spec))) {
    requests_[bucket][ticket] = {.cost = cost, .at = scene_.now()};
  }
}

void LossChecker::answered(const Bucket& bucket, node::Ticket ticket) {
  if (const auto all = requests_.find(bucket); all != requests_.end()) {
    if (const auto request = all->second.find(ticket); request != all->second.end()) {
      request->second.answered = scene_.now();
    }
  }
}

const bucket::LimitSpec* LossChecker::prepaid_spec(const Watched& one,
                                                   const Decider& decider) const {
  const node::TokenStore& store = decider.replica->store();
  const node::OwnedBuckets& owned = *decider.replica->owned();
  const node::LedgerId& id = one.at_home;
  const node::ConfigRecord* config = store.policy_of(id.limit, id.key);
  const bool implicit =
      limits_.is_implicit_prepaid(one.spec) && store.buckets().find(id.limit, id.key) != nullptr;
  const bucket::LimitSpec* spec = config != nullptr ? &config->spec
                                  : implicit        ? &limits_.spec(one.spec)
                                                    : nullptr;
  // A crash also loses the refunds of a regional key's advances.
  if (spec == nullptr || spec->blocked() || spec->regional ||
      bucket::kind_of(*spec) != bucket::LimitKind::kPrepaid) {
    return nullptr;
  }
  // Until the key's record has moved to this table, its tokens are out of reach but not lost (G3).
  const bool unmoved = !store.buckets().left_behind(spec->name, id.key, store.meta().stamp).empty();
  // A counter has the cost of a request before its answer leaves.
  const node::UnloggedCounters* const unlogged = owned.quotas().log().find(id.limit);
  const bool waits = unmoved || (unlogged != nullptr && unlogged->waiting > 0) ||
                     owned.changing(id.limit, id.key) || store.shares_outstanding(id.limit) ||
                     owned.ahead().allowances().inherited(spec->name) > Tokens{};
  return waits ? nullptr : spec;
}

// `until`: the crashed leader saw no later request.
Tokens LossChecker::cost_of_crash(const Bucket& bucket, const bucket::LimitSpec& spec,
                                  const LastLeaderView& last, TimePoint until) {
  Tokens largest = std::max(Tokens::whole(1), spec.burst.scaled(5, 100));
  Tokens unanswered;
  for (const auto& [ticket, request] : requests_[bucket]) {
    if (request.at + kAppliedWithin < last.since || request.at > until) {
      continue;
    }
    largest = std::max(largest, request.cost);
    if (request.at + kRequestLasts >= last.since && request.answered > last.at) {
      unanswered += request.cost;
    }
  }
  return largest + unanswered + spec.rate.over(kOverdrawn);
}

void LossChecker::compare(const Watched& one, const Decider& decider, const bucket::LimitSpec& spec,
                          const LastLeaderView& last, const LastLeaderView& next) {
  const Tokens lost = last.left - next.left - (next.taken - last.taken);
  scene_.totals().worst_loss = std::max(scene_.totals().worst_loss, lost);
  const bool planned = follows_handover(*decider.replica, last.term, scene_.codec());
  Tokens may_lose = scene_.rounding();
  if (!planned) {
    // Leaders in between may have crashed before they were seen to decide.
    const std::uint64_t crashes = std::min(kCrashesMax, next.term.value() - last.term.value());
    const Tokens each =
        cost_of_crash(one.bucket, spec, last, crashes == 1 ? last.at + kSeenWithin : next.at);
    const Duration unstamped = std::max(Duration::zero(), Duration(last.stamp - next.stamp));
    may_lose += each.scaled(static_cast<std::int64_t>(crashes), 1) + spec.rate.over(unstamped);
  } else {
    // The turn that hands over may first admit held requests whose clients have given up, and
    // nobody counts those. A leader that holds requests is not seen to decide, so they may be later
    // than `last`. A request that the bucket could pay for was not refused.
    for (const auto& [ticket, request] : requests_[one.bucket]) {
      const Duration before = std::max(Duration::zero(), last.at - request.at);
      const bool held = request.answered == base::kNever && before <= kRequestLasts &&
                        last.left - spec.rate.over(before) >= request.cost;
      may_lose += held ? request.cost : Tokens{};
    }
  }
  if (lost > may_lose) {
    scene_.fail(
        "a new leader lost " + std::to_string(lost.as_double()) + " tokens of " + one.id.limit +
        " " + one.bucket.key +
        (planned ? " in a handover" : " (at most " + std::to_string(may_lose.as_double()) + ")") +
        " at " + std::to_string(scene_.elapsed_us()) + " us");
  }
}

std::optional<Tokens> LossChecker::check(const Watched& one) {
  const std::vector<Decider>& deciders = view_.deciders(one.home);
  const bucket::LimitSpec* spec = deciders.empty() ? nullptr : prepaid_spec(one, deciders.front());
  if (spec == nullptr) {
    return std::nullopt;
  }
  const Decider& decider = deciders.front();
  const node::Replica& replica = *decider.replica;
  const node::ConfigRecord* config = replica.store().policy_of(one.id.limit, one.at_home.key);
  LastLeaderView& last = last_leaders_[one.bucket];
  const bool is_new = last.term != replica.core().term();
  const LastLeaderView next{.term = replica.core().term(),
                            .version = config == nullptr ? node::Version{} : config->version,
                            .since = is_new ? scene_.now() : last.since,
                            .at = scene_.now(),
                            .stamp = replica.stamp(decider.now).value_or(node::ShardTime{}),
                            .left = level_at(replica, one.at_home, decider.now),
                            .taken = admissions_.taken(one.bucket)};
  if (is_new && last.term != raft::Term{} && last.version == next.version) {
    compare(one, decider, *spec, last, next);
  }
  last = next;
  return is_new ? std::optional(spec->burst + spec->debt()) : std::nullopt;
}

}  // namespace brigade::sim
