// What a proxy tells when a request has ended, and what a limit needs of that. nginx tells it
// through /v1/done, and Envoy through a second call of its rate limit service.
#pragma once

#include <cstdint>
#include <optional>
#include <span>
#include <string_view>

#include "api/decision_service.h"
#include "bucket/limit_spec.h"
#include "bucket/outcome.h"
#include "node/types/arrival.h"

namespace brigade::api {

// From the HTTP status as a proxy writes it. Proxies write 499, a number below 100, "-" or nothing
// when the visitor left first. Nullopt for any other text that is no status.
[[nodiscard]] std::optional<bucket::Outcome> outcome_of_status(std::string_view status);

// Returns false unless the limit takes reports. `remote` requests were served elsewhere, so this
// node's ceiling does not hear of them.
bool report_outcomes(DecisionService& service, std::string_view limit,
                     std::span<const node::Completion> ended, bool remote);

struct RequestEnd {
  std::string_view id;  // the proxy's own, with which it asked
  std::uint64_t user = 0;
  bucket::Outcome outcome = bucket::Outcome::kOk;
  std::optional<base::Duration> latency;
  node::RequestRoute route = {};
  bool remote = false;
  bool may_be_refused = false;  // proxies also tell the end of refused requests, as `ignore`

  // For a limit with slots. The views are those of the arguments and of `id`.
  [[nodiscard]] node::SettleRequest settlement(std::string_view limit, std::string_view key) const;
  // For a limit without slots; returns whether it was told. Only a ceiling is told `ignore`,
  // because it counts the requests that are admitted and have not ended.
  bool report(DecisionService& service, const bucket::LimitSpec& limit) const;
};

}  // namespace brigade::api
