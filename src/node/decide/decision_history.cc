#include "node/decide/decision_history.h"

#include <algorithm>
#include <utility>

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
  if (!use.key.empty()) {
    refusals_.put(id_of(limit, use.key), history.last);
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

template <class Part>
void DecisionHistory::note_parts(std::span<const Part> parts, const Decision& decision,
                                 Instant now) {
  const bool has_each = decision.each.size() == parts.size();
  for (std::size_t i = 0; i < parts.size(); ++i) {
    const Decision& own = has_each ? decision.each[i] : decision;
    const bool counts =
        decision.admitted() || i == decision.refused_by || (has_each && !own.had_enough());
    const Part& part = parts[i];
    ServedLimit* const served = part.peek ? nullptr : limits_.find(part.limit);
    if (served == nullptr) {
      continue;
    }
    if (counts) {
      note(served->history, served->keys.named(part.limit), {.key = part.key, .cost = part.cost},
           own, now);
    } else if (!part.key.empty() && decision.why() != Reason::kNone &&
               decision.refused_by < parts.size()) {
      // Support knows the customer, and not the address that was refused.
      refusals_.put(id_of(served->keys.named(part.limit), part.key),
                    {.at = now.slow,
                     .cost = part.cost,
                     .reason = decision.why(),
                     .by = short_hash_of(parts[decision.refused_by].limit)});
    }
  }
}

void DecisionHistory::note(std::span<const AcquireRequest> requests, const Decision& decision,
                           Instant now) {
  note_parts(requests, decision, now);
}

// ---- later answers ----

[[gnu::noinline]] void DecisionHistory::await(Ticket ticket,
                                              std::span<const AcquireRequest> requests) {
  auto entry = awaited_.end();
  if (spares_.empty()) {
    entry = awaited_.try_emplace(ticket).first;
  } else {
    spares_.back().key() = ticket;
    entry = awaited_.insert(std::move(spares_.back())).position;
    spares_.pop_back();
  }
  Awaited& awaited = entry->second;
  awaited.throttle = false;
  awaited.parts.resize(requests.size());
  for (std::size_t i = 0; i < requests.size(); ++i) {
    AwaitedPart& part = awaited.parts[i];
    part.limit = requests[i].limit;
    part.key = requests[i].key.substr(0, kKeyBytes);
    part.cost = requests[i].cost;
    part.peek = requests[i].peek;
  }
}

[[gnu::noinline]] void DecisionHistory::await(Ticket ticket, const ThrottleRequest& request) {
  if (!request.peek && request.quantity > 0) {
    const AcquireRequest part{.key = request.key, .cost = Tokens::whole(request.quantity)};
    await(ticket, {&part, 1});
    awaited_.at(ticket).throttle = true;
  }
}

void DecisionHistory::note(std::span<const Answer> answers, Instant now) {
  for (const Answer& answer : answers) {
    auto entry = awaited_.extract(answer.ticket);
    if (!entry) {
      continue;
    }
    const std::vector<AwaitedPart>& parts = entry.mapped().parts;
    if (entry.mapped().throttle) {
      note(throttle_, throttle_name_, {.key = parts.front().key, .cost = parts.front().cost},
           answer.decision, now);
    } else {
      note_parts(std::span(parts), answer.decision, now);
    }
    if (parts.size() == 1 && spares_.size() < kSparesMax) {
      spares_.push_back(std::move(entry));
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
    report.last = {
        .reason = note.reason, .shadow = note.shadow, .cost = note.cost, .ago = age(note.at)};
  }
  if (note.by != 0) {
    const auto& all = limits_.configs();
    const auto found =
        std::ranges::find(all, note.by, [](const auto& one) { return short_hash_of(one.first); });
    report.last.by = found != all.end() ? found->first : LastRefusal::kUnnamed;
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
