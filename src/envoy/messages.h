// The messages of Envoy's rate limit service and of gRPC's health check, as plain values.
// Sources: envoy/service/ratelimit/v3/rls.proto, envoy/extensions/common/ratelimit/v3 and
// grpc/health/v1/health.proto; the numbers of the fields are theirs.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include <nlohmann/json_fwd.hpp>

#include "node/types/decision.h"

namespace brigade::envoy {

enum class Code : std::uint8_t { kUnknown = 0, kOk = 1, kOverLimit = 2 };
enum class Unit : std::uint8_t {
  kUnknown = 0,
  kSecond = 1,
  kMinute = 2,
  kHour = 3,
  kDay = 4,
  kMonth = 5,
  kYear = 6,
  kWeek = 7
};
constexpr std::array<const char*, 8> kUnitNames{"UNKNOWN", "SECOND", "MINUTE", "HOUR",
                                                "DAY",     "MONTH",  "YEAR",   "WEEK"};

// ---- what Envoy asks; texts are views into the message ----
struct Entry {
  std::string_view key;
  std::string_view value;
};
// A limit that Envoy itself sends along.
struct LimitOverride {
  std::uint32_t requests_per_unit = 0;
  Unit unit = Unit::kUnknown;
  std::uint32_t multiplier = 1;  // of the unit
};
struct Descriptor {
  std::vector<Entry> entries;
  std::optional<LimitOverride> limit;
  std::optional<std::uint64_t> hits;  // 0 takes nothing
  bool gives_back = false;            // `is_negative_hits`
};
struct RateLimitRequest {
  static constexpr std::size_t kBytesMax = std::size_t{4} << 20U;  // as gRPC's servers take
  static constexpr std::size_t kDescriptorsMax = 1024;
  static constexpr std::size_t kEntriesMax = 8192;  // of all descriptors

  std::string_view domain;
  std::vector<Descriptor> descriptors;
  std::uint32_t hits = 0;  // 0: one
  bool too_large = false;  // it was not read, and has no descriptors
};
// Nullopt when the bytes are no such message.
std::optional<RateLimitRequest> read_rate_limit_request(std::string_view bytes);

// ---- what it is answered ----
struct CurrentLimit {
  std::uint32_t requests_per_unit = 0;
  Unit unit = Unit::kUnknown;
  std::uint32_t multiplier = 1;
  std::string name;
};
struct DescriptorStatus {
  Code code = Code::kOk;
  std::optional<CurrentLimit> limit;
  std::uint32_t remaining = 0;
  std::optional<std::int64_t> reset_s;  // whole seconds: Envoy cuts off what is finer
};
struct Header {
  std::string name;
  std::string value;
};
struct RateLimitResponse {
  Code code = Code::kOk;
  std::vector<DescriptorStatus> statuses;
  std::vector<Header> headers;  // for the client's response
  std::shared_ptr<nlohmann::json> dynamic_metadata = nullptr;
  // Of a refusal: until the whole request may pass. No field of the message.
  std::optional<std::int64_t> wait_s = std::nullopt;
  // What an admission has taken. No field of the message either.
  std::vector<node::ReservationId> slots = {};
};
std::string encode(const RateLimitResponse& response);

// ---- grpc.health.v1 ----
enum class Health : std::uint8_t { kServing = 1, kNotServing = 2, kServiceUnknown = 3 };
// The service that is asked for; nullopt when the bytes are no such message.
std::optional<std::string> read_health_request(std::string_view bytes);
std::string encode(Health health);

}  // namespace brigade::envoy
