// What one key may have spent and used, if its settings and its calendar window are as given.
// While those are in doubt, a key has one Balance for each possibility.
#pragma once

#include <algorithm>
#include <cstdint>
#include <string>

#include "sim/model/purse.h"
#include "sim/model/tables.h"
#include "sim/model/terms.h"

namespace brigade::sim::model {

// An advance has ended, and is settled, so many seconds after it was given (D7).
constexpr double kAdvanceLasts = 32;
// An override ends "to within about a second".
constexpr double kExpiryLag = 1.5;
// Buckets refill as if their clock were fast, and that clock may be slow.
constexpr double kSlowestClock = 0.9975;
// Shard time stands still while leadership moves, and a crash loses the last second of it.
constexpr double kHandoverStall = 0.1;
constexpr double kFarHandoverStall = 0.6;  // three round trips between regions (protocol 3.8)
constexpr double kUnloggedRefill = 1.1;

// An excess over the bound, under the id of its row in the guarantee. The static checks know
// those ids.
template <class Excess>
constexpr Excess excused(const char* /*row*/, Excess excess) {
  return excess;
}

// The most that a crash costs a slow key.
double crash_cost(const Terms& terms);

// What all keys share. Times are in seconds.
struct Conditions {
  double now = 0;
  Range wall;  // what the nodes' wall clocks show
  double wall_jumped_at = -kEndless;
  double transferred_at = -kEndless;  // when an operator last moved tokens by hand
  double calm_from = 0;               // until then, a fault or its effects may last
  double troubled_since = 0;          // when the latest run of faults began
  double holders_lost_until = 0;      // a holder of slots or advances may be dead or out of reach
  double handing_over_until = -kEndless;  // some leader has proposed its Handover
  bool crowded = false;                   // more keys have asked than the model follows
  bool memory_cap = false;
  bool forgets_calls = false;  // a limit was changed or deleted, or a backup restored
  bool restoring = false;      // no answer is judged meanwhile
  bool began_at_last_release = false;
  bool has_regions = false;  // up to 200 ms apart

  // What a bucket refills while a settlement travels to another region, and is logged there.
  [[nodiscard]] double lag(const Terms& terms) const { return has_regions ? 0.4 * terms.rate : 0; }
  [[nodiscard]] double stall() const { return has_regions ? kFarHandoverStall : kHandoverStall; }
  [[nodiscard]] bool troubled() const { return now < calm_from; }
  [[nodiscard]] double calm_until() const { return troubled() ? troubled_since : now; }
  [[nodiscard]] bool may_lack_holders() const { return now < holders_lost_until; }
};

// Counts what makes earlier spending void.
struct Era {
  int window = 0;
  int resets = 0;
  friend auto operator<=>(const Era&, const Era&) = default;
};
// After every other. Its window can still be incremented.
inline constexpr Era kLatestEra{.window = INT32_MAX / 2};

// What a settlement gives back of a reservation from between two eras.
struct Refund {
  double amount = 0;
  Era first;
  Era last;
  Pots drawn = {};  // by the reservation
};

// What is known of the terms in one window's bill.
struct Billing {
  Range quotas = Range::none();     // that the key has had
  Range used = Range::none();       // those that it had had by its last use
  double covered = kEndless;        // so much use draws neither credit nor overage
  double window_credit = kEndless;  // is used before any overage
  double overage = kEndless;        // is billed in full, if the use reaches so far

  void widen(const Billing& other) {
    quotas.widen(other.quotas);
    used.widen(other.used);
    covered = std::min(covered, other.covered);
    window_credit = std::min(window_credit, other.window_credit);
    overage = std::min(overage, other.overage);
  }
};

class Balance {
 public:
  // `conditions` must outlive this.
  Balance(const Conditions& conditions, std::string key);

  [[nodiscard]] const Settings& settings() const { return settings_; }
  [[nodiscard]] const Terms& terms() const { return terms_; }
  [[nodiscard]] Era era() const { return era_; }
  // Wall clock. Endless without a calendar.
  [[nodiscard]] double window_ends() const { return window_ends_; }
  // Below zero in debt. Requires: the terms have a bucket.
  [[nodiscard]] Range left() const;
  // The debt that left() may not show, because pots cover it.
  [[nodiscard]] double covered_debt() const {
    return left().least > 0 ? std::clamp(spent_.most, terms_.burst, terms_.depth()) - terms_.burst
                            : 0;
  }
  // What requests take before they draw from the pots.
  [[nodiscard]] Range room() const;
  [[nodiscard]] Pots pots() const { return terms_.quota ? purse_.pots(terms_.overage) : Pots{}; }
  [[nodiscard]] const Purse& purse() const { return purse_; }
  [[nodiscard]] Purse& purse() { return purse_; }
  [[nodiscard]] double fastest_rate() const { return std::max(0.0, rate_.most); }
  // Tokens of a spread limit may be on loan, or on their way between nodes.
  [[nodiscard]] bool shares_move() const { return conditions_->now < shares_moved_at_ + 1; }
  // A request from then may have been counted by a quota that the limit has lost since.
  [[nodiscard]] bool may_have_counted(double asked) const { return asked <= uncounted_at_; }
  // The next expiry may wait until the key's in-memory bucket has refilled after a crash.
  [[nodiscard]] bool may_put_off_expiry() const;
  // Its quota's plan has ended, so no request is decided under these terms any more (Y3).
  [[nodiscard]] bool awaits_plan() const;
  // `in_flight`: a request is under way, which may be counted.
  [[nodiscard]] Billing billing(bool in_flight) const;
  [[nodiscard]] const Billing& previous_billing() const { return previous_billing_; }
  [[nodiscard]] const Range& used() const { return used_; }
  // The least that its counter has, whatever crashes have lost.
  [[nodiscard]] double surely_counted() const { return used_.least - omitted_; }
  [[nodiscard]] const Range& previous() const { return previous_; }

