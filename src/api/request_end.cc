#include "api/request_end.h"

#include <algorithm>
#include <array>
#include <string>

#include "api/redis/redis_arguments.h"

namespace brigade::api {

std::optional<bucket::Outcome> outcome_of_status(std::string_view status) {
  using bucket::Outcome;
  std::int64_t code = 0;
  if (!status.empty() && status != "-" && (!to_integer(status, code) || code < 0 || code > 999)) {
    return std::nullopt;
  }
  if (code < 100 || code == 499) {
    return Outcome::kLeft;
  }
  if ((code >= 502 && code <= 504) || code == 529) {
    return Outcome::kOverload;
  }
  return code >= 200 && code < 400 ? Outcome::kOk : Outcome::kIgnore;
}

bool report_outcomes(DecisionService& service, std::string_view limit,
                     std::span<const node::Completion> ended, bool remote) {
  const bucket::LimitSpec* const spec =
      remote ? service.declared_limit(std::string(limit)) : nullptr;
  return (spec != nullptr && spec->has_ceilings()) || service.report(limit, ended);
}

node::SettleRequest RequestEnd::settlement(std::string_view limit, std::string_view key) const {
  return {.id = {.user = user}, .limit = limit, .key = key, .slot_name = id, .outcome = outcome};
}

bool RequestEnd::report(DecisionService& service, const bucket::LimitSpec& limit) const {
  const bool counts_ignored = limit.has_ceilings() && !may_be_refused;
  if (!latency || (outcome == bucket::Outcome::kIgnore && !counts_ignored)) {
    return false;
  }
  const base::Duration took = std::min(*latency, node::Completion::kLatencyMax);
  // Proxies report at once.
  const std::array<node::Completion, 1> ended{
      {{.outcome = outcome, .latency = took, .route = route, .age = took}}};
  return report_outcomes(service, limit.name, ended, remote);
}

}  // namespace brigade::api
