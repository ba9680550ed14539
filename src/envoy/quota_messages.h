// The messages of Envoy's quota service, as plain values. Source:
// envoy/service/rate_limit_quota/v3/rlqs.proto; the numbers of the fields are its.
#pragma once

#include <chrono>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "envoy/messages.h"

namespace brigade::envoy {

// ---- what Envoy reports; texts are views into the message ----
struct QuotaUsage {
  std::vector<Entry> bucket;  // what names it; in any order
  std::chrono::nanoseconds elapsed{0};
  std::uint64_t allowed = 0;
  std::uint64_t denied = 0;
};
struct QuotaReports {
  std::string_view domain;
  std::vector<QuotaUsage> usages;
};
// Nullopt when the bytes are no such message, or a bucket has more entries than a call may have.
std::optional<QuotaReports> read_quota_reports(std::string_view bytes);

// ---- what it is told ----
using BucketName = std::vector<std::pair<std::string, std::string>>;
struct QuotaAction {
  enum class Kind : std::uint8_t { kAllowAll, kDenyAll, kTokenBucket, kAbandon };
  BucketName bucket;
  Kind kind = Kind::kAbandon;
  std::int64_t lasts_s = 0;  // Envoy cuts off what is finer
  // Of kTokenBucket. Envoy cuts off parts of a second from the interval, too.
  std::uint32_t max_tokens = 0;
  std::uint32_t tokens_per_fill = 0;
  std::int64_t fill_interval_s = 0;
};
std::string encode(const std::vector<QuotaAction>& actions);

}  // namespace brigade::envoy
