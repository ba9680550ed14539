#include "bucket/key_terms.h"

#include <algorithm>
#include <utility>

#include "base/key_hash.h"

namespace brigade::bucket {

std::uint32_t plan_id(std::string_view name) {
  return name.empty() ? 0 : std::max(1U, static_cast<std::uint32_t>(base::hash_key(name, 0).low));
}

Plans::Plans(std::vector<Plan> plans) {
  if (!plans.empty()) {
    std::stable_sort(plans.begin(), plans.end(),
                     [](const Plan& a, const Plan& b) { return a.name < b.name; });
    plans_ = std::make_shared<const std::vector<Plan>>(std::move(plans));
  }
}

const KeyTerms* Plans::find(std::string_view name) const {
  const std::span<const Plan> all = list();
  const auto found = std::lower_bound(
      all.begin(), all.end(), name,
      [](const Plan& plan, std::string_view wanted) { return plan.name < wanted; });
  return found != all.end() && found->name == name ? &found->terms : nullptr;
}

}  // namespace brigade::bucket