  // Whether both stand for the same possibility, so that widen() may join them.
  [[nodiscard]] bool joins(const Balance& other) const;
  void widen(const Balance& other);

  // ---- time and operators ----
  void pass(double seconds, double in_flight);
  void begin_window();
  // `in_flight`: the cost of the key's requests that are under way.
  void change(const Settings& next, double wall, double in_flight);
  void reset();

  // ---- clients ----
  // A request from era `asked` has taken between `least` and `most`. Of the least, refill may
  // have made up `refilled` already. If the burst was lowered meanwhile, the bucket has gained
  // `since_lowering` however much the request took before.
  void spend(Range taken, Era asked, double asked_at, double refilled = 0,
             double since_lowering = 0);
  // The use is billed in a window between these two.
  void count(Range use, Era asked, Era last = kLatestEra);
  // The part of a charge that was beyond what was left.
  void overdraw(Range debt, Era asked);
  // A request that is not counted yet may have given this back.
  void may_return(double amount);
  void may_refund(const Refund& refund);
  // `billed`: use surely follows the settlement, whatever was refunded.
  void refunded(const Refund& refund, double unused, bool billed);
  // Beside a change of terms, so much may go back to another place than it came from.
  void may_trade(double amount);
  // An answer told this level at most `age` ago, and nothing else was under way.
  void observe(double level, double age);

  // ---- faults ----
  // The key's owner was lost. It may not have logged requests and refunds of `unsure` tokens.
  void lose_owner(double unsure, double withheld, bool in_use);
  // The same for the use that only `count_all` counts.
  void lose_free_use();
  // The advances that all nodes hold may never be settled.
  void lose_advances();
  void hand_over();
  // A change or a restore may carry over what a crash took from the limit's in-memory tables.
  void may_inherit_emptiness();
  // So much more may be missing. Endless: the bucket may be as empty as it can be.
  void may_lose(double tokens);
  // So much of what was spent may come back within the bound: by a refund, refill or a new burst.
  void may_regain(double tokens) { may_forget(tokens); }
  // The same beyond the bound. See excused().
  void may_exceed(const char* row, double tokens) { may_forget(excused(row, tokens)); }

 private:
  void may_forget(double tokens);
  void follow_calendar(const Settings& before, double wall, double in_flight);
  void follow_quota(const Terms& from);
  void note_quota();
  void follow_bill();
  void follow_totals(const Settings& before, const Terms& from, double in_flight);
  // So much use of this window, and of the one before, may not have been logged.
  void may_omit(double present, double before);
  // A fault that began before `time` puts it off.
  [[nodiscard]] bool may_be_before(double time) const;
  void note_slower_shares();
  void convert(const Terms& from, double in_flight);

  const Conditions* conditions_;
  std::string key_;
  Settings settings_;
  Terms terms_;
  Terms bucket_;  // the latest terms that had a bucket
  Era era_;
  double window_ends_ = kEndless;

  Range spent_;        // with what a lowering of the burst hides
  double lacks_ = 0;   // the least that the level is below the burst
  double hidden_ = 0;  // the most of `spent_` that does not show in the level
  Range rate_ = Range::none();
  // Its record may still be in the table of other terms, and refill at their rate (protocol 4.11).
  bool lags_ = false;
  Tables tables_;
  Range debt_;  // what counts against the next window
  Range used_;
  Range previous_;
  Billing billing_;
  Billing previous_billing_;
  bool takes_all_ = true;  // all use of this window has taken tokens, while any were left
  double owed_ = 0;        // the most that earlier windows have taken from this one
  Purse purse_;

  bool counted_ = false;      // what it has spent is in a counter, also if it has had only rates
  double largest_quota_ = 0;  // that it has had
  double shelved_ = 0;        // the most that it had spent when its limit lost its windows
  double parts_ = 0;          // the most that crashes withhold of any quota in this window
  double limits_parts_ = 0;   // the same before, if its limit's window may outlast its own
  double omitted_ = 0;        // the most of its use that they may have lost
  double omitted_before_ = 0;

  int losses_ = 0;
  double withheld_ = 0;  // the part of every burst that a recovery took
  double changed_at_ = -kEndless;
  double lost_at_ = -kEndless;
  double shares_moved_at_ = -kEndless;
  double shrunk_at_ = -kEndless;
  double slowed_at_ = -kEndless;     // when its rate was last lowered while it was spread
  double shares_rate_ = 0;           // the rate before that
  double uncounted_at_ = -kEndless;  // when its limit last lost its windows
  double unspread_at_ = -kEndless;   // when its limit last stopped being spread
};

}  // namespace brigade::sim::model
