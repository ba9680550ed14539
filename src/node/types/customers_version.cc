// Which commands need kCustomersVersion or a later one (protocol 8.5).
#include <algorithm>
#include <variant>

#include "bucket/simple_fields.h"
#include "node/types/commands.h"

namespace brigade::node {
namespace {

bool terms_need_customers_version(const bucket::KeyTerms& terms) {
  return terms.exempt || !terms.plan.empty();
}

bool has_plans_or_patterns(const Configure& change) {
  const auto of_key = [](const auto& one) { return terms_need_customers_version(one.terms); };
  const auto of_limit = [&](const bucket::LimitSpec& spec) {
    return !spec.plans.empty() || !spec.match.empty() ||
           std::any_of(spec.keys.begin(), spec.keys.end(), of_key);
  };
  const auto of_change = [](const KeyChange& one) {
    return one.rule.terms && terms_need_customers_version(*one.rule.terms);
  };
  return std::any_of(change.limits.begin(), change.limits.end(), of_limit) ||
         std::any_of(change.keys.begin(), change.keys.end(), of_change);
}

bool restores_groups(const Configure& change) {
  return change.restore && std::ranges::any_of(change.restore->buckets,
                                               [](const auto& one) { return one.group != 0; });
}

bool limit_needs_customers_version(const bucket::LimitSpec& spec) {
  return bucket::simple_fields_version(spec) >= kCustomersVersion || spec.ban.enabled();
}

bool has_window_starts(const Configure& change) {
  const auto has_one = [](const auto& one) { return one.window_start != bucket::WindowStart(); };
  return std::ranges::any_of(change.limits, has_one) ||
         (change.restore && std::ranges::any_of(change.restore->buckets, has_one));
}

bool has_bans(const Command& command) {
  const auto* change = std::get_if<Configure>(&command);
  const auto* handover = std::get_if<Handover>(&command);
  return std::holds_alternative<ChangeBans>(command) ||
         (change != nullptr && change->restore && !change->restore->bans.empty()) ||
         (handover != nullptr && (!handover->bans.empty() || !handover->refusals.empty()));
}

bool counts_use(const Command& command) {
  if (const auto* ahead = std::get_if<SpendAhead>(&command)) {
    return !ahead->texts.empty() || !ahead->corrections.empty();
  }
  if (const auto* batch = std::get_if<StrictBatch>(&command)) {
    return std::ranges::any_of(batch->takes,
                               [](const StrictTake& take) { return !take.key_text.empty(); });
  }
  const auto* change = std::get_if<Configure>(&command);
  return change != nullptr && change->restore && !change->restore->usage.empty();
}

}  // namespace

bool needs_customers_version(const Command& command) {
  const auto* ahead = std::get_if<SpendAhead>(&command);
  if (has_bans(command) || counts_use(command) || (ahead != nullptr && !ahead->moves.empty())) {
    return true;
  }
  if (const auto* change = std::get_if<Configure>(&command)) {
    return has_plans_or_patterns(*change) || restores_groups(*change) ||
           has_window_starts(*change) ||
           std::any_of(change->limits.begin(), change->limits.end(), limit_needs_customers_version);
  }
  return false;
}

bool predicts(const Command& command) {
  const auto* change = std::get_if<Configure>(&command);
  return change != nullptr &&
         std::ranges::any_of(change->limits, [](const auto& spec) { return spec.sizing.predict; });
}

bool needs_calls_version(const Command& command) {
  if (const auto* batch = std::get_if<StrictBatch>(&command)) {
    const auto is_named = [](const auto& one) { return one.call.number != 0; };
    return std::ranges::any_of(batch->takes, is_named) ||
           std::ranges::any_of(batch->settles, is_named);
  }
  const auto* change = std::get_if<Configure>(&command);
  return change != nullptr && std::ranges::any_of(change->limits, bucket::notifies_of_credit);
}

bool needs_support_version(const Command& command) {
  const auto of_key = [](const KeyChange& one) {
    return one.act == KeyChange::Act::kForget || one.rule.layer == KeyLayer::kNext;
  };
  const auto of_limit = [](const bucket::LimitSpec& spec) {
    return bucket::simple_fields_version(spec) >= kSupportVersion;
  };
  const auto* change = std::get_if<Configure>(&command);
  return change != nullptr && (std::ranges::any_of(change->keys, of_key) ||
                               std::ranges::any_of(change->limits, of_limit));
}

bool needs_ceilings_version(const Command& command) {
  if (const auto* set = std::get_if<SetOverride>(&command)) {
    return set->rule.no_borrow;
  }
  if (const auto* handover = std::get_if<Handover>(&command)) {
    return !handover->queues.empty();
  }
  if (const auto* counted = std::get_if<LogCounters>(&command)) {
    return std::ranges::any_of(counted->updates,
                               [](const auto& one) { return !one.calls.empty(); });
  }
  const auto of_limit = [](const auto& spec) { return spec.has_ceilings() || spec.pauses(); };
  const auto* change = std::get_if<Configure>(&command);
  return change != nullptr && std::ranges::any_of(change->limits, of_limit);
}

bool needs_billing_version(const Command& command) {
  const auto of_key = [](const KeyChange& one) { return one.rule.terms && one.rule.terms->start; };
  const auto of_limit = [](const bucket::LimitSpec& spec) {
    return std::ranges::any_of(spec.keys, [](const auto& one) { return bool(one.terms.start); }) ||
           bucket::simple_fields_version(spec) >= kBillingVersion || !spec.notify_at.empty() ||
           spec.window > bucket::Window::kYear || spec.ban.grows() ||
           std::ranges::any_of(spec.plans.list(), [](const bucket::Plan& plan) {
             return plan.terms.overage.has_value();
           });
  };
  const auto is_kept = [](const BanRecord& ban) { return ban.kept_ms != 0; };
  const auto* change = std::get_if<Configure>(&command);
  return change != nullptr &&
         (change->top_up || change->wall_ms != 0 ||
          (change->restore && !change->restore->notices.empty()) ||
          std::ranges::any_of(change->keys, of_key) ||
          std::ranges::any_of(change->limits, of_limit) ||
          (change->restore && std::ranges::any_of(change->restore->bans, is_kept)));
}

}  // namespace brigade::node
