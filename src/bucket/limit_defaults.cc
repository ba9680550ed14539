#include "bucket/limit_defaults.h"

#include <algorithm>

#include "bucket/limit_kind.h"

namespace brigade::bucket {
namespace {

// Whether slow_below_one decides the kind of a bucket with this limit's rate and burst.
bool has_low_rate(const LimitSpec& spec) {
  return spec.rate < kInMemoryFrom && kind_of(spec) == LimitKind::kInMemory;
}

}  // namespace

Mode default_mode(const LimitSpec& spec) {
  return spec.sliding || (spec.has_windows() && field_against_strict(spec).empty()) ? Mode::kStrict
                                                                                    : Mode::kShared;
}

// The answer must be the same for a stored limit and for the file that shows it. So it depends
// neither on what is never shown, nor on `keys`, which may name a plan that is gone.
std::string field_against_strict(const LimitSpec& spec) {
  if (!spec.has_windows()) {
    return {};
  }
  LimitSpec strict = spec;
  strict.mode = Mode::kStrict;
  strict.keys.clear();
  strict.forget_unused();
  strict.spread = spec.spread == Spread::kOnRequest ? Spread::kBySize : spec.spread;
  const base::Status valid = validate(strict);
  const base::Status status = valid ? meaningful(strict) : valid;
  return status ? "" : status.error().message.substr(0, status.error().message.find(':'));
}

// A command may give any key a low rate later.
bool may_have_low_rates(const LimitSpec& spec) {
  return (spec.per_key && spec.has_tokens() && !spec.has_windows() &&
          kind_of(spec) != LimitKind::kStrict) ||
         has_low_rate(spec);
}

void resolve_defaults(LimitSpec& declared, bool is_current) {
  declared.charges_excess =
      is_current && !declared.charges && !declared.frees && declared.has_tokens();
  declared.frees = false;
  declared.fair_in_overload = is_current && !declared.states_fairness();
  declared.stated = is_current ? declared.stated : StatedDefaults();
  declared.stated.fairness = false;
  declared.slow_below_one = false;
  declared.keep_in_memory = declared.keep_in_memory && is_current;
  declared.slow_below_one = is_current && !declared.keep_in_memory && may_have_low_rates(declared);
}

void show_former_defaults(LimitSpec& stored, std::span<const KeyTerms> by_hand) {
  stored.frees = stored.has_tokens() && !stored.takes_excess();
  stored.stated.fairness = !stored.fair_in_overload && !stored.is_max_min();
  if (stored.slow_below_one || stored.keep_in_memory || !may_have_low_rates(stored)) {
    return;
  }
  const auto is_low = [](const KeyTerms& terms) {
    if (!terms.sets_rate() || terms.blocked()) {
      return false;
    }
    LimitSpec key;
    key.per_key = true;
    key.burst = terms.burst;
    key.set_rate(terms.rate);
    return has_low_rate(key);
  };
  stored.keep_in_memory = has_low_rate(stored) || std::ranges::any_of(by_hand, is_low) ||
                          std::ranges::any_of(stored.plans.list(), is_low, &Plan::terms) ||
                          std::ranges::any_of(stored.keys, is_low, &NamedKeyTerms::terms) ||
                          std::ranges::any_of(stored.match.list(), [&](const Pattern& one) {
                            return is_low(stored.match.terms_of(one));
                          });
}

bool is_stored_as(const LimitSpec& declared, const LimitSpec& stored) {
  const auto gives = [&](bool is_current) {
    LimitSpec resolved = declared;
    resolve_defaults(resolved, is_current);
    return resolved == stored;
  };
  return declared == stored || gives(true) || gives(false);
}

}  // namespace brigade::bucket
