#include "envoy/call_part.h"

#include <algorithm>
#include <set>
#include <span>
#include <string_view>
#include <utility>

namespace brigade::envoy {
namespace {

using node::Tokens;
using node::Verdict;

constexpr std::uint64_t kHitsMax = 1'000'000'000'000;

// A limit that is sent along is an implicit limit of the cluster, and those know no debt. One that
// is charged after the response therefore gets a bucket of twice its burst: the lower half stands
// for the debt, and the level that clients see is what lies above it.
std::int64_t debt_of(const CallPart& part) {
  return part.charged_after ? part.sent_burst : 0;
}

// A rule's own burst holds for limits that are sent along, too. It does not enlarge one that is
// smaller than the rule's limit.
std::int64_t sent_burst_of(const Rule* rule, std::uint32_t sent) {
  if (rule == nullptr || !rule->burst) {
    return sent;
  }
  const bool smaller = rule->limit != nullptr && sent < rule->limit->limit.requests_per_unit;
  return smaller ? std::min(*rule->burst, sent) : *rule->burst;
}

CallPart part_of(const RateLimitRequest& request, const Descriptor& descriptor, const Rules& rules,
                 MatchBudget& budget) {
  using Kind = CallPart::Kind;
  CallPart part;
  part.hits = descriptor.hits.value_or(request.hits == 0 ? 1 : request.hits);
  // Tokens cannot be given back to a bucket that they were not taken from: it only looks.
  part.hits = descriptor.gives_back ? 0 : std::min(part.hits, kHitsMax);
  part.looks = descriptor.gives_back;
  std::span<const Entry> entries = descriptor.entries;
  std::vector<Entry> without_facts;
  if (std::any_of(entries.begin(), entries.end(), RequestFacts::is_fact)) {
    without_facts = descriptor.entries;
    part.facts = RequestFacts::take_from(without_facts);
    if (part.facts.saved) {
      without_facts = part.facts.saved->entries();
      part.looks = part.hits == 0;  // a response that cost nothing
    }
    entries = without_facts;
    part.to_save = part.facts.save_as.empty() ? "" : saved_entries(entries);
  }
  Rules::Match match = rules.match(request.domain, entries, budget);
  if (part.facts.done) {
    if (match.limit != nullptr && match.limit->spec) {
      part.kind = Kind::kEnded;
      part.limit = match.limit;
      part.key = std::move(match.key);
    }
    return part;
  }
  part.charged_after = match.rule != nullptr && match.rule->charged_after;
  if (descriptor.limit && rules.has_domain(request.domain)) {
    part.told = {.requests_per_unit = descriptor.limit->requests_per_unit,
                 .unit = descriptor.limit->unit,
                 .multiplier = descriptor.limit->multiplier,
                 .name = {}};
    std::vector<std::string_view> texts{request.domain};
    for (const Entry& entry : entries) {
      texts.insert(texts.end(), {entry.key, entry.value});
    }
    part.key = joined(texts);
    part.kind = part.told.requests_per_unit == 0 ? Kind::kClosed : Kind::kSent;
    part.sent_burst = sent_burst_of(match.rule, part.told.requests_per_unit);
    if (match.limit != nullptr && match.limit->spec) {
      part.replaced = std::move(match);
    }
  } else if (match.limit != nullptr) {
    part.limit = match.limit;
    part.told = match.limit->limit;
    part.key = std::move(match.key);
    part.kind = match.limit->unlimited       ? Kind::kUnlimited
                : match.limit->refuses_all() ? Kind::kClosed
                                             : Kind::kRule;
  }
  return part;
}

// Limits that others of the same request replace do not count.
void drop_replaced(std::vector<CallPart>& parts) {
  std::set<std::string_view> replaced;
  for (const CallPart& part : parts) {
    if (part.limit != nullptr && part.kind != CallPart::Kind::kEnded) {
      replaced.insert(part.limit->replaces.begin(), part.limit->replaces.end());
    }
  }
  for (CallPart& part : parts) {
    if (!part.told.name.empty() && replaced.contains(part.told.name) &&
        part.kind != CallPart::Kind::kUnlimited) {
      part = CallPart{};
    }
  }
}

}  // namespace

bool refuses(Verdict verdict) {
  return verdict == Verdict::kRefused || verdict == Verdict::kNever ||
         verdict == Verdict::kTooManyWaiting || verdict == Verdict::kTooManyKeys;
}

node::ReservationId CallPart::slot() const {
  const bool took = decision && decision->admitted() && decision->reservation.is_slot();
  return took ? decision->reservation : node::ReservationId{};
}

bool CallPart::is_over() const {
  return kind == Kind::kClosed ||
         (decision && (refuses(decision->verdict) || decision->source == node::Source::kShadow));
}

node::AcquireRequest CallPart::rule_request(bool peek) const {
  return {.limit = limit->spec->name,
          .key = key,
          .cost = Tokens::whole(static_cast<std::int64_t>(hits)),
          .peek = peek,
          .charge = !peek && charges(),
          .slot_name = facts.id,
          .user = user,
          .arrival = {.route = facts.route}};
}

node::ThrottleRequest CallPart::sent_request(bool peek) const {
  const base::Duration period = period_of(told.unit, told.multiplier).value_or(base::seconds(1));
  const std::int64_t debt = debt_of(*this);
  const auto cost = static_cast<std::int64_t>(hits);
  // Where there may be debt, a look needs a token above it.
  const bool only_looks = peek || hits == 0;
  return {.key = key,
          .max_burst = sent_burst + debt - 1,
          .count = told.requests_per_unit,
          .period_s = period / base::seconds(1),
          .quantity = only_looks && debt > 0 ? debt + std::max<std::int64_t>(cost, 1) : cost,
          .peek = only_looks,
          .charge = !only_looks && debt > 0};
}

void CallPart::decide(const node::Decision& answer) {
  node::Decision& kept = decision.emplace(answer);
  const Tokens debt = Tokens::whole(debt_of(*this));
  if (debt == Tokens{} || kept.burst == Tokens{}) {
    return;
  }
  kept.burst -= debt;
  kept.remaining -= debt;
  if (kept.overdraft && kept.remaining < Tokens{}) {
    kept.verdict = Verdict::kRefused;
    kept.retry_after =
        node::wait_to_tell(kept.rate.time_for(Tokens::whole(1) - kept.remaining), base::Drift());
  }
}

void CallPart::refuse_if_empty() {
  if (!decision || hits > 0 || looks || charged_after || takes_slot()) {
    return;
  }
  node::Decision& kept = *decision;
  const Tokens missing = Tokens::whole(1) - kept.remaining;
  if (kept.admitted() && !kept.exempt && kept.burst > Tokens{} && missing > Tokens{}) {
    kept.verdict = Verdict::kRefused;
    kept.retry_after = kept.window_left > base::Duration::zero()
                           ? kept.window_left
                           : node::wait_to_tell(kept.rate.time_for(missing), base::Drift());
  }
}

void CallPart::return_to_rule() {
  kind = Kind::kRule;
  limit = replaced.limit;
  told = limit->limit;
  key = std::move(replaced.key);
  charged_after = false;  // a charge was sent before
  sent_burst = 0;
  decision.reset();
}

std::vector<CallPart> parts_of(const RateLimitRequest& request, const Rules& rules,
                               std::uint64_t user, MatchBudget& budget) {
  std::vector<CallPart> parts;
  parts.reserve(request.descriptors.size());
  for (const Descriptor& descriptor : request.descriptors) {
    parts.push_back(part_of(request, descriptor, rules, budget));
    parts.back().user = user;
  }
  drop_replaced(parts);
  return parts;
}

}  // namespace brigade::envoy
