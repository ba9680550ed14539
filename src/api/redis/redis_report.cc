// BRIGADE.REPORT and BRIGADE.GATE (docs/reference/redis.md).
#include <algorithm>
#include <functional>
#include <optional>
#include <span>
#include <string>
#include <utility>
#include <vector>

#include "api/http/visitor_keys.h"
#include "api/outcome_text.h"
#include "api/redis/redis_arguments.h"
#include "api/redis/redis_session.h"
#include "api/request_end.h"
#include "bucket/heavy_hitters.h"

namespace brigade::api {
namespace {

// Reads "outcome microseconds [age route]". Returns what is wrong, or nullptr.
const char* read_ended(std::span<const std::string_view> words, node::Completion& ended) {
  constexpr base::Duration kUnit = std::chrono::microseconds(1);
  constexpr base::Duration kMost = node::Completion::kLatencyMax;
  const bool has_route = words.size() > 2;
  const auto outcome = read_outcome(words[0]);
  if (!outcome) {
    return kExpectedOutcome;
  }
  const auto latency = to_measured(words[1], kUnit);
  if (!latency || *latency < base::Duration::zero() || (*latency > kMost && !has_route)) {
    return "expected its latency in whole microseconds, at most a day";
  }
  ended = {.outcome = *outcome, .latency = std::min(*latency, kMost)};
  if (!has_route) {
    return nullptr;
  }
  const auto age = to_measured(words[2], kUnit);
  if (!age || *age < base::Duration::zero()) {
    return "expected its age in whole microseconds";
  }
  ended.age = std::min(*age, kMost);
  ended.route = node::route_of(words[3]);
  return words[3].empty() || words[3].size() > node::Arrival::kRouteMax
             ? "expected a route of 1 to 256 bytes"
             : nullptr;
}

const char* error_for_unknown(DecisionService& service, std::string_view limit) {
  return service.is_unsure_of(std::string(limit))
             ? "UNAVAILABLE this node does not know the limit yet"
             : "ERR no such limit; declare it with `brigade limit apply`";
}

using Words = std::span<const std::string_view>;

// Returns the error reply, or nothing if every outcome is well-formed.
std::optional<std::string> read_outcomes(Words args, std::vector<node::Completion>& ended) {
  const bool has_routes = args.size() > 2 && same(args[2], "ROUTES");
  const std::size_t first = has_routes ? 3 : 2;
  const std::size_t each = has_routes ? 4 : 2;
  if (args.size() <= first || (args.size() - first) % each != 0) {
    return has_routes
               ? "ERR expected BRIGADE.REPORT limit ROUTES outcome microseconds age_microseconds "
                 "route [...]"
               : "ERR expected BRIGADE.REPORT limit outcome microseconds [outcome microseconds "
                 "...]";
  }
  ended.resize((args.size() - first) / each);
  for (std::size_t i = 0; i < ended.size(); ++i) {
    if (const char* wrong = read_ended(args.subspan(first + (i * each), each), ended[i])) {
      return "ERR outcome " + std::to_string(i + 1) + ": " + wrong;
    }
  }
  return std::nullopt;
}

constexpr std::size_t kFirstLimitOfGate = 5;
constexpr const char* kGateForm =
    "ERR expected BRIGADE.GATE name entered refused waited_microseconds limit [limit ...] "
    "[@REFUSED customer count ...], with a name of 1 to 64 bytes, up to 64 customers of 1 to 1024 "
    "bytes, and whole numbers from 0";

std::optional<std::uint64_t> read_gate_number(std::string_view word) {
  constexpr std::int64_t kMost = 1'000'000'000'000;
  std::int64_t number = 0;
  if (!to_integer(word, number) || number < 0) {
    return std::nullopt;
  }
  return std::min(number, kMost);
}

std::optional<adapt::GateReport> read_gate(Words args) {
  if (args.size() <= kFirstLimitOfGate || args[1].empty() ||
      args[1].size() > adapt::GateStatus::kNameMax) {
    return std::nullopt;
  }
  const auto entered = read_gate_number(args[2]);
  const auto refused = read_gate_number(args[3]);
  const auto waited = read_gate_number(args[4]);
  if (!entered || !refused || !waited) {
    return std::nullopt;
  }
  std::string name(args[1]);
  std::ranges::replace_if(name, std::not_fn(bucket::is_name_char), '_');
  return adapt::GateReport{.name = std::move(name),
                           .entered = *entered,
                           .refused = *refused,
                           .waited = static_cast<double>(*waited) / 1e6};
}

// No limit's name can begin with '@'. A customer whose key the user may not use is left out, so
// that the gate still gets its terms.
std::optional<node::GateRefusals> read_gate_refusals(Words args, const access::Caller& caller) {
  const Words words = args.subspan(kFirstLimitOfGate);
  constexpr std::size_t kShortestSecret = 16;  // bytes; an id is shorter, and an API key is not
  const auto mark =
      std::ranges::find_if(words, [](std::string_view word) { return same(word, "@REFUSED"); });
  node::GateRefusals refusals{.limits = {words.begin(), mark}, .customers = {}};
  const Words pairs = words.subspan(std::min(refusals.limits.size() + 1, words.size()));
  if (refusals.limits.empty() || pairs.size() % 2 != 0 ||
      pairs.size() / 2 > bucket::HeavyHitters::kMost) {
    return std::nullopt;
  }
  for (std::size_t i = 0; i < pairs.size(); i += 2) {
    const std::string_view name = pairs[i];
    const auto count = read_gate_number(pairs[i + 1]);
    if (!count || name.empty() || name.size() > bucket::kKeyMax) {
      return std::nullopt;
    }
    if (*count == 0 || (caller.restricted() && access::key_refusal(caller.user(), name))) {
      continue;
    }
    refusals.customers.push_back(
        {.name = name,
         .refused = *count,
         .may_be_secret = name.size() >= kShortestSecret && !is_address_key(name)});
  }
  return refusals;
}

// The first that has ceilings, or else the first that exists.
const bucket::LimitSpec* limit_of_gate(DecisionService& service, Words limits) {
  const bucket::LimitSpec* first = nullptr;
  for (const std::string_view limit : limits) {
    const bucket::LimitSpec* const spec = service.declared_limit(std::string(limit));
    if (spec != nullptr && spec->has_ceilings()) {
      return spec;
    }
    first = first != nullptr ? first : spec;
  }
  return first;
}

}  // namespace

void RedisSession::report() {
  std::vector<node::Completion> ended;
  if (const auto wrong = read_outcomes(args_, ended)) {
    return add_error(*wrong);
  }
  const std::string_view limit = args_[1];
  if (caller_.restricted() && !may_use(limit, {})) {
    return;
  }
  if (report_outcomes(service_, limit, ended, remote_)) {
    add_number(std::ssize(ended));
  } else if (service_.declared_limit(std::string(limit)) != nullptr) {
    add_error(std::string("ERR ") + kRateDoesNotAdapt);
  } else {
    add_error(error_for_unknown(service_, limit));
  }
}

void RedisSession::report_gate() {
  const std::optional<adapt::GateReport> gate = read_gate(args_);
  const auto refusals = gate ? read_gate_refusals(args_, caller_) : std::nullopt;
  if (!gate || !refusals) {
    return add_error(kGateForm);
  }
  const Words limits = refusals->limits;
  const auto is_allowed = [&](std::string_view limit) { return may_use(limit, {}); };
  if (caller_.restricted() && !std::ranges::all_of(limits, is_allowed)) {
    return;
  }
  const bucket::LimitSpec* const spec = limit_of_gate(service_, limits);
  if (spec == nullptr) {
    return add_error(error_for_unknown(service_, limits.front()));
  }
  if (!remote_) {
    service_.report_gate(spec->name, *gate, *refusals);
  }
  add_gate_terms(*spec);
}

}  // namespace brigade::api
