// Reads the fields of a limit that give terms to keys: `plans`, `keys`, `match` and `match_part`.
// Limits files have them, and so have Envoy's rules.
#pragma once

#include <cstdint>

#include "api/config/yaml_fields.h"
#include "bucket/limit_spec.h"

namespace brigade::api {

// The values of these fields; null if one is left out.
struct TermsNodes {
  const YamlNode* plans = nullptr;
  const YamlNode* keys = nullptr;
  const YamlNode* match = nullptr;
  const YamlNode* match_part = nullptr;

  [[nodiscard]] bool any() const {
    return plans != nullptr || keys != nullptr || match != nullptr || match_part != nullptr;
  }
};

struct TermsOptions {
  bool allow_missing_plans = false;  // for `keys`
  std::uint32_t default_part = 0;    // without `match_part`
};

// Sets these fields of `spec`. Requires: it has its `window`, which the terms depend on.
void read_terms(YamlFields& reader, const TermsNodes& nodes, const TermsOptions& options,
                bucket::LimitSpec& spec);

}  // namespace brigade::api
