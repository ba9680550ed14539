// From a key's terms to the policy of its bucket (protocol 4.9), and the checks of a limit's
// `plans`, `match` and `keys`.
#pragma once

#include "base/result.h"
#include "bucket/limit_spec.h"

namespace brigade::bucket {

// The terms of the plan that `terms` name, or `terms` themselves if they name none.
// Null: the limit has no such plan.
[[nodiscard]] const KeyTerms* resolve(const KeyTerms& terms, const LimitSpec& limit);

// The limit as it holds for a key with these terms. The result has the limit's name, and no plans,
// patterns or keys. Terms that name a missing plan give the limit's own rate and burst. So does an
// exemption, which also sets LimitSpec::exempt.
// A caller with many keys should clear `limit.keys` first: they are copied on the way.
[[nodiscard]] LimitSpec policy_for(const KeyTerms& terms, const LimitSpec& limit);

// The parts of validate() and meaningful() for these fields.
base::Status validate_plans(const LimitSpec& spec);
base::Status meaningful_keys(const LimitSpec& spec);

// Says why a key of this limit cannot have these terms, such as a plan that the limit lacks.
base::Status check_terms(const KeyTerms& terms, const LimitSpec& limit);

}  // namespace brigade::bucket
