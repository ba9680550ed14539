// BRIGADE.REPORT (docs/reference/redis.md).
#include <algorithm>
#include <span>
#include <string>
#include <vector>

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
  } else if (service_.is_unsure_of(std::string(limit))) {
    add_error("UNAVAILABLE this node does not know the limit yet");
  } else {
    add_error("ERR no such limit; declare it with `brigade limit apply`");
  }
}

}  // namespace brigade::api
