#include "bucket/simple_fields.h"

#include <algorithm>
#include <array>
#include <string>

#include "bucket/limit_kind.h"

namespace brigade::bucket {
namespace {

constexpr Prerequisite needs_quota(std::string_view why) {
  return {.holds = [](const LimitSpec& spec) { return spec.has_windows(); },
          .what = "`window`",
          .why = why,
          .of_rule = "only with a calendar quota",
          .is_for_validity = true,
          .even_at_default = true};
}

constexpr Prerequisite needs_keys(std::string_view why, bool is_for_validity) {
  return {.holds = [](const LimitSpec& spec) { return spec.per_key; },
          .what = "`per: key`",
          .why = why,
          .of_rule = "a level without a `value`: its values are the keys",
          .is_for_validity = is_for_validity};
}

constexpr Prerequisite kNeedsStoredKeys{
    .holds =
        [](const LimitSpec& spec) {
          return spec.per_key && (spec.has_windows() || spec.has_bans());
        },
    .what = "`per: key`, and `window`, `ban` or `max_pause`",
    .why = ": no other limit stores the keys that use it",
    .of_rule =
        "a level without a `value`, and a calendar quota or `ban`: no other rule stores its keys"};

// A reset waits for the advances of a regional key, and writes the key's text to the log.
constexpr Prerequisite kNeedsRateOfKeys{
    .holds =
        [](const LimitSpec& spec) {
          return spec.per_key && spec.has_tokens() && !spec.has_windows() && !spec.regional &&
                 spec.keep_keys;
        },
    .what = "`per: key` and `rate`, without `regional` or `keep_keys: false`",
    .why = ". Only operators reset a quota, since that changes its bill",
    .of_rule = {}};

constexpr Prerequisite kNeedsSharedRate{
    .holds =
        [](const LimitSpec& spec) {
          return spec.has_tokens() && !spec.has_windows() && kind_of(spec) != LimitKind::kStrict;
        },
    .what = "`rate`, without `mode: strict`",
    .why = ": no other limit is in-memory",
    .of_rule = "a rule that is neither strict nor a calendar quota"};

constexpr auto kSimpleFields = std::to_array<SimpleField>({
    {.name = "max_keys",
     .member = &LimitSpec::max_keys,
     .least = 1,
     .most = 1'000'000'000,
     .needs = needs_keys(": this limit has one bucket for all", /*is_for_validity=*/false),
     .shows_default = true,
     .meaning = "How many [keys of this limit](#which-keys-count) each shard tracks. Further new "
                "keys are refused."},
    {.name = "keep_keys",
     .member = &LimitSpec::keep_keys,
     .needs = kNeedsStoredKeys,
     .in_rules = true,
     .meaning = "Whether the cluster stores the text of keys, for [`brigade "
                "usage`](../reference/billing.md#usage) and [bans](../limits.md#bans). "
                "With `false` it [stores only hashes](../reference/security.md#stored-keys). A "
                "strict limit "
                "with `match` cannot have it."},
    {.name = "overage",
     .member = &LimitSpec::overage,
     .needs = needs_quota(": only a quota has an end to go beyond"),
     .in_rules = true,
     .place = SimpleField::Place::kAfterWindow,
     .meaning = "So many tokens are [served beyond quota and "
                "credit](../reference/billing.md#credit-and-overage) in each "
                "period. A plan may have its own."},
    {.name = "count_all",
     .member = &LimitSpec::count_all,
     .needs = needs_quota(": only a quota counts each key's use"),
     .in_rules = true,
     .place = SimpleField::Place::kAfterWindow,
     .meaning = "Whether exempt keys, and requests that shadow mode lets through, [count as "
                "use](../reference/billing.md#what-counts-as-usage)."},
    {.name = "regional",
     .member = &LimitSpec::regional,
     .needs = needs_keys("; for one bucket, `spread: true` lets every node decide",
                         /*is_for_validity=*/true),
     .in_rules = true,
     .place = SimpleField::Place::kAfterMode,
     .meaning = "Whether nodes in [several regions](../shares.md) decide its keys by themselves."},
    {.name = "protect",
     .member = &LimitSpec::protect,
     .place = SimpleField::Place::kAfterAdapt,
     .meaning =
         "Whether the limit is [protected](../reference/plans.md#protected-limits) even from "
         "`--yes`."},
    {.name = "client_reset",
     .member = &LimitSpec::client_reset,
     .needs = kNeedsRateOfKeys,
     .place = SimpleField::Place::kAfterQueue,
     .meaning = "Whether whoever may acquire a key may also "
                "[reset](../reference/redis.md#brigadereset) it."},
    {.name = "keep_in_memory",
     .member = &LimitSpec::keep_in_memory,
     .needs = kNeedsSharedRate,
     .in_rules = true,
     .place = SimpleField::Place::kAfterMode,
     .meaning =
         "Whether a rate below 1 a second is [in-memory](../concepts.md#kinds-of-limit) too, "
         "if its fill time is at most 10 s. A crash then refuses every key until it has "
         "refilled."},
    {.name = "shadow",
     .member = &LimitSpec::shadow,
     .place = SimpleField::Place::kAfterQueue,
     .shows_default = true,
     .meaning = "[Counts refusals without refusing](../limits.md#shadow-mode)."},
});

}  // namespace

bool SimpleField::is_set(const LimitSpec& spec) const {
  static const LimitSpec kDefaults;
  return std::visit([&](auto one) { return spec.*one != kDefaults.*one; }, member);
}

std::span<const SimpleField> simple_fields() {
  return kSimpleFields;
}

base::Status check_simple_fields(const LimitSpec& spec, bool for_validity) {
  for (const SimpleField& field : kSimpleFields) {
    const auto* const count = std::get_if<std::int64_t LimitSpec::*>(&field.member);
    if (for_validity && count != nullptr && spec.**count < field.least) {
      return base::Error{std::string(field.name) + ": expected at least " +
                         std::to_string(field.least)};
    }
    if (field.needs.is_for_validity == for_validity && field.lacks_prerequisite(spec)) {
      return base::Error{std::string(field.name) + ": expected only with " +
                         std::string(field.needs.what) + std::string(field.needs.why)};
    }
  }
  return base::ok();
}

}  // namespace brigade::bucket
