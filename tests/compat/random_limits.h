// The limits, keys and terms of a random log. Add each new field of a limit here.
#pragma once

#include <cstddef>
#include <initializer_list>
#include <iterator>
#include <string>
#include <vector>

#include "base/prng.h"
#include "bucket/limit_spec.h"

namespace brigade::compat {

// Requires: there are some.
template <class Items>
auto one_of(base::Prng& rng, const Items& items) {
  return *std::next(items.begin(), static_cast<std::ptrdiff_t>(rng.below(items.size())));
}
template <class Item>
Item one_of(base::Prng& rng, std::initializer_list<Item> items) {
  return one_of<std::initializer_list<Item>>(rng, items);
}

// One of each kind, and of each table that a kind can have. Some are copies from the other shard.
[[nodiscard]] std::vector<bucket::LimitSpec> usual_limits();
// The limit with one setting changed. It may be invalid, or too new for the cluster version.
[[nodiscard]] bucket::LimitSpec varied(bucket::LimitSpec spec, base::Prng& rng);
// The limit with other plans, patterns and bans.
[[nodiscard]] bucket::LimitSpec with_groups(bucket::LimitSpec spec, base::Prng& rng);
// The limit with other settings of cluster version 10. It may be invalid.
[[nodiscard]] bucket::LimitSpec with_billing(bucket::LimitSpec spec, base::Prng& rng);
// The limit with other settings of cluster version 11. It may be invalid.
[[nodiscard]] bucket::LimitSpec with_support(bucket::LimitSpec spec, base::Prng& rng);
// The limit with other settings of cluster version 12. It may be invalid.
[[nodiscard]] bucket::LimitSpec with_ceilings_or_pauses(bucket::LimitSpec spec, base::Prng& rng);
// Amounts, a block, an exemption or a plan.
[[nodiscard]] bucket::KeyTerms some_terms(base::Prng& rng);
// One of a few, so that commands meet. Some match patterns.
[[nodiscard]] std::string some_key(base::Prng& rng);

}  // namespace brigade::compat
