#include "sim/cluster/checkers/checkers.h"

#include <algorithm>

#include "bucket/limit_kind.h"
#include "node/cluster/guest_gate.h"
#include "node/store/key_limits.h"

namespace brigade::sim {
namespace {

// Beyond this many watched buckets, a world spends most of its time checking them.
constexpr std::size_t kManyBuckets = 32;
constexpr std::uint64_t kEventsPerRound = 64;

}  // namespace

Checkers::Checkers(Scene scene)
    : scene_(std::move(scene)),
      limits_(scene_.shards()),
      view_(scene_, limits_, [this](node::ShardId shard, const node::Command& command) {
        note_applied(shard, command);
      }) {}

void Checkers::declare(bucket::LimitSpec spec) {
  if (bucket::kind_of(spec) == bucket::LimitKind::kStrict) {
    strict_ = true;
    admissions_.expect_late({.limit = spec.name, .key = {}});
  }
  limits_.declare(std::move(spec));
}

void Checkers::asks_for(const Bucket& bucket) {
  limits_.add_key(bucket);
  const bucket::LimitSpec* spec = limits_.find(bucket.limit);
  if (spec != nullptr && bucket::kind_of(*spec) == bucket::LimitKind::kStrict) {
    admissions_.expect_late(bucket);
  }
}

void Checkers::sent(const Machine& from, const node::Send& send) {
  leases_.sent(from.id, send);
  decisions_.sent(from.id, send);
  const auto is_host = [&](const Machine* one) { return one->id == send.to && !one->guest; };
  if (from.guest && from.node->config().rules.bug == node::Bug::kNone &&
      std::ranges::any_of(scene_.machines(), is_host)) {
    if (node::PeerMessage copy = send.message; !node::admit_from_guest(copy)) {
      fail("a host drops a guest's message of kind " + std::to_string(copy.index()));
    }
  }
}

void Checkers::crashed(const Machine& machine) {
  leases_.crashed(machine);
  reservations_.crashed(machine);
}

void Checkers::spent_by(const std::string& priority, const Bucket& bucket, Tokens cost,
                        TimePoint asked) {
  admissions_.spent(bucket, cost, asked);
  classes_.spent_by(priority, bucket, cost);
}

void Checkers::watch() {
  view_.watch();
  bound_.watch();
  taken_.assign(view_.watched().size(), {});
  for (const Watched& one : view_.watched()) {
    const bool changes = limits_.fastest(one.spec) > base::Rate{};
    if (taken_.size() > kManyBuckets && !changes &&
        bucket::kind_of(limits_.spec(one.spec)) == bucket::LimitKind::kPrepaid) {
      taken_[one.number].now = &admissions_.taken(one.bucket);
    }
  }
}

// Among many buckets, a prepaid one of a limit that never changed is checked only when tokens were
// taken from it, and once a round. It refills so slowly that a token too many is still there then.
bool Checkers::is_due(const Watched& one) {
  Taken& taken = taken_[one.number];
  return taken.now == nullptr || std::exchange(taken.checked, *taken.now) != *taken.now ||
         scene_.totals().events % kEventsPerRound == 0;
}

void Checkers::check() {
  view_.update();
  if (strict_) {
    view_.note_stamps();  // a strict reservation counts from the stamp of its entry
  }
  reservations_.update();
  for (const Watched& one : view_.watched()) {
    if (!is_due(one)) {
      continue;
    }
    bound_.check(one);
    classes_.check(one);
    if (const auto size = view_.policy(one).slow ? losses_.check(one) : std::nullopt) {
      bound_.count_lost_as_spent(one, *size);
    }
  }
  lowerings_.end_event();
  if (scene_.totals().events % kEventsPerRound == 0) {
    view_.check_nodes();
    leases_.forget_ended();
  }
}

Tokens Checkers::tokens_of(const std::string& limit) {
  watch();
  const std::vector<Watched>& watched = view_.watched();
  const auto one = std::find_if(watched.begin(), watched.end(),
                                [&](const auto& each) { return each.id.limit == limit; });
  return one == watched.end() ? Tokens{} : spendable_.at_nodes(*one);
}

// ---- log entries that change what a bucket may admit ----

void Checkers::note_applied(node::ShardId shard, const node::Command& command) {
  if (const auto* ahead = std::get_if<node::SpendAhead>(&command)) {
    for (const node::AllowanceChange& allowance : ahead->allowances) {
      scene_.totals().allowances += allowance.amount > Tokens{} ? 1 : 0;
      scene_.totals().deductions += allowance.deduct ? 1 : 0;
    }
  } else if (const auto* counted = std::get_if<node::LogCounters>(&command)) {
    for (const node::CounterUpdate& update : counted->updates) {
      for (const node::BegunWindow& window : update.windows) {
        window.step == node::BegunWindow::Step::kReturn
            ? windows_.return_to(shard, update.limit, window.number)
            : note_window(shard, update.limit, window.number);
      }
      scene_.totals().allowances += update.act == node::CounterUpdate::Act::kOpen ? 1 : 0;
    }
  } else if (const auto* batch = std::get_if<node::StrictBatch>(&command)) {
    for (const node::StrictSettle& settle : batch->settles) {
      decisions_.applied(settle);
    }
  } else if (const auto* change = std::get_if<node::Configure>(&command)) {
    windows_.configure(shard, *change);
    for (const bucket::LimitSpec& spec : change->limits) {
      lowerings_.note_burst(spec.name, spec.burst);
    }
    for (const node::KeyChange& key : change->keys) {
      note_key(key);
    }
  }
}

void Checkers::note_window(node::ShardId shard, const std::string& limit, std::int64_t window) {
  if (window == 0 || !windows_.begin(shard, limit, window)) {
    return;
  }
  for (const Watched& one : view_.watched()) {
    if (one.home == shard && one.bucket.limit == limit) {
      admissions_.queue(one.bucket).restart(scene_.now());
    }
  }
}

void Checkers::note_key(const node::KeyChange& change) {
  const auto found = limits_.keys().find(change.id.key);
  if (found == limits_.keys().end()) {
    return;
  }
  const Bucket& bucket = found->second;
  losses_.forget(bucket);
  if (change.act != node::KeyChange::Act::kReset) {
    const auto& terms = change.rule.terms;
    const Tokens burst = terms && terms->sets_rate() && !terms->blocked()
                             ? terms->burst
                             : limits_.find(bucket.limit)->burst;
    lowerings_.note_burst(node::TableId::name_of_key(change.id), burst);
  } else if (resets_.insert(change.request).second) {
    // An operator's grant: the bucket starts anew. One that is repeated is none.
    ++scene_.totals().resets;
    admissions_.queue(bucket).restart(scene_.now());
    lowerings_.restart(bucket);
  }
}

}  // namespace brigade::sim
