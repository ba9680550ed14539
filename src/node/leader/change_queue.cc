#include "node/leader/change_queue.h"

#include <algorithm>
#include <utility>

#include "node/owner/premature_change.h"
#include "node/store/shard_restore.h"

namespace brigade::node {
namespace {

constexpr std::size_t kConvertedAtOnce = 64;  // limits
// A search that finds nothing may have passed thousands of keys of other limits.
constexpr base::Duration kHurryAgain = base::milliseconds(20);

}  // namespace

bool ChangeQueue::add(const Requester& origin, Configure command, Instant now) {
  if (changes_.size() >= kMost) {
    return false;
  }
  advances_.expect(command, now);
  changes_.push_back({.origin = origin, .command = std::move(command)});
  return true;
}

Configure ChangeQueue::without_premature(std::vector<KeyChange> keys, ShardTime stamp,
                                         Instant now) const {
  const LeadersTables tables{context_.store, owned_.in_memory(), stamp, now};
  std::erase_if(keys, [&](const KeyChange& key) {
    const Configure one{.keys = {key}};
    return why_premature(one, tables, context_.rules.bug) || advances_.why_premature(one, now);
  });
  return {.keys = std::move(keys)};
}

void ChangeQueue::expire_overrides(std::int64_t wall_ms, ShardTime stamp, Instant now) {
  if (rotation_.under_way()) {
    return;
  }
  for (const auto& [name, one] : context_.store.overrides()) {
    const std::int64_t expires_ms = one.rule.expires_ms;
    if (expires_ms > 0 && expires_ms <= wall_ms) {
      context_.work.proposals.emplace_back(
          ClearOverride{.limit = one.limit, .node = one.node, .expires_ms = expires_ms});
    }
  }
  const TokenStore& store = context_.store;
  Configure change = without_premature(store.key_limits().ended(wall_ms), stamp, now);
  // It may wait behind other changes, since it removes only what has ended.
  const auto is_ours = [](const auto& queued) { return !queued.origin; };
  if (!change.keys.empty() && std::ranges::none_of(changes_, is_ours)) {
    changes_.push_back({.origin = {}, .command = std::move(change)});
  }
}

void ChangeQueue::hurry_expiries(ShardTime stamp, Instant now) {
  const std::int64_t wall_ms = owned_.quotas().wall_ms(now);
  const TokenStore& store = context_.store;
  if (now.slow < next_hurry_ || rotation_.under_way() || owned_.change_under_way() ||
      !store.key_limits().has_ended(wall_ms)) {
    return;
  }
  const auto holds_requests = [&](const LedgerId& id) {
    const ConfigRecord* const own = store.key_limits().find(id.key);
    return store.awaits_plan(id.limit, id.key, wall_ms) || (own != nullptr && own->spec.blocked());
  };
  const auto is_hurried = [&](const Change& one) {
    return !one.origin && !one.command.keys.empty() &&
           std::ranges::all_of(one.command.keys,
                               [&](const KeyChange& key) { return holds_requests(key.id); });
  };
  if (!changes_.empty() && is_hurried(changes_.front())) {
    return;
  }
  Configure change =
      without_premature(store.key_limits().ended(wall_ms, holds_requests), stamp, now);
  if (change.keys.empty()) {
    next_hurry_ = now.slow + kHurryAgain;
  } else {
    // The change that is first may wait for the advances of a regional limit.
    changes_.push_front({.origin = {}, .command = std::move(change)});
  }
}

void ChangeQueue::look_for_quotas(const Command& command, std::size_t ledgers) {
  const auto* const change = std::get_if<Configure>(&command);
  const auto lacks_counters = [&](const bucket::LimitSpec& spec) {
    return owned_.quotas().lacks_counters(spec);
  };
  may_lack_counters_ = may_lack_counters_ || context_.store.ledgers().size() < ledgers ||
                       (change != nullptr && std::ranges::any_of(change->limits, lacks_counters));
}

// Quotas lack counters after an upgrade, and when a spread limit has got its shares back.
void ChangeQueue::convert_quotas() {
  if (!may_lack_counters_ || !changes_.empty()) {
    return;
  }
  Configure change;
  for (const auto& [name, config] : context_.store.limits()) {
    if (change.counted.size() < kConvertedAtOnce && owned_.quotas().lacks_counters(config.spec)) {
      change.counted.push_back(name);
    }
  }
  may_lack_counters_ = !change.counted.empty();
  if (may_lack_counters_) {
    changes_.push_back({.origin = {}, .command = std::move(change)});
  }
}

// Chunks on their way to the log come first. So do allowances and leases of keys,
// beside which the log's buckets would mint. A Handover that is due goes before all of them:
// changes without end would put it off for ever.
bool ChangeQueue::prepare_first(Instant now) {
  if (now.slow >= rotation_.due()) {
    look_again_ = now.slow;
    return false;
  }
  Configure& first = changes_.front().command;
  const bool wound_down = advances_.wind_down(first, now) &&
                          owned_.wind_down_for_change(first, now) &&
                          !owned_.quotas().awaits_window(first, now);
  look_again_ = wound_down ? base::kNever : now.slow + Rotation::kLookAgain;
  return wound_down && !owned_.ahead().in_flight();
}

std::optional<ChangeQueue::Change> ChangeQueue::next(ShardTime stamp, Instant now) {
  if (owned_.change_under_way()) {
    return std::nullopt;
  }
  if (changes_.empty()) {
    advances_.resume();
    return std::nullopt;
  }
  if (!rotation_.under_way() && !prepare_first(now)) {
    return std::nullopt;
  }
  Change change = std::move(changes_.front());
  changes_.pop_front();
  auto& [origin, command, mistake] = change;
  const LeadersTables tables{context_.store, owned_.in_memory(), stamp, now};
  mistake = context_.store.mistake_in(command);
  mistake = mistake ? mistake : why_premature(command, tables, context_.rules.bug);
  mistake = mistake ? mistake : advances_.why_premature(command, now);
  if (!mistake) {
    list_cleared_limits(context_.store.limits(), context_.store.meta().restore, command);
    command.stamp = stamp;
  }
  return change;
}

}  // namespace brigade::node
