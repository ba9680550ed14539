// Limits as text: the YAML that operators write (docs/limits.md) and HTTP bodies, since
// JSON is a subset of it.
#pragma once

#include <cstddef>
#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "bucket/limit_spec.h"

namespace brigade::api {

// As much as `brigade limit get` can fetch.
constexpr std::size_t kLimitsFileMaxMib = 64;

// Reads `limits: [...]` in all documents of the text. Unknown and repeated keys, repeated names and
// senseless values are mistakes. The error has a line for each, which names `source`, the line, and
// what was expected.
base::Result<std::vector<bucket::LimitSpec>> read_limits(std::string_view text,
                                                         const std::string& source);

// Reads what a node answers to GET /v1/limits. While a change is under way, a key there may name a
// plan that its limit lacks.
base::Result<std::vector<bucket::LimitSpec>> read_served_limits(std::string_view text,
                                                                const std::string& source);

// base::parse_rate, within the range of a limit.
base::Result<bucket::DeclaredRate> read_rate(std::string_view text);

// What an entry of `plans`, `keys` or `match`, or an override, says about a key.
struct WrittenTerms {
  std::optional<bucket::DeclaredRate> rate;
  std::optional<base::Tokens> burst;
  std::uint32_t in_flight = 0;
  bool exempt = false;
  std::string plan = {};
  std::optional<base::Tokens> overage = {};
  std::string starts_on = {};
  std::string time_zone = {};
};
// `window` is that of the key's limit: with one, the burst alone is the key's quota.
base::Result<bucket::KeyTerms> key_terms(const WrittenTerms& written, bucket::Window window);

}  // namespace brigade::api
