// The fields in the metadata of a rule that are written as in a limits file, such as `plans`, `ban`
// and `time_zone` (docs/reference/envoy.md).
#pragma once

#include <map>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "api/config/mistakes.h"
#include "api/config/terms_file.h"
#include "api/config/window_fields.h"
#include "bucket/limit_spec.h"

namespace brigade::envoy {

struct RuleNodes {
  api::TermsNodes keys;
  api::WindowStartFields start;
  const api::YamlNode* ban = nullptr;
  const api::YamlNode* notify_at = nullptr;
  std::map<std::string_view, const api::YamlNode*> simple;  // by the name in the field's row

  [[nodiscard]] bool any() const {
    return keys.any() || start.any() || ban != nullptr || notify_at != nullptr || !simple.empty();
  }
};

// `names`, followed by the other simple fields that a rule may have.
std::vector<std::string> with_simple_fields(std::vector<std::string> names);

// Notes the value if `name` is one of these fields. Returns whether it is.
bool note_terms_field(std::string_view name, const api::YamlNode& value, RuleNodes& nodes);

// Reads the fields into `spec`, and returns their mistakes. `open_levels` are the keys of the
// levels whose values make up the limit's keys. With several, `match` applies to the last one that
// holds the client's address, or else to the last one.
api::Mistakes read_rule_terms(const RuleNodes& nodes, std::span<const std::string> open_levels,
                              bucket::LimitSpec& spec);

}  // namespace brigade::envoy
