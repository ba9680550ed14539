#include "node/types/quota_calls.h"

#include <algorithm>
#include <string>

#include "base/coverage.h"
#include "base/endian.h"
#include "node/types/injected_bugs.h"

namespace brigade::node {
namespace {

// The sequence of an id has whether it is a repeat's, the second of its issue, a check sum, and the
// shard.
constexpr unsigned kSecondShift = 40;
constexpr std::uint64_t kSecondMask = (std::uint64_t{1} << 21U) - 1;
constexpr std::uint64_t kOfRepeat = ReservationId::kKept >> 1U;
constexpr std::uint64_t kCheckMask = 0xff'ffff'0000;
constexpr std::uint64_t kShardMask = 0xffff;

std::uint64_t second_of(std::int64_t wall_ms) {
  return static_cast<std::uint64_t>(wall_ms / 1000) & kSecondMask;
}

std::uint64_t check_sum(const ReservationId& id) {
  std::string bytes;
  for (const std::uint64_t part : {id.node, id.boot, id.sequence & ~kCheckMask, id.secret}) {
    base::append_le(bytes, part);
  }
  return base::hash_key(bytes, id.user).low & kCheckMask;
}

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
  if (made.calendar != counter.calendar) {
    made =
        moved(made, table.logged(made.calendar), table.logged(counter.calendar), counter.calendar);
  }
  made.only_use = made.only_use && bug != Bug::kFreeUseRefunded;
  const bool is_late = bug == Bug::kCounterRefundedLate && !counter.refunds(made);
  const auto [refunded, overdraft] =
      bill(reservations).settle(made, one.reserved, bug == Bug::kRefundUsed ? Tokens{} : actual);
  if (is_late && actual < one.reserved) {
    counter.settle({}, {}, one.reserved - actual);
  }
  told.refunded = refunded;
  told.overdraft = overdraft;
  reservations.end(id, actual, told, settler);
  return told;
}

ReservationId reservation_id(const KeptCall& call, std::int64_t wall_ms) {
  ReservationId id{
      .node = call.id.high,
      .boot = call.id.low,
      .sequence = ReservationId::kKept | second_of(wall_ms) << kSecondShift | call.shard.value(),
      .secret = call.name.number,
      .user = call.name.user};
  id.sequence |= call.of_repeat ? kOfRepeat : 0;
  id.sequence |= check_sum(id);
  return id;
}

std::optional<KeptCall> kept_call(const ReservationId& id) {
  if ((id.sequence & kCheckMask) != check_sum(id) || id.secret == 0) {
    return std::nullopt;
  }
  return KeptCall{.shard = ShardId(static_cast<std::uint32_t>(id.sequence & kShardMask)),
                  .id = {.high = id.node, .low = id.boot},
                  .name = {.number = id.secret, .user = id.user},
                  .of_repeat = (id.sequence & kOfRepeat) != 0};
}

bool has_expired(const ReservationId& id, std::int64_t wall_ms) {
  constexpr std::uint64_t kSkew = 5;  // seconds by which the clocks of two nodes may differ
  const std::uint64_t age =
      (second_of(wall_ms) + kSkew - (id.sequence >> kSecondShift)) & kSecondMask;
  return base::seconds(static_cast<std::int64_t>(age)) >= Reservations::kWindow;
}

}  // namespace brigade::node
