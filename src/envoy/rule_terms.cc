#include "envoy/rule_terms.h"

#include <cstdint>

namespace brigade::envoy {
namespace {

std::uint32_t matched_level(std::span<const std::string> levels) {
  if (levels.size() < 2) {
    return 0;
  }
  for (auto part = static_cast<std::uint32_t>(levels.size()); part > 0; --part) {
    if (levels[part - 1] == "remote_address" || levels[part - 1] == "masked_remote_address") {
      return part;
    }
  }
  return static_cast<std::uint32_t>(levels.size());
}

}  // namespace

bool note_terms_field(std::string_view name, const api::YamlNode& value, api::TermsNodes& nodes) {
  const api::YamlNode** const field = name == "plans"        ? &nodes.plans
                                      : name == "keys"       ? &nodes.keys
                                      : name == "match"      ? &nodes.match
                                      : name == "match_part" ? &nodes.match_part
                                                             : nullptr;
  if (field != nullptr && !value.is_nothing()) {
    *field = &value;
  }
  return field != nullptr;
}

api::Mistakes read_rule_terms(const api::TermsNodes& nodes,
                              std::span<const std::string> open_levels, bucket::LimitSpec& spec) {
  api::YamlFields reader(api::YamlFields::Nulls::kLeftOut);
  api::read_terms(reader, nodes, {.default_part = matched_level(open_levels)}, spec);
  if (nodes.match_part != nullptr &&
      (open_levels.size() < 2 || spec.match.part() > open_levels.size())) {
    reader.fail(*nodes.match_part,
                "match_part: expected the number of one of several levels without a `value`");
  }
  return reader.mistakes();
}

}  // namespace brigade::envoy
