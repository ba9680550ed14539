#include "node/owner/counters/quota_owner.h"

#include <algorithm>
#include <map>
#include <set>

#include "base/coverage.h"
#include "bucket/limit_kind.h"
#include "node/owner/counters/counter_reader.h"
#include "node/owner/counters/waited_calls.h"
#include "node/store/counters/key_calendars.h"
#include "node/store/counters/top_ups.h"
#include "node/types/key_space.h"

namespace brigade::node {
namespace {

// Longer than the pause between two calls of wind_down().
constexpr base::Duration kCountersPauseFor = base::milliseconds(100);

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

// Whether the call's own try, a later one or its report came first. A proxy's tries have no order.
bool comes_late(const KeyRequest& take, const WaitedCall& call) {
  return take.repeatable ? take.call.number == call.number
                         : CallEnd{.by = call.end}.is_reported() ||
                               !is_later_try(take.call.number, call.number);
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

bool QuotaOwner::decide(const Ask& ask, Instant now, DecisionReply& reply,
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
  if (logged.calendar != 0) {
    reply.window_left = log_.windows().left_of(*window, now);
  }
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
  if (looks) {
    made = next.mark_since(*next.purse, counting_of(take));
    if (doubts && !count(ask, logged, next, now)) {
      return false;
    }
  } else {
    reply.overdraft = admit(take, key, call, made);
    if (!count(ask, logged, next, now, call)) {
      return false;
    }
    reply.remaining = policy.blocked() ? Tokens{} : next.left(policy, age);
  }
  if (fits) {
    reply.remaining = std::max(Tokens{}, reply.remaining);  // credit has hidden a debt
    reply.verdict = Verdict::kAdmitted;
  } else if (policy.blocked()) {
    reply.retry_after = base::Duration::zero();  // tells its node that the charge is counted
  } else {
    reply.retry_after = wait_for(table, policy, take.key, policy.needed({}) + floor, now);
  }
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
    reply.retry_after = base::Duration::zero();  // a node that still waits makes another try
    return true;
  }
  COVERED("a waiting call that a lost leader has counted is not counted again");
  made = *mark;
  reply.verdict = Verdict::kAdmitted;
  reply.remaining = std::max(Tokens{}, key.counter.left(ask.policy, key.table.age_of(key.counter)));
  return confirm(ask, now);
}

// An open call passes to this try, since the node of the other may yet call that one off.
bool QuotaOwner::repeat_check(const Ask& ask, WaitedCall call, const QuotaKey& key, Instant now,
                              DecisionReply& reply, bucket::CounterMark& made) {
  COVERED("a proxy repeats a check that is billed");
  const std::optional<bucket::CounterMark> mark = mark_of(call, key);
  reply.verdict = Verdict::kAdmitted;
  reply.remaining = std::max(Tokens{}, key.counter.left(ask.policy, key.table.age_of(key.counter)));
  reply.again = !ask.take.reserve || !mark || !mark->open;
  if (reply.again) {
    return true;
  }
  made = *mark;
  call.number = ask.take.call.number;
  return count(ask, store_.counter(ask.table, key.key), key.counter, now, call);
}

bool QuotaOwner::has_billed(const DecisionRequest& request) const {
  const Table* const table =
      request.repeatable ? store_.counters().counting(request.ledger.limit) : nullptr;
  const auto call =
      table != nullptr ? waited_call(*table, request.ledger.key, request.call) : std::nullopt;
  return call && is_billed(*call) && call->number != request.call.number;
}

void QuotaOwner::withdraw(const SettlementRequest& request, Instant now) {
  const auto& [limit, id] = request.ledger;
  const Table* const table = store_.counters().counting(limit);
  auto call = table != nullptr ? waited_call(*table, id, request.call) : std::nullopt;
  if (!call) {
    return;
  }
  bucket::Counter next = counter(*table, id);
  const QuotaKey key =
      quota_key(*table, store_.policy_of(limit, id, request.key_text)->spec, id, next);
  if (correct(*call, key, reservations_, {}, CallEnd::By::kNode)) {
    note_settled(*table, key, request.key_text, call, now);
  }
}

std::optional<Reservation> QuotaOwner::lost_reservation(const Table& table,
                                                        const SettlementRequest& request) const {
  const KeyHash& key = request.ledger.key;
  const std::optional<WaitedCall> call = waited_call(table, key, request.call);
  bucket::Counter present = counter(table, key);
  const auto made =
      call && call->number == request.call.number
          ? mark_of(*call, quota_key(table, store_.limit(table.head.limit)->spec, key, present))
          : std::nullopt;
  if (!made || !made->open) {
    return std::nullopt;
  }
  return Reservation{.id = request.id,
                     .bucket = request.ledger,
                     .reserved = call->cost,
                     .refundable = call->cost,
                     .counted = *made,
                     .call = request.call,
                     .key_text = request.key_text};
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
  bill.doubt(present, false);
  bill.doubt(previous, true);
  return true;
}

// Only a waiting call's record tells whether a call was counted. Unless that or its client does, it
// adds to the error.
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
  using By = CallEnd::By;
  std::optional<WaitedCall> call = waited_call(table, take.key, take.call);
  const bool is_unserved = dated.used == Tokens{};
  if (call && (call->end == By::kReport || (call->end == By::kNode && is_unserved) ||
               correct(*call, key, reservations_, dated.used, By::kReport))) {
    COVERED("a report corrects a waiting call");
    call->end = By::kReport;
    reply.call = take.call.number;
  } else if (dated.uncharged) {
    key.count_reported(reservations_, take.cost, dated, take.only_counts);
  } else if (!call || call->end != By::kDoubt) {
    key.doubt_reported(reservations_, take.cost, dated);
    if (!call && is_unserved && store_.meta().version >= kQueuesVersion) {
      // A try that is still on its way must take nothing.
      call = {.id = waited_id(take.key, take.call),
              .number = take.call.number,
              .end = By::kDoubt,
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
         (!counter.is_blank() || claim_memory(table, take.key, take.text, true));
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
                       Instant now, const std::optional<WaitedCall>& call) {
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
  if (!is_covered && (ticket == 0 || is_paused(now) || log_.replies().size() >= kWaitingMax)) {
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
  if (logged.is_blank() && before == nullptr) {
    claim_memory(table, take.key, take.text, false);
  }
  UnloggedCounters::Key& known = unlogged.set(take.key, next, logged);
  if (call) {
    unlogged.set(take.key, *call);
  }
  // A counter that is logged as blank loses its text.
  const bool loses_text = table.head.keeps_keys && known.sent.period != 0 && known.sent.is_blank();
  if (known.text.empty() && !take.text.empty() && (loses_text || table.lacks_text(take.key))) {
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
  if (ask.ticket != 0) {
    log_.log_now(unlogged, ask.take.key, ask.ticket, now);
  }
  return ask.ticket != 0;
}

Settled QuotaOwner::settle(const Table& table, const SettlementRequest& request, Instant now) {
  const Reservation made = *reservations_.find(request.id);
  const KeyHash& key = made.bucket.key;
  const bucket::LimitSpec& limit = store_.limit(table.head.limit)->spec;
  const bucket::LimitSpec& policy = store_.policy_of(table.head.limit, key, made.key_text)->spec;
  const bucket::Counter before = counter(table, key);
  const Tokens actual = std::max(Tokens{}, request.actual);
  std::optional<WaitedCall> call = made.settled ? std::nullopt : waited_call(table, key, made.call);
  if (call && call->cost == Tokens{}) {
    call.reset();  // its request did not wait
  } else if (call && (call->number != made.call.number || call->end != CallEnd::By::kLapse)) {
    const Settled told{.excess =
                           Excess::kTaken};  // its report or a later try has corrected the bill
    reservations_.end(made.id, actual, told, request.settler);
    return told;
  }
  bucket::Counter next = before;
  if (request.melted) {
    next.bill_advance(made.counted, made.reserved);
  }
  const bool by_totals =
      made.call.number != 0 || (request.melted && store_.meta().version >= kCallsVersion);
  const Settled told = by_totals ? quota_key(table, policy, key, next)
                                       .settle(reservations_, made.id, actual, request.settler)
                                 : reservations_.settle(made.id, actual, limit, next);
  if (request.melted && !by_totals) {
    next.notice_use(limit);
  }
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
  // The bill of an excess is bounded by no allowance.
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

Tokens QuotaOwner::left(const Table& table, const bucket::LimitSpec& policy, const KeyHash& key,
                        Instant now) const {
  const bucket::Counter present = counter(table, key);
  const LoggedCalendar& calendar = table.head.logged(present.calendar);
  const bool has_ended =
      calendar.present.number != 0 && log_.windows().unlogged(table.head, calendar, now) != 0;
  const bucket::CounterAge age = has_ended ? calendar.age.next() : calendar.age;
  return present.at(age).left(policy, age);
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

// ---- listings and backups ----

void QuotaOwner::list(const Table& table, const UsageRequest& request, std::size_t room,
                      UsageReply& reply) const {
  const CounterReader reader(store_, *this, table, bug_ != Bug::kUseFromLog);
  reply.present = table.head.own.present;
  reply.previous = table.head.own.previous;
  reply.lost = table.head.own.age.lost;
  if (!table.head.per_key) {
    if (store_.is_home(request.limit)) {
      reply.rows.push_back(
          reader.row_of(reader.key_of(LoggedBuckets::whole_of(request.limit).key)));
    }
    return;
  }
  std::vector<KeyCounter> keys;
  const auto next = reader.read(request.from, room, keys);
  reply.more = next.has_value();
  reply.next = next.value_or(KeyHash{});
  for (KeyCounter& key : keys) {
    const bucket::Counter& counter = key.counter;
    if (counter.used >= request.at_least &&
        (counter.used + counter.previous > Tokens{} || counter.purse) &&
        !KeySpace::is_whole(key.key)) {
      reply.rows.push_back(reader.row_of(std::move(key)));
    }
  }
}

std::optional<KeyHash> QuotaOwner::save(const Table& table, const KeyHash& from, std::size_t& room,
                                        std::vector<KeyCounter>& keys) const {
  return CounterReader(store_, *this, table, bug_ != Bug::kBackupFromLog).read(from, room, keys);
}

// ---- changes and handovers ----

bool QuotaOwner::lacks_counters(const bucket::LimitSpec& spec) const {
  // What a limit that was spread has spent is known only when its shares are back.
  return spec.has_windows() && store_.meta().version >= kCountersVersion &&
         store_.counters().counting(spec.name) == nullptr &&
         store_.ledger({.limit = spec.name, .key = {}}) == nullptr;
}

bool QuotaOwner::awaits_window(const Configure& change, Instant now) {
  const auto awaits = [&](const std::string& limit) {
    const Table* const table = store_.counters().find(limit);
    return table != nullptr && log_.windows().awaits_any(*table, now);
  };
  return !store_.meta().restore.unfinished() &&
         (std::ranges::any_of(limits_of(change), awaits) ||
          (change.top_up && awaits(change.top_up->key.limit)));
}

void QuotaOwner::begin_change(Configure& change, Instant now) {
  const bool has_time = store_.meta().version >= kCountersVersion && bug_ != Bug::kChangeTimeLost;
  change.wall_ms = has_time ? log_.windows().wall_ms(now) : 0;
  for (const KeyChange& one : change.keys) {
    if (one.act == KeyChange::Act::kForget && log_.find(one.id.limit) != nullptr) {
      if (UnloggedCounters::Key* const known = log_.of(one.id.limit).find(one.id.key)) {
        known->text.clear();
      }
    }
  }
  const auto add = [&](const bucket::LimitSpec& spec) {
    if (lacks_counters(spec)) {
      change.counted.push_back(spec.name);
    }
  };
  for (const std::string& limit : std::exchange(change.counted, {})) {
    if (const ConfigRecord* const config = store_.limit(limit);
        config != nullptr && !change.restore) {
      add(config->spec);
    }
  }
  // A restore loads buckets as they were saved, and converts them at its end.
  if (!change.restore) {
    std::ranges::for_each(change.limits, add);
  } else if (change.restore->step == Restore::Step::kFinish) {
    for (const auto& [name, config] : store_.limits()) {
      add(config.spec);
    }
  }
}

void QuotaOwner::follow_calendar(const Table& table, const KeyHash& key) {
  const std::uint16_t id = table.calendar_of(key);
  reservations_.follow_calendar(table.head, key, id);
  UnloggedCounters::Key* const known = log_.of(table.head.limit).find(key);
  if (known != nullptr && known->counter.calendar != id && bug_ != Bug::kCalendarChangeLost) {
    COVERED("a key changes its calendar while its counter is not logged");
    const LoggedCalendar& from = table.head.logged(known->counter.calendar);
    known->counter = moved(known->counter, from, table.head.logged(id), id);
  }
}

void QuotaOwner::follow_calendars(const Configure& change) {
  std::map<std::string, std::vector<KeyHash>> changed;
  for (const KeyChange& one : change.keys) {
    changed[one.id.limit].push_back(one.id.key);
  }
  const std::set<std::string> whole = whole_limits_of(change);
  for (const std::string& limit : limits_of(change)) {
    std::vector<KeyHash>& keys = changed[limit];
    const Table* const table = store_.counters().counting(limit);
    if (table == nullptr || table->head.of_keys.empty()) {
      continue;
    }
    if (whole.contains(limit)) {
      keys = reservations_.keys_of(limit);
      log_.of(limit).keys().for_each(
          [&all = keys](const KeyHash& key, const auto&) { all.push_back(key); });
    }
    for (const KeyHash& key : keys) {
      follow_calendar(*table, key);
    }
    log_.windows().look_at(limit);
  }
}

// A change may have cancelled a converted debt in the log (CounterConversion::cancel_debt).
void QuotaOwner::follow_old_debts(const std::string& limit) {
  const Table* const table = store_.counters().counting(limit);
  if (table == nullptr || !table->head.was_converted_in_window() || log_.find(limit) == nullptr) {
    return;
  }
  UnloggedCounters& unlogged = log_.of(limit);
  unlogged.keys().for_each([&](const KeyHash& key, const UnloggedCounters::Key& known) {
    if (known.counter.debt == Tokens{}) {
      return;
    }
    const bucket::Counter logged = store_.counter(*table, key);
    bucket::Counter& counter = unlogged.find(key)->counter;
    if (counter.period == logged.period) {
      counter.debt =
          std::min(counter.debt, logged.debt + std::max(Tokens{}, counter.spent - logged.spent));
    }
  });
}

void QuotaOwner::follow(const Configure& change) {
  ++changes_;
  log_.windows().changed();
  if (store_.meta().restore.unfinished()) {
    return log_.clear();
  }
  follow_calendars(change);
  for (const KeyChange& one : change.keys) {
    const Table* const table =
        one.act == KeyChange::Act::kReset ? store_.counters().find(one.id.limit) : nullptr;
    UnloggedCounters::Key* const known =
        table != nullptr ? log_.of(one.id.limit).find(one.id.key) : nullptr;
    if (known != nullptr && bug_ != Bug::kCounterResetLost &&
        table->head.up_to_date(known->counter).resets != table->stored(one.id.key).resets) {
      COVERED("a key is reset while its counter is not logged");
      known->counter = table->head.up_to_date(known->counter);
      known->counter.reset(table->head.age_of(known->counter));
    }
  }
  for (const std::string& limit : limits_of(change)) {
    follow_old_debts(limit);
  }
  for (const bucket::LimitSpec& spec : change.limits) {
    log_.windows().look_at(spec.name);
  }
  for (const std::string& limit : change.counted) {
    log_.windows().look_at(limit);
  }
  log_.close_where([&](const std::string& limit) {
    const ConfigRecord* const config = store_.limit(limit);
    return store_.counters().counting(limit) == nullptr ||
           bucket::kind_of(config->spec) == bucket::LimitKind::kStrict;
  });
  if (!change.counted.empty()) {
    reservations_.adopt([&](const LedgerId& id) -> std::optional<bucket::Counter> {
      const Table* const table = store_.counters().counting(id.limit);
      return table != nullptr ? std::optional(counter(*table, id.key)) : std::nullopt;
    });
  }
}

void QuotaOwner::follow(const TopUp& top_up, Outcome& outcome) {
  const auto& [limit, key] = top_up.key;
  UnloggedCounters::Key* const known = log_.of(limit).find(key);
  if (known != nullptr && bug_ != Bug::kTopUpOverwritten) {
    known->counter = store_.counters().find(limit)->head.up_to_date(known->counter);
    outcome.topped_up = top_up_counter(known->counter, top_up.order);
  }
}

bool QuotaOwner::wind_down(bool last, Instant now) {
  if (log_.close_all(now) && last) {
    paused_until_ = now.slow + kCountersPauseFor;
  }
  return log_.is_idle();
}

}  // namespace brigade::node
