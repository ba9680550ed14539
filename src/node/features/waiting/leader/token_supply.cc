#include "node/features/waiting/leader/token_supply.h"

#include <algorithm>
#include <ranges>

#include "bucket/limit_kind.h"
#include "node/owner/strict_batches.h"

namespace brigade::node {
namespace {

// The entry that ends a block follows its time by about this much.
constexpr std::int64_t kBlockEndsWithinMs = 10;
// More windows than any request can wait for.
constexpr std::int64_t kWindowsCounted = 100;

}  // namespace

Duration TokenSupply::block_left(std::string_view limit, const KeyHash& hash, Instant now) const {
  const KeyRecord* const key = context_.store.key_limits().record(hash);
  if (key == nullptr || !clock_.known()) {
    return {};
  }
  bool stays =
      (key->declared && key->declared->blocked()) || context_.store.limit(limit)->spec.blocked();
  std::int64_t ends_ms = 0;
  for (const OverrideRule& layer : std::views::reverse(key->by_hand)) {
    if (!layer.terms || (layer.expires_ms != 0 && layer.expires_ms <= ends_ms)) {
      continue;
    }
    if (layer.terms->blocked() && layer.expires_ms != 0) {
      ends_ms = layer.expires_ms;
    } else if (layer.terms->sets_rate() || layer.terms->exempt) {
      stays = layer.terms->blocked();
      break;
    }
  }
  const std::int64_t left_ms = std::clamp(ends_ms - clock_.ms_at(now), kBlockEndsWithinMs,
                                          bucket::kBanTimeMax / base::milliseconds(1));
  return stays || ends_ms == 0 ? Duration::zero() : base::milliseconds(left_ms);
}

std::optional<DecisionReply> TokenSupply::peek(const Need& need, Tokens amount, Instant now) {
  const LedgerId& id = need.ledger;
  if (bucket::kind_of(need.policy) != bucket::LimitKind::kStrict) {
    buckets_.want(now);
    return buckets_.in_authority(now) ? buckets_.decide({.limit = base::HashedName(id.limit),
                                                         .key = id.key,
                                                         .cost = amount,
                                                         .priority = need.priority,
                                                         .peek = true,
                                                         .id = {},
                                                         .text = need.key_text},
                                                        now)
                                      : std::nullopt;
  }
  const auto* const table = context_.store.counters().counting(id.limit);
  if (table != nullptr && !buckets_.quotas().is_logged(*table, id.key, now)) {
    buckets_.want(now);
    return std::nullopt;
  }
  StrictTake take{.ledger = id,
                  .id = {},
                  .cost = amount,
                  .floor = need.policy.kept_from(need.priority, need.policy.burst),
                  .peek = true};
  take.key_text = need.key_text;
  // Where only the log can tell, the request must ask it.
  const auto answer = context_.store.preview(take, sessions_.stamp(now.slow));
  return answer ? StrictBatches::reply_to(0, *answer)
                : DecisionReply{.verdict = Verdict::kAdmitted};
}

Duration TokenSupply::beyond_burst(const Need& need, Tokens missing, Instant now) const {
  const bucket::LimitSpec& policy = need.policy;
  if (!policy.has_windows()) {
    return policy.rate.time_for(missing);
  }
  const Tokens each = policy.burst + policy.overage;
  if (need.cost + policy.kept_from(need.priority, policy.burst) > each) {
    return Duration::max();
  }
  Duration first = buckets_.quotas().window_left(need.ledger, now);
  if (first == Duration::zero()) {
    const std::int64_t wall_ms = clock_.ms_at(now);
    first = base::milliseconds(policy.calendar().at(wall_ms).ends_ms - wall_ms);
  }
  const std::int64_t further = ((missing - policy.overage).micro() - 1) / each.micro();
  return first + std::clamp<std::int64_t>(further, 0, kWindowsCounted) *
                     bucket::usual_length(policy.window);
}

std::optional<Duration> TokenSupply::wait_for(const Need& need, Instant now) {
  const bucket::LimitSpec& policy = need.policy;
  if (policy.blocked()) {
    const Duration left = block_left(need.ledger.limit, need.ledger.key, now);
    return left > Duration::zero() ? left : Duration::max();
  }
  const Duration paused =
      BanGate::applies_to(policy) ? bans_.left_of(need.ledger.key, now) : Duration::zero();
  if (policy.exempt || !policy.has_tokens()) {
    return paused;
  }
  const Tokens floor = policy.kept_from(need.priority, policy.burst);
  if (!policy.has_windows() && need.cost + floor > policy.burst) {
    return Duration::max();
  }
  const Tokens amount = std::min(need.cost + need.ahead, Tokens::micro(Tokens::kMaxMicro));
  // A sliding window gives each of its tokens again after one length, at the soonest.
  const std::int64_t rounds =
      policy.sliding
          ? std::clamp<std::int64_t>(((amount + floor).micro() - 1) / policy.burst.micro(), 0,
                                     kWindowsCounted)
          : 0;
  const Tokens last = std::clamp(amount - policy.burst.scaled(rounds, 1), Tokens{},
                                 policy.sliding ? policy.burst - floor : amount);
  const auto look = peek(need, last, now);
  if (!look) {
    return std::nullopt;
  }
  Duration wait{0};
  if (look->verdict == Verdict::kRefused) {
    wait = look->retry_after != Duration::max()
               ? look->retry_after
               : beyond_burst(need, amount + floor - look->remaining, now);
    wait = std::max(wait, Duration(1));
  }
  if (policy.sliding) {
    return std::max(wait, paused) + rounds * bucket::sliding_length(policy);
  }
  if (paused > Duration::zero() && !policy.has_windows()) {
    // A pause saves up no more than the burst.
    const Duration after = policy.rate.time_for(amount + floor - policy.burst);
    return std::max(wait, paused + std::min(after, bucket::kBanTimeMax));
  }
  return std::max(wait, paused);
}

}  // namespace brigade::node
