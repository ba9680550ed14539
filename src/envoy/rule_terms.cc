#include "envoy/rule_terms.h"

#include <algorithm>
#include <cstdint>

#include "api/config/ban_field.h"
#include "api/config/quota_fields.h"
#include "api/config/simple_field.h"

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

void read_simple_field(api::YamlFields& reader, const bucket::SimpleField& field,
                       const api::YamlNode& node, bucket::LimitSpec& spec) {
  const bool is_misplaced = field.needs.even_at_default && !field.needs.holds(spec);
  if (!is_misplaced) {
    reader.within(field.name, [&] { api::simple_field(reader, field, spec)(node); });
  }
  if (is_misplaced || field.lacks_prerequisite(spec)) {
    reader.fail(node, std::string(field.name) + ": expected " + std::string(field.needs.of_rule));
  }
}

}  // namespace

std::vector<std::string> with_simple_fields(std::vector<std::string> names) {
  for (const bucket::SimpleField& field : bucket::simple_fields()) {
    if (field.in_rules && std::ranges::count(names, std::string(field.name)) == 0) {
      names.emplace_back(field.name);
    }
  }
  return names;
}

bool note_terms_field(std::string_view name, const api::YamlNode& value, RuleNodes& nodes) {
  if (name == "time_zone" || name == "starts_on") {
    if (!value.is_nothing()) {
      (name == "time_zone" ? nodes.start.time_zone() : nodes.start.starts_on())(value);
    }
    return true;
  }
  for (const bucket::SimpleField& simple : bucket::simple_fields()) {
    if (simple.in_rules && simple.name == name) {
      if (!value.is_nothing()) {
        nodes.simple[simple.name] = &value;
      }
      return true;
    }
  }
  const api::YamlNode** const field = name == "plans"        ? &nodes.keys.plans
                                      : name == "keys"       ? &nodes.keys.keys
                                      : name == "match"      ? &nodes.keys.match
                                      : name == "ban"        ? &nodes.ban
                                      : name == "notify_at"  ? &nodes.notify_at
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
  for (const bucket::SimpleField& field : bucket::simple_fields()) {
    if (const auto given = nodes.simple.find(field.name); given != nodes.simple.end()) {
      read_simple_field(reader, field, *given->second, spec);
    }
  }
  if (nodes.notify_at != nullptr && !spec.has_windows()) {
    reader.fail(*nodes.notify_at, "notify_at: expected only with a calendar quota");
  } else if (nodes.notify_at != nullptr) {
    reader.within("notify_at", [&] { api::notify_at_field(reader, spec)(*nodes.notify_at); });
  }
  return reader.mistakes();
}

}  // namespace brigade::envoy
