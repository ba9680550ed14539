#include "bucket/erasure.h"

namespace brigade::bucket {

std::string Erasure::text(const std::string& what) const {
  if (is_protected) {
    return limit + " has `protect: true`, which forbids " + change +
           ": first apply it with `protect: false`";
  }
  const char* const all = !of_plans ? "its bills" : of_bills ? "its bills and plans" : "its plans";
  return change + (is_certain ? " erases " : " can erase ") + (what.empty() ? all : what);
}

std::optional<Erasure> erasure_of(const LimitSpec& before, const LimitSpec* after) {
  const bool loses_keys = after == nullptr || after->per_key != before.per_key;
  const bool loses_bills = before.has_windows() && (loses_keys || !before.has_windows_of(*after));
  const bool loses_plans = loses_keys && !before.plans.empty();
  if (!loses_bills && !loses_plans && !(loses_keys && before.protect)) {
    return std::nullopt;
  }
  const char* const change = after == nullptr ? "deleting "
                             : loses_keys     ? "changing the `per` of "
                                              : "changing the calendar of ";
  return Erasure{.limit = before.name,
                 .change = change + before.name,
                 .of_bills = loses_bills,
                 .of_plans = loses_plans,
                 .is_certain = loses_keys || !after->has_windows(),
                 .is_protected = before.protect};
}

}  // namespace brigade::bucket
