// The fields of a limit that are one flag or number. Limits files, JSON, Envoy's rules and
// validation read their rows, and scripts/references documents them.
#pragma once

#include <cstdint>
#include <span>
#include <string_view>
#include <variant>

#include "bucket/limit_spec.h"

namespace brigade::bucket {

// What a limit needs before it may set a field.
struct Prerequisite {
  bool (*holds)(const LimitSpec&) = nullptr;  // null: nothing
  std::string_view what = {};
  std::string_view why = {};      // follows `what` in the error
  std::string_view of_rule = {};  // what the error expects of one of Envoy's rules
  bool is_for_validity = false;   // validate() checks it, and not only meaningful()
  bool even_at_default = false;   // a rule without it may not name the field at all
};

struct SimpleField {
  // Where it stands in a limit's JSON.
  enum class Place : std::uint8_t { kAfterMode, kAfterWindow, kAfterAdapt, kAfterQueue, kLast };

  std::string_view name;
  std::variant<bool LimitSpec::*, std::int64_t LimitSpec::*, base::Tokens LimitSpec::*> member;
  std::int64_t least = 0;  // the range of a whole number
  std::int64_t most = 0;
  Prerequisite needs = {};
  bool in_rules = false;  // the metadata of Envoy's rules may have it
  Place place = Place::kLast;
  bool shows_default = false;  // in JSON
  std::string_view meaning;    // Markdown, for docs/reference/fields.md

  // Whether it differs from its default.
  [[nodiscard]] bool is_set(const LimitSpec& spec) const;
  [[nodiscard]] bool lacks_prerequisite(const LimitSpec& spec) const {
    return needs.holds != nullptr && !needs.holds(spec) && is_set(spec);
  }
};

std::span<const SimpleField> simple_fields();

// The part of validate(), or else of meaningful(), that is about these fields.
base::Status check_simple_fields(const LimitSpec& spec, bool for_validity);

}  // namespace brigade::bucket
