#include "node/features/regions/leader/given_advances.h"

#include <algorithm>
#include <chrono>

#include "base/coverage.h"
#include "bucket/advance.h"
#include "bucket/limit_kind.h"

namespace brigade::node {
namespace {

// A request must be answered within a second, after up to two round trips.
constexpr base::Duration kRequestAwaitsRecall = base::milliseconds(500);
constexpr base::Duration kChangeAwaitsRecall = base::milliseconds(1500);
constexpr base::Duration kRecallAgain = base::milliseconds(200);
// So that an advance is settled, and its use billed, when its window ends.
constexpr base::Duration kEndsBeforeWindow = base::seconds(1);
constexpr int kQuotaParts = 100;

// The holder's clock may be slow, and this one fast.
base::TimePoint end_of(base::Duration lasts, Instant now) {
  constexpr int kDriftParts = 400;
  return now.slow + lasts + lasts / kDriftParts;
}

KeyRequest look_at(const DecisionRequest& request, Tokens cost) {
  return {.limit = base::HashedName(request.ledger.limit),
          .key = request.ledger.key,
          .cost = cost,
          .priority = request.priority,
          .peek = true,
          .implicit = request.implicit.get(),
          .id = {},
          .text = request.key_text};
}

}  // namespace

GivenAdvances::GivenAdvances(const LeaderContext& context, OwnedBuckets& owned,
                             const Handover* handover, Instant now)
    : context_(context), owned_(owned) {
  if (handover != nullptr) {
    for (const OpenAdvance& open : handover->advances) {
      add(open, now);
    }
    return;
  }
  for (const auto& [limit, config] : context.store.limits()) {
    if (config.spec.regional) {
      unknown_until_[limit] = end_of(bucket::kAdvanceLasts, now);
    }
  }
}

std::ranges::subrange<GivenAdvances::All::const_iterator> GivenAdvances::of_key(
    const KeyHash& key) const {
  return {given_.lower_bound({key, {}}),
          given_.upper_bound({key, {.high = UINT64_MAX, .low = UINT64_MAX}})};
}

bool GivenAdvances::would_fit(const OwnerRequest& request, const DecisionReply& reply,
                              Instant now) const {
  const ConfigRecord* const policy = request.found.policy;
  Tokens out;
  for (const auto& [ids, given] : of_key(request.asked.ledger.key)) {
    out += given.until + kChangeAwaitsRecall > now.slow ? given.open.amount : Tokens{};
  }
  const Tokens floor = policy != nullptr
                           ? policy->spec.kept_from(request.asked.priority, policy->spec.burst)
                           : Tokens{};
  return reply.verdict == Verdict::kRefused && reply.retry_after != base::Duration::max() &&
         out > Tokens{} && reply.remaining + out >= request.asked.cost + floor;
}

void GivenAdvances::add(OpenAdvance open, Instant now) {
  const base::TimePoint until = end_of(open.lasts, now);
  if (!open.node) {
    unknown_until_[open.ledger.limit] = until;
    return;
  }
  const Reservation* const made = owned_.reservations().find(open.id);
  if (made != nullptr) {
    owned_.pin(open.id);
  }
  const std::pair ids(open.ledger.key, open.id);
  if (open.is_recalled) {
    owned_.want(now);  // so that sweep() runs
  }
  const base::TimePoint recalled = open.is_recalled ? now.slow : base::kNever;
  given_[ids] = {.open = std::move(open),
                 .until = until,
                 .of_quota = made != nullptr && made->counted.period != 0,
                 .recalled = recalled};
}

void GivenAdvances::sweep(Instant now) {
  if (given_.empty() || now.slow < next_sweep_) {
    return;
  }
  next_sweep_ = now.slow + base::seconds(1);
  const bool is_full = given_.size() >= kMost;
  std::erase_if(given_, [&](const auto& one) {
    const Reservation* const made = owned_.reservations().find(one.second.open.id);
    const bool is_old =
        made == nullptr || made->since + Reservations::kWindow < now.slow.time_since_epoch();
    // Only its settlement bills what was served from a quota's.
    const bool makes_room = is_full && !one.second.of_quota;
    const bool is_over =
        one.second.until + kChangeAwaitsRecall < now.slow && (is_old || makes_room);
    if (is_over) {
      owned_.close(one.second.open.id);
    }
    return is_over;
  });
  for (auto& [ids, given] : given_) {
    if (given.recalled != base::kNever && now.slow < given.until) {
      recall(given, {}, now);  // a block or a ban has not waited for it
    }
  }
}

// ---- requests ----

bool GivenAdvances::is_new(const DecisionRequest& request) {
  std::uint64_t& highest = highest_[request.attempt.sender];
  return std::exchange(highest, std::max(highest, request.round.number)) < request.round.number ||
         context_.rules.bug == Bug::kAdvanceGivenTwice;
}

bool GivenAdvances::may_give(const OwnerRequest& request, const bucket::LimitSpec& policy,
                             Instant now) const {
  const DecisionRequest& asked = request.asked;
  const bool is_recalled = std::ranges::any_of(of_key(asked.ledger.key), [&](const auto& one) {
    return one.second.recalled != base::kNever &&
           now.slow < one.second.recalled + kChangeAwaitsRecall;
  });
  return (asked.implicit ? !policy.ban.enabled() : policy.regional) && !policy.exempt &&
         !policy.blocked() && asked.advance->unit > Tokens{} && given_.size() < kMost &&
         !is_recalled && !stopped_.contains(asked.ledger) && !request.screening.is_banned() &&
         !called_off_.contains(asked.id) && owned_.reservations().find(asked.id) == nullptr;
}

base::Duration GivenAdvances::lifetime(const DecisionRequest& request,
                                       const bucket::LimitSpec& policy, base::Duration& window_left,
                                       Instant now) {
  if (!policy.has_windows()) {
    return policy.rate.time_for(policy.burst) >= bucket::kAdvancedFillMin ? bucket::kAdvanceLasts
                                                                          : base::Duration(0);
  }
  const KeyHash& key = request.ledger.key;
  const auto* const table = context_.store.counters().counting(request.ledger.limit);
  // Another region would draw credit while this advance is unspent.
  if (table == nullptr || owned_.quotas().counter(*table, key).purse->room({}) > Tokens{}) {
    return {};
  }
  window_left = owned_.quotas().next_window_in(*table, key, now);
  return context_.rules.bug == Bug::kAdvanceOutlastsWindow
             ? bucket::kAdvanceLasts
             : std::min(bucket::kAdvanceLasts, window_left - kEndsBeforeWindow);
}

// D2: what is spent for good, and this advance.
Tokens GivenAdvances::cover_of(const OwnerRequest& request, const bucket::LimitSpec& policy,
                               Tokens remaining, Instant now) const {
  if (policy.has_windows()) {
    return request.cost();
  }
  const LedgerId& bucket = owned_.reservations().find(request.asked.id)->bucket;
  const Tokens level =
      std::max(remaining, owned_.level(request.asked.ledger, now, request.asked.key_text));
  const Tokens of_others =
      context_.rules.bug == Bug::kCoverIgnoresOthers
          ? Tokens{}
          : owned_.reservations().refundable(bucket.limit, bucket.key) - request.cost();
  return std::max(Tokens{}, policy.burst - level - owned_.lent(bucket.key) - of_others);
}

std::optional<DecisionReply> GivenAdvances::give(OwnerRequest& request, Instant now) {
  const DecisionRequest& asked = request.asked;
  DecisionReply none{.ticket = asked.ticket};
  const bucket::LimitSpec* const spec = request.spec();
  if (spec == nullptr || !may_give(request, *spec, now)) {
    return none;
  }
  const Tokens unit = asked.advance->unit;
  KeyRequest take = look_at(asked, unit);
  const auto look = owned_.decide(take, now);
  if (!look) {
    request.screening.advance = std::min(request.cost(), unit);  // enough to ask the log for
    return std::nullopt;
  }
  base::Duration window_left{0};
  const base::Duration lasts = lifetime(asked, *spec, window_left, now);
  const Tokens most = std::min({request.cost(), look->remaining.scaled(1, 2),
                                spec->burst.scaled(1, spec->has_windows() ? kQuotaParts : 2)});
  if (look->verdict != Verdict::kAdmitted || most < unit || lasts < base::seconds(1)) {
    return none;
  }
  request.screening.advance = take.cost = Tokens::micro(most.micro() / unit.micro() * unit.micro());
  take.peek = false;
  take.reserve = take.advance = true;
  take.id = asked.id;
  auto reply = owned_.decide(take, now, asked.ticket);
  if (!reply || reply->verdict != Verdict::kAdmitted) {
    return reply ? std::optional(none) : std::nullopt;
  }
  COVERED("an owner gives an advance");
  reply->ticket = asked.ticket;
  reply->own = {.rate = spec->rate, .size = spec->burst};
  reply->window_left = window_left;
  reply->advance = {.amount = request.cost(),
                    .cover = cover_of(request, *spec, reply->remaining, now),
                    .lasts = lasts};
  add({.ledger = asked.ledger,
       .id = asked.id,
       .node = request.from,
       .holder = asked.advance->holder,
       .amount = request.cost(),
       .lasts = lasts},
      now);
  return reply;
}

bool GivenAdvances::recall(Given& given, base::Duration patience, Instant now) {
  given.recalled = std::min(given.recalled, now.slow);
  if (now.slow >= given.recall_again) {
    given.recall_again = now.slow + kRecallAgain;
    owned_.want(now);  // so that sweep() runs
    std::vector<Send>& sends = context_.work.sends;
    const auto open = std::ranges::find_if(sends, [&](const Send& send) {
      return send.to == given.open.node && std::holds_alternative<AdvanceRecall>(send.message);
    });
    Send& send = open != sends.end()
                     ? *open
                     : sends.emplace_back(Send{.to = given.open.node, .message = AdvanceRecall()});
    std::get<AdvanceRecall>(send.message).keys.push_back(given.open.ledger.key);
  }
  return now.slow < given.recalled + patience;
}

bool GivenAdvances::recall_all(const KeyHash& key, Instant now) {
  bool waits = false;
  for (const auto& [ids, given] : of_key(key)) {
    if (given.until + kChangeAwaitsRecall > now.slow) {
      waits = recall(given_.at(ids), kRequestAwaitsRecall, now) || waits;
    }
  }
  return waits;
}

bool GivenAdvances::holds_back(const OwnerRequest& request, Instant now) {
  const DecisionRequest& asked = request.asked;
  const KeyHash& key = asked.ledger.key;
  if (!has(key) || asked.only_counts || owned_.has_charged(asked.ticket)) {
    return false;
  }
  const auto look = owned_.decide(look_at(asked, asked.cost), now);
  if (!look || !would_fit(request, *look, now)) {
    return false;
  }
  COVERED("a request waits for its key's advances");
  return recall_all(key, now);
}

void GivenAdvances::review(const OwnerRequest& request, DecisionReply& reply, Instant now) {
  const KeyHash& key = request.asked.ledger.key;
  const bucket::LimitSpec* const spec = request.spec();
  if (!has(key) || spec == nullptr) {
    return;
  }
  if (reply.verdict == Verdict::kAdmitted) {
    Tokens level = reply.remaining;
    for (const auto& [ids, given] : of_key(key)) {
      level +=
          given.open.node != request.from && given.until > now.slow ? given.open.amount : Tokens{};
    }
    // An advance melts while the bucket refills. With credit, more than the burst can remain.
    const Tokens most = spec->burst - (request.peeks() ? Tokens{} : request.cost());
    reply.remaining = std::max(reply.remaining, std::min(level, most));
  } else if (reply.reason == Reason::kBanned) {
    recall_all(key, now);
  } else if (!request.asked.advance && spec->has_windows() && would_fit(request, reply, now)) {
    reply.retry_after = std::min(reply.retry_after, bucket::kAdvanceLasts);
  }
}

SettlementReply GivenAdvances::settle(SettlementRequest request, Instant now) {
  SettlementReply reply{.ticket = request.ticket};
  const auto given = given_.extract({request.ledger.key, request.id});
  if (!given) {
    if (called_off_.insert(request.id).second) {
      called_off_in_order_.push_back(request.id);
    }
    if (called_off_.size() > kMost) {
      called_off_.erase(called_off_in_order_.front());
      called_off_in_order_.pop_front();
    }
    return reply;
  }
  // The limit may have got or lost its windows while the holder was cut off.
  if (given.mapped().of_quota == context_.store.has_counters(request.ledger.limit) &&
      owned_.reservations().find(request.id) != nullptr) {
    request.actual = std::min(request.actual, given.mapped().open.amount);
    reply = owned_.settle(request, now);
  }
  owned_.close(request.id);
  return reply;
}

// ---- changes ----

bool GivenAdvances::recall_all(const ChangedKeys& changed, Instant now) {
  bool waits = false;
  for (auto& [ids, given] : given_) {
    if (changed.contains(given.open.ledger) && context_.rules.bug != Bug::kChangeBesideAdvance) {
      COVERED("a change recalls an advance");
      waits = (recall(given, kChangeAwaitsRecall, now) && now.slow < given.until) || waits;
    }
  }
  return waits;
}

void GivenAdvances::expect(const Configure& change, Instant now) {
  if (!given_.empty()) {
    recall_all(changed_keys(change, context_.store), now);
  }
}

bool GivenAdvances::wind_down(const Configure& change, Instant now) {
  stopped_ = changed_keys(change, context_.store);
  return !recall_all(stopped_, now);
}

std::optional<std::string> GivenAdvances::why_premature(const Configure& change,
                                                        Instant now) const {
  if ((given_.empty() && unknown_until_.empty()) ||
      context_.rules.bug == Bug::kChangeBesideAdvance) {
    return std::nullopt;
  }
  const ChangedKeys changed = changed_keys(change, context_.store);
  if (!changed.must_wait) {
    return std::nullopt;
  }
  base::TimePoint until = now.slow;
  std::string reason;
  for (const auto& [limit, ends] : unknown_until_) {
    if (ends > until &&
        (changed.limits.contains(limit) || changed.limits_of_keys.contains(limit))) {
      until = ends;
      reason = "a leader was lost, and other regions may still hold tokens of " + limit;
    }
  }
  // Each override that has ended is asked about by itself, and thousands may end at once.
  const bool is_one_key = changed.limits.empty() && changed.keys.size() == 1;
  for (const auto& [ids, given] : is_one_key
                                      ? of_key(*changed.keys.begin())
                                      : std::ranges::subrange(given_.begin(), given_.end())) {
    if (given.until > until && given.recalled != base::kNever &&
        now.slow >= given.recalled + kChangeAwaitsRecall && changed.contains(given.open.ledger)) {
      until = given.until;
      reason = given.open.holder + " holds tokens of " + given.open.ledger.limit +
               " and does not answer";
    }
  }
  if (reason.empty()) {
    return std::nullopt;
  }
  COVERED("a change is refused while advances may be spent");
  const auto seconds = std::chrono::ceil<std::chrono::seconds>(until - now.slow).count();
  return reason + ": repeat this in " + std::to_string(seconds) + " s";
}

// ---- state ----

void GivenAdvances::hand_over(Handover& handover, Instant now) const {
  for (const auto& [limit, until] : unknown_until_) {
    if (until > now.slow) {
      handover.advances.push_back(
          {.ledger = {.limit = limit, .key = {}}, .lasts = until - now.slow});
    }
  }
  for (const auto& [ids, given] : given_) {
    handover.advances.push_back(given.open);
    handover.advances.back().lasts = std::max(base::Duration(0), given.until - now.slow);
    handover.advances.back().is_recalled = given.recalled != base::kNever;
    if (const Reservation* const made = owned_.reservations().find(given.open.id)) {
      handover.reservations.push_back(*made);
      handover.reservations.back().since = now.slow.time_since_epoch() - made->since;
    }
  }
}

std::vector<OpenAdvance> GivenAdvances::list(const KeyHash& key, Instant now) const {
  std::vector<OpenAdvance> all;
  for (const auto& [ids, given] : of_key(key)) {
    if (given.until > now.slow) {
      all.push_back(given.open);
      all.back().lasts = given.until - now.slow;
    }
  }
  return all;
}

}  // namespace brigade::node
