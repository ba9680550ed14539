#include "sim/model/balance.h"

#include <algorithm>
#include <utility>

namespace brigade::sim::model {
namespace {

using Kind = Terms::Kind;

// A dead node's share returns after its session.
constexpr double kSharesSettle = 4;
// A node keeps its share until the entry that shrinks it has arrived (protocol 4.2).
constexpr double kSharesShrink = 1;
constexpr double kSharesSlow = 0.3;
// "What a crash costs" in docs/reference/guarantee.md.
constexpr double kCrashPart = 0.05;
constexpr double kAllowancePart = 0.005;
constexpr double kAllowanceRefill = 10;
constexpr double kInMemoryRefills = 20;
constexpr double kFillsSoon = 11;
constexpr double kHoursTold = 3 * 3600;

}  // namespace

double crash_cost(const Terms& terms) {
  return std::max(1.0, kCrashPart * terms.burst);
}

Balance::Balance(const Conditions& conditions, std::string key)
    : conditions_(&conditions), key_(std::move(key)) {}

Range Balance::left() const {
  const Range own{terms_.burst - std::min(spent_.most, terms_.depth()), terms_.burst - lacks_};
  const Range more = total(pots());
  if (more.most == 0) {
    return own;
  }
  // What is withheld comes off the end.
  const double withheld = (withheld_ > 0 || losses_ > 0 ? 2 : parts_) * terms_.burst;
  const double all = room().least + more.least - withheld;
  return {all > 0 ? std::max(all, own.least) : own.least, std::max(0.0, own.most) + more.most};
}

Range Balance::room() const {
  Range room = Range::of(terms_.quota ? terms_.burst : kEndless);
  room.add(terms_.quota ? -spent_.most : 0, -std::min(spent_.least, lacks_));
  return room;
}

bool Balance::joins(const Balance& other) const {
  return settings_ == other.settings_ && era_ == other.era_ && window_ends_ == other.window_ends_ &&
         bucket_.burst == other.bucket_.burst && bucket_.kind == other.bucket_.kind &&
         bucket_.quota == other.bucket_.quota;
}

void Balance::widen(const Balance& other) {
  spent_.widen(other.spent_);
  lacks_ = std::min(lacks_, other.lacks_);
  hidden_ = std::max(hidden_, other.hidden_);
  rate_.widen(other.rate_);
  lags_ = lags_ || other.lags_;
  tables_.widen(other.tables_);
  debt_.widen(other.debt_);
  used_.widen(other.used_);
  purse_.widen(other.purse_);
  billing_.widen(other.billing_);
  previous_billing_.widen(other.previous_billing_);
  takes_all_ = takes_all_ && other.takes_all_;
  owed_ = std::max(owed_, other.owed_);
  previous_.widen(other.previous_);
  losses_ = std::max(losses_, other.losses_);
  lost_at_ = std::max(lost_at_, other.lost_at_);
  withheld_ = std::max(withheld_, other.withheld_);
  changed_at_ = std::max(changed_at_, other.changed_at_);
  parts_ = std::max(parts_, other.parts_);
  limits_parts_ = std::max(limits_parts_, other.limits_parts_);
  omitted_ = std::max(omitted_, other.omitted_);
  omitted_before_ = std::max(omitted_before_, other.omitted_before_);
  largest_quota_ = std::max(largest_quota_, other.largest_quota_);
  counted_ = counted_ || other.counted_;
  shelved_ = std::max(shelved_, other.shelved_);
  shrunk_at_ = std::max(shrunk_at_, other.shrunk_at_);
  uncounted_at_ = std::max(uncounted_at_, other.uncounted_at_);
  unspread_at_ = std::max(unspread_at_, other.unspread_at_);
  slowed_at_ = std::max(slowed_at_, other.slowed_at_);
  shares_rate_ = std::max(shares_rate_, other.shares_rate_);
  shares_moved_at_ = std::max(shares_moved_at_, other.shares_moved_at_);
}

bool Balance::may_put_off_expiry() const {
  Settings next = settings_;
  next.expire(next.next_expiry());
  const Terms after = terms_of(next, key_);
  if (settings_.limit && settings_.limit->has("regional") && conditions_->calm_from > 0 &&
      conditions_->now < conditions_->calm_from + kAdvanceLasts) {
    return true;  // D8
  }
  if (conditions_->now < changed_at_ + kExpiryLag) {
    return true;  // an override that was refused for long may be set after its end
  }
  const bool strays = lags_ || (terms_.grouped && !terms_.has_bucket());
  const bool emptied = losses_ > 0 && conditions_->now < conditions_->calm_from + kInMemoryRefills;
  return emptied && (bucket_.kind == Kind::kInMemory || (strays && tables_.in_memory)) &&
         after.has_bucket() && after.kind != Kind::kInMemory;
}

bool Balance::awaits_plan() const {
  const auto has_ended = [&](const std::optional<Override>& plan) {
    return plan && plan->until <= conditions_->wall.least;
  };
  return terms_.has_bucket() && terms_.quota && !settings_.limit->has("regional") &&
         (has_ended(settings_.next_plan) || has_ended(settings_.layers[Settings::kPlan]));
}

bool Balance::may_be_before(double time) const {
  return conditions_->now < time || (conditions_->troubled() && conditions_->troubled_since < time);
}

void Balance::pass(double seconds, double in_flight) {
  follow_bill();
  if (bucket_.burst == 0) {
    return;
  }
  const double of_shares =
      may_be_before(slowed_at_ + kSharesSlow)
          ? seconds
          : std::max(0.0, slowed_at_ + kSharesSlow - (conditions_->now - seconds));
  const double most = seconds * rate_.most + of_shares * std::max(0.0, shares_rate_ - rate_.most);
  double least = conditions_->troubled() || counted_ ? 0 : seconds * rate_.least * kSlowestClock;
  if (bucket_.kind == Kind::kSpread) {
    // A full share wastes its refill, so only the time to fill every share is certain.
    if (conditions_->troubled()) {
      may_lose(kEndless);
    }
    const double full_at = shares_moved_at_ + kSharesSettle + 2 * bucket_.burst / bucket_.rate;
    least = conditions_->now > full_at ? least : 0;
  }
  spent_.add(-most, -least);
  lacks_ = std::max(0.0, lacks_ - most);
  hidden_ = std::min(hidden_, spent_.most + in_flight);
}

void Balance::begin_window() {
  // What a share lacks counts against the window in which it comes back (protocol 4.6).
  const bool shares_out = key_.empty() && may_be_before(unspread_at_ + kSharesSettle);
  const double missed = shares_out ? spent_.most : 0;
  spent_ = std::exchange(debt_, {});
  lacks_ = spent_.least;
  hidden_ = 0;
  may_lose(missed);
  previous_ = std::exchange(used_, {});
  previous_billing_ = billing(false);
  billing_ = {};
  takes_all_ = true;
  owed_ = spent_.most;
  note_quota();
  purse_.begin_window();
  ++era_.window;
  losses_ = 0;
  const bool has_own = !settings_.start.all.empty() ||
                       (settings_.limit && settings_.limit->has("keys_start." + key_));
  limits_parts_ = has_own ? limits_parts_ + parts_ : 0;
  parts_ = 0;
  omitted_before_ = std::exchange(omitted_, 0);
  withheld_ = 0;
  // Nothing tells apart the hours that a clock has jumped over.
  const bool hourly = settings_.limit && settings_.limit->text("window") == "hour";
  const double ended = std::max(window_ends_, hourly ? conditions_->wall.least - kHoursTold : 0);
  window_ends_ = settings_.limit && settings_.limit->has("window")
                     ? window_end(calendar_of(settings_, key_), ended)
                     : kEndless;
}

// A change of calendar refills nothing. Use from before a limit had a window is an estimate.
void Balance::follow_calendar(const Settings& before, double wall, double in_flight) {
  const Fields* const next = settings_.limit.get();
  const bool had = before.limit && before.limit->has("window");
  if (next == nullptr || (had && before.limit->has("per") != next->has("per"))) {
    used_ = previous_ = {};
  } else if (!had) {
    used_ = {0, before.limit || spent_.most > 0 ? kEndless : 0};
    previous_ = {};
  }
  if (next != nullptr && !next->has("window")) {
    purse_.lose_calendar();
  }
  // Counters outlast the limit's windows, in case it gets them back.
  if (next != nullptr && !next->has("window") && (bucket_.quota || counted_)) {
    shelved_ = std::max(shelved_, spent_.most + in_flight);
    may_exceed("window-removed", kEndless);
  } else if (next != nullptr && next->has("window") && !had) {
    may_lose(shelved_);
    debt_.most += shelved_;
    parts_ += std::exchange(limits_parts_, 0);  // the key may have lost its own calendar meanwhile
  }
  counted_ = next == nullptr ? counted_ : next->has("window");
  // A key's own calendar begins by the leader's clock, also if it equals that of its limit.
  const bool gets_own = before.start.all.empty() && !settings_.start.all.empty();
  if (next != nullptr &&
      !(had && !gets_own &&
        same_calendar(calendar_of(before, key_), calendar_of(settings_, key_)))) {
    window_ends_ = next->has("window") ? window_end(calendar_of(settings_, key_), wall) : kEndless;
  }
}

void Balance::change(const Settings& next, double wall, double in_flight) {
  const Settings before = std::exchange(settings_, next);
  const Terms from = std::exchange(terms_, terms_of(settings_, key_));
  follow_calendar(before, wall, in_flight);
  for (const auto& [id, top_up] : next.top_ups) {
    if (!before.top_ups.contains(id)) {
      purse_.top_up(top_up, in_flight);
    }
  }
  changed_at_ = conditions_->now;
  // What a fault took from the key may or may not come along.
  lacks_ = std::min(lacks_, spent_.least);
  if (before.limit && next.limit && before.limit->has("per") != next.limit->has("per")) {
    may_regain(kEndless);
  }
  if (!key_.empty() && terms_of({.limit = before.limit}, "").kind == Kind::kSpread) {
    unspread_at_ = conditions_->now;
  }
  const bool regrouped = before.limit != next.limit && (from.grouped || terms_.grouped);
  lags_ = (lags_ || regrouped || !from.has_bucket() || !terms_.has_bucket()) && bucket_.burst > 0;
  if (next.limit) {
    tables_.add(*next.limit, terms_);
  }
  // A record that has yet to move may lie in the smallest table, and refill there.
  debt_.least = terms_.has_bucket() ? debt_.least : 0;
  if (lags_ && !bucket_.quota) {
    lacks_ = std::min(lacks_, tables_.smallest);
  }
  rate_ = lags_ ? rate_ : Range::none();
  rate_.widen(lags_ ? excused("match-rate", tables_.rate) : Range::none());
  if (terms_.has_bucket()) {
    rate_.widen(Range::of(terms_.rate));
    tables_.rate.widen(rate_);  // the table of a blocked limit may drain at a key's own rate
    convert(from, in_flight);
    bucket_ = terms_;
  }
  // A key without a record takes along what was withheld of any table of its limit.
  may_lose(withheld_ * (terms_.quota ? terms_.depth() : std::max(terms_.depth(), tables_.largest)));
  follow_quota(from);
  follow_totals(before, from, in_flight);
  note_quota();
  if (losses_ > 0 && terms_.has_bucket() &&
      (tables_.several || from.own_terms != terms_.own_terms || from.kind != terms_.kind ||
       !from.has_bucket())) {
    // A key without a record takes along what a crash took from any table of its limit.
    const bool was_idle = !from.has_bucket() && terms_.own_terms && tables_.shared;
    may_lose(std::max(crash_cost(terms_), was_idle ? kCrashPart * tables_.largest : 0));
    may_inherit_emptiness();
  }
}

// A crash withholds a part of whatever quota the key has, and a listing states its error by that.
void Balance::follow_quota(const Terms& from) {
  const double quota = terms_.quota && terms_.has_bucket() ? terms_.burst : 0;
  const double before = from.quota && from.has_bucket() ? from.burst : 0;
  largest_quota_ = std::max(largest_quota_, quota);
  if (quota > before) {
    may_lose(parts_ * quota);
  } else if (quota < before) {
    may_omit(omitted_, omitted_before_);
  }
}

void Balance::may_omit(double present, double before) {
  may_exceed("lowered-quota", present);
  used_.add(-present, 0);
  previous_.add(-before, 0);
}

void Balance::may_inherit_emptiness() {
  const bool emptied = conditions_->now < lost_at_ + kInMemoryRefills && tables_.in_memory;
  may_lose(emptied ? std::min(bucket_.depth(), kInMemoryRefills * bucket_.rate) : 0);
}

// "The new burst, less what was spent."
void Balance::convert(const Terms& from, double in_flight) {
  const double burst = terms_.burst;
  if (bucket_.quota && !terms_.quota) {
    may_exceed("window-removed", kEndless);
    debt_ = {};
    uncounted_at_ = conditions_->now;
  }
  // Of what a recovery has withheld, a new quota keeps the part and not the amount.
  if (terms_.quota && !bucket_.quota && bucket_.burst > 0) {
    const bool fills_soon = bucket_.burst <= kFillsSoon * bucket_.rate;
    const double kept = fills_soon ? 0 : std::min(burst, bucket_.burst) / tables_.largest;
    may_exceed("window-after-recover",
               withheld_ * std::max(bucket_.depth(), tables_.largest) * (1 - kept));
  }
  // Protocol 4.11: a key at a recovery's default level has no record to take to another group.
  if (!terms_.quota && !bucket_.quota && tables_.several) {
    may_exceed("recover", withheld_ * bucket_.depth());
  }
  if (losses_ > 0 && burst < bucket_.burst && lags_) {
    may_exceed("match-burst", losses_ * crash_cost(bucket_));
  }
  const bool same = from.has_bucket() && from.kind == terms_.kind && from.burst == burst &&
                    from.rate == terms_.rate;
  if (!same && (bucket_.kind == Kind::kSpread || terms_.kind == Kind::kSpread)) {
    // A lowering keeps the tokens that fit, and a raise may add none.
    may_regain(std::max(0.0, bucket_.burst - burst));
    spent_.least = lacks_;
    may_lose(bucket_.burst > 0 ? std::max(burst, bucket_.burst) : 0);
    shares_moved_at_ = bucket_.burst > 0 ? conditions_->now : shares_moved_at_;
    shrunk_at_ =
        terms_.kind == Kind::kSpread && burst < bucket_.burst ? conditions_->now : shrunk_at_;
    unspread_at_ = bucket_.kind == Kind::kSpread ? conditions_->now : unspread_at_;
    note_slower_shares();
  }
  hidden_ = std::max(hidden_, spent_.most + in_flight - (from.has_bucket() ? burst : 0));
  if (terms_.quota && bucket_.quota) {
    lacks_ = spent_.least;
    // A raise may cancel a debt at once, and no debt is deeper than the terms allow.
    debt_.least =
        std::min({debt_.least, std::max(0.0, spent_.least - burst), terms_.depth() - burst});
    return;
  }
  const double own = from.has_bucket() ? from.burst : 0;
  const double before = lags_ && !bucket_.quota ? std::max(own, tables_.largest) : own;
  const double raised = std::max(0.0, burst - before);
  lacks_ = std::min({spent_.least, lacks_ + raised, burst});
  if (terms_.quota) {
    spent_.least = lacks_;
    debt_.most = shelved_ + (terms_.owes ? std::max(0.0, spent_.most - burst) : 0);
  }
}

void Balance::note_slower_shares() {
  if (bucket_.kind == Kind::kSpread && terms_.rate < bucket_.rate) {
    shares_rate_ =
        std::max(bucket_.rate, may_be_before(slowed_at_ + kSharesSlow) ? shares_rate_ : 0);
    slowed_at_ = conditions_->now;
  }
}

void Balance::reset() {
  spent_ = debt_ = excused("reset", Range());
  lacks_ = hidden_ = 0;
  ++era_.resets;
  purse_.present().follow_use = false;
  parts_ = bucket_.quota ? 0 : parts_;
}

void Balance::spend(Range taken, Era asked, double asked_at, double refilled,
                    double since_lowering) {
  // Nodes spend from larger shares until a lowering has reached them all (protocol 4.2).
  const bool shrinks = may_be_before(shrunk_at_ + kSharesShrink);
  const double least = asked == era_ && !shrinks ? std::max(0.0, taken.least - refilled) : 0;
  // While its chunk is logged, refill that overflows pays nothing that is owed (protocol 4.4).
  const double wasted = bucket_.kind == Kind::kSlow ? std::min(refilled, hidden_) : 0;
  spent_.add(least, taken.most + std::max(0.0, wasted));
  const double deepest = bucket_.quota ? kEndless : bucket_.depth() - since_lowering;
  lacks_ = std::clamp(deepest, lacks_, lacks_ + least);

  if (taken.most > 0) {
    shares_moved_at_ = conditions_->now;
  }
  // A request from before a change may have left its record in the table of the old terms.
  if (taken.least > 0 && terms_.has_bucket() && changed_at_ <= asked_at) {
    lags_ = false;
    rate_ = Range::of(terms_.rate);
  }
  // After a raise, the next spend cancels a debt that fits into the quota.
  debt_.least = std::min(debt_.least, std::max(0.0, spent_.least - bucket_.burst));
}

void Balance::overdraw(Range debt, Era asked) {
  if (bucket_.quota) {
    debt_.add(asked == era_ ? debt.least : 0, debt.most);
    debt_.least = std::min(debt_.least, std::max(0.0, spent_.least - bucket_.burst));
  }
  if (bucket_.quota && asked.window != era_.window) {
    // Version 14 cancels a debt that fits into the quota of that window's bill.
    const bool has_changed = previous_billing_.quotas.least < previous_billing_.quotas.most;
    may_regain(has_changed && conditions_->began_at_last_release ? owed_ : 0);
    may_lose(debt.most);
    owed_ += debt.most;
    previous_billing_.covered -= asked.window + 1 < era_.window ? debt.most : 0;
  }
}

void Balance::may_return(double amount) {
  if (!bucket_.quota && spent_.most + amount > bucket_.burst && hidden_ > 0) {
    lacks_ = std::min(lacks_, std::max(0.0, bucket_.burst - amount));
  }
}

void Balance::observe(double level, double age) {
  const double lack = terms_.burst - level;
  lacks_ = std::max(lacks_, terms_.sliding ? 0 : lack - age * rate_.most);
  if (!lags_) {
    spent_.most = std::min(spent_.most, lack + hidden_);
  }
}

void Balance::lose_owner(double unsure, double withheld, bool in_use) {
  may_lose(withheld * bucket_.depth());
  withheld_ = std::max(withheld_, withheld);
  debt_.most += withheld >= 1 && bucket_.quota ? bucket_.depth() - bucket_.burst : 0;
  // An allowance is still open for a moment after its limit has become strict.
  const bool was_shared = bucket_.quota && conditions_->troubled_since < changed_at_ + 1;
  if (bucket_.quota && (bucket_.kind != Kind::kStrict || was_shared)) {
    const double part = kAllowancePart * largest_quota_;
    purse_.doubt(unsure, 0);
    parts_ += kAllowancePart;
    omitted_ += part;
    omitted_before_ += part;
    may_lose(unsure + kAllowancePart * bucket_.burst);
    debt_.most += terms_.owes ? unsure : 0;  // a charge in flight may be counted twice
    if (largest_quota_ > bucket_.burst || !terms_.has_bucket()) {
      may_omit(part, part);
    }
  }
  // A key that is blocked or exempt may not have had a bucket since its limit lost its windows.
  const bool has_rate = !bucket_.quota || (settings_.limit && !settings_.limit->has("window"));
  if (has_rate && (bucket_.kind != Kind::kStrict || lags_)) {
    parts_ += std::max(kCrashPart, 1 / tables_.smallest) + kAllowancePart;
    ++losses_;
    lost_at_ = conditions_->now;
    used_.most += unsure;
    may_lose(unsure);
    const bool in_memory = bucket_.kind == Kind::kInMemory || (lags_ && tables_.in_memory);
    // Protocol 6.12: it restarts no deeper in debt than its limit allows now.
    if (in_memory && tables_.charges && !bucket_.charges) {
      may_regain(std::max(0.0, spent_.least - bucket_.burst));
    }
    double allowance = std::max(kAllowanceRefill * bucket_.rate, kAllowancePart * bucket_.burst);
    if (!bucket_.quota && bucket_.burst > 0) {
      allowance = std::min(allowance, bucket_.burst - 1 + bucket_.rate);  // protocol 6.15
    }
    // Protocol 6.3: a chunk's advance is a second of refill also beside a full allowance.
    const double unused = std::min(crash_cost(bucket_), allowance);
    const double used = std::max(crash_cost(bucket_), unused + (bucket_.quota ? 0 : bucket_.rate));
    may_lose(in_memory ? kEndless : in_use || lags_ ? used : unused);
  }
  may_lose(bucket_.burst > 0 ? kUnloggedRefill * rate_.most : 0);
}

void Balance::lose_free_use() {
  const double part = kAllowancePart * tables_.largest;
  used_.add(-part, 0);
  previous_.add(-part, 0);
}

void Balance::hand_over() {
  may_lose(bucket_.burst > 0 ? conditions_->stall() * rate_.most : 0);
}

void Balance::may_lose(double tokens) {
  spent_.most =
      tokens == kEndless ? std::max(spent_.most, bucket_.depth() + hidden_) : spent_.most + tokens;
  if (tokens == kEndless) {
    shares_moved_at_ = conditions_->now;
  }
}

void Balance::lose_advances() {
  // Each node may hold one, and await the next. One is up to 1 % of a quota, or half a burst.
  constexpr double kMostAdvances = 12;
  may_lose(bucket_.quota && tables_.rate.most <= 0 ? kMostAdvances * largest_quota_ / 100
                                                   : kEndless);
}

void Balance::may_forget(double tokens) {
  spent_.add(-tokens, 0);
  debt_.add(-tokens, 0);
  lacks_ = std::max(0.0, lacks_ - tokens);
}

}  // namespace brigade::sim::model
