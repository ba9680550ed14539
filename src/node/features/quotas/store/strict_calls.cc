#include "node/features/quotas/store/strict_calls.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/coverage.h"
#include "node/features/quotas/store/counter_conversion.h"

namespace brigade::node {
namespace {

using By = CallEnd::By;

// A report may have been under way for so long, which its age leaves out.
constexpr base::Duration kReportMargin = base::seconds(5);
// Among the requests that were told, it stands for one that was served. Their own numbers are odd.
constexpr std::uint64_t kServed = UINT64_MAX - 1;

}  // namespace

template <class Change>
void StrictCalls::change_counter(const LedgerId& id, std::string_view text, const Change& change) {
  const CounterTables::Table* const table = shard_.counters.counting(id.limit);
  if (table == nullptr) {
    return;
  }
  bucket::Counter counter = CounterConversion(strict_, shard_).counter_to_change(*table, id.key);
  const Tokens used = counter.used;
  const bool was_blank = counter.is_blank();
  const CounterTables::Entry* const stored =
      text.empty() && table->head.keeps_keys ? table->keys.find(id.key) : nullptr;
  const bucket::LimitSpec& policy =
      shard_.catalog.policy_of(id.limit, id.key, stored != nullptr ? stored->text.view() : text)
          ->spec;
  const ClusterVersion version = std::max(kCallsVersion, shard_.buckets.version());
  change(QuotaKey{table->head, policy, id.key, counter, version, strict_.bug(), shard_.wall_ms});
  if (counter.group == 0 && (counter.used > used || (was_blank && !counter.is_blank()))) {
    counter.group = CounterTables::group_of(policy.name);
  }
  shard_.counters.count(id.limit, id.key, counter, text, shard_.wall_ms);
}

// ---- acquires ----

std::optional<StrictIdRecord> StrictCalls::find(const KeyHash& id) const {
  const Reservation* const open = strict_.reservations().find(id);
  if (open == nullptr) {
    return strict_.ids().find(id);
  }
  return StrictIdRecord{.id = id,
                        .remaining = open->remaining,
                        .call = open->call.number,
                        .cost = open->held(),
                        .told = open->told};
}

void StrictCalls::note_told(const StrictIdRecord& call) {
  if (strict_.reservations().find(call.id) != nullptr) {
    strict_.reservations().set_told(call.id, call.told);
  } else if (call.end.by == By::kNobody) {
    strict_.put(call);
  }
}

bool StrictCalls::is_of_other_try(const StrictIdRecord& call, std::uint64_t number) const {
  return is_other_try(call.call, number) && call.call != 0 && number != 0 && !is_clients(call.id) &&
         shard_.buckets.version() >= kQueuesVersion;
}

bool StrictCalls::follow_tries(const KeyHash& id, std::uint64_t number, const LedgerId& ledger,
                               std::string_view text) {
  const std::optional<StrictIdRecord> call = find(id);
  if (!call || !is_of_other_try(*call, number)) {
    return true;
  }
  if (call->end.is_reported() || !is_later_try(number, call->call)) {
    return false;
  }
  if (call->end.by == By::kNobody) {
    withdraw(*call, call->call, ledger, text, By::kNode);
  }
  return true;
}

std::optional<StrictAnswer> StrictCalls::repeat(const StrictTake& take) {
  if (!follow_tries(take.id, take.call.number, take.ledger, take.key_text)) {
    return StrictAnswer{.applied = Applied::kDone, .is_late = true};
  }
  std::optional<StrictIdRecord> call = find(take.id);
  if (!call || call->call == 0) {
    return std::nullopt;
  }
  const bool own = call->call == take.call.number;
  const bool is_void = call->end.is_void() && strict_.bug() != Bug::kRefundedIdFree;
  if (own && (is_void || call->end.is_reported())) {
    COVERED("a request comes after its call has ended, and takes nothing");
    return StrictAnswer{.applied = Applied::kDone, .is_late = true};
  }
  if (is_void) {
    COVERED("an id counts anew after a full refund");
    return std::nullopt;
  }
  if (take.cost > call->cost) {
    return StrictAnswer{.applied = Applied::kDuplicate, .costlier = true};
  }
  if (!own) {
    call->told.add(call->call, take.call.number);
    note_told(*call);
  }
  return StrictAnswer{.applied = own ? Applied::kDone : Applied::kDuplicate,
                      .admitted = call->remaining >= Tokens{} && !call->refused,
                      .remaining = call->remaining,
                      .overdraft = call->overdraft,
                      .call = call->call};
}

void StrictCalls::make_room() {
  while (const Reservation* const one = strict_.reservations().surplus()) {
    COVERED("a reservation makes room, and keeps its id");
    const KeyHash id = one->id;
    StrictIdRecord call{.id = id, .applied = shard_.now, .remaining = one->remaining};
    if (one->call.number != 0) {
      call.call = one->call.number;
      call.cost = one->held();
      call.end = {.by = By::kLapse, .used = one->held()};
    } else if (shard_.buckets.version() >= kRealCostVersion) {
      call.cost = one->held();
      const CallEnd ended{.by = By::kSettlement, .used = one->actual, .settler = one->settler};
      call.end = one->settled ? ended : CallEnd();
    }
    if (one->held() > Tokens{} || one->settler != 0) {
      strict_.put(call);
    }
    strict_.reservations().forget(id);
  }
}

// ---- ends ----

Settled StrictCalls::finish(const KeyHash& id, CallEnd end) {
  const Reservation open = *strict_.reservations().find(id);
  Settled told;
  change_counter(open.bucket, open.key_text, [&](const QuotaKey& key) {
    told = key.settle(strict_.reservations(), id, end.used, end.settler);
  });
  strict_.reservations().forget(id);
  StrictIdRecord call{.id = id,
                      .applied = shard_.now,
                      .remaining = open.remaining,
                      .overdraft = told.overdraft,
                      .call = open.call.number,
                      .cost = open.held(),
                      .end = end};
  call.end.refunded = told.refunded;
  if (end.by == By::kNobody) {  // a report may yet correct it
    call.drawn = open.counted.drawn;
    call.end = {.only_use = open.counted.only_use, .age = shard_.now - open.since};
    call.told = open.told;
  }
  strict_.put(call);
  return told;
}

// Ends a call that has no reservation. Returns the refund.
Tokens StrictCalls::correct(StrictIdRecord call, const LedgerId& ledger, std::string_view text,
                            CallEnd end) {
  change_counter(ledger, text, [&](const QuotaKey& key) {
    bucket::Bill bill = key.bill(strict_.reservations());
    if (auto made = mark_at(key.table, key.counter, call.applied - call.end.age)) {
      made->only_use = call.end.only_use;
      made->drawn = call.drawn;
      end.refunded = bill.settle(*made, call.cost, end.used).refunded;
    } else if (call.cost != end.used) {
      bill.add_error(std::max(call.cost, end.used), false);
      bill.add_error(std::max(call.cost, end.used), true);
    }
  });
  call.drawn = {};
  call.told = {};
  call.end = end;
  strict_.put(call);
  return end.refunded;
}

Settled StrictCalls::withdraw(StrictIdRecord call, std::uint64_t number, const LedgerId& ledger,
                              std::string_view text, By by) {
  if (!call.told.withdraw(call.call, number)) {
    COVERED("others were told that this id is admitted: it stays charged");
    note_told(call);
    return {};
  }
  return strict_.reservations().find(call.id) != nullptr
             ? finish(call.id, {.by = by})
             : Settled{.refunded = correct(call, ledger, text, {.by = by})};
}

Settled QuotaLog::settled_before(const StrictIdRecord& call, const CallName& name, Tokens actual,
                                 std::uint64_t settler) {
  // The first request and a repeat may each settle their reservation, with one cost.
  const auto is_of_repeat = [](std::uint64_t number) { return number % 2 != 0; };
  const bool agrees = call.end.by == By::kSettlement &&
                      is_of_repeat(call.end.settler) != is_of_repeat(settler) &&
                      call.end.used == actual;
  if ((call.call != name.number && call.call != 0) || (call.end.settler != settler && !agrees)) {
    return {.conflict = true};
  }
  COVERED("a settlement is repeated");
  return {.refunded = call.end.refunded, .excess = Excess::kTaken, .overdraft = call.overdraft};
}

std::optional<Settled> StrictCalls::settle(const StrictSettle& settle) {
  if (settle.call.number == 0 && strict_.call_of(settle.id) == 0) {
    return std::nullopt;
  }
  if (settle.settler == 0 && is_every_try(settle.call.number) &&
      shard_.buckets.version() >= kQueuesVersion) {
    std::optional<StrictIdRecord> billed = find(settle.id);
    if (!billed || billed->call == 0 || billed->end.by != By::kNobody) {
      return Settled();
    }
    billed->told = {};
    return withdraw(*billed, billed->call, settle.ledger, {}, By::kNode);
  }
  if (settle.settler == 0 && !follow_tries(settle.id, settle.call.number, settle.ledger, {})) {
    return Settled();
  }
  const Reservation* const open = strict_.reservations().find(settle.id);
  const std::optional<StrictIdRecord> call = find(settle.id);
  if (settle.settler != 0) {
    if (open != nullptr && open->call == settle.call) {
      return finish(settle.id,
                    {.by = By::kSettlement, .used = settle.actual, .settler = settle.settler});
    }
    return call ? QuotaLog::settled_before(*call, settle.call, settle.actual, settle.settler)
                : Settled{.unknown = true};
  }
  const bool is_quota = shard_.counters.counting(settle.ledger.limit) != nullptr;
  if (call ? call->call == 0 : !is_quota) {
    return std::nullopt;
  }
  const bool own = call && call->call == settle.call.number;
  if (settle.call.number == 0 || !is_quota || settle.actual > Tokens{}) {  // its node closes it
    return own && open != nullptr ? finish(settle.id, {.used = open->reserved}) : Settled();
  }
  if (!call || (!own && call->end.is_void())) {
    strict_.put(
        {.id = settle.id, .applied = shard_.now, .call = settle.call.number, .end = {By::kNode}});
    return Settled();
  }
  const bool may_refund = call->end.by == By::kNobody ||
                          (call->end.by == By::kReport && strict_.bug() == Bug::kReportCalledOff);
  return may_refund ? withdraw(*call, settle.call.number, settle.ledger, {}, By::kNode) : Settled();
}

// ---- reports ----

// Returns false unless the report is about a call that is billed, or was reported before.
bool StrictCalls::report_known(const StrictTake& take, StrictAnswer& answer) {
  const CallEnd end{.by = By::kReport, .used = take.report.value_or(UseReport()).used};
  std::optional<StrictIdRecord> call = find(take.id);
  const bool is_open = strict_.reservations().find(take.id) != nullptr;
  const bool own =
      call && (call->call == take.call.number || is_of_other_try(*call, take.call.number));
  if (!call || call->call == 0 || (call->end.is_void() && !(own && call->end.is_reported())) ||
      (strict_.bug() == Bug::kReportRepeated && !is_open)) {
    return false;
  }
  answer.admitted = call->end.by != By::kDoubt;
  if (call->end.by != By::kNobody) {
    return true;
  }
  COVERED("a report corrects the cost of its call");
  if (end.used == Tokens{}) {
    withdraw(*call, own ? call->call : take.call.number, take.ledger, take.key_text, By::kReport);
  } else if (is_open) {
    finish(take.id, end);
  } else if (own) {
    correct(*call, take.ledger, take.key_text, end);
  } else {
    call->told.add(call->call, kServed);
    note_told(*call);
  }
  return true;
}

void StrictCalls::report(const StrictTake& take, const bucket::LimitSpec& policy,
                         StrictAnswer& answer) {
  const UseReport report = take.report.value_or(UseReport());
  if (report_known(take, answer)) {
    return;
  }
  const std::optional<StrictIdRecord> before = find(take.id);
  const bool is_older = before && before->call == 0;
  const bool was_refunded = before && before->cost > Tokens{};  // and not called off unseen
  const ShardTime forgotten = std::max(shard_.calls_forgotten, strict_.forgotten());
  const base::Duration age = report.age + kReportMargin;
  const bool may_be_forgotten =
      age > RequestIds::kWindow || (forgotten > ShardTime{0} && shard_.now - age <= forgotten);
  const bool is_doubtful = is_older || (!was_refunded && may_be_forgotten && !report.uncharged);
  if (is_doubtful || report.used > Tokens{}) {
    const CounterTables::Table& table = *shard_.counters.counting(take.ledger.limit);
    if (!has_place(take, policy,
                   CounterConversion(strict_, shard_).counter_to_change(table, take.ledger.key),
                   shard_.view())) {
      answer.applied = Applied::kNoRoom;
      return;
    }
    change_counter(take.ledger, take.key_text, [&](const QuotaKey& key) {
      if (is_doubtful) {
        COVERED("a report may be about a forgotten call, and adds to the error");
        key.doubt_reported(strict_.reservations(), take.cost, report);
      } else {
        key.count_reported(strict_.reservations(), take.cost, report, take.only_counts);
      }
    });
  }
  answer.admitted = !is_doubtful;
  if (!is_older) {
    strict_.put({.id = take.id,
                 .applied = shard_.now,
                 .call = take.call.number,
                 .cost = take.cost,
                 .end = {.by = is_doubtful ? By::kDoubt : By::kReport, .used = report.used}});
  }
}

}  // namespace brigade::node
