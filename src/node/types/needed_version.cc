// The cluster version that each command needs (protocol 8.5). The table is at the end.
#include <algorithm>
#include <array>
#include <variant>

#include "bucket/limit_kind.h"
#include "bucket/simple_fields.h"
#include "node/types/commands.h"

namespace brigade::node {
namespace {

using bucket::LimitSpec;
using std::ranges::any_of;

// Whether the command is of this type, and `holds` for it.
template <class Type>
bool is(const Command& command, bool (*holds)(const Type&)) {
  const auto* const one = std::get_if<Type>(&command);
  return one != nullptr && holds(*one);
}

bool any_limit(const Command& command, bool (*holds)(const LimitSpec&)) {
  const auto* const change = std::get_if<Configure>(&command);
  return change != nullptr && any_of(change->limits, holds);
}

bool any_key(const Command& command, bool (*holds)(const KeyChange&)) {
  const auto* const change = std::get_if<Configure>(&command);
  return change != nullptr && any_of(change->keys, holds);
}

bool restores(const Command& command, bool (*holds)(const Restore&)) {
  const auto* const change = std::get_if<Configure>(&command);
  return change != nullptr && change->restore && holds(*change->restore);
}

bool any_take(const Command& command, bool (*holds)(const StrictTake&)) {
  const auto* const batch = std::get_if<StrictBatch>(&command);
  return batch != nullptr && any_of(batch->takes, holds);
}

bool keeps_skips(const Command& command) {
  const auto has_step = [](const BegunWindow& one) {
    return one.step != BegunWindow::Step::kBegin;
  };
  const auto* const entry = std::get_if<LogCounters>(&command);
  return entry != nullptr && any_of(entry->updates, [&](const auto& update) {
           return any_of(update.windows, has_step);
         });
}

bool uses_safe_defaults(const Command& command) {
  return any_limit(command, [](const auto& spec) {
    return spec.slow_below_one || bucket::simple_fields_version(spec) >= kSafeDefaultsVersion;
  });
}

bool uses_sliding_windows(const Command& command) {
  return any_limit(command, [](const auto& spec) { return spec.sliding; }) ||
         restores(command, [](const auto& step) { return !step.windows.empty(); });
}

bool keeps_allowances(const Command& command) {
  return is<Handover>(command, [](const auto& last) { return !last.allowances.empty(); });
}

bool uses_only_ceilings(const Command& command) {
  if (const auto* change = std::get_if<Configure>(&command);
      change != nullptr && std::ranges::any_of(change->keys, &KeyChange::by_client)) {
    return true;
  }
  return any_limit(command, [](const auto& spec) {
    return spec.has_only_ceilings() || bucket::simple_fields_version(spec) >= kOnlyCeilingsVersion;
  });
}

bool uses_ceilings(const Command& command) {
  return is<SetOverride>(command, [](const auto& set) { return set.rule.no_borrow; }) ||
         any_limit(command, [](const auto& spec) { return spec.has_ceilings(); });
}

bool uses_queues(const Command& command) {
  const auto logs_calls = [](const LogCounters& entry) {
    return any_of(entry.updates, [](const auto& one) { return !one.calls.empty(); });
  };
  return is<Handover>(command, [](const auto& last) { return !last.queues.empty(); }) ||
         is<LogCounters>(command, logs_calls) ||
         any_limit(command, [](const auto& spec) { return spec.pauses(); });
}

bool uses_one_owner(const Command& command) {
  return restores(command, [](const auto& step) { return step.one_owner; });
}

bool uses_prediction(const Command& command) {
  return any_limit(command, [](const auto& spec) { return spec.sizing.predict; });
}

bool uses_calls(const Command& command) {
  const auto settles_call = [](const StrictBatch& batch) {
    return any_of(batch.settles, [](const auto& one) { return one.call.number != 0; });
  };
  return any_take(command, [](const auto& take) { return take.call.number != 0; }) ||
         is<StrictBatch>(command, settles_call) || any_limit(command, bucket::notifies_of_credit);
}

bool uses_support(const Command& command) {
  const auto of_key = [](const KeyChange& one) {
    return one.act == KeyChange::Act::kForget || one.rule.layer == KeyLayer::kNext;
  };
  return any_key(command, of_key) || any_limit(command, [](const auto& spec) {
           return bucket::simple_fields_version(spec) >= kSupportVersion;
         });
}

bool saves_memory(const Command& command) {
  return is<StrictBatch>(command, [](const auto& batch) { return batch.saves_memory(); });
}

bool names_class(const Command& command) {
  return any_take(command, [](const auto& take) { return !take.priority.empty(); });
}

bool uses_counters(const Command& command) {
  return std::holds_alternative<LogCounters>(command) ||
         is<Configure>(command, [](const auto& change) { return !change.counted.empty(); }) ||
         restores(command, [](const auto& step) { return !step.counters.empty(); });
}

bool uses_billing(const Command& command) {
  const auto of_limit = [](const LimitSpec& spec) {
    return any_of(spec.keys, [](const auto& one) { return bool(one.terms.start); }) ||
           bucket::simple_fields_version(spec) >= kBillingVersion || !spec.notify_at.empty() ||
           spec.window > bucket::Window::kYear || spec.ban.grows() ||
           any_of(spec.plans.list(), [](const auto& plan) { return bool(plan.terms.overage); });
  };
  const auto of_step = [](const Restore& step) {
    return !step.notices.empty() ||
           any_of(step.bans, [](const BanRecord& ban) { return ban.kept_ms != 0; });
  };
  return is<Configure>(command, [](const auto& one) { return one.top_up || one.wall_ms != 0; }) ||
         any_key(command,
                 [](const auto& one) { return one.rule.terms && one.rule.terms->start; }) ||
         any_limit(command, of_limit) || restores(command, of_step);
}

bool hands_charges_over(const Command& command) {
  return is<Handover>(command, [](const auto& last) {
    return !last.charges.empty() || !last.forgotten.empty() || !last.waiting.empty();
  });
}

bool names_layer(const Command& command) {
  return any_key(command, [](const auto& one) { return one.rule.layer != KeyLayer::kNone; });
}

bool is_plan_or_exemption(const bucket::KeyTerms& terms) {
  return terms.exempt || !terms.plan.empty();
}

bool uses_plans(const Command& command) {
  const auto of_limit = [](const LimitSpec& spec) {
    return !spec.plans.empty() || !spec.match.empty() ||
           any_of(spec.keys, [](const auto& one) { return is_plan_or_exemption(one.terms); });
  };
  const auto of_key = [](const KeyChange& one) {
    return one.rule.terms && is_plan_or_exemption(*one.rule.terms);
  };
  const auto of_step = [](const Restore& step) {
    return any_of(step.buckets, [](const auto& one) { return one.group != 0; });
  };
  return any_limit(command, of_limit) || any_key(command, of_key) || restores(command, of_step) ||
         is<SpendAhead>(command, [](const auto& ahead) { return !ahead.moves.empty(); });
}

bool uses_bans(const Command& command) {
  const auto of_handover = [](const Handover& last) {
    return !last.bans.empty() || !last.refusals.empty();
  };
  return std::holds_alternative<ChangeBans>(command) || is<Handover>(command, of_handover) ||
         any_limit(command, [](const auto& spec) { return spec.ban.enabled(); }) ||
         restores(command, [](const auto& step) { return !step.bans.empty(); });
}

bool counts_use(const Command& command) {
  const auto of_limit = [](const LimitSpec& spec) {
    return spec.window_start != bucket::WindowStart() ||
           bucket::simple_fields_version(spec) >= kCustomersVersion;
  };
  const auto of_step = [](const Restore& step) {
    return !step.usage.empty() || any_of(step.buckets, [](const auto& one) {
      return one.window_start != bucket::WindowStart();
    });
  };
  const auto of_chunks = [](const SpendAhead& ahead) {
    return !ahead.texts.empty() || !ahead.corrections.empty();
  };
  return any_limit(command, of_limit) || restores(command, of_step) ||
         is<SpendAhead>(command, of_chunks) ||
         any_take(command, [](const auto& take) { return !take.key_text.empty(); });
}

bool uses_slots(const Command& command) {
  const auto of_limit = [](const LimitSpec& spec) {
    return spec.has_slots() || spec.adapt != bucket::AdaptSpec();
  };
  const auto of_key = [](const KeyChange& one) {
    return one.rule.terms && one.rule.terms->in_flight > 0;
  };
  return std::holds_alternative<MarkSlots>(command) || any_limit(command, of_limit) ||
         any_key(command, of_key);
}

bool is_restore(const Command& command) {
  return restores(command, [](const auto&) { return true; });
}

bool has_retired_settings(const Command& command) {
  return any_limit(command, [](const auto& spec) {
    return !bucket::retired_settings(spec).empty() || bucket::is_spread_on_request(spec);
  });
}

bool uses_allowance(const Command& command) {
  return is<SpendAhead>(
      command, [](const auto& ahead) { return !ahead.spent.empty() || !ahead.allowances.empty(); });
}

bool uses_assignments(const Command& command) {
  const auto keeps_rate = [](const ChangeShares& shares) {
    return any_of(shares.changes, [](const ShareChange& one) {
      const auto* const ack = std::get_if<AckShrink>(&one);
      return ack != nullptr && ack->rate > Rate{};
    });
  };
  return is<ChangeShares>(command, keeps_rate) || is<OpenSession>(command, [](const auto& open) {
           return open.linger > base::Duration::zero();
         });
}

bool may_owe(const Command& command) {
  return any_limit(command, [](const auto& spec) { return spec.charges || spec.has_windows(); });
}

bool compares_replicas(const Command& command) {
  return std::holds_alternative<CheckState>(command) ||
         std::holds_alternative<StateChecked>(command);
}

struct Feature {
  ClusterVersion version;
  bool (*is_used_by)(const Command&);
};
constexpr std::array<Feature, 27> kFeatures{{
    {kKeptSkipsVersion, keeps_skips},
    {kSafeDefaultsVersion, uses_safe_defaults},
    {kSlidingVersion, uses_sliding_windows},
    {kKeptAllowancesVersion, keeps_allowances},
    {kOnlyCeilingsVersion, uses_only_ceilings},
    {kCeilingsVersion, uses_ceilings},
    {kQueuesVersion, uses_queues},
    {kOneOwnerVersion, uses_one_owner},
    {kPredictVersion, uses_prediction},
    {kCallsVersion, uses_calls},
    {kSupportVersion, uses_support},
    {kMemoryVersion, saves_memory},
    {kStrictClassVersion, names_class},
    {kCountersVersion, uses_counters},
    {kBillingVersion, uses_billing},
    {kHandedChargesVersion, hands_charges_over},
    {kLayersVersion, names_layer},
    {kCustomersVersion, uses_plans},
    {kCustomersVersion, uses_bans},
    {kCustomersVersion, counts_use},
    {kSlotsVersion, uses_slots},
    {kBackupVersion, is_restore},
    {kRetiredSettingsVersion, has_retired_settings},
    {kAllowanceVersion, uses_allowance},
    {kAssignmentsVersion, uses_assignments},
    {kDebtsVersion, may_owe},
    {kStateChecksVersion, compares_replicas},
}};
static_assert(std::ranges::is_sorted(kFeatures, std::ranges::greater(), &Feature::version));

}  // namespace

ClusterVersion needed_version(const Command& command) {
  for (const auto& [version, is_used_by] : kFeatures) {
    if (is_used_by(command)) {
      return version;
    }
  }
  return kOldestVersion;
}

}  // namespace brigade::node
