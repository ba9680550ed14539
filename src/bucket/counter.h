// What one key of a calendar quota has used and spent (protocol 6.13).
//
// A counter knows nothing of its key's terms, so no block, plan or override changes it. A window
// begins without touching any counter: each names its period, and at() brings it up to date.
#pragma once

#include <cstdint>
#include <optional>
#include <span>

#include "base/boxed.h"
#include "base/tokens.h"
#include "bucket/limit_spec.h"
#include "bucket/purse.h"

namespace brigade::bucket {

// What all counters of one calendar share.
struct CounterAge {
  static constexpr std::uint32_t kFirstPeriod = 3;  // no earlier period is 0
  static constexpr int kParts = 200;                // a crash withholds one part of each quota

  std::uint32_t period = kFirstPeriod;  // rises with each window
  std::uint16_t epoch = 0;              // rises when all use becomes void
  std::uint16_t lost = 0;               // parts that are withheld in this window
  friend bool operator==(const CounterAge&, const CounterAge&) = default;

  [[nodiscard]] CounterAge next() const { return {.period = period + 1, .epoch = epoch}; }
};

// Where a counter stood when a request was counted. A period of 0: no counter counted it.
struct CounterMark {
  std::uint32_t period = 0;
  std::uint16_t epoch = 0;
  std::uint16_t calendar = 0;  // that `period` is of
  std::uint8_t resets = 0;
  bool only_use = false;   // it took nothing, so nothing goes back
  Drawn drawn = {};        // by the request
  bool open = false;       // its cost is in OpenUse::open
  bool new_terms = false;  // it was counted under terms that no finished call had yet
  friend bool operator==(const CounterMark&, const CounterMark&) = default;
};

// What a bill says of a key's terms.
struct BilledTerms {
  base::Tokens quota = {};  // 0: not known, or the key was exempt
  std::uint32_t plan = 0;   // plan_id()
  friend bool operator==(const BilledTerms&, const BilledTerms&) = default;
};
// The beginning of a window of a calendar that the key has left.
struct FormerWindow {
  std::int64_t number = 0;  // as in WindowSpan; 0: none
  WindowStart start = {};
  friend bool operator==(const FormerWindow&, const FormerWindow&) = default;
};
// What a counter needs only after its key's terms or calendar have changed.
struct CounterPast {
  std::optional<BilledTerms> terms = {};  // of the previous window
  FormerWindow began = {};                // when `used` began to count
  FormerWindow previous_began = {};
  // The terms that the bill has again if all reservations under the present ones are refunded.
  std::optional<BilledTerms> former = {};
  base::Tokens refused_quota = {};  // not 0: a refusal under this quota has raised `noticed`
  friend bool operator==(const CounterPast&, const CounterPast&) = default;
};

// How a request is counted.
enum class Counting : std::uint8_t {
  kTake,     // it was admitted
  kCharge,   // its cost is known only afterwards
  kOnlyUse,  // it was served without tokens (protocol 6.23)
  kAdvance   // it is billed when it is settled (protocol 6.24)
};

struct Counter {
  base::Tokens used = {};      // the bill
  base::Tokens previous = {};  // the bill of the window before
  base::Tokens spent = {};     // what counts against the quota
  base::Tokens debt = {};      // the part of `spent` that also counts against the next window
  base::Tokens quota = {};     // with `plan`: the BilledTerms of its latest request
  std::uint32_t plan = 0;
  std::uint32_t period = 0;
  std::uint32_t group = 0;  // where it has a place among `max_keys`; 0: it has none
  std::uint16_t epoch = 0;
  std::uint16_t calendar = 0;  // its place in its table; 0: the limit's own
  // The lost parts that are not withheld of this key, such as those from before its last reset.
  // Below zero if it has brought more from another calendar.
  std::int16_t cleared = 0;
  std::uint16_t noticed = 0;  // the highest of `notify_at` that it has reached in this window
  std::uint8_t resets = 0;    // in this window
  std::uint8_t rearmed = 0;   // so often a larger quota has lowered `noticed` in this window
  bool keeps_ended =
      false;  // it fills Purse::ended when a window begins; from cluster version 11 on
  base::Boxed<Purse> purse = {};
  base::Boxed<CounterPast> past = {};
  friend bool operator==(const Counter&, const Counter&) = default;

