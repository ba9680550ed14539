#include "cli/simulate/trial_limit.h"

#include <algorithm>
#include <string_view>
#include <utility>

#include "bucket/key_policy.h"

namespace brigade::simulate {
namespace {

// A rate such as 10/m is rounded down, so a meter that has run reads a trace less than the exact
// amount. Buckets exist this long before the first request, so that all readings have that error
// and it cancels: a token that is due after exactly 6 s is there.
constexpr Duration kHeadStart = base::seconds(1);

base::TimePoint time_of(const Request& request) {
  return base::TimePoint(request.at + kHeadStart);
}

}  // namespace

TrialLimit::Group::Group(bucket::LimitSpec terms)
    : policy(std::move(terms)),
      buckets({.rate = policy.steady_rate(), .size = policy.burst}, {}, base::TimePoint()) {}

TrialLimit::TrialLimit(const Traffic& traffic, const bucket::LimitSpec& spec)
    : traffic_(&traffic), spec_(&spec), refusals_(traffic.keys().size()) {
  group_keys();
  if (spec.has_windows()) {
    window_ends_ms_ = spec.calendar().at(traffic.clock_ms(Duration(0))).ends_ms;
  }
}

void TrialLimit::group_keys() {
  bucket::LimitSpec limit = *spec_;
  limit.keys = std::vector<bucket::NamedKeyTerms>();
  groups_.emplace_back(limit);
  if (spec_->keys.empty() && spec_->match.empty()) {
    return;
  }
  std::unordered_map<std::string_view, const bucket::KeyTerms*> named;
  for (const bucket::NamedKeyTerms& one : spec_->keys) {
    if (!one.terms.has_only_start()) {
      named.emplace(one.key, &one.terms);
    }
  }
  const auto terms_of = [&](const std::string& key) -> const bucket::KeyTerms* {
    if (const auto found = named.find(key); found != named.end()) {
      return bucket::resolve(*found->second, *spec_);
    }
    const bucket::Pattern* const pattern = spec_->match.find(key);
    return pattern == nullptr ? nullptr : bucket::resolve(spec_->match.terms_of(*pattern), *spec_);
  };
  std::unordered_map<const bucket::KeyTerms*, std::uint32_t> known{{nullptr, 0}};
  group_by_key_.reserve(traffic_->keys().size());
  for (const std::string& key : traffic_->keys()) {
    const auto [group, is_new] =
        known.try_emplace(terms_of(key), static_cast<std::uint32_t>(groups_.size()));
    if (is_new) {
      groups_.emplace_back(bucket::policy_for(*group->first, limit));
    }
    group_by_key_.push_back(group->second);
  }
}

TrialLimit::Group& TrialLimit::group_of(const Request& request) {
  return groups_[group_by_key_.empty() ? 0 : group_by_key_[request.key]];
}

const base::KeyHash& TrialLimit::bucket_of(const Request& request) const {
  return traffic_->hash_of(spec_->per_key ? request.key : 0);
}

void TrialLimit::begin_windows(const Request& request) {
  const std::int64_t now_ms = traffic_->clock_ms(request.at);
  if (now_ms < window_ends_ms_) {
    return;
  }
  const bucket::WindowSpan window = spec_->calendar().at(now_ms);
  // A debt is at most one quota, so a window without requests has paid it.
  const int refills = window.begins_ms > window_ends_ms_ ? 2 : 1;
  for (Group& group : groups_) {
    for (int i = 0; i < refills; ++i) {
      group.buckets.refill(time_of(request));
    }
  }
  window_ends_ms_ = window.ends_ms;
}

Reason TrialLimit::check_tokens(const Group& group, const Request& request) const {
  const bucket::LimitSpec& policy = group.policy;
  const Tokens floor = policy.kept_from(traffic_->priority_of(request), policy.burst);
  // A limit that charges afterwards only asks whether the key is in debt.
  const Tokens needed = policy.charges ? policy.needed({}) : request.cost;
  if (needed + floor > policy.burst) {
    return Reason::kTooCostly;
  }
  if (policy.sliding) {
    const auto log = sliding_logs_.find(bucket_of(request));
    const Tokens used = log == sliding_logs_.end()
                            ? Tokens{}
                            : log->second.used(bucket::sliding_length(policy), request.at);
    return used + needed + floor <= policy.burst ? Reason::kNone : Reason::kEmpty;
  }
  const auto outcome = group.buckets.peek(bucket_of(request), needed, floor, time_of(request));
  return outcome.verdict == bucket::KeyBuckets::Verdict::kTaken ? Reason::kNone : Reason::kEmpty;
}

Reason TrialLimit::check(const Request& request) {
  if (spec_->has_windows()) {
    begin_windows(request);
  }
  const Group& group = group_of(request);
  if (group.policy.exempt) {
    return Reason::kNone;
  }
  if (group.policy.blocked()) {
    return Reason::kBlocked;
  }
  const Reason reason = check_tokens(group, request);
  const bool banned = spec_->ban.enabled() && check_ban(request, reason != Reason::kNone);
  // As at a node, a cost that can never be admitted is told so during a ban, too.
  return banned && reason != Reason::kTooCostly ? Reason::kBanned : reason;
}

bool TrialLimit::check_ban(const Request& request, bool is_refused) {
  const base::TimePoint now = time_of(request);
  const auto last = bans_.find(request.key);
  if (last != bans_.end() && now < last->second.ends) {
    return true;
  }
  const bool begins = is_refused && refusals_.count(bucket_of(request), spec_->ban, now);
  if (begins) {
    const bool repeats = last != bans_.end() && now < last->second.ends + spec_->ban.longest;
    const base::Duration length =
        spec_->ban.length_after(repeats ? last->second.length : base::Duration::zero());
    bans_[request.key] = {.ends = now + length, .length = length};
  }
  return begins;
}

void TrialLimit::spend(const Request& request) {
  Group& group = group_of(request);
  if (group.policy.exempt) {
    return;
  }
  const base::KeyHash& key = bucket_of(request);
  if (group.policy.sliding) {
    bucket::SlidingLog& log = sliding_logs_[key];
    while (!log.empty() && log.oldest_ends() <= request.at) {
      log.pop_oldest();
    }
    log.add(
        {.at = request.at, .length = bucket::sliding_length(group.policy), .cost = request.cost});
    return;
  }
  const base::TimePoint now = time_of(request);
  const Tokens cost =
      group.policy.charges
          ? std::min(request.cost, group.buckets.level(key, now) + group.policy.debt())
          : request.cost;
  group.buckets.spend(key, cost, now);
}

Reason TrialLimit::decide(const Request& request) {
  const Reason reason = check(request);
  if (reason == Reason::kNone) {
    spend(request);
  }
  return reason;
}

}  // namespace brigade::simulate
