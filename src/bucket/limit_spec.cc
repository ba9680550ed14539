#include "bucket/limit_spec.h"

#include <algorithm>
#include <cstddef>
#include <functional>

#include "base/int128.h"
#include "bucket/key_policy.h"
#include "bucket/limit_kind.h"
#include "bucket/simple_fields.h"
#include "bucket/sliding_log.h"
#include "bucket/slot_spec.h"

namespace brigade::bucket {
namespace {

using base::Error;
using base::Status;
using base::Tokens;

constexpr std::size_t kMaxName = 128;
constexpr std::size_t kMaxPriorities = 16;
// No window is this short, so a rate that fills the quota within it was declared by mistake.
constexpr std::int64_t kTooShortSeconds = 10;

bool is_fraction(Permille value) {
  return value >= 0 && value <= kOne;
}

Status validate_rate(const base::Rate& rate) {
  if (rate < base::Rate{} || rate.nano_per_second() > base::Rate::kMaxNano) {
    return Error{"rate: expected at most 4.6e9 tokens per second, or 0 to refuse everything"};
  }
  return base::ok();
}

Status validate_burst(Tokens burst) {
  if (burst < Tokens::whole(1) || burst.micro() > Tokens::kMaxMicro) {
    return Error{"burst: expected between 1 and 1.1e12 tokens"};
  }
  return base::ok();
}

Status validate_regional(const LimitSpec& spec) {
  const bool has_overage =
      spec.overage != Tokens{} || std::ranges::any_of(spec.plans.list(), [](const Plan& plan) {
        return plan.terms.overage.value_or(Tokens{}) != Tokens{};
      });
  for (const auto& [has, field] :
       {std::pair(spec.mode == Mode::kStrict, "mode: strict"),
        std::pair(spec.has_slots(), "in_flight"), std::pair(spec.ban.enabled(), "ban"),
        std::pair(spec.charges, "overdraft: charge"), std::pair(has_overage, "overage"),
        std::pair(spec.adapts_rate(), "adapt"), std::pair(spec.pauses(), "max_pause")}) {
    if (has) {
      return Error{"regional: expected only without `" + std::string(field) +
                   "`, which needs a key's owner to see every request"};
    }
  }
  return base::ok();
}

Status validate_pause(const LimitSpec& spec) {
  if (spec.max_pause < base::Duration::zero() || spec.max_pause > kPauseMax ||
      spec.max_pause % base::milliseconds(1) != base::Duration::zero()) {
    return Error{"max_pause: expected whole milliseconds, and at most 24h"};
  }
  if (spec.pauses() && spec.ban.enabled()) {
    return Error{"max_pause: expected only without `ban`: use two limits in one request"};
  }
  if (spec.pauses() && spec.spread == Spread::kYes) {
    return Error{
        "max_pause: expected only without `spread: true`: one node must see every request"};
  }
  return base::ok();
}

Status validate_amounts(const LimitSpec& spec) {
  if (spec.has_windows() &&
      static_cast<base::Wide>(spec.burst.micro()) * 1000 <=
          static_cast<base::Wide>(spec.rate.nano_per_second()) * kTooShortSeconds) {
    return Error{spec.burst > Tokens{}
                     ? "rate: expected none with `window`, which is a quota"
                     : "burst: expected a quota of at least 1; to block the limit, write `rate: 0` "
                       "in place of `window`"};
  }
  if (auto status = validate_rate(spec.rate); !status) {
    return status;
  }
  const bool has_tokens = spec.has_tokens() || spec.rate != base::Rate{};
  if (auto status = has_tokens ? validate_burst(spec.burst) : base::ok(); !status) {
    return status;
  }
  if (auto status = check_simple_fields(spec, /*for_validity=*/true); !status) {
    return status;
  }
  if (auto status = spec.regional ? validate_regional(spec) : base::ok(); !status) {
    return status;
  }
  if (const auto& at = spec.notify_at; !at.empty()) {
    if (!spec.has_windows()) {
      return Error{
          "notify_at: expected only with a calendar `window`, such as month: only a quota can be "
          "used up"};
    }
    if (at.size() > kThresholdsMax + (notifies_of_credit(spec) ? 1 : 0) ||
        at.back() > kThresholdMax ||
        std::ranges::adjacent_find(at, std::greater_equal()) != at.end()) {
      return Error{
          "notify_at: expected up to 8 different percentages from 1% to 1000%, and `credit`"};
    }
  }
  return base::ok();
}

// 1500 -> "1.5"
std::string decimal(Permille value) {
  std::string digits = std::to_string(value % kOne + kOne).substr(1);
  digits.erase(digits.find_last_not_of('0') + 1);
  return std::to_string(value / kOne) + (digits.empty() ? "" : "." + digits);
}

Status validate_sizing(const LimitSpec& spec) {
  const SizingSpec& s = spec.sizing;
  if (s.min < Tokens{} || s.max < Tokens{} || (s.max > Tokens{} && s.max < s.min)) {
    return Error{"bucket: expected 0 <= min <= max"};
  }
  if (s.threshold_low <= 0 || s.threshold_high <= s.threshold_low || s.threshold_high > kOne) {
    return Error{"bucket: expected 0 < threshold_low < threshold_high <= 1"};
  }
  if (s.growth <= kOne || s.growth > 10 * kOne || s.shrink <= 0 || s.shrink >= kOne) {
    return Error{"bucket: expected 1 < growth <= 10 and 0 < shrink < 1"};
  }
  // Without these two a size that just grew would at once want to shrink again, and back.
  if (static_cast<std::int64_t>(s.threshold_high) * kOne <
      static_cast<std::int64_t>(s.growth) * s.threshold_low) {
    return Error{
        "bucket: sizes would flap: expected threshold_high >= growth * threshold_low, got " +
        decimal(s.threshold_high) + " < " + decimal(s.growth) + " * " + decimal(s.threshold_low)};
  }
  if (static_cast<std::int64_t>(s.threshold_low) * kOne >
      static_cast<std::int64_t>(s.shrink) * s.threshold_high) {
    return Error{
        "bucket: sizes would flap: expected threshold_low <= shrink * threshold_high, got " +
        decimal(s.threshold_low) + " > " + decimal(s.shrink) + " * " + decimal(s.threshold_high)};
  }
  return base::ok();
}

Status validate_shares(const LimitSpec& spec) {
  if (spec.lend.reserve < Tokens{}) {
    return Error{"lend: expected reserve >= 0"};
  }
  if (!is_fraction(spec.lend.unused_share)) {
    return Error{"lend: expected a share between 0 and 1"};
  }
  if (spec.priorities.size() > kMaxPriorities) {
    return Error{"priorities: expected at most 16 classes"};
  }
  for (const PrioritySpec& priority : spec.priorities) {
    if (priority.name.empty() || priority.name.size() > kMaxName) {
      return Error{"priorities: expected names of 1 to 128 bytes"};
    }
    if (!is_fraction(priority.reserved) || priority.reserved == kOne) {
      return Error{"priorities: " + priority.name + ": expected a fraction in [0, 1)"};
    }
    const auto same = [&](const PrioritySpec& other) { return other.name == priority.name; };
    if (std::count_if(spec.priorities.begin(), spec.priorities.end(), same) > 1) {
      return Error{"priorities: " + priority.name + " is named twice"};
    }
  }
  if (spec.queue.max_wait < base::Duration::zero() || spec.queue.max_wait > base::seconds(3600)) {
    return Error{"queue: expected max_wait between 0 and 1h"};
  }
  if (spec.queue.max_waiting > 1'000'000) {
    return Error{"queue: expected max_waiting of at most 1000000"};
  }
  return base::ok();
}

}  // namespace

bool is_name_char(char c) {
  return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
         std::string_view("._:/-").find(c) != std::string_view::npos;
}

// In a second a rate of n nano-tokens per second mints n/1000 micro-tokens. No division: this is
// asked with every decision about a key.
bool reserves(const LimitSpec& spec) {
  return std::any_of(spec.priorities.begin(), spec.priorities.end(),
                     [](const PrioritySpec& one) { return one.reserved > 0; });
}

Status validate(const KeyTerms& terms) {
  if (terms.exempt && terms != KeyTerms{.exempt = true, .start = terms.start}) {
    return Error{"exempt: expected no other terms beside it"};
  }
  if (!terms.plan.empty() && terms != KeyTerms{.plan = terms.plan, .start = terms.start}) {
    return Error{"plan: expected no other terms beside it: the plan has them"};
  }
  if (terms.plan.size() > kPlanNameMax ||
      !std::all_of(terms.plan.begin(), terms.plan.end(), is_name_char)) {
    return Error{"plan: expected a name of 1 to 64 characters of A-Z a-z 0-9 . _ : / -"};
  }
  if (terms.in_flight > kInFlightMax) {
    return Error{"in_flight: expected at most " + std::to_string(kInFlightMax)};
  }
  if (terms.overage && (!terms.sets_rate() || terms.blocked())) {
    return Error{"overage: expected only beside a quota, which is `burst`"};
  }
  if (auto status = validate(*terms.start); !status || !terms.sets_rate()) {
    return status;
  }
  if (terms.rate.period <= base::Duration::zero() || terms.rate.amount < Tokens{}) {
    return Error{"rate: expected tokens in a time"};
  }
  if (terms.blocked()) {
    return base::ok();
  }
  const auto status = validate_rate(base::Rate::of(terms.rate.amount, terms.rate.period));
  return status ? validate_burst(terms.burst) : status;
}

Status validate(const LimitSpec& spec) {
  if (spec.name.empty() || spec.name.size() > kMaxName ||
      !std::all_of(spec.name.begin(), spec.name.end(), is_name_char)) {
    return Error{"name: expected 1 to 128 characters of A-Z a-z 0-9 . _ : / -"};
  }
  if (auto status = spec.sliding ? validate_sliding(spec) : base::ok(); !status) {
    return status;
  }
  if (auto status = validate_slots(spec); !status) {
    return status;
  }
  if (auto status = validate(spec.window_start, spec.window); !status) {
    return status;
  }
  if (auto status = validate_amounts(spec); !status) {
    return status;
  }
  if (auto status = spec.ban == BanSpec() ? base::ok() : validate(spec.ban); !status) {
    return status;
  }
  if (auto status = validate_pause(spec); !status) {
    return status;
  }
  if (auto status = validate_sizing(spec); !status) {
    return status;
  }
  if (auto status = validate_plans(spec); !status) {
    return status;
  }
  return validate_shares(spec);
}

Status meaningful(const LimitSpec& spec) {
  if (spec.name.starts_with(kImplicitNames)) {
    return Error{"name: expected one that does not begin with " + std::string(kImplicitNames) +
                 ": those are CL.THROTTLE's own"};
  }
  if (spec.name == "." || spec.name == "..") {
    return Error{"name: expected one other than . and ..: a URL cannot end with those"};
  }
  if (auto status = meaningful_slots(spec); !status) {
    return status;
  }
  if (spec.sizing.min > spec.burst) {
    return Error{"bucket.min: expected at most the burst: no node can hold more of it"};
  }
  if (!spec.per_key && spec.ban.enabled()) {
    return Error{"ban: expected only with `per: key`: this limit has no keys to ban"};
  }
  if (auto status = check_simple_fields(spec, /*for_validity=*/false); !status) {
    return status;
  }
  if (!spec.keep_keys && spec.mode == Mode::kStrict && !spec.match.empty()) {
    return Error{
        "keep_keys: a strict limit with `match` writes the key of every request to the log: use "
        "`keys` in place of `match`, or `mode: shared`"};
  }
  if (auto status = meaningful_keys(spec); !status) {
    return status;
  }
  if (spec.spread != Spread::kBySize && (spec.per_key || spec.mode == Mode::kStrict)) {
    return Error{
        "spread: expected only without `per: key` and `mode: strict`: no node has a share of " +
        std::string(spec.per_key ? "a key" : "what is strict")};
  }
  if (spec.spread != Spread::kBySize && (spec.charges || spec.has_windows())) {
    return Error{
        "spread: expected only without `overdraft: charge` and `window`: no node has a share of "
        "that"};
  }
  if (spec.sizing.predict && spec.per_key) {
    return Error{"bucket.predict: expected only without `per: key`: no node has a share of a key"};
  }
  const bool shares = spec.tunes_shares() && !spec.has_slots();
  if (shares && (spec.charges || spec.mode == Mode::kStrict)) {
    return Error{
        "bucket, lend and fairness: expected only without `mode: strict` and `overdraft: charge`: "
        "no node has a share of that"};
  }
  if (is_owned(kind_of(spec)) && !spec.per_key && !spec.blocked() && shares) {
    return Error{
        "bucket, lend and fairness: expected only where nodes have shares: without "
        "`spread: false`, `max_pause` and `window`"};
  }
  return base::ok();
}

}  // namespace brigade::bucket
