#include "node/store/change_plan.h"

#include "bucket/limit_kind.h"

namespace brigade::node {
namespace {

bool spends_nothing(const bucket::KeyTerms& terms) {
  return terms.exempt || terms.blocked();
}

// The position of the first pattern from `from` on whose keys spend tokens, or the end.
std::size_t next_spending(const bucket::Patterns& match, std::size_t from) {
  const auto patterns = match.list();
  while (from < patterns.size() && spends_nothing(match.terms_of(patterns[from]))) {
    ++from;
  }
  return from;
}

// Whether a key may have its bucket in another group after the change. Patterns that say `rate: 0`
// or `exempt` do not count: they spend nothing, so their keys' buckets stay where they are.
bool regroups_keys(const bucket::Patterns& before, const bucket::Patterns& after) {
  std::size_t was = next_spending(before, 0);
  std::size_t is = next_spending(after, 0);
  while (was < before.list().size() && is < after.list().size()) {
    const bucket::Pattern& one = before.list()[was];
    const bucket::Pattern& other = after.list()[is];
    if (one.prefix != other.prefix || one.range != other.range || before.part() != after.part() ||
        before.terms_of(one) != after.terms_of(other)) {
      return true;
    }
    was = next_spending(before, was + 1);
    is = next_spending(after, is + 1);
  }
  return was < before.list().size() || is < after.list().size();
}

}  // namespace

Kept kept_for(const bucket::LimitSpec& spec) {
  switch (bucket::kind_of(spec)) {
    case bucket::LimitKind::kSpread:
      return {.ledger = true};
    case bucket::LimitKind::kInMemory:
      return {.listing = true};
    case bucket::LimitKind::kPrepaid:
      return {.ahead = true};
    case bucket::LimitKind::kStrict:
      return {.reservations = true};
    case bucket::LimitKind::kOnlySlots:
    case bucket::LimitKind::kOnlyCeilings:
      break;
  }
  return {};
}

LoggedBuckets::Terms table_terms(const bucket::LimitSpec& policy) {
  return {.per_key = policy.per_key,
          .ahead = kept_for(policy).ahead,
          .bucket = {.rate = policy.steady_rate(), .size = policy.burst},
          .debt = policy.debt()};
}

// slow_below_one can change the kind of plans, patterns and keys, also if the limit keeps its own.
bool keeps_buckets(const bucket::LimitSpec& from, const bucket::LimitSpec& to) {
  return bucket::kind_of(from) == bucket::kind_of(to) && from.per_key == to.per_key &&
         from.rate == to.rate && from.burst == to.burst && from.has_windows_of(to) &&
         from.slow_below_one == to.slow_below_one;
}

TableStep plan_table(const bucket::LimitSpec* before, const bucket::LimitSpec& after,
                     const LoggedBuckets::Limit* table, ClusterVersion version, Bug bug) {
  if (mints_nothing(after)) {
    return TableStep::kDrain;
  }
  const Kept kept = kept_for(after);
  if (kept.ledger) {
    return TableStep::kNone;
  }
  if (table == nullptr) {
    return TableStep::kDeclare;
  }
  // Declaring an in-memory table again would let shard time pay what its busy keys owe (4.4).
  const bool stays_in_memory = version >= kKeptRecordsVersion && kept.listing &&
                               before != nullptr && keeps_buckets(*before, after) &&
                               before->debt() == after.debt();
  // Declaring a slow table again would turn a chunk's overdraft into owed tokens. That raises the
  // key's level while its owner keeps the chunk (4.5).
  const bool stays_slow = version >= kCustomersVersion && bug != Bug::kSameTermsDeclared &&
                          kept.ahead && table->ahead && !table->implicit &&
                          table->keys.terms() == table_terms(after).bucket;
  return stays_in_memory || stays_slow ? TableStep::kKeep : TableStep::kDeclare;
}

ChangePlan plan_change(std::string_view limit, const bucket::LimitSpec* after,
                       const LimitCatalog& catalog, const LoggedBuckets& buckets, Bug bug) {
  static const bucket::LimitSpec kAbsent;
  const ConfigRecord* const known = catalog.declared(limit);
  const bucket::LimitSpec& from = known != nullptr ? known->spec : kAbsent;
  const bucket::LimitSpec& to = after != nullptr ? *after : kAbsent;
  const bool alters_own = known == nullptr || after == nullptr || !keeps_buckets(from, to);
  const bool by_pattern = regroups_keys(from.match, to.match);
  const bool by_plan =
      bug != Bug::kLostPlanUnmixed && catalog.key_limits().loses_or_regains_plan(limit, to.plans);
  return {
      .has_groups = !to.match.empty() || !to.plans.empty() || has_groups(catalog, buckets, limit),
      .alters_own = alters_own,
      .alters_any = alters_own || by_pattern || from.plans != to.plans,
      .regroups = by_pattern || by_plan};
}

bool has_groups(const LimitCatalog& catalog, const LoggedBuckets& buckets, std::string_view limit) {
  return !catalog.key_groups().of(limit).empty() || buckets.has_group_tables(limit);
}

}  // namespace brigade::node
