#include "node/features/quotas/owner/quota_owner.h"

#include <algorithm>

#include "base/coverage.h"
#include "bucket/limit_kind.h"
#include "node/features/quotas/owner/waited_calls.h"
#include "node/types/key_space.h"

namespace brigade::node {
namespace {

// How far a counter is ahead of the lowest that the log may come to have (A2, A3).
Tokens ahead_of_log(const bucket::Counter& next, const bucket::Counter& logged,
                    const UnloggedCounters::Key* known, const bucket::CounterAge& age) {
  const bool sent = known != nullptr && known->sent.period != 0;
  const bucket::Counter coming = sent ? known->sent.at(age) : logged;
  return std::max(next.spent - std::min(logged.spent, coming.spent),
                  next.used - std::min(logged.used, coming.used));
}

// Whether logging `next` may give a notice of a threshold.
bool has_notice(const bucket::Counter& next, const bucket::Counter& logged) {
  return next.noticed > logged.noticed || next.rearmed > logged.rearmed;
}

// Whether this try comes after a copy of itself, a later try, or the client's report of the call. A
// proxy's tries have no order, so only a copy counts for those.
bool comes_late(const KeyRequest& take, const WaitedCall& call) {
  return take.repeatable ? take.call.number == call.number
                         : CallEnd{.by = call.end}.is_reported() ||
                               !is_later_try(take.call.number, call.number);
}

// A redacted key replaces a stored secret, and its own form from before a change of `match`.
bool renames(const CounterTables::Table& table, const KeyRequest& take) {
  const bool may_differ = table.head.keeps_keys && KeySpace::is_redacted(take.text);
  const auto* const entry = may_differ ? table.keys.find(take.key) : nullptr;
  return entry != nullptr && entry->text.view() != take.text;
}

}  // namespace

UnloggedCounters& QuotaOwner::unlogged_of(const Table& table) {
  UnloggedCounters& unlogged = log_.of(table.head.limit);
  if (std::exchange(unlogged.checked_at_change, changes_) != changes_) {
    unlogged.windows.clear();  // another calendar may have a window with the same number
  }
  return unlogged;
}

const bucket::WindowSpan* QuotaOwner::window_of(const Table& table, std::uint16_t calendar,
                                                UnloggedCounters& unlogged, Instant now) {
  if (calendar >= unlogged.windows.size()) {
    unlogged.windows.resize(std::size_t{calendar} + 1);
  }
  bucket::WindowSpan& span = unlogged.windows[calendar];
  return log_.windows().is_logged(table.head, table.head.logged(calendar), span, now) ? &span
                                                                                      : nullptr;
}

bool QuotaOwner::awaits_plan(const Table& table, const KeyHash& key, Instant now) const {
  return store_.key_limits().has_ends() && bug_ != Bug::kEndedPlanCounts &&
         store_.awaits_plan(table.head.limit, key, log_.windows().wall_ms(now));
}

bucket::Counter QuotaOwner::counter(const Table& table, const KeyHash& key) const {
  const UnloggedCounters* const unlogged = log_.find(table.head.limit);
  const UnloggedCounters::Key* const known =
      unlogged != nullptr ? unlogged->keys().find(key) : nullptr;
  return known != nullptr ? table.head.up_to_date(known->counter) : store_.counter(table, key);
}

// ---- decisions ----

[[gnu::noinline]] bool QuotaOwner::decide_counted(const Table& table, const KeyRequest& take,
                                                  Ticket ticket, Instant now,
                                                  DecisionReply& reply) {
  const bucket::LimitSpec& policy = store_.policy_of(take.limit.text, take.key, take.text)->spec;
  const auto tell_window = [&] {
    reply.window_left = table.calendar_of(take.key) == 0
                            ? base::Duration::zero()
                            : window_left({table.head.limit, take.key}, now);
  };
  if (policy.name.size() != take.limit.text.size() && !take.only_counts &&
      is_answered_by_terms(policy, take, reply)) {
    tell_window();
    return true;
  }
  if (!bucket::is_owned(bucket::kind_of(policy)) ||
      policy.per_key == KeySpace::is_whole(take.key)) {
    reply.verdict = Verdict::kNoRights;  // its node will soon know better
    return true;
  }
  KeyRequest named = take;
  const bool keeps_tries = take.call.number != 0;
  named.repeatable = take.repeatable && keeps_tries && bug_ != Bug::kRepeatedCheckBilled;
  named.waits = (take.waits || named.repeatable) && take.reserve && keeps_tries;
  const Ask ask{.table = table, .policy = policy, .take = named, .ticket = ticket};
  if (const Reservation* made = take.reserve ? reservations_.find(take.id) : nullptr) {
    tell_window();
    reply.remaining = made->remaining;
    reply.call = made->call.number;
    // A client may have used its name again.
    const bool was_admitted =
        reply.call != 0 ? !made->settled && take.cost <= made->reserved : made->reserved > Tokens{};
    reply.verdict = was_admitted ? Verdict::kAdmitted : Verdict::kRefused;
    reply.is_late = !was_admitted && made->settled;
    return !was_admitted || confirm(ask, now);
  }
  bucket::CounterMark made;
  if (!decide_new(ask, now, reply, made)) {
    return false;
  }
  if (take.reserve && !reply.again) {
    const bool needs_text =
        table.lacks_text(take.key) || !store_.limit(take.limit.text)->spec.match.empty();
    named.text = needs_text ? take.text : std::string_view();
    note_reservation(reservations_, named, reply, now, made);
    reply.call = reply.verdict == Verdict::kAdmitted ? named.call.number : 0;
  }
  return true;
}

bool QuotaOwner::decide_new(const Ask& ask, Instant now, DecisionReply& reply,
                            bucket::CounterMark& made) {
  const auto& [table, policy, take, ticket] = ask;
  reply.verdict = Verdict::kRefused;
  reply.retry_after = policy.blocked() ? base::Duration::max() : base::Duration::zero();
  const bool looks = take.peek || take.cost == Tokens{};
  std::optional<WaitedCall> call =
      take.waits || take.repeatable ? waited_call(table, take.key, take.call) : std::nullopt;
  const bool repeats_check = take.repeatable && call && is_billed(*call);
  if (policy.blocked() && (looks || !take.charge) && !take.only_counts && take.report == nullptr &&
      take.in_doubt_for == base::Duration::zero() && !repeats_check) {
    return true;
  }
  UnloggedCounters& unlogged = unlogged_of(table);
  const bucket::Counter logged = store_.counter(table, take.key);
  const bucket::WindowSpan* const window = window_of(table, logged.calendar, unlogged, now);
  if (window == nullptr || awaits_plan(table, take.key, now)) {
    return false;
  }
  reply.window_left = logged.calendar != 0 ? log_.windows().left_of(*window, now) : Duration(0);
  const bucket::CounterAge& age = table.head.age_of(logged);
  const UnloggedCounters::Key* const known = unlogged.find(take.key);
  bucket::Counter next = known != nullptr ? known->counter.at(age) : logged;
  if (take.report != nullptr) [[unlikely]] {
    return report(ask, logged, next, now, reply);
  }
  const QuotaKey key = quota_key(table, policy, take.key, next);
  if (repeats_check || (call && comes_late(take, *call))) {
    return repeats_check ? repeat_check(ask, *call, key, now, reply, made)
                         : repeat(ask, *call, key, now, reply, made);
  }
  const bool doubts =
      take.in_doubt_for > base::Duration::zero() && doubt_earlier_copy(ask, key, now);
  const Tokens floor = policy.kept_from(take.priority, policy.burst);
  const bool fits = take.only_counts || next.fits(policy, age, take.cost, floor);
  reply.remaining = policy.blocked() ? Tokens{} : next.left(policy, age);
  reply.extra = next.purse->extra(policy.overage);
  if (!fits && (!take.charge || take.cost == Tokens{})) {
    reply.retry_after = wait_for(table, policy, take.key, policy.needed(take.cost) + floor, now);
    const bool notices = !looks && key.bill(reservations_).notice_refusal(take.cost);
    return !(notices || doubts) || count(ask, logged, next, now);
  }
  if (next.group == 0 && next.calendar == 0 && !has_room(ask, next, unlogged)) {
    reply.verdict = Verdict::kTooManyKeys;
    reply.retry_after = wait_for_room(table, policy, now);
    return true;
  }
  if (doubts && (looks || take.is_trial()) && !count(ask, logged, next, now)) {
    return false;
  }
  if (looks) {
    made = next.mark_since(*next.purse, counting_of(take));
  } else {
    reply.overdraft = admit(take, key, call, made);
    if (!count(ask, logged, next, now, call, take.is_trial())) {
      return false;
    }
    reply.remaining =
        policy.blocked() || take.is_trial() ? reply.remaining : next.left(policy, age);
  }
  if (fits) {
    reply.remaining = std::max(Tokens{}, reply.remaining);  // credit has hidden a debt
    reply.verdict = Verdict::kAdmitted;
    return true;
  }
  // A wait of zero tells the node that a blocked key's charge is counted.
  reply.retry_after = policy.blocked()
                          ? base::Duration::zero()
                          : wait_for(table, policy, take.key, policy.needed({}) + floor, now);
  return true;
}

Tokens QuotaOwner::admit(const KeyRequest& take, const QuotaKey& key,
                         std::optional<WaitedCall>& call, bucket::CounterMark& made) const {
  if (call) {
    correct(*call, key, reservations_, {}, CallEnd::By::kNode);  // its node's refund may be late
  }
  const Tokens overdraft = key.count(reservations_, take.cost, counting_of(take),
                                     take.reserve && take.call.number != 0, made);
  key.counter.group = CounterTables::group_of(key.policy.name);
  if (take.waits) {
    call = {.id = waited_id(take.key, take.call),
            .number = take.call.number,
            .cost = take.cost,
            .drawn = made.drawn,
            .only_use = made.only_use,
            .counted = store_.meta().stamp + base::Duration(1)};
  }
  return overdraft;
}

std::optional<WaitedCall> QuotaOwner::waited_call(const Table& table, const KeyHash& key,
                                                  const CallName& name) const {
  if (name.number == 0) {
    return std::nullopt;
  }
  const KeyHash id = waited_id(key, name);
  const UnloggedCounters* const unlogged = log_.find(table.head.limit);
  const WaitedCall* const call = unlogged != nullptr ? unlogged->find_call(key, id) : nullptr;
  return call != nullptr ? *call : store_.strict().waited_call(id);
}

bool QuotaOwner::repeat(const Ask& ask, const WaitedCall& call, const QuotaKey& key, Instant now,
                        DecisionReply& reply, bucket::CounterMark& made) {
  const std::optional<bucket::CounterMark> mark = mark_of(call, key);
  if (call.number != ask.take.call.number || !mark || !mark->open) {
    reply.is_late = true;
    // A node that still waits makes another try, which helps only until the call is reported.
    reply.retry_after =
        CallEnd{.by = call.end}.is_reported() ? base::Duration::max() : base::Duration::zero();
    return true;
  }
  COVERED("a waiting call that a lost leader has counted is not counted again");
  made = *mark;
  reply.verdict = Verdict::kAdmitted;
  reply.remaining = std::max(Tokens{}, key.counter.left(ask.policy, key.table.age_of(key.counter)));
  return confirm(ask, now);
}

// If the billed call is still open, this try takes it over. Otherwise the node of the earlier try
// could still cancel it, and nothing would be billed.
bool QuotaOwner::repeat_check(const Ask& ask, WaitedCall call, const QuotaKey& key, Instant now,
                              DecisionReply& reply, bucket::CounterMark& made) {
  COVERED("a proxy repeats a check that is billed");
  const std::optional<bucket::CounterMark> mark = mark_of(call, key);
  reply.verdict = Verdict::kAdmitted;
  reply.remaining = std::max(Tokens{}, key.counter.left(ask.policy, key.table.age_of(key.counter)));
  reply.again = !ask.take.reserve || !mark || !mark->open;
  if (reply.again) {
    // This copy of the billed try only peeks, because of a ban. That try is no repeat.
    reply.call = call.number == ask.take.call.number ? call.number : 0;
    return true;
  }
  made = *mark;
  call.number = ask.take.call.number;
  return count(ask, store_.counter(ask.table, key.key), key.counter, now, call,
               ask.take.is_trial());
}

bool QuotaOwner::has_billed(const DecisionRequest& request) const {
  const Table* const table =
      request.repeatable ? store_.counters().counting(request.ledger.limit) : nullptr;
  const auto call =
      table != nullptr ? waited_call(*table, request.ledger.key, request.call) : std::nullopt;
  return call && is_billed(*call) && call->number != request.call.number;
}

bool QuotaOwner::withdraws(const SettlementRequest& request, Instant now) {
  if (request.settler != 0 || !is_every_try(request.call.number)) {
    return false;
  }
  const auto& [limit, id] = request.ledger;
  const Table* const table = store_.counters().counting(limit);
  if (auto call = table != nullptr ? waited_call(*table, id, request.call) : std::nullopt) {
    bucket::Counter next = counter(*table, id);
    const QuotaKey key =
        quota_key(*table, store_.policy_of(limit, id, request.key_text)->spec, id, next);
    if (correct(*call, key, reservations_, {}, CallEnd::By::kNode)) {
      note_settled(*table, key, request.key_text, call, now);
    }
  }
  return true;
}

const Reservation* QuotaOwner::regain_reservation(const SettlementRequest& request, Instant now) {
  const auto& [limit, key] = request.ledger;
  const Table* const table = store_.counters().counting(limit);
  const auto call = table != nullptr ? waited_call(*table, key, request.call) : std::nullopt;
  if (!call || call->number != request.call.number) {
    return nullptr;
  }
  bucket::Counter present = counter(*table, key);
  const auto made = mark_of(*call, quota_key(*table, store_.limit(limit)->spec, key, present));
  if (!made || !made->open) {
    return nullptr;
  }
  reservations_.add({.id = request.id,
                     .bucket = request.ledger,
                     .since = clock_of(now),
                     .reserved = call->cost,
                     .refundable = call->cost,
                     .counted = *made,
                     .call = request.call,
                     .key_text = request.key_text});
  return reservations_.find(request.id);
}

bool QuotaOwner::doubt_earlier_copy(const Ask& ask, const QuotaKey& key, Instant now) const {
  const Tokens cost = ask.take.cost;
  const UseReport first{.window = window_before(ask.table, key.key, ask.take.in_doubt_for, now)};
  const Tokens present = std::min(cost, key.counter.used);
  const Tokens previous = key.has_ended(first) ? std::min(cost, key.counter.previous) : Tokens{};
  if (present + previous == Tokens{}) {
    return false;
  }
  COVERED("a lost leader may have counted a request, which adds to the error");
  bucket::Bill bill = key.bill(reservations_);
  bill.add_error(present, false);
  bill.add_error(previous, true);
  return true;
}

// Takes a client's report of what a call has used. Only a call that could wait leaves a record that
// it was counted. Without that, the report adds to the error of the key's bill, unless the client
// says that the call was not charged.
bool QuotaOwner::report(const Ask& ask, const bucket::Counter& logged, bucket::Counter next,
                        Instant now, DecisionReply& reply) {
  const auto& [table, policy, take, ticket] = ask;
  if (next.group == 0 && next.calendar == 0 && !has_room(ask, next, unlogged_of(table))) {
    reply.verdict = Verdict::kNever;
    return true;
  }
  UseReport dated = *take.report;
  dated.window = window_before(table, take.key, dated.age, now);
  const QuotaKey key = quota_key(table, policy, take.key, next);
  std::optional<WaitedCall> call = waited_call(table, take.key, take.call);
  const bool is_unserved = dated.used == Tokens{};
  if (call &&
      (call->end == CallEnd::By::kReport || (call->end == CallEnd::By::kNode && is_unserved) ||
       correct(*call, key, reservations_, dated.used, CallEnd::By::kReport))) {
    COVERED("a report corrects a waiting call");
    call->end = CallEnd::By::kReport;
    reply.call = take.call.number;
  } else if (dated.uncharged) {
    key.count_reported(reservations_, take.cost, dated, take.only_counts);
  } else if (!call || call->end != CallEnd::By::kDoubt) {
    key.doubt_reported(reservations_, take.cost, dated);
    if (!call && is_unserved) {
      // A try that is still on its way must take nothing.
      call = {.id = waited_id(take.key, take.call),
              .number = take.call.number,
              .end = CallEnd::By::kDoubt,
              .counted = store_.meta().stamp};
    }
  }
  next.group = CounterTables::group_of(policy.name);
  reply.verdict = Verdict::kAdmitted;
  reply.remaining = std::max(Tokens{}, next.left(policy, table.head.age_of(next)));
  return count(ask, logged, next, now, call);
}

std::int64_t QuotaOwner::window_before(const Table& table, const KeyHash& key, base::Duration age,
                                       Instant now) const {
  const LoggedCalendar& calendar = table.head.logged(table.calendar_of(key));
  const std::int64_t at_ms = log_.windows().wall_ms(now) - age / base::milliseconds(1);
  return table.head.calendar(calendar).at(std::max<std::int64_t>(0, at_ms)).number;
}

bool QuotaOwner::has_room(const Ask& ask, const bucket::Counter& counter,
                          const UnloggedCounters& unlogged) {
  const auto& [table, policy, take, ticket] = ask;
  const bool known = !counter.is_blank() || store_.key_limits().record(take.key) != nullptr;
  const std::size_t places = unlogged.places(CounterTables::group_of(policy.name));
  return store_.counters().has_room(table,
                                    {.policy = policy, .known = known, .unlogged = places}) &&
         (!counter.is_blank() || take.has_room() || claim_memory(table, take.key, take.text, true));
}

bool QuotaOwner::claim_memory(const Table& table, const KeyHash& key, std::string_view text,
                              bool peek) {
  if (!memory_->is_limited()) {
    return true;
  }
  const UnloggedCounters* const unlogged = log_.find(table.head.limit);
  const bool fits =
      memory_->admits(store_, {.table = table.head.limit,
                               .key = key,
                               .unlogged = unlogged != nullptr ? unlogged->keys().size() : 0});
  if (fits && !peek) {
    memory_->take_counter(table.head.keeps_keys ? text : std::string_view());
  }
  return fits;
}

bool QuotaOwner::count(const Ask& ask, const bucket::Counter& logged, const bucket::Counter& next,
                       Instant now, const std::optional<WaitedCall>& call, bool is_trial) {
  const auto& [table, policy, take, ticket] = ask;
  UnloggedCounters& unlogged = log_.of(table.head.limit);
  const Tokens allowance =
      bucket::parts_of(bucket::quota_of(policy), bug_ == Bug::kCounterAllowanceExceeded ? 100 : 1);
  const UnloggedCounters::Key* const before = unlogged.find(take.key);
  const Tokens ahead = ahead_of_log(next, logged, before, table.head.age_of(next));
  // A crash must not forgive a debt (A8), nor credit or overage (Q1), nor lose a notice (T2).
  const bool draws =
      next.purse && bug_ != Bug::kCreditAnsweredEarly &&
      next.purse->differs_in_tokens(
          *(before != nullptr ? table.head.up_to_date(before->counter) : logged).purse);
  const bool is_covered =
      (take.advance && bug_ == Bug::kAdvanceUnlogged) ||
      (unlogged.may_spend() && !draws && ahead <= allowance && next.debt <= logged.debt &&
       !has_notice(next, logged) && take.report == nullptr &&
       take.in_doubt_for == base::Duration::zero() && unlogged.keys().size() < kUnloggedMax &&
       (!call || unlogged.calls() < kUnloggedCallsMax));
  const bool is_full = log_.replies().size() >= kWaitingMax && !take.has_room();
  if (!is_covered && (ticket == 0 || is_paused(now) || is_full)) {
    return false;
  }
  // A notice names the use and quota of the logged counter, so that is logged before they change.
  if (!is_covered && before != nullptr &&
      (before->counter.noticed_quota() != next.noticed_quota() ||
       before->counter.epoch != next.epoch) &&
      has_notice(table.head.up_to_date(before->counter), logged)) {
    log_.log_soon(unlogged, take.key, now);
    return false;
  }
  if (is_trial) {
    return true;
  }
  if (logged.is_blank() && before == nullptr) {
    claim_memory(table, take.key, take.text, false);
  }
  UnloggedCounters::Key& known = unlogged.set(take.key, next, logged);
  if (call) {
    unlogged.set(take.key, *call);
  }
  // A counter that is logged as blank loses its text.
  const bool loses_text = table.head.keeps_keys && known.sent.period != 0 && known.sent.is_blank();
  if (known.text.empty() && !take.text.empty() &&
      (loses_text || table.lacks_text(take.key) || renames(table, take))) {
    known.text = take.text.substr(0, bucket::kKeyMax);
  }
  if (is_covered) {
    unlogged.count_use();
    if (ahead > allowance.scaled(1, 2) && ahead > take.cost) {
      log_.log_soon(unlogged, take.key, now);
    }
    return true;
  }
  log_.log_now(unlogged, take.key, ticket, now);
  if (take.cost <= allowance && unlogged.count_wait(now.slow)) {
    log_.open(unlogged, now);
  }
  return true;
}

bool QuotaOwner::confirm(const Ask& ask, Instant now) {
  UnloggedCounters& unlogged = log_.of(ask.table.head.limit);
  if (log_.replies().size() == 0 || unlogged.find(ask.take.key) == nullptr) {
    return true;
  }
  if (ask.ticket != 0 && !ask.take.is_trial()) {
    log_.log_now(unlogged, ask.take.key, ask.ticket, now);
  }
  return ask.ticket != 0;
}

std::optional<Settled> QuotaOwner::settle(const Reservation& open, const SettlementRequest& request,
                                          Instant now) {
  const Table* const counted = store_.counters().counting(open.bucket.limit);
  if (counted == nullptr) {
    return std::nullopt;
  }
  const Table& table = *counted;
  const Reservation made = open;  // NOLINT(performance-unnecessary-copy-initialization): it ends
  const KeyHash& key = made.bucket.key;
  const bucket::LimitSpec& limit = store_.limit(table.head.limit)->spec;
  const bucket::LimitSpec& policy = store_.policy_of(table.head.limit, key, made.key_text)->spec;
  const bucket::Counter before = counter(table, key);
  const Tokens actual = std::max(Tokens{}, request.actual);
  // A renewal that has counted a cost has also ended the record of a waiting call.
  std::optional<WaitedCall> call =
      made.settled || made.counted.period == 0 ? std::nullopt : waited_call(table, key, made.call);
  if (call && call->cost == Tokens{}) {
    call.reset();  // its request did not wait
  } else if (call && (call->number != made.call.number || call->end != CallEnd::By::kLapse)) {
    // Its report or another try has taken the call over.
    Settled told{.excess = Excess::kTaken};
    reservations_.end(made.id, actual, told, request.settler);
    return told;
  }
  bucket::Counter next = before;
  if (request.melted) {
    next.bill_advance(made.counted, made.reserved);
  }
  const bool by_totals = made.call.number != 0 || request.melted || request.settler != 0;
  QuotaKey dated = quota_key(table, policy, key, next);
  dated.wall_ms = request.melted ? 0 : log_.windows().wall_ms(now);
  Settled told = by_totals ? dated.settle(reservations_, made.id, actual, request.settler)
                           : reservations_.settle(made.id, actual, limit, next);
  if (next.group == 0 && next.used > before.used && made.reserved == Tokens{}) {
    next.group = CounterTables::group_of(policy.name);
  }
  if (call) {
    call->end = actual == Tokens{}        ? CallEnd::By::kNode
                : actual == made.reserved ? CallEnd::By::kNobody
                                          : CallEnd::By::kSettlement;
  }
  if (next != before || call) {
    note_settled(table, quota_key(table, policy, key, next), made.key_text, call, now);
  }
  return told;
}

void QuotaOwner::note_settled(const Table& table, const QuotaKey& key, std::string_view text,
                              const std::optional<WaitedCall>& call, Instant now) {
  const bucket::Counter before = counter(table, key.key);
  const bucket::Counter& next = key.counter;
  UnloggedCounters& unlogged = log_.of(table.head.limit);
  if (call) {
    unlogged.set(key.key, *call);
  }
  UnloggedCounters::Key& known = unlogged.set(key.key, next, store_.counter(table, key.key));
  if (known.text.empty() && table.lacks_text(key.key)) {
    known.text = text;
  }
  // Use above the reservation may be of any size, so no allowance covers it.
  if (next.used > before.used || next.previous > before.previous || has_notice(next, before) ||
      next.purse->differs_in_tokens(*before.purse)) {
    log_.log_now(unlogged, key.key, 0, now);
  } else if (!unlogged.may_spend() || next.previous != before.previous) {
    log_.log_soon(unlogged, key.key, now);
  }
}

bool QuotaOwner::is_logged(const Table& table, const KeyHash& key, Instant now) {
  UnloggedCounters& unlogged = unlogged_of(table);
  return window_of(table, table.calendar_of(key), unlogged, now) != nullptr &&
         !awaits_plan(table, key, now) &&
         (unlogged.is_idle() || bug_ == Bug::kStrictBesideCounters);
}

bool QuotaOwner::is_logged(const KeyEngine& found, const KeyHash& key, Instant now) {
  switch (found.engine) {
    case Engine::kStrictCounter:
      return is_logged(*found.table, key, now);
    case Engine::kStrictOldQuota:
      return false;
    case Engine::kStrictBucket:
    case Engine::kOwnedBucket:
    case Engine::kOwnedCounter:
      break;
  }
  return true;
}

base::Duration QuotaOwner::window_left(const LedgerId& key, Instant now) const {
  const Table* const table = store_.counters().counting(key.limit);
  const std::uint16_t id = table != nullptr ? table->calendar_of(key.key) : 0;
  if (id == 0) {
    return base::Duration::zero();
  }
  const LoggedCalendar& calendar = table->head.logged(id);
  const std::int64_t begun = log_.windows().unlogged(table->head, calendar, now);
  return log_.windows().left_of(
      table->head.calendar(calendar).numbered(std::max(begun, calendar.present.number)), now);
}

std::optional<Tokens> QuotaOwner::left(const LedgerId& id, std::string_view text,
                                       Instant now) const {
  const Table* const table = store_.counters().counting(id.limit);
  if (table == nullptr) {
    return std::nullopt;
  }
  const bucket::Counter present = counter(*table, id.key);
  const LoggedCalendar& calendar = table->head.logged(present.calendar);
  const bool has_ended =
      calendar.present.number != 0 && log_.windows().unlogged(table->head, calendar, now) != 0;
  const bucket::CounterAge age = has_ended ? calendar.age.next() : calendar.age;
  return present.at(age).left(store_.policy_of(id.limit, id.key, text)->spec, age);
}

std::optional<bool> QuotaOwner::has_counter(std::string_view limit, const KeyHash& key) const {
  const Table* const table = store_.counters().counting(limit);
  return table != nullptr ? std::optional(!counter(*table, key).is_blank()) : std::nullopt;
}

base::Duration QuotaOwner::wait_for(const Table& table, const bucket::LimitSpec& policy,
                                    const KeyHash& key, Tokens tokens, Instant now) const {
  const bucket::Counter present = counter(table, key);
  const Tokens of_quota = tokens - present.purse->credit - policy.overage;
  if (of_quota > bucket::quota_of(policy) || policy.blocked()) {
    return base::Duration::max();
  }
  const bool fits_next = of_quota <= Tokens{} || present.debt + of_quota <= policy.burst;
  return log_.windows().wait_for(table.head, table.head.logged(present.calendar), fits_next ? 1 : 2,
                                 now);
}

base::Duration QuotaOwner::wait_for_room(const Table& table, const bucket::LimitSpec& policy,
                                         Instant now) const {
  const UnloggedCounters* const unlogged = log_.find(table.head.limit);
  const std::size_t places =
      unlogged != nullptr ? unlogged->places(CounterTables::group_of(policy.name)) : 0;
  const bool is_full = !store_.counters().has_room(table, {.policy = policy, .unlogged = places});
  return is_full || memory_->is_held_by_quotas()
             ? log_.windows().wait_for(table.head, table.head.own, 1, now)
             : base::Duration::zero();
}

}  // namespace brigade::node
