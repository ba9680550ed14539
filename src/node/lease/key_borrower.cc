#include "node/lease/key_borrower.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/coverage.h"
#include "bucket/lease_policy.h"
#include "bucket/limit_kind.h"
#include "node/types/injected_bugs.h"

namespace brigade::node {
namespace {

// Unspent tokens go back this long before a lease ends, because an expired lease returns none.
constexpr Duration kReturnBefore = base::milliseconds(25);
// Leases that end so soon do not count when there is to be enough.
constexpr Duration kRenewBefore = base::milliseconds(60);
// No lease is requested from a slower leader: the tokens of an answer after kPatience are lost.
constexpr Duration kNear = KeyBorrower::kPatience * 4 / 5;

}  // namespace

// `round_trip`: of the last request that its leader answered, or zero.
bool KeyBorrower::may_be_leased(const KeyDemand& demand, Duration round_trip) const {
  const bucket::LimitSpec& spec = demand.spec;
  const bool is_near = !demand.may_be_far || (round_trip > Duration::zero() && round_trip < kNear);
  return is_near && !demand.regional && spec.per_key && spec.lend.enabled && !spec.charges &&
         bucket::kind_of(spec) == bucket::LimitKind::kInMemory &&
         (!spec.has_bans() || bug_ == Bug::kBannedKeyLent);
}

// ---- decisions ----

std::optional<KeyBorrower::Decided> KeyBorrower::decide(const KeyDemand& demand, Instant now) {
  if (const auto found = keys_.find(demand.key); found != keys_.end()) {
    return decide(found->second, demand, now);
  }
  if (heat_.asked(demand.key, now.slow) && keys_.size() < kMost) {
    add(demand, now);
  }
  return std::nullopt;
}

std::optional<KeyBorrower::Decided> KeyBorrower::decide(Key& key, const KeyDemand& demand,
                                                        Instant now) {
  const Tokens cost = demand.cost;
  key.leased = may_be_leased(demand, key.level_took);  // the limit may have changed
  if (!demand.spec.match.empty() && key.text.empty()) {
    key.text = demand.text.substr(0, bucket::kKeyMax);
  }
  key.demand.offer(cost, now.slow);
  key.offered += key.leased ? cost : Tokens{};
  key.unit = cost;
  key.used = now.slow;
  key.held.expire(now.fast);
  if (key.ban && now.fast < key.ban->believed_until) [[unlikely]] {
    return cost == key.ban->cost && demand.may_be_refused
               ? std::optional(Decided{.retry_after = key.ban->retry_at - now.fast,
                                       .own = key.own,
                                       .reason = key.ban->reason})
               : std::nullopt;
  }
  const Tokens has = key.held.available(0);
  if (key.leased && is_little(key, has - cost)) {
    look_again(std::max({now.slow, key.ask_again, key.returns_until}));
  }
  if (has >= cost) {
    return spend(key, cost);
  }
  const base::Rate rate = key.own.size > Tokens{} ? key.own.rate : demand.spec.rate;
  const Duration believed = demand.regional ? kBelievedFromAfar : kBelieved;
  const Duration ago = now.fast - std::max(key.level_at, now.fast - believed);
  const Tokens most = has + key.level + rate.over(ago);
  if (ago >= believed || !demand.may_be_refused || demand.spec.ban.enabled()) {
    return std::nullopt;
  }
  if (key.never && cost >= *key.never && now.fast < key.never_until) {
    return Decided{.remaining = key.level, .retry_after = Duration::max(), .own = key.own};
  }
  if (most >= cost) {
    return std::nullopt;
  }
  // The refusal goes by the most that the key can have, the wait by the least that its leader has.
  const Tokens least = key.level + rate.over(std::max(Duration::zero(), ago - key.level_took));
  return Decided{.remaining = most, .retry_after = rate.time_for(cost - least), .own = key.own};
}

KeyBorrower::Decided KeyBorrower::spend(Key& key, Tokens cost) {
  const auto paid = key.held.spend(cost, 0);
  return {
      .taken = true, .remaining = key.held.available(0), .valid_until = paid.until, .own = key.own};
}

std::optional<KeyBorrower::Decided> KeyBorrower::pay(const KeyHash& key, Tokens cost, Instant now) {
  const auto found = keys_.find(key);
  if (found == keys_.end()) {
    return std::nullopt;
  }
  found->second.held.expire(now.fast);
  return found->second.held.available(0) >= cost ? std::optional(spend(found->second, cost))
                                                 : std::nullopt;
}

bool KeyBorrower::give_back(const KeyHash& key, Tokens lacks, Instant now) {
  const auto found = keys_.find(key);
  if (found == keys_.end() || found->second.held.empty() ||
      found->second.held.available(0) < lacks) {
    return false;
  }
  found->second.held.give_up();
  found->second.returns_until = now.slow + kPauseMax;
  look_again(now.slow);
  doubt(key);
  return true;
}

void KeyBorrower::heard(const KeyHash& key, const OwnerReport& word) {
  const auto found = keys_.find(key);
  if (found == keys_.end() || word.asked <= found->second.level_at) {
    return;
  }
  Key& known = found->second;
  known.level = word.level;
  known.level_at = word.asked;
  known.level_took = word.took;
  known.own = word.own;
  known.ban.reset();
  if (word.banned_for > Duration::zero()) {
    known.level_at = TimePoint::min();  // a banned key is told a level of zero
    if (word.retry_after < bucket::kBanTimeMax * 2) {
      known.ban = {.believed_until = word.asked + std::min(word.banned_for, kBelieved),
                   .cost = word.cost,
                   .retry_at = word.asked + word.took + word.retry_after,
                   .reason = word.reason};
    }
    return;
  }
  if (word.never &&
      (!known.never || word.cost <= *known.never || word.asked >= known.never_until)) {
    known.never = word.cost;
    known.never_until = word.asked + kBelieved;
  } else if (!word.never && known.never && word.cost >= *known.never) {
    known.never.reset();  // its terms changed
  }
}

void KeyBorrower::doubt(const KeyHash& key) {
  if (const auto found = keys_.find(key); found != keys_.end()) {
    found->second.level_at = TimePoint::min();
    found->second.ban.reset();
  }
}

void KeyBorrower::doubt_all() {
  for (auto& [hash, key] : keys_) {
    key.level_at = TimePoint::min();
    key.ban.reset();
  }
}

void KeyBorrower::add(const KeyDemand& demand, Instant now) {
  COVERED("a node decides about a key that another one leads");
  Key key{
      .id = {.limit = demand.spec.name, .key = demand.key},
      .text = std::string(demand.text.substr(0, demand.spec.match.empty() ? 0 : bucket::kKeyMax)),
      .shard = demand.shard,
      .implicit =
          demand.implicit ? std::make_shared<const bucket::LimitSpec>(demand.spec) : nullptr,
      .leased = may_be_leased(demand, {}),
      .held = bucket::HeldLeases(lease_bug(bug_)),
      .level = {},
      .ask_again = now.slow,
      .demand = bucket::DemandMeter(now.slow),
      .offered = demand.cost,
      .unit = demand.cost,
      .used = now.slow};
  key.demand.offer(demand.cost, now.slow);
  keys_.emplace(demand.key, std::move(key));
  look_again(now.slow);
}

// ---- requests ----

void KeyBorrower::pause(Key& key, TimePoint now) {
  key.ask_again = now + key.pause;
  key.pause = std::min(2 * key.pause, kPauseMax);
}

// What is asked for in kAhead, in whole requests.
Tokens KeyBorrower::wanted(const Key& key, TimePoint now) {
  const std::int64_t ahead = std::max(key.demand.surge(now).over(kAhead), key.offered).micro();
  const std::int64_t unit = key.unit.micro();
  const std::int64_t requests = std::max<std::int64_t>(1, (ahead + unit - 1) / unit);
  return Tokens::micro(std::min(requests, Tokens::kMaxMicro / unit) * unit);
}

void KeyBorrower::ask(Key& key, Tokens want, Instant now, std::vector<Request>& requests) {
  key.asked = ++last_request_;
  key.asked_at = now;
  key.offered = Tokens{};
  requests.push_back({.shard = key.shard,
                      .request = {.ledger = key.id,
                                  .number = key.asked,
                                  .wants = {.want = want, .least = key.unit, .unit = key.unit},
                                  .reports = key.held.take_reports(key.giver),
                                  .implicit = key.implicit,
                                  .key_text = key.text}});
}

bool KeyBorrower::step(Key& key, Instant now, std::vector<Request>& requests,
                       std::vector<Send>& returns) {
  key.held.expire(now.fast);
  if (key.asked != 0 && now.slow - key.asked_at.slow >= kPatience) {
    COVERED("a leader does not answer a request for a lease in time");
    key.asked = 0;
    pause(key, now.slow);
  }
  const bool idle = now.slow - key.used >= kIdle;
  key.held.give_up(idle || now.slow < key.returns_until ? base::kNever : now.fast + kReturnBefore);
  for (auto& [giver, reports] : key.held.take_urgent()) {
    returns.push_back(
        {.to = giver, .message = LeaseReturn{.ledger = key.id, .reports = std::move(reports)}});
  }
  if (idle) {
    look_again(key.asked_at.slow + kPatience);
    return key.asked != 0;  // what comes goes back
  }
  look_again(key.used + kIdle);
  Tokens has;
  for (const bucket::HeldLeases::Lease& lease : key.held.leases()) {
    const Duration left = lease.until - now.fast;
    has += left > kRenewBefore ? lease.left : Tokens{};
    look_again(now.slow + left - (left > kRenewBefore ? kRenewBefore : kReturnBefore));
  }
  if (!key.leased || now.slow < key.returns_until) {
    return true;
  }
  key.want = wanted(key, now.slow);
  if (is_little(key, has) && key.asked == 0) {
    if (now.slow >= key.ask_again) {
      ask(key, key.want - has, now, requests);
    } else {
      look_again(key.ask_again);
    }
  }
  if (key.asked != 0) {
    look_again(key.asked_at.slow + kPatience);
  }
  return true;
}

void KeyBorrower::turn(Instant now, std::vector<Request>& requests, std::vector<Send>& returns) {
  if (now.slow < look_at_) {
    return;
  }
  look_at_ = base::kNever;
  for (auto it = keys_.begin(); it != keys_.end();) {
    it = step(it->second, now, requests, returns) ? std::next(it) : keys_.erase(it);
  }
}

void KeyBorrower::on(NodeId from, const LeaseReply& reply, Instant now) {
  const auto found = keys_.find(reply.ledger.key);
  if (found == keys_.end() || found->second.asked == 0 || found->second.asked != reply.number) {
    COVERED("an answer about a key that nobody waits for adds nothing");
    return;
  }
  Key& key = found->second;
  if (bug_ != Bug::kAnsweredTwice) {
    key.asked = 0;
  }
  key.giver = from;
  const Instant dated = bug_ == Bug::kLeaseFromReceipt ? now : key.asked_at;
  const TimePoint until = dated.fast + std::min(reply.lasts, bucket::kLeaseLasts);
  const bool in_time = reply.amount > Tokens{} && now.fast < until;
  if (in_time) {
    key.held.add({.giver = from,
                  .number = reply.lease,
                  .amount = reply.amount,
                  .left = reply.amount,
                  .until = until});
  }
  if (in_time && !is_little(key, key.held.available(0))) {
    key.pause = kPauseMin;
    key.ask_again = now.slow;
  } else {
    pause(key, now.slow);
  }
  look_again(now.slow);
}

// ---- state ----

const bucket::HeldLeases* KeyBorrower::held(const KeyHash& key) const {
  const auto found = keys_.find(key);
  return found == keys_.end() ? nullptr : &found->second.held;
}

bool KeyBorrower::awaits(const KeyHash& key, std::uint64_t request) const {
  const auto found = keys_.find(key);
  return found != keys_.end() && found->second.asked == request;
}

Tokens KeyBorrower::would_add(const LeaseReply& reply, Instant now) const {
  const auto found = keys_.find(reply.ledger.key);
  const bool in_time = found != keys_.end() && found->second.asked == reply.number &&
                       now.fast < found->second.asked_at.fast + reply.lasts;
  return in_time ? reply.amount : Tokens{};
}

void KeyBorrower::check_invariants() const {
  BRIGADE_CHECK(keys_.size() <= kMost);
  for (const auto& [hash, key] : keys_) {
    key.held.check_invariants();
  }
}

}  // namespace brigade::node
