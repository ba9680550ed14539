#include "cli/limit_changes.h"

#include <map>
#include <string_view>

#include "cli/table.h"
#include "envoy/rules.h"

namespace brigade::cli {
namespace {

using bucket::LimitSpec;
using ByName = std::map<std::string_view, const LimitSpec*>;

ByName by_name(std::span<const LimitSpec> limits) {
  ByName found;
  for (const LimitSpec& limit : limits) {
    found.emplace(limit.name, &limit);
  }
  return found;
}

const LimitSpec* named(const ByName& limits, const std::string& name) {
  const auto found = limits.find(name);
  return found == limits.end() ? nullptr : found->second;
}

std::string names_line(const char* what, const std::vector<LimitChange>& changes) {
  std::vector<std::string> names;
  names.reserve(changes.size());
  for (const LimitChange& change : changes) {
    names.push_back(change.name);
  }
  return names.empty() ? "" : std::string(what) + " " + joined(names) + "\n";
}

std::string field_text(const api::FieldChange& field, bool changed) {
  return printable(
      field.field + " " +
      (changed ? or_dash(field.from) + " -> " + or_dash(field.to) : field.from + field.to));
}

// "changed api: rate 10/s -> 20/s, per - -> key", "created api: rate 10/s, burst 10".
std::string field_lines(const char* what, const std::vector<LimitChange>& changes, bool changed,
                        std::size_t most = SIZE_MAX) {
  std::string lines;
  for (const LimitChange& change : changes) {
    std::vector<std::string> fields;
    fields.reserve(change.fields.size());
    for (const api::FieldChange& field : change.fields) {
      if (fields.size() == most) {
        fields.push_back("and " + std::to_string(change.fields.size() - most) + " more");
        break;
      }
      fields.push_back(field_text(field, changed));
    }
    lines += std::string(what) + " " + change.name + ": " + joined(fields) + "\n";
  }
  return lines;
}

json changes_json(const std::vector<LimitChange>& changes) {
  const auto value = [](const std::string& text) { return text.empty() ? json() : json(text); };
  json all = json::array();
  for (const LimitChange& change : changes) {
    json fields = json::object();
    for (const api::FieldChange& field : change.fields) {
      fields[field.field] = {{"from", value(field.from)}, {"to", value(field.to)}};
    }
    all.push_back({{"name", change.name}, {"fields", std::move(fields)}});
  }
  return all;
}

}  // namespace

LimitChanges limit_changes(std::span<const LimitSpec> before, std::span<const LimitSpec> applied,
                           bool prune) {
  const ByName old = by_name(before);
  const ByName now = by_name(applied);
  LimitChanges changes;
  const auto add_erasure = [&](const LimitSpec* was, const LimitSpec* after) {
    if (auto erasure = was != nullptr ? bucket::erasure_of(*was, after) : std::nullopt) {
      changes.erasures.push_back(*std::move(erasure));
    }
  };
  for (const LimitSpec& limit : applied) {
    const LimitSpec* const was = named(old, limit.name);
    if (was != nullptr && *was == limit) {
      continue;
    }
    add_erasure(was, &limit);
    auto fields = api::changed_fields(was, &limit);
    // The node tells classes in another order than the file.
    if (was == nullptr || !fields.empty()) {
      (was == nullptr ? changes.created : changes.changed)
          .push_back({.name = limit.name, .fields = std::move(fields)});
    }
  }
  for (const LimitSpec& limit : before) {
    const bool of_rules = limit.name.starts_with(envoy::kLimitNames);  // these stay
    if (prune && !of_rules && named(now, limit.name) == nullptr) {
      add_erasure(&limit, nullptr);
      changes.deleted.push_back(
          {.name = limit.name, .fields = api::changed_fields(&limit, nullptr)});
    }
  }
  return changes;
}

std::string changes_text(const LimitChanges& changes) {
  constexpr std::size_t kShownMax = 100;  // a limit may have 100,000 keys; --diff shows all
  return names_line("created", changes.created) +
         field_lines("changed", changes.changed, true, kShownMax) +
         names_line("deleted", changes.deleted);
}

std::string diff_text(const LimitChanges& changes) {
  return changes.empty() ? "nothing to change\n"
                         : field_lines("created", changes.created, false) +
                               field_lines("changed", changes.changed, true) +
                               field_lines("deleted", changes.deleted, false);
}

json diff_json(const LimitChanges& changes) {
  return {{"created", changes_json(changes.created)},
          {"changed", changes_json(changes.changed)},
          {"deleted", changes_json(changes.deleted)}};
}

}  // namespace brigade::cli
