#include "node/decide/decision_history.h"

#include <algorithm>

#include "node/decide/open_request.h"

namespace brigade::node {
namespace {

// Never 0.
std::uint32_t short_hash_of(std::string_view limit) {
  return static_cast<std::uint32_t>(base::HashedName(limit).hash) | 1U;
}

}  // namespace

DecisionHistory::DecisionHistory(const NodeContext& node, LocalLimits& limits,
                                 const WallClock& clock)
    : limits_(limits),
      clock_(clock),
      started_(node.started),
      rng_(node.config.id.value() ^ node.config.boot.low) {}

// The cluster's key seed has no part in it: a restore changes that.
std::uint64_t DecisionHistory::id_of(const base::HashedName& limit, std::string_view key) {
  return key.empty() ? 0 : base::hash_key(key.substr(0, kKeyBytes), limit.hash).low;
}

std::uint64_t DecisionHistory::refusal_id(const base::HashedName& limit, std::string_view key) {
  const ServedLimit* const served = KeySpace::is_redacted(key) ? limits_.find(limit.text) : nullptr;
  return served != nullptr ? served->keys.hash(key).low : id_of(limit, key);
}

// ---- decisions ----

[[gnu::noinline]] void DecisionHistory::note_unusual(LimitHistory& history,
                                                     const base::HashedName& limit, const Use& use,
                                                     const Decision& decision, Instant now) {
  if (decision.admitted() || decision.overdraft) {
    const Use taken{.key = use.key, .cost = use.cost - decision.overdraft.value_or(Tokens{})};
    if (history.counts_keys && !history.sampler.skips(taken.cost, now.slow)) {
      sample(history, limit, taken, now);
    }
  }
  history.requests.undecided += decision.is_undecided() ? 1U : 0U;
  const Reason reason = decision.why();
  if (decision.overdraft || (decision.admitted() && reason == Reason::kNone)) {
    ++history.requests.admitted;
  } else if (reason != Reason::kNone && reason != Reason::kUnavailable) {
    ++(decision.admitted() ? history.requests.would_refuse : history.requests.refused);
  }
  if (reason == Reason::kNone || decision.overdraft) {
    return;  // a mistake in the request, or a charge
  }
  history.last = {
      .at = now.slow, .cost = use.cost, .reason = reason, .shadow = decision.admitted()};
  if (const ServedLimit* const served = use.priority.empty() ? nullptr : limits_.find(limit.text)) {
    history.last.priority = static_cast<std::uint8_t>(served->config.spec.class_of(use.priority));
  }
  if (!use.key.empty()) {
    refusals_.put(refusal_id(limit, use.key), history.last);
  }
}

[[gnu::noinline]] void DecisionHistory::sample(LimitHistory& history, const base::HashedName& limit,
                                               const Use& use, Instant now) {
  LargestUsers::Admission admission{.id = id_of(limit, use.key),
                                    .key = use.key,
                                    .sample = history.sampler.sample(use.cost, now.slow, rng_)};
  if (use.key.empty()) {
    admission.sample.weight = 0;  // a request without a tenant
  }
  const std::int64_t wall_ms = clock_.ms_at(now);
  if (!users_.add(limit.text, admission, wall_ms)) {
    history.crowded_ms = wall_ms;
  }
}

void DecisionHistory::note(const OpenRequest& open, const Decision& decision, Instant now) {
  for (const RequestPart& part : open.parts) {
    const AcquireRequest& request = part.request;
    const Use use{.key = request.key, .cost = part.cost, .priority = request.priority};
    if (open.form == OpenRequest::Form::kThrottle && !request.peek) {
      return note(throttle_, throttle_name_, use, decision, now);
    }
    ServedLimit* const served = request.peek ? nullptr : limits_.find(request.limit);
    if (served == nullptr) {
      continue;
    }
    const Decision& own = open.of_part(decision, part);
    if (decision.admitted() || open.index_of(part) == decision.refused_by ||
        (!decision.each.empty() && !own.had_enough())) {
      note(served->history, served->keys.named(request.limit), use, own, now);
    } else if (!use.key.empty() && decision.why() != Reason::kNone) {
      note_by_other(refusal_id(served->keys.named(request.limit), use.key), use,
                    open.parts[decision.refused_by].request, decision.why(), now);
    }
  }
}

// Support knows the customer, and not the address or API key that was refused.
[[gnu::noinline]] void DecisionHistory::note_by_other(std::uint64_t id, const Use& use,
                                                      const AcquireRequest& other, Reason reason,
                                                      Instant now) {
  refusals_.put(
      id, {.at = now.slow, .cost = use.cost, .reason = reason, .by = short_hash_of(other.limit)});
  const ServedLimit* const served = other.key != use.key ? limits_.find(other.limit) : nullptr;
  if (served != nullptr && served->config.spec.keep_keys) {
    OtherKey& kept = other_keys_[id % kOtherKeys];
    kept.id = id;
    kept.at = now.slow;
    kept.key = other.key.substr(0, bucket::kKeyMax);
  }
}

void DecisionHistory::note_gate(std::string_view limit, const GateRefusals& gate, Instant now) {
  ServedLimit* const served = limits_.find(limit);
  if (served == nullptr) {
    return;
  }
  RefusalNote note{.at = now.slow,
                   .cost = {},
                   .reason = Reason::kServerBusy,
                   .shadow = served->config.spec.shadow,
                   .at_gate = true};
  served->history.last = note;
  for (const GateRefusals::Customer& customer : gate.customers) {
    std::string shown(customer.name);
    if (customer.may_be_secret) {
      served->keys.redact(shown, 0);
    }
    limits_.refused_keys().note(limit, served->keys.hash(shown), shown, now.slow, customer.refused);
    refusals_.put(id_of(served->keys.named(limit), shown), note);
    refusals_.put(id_of(served->keys.named(limit), customer.name), note);
  }
  // A customer is usually the key of its quotas, and support looks there.
  note.by = short_hash_of(limit);
  for (const std::string_view name : gate.limits) {
    const ServedLimit* const other = name != limit ? limits_.find(name) : nullptr;
    if (other != nullptr && other->config.spec.per_key) {
      for (const GateRefusals::Customer& customer : gate.customers) {
        refusals_.put(id_of(other->keys.named(name), customer.name), note);
      }
    }
  }
}

// ---- surveys ----

const LimitHistory* DecisionHistory::history_of(std::string_view limit) {
  if (const ServedLimit* const served = limits_.find(limit)) {
    return &served->history;
  }
  return limit == bucket::kThrottleName ? &throttle_ : nullptr;
}

ExplainReport DecisionHistory::last_refusal(std::string_view limit, std::uint64_t key,
                                            Instant now) {
  RefusalNote note;
  TimePoint since = started_;
  if (key != 0) {
    note = refusals_.find(key);
    since = refusals_.forgotten_until(key).value_or(since);
  } else if (const LimitHistory* const history = history_of(limit)) {
    note = history->last;
  }
  const auto age = [&](TimePoint time) { return std::max(Duration::zero(), now.slow - time); };
  ExplainReport report{.answered = true, .sees_back = age(since)};
  if (note.reason != Reason::kNone) {
    report.last = {.reason = note.reason,
                   .shadow = note.shadow,
                   .at_gate = note.at_gate,
                   .cost = note.cost,
                   .ago = age(note.at)};
  }
  if (note.by != 0) {
    const auto& all = limits_.configs();
    const auto found =
        std::ranges::find(all, note.by, [](const auto& one) { return short_hash_of(one.first); });
    report.last.by = found != all.end() ? found->first : LastRefusal::kUnnamed;
    const OtherKey& other = other_keys_[key % kOtherKeys];
    report.last.by_key = other.id == key && other.at == note.at ? other.key : "";
  }
  if (const ServedLimit* const served = limits_.find(limit);
      served != nullptr && note.priority > 0) {
    const std::vector<bucket::PrioritySpec>& classes = served->config.spec.priorities;
    if (note.priority <= classes.size() && classes[note.priority - 1U].reserved > 0) {
      report.last.priority = classes[note.priority - 1U].name;
    }
  }
  return report;
}

UsersReport DecisionHistory::largest_users(std::string_view limit, std::int64_t since_ms,
                                           Instant now) {
  UsersReport report = users_.report(limit, since_ms);
  const LimitHistory* const history = history_of(limit);
  report.answered = true;
  report.crowded = history != nullptr && history->crowded_ms >= since_ms;
  report.uptime = now.slow - started_;
  return report;
}

}  // namespace brigade::node
