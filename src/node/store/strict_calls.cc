#include "node/store/strict_calls.h"

#include <algorithm>
#include <string>
#include <utility>

#include "base/coverage.h"

namespace brigade::node {
namespace {

using By = CallEnd::By;

// A report must come so long before its call's record would be too old.
constexpr base::Duration kReportMargin = base::seconds(5);

}  // namespace

template <class Change>
void StrictCalls::change_counter(const LedgerId& id, std::string_view text, const Change& change) {
  const CounterTables::Table* const table = shard_.counters.counting(id.limit);
  if (table == nullptr) {
    return;
  }
  bucket::Counter counter = strict_.counter_to_change(*table, id.key, shard_);
  const Tokens used = counter.used;
  const bool was_blank = counter.is_blank();
  const bucket::LimitSpec& policy = shard_.catalog.policy_of(id.limit, id.key, text)->spec;
  change(QuotaKey{table->head, policy, id.key, counter, kCallsVersion, strict_.bug()});
  if (counter.group == 0 && (counter.used > used || (was_blank && !counter.is_blank()))) {
    counter.group = CounterTables::group_of(policy.name);
  }
  shard_.counters.count(id.limit, id.key, counter, text, shard_.wall_ms);
}

// ---- acquires ----

std::optional<StrictAnswer> StrictCalls::repeat(const StrictTake& take) {
  const Reservation* const open = strict_.reservations().find(take.id);
  std::optional<StrictIdRecord> call = strict_.ids().find(take.id);
  if (open != nullptr) {
    call = {.remaining = open->remaining, .call = open->call.number, .cost = open->reserved};
  }
  if (!call || call->call == 0) {
    return std::nullopt;
  }
  const bool own = call->call == take.call.number;
  const bool is_void = call->end.is_void() && strict_.bug() != Bug::kRefundedIdFree;
  if (own && (is_void || call->end.by == By::kReport)) {
    COVERED("a request comes after its call has ended, and takes nothing");
    return StrictAnswer{.applied = Applied::kDone};
  }
  if (is_void) {
    COVERED("an id counts anew after a full refund");
    return std::nullopt;
  }
  if (take.cost > call->cost) {
    return StrictAnswer{.applied = Applied::kDuplicate, .costlier = true};
  }
  if (!own && open != nullptr) {
    strict_.reservations().repeat(take.id, take.holder);
  } else if (!own && call->end.by == By::kNobody && !std::exchange(call->end.repeated, true)) {
    strict_.put(*call);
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
      call.cost = one->reserved;
      call.end = {.by = By::kLapse, .used = one->reserved};
    }
    if (one->reserved > Tokens{}) {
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
                      .cost = open.reserved,
                      .end = end};
  call.end.refunded = told.refunded;
  if (end.by == By::kNobody) {  // a report may yet correct it
    call.drawn = open.counted.drawn;
    call.end = {.repeated = open.repeated,
                .only_use = open.counted.only_use,
                .age = shard_.now - open.since};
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
      bill.doubt(std::max(call.cost, end.used), false);
      bill.doubt(std::max(call.cost, end.used), true);
    }
  });
  call.drawn = {};
  call.end = end;
  strict_.put(call);
  return end.refunded;
}

Settled StrictCalls::settled_before(const StrictIdRecord& call, const CallName& name,
                                    std::uint64_t settler) {
  if (call.call != name.number || call.end.settler != settler) {
    return {.conflict = true};
  }
  COVERED("a settlement is repeated");
  return {.refunded = call.end.refunded, .excess = Excess::kTaken, .overdraft = call.overdraft};
}

