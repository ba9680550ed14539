#include "envoy/rule_slots.h"

#include "base/duration_text.h"
#include "base/value_text.h"
#include "bucket/slot_spec.h"

namespace brigade::envoy {
namespace {

base::Status read_slot_count(std::string_view text, std::uint32_t& out) {
  const auto count = base::parse_whole(text, 1, bucket::kInFlightMax);
  if (!count) {
    return count.error();
  }
  out = static_cast<std::uint32_t>(*count);
  return base::ok();
}

// A number of slots or a rate. Whether it fits the limit is for bucket::validate to say.
base::Status read_floor(std::string_view text, bucket::AdaptSpec& adapt) {
  if (base::parse_number(text)) {
    return read_slot_count(text, adapt.min_slots);
  }
  const auto rate = base::parse_rate(text);
  if (!rate) {
    return rate.error();
  }
  adapt.min_rate = {.amount = rate->amount, .period = rate->period};
  return base::ok();
}

}  // namespace

base::Status RuleSlots::read(std::string_view name, std::string_view text) {
  if (name == "in_flight") {
    return read_slot_count(text, in_flight);
  }
  if (name == "adapt.min") {
    return read_floor(text, adapt);
  }
  if (name == "adapt.watch") {
    adapt.watch = text;
    return base::ok();
  }
  if (name == "adapt.per") {
    adapt.per_node = base::ascii_lower(base::trim_blanks(text)) == "node";
    return adapt.per_node ? base::ok() : base::expected_error("node", text);
  }
  if (name == "fairness") {
    tenants = base::ascii_lower(base::trim_blanks(text)) == "maxmin";
    return tenants ? base::ok() : base::expected_error("maxmin", text);
  }
  const auto duration = base::read_duration(text);
  if (!duration) {
    return duration.error();
  }
  (name == "hold" ? hold.emplace() : adapt.latency) = *duration;
  return base::ok();
}

base::Status RuleSlots::apply_to(bucket::LimitSpec& spec) const {
  if (adapts && !adapt.per_node && adapt.min_slots == 0 &&
      adapt.min_rate == bucket::DeclaredRate()) {
    return base::Error{"adapt: expected min: the least number of slots, or the least rate"};
  }
  if (tenants && (in_flight == 0 || !spec.per_key)) {
    return base::Error{
        "fairness: expected only with `in_flight`, in a rule without `value`: the descriptor's "
        "value names the tenant"};
  }
  if (tenants && spec.ban.enabled()) {
    return base::Error{"ban: expected only without `fairness`: tenants share one limit"};
  }
  if (in_flight > 0 && spec.charges) {
    return base::Error{"in_flight: expected only without `charge: after`: use two rules"};
  }
  spec.in_flight = in_flight;
  spec.hold = hold.value_or(spec.hold);
  spec.adapt = adapt;
  if (tenants) {
    spec.per_key = false;
    spec.fairness = bucket::Fairness::kMaxMin;
  }
  return bucket::meaningful_slots(spec);
}

}  // namespace brigade::envoy
