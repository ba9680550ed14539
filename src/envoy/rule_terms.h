// The fields in the metadata of a rule that are written as in a limits file, such as `plans`, `ban`
// and `time_zone` (docs/envoy.md).
#pragma once

#include <span>
#include <string>
#include <string_view>

#include "api/config/mistakes.h"
#include "api/config/terms_file.h"
#include "api/config/window_fields.h"
#include "bucket/limit_spec.h"

namespace brigade::envoy {

struct RuleNodes {
  api::TermsNodes keys;
  api::WindowStartFields start;
  const api::YamlNode* ban = nullptr;
  const api::YamlNode* keep_keys = nullptr;
  const api::YamlNode* overage = nullptr;
  const api::YamlNode* notify_at = nullptr;
  const api::YamlNode* count_all = nullptr;
  const api::YamlNode* regional = nullptr;

  [[nodiscard]] bool any() const {
    return keys.any() || start.any() || ban != nullptr || keep_keys != nullptr ||
           overage != nullptr || notify_at != nullptr || count_all != nullptr ||
           regional != nullptr;
  }
};

// Notes the value if `name` is one of these fields. Returns whether it is.
bool note_terms_field(std::string_view name, const api::YamlNode& value, RuleNodes& nodes);

// Reads the fields into `spec`, and returns their mistakes. `open_levels` are the keys of the
// levels whose values make up the limit's keys. With several, `match` applies to the last one that
// holds the client's address, or else to the last one.
api::Mistakes read_rule_terms(const RuleNodes& nodes, std::span<const std::string> open_levels,
                              bucket::LimitSpec& spec);

}  // namespace brigade::envoy