std::optional<Settled> StrictCalls::settle(const StrictSettle& settle) {
  const Reservation* const open = strict_.reservations().find(settle.id);
  const auto call = open == nullptr ? strict_.ids().find(settle.id) : std::nullopt;
  if (settle.settler != 0) {
    if (open != nullptr && open->call == settle.call) {
      return finish(settle.id,
                    {.by = By::kSettlement, .used = settle.actual, .settler = settle.settler});
    }
    return call ? settled_before(*call, settle.call, settle.settler)
                : Settled{.conflict = open != nullptr, .unknown = open == nullptr};
  }
  const std::uint64_t number = open != nullptr ? open->call.number : call ? call->call : 0;
  const bool is_known = open != nullptr || call;
  if (settle.call.number == 0 || (is_known && number == 0) ||
      shard_.counters.counting(settle.ledger.limit) == nullptr) {
    return number == 0 ? std::nullopt : std::optional(Settled());
  }
  const bool own = number == settle.call.number;
  if (settle.actual > Tokens{}) {  // its node closes it
    return own && open != nullptr ? finish(settle.id, {.used = open->reserved}) : Settled();
  }
  if (!is_known || (!own && call && call->end.is_void())) {
    strict_.put(
        {.id = settle.id, .applied = shard_.now, .call = settle.call.number, .end = {By::kNode}});
    return Settled();
  }
  const bool may_refund = open != nullptr ? !open->repeated
                          : call->end.by == By::kReport
                              ? strict_.bug() == Bug::kReportCalledOff
                              : call->end.by == By::kNobody && !call->end.repeated;
  if (!own || !may_refund) {
    COVERED("others were told that this id is admitted: it stays charged");
    return Settled();
  }
  return open != nullptr
             ? finish(settle.id, {.by = By::kNode})
             : Settled{.refunded = correct(*call, settle.ledger, {}, {.by = By::kNode})};
}

// ---- reports ----

// Returns false unless the report is about a call that is billed, or has ended for good.
bool StrictCalls::report_known(const StrictTake& take, StrictAnswer& answer) {
  const CallEnd end{.by = By::kReport, .used = take.report->used};
  const bool was_served = end.used > Tokens{};
  if (const Reservation* const open = strict_.reservations().find(take.id)) {
    const bool own = open->call.number == take.call.number;
    answer.admitted = open->call.number != 0;
    if (answer.admitted && (was_served || (own && !open->repeated))) {
      COVERED("a report settles the reservation of its call");
      finish(take.id, end);
    }
    return answer.admitted;
  }
  auto call = strict_.ids().find(take.id);
  const bool own = call && call->call == take.call.number;
  if (!call || call->call == 0 || (call->end.is_void() && (!own || call->end.by == By::kNode)) ||
      strict_.bug() == Bug::kReportRepeated) {
    return false;
  }
  answer.admitted = !call->refused;
  if (call->end.by != By::kNobody) {
    return true;
  }
  if (own && (was_served || !call->end.repeated)) {
    COVERED("a report corrects the cost of its call");
    correct(*call, take.ledger, take.key_text, end);
  } else if (was_served && !std::exchange(call->end.repeated, true)) {
    strict_.put(*call);
  }
  return true;
}

void StrictCalls::report(const StrictTake& take, const bucket::LimitSpec& policy,
                         StrictAnswer& answer) {
  const UseReport& report = *take.report;
  if (report_known(take, answer)) {
    return;
  }
  const auto before = strict_.ids().find(take.id);
  const bool is_older =
      strict_.reservations().find(take.id) != nullptr || (before && before->call == 0);
  const ShardTime forgotten = std::max(shard_.calls_forgotten, strict_.forgotten());
  const bool may_be_forgotten = report.age + kReportMargin > RequestIds::kWindow ||
                                (forgotten > ShardTime{0} && shard_.now - report.age <= forgotten);
  const bool is_doubtful = is_older || (!before && may_be_forgotten && !report.uncharged);
  if (is_doubtful || report.used > Tokens{}) {
    const CounterTables::Table& table = *shard_.counters.counting(take.ledger.limit);
    if (!has_place(take, policy, strict_.counter_to_change(table, take.ledger.key, shard_),
                   shard_)) {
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
                 .refused = is_doubtful && report.used > Tokens{},
                 .call = take.call.number,
                 .cost = take.cost,
                 .end = {.by = By::kReport, .used = report.used}});
  }
}

}  // namespace brigade::node
