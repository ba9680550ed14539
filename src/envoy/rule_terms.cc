#include "envoy/rule_terms.h"

#include <cstdint>

#include "api/config/ban_field.h"
#include "api/config/quota_fields.h"
#include "base/value_text.h"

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

bool note_terms_field(std::string_view name, const api::YamlNode& value, RuleNodes& nodes) {
  if (name == "time_zone" || name == "starts_on") {
    if (!value.is_nothing()) {
      (name == "time_zone" ? nodes.start.time_zone() : nodes.start.starts_on())(value);
    }
    return true;
  }
  const api::YamlNode** const field = name == "plans"        ? &nodes.keys.plans
                                      : name == "keys"       ? &nodes.keys.keys
                                      : name == "match"      ? &nodes.keys.match
                                      : name == "ban"        ? &nodes.ban
                                      : name == "keep_keys"  ? &nodes.keep_keys
                                      : name == "overage"    ? &nodes.overage
                                      : name == "notify_at"  ? &nodes.notify_at
                                      : name == "count_all"  ? &nodes.count_all
                                      : name == "regional"   ? &nodes.regional
                                      : name == "match_part" ? &nodes.keys.match_part
                                                             : nullptr;
  if (field != nullptr && !value.is_nothing()) {
    *field = &value;
  }
  return field != nullptr;
}

api::Mistakes read_rule_terms(const RuleNodes& nodes, std::span<const std::string> open_levels,
                              bucket::LimitSpec& spec) {
  api::YamlFields reader(api::YamlFields::Nulls::kLeftOut);
  nodes.start.read(reader, spec);
  api::read_terms(reader, nodes.keys, {.default_part = matched_level(open_levels)}, spec);
  if (nodes.keys.match_part != nullptr &&
      (open_levels.size() < 2 || spec.match.part() > open_levels.size())) {
    reader.fail(*nodes.keys.match_part,
                "match_part: expected the number of one of several levels without a `value`");
  }
  if (nodes.ban != nullptr && open_levels.empty()) {
    reader.fail(*nodes.ban, "ban: expected a level without a `value`: its values are the keys");
  } else if (nodes.ban != nullptr) {
    reader.within("ban", [&] { api::ban_field(reader, spec.ban)(*nodes.ban); });
  }
  const auto of_quota = [&](const std::string& name, const api::YamlNode* node,
                            const api::YamlFields::Field& read) {
    if (node != nullptr && !spec.has_windows()) {
      reader.fail(*node, name + ": expected only with a calendar quota");
    } else if (node != nullptr) {
      reader.within(name, [&] { read(*node); });
    }
  };
  of_quota("overage", nodes.overage,
           reader.parsed(spec.overage, "a number of tokens", base::parse_tokens));
  of_quota("count_all", nodes.count_all, reader.flag(spec.count_all));
  of_quota("notify_at", nodes.notify_at, api::notify_at_field(reader, spec));
  if (nodes.regional != nullptr) {
    reader.within("regional", [&] { reader.flag(spec.regional)(*nodes.regional); });
    if (spec.regional && open_levels.empty()) {
      reader.fail(*nodes.regional,
                  "regional: expected a level without a `value`: its values are the keys");
    }
  }
  if (nodes.keep_keys != nullptr) {
    reader.within("keep_keys", [&] { reader.flag(spec.keep_keys)(*nodes.keep_keys); });
    if (!spec.keep_keys && (open_levels.empty() || !(spec.has_windows() || spec.ban.enabled()))) {
      reader.fail(*nodes.keep_keys,
                  "keep_keys: expected a level without a `value`, and a calendar quota or `ban`: "
                  "no other rule stores its keys");
    }
  }
  return reader.mistakes();
}

}  // namespace brigade::envoy
