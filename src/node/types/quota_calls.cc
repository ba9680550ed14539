#include "node/types/quota_calls.h"

#include <algorithm>
#include <string>

#include "base/coverage.h"
#include "node/types/injected_bugs.h"

namespace brigade::node {
namespace {

bucket::Bill::Unsettled unsettled_of(const QuotaKey& key, const Reservations& reservations) {
  const bucket::OpenUse& calls = key.counter.purse->calls;
  if (calls.open + calls.previous_open == Tokens{} || key.bug == Bug::kOpenUseNoticed) {
    return {};
  }
  const Tokens all = reservations.refundable(key.table.limit, key.key);
  const Tokens previous =
      reservations.refundable_before(key.table.limit, key.key, key.counter.period);
  return {.present = all - previous, .previous = previous};
}

}  // namespace

bucket::Bill QuotaKey::bill(const Reservations& reservations) const {
  using Rules = bucket::Bill::Rules;
  const bool lapses = version < kSafeDefaultsVersion || bug == Bug::kLateUseCancelsDebt;
  const Rules rules = bug == Bug::kRefundedByCall ? Rules::kOwnDraws
                      : lapses                    ? Rules::kDebtsLapse
                                                  : Rules::kTotals;
  return {counter, policy, table.age_of(counter), unsettled_of(*this, reservations),
          version < kCallsVersion ? Rules::kReleased : rules};
}

Tokens QuotaKey::count(const Reservations& reservations, Tokens cost, bucket::Counting counting,
                       bool keeps, bucket::CounterMark& made) const {
  if (keeps && bug != Bug::kOpenUseHidden) {
    made = bill(reservations).reserve(cost, counting);
    if (bug == Bug::kOpenUseNoticed) {
      counter.notice_use(policy);
    }
    return {};
  }
  const base::Boxed<bucket::Purse> before = counter.purse;
  const Tokens untaken = bill(reservations).count(cost, counting);
  made = counter.mark_since(*before, counting);
  return untaken;
}

// A limit in shadow mode counts what it would have refused only with `count_all`.
void QuotaKey::count_reported(const Reservations& reservations, Tokens cost,
                              const UseReport& report, bool only_counts) const {
  const bool is_free =
      only_counts || (policy.shadow && !counter.fits(policy, table.age_of(counter), cost, {}));
  if (!is_free || only_counts || policy.count_all) {
    COVERED("a call that was served undecided is counted by its report");
    bill(reservations)
        .count_served(cost, report.used, has_ended(report),
                      is_free ? bucket::Counting::kOnlyUse : bucket::Counting::kTake);
  }
}

bool QuotaKey::is_closed(const bucket::CounterMark& made) const {
  if (made.period == counter.period || version < kRealCostVersion) {
    return false;
  }
  const LoggedCalendar& calendar = table.logged(counter.calendar);
  const std::int64_t begun_ms =
      table.calendar(calendar).numbered(calendar.present.number).begins_ms;
  return made.period + 1 != counter.period ||
         base::milliseconds(wall_ms - begun_ms) >= Reservations::kWindow;
}

Settled QuotaKey::settle(Reservations& reservations, const KeyHash& id, Tokens actual,
                         std::uint64_t settler) const {
  const Reservation& one = *reservations.find(id);
  Settled told{.excess = Excess::kTaken, .limit = settler != 0 ? table.limit : std::string()};
  if (one.settled && bug != Bug::kRefundTwice) {
    COVERED("a settlement is repeated");
    told.conflict = actual != one.actual || settler != one.settler;
    told.refunded = one.refunded;
    told.overdraft = one.overdraft;
    return told;
  }
  bucket::CounterMark made = one.counted;
  if (made.period != 0 && made.calendar != counter.calendar) {
    made =
        moved(made, table.logged(made.calendar), table.logged(counter.calendar), counter.calendar);
  }
  made.only_use = made.only_use && bug != Bug::kFreeUseRefunded;
  const bool is_late = bug == Bug::kCounterRefundedLate && !counter.refunds(made);
  Tokens estimate = one.reserved;
  Tokens cost = bug == Bug::kRefundUsed ? Tokens{} : one.uncounted(actual);
  if (made.period == 0 || is_closed(made)) {
    COVERED("a cost that comes too late for its call's window counts in the running one");
    const bool only_use = made.only_use;
    made = counter.mark();
    made.only_use = only_use;
    estimate = {};
    cost = one.excess(actual);
  }
  bucket::Bill present = bill(reservations);
  const auto [refunded, overdraft] = present.settle(made, estimate, cost);
  if (one.renewed.is_regained) {
    present.add_error(cost, false);  // the lost owner may have counted it
  }
  if (is_late && actual < one.reserved) {
    counter.settle({}, {}, one.reserved - actual);
  }
  told.refunded = refunded;
  told.overdraft = one.renewed.overdraft + overdraft;
  reservations.end(id, actual, told, settler);
  return told;
}

}  // namespace brigade::node