  // The same counter, seen from a later time. The functions below need one that is up to date.
  [[nodiscard]] Counter at(const CounterAge& age) const;
  // The counter as the window before has left it, with the lasting credit that there is now.
  [[nodiscard]] Counter ended() const;
  // Takes over what a late call has changed in such a counter.
  void set_ended(const Counter& last);
  // Whether it says no more than the counter of a key that was never seen.
  [[nodiscard]] bool is_blank() const {
    return used == base::Tokens{} && previous == base::Tokens{} && spent == base::Tokens{} &&
           cleared == 0 && resets == 0 && calendar == 0 && noticed == 0 && !purse;
  }
  // A key with a calendar of its own has a record, and needs no place.
  [[nodiscard]] std::uint32_t place() const { return calendar == 0 ? group : 0; }
  [[nodiscard]] BilledTerms terms() const { return {.quota = quota, .plan = plan}; }
  [[nodiscard]] BilledTerms previous_terms() const { return past->terms.value_or(terms()); }
  // The quota that `noticed` is a percentage of.
  [[nodiscard]] base::Tokens noticed_quota() const {
    return past->refused_quota > base::Tokens{} ? past->refused_quota : quota;
  }
  [[nodiscard]] CounterMark mark() const { return {period, epoch, calendar, resets}; }
  // Of the request that has changed the purse from this.
  [[nodiscard]] CounterMark mark_since(const Purse& before, Counting counting) const;

  // `policy` has the key's terms. What may be admitted, with credit and overage; below zero in
  // debt.
  [[nodiscard]] base::Tokens left(const LimitSpec& policy, const CounterAge& age) const;
  // Whether the cost may be admitted, if `floor` must be left for other classes.
  [[nodiscard]] bool fits(const LimitSpec& policy, const CounterAge& age, base::Tokens cost,
                          base::Tokens floor) const;
  // Counts the cost as used, whatever is left. Returns the part that nothing has taken.
  base::Tokens take(const LimitSpec& policy, const CounterAge& age, base::Tokens cost);
  // The same for a cost that is known only afterwards. Without `overdraft: charge` it is only
  // billed.
  base::Tokens charge(const LimitSpec& policy, const CounterAge& age, base::Tokens cost);
  // The bill names these terms from now on, unless the key is blocked.
  void note_terms(const LimitSpec& policy);
  // Counts a request in that way, and notes the key's terms.
  base::Tokens count(const LimitSpec& policy, const CounterAge& age, base::Tokens cost,
                     Counting counting);
  // Raises `noticed` by the use so far, less what is `unsettled`.
  void notice_use(const LimitSpec& limit, base::Tokens unsettled = {});
  // Whether what was counted at this mark still counts against the quota.
  [[nodiscard]] bool refunds(const CounterMark& made) const {
    return !made.only_use && made.period == period && made.resets == resets;
  }
  // The most that can go back of what a request has taken.
  [[nodiscard]] base::Tokens refundable(const CounterMark& made, bool to_quota) const {
    return made.drawn.total() + (to_quota ? spent : base::Tokens{});
  }
  // Corrects the bill of the mark's window by `more`, and gives `refund` back: first what the
  // request drew, and then to the quota.
  void settle(const CounterMark& made, base::Tokens more, base::Tokens refund);
  // Bills all of an advance, as if it had been a client's reservation.
  void bill_advance(const CounterMark& made, base::Tokens amount);
  // Gives the whole quota back. The bill stays.
  void reset(const CounterAge& age);
  void top_up(base::Tokens amount, bool this_window);
};

// The highest of the thresholds that this use reaches; 0: none.
[[nodiscard]] std::uint16_t threshold_reached(std::span<const std::uint16_t> notify_at,
                                              base::Tokens used, base::Tokens quota);

// The key's quota; 0 if it is blocked.
[[nodiscard]] inline base::Tokens quota_of(const LimitSpec& policy) {
  return policy.blocked() ? base::Tokens{} : policy.burst;
}

// So many 200ths of a quota, in whole tokens.
[[nodiscard]] base::Tokens parts_of(base::Tokens quota, std::int64_t parts);

}  // namespace brigade::bucket
