#include "envoy/call_response.h"

#include <algorithm>
#include <array>
#include <chrono>
#include <limits>
#include <string>

#include "api/retry_times.h"

namespace brigade::envoy {
namespace {

constexpr std::uint32_t kNoBound = std::numeric_limits<std::uint32_t>::max();

std::uint32_t as_count(node::Tokens amount) {
  return static_cast<std::uint32_t>(std::clamp<std::int64_t>(amount.floor(), 0, kNoBound));
}

// Envoy cuts off parts of a second, so waits are rounded up here. A request for more than a limit
// ever has is not told to come again at once. A key that is blocked for good is told the rule's
// period.
std::int64_t reset_of(const node::Decision& decision, base::Duration period) {
  if (decision.refused()) {
    return std::chrono::ceil<std::chrono::seconds>(
               std::min(decision.retry_after, base::Duration::max() / 2))
        .count();
  }
  const bool blocked = decision.why() == node::Reason::kBlocked;
  // With credit or overage, a quota may have more than its burst left and still not be full.
  const bool is_quota = decision.window_left > base::Duration::zero() &&
                        decision.empty_in == base::Duration::zero() &&
                        decision.why() != node::Reason::kBanned &&
                        decision.why() != node::Reason::kPaused;
  const base::Duration full = blocked    ? period
                              : is_quota ? decision.window_left
                                         : decision.reset_after();
  return api::seconds_up(decision.verdict == node::Verdict::kNever ? std::max(full, period) : full);
}

// A ceiling refuses without asking the bucket, so nothing is known of the quota.
bool is_server_busy(const CallPart& part) {
  return part.decision && part.decision->refused() &&
         part.decision->why() == node::Reason::kServerBusy;
}

DescriptorStatus status_of(const CallPart& part) {
  if (part.kind == CallPart::Kind::kUnlimited) {
    return {.remaining = kNoBound};
  }
  if (part.kind != CallPart::Kind::kClosed && !part.decision) {
    return {};
  }
  const bool over = part.is_over();
  const bool shadow = part.limit != nullptr && part.limit->shadow;
  const auto period = period_of(part.told.unit, part.told.multiplier).value_or(base::seconds(1));
  DescriptorStatus status{.code = over && !shadow ? Code::kOverLimit : Code::kOk,
                          .limit = part.told,
                          .remaining = 0,
                          .reset_s = api::seconds_up(period)};
  if (part.told.unit == Unit::kUnknown) {
    status.limit.reset();  // it has no rate, and Envoy has no unit for slots
  }
  if (!part.decision) {
    return status;
  }
  const node::Decision& decision = *part.decision;
  if (decision.burst == node::Tokens{}) {  // no bucket was asked
    if (decision.refused() && decision.why() == node::Reason::kBlocked) {
      status.reset_s = std::max<std::int64_t>(1, reset_of(decision, period));
    }
    return status;
  }
  if (part.kind == CallPart::Kind::kRule && !part.limit->spec->has_only_slots() &&
      decision.burst != part.limit->spec->burst) {
    status.limit->requests_per_unit = as_count(decision.burst);  // the key has its own
  }
  if (is_server_busy(part)) {
    status.limit.reset();
  }
  status.remaining = over && shadow ? 0 : as_count(decision.remaining);
  status.reset_s = std::max<std::int64_t>(1, reset_of(decision, period));
  return status;
}

bool is_quota(const CallPart& part, const RateLimitOptions& options) {
  return part.kind != CallPart::Kind::kUnlimited &&
         (options.quota || (part.limit != nullptr && part.limit->quota && !part.limit->shadow));
}

// The status that keeps the request waiting longest; null when the request may pass. Limits in
// quota mode refuse only together, so the first of them to come back ends their wait.
const DescriptorStatus* refusing_status(std::span<const CallPart> parts,
                                        std::span<const DescriptorStatus> statuses,
                                        const RateLimitOptions& options) {
  const DescriptorStatus* longest = nullptr;
  const DescriptorStatus* first_quota = nullptr;
  bool quota_left = false;
  for (std::size_t i = 0; i < parts.size(); ++i) {
    const DescriptorStatus& status = statuses[i];
    const bool over = status.code == Code::kOverLimit;
    if (!is_quota(parts[i], options)) {
      longest =
          over && (longest == nullptr || status.reset_s > longest->reset_s) ? &status : longest;
    } else if (!over) {
      quota_left = true;
    } else if (first_quota == nullptr || status.reset_s < first_quota->reset_s) {
      first_quota = &status;
    }
  }
  const bool by_quota = first_quota != nullptr && !quota_left &&
                        (longest == nullptr || first_quota->reset_s > longest->reset_s);
  return by_quota ? first_quota : longest;
}

// The first status with a limit that has the fewest tokens left; null when none has a limit.
DescriptorStatus* tightest_status(std::span<DescriptorStatus> statuses) {
  DescriptorStatus* tightest = nullptr;
  for (DescriptorStatus& status : statuses) {
    if (status.limit && (tightest == nullptr || status.remaining < tightest->remaining)) {
      tightest = &status;
    }
  }
  return tightest;
}

std::vector<Header> headers_of(const DescriptorStatus& status, const RateLimitOptions& options) {
  const std::array<std::int64_t, 3> values{status.limit ? status.limit->requests_per_unit : 0,
                                           status.remaining, status.reset_s.value_or(1)};
  std::vector<Header> headers;
  headers.reserve(values.size());
  for (std::size_t i = 0; i < values.size(); ++i) {
    headers.push_back({.name = options.headers.at(i), .value = std::to_string(values.at(i))});
  }
  return headers;
}

// An empty bucket adds no header: that refusal stays the one that envoyproxy/ratelimit gives.
void add_reason(const CallPart& refusing, std::vector<Header>& headers) {
  const node::Reason reason = refusing.decision ? refusing.decision->why() : node::Reason::kBlocked;
  if (reason != node::Reason::kEmpty && reason != node::Reason::kNone) {
    headers.push_back({.name = "Brigade-Reason", .value = std::string(to_text(reason))});
  }
}

}  // namespace

RateLimitResponse response_of(std::span<const CallPart> parts, const RateLimitOptions& options) {
  RateLimitResponse response;
  response.statuses.reserve(parts.size());
  for (const CallPart& part : parts) {
    response.statuses.push_back(status_of(part));
  }
  const DescriptorStatus* const refusing = refusing_status(parts, response.statuses, options);
  if (refusing != nullptr && !options.shadow) {
    response.code = Code::kOverLimit;
    response.wait_s = refusing->reset_s;
  }
  const DescriptorStatus* const told =
      refusing != nullptr ? refusing : tightest_status(response.statuses);
  const auto part_of = [&](const DescriptorStatus* status) -> const CallPart& {
    return parts[static_cast<std::size_t>(status - response.statuses.data())];
  };
  if (told != nullptr && !options.headers[0].empty() && !is_server_busy(part_of(told))) {
    response.headers = headers_of(*told, options);
  }
  if (response.code == Code::kOverLimit) {
    add_reason(part_of(refusing), response.headers);
  }
  return response;
}

RateLimitResponse with_wait_where_envoy_reads_it(RateLimitResponse response) {
  DescriptorStatus* const read = response.wait_s ? tightest_status(response.statuses) : nullptr;
  if (read != nullptr) {
    read->reset_s = response.wait_s;
  }
  return response;
}

}  // namespace brigade::envoy
