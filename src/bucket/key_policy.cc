#include "bucket/key_policy.h"

#include <algorithm>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "base/did_you_mean.h"
#include "bucket/slot_spec.h"

namespace brigade::bucket {
namespace {

constexpr const char* kOnlyOfKeys = "starts_on and time_zone: expected only in `keys`";

base::Error error_in(const std::string& place, const base::Status& status) {
  return {place + ": " + status.error().message};
}

base::Status validate_plan(const Plan& plan) {
  if (auto status = validate(KeyTerms{.plan = plan.name}); plan.name.empty() || !status) {
    return base::Error{"expected a name of 1 to 64 characters of A-Z a-z 0-9 . _ : / -"};
  }
  if (!plan.terms.plan.empty()) {
    return base::Error{"expected terms: a plan cannot name another plan"};
  }
  return plan.terms.start ? base::Error{kOnlyOfKeys} : validate(plan.terms);
}

base::Status validate_match(const Patterns& match) {
  const std::span<const Pattern> patterns = match.list();
  if (patterns.size() > kPatternsMax) {
    return base::Error{"expected at most " + std::to_string(kPatternsMax) + " entries"};
  }
  if (match.bytes() > kPatternsMax * kPatternBytes) {
    return base::Error{"expected fewer or shorter prefixes: each " + std::to_string(kPatternBytes) +
                       " bytes of them count as one more of the " + std::to_string(kPatternsMax) +
                       " entries"};
  }
  if (match.part() > kKeyPartsMax) {
    return base::Error{"expected a match_part of at most " + std::to_string(kKeyPartsMax)};
  }
  if (match.groups().size() > kPatternGroupsMax) {
    return base::Error{"expected at most " + std::to_string(kPatternGroupsMax) +
                       " different terms"};
  }
  for (std::size_t i = 0; i < patterns.size(); ++i) {
    const Pattern& one = patterns[i];
    if (one.prefix.size() > kKeyMax) {
      return base::Error{"prefix: expected 1 to 1024 bytes"};
    }
    if (i > 0 && one.range == patterns[i - 1].range && one.prefix == patterns[i - 1].prefix) {
      return base::Error{one.text() + " is given twice"};
    }
  }
  return base::ok();
}

// Checks the terms of each group once, and names the group's first pattern.
template <class Check>
base::Status check_groups(const Patterns& match, const Check& check) {
  std::uint32_t next = 0;
  for (const Pattern& one : match.list()) {
    if (one.group == next) {
      if (const base::Status status = check(match.terms_of(one)); !status) {
        return error_in("match: " + one.text(), status);
      }
      ++next;
    }
  }
  return base::ok();
}

std::string missing_plan(const std::string& name, const LimitSpec& limit) {
  constexpr std::size_t kNamedMax = 10;
  const std::span<const Plan> plans = limit.plans.list();
  std::string known;
  for (const Plan& plan : plans.first(std::min(plans.size(), kNamedMax))) {
    known += (known.empty() ? "" : ", ") + plan.name;
  }
  std::vector<std::string> names;
  names.reserve(plans.size());
  for (const Plan& plan : plans) {
    names.push_back(plan.name);
  }
  return "no plan is named " + name + ": the limit has " + (known.empty() ? "no `plans`" : known) +
         (plans.size() > kNamedMax ? " and more" : "") + base::did_you_mean(name, names);
}

}  // namespace

const KeyTerms* resolve(const KeyTerms& terms, const LimitSpec& limit) {
  return terms.plan.empty() ? &terms : limit.plans.find(terms.plan);
}

LimitSpec policy_for(const KeyTerms& terms, const LimitSpec& limit) {
  LimitSpec policy = limit;
  policy.keys = std::vector<NamedKeyTerms>();
  policy.plans = {};
  policy.match = {};
  const KeyTerms* const own = resolve(terms, limit);
  if (own == nullptr) {
    return policy;
  }
  policy.plan = plan_id(terms.plan);
  policy.exempt = own->exempt;
  policy.overage = own->overage.value_or(limit.overage);
  if (limit.has_slots() && own->in_flight > 0) {
    policy.in_flight = own->in_flight;
  }
  if (!own->sets_rate()) {
    return policy;
  }
  policy.set_rate(own->rate);
  // Without a burst it would have only slots, and would not be blocked.
  policy.burst = own->blocked() ? std::max(limit.burst, base::Tokens::whole(1)) : own->burst;
  if (policy.has_windows() && !own->blocked()) {
    policy.set_quota(own->burst);
  }
  return policy;
}

base::Status check_terms(const KeyTerms& terms, const LimitSpec& limit) {
  if (auto status = validate(terms); !status) {
    return status;
  }
  if (auto status = terms.start ? validate(*terms.start, limit.window) : base::ok(); !status) {
    return status;
  }
  if (resolve(terms, limit) == nullptr) {
    return base::Error{missing_plan(terms.plan, limit)};
  }
  return fits(terms, limit);
}

base::Status validate_plans(const LimitSpec& spec) {
  if (!spec.per_key && (!spec.plans.empty() || !spec.match.empty())) {
    return base::Error{std::string(spec.plans.empty() ? "match" : "plans") +
                       ": expected only with `per: key`: this limit has one bucket for all"};
  }
  const std::span<const Plan> plans = spec.plans.list();
  if (plans.size() > kPlansMax) {
    return base::Error{"plans: expected at most " + std::to_string(kPlansMax)};
  }
  for (std::size_t i = 0; i < plans.size(); ++i) {
    if (const auto status = validate_plan(plans[i]); !status) {
      return error_in("plans: " + plans[i].name, status);
    }
    if (plans[i].terms.overage && !spec.has_windows()) {
      return base::Error{"plans: " + plans[i].name +
                         ": overage: expected only with a calendar `window`"};
    }
    if (i > 0 && plans[i].name == plans[i - 1].name) {
      return base::Error{"plans: " + plans[i].name + " is given twice"};
    }
  }
  if (const auto status = validate_match(spec.match); !status) {
    return error_in("match", status);
  }
  return check_groups(spec.match, [&](const KeyTerms& terms) {
    return terms.start ? base::Error{kOnlyOfKeys} : check_terms(terms, spec);
  });
}

base::Status meaningful_keys(const LimitSpec& spec) {
  if (!spec.per_key && !spec.keys.empty()) {
    return base::Error{"keys: expected only with `per: key`: this limit has one bucket for all"};
  }
  for (const Plan& plan : spec.plans.list()) {
    if (const auto status = fits(plan.terms, spec); !status) {
      return error_in("plans: " + plan.name, status);
    }
  }
  const auto own = static_cast<std::size_t>(std::ranges::count_if(
      spec.keys, [](const auto& one) { return one.terms.needs_own_policy(); }));
  if (own > kKeyTermsMax) {
    return base::Error{"keys: expected at most " + std::to_string(kKeyTermsMax) +
                       " with terms of their own: give the others a plan"};
  }
  if (spec.keys.size() - own > kPlanKeysMax) {
    return base::Error{"keys: expected at most " + std::to_string(kPlanKeysMax) + " with a plan"};
  }
  std::set<std::pair<std::uint8_t, std::string_view>> starts;
  for (const NamedKeyTerms& one : spec.keys) {
    if (const auto& start = one.terms.start;
        start && starts.emplace(start->day, start->zone).second && starts.size() > kKeyStartsMax) {
      return base::Error{"keys: expected at most " + std::to_string(kKeyStartsMax) +
                         " different pairs of starts_on and time_zone"};
    }
    const base::Status status = one.key.empty() || one.key.size() > kKeyMax
                                    ? base::Error{"expected a key of 1 to 1024 bytes"}
                                    : check_terms(one.terms, spec);
    if (!status) {
      return error_in("keys: " + one.key, status);
    }
  }
  return base::ok();
}

}  // namespace brigade::bucket
