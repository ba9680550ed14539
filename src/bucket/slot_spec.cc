#include "bucket/slot_spec.h"

#include <algorithm>
#include <string>
#include <utility>

#include "bucket/sliding_log.h"

namespace brigade::bucket {
namespace {

using base::Error;
using base::Status;

constexpr std::size_t kMaxWatchName = 128;

Status validate_floor(const LimitSpec& spec) {
  const AdaptSpec& adapt = spec.adapt;
  if (adapt.per_node && spec.has_slots()) {
    return Error{
        "adapt: per: expected only without `in_flight`: declare two limits, and acquire both in "
        "one request"};
  }
  if (adapt.per_node && adapt.min_slots == 0 && adapt.min_rate == DeclaredRate()) {
    return base::ok();
  }
  if (spec.has_slots()) {
    if (adapt.min_slots < 1 || adapt.min_slots > spec.in_flight ||
        adapt.min_rate != DeclaredRate()) {
      return Error{"adapt: min: expected a number of slots from 1 to `in_flight`, " +
                   std::to_string(spec.in_flight)};
    }
    return base::ok();
  }
  if (spec.per_key && !adapt.per_node) {
    return Error{"adapt: expected `in_flight` with `per: key`: the rate of a key does not adapt"};
  }
  if (adapt.min_slots != 0 || adapt.min_rate.period <= base::Duration::zero() ||
      adapt.min_rate.amount <= base::Tokens{}) {
    return Error{
        adapt.per_node
            ? "adapt: min: expected a rate above 0, such as 5/s"
            : "adapt: min: expected a rate above 0, such as 5/s, or `in_flight` for slots"};
  }
  // A node's floor is for all keys together.
  if (spec.rate != base::Rate{} && !spec.per_key &&
      base::Rate::of(adapt.min_rate.amount, adapt.min_rate.period) > spec.rate) {
    return Error{"adapt: min: expected at most the limit's rate"};
  }
  return base::ok();
}

Status validate_without_rate(const LimitSpec& spec) {
  for (const auto& [has, field] :
       {std::pair(spec.per_key, "per"), std::pair(spec.spread != Spread::kBySize, "spread"),
        std::pair(spec.sizing != SizingSpec(), "bucket"),
        std::pair(spec.lend != LendSpec(), "lend"), std::pair(spec.is_max_min(), "fairness"),
        std::pair(spec.queue != QueueSpec(), "queue"), std::pair(spec.pauses(), "max_pause"),
        std::pair(spec.ban.enabled(), "ban")}) {
    if (has) {
      return Error{
          std::string(field) +
          ": expected only with `rate` and `burst`: without them, the limit only protects servers"};
    }
  }
  return base::ok();
}

Status validate_adapt(const LimitSpec& spec) {
  if (spec.has_windows() || spec.mode == Mode::kStrict || spec.charges) {
    return Error{"adapt: expected only without `window`, `mode: strict` and `overdraft: charge`" +
                 std::string(spec.adapt.per_node
                                 ? ": declare two limits, and acquire both in one request"
                                 : "")};
  }
  const base::Duration longest = spec.has_slots() ? spec.hold : kHoldMax;
  if (spec.adapt.latency < base::Duration::zero() || spec.adapt.latency > longest) {
    return Error{spec.has_slots() ? "adapt: latency: expected at most `hold`"
                                  : "adapt: latency: expected at most 10m"};
  }
  const std::string& watch = spec.adapt.watch;
  if (watch.size() > kMaxWatchName || !std::all_of(watch.begin(), watch.end(), is_name_char)) {
    return Error{"adapt: watch: expected a name of up to 128 characters of A-Z a-z 0-9 . _ : / -"};
  }
  const Status floor = validate_floor(spec);
  return floor && spec.has_only_ceilings() ? validate_without_rate(spec) : floor;
}

}  // namespace

Status validate_slots(const LimitSpec& spec) {
  if (spec.in_flight > kInFlightMax) {
    return Error{"in_flight: expected at most " + std::to_string(kInFlightMax)};
  }
  if (spec.hold < kHoldMin || spec.hold > kHoldMax) {
    return Error{"hold: expected between 10ms and 10m"};
  }
  if (spec.has_slots() && spec.mode == Mode::kStrict) {
    return Error{
        "in_flight: expected only without `mode: strict`: declare two limits, and acquire both in "
        "one request"};
  }
  if (spec.has_slots() && spec.spread == Spread::kYes) {
    return Error{
        "in_flight: expected only without `spread: true`: one node counts the slots for all"};
  }
  if (spec.has_only_slots() && (spec.has_windows() || spec.charges)) {
    return Error{"burst: expected one with `window` and `overdraft: charge`"};
  }
  return spec.adapt == AdaptSpec() ? base::ok() : validate_adapt(spec);
}

Status meaningful_slots(const LimitSpec& spec) {
  if (!spec.has_slots()) {
    return spec.hold == LimitSpec().hold ? base::ok()
                                         : Error{"hold: expected only with `in_flight`"};
  }
  if (spec.sizing != SizingSpec() || spec.lend != LendSpec()) {
    return Error{"bucket and lend: expected only without `in_flight`: no node has a share of it"};
  }
  if (spec.per_key && spec.is_max_min()) {
    return Error{
        "fairness: expected only without `per: key`: tenants share the slots of one limit, and "
        "here each key has its own"};
  }
  return base::ok();
}

Status fits(const KeyTerms& terms, const LimitSpec& spec) {
  if (terms.in_flight > 0 && !spec.has_slots()) {
    return Error{"in_flight: expected only if the limit has `in_flight`"};
  }
  const bool slides = spec.sliding && terms.sets_rate() && !terms.blocked();
  return slides ? validate_sliding(terms.rate, terms.burst) : base::ok();
}

}  // namespace brigade::bucket
