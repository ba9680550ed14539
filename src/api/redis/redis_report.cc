// BRIGADE.REPORT and BRIGADE.GATE (docs/reference/redis.md).
#include <algorithm>
#include <array>
#include <cmath>
#include <span>
#include <string>
#include <vector>

#include "adapt/round.h"
#include "api/outcome_text.h"
#include "api/redis/redis_arguments.h"
#include "api/redis/redis_session.h"
#include "api/request_end.h"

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

}  // namespace

// Nothing is counted unless every outcome is well-formed.
void RedisSession::report() {
  const bool has_routes = args_.size() > 2 && same(args_[2], "ROUTES");
  const std::size_t first = has_routes ? 3 : 2;
  const std::size_t each = has_routes ? 4 : 2;
  if (args_.size() <= first || (args_.size() - first) % each != 0) {
    add_error(
        has_routes
            ? "ERR expected BRIGADE.REPORT limit ROUTES outcome microseconds age_microseconds "
              "route [...]"
            : "ERR expected BRIGADE.REPORT limit outcome microseconds [outcome microseconds ...]");
    return;
  }
  std::vector<node::Completion> ended((args_.size() - first) / each);
  for (std::size_t i = 0; i < ended.size(); ++i) {
    if (const char* wrong =
            read_ended(std::span(args_).subspan(first + (i * each), each), ended[i])) {
      add_error("ERR outcome " + std::to_string(i + 1) + ": " + wrong);
      return;
    }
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

// The gate belongs to the first of its limits that has ceilings, or else to the first.
void RedisSession::report_gate() {
  constexpr std::size_t kFirstLimit = 5;
  constexpr std::int64_t kMost = 1'000'000'000'000;
  std::array<std::int64_t, 3> numbers{};
  bool is_valid = args_.size() > kFirstLimit && !args_[1].empty() &&
                  args_[1].size() <= adapt::GateStatus::kNameMax;
  for (std::size_t i = 0; is_valid && i < numbers.size(); ++i) {
    is_valid = to_integer(args_[2 + i], numbers.at(i)) && numbers.at(i) >= 0;
    numbers.at(i) = std::min(numbers.at(i), kMost);
  }
  if (!is_valid) {
    return add_error(
        "ERR expected BRIGADE.GATE name entered refused waited_microseconds limit [limit ...], "
        "with a name of 1 to 64 bytes and whole numbers from 0");
  }
  const bucket::LimitSpec* spec = nullptr;
  for (const std::string_view limit : std::span(args_).subspan(kFirstLimit)) {
    if (caller_.restricted() && !may_use(limit, {})) {
      return;
    }
    const bucket::LimitSpec* const next = service_.declared_limit(std::string(limit));
    if (spec == nullptr || (next != nullptr && next->has_ceilings() && !spec->has_ceilings())) {
      spec = next;
    }
  }
  if (spec == nullptr) {
    return add_error(error_for_unknown(service_, args_[kFirstLimit]));
  }
  if (!remote_) {
    std::string name(args_[1]);
    std::ranges::replace_if(name, [](char c) { return !bucket::is_name_char(c); }, '_');
    service_.report_gate(spec->name, {.name = name,
                                      .entered = static_cast<std::uint64_t>(numbers[0]),
                                      .refused = static_cast<std::uint64_t>(numbers[1]),
                                      .waited = static_cast<double>(numbers[2]) / 1e6});
  }
  const double latency = spec->has_ceilings() ? adapt::to_seconds(spec->adapt.latency) : 0;
  add_array(4);
  add_bulk(spec->name);
  add_number(spec->shadow ? 1 : 0);
  add_number(std::max<std::int64_t>(1, std::llround(1000 * adapt::gate_wait(latency))));
  add_array(2 * spec->priorities.size());
  for (const auto& priority : spec->priorities) {
    add_bulk(priority.name);
    add_number(priority.reserved);
  }
}

}  // namespace brigade::api
