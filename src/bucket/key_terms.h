// What a key may spend in place of its limit's rate and burst, and the named sets of such terms
// that a limit declares as its plans (protocol 4.9).
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/boxed.h"
#include "base/time.h"
#include "base/tokens.h"
#include "bucket/window.h"

namespace brigade::bucket {

// A rate as its owner wrote it: so many tokens in this time.
struct DeclaredRate {
  base::Tokens amount;
  base::Duration period{0};  // 0: not known
  friend bool operator==(const DeclaredRate&, const DeclaredRate&) = default;
};

// Either amounts, or a plan, or an exemption. resolve() in key_policy.h looks the plan up.
struct KeyTerms {
  DeclaredRate rate;                         // an amount of 0: the key is blocked
  base::Tokens burst;                        // of a blocked key: 0
  std::uint32_t in_flight = 0;               // 0: the limit's
  bool exempt = false;                       // the limit admits all requests of the key
  std::string plan = {};                     // the name of one of the limit's plans; empty: none
  std::optional<base::Tokens> overage = {};  // only of a plan; nullopt: the limit's
  base::Boxed<KeyStart> start = {};          // only of one key; it may stand beside any terms

  // False: it sets only `in_flight` or `start`, names a plan, or exempts the key.
  [[nodiscard]] bool sets_rate() const {
    return !exempt && plan.empty() &&
           ((in_flight == 0 && !start) || rate.period > base::Duration::zero());
  }
  [[nodiscard]] bool has_only_start() const {
    return !sets_rate() && !exempt && plan.empty() && in_flight == 0;
  }
  // Whether a key with these terms needs a policy of its own.
  [[nodiscard]] bool needs_own_policy() const { return plan.empty() && !has_only_start(); }
  [[nodiscard]] bool blocked() const { return sets_rate() && rate.amount == base::Tokens{}; }
  friend bool operator==(const KeyTerms&, const KeyTerms&) = default;
};
struct NamedKeyTerms {
  std::string key;
  KeyTerms terms;
  friend bool operator==(const NamedKeyTerms&, const NamedKeyTerms&) = default;
};
// So many keys of one limit may have terms of their own, and so many more may have a plan.
constexpr std::size_t kKeyTermsMax = 10'000;
constexpr std::size_t kPlanKeysMax = 100'000;
constexpr std::size_t kKeyMax = 1024;  // bytes of such a key

struct Plan {
  std::string name;
  KeyTerms terms;  // these name no plan
  friend bool operator==(const Plan&, const Plan&) = default;
};
// What counters store of a plan's name. 0 for the empty one.
[[nodiscard]] std::uint32_t plan_id(std::string_view name);
constexpr std::size_t kPlansMax = 1000;
constexpr std::size_t kPlanNameMax = 64;

// The plans of one limit. The set never changes, so copies share it.
class Plans {
 public:
  Plans() = default;
  explicit Plans(std::vector<Plan> plans);

  [[nodiscard]] bool empty() const { return plans_ == nullptr; }
  // Sorted by name.
  [[nodiscard]] std::span<const Plan> list() const {
    return empty() ? std::span<const Plan>() : *plans_;
  }
  // Null: no plan has this name.
  [[nodiscard]] const KeyTerms* find(std::string_view name) const;

  friend bool operator==(const Plans& a, const Plans& b) {
    return a.plans_ == b.plans_ || (!a.empty() && !b.empty() && *a.plans_ == *b.plans_);
  }

 private:
  std::shared_ptr<const std::vector<Plan>> plans_;  // null without any
};

}  // namespace brigade::bucket
