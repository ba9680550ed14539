// What becomes of a call after its request: reservations, settlements, charges and reports.
#include <algorithm>
#include <array>
#include <utility>

#include "sim/model/key.h"

namespace brigade::sim::model {
namespace {

// Protocol 6.12: it takes what is left, and then the debt that the terms allow.
std::string judge_excess(const Outlook& outlook, double excess, double overdraft) {
  const bool is_due =
      outlook.takes_excess && outlook.is_surely_limited() && outlook.burst.least > 0 &&
      std::ranges::none_of(std::array{Outlook::kTrouble, Outlook::kChange, Outlook::kShadow,
                                      Outlook::kLackRoom, Outlook::kHideLevel},
                           [&](Outlook::May doubt) { return outlook.may_be(doubt); });
  const double due = is_due ? std::min(excess, outlook.left.least + outlook.debt) : 0;
  return excess - overdraft < due - kRounding
             ? "at least " + to_text(due) + " of its excess were to be taken"
             : "";
}

}  // namespace

// ---- reservations ----

// Protocol 6.27: a renewal moves the call to the running window, and a bill that users may have
// exported stays as it is.
void Key::Reservation::follow_window(double wall, Era era) {
  constexpr double kExportedAfter = 590;  // ten minutes, less what clocks and logs may lag
  const bool is_later = wall >= window_ends || era.window != first.window;
  if (is_later && window_ends != kEndless && (renewed || wall >= window_ends + kExportedAfter)) {
    moves = lost = true;
    billed = nullptr;
  }
}

// `hidden`: what may keep the bucket from having room for a refund, including this reservation.
void Key::Reservation::follow_terms(const Balance& balance, double hidden) {
  const Terms& terms = balance.terms();
  // A renewal announces the settlement long before it comes, and refill goes on meanwhile.
  due = due && !moves && !(renewed && actual) && terms.has_bucket() && !terms.sliding &&
        balance.era() == first;
  billed = bills_alike(billed, balance.settings().limit) ? billed : nullptr;
  const double lack = due ? terms.burst - balance.left().most : 0;
  room = actual ? room : std::min(room, lack - (hidden + untold - cost));
}

void Key::reserve(RequestId id, const Open& open, const Pots& drawn, bool is_free,
                  bool is_counted) {
  const Outlook& outlook = open.outlook;
  const bool changes = outlook.may_be(Outlook::kChange);
  const bool may_be_lost = conditions_->memory_cap || (outlook.may_be(Outlook::kTrouble) &&
                                                       !(outlook.keeps_calls && outlook.strict));
  Reservation& one = reservations_[id] = {
      .cost = open.ask.cost,
      .first = outlook.first,
      .last = outlook.last,
      .free = is_free,
      .priced = !is_free && outlook.priced,
      .due = !is_free && open.alone && !changes && !outlook.may_be(Outlook::kHideLevel),
      .drawn = drawn,
      .asked = open.asked,
      .kept = outlook.keeps_calls,
      .lost = may_be_lost,
      .has_slot = outlook.slots.most > 0 || (is_free && outlook.slots.least > 0),
      .window_ends = outlook.window_ends.least};
  const bool is_billed = outlook.burst.least > 0 && !changes &&
                         (one.cost > 0 || !outlook.may_be(Outlook::kLackRoom)) &&
                         (one.kept || !may_be_lost);
  if (is_free ? is_counted : is_billed) {
    branches_.each([&](const Balance& balance) { one.billed = balance.settings().limit; });
  }
}

void Key::follow_reservations(Balance& balance) {
  double reserved = 0;
  for (const auto& [id, one] : reservations_) {
    reserved += one.cost;
  }
  for (auto& [id, one] : reservations_) {
    one.follow_window(conditions_->wall.most, balance.era());
    if (one.moves && one.renewed && !open_.contains(id | kMoved)) {
      const Ask again{.cost = one.cost, .charge = true};
      open_[id | kMoved] = {.ask = again, .asked = one.asked, .outlook = {.first = one.first}};
      branches_.each(
          [&](Balance& any) { any.may_refund({one.cost, one.first, one.last, one.drawn}); });
    }
    one.due = one.due && branches_.is_certain();
    one.follow_terms(balance, reserved + conditions_->lag(balance.terms()));
  }
}

Key::OpenUse Key::open_use() const {
  const int window = branches_.latest_era().window;
  OpenUse sum;
  for (const auto& [id, one] : reservations_) {
    sum.most += one.cost;
    if (!one.is_kept() || one.first.window != one.last.window) {
      continue;
    }
    const double open = one.actual ? 0 : one.cost;
    sum.surely += one.first.window == window ? open : 0;
    sum.refunding += one.first.window == window ? one.unused() : 0;
    sum.surely_before += one.first.window + 1 == window ? open : 0;
  }
  return sum;
}

void Key::follow_open_use() {
  constexpr double kNearlyGone = 0.1;  // of a quota: a refusal then counts as 100 %
  const double now = conditions_->now;
  const double closed = closed_at_ + (conditions_->has_regions ? 2 : 1) * kLingers;
  const bool closes =
      now < closed || (conditions_->troubled() && conditions_->troubled_since < closed);
  if (may_have_advances() || (closes && (conditions_->troubled() || has_just_changed()))) {
    unclosed_ = kEndless;
  }
  // A part stays open if its node is lost, and a window that has ended gets no notice.
  if (closes && (conditions_->may_lack_holders() || window_began_ >= closed_at_)) {
    unconfirmed_ = conditions_->may_lack_holders() ? kEndless : unconfirmed_;
    notices_.forget(conditions_->calm_until() - 2 * (closed - closed_at_));
  }
  for (auto& [id, one] : reservations_) {
    if (one.actual && !branches_.is_certain() && !std::exchange(one.traded, true)) {
      branches_.each([amount = one.unused()](Balance& balance) { balance.may_trade(amount); });
    }
  }
  const OpenUse open = open_use();
  const double most = closes ? kEndless : open.most + in_flight() + unclosed_;
  double unheard = unclosed_ - (branches_.is_certain() ? open.surely + open.refunding : 0);
  for (auto& [id, one] : open_) {
    one.outlook.open.widen({open.surely, most});
    one.outlook.previously_open = std::min(one.outlook.previously_open, open.surely_before);
    unheard += one.ask.peek || (one.ask.stays_open && !has_just_changed()) ? 0 : one.ask.cost;
  }
  branches_.each([&](const Balance& balance) {
    const Terms& terms = balance.terms();
    const double settled = balance.used().most + unheard;
    if (terms.quota && settled > 0) {
      notices_.may_reach(balance, 100 * settled / balance.billing(true).quotas.least);
    }
    if (!open_.empty() && terms.has_bucket() &&
        balance.left().least - unheard <= kNearlyGone * terms.burst + kRounding) {
      notices_.may_reach(balance, 100);
    }
  });
}

void Key::expect_notices(Era made) {
  if (!branches_.is_certain() || made != branches_.latest_era()) {
    return;
  }
  double open = unconfirmed_;
  for (const auto& [id, one] : reservations_) {
    open += one.last.window == made.window ? one.cost - one.unused() : 0;
  }
  branches_.each([&](const Balance& balance) {
    notices_.expect(balance, balance.surely_counted() - open, conditions_->now);
    if (reservations_.empty() && open_.empty() && unclosed_ == 0) {
      notices_.expect_of_credit(balance, conditions_->now);
    }
  });
}

// ---- charges ----

void Key::charge(const Open& open, Range taken, bool billed, Era counted, Era last) {
  const Outlook& outlook = open.outlook;
  const double cost = open.ask.cost;
  const double sure = outlook.is_surely_limited() && outlook.burst.least > 0 ? taken.least : 0;
  const bool in_full = billed && outlook.is_surely_limited() && !outlook.may_be(Outlook::kChange);
  // What nothing could take is paid by the refunds of calls that are open.
  const double refundable = open_use().most + in_flight() + refunds_near(open);
  const bool is_owed = outlook.may_be(Outlook::kCharge) && outlook.window_ends.least != kEndless;
  const double most = std::min(cost, taken.most + (is_owed ? refundable : 0));
  const Pots drawn = outlook.drawn({std::clamp(outlook.left.least, 0.0, sure), most});
  branches_.each([&](Balance& balance) {
    balance.spend(
        draw(balance, outlook, drawn, {balance.may_have_counted(open.asked) ? 0 : sure, most}),
        outlook.first, open.asked, outlook.refill, outlook.refill);
    balance.may_lose(outlook.priced && cost > 0 ? kEndless : 0);
    balance.count({in_full ? cost : sure, cost}, counted, last);
    balance.overdraw({std::max(0.0, sure - std::max(refunds_near(open), outlook.left.most)),
                      std::max(0.0, most - std::max(0.0, outlook.left.least))},
                     outlook.first);
  });
  sliding_.charge(most, open.asked);
  moved_.push_back({.at = conditions_->now, .spent = taken.most});
  for (auto& [id, other] : open_) {
    other.outlook.charged += taken.most;
  }
}

// ---- settlements ----

void Key::settle(RequestId id, double cost) {
  update();
  const auto found = reservations_.find(id);
  if (found == reservations_.end()) {
    return;
  }
  Reservation& one = found->second;
  slots_.may_end(id);
  if (std::exchange(one.actual, cost)) {
    return;  // a renewal has announced it
  }
  sliding_.may_refund(id, one.cost - cost);
  if (cost > one.cost) {
    ask(id | kExcess, {.cost = cost - one.cost, .charge = true});
  }
  disturb();
  branches_.each([&](Balance& balance) {
    if (cost < one.cost) {
      balance.may_refund({one.unused(), one.first, one.last, one.drawn});
      balance.may_regain(one.priced ? kEndless : 0);
    }
  });
  update();
}

void Key::prolong(RequestId id) {
  if (const auto found = reservations_.find(id); found != reservations_.end()) {
    found->second.renewed = true;
    update();
  }
}

std::string Key::settle_excess(RequestId id, const Reservation& one, const Settlement& reply) {
  Open& excess = open_.at(id);
  Outlook& outlook = excess.outlook;
  const double cost = excess.ask.cost;
  const bool may_be_kept = one.kept || outlook.window_ends.least != kEndless ||
                           (!one.billed && changed_at_ + change_spreads_ > one.asked);
  if (may_be_kept && one.first.window != outlook.last.window) {
    outlook.reach_back(one.first);
  }
  const bool may_be_unheard = outlook.may_be(Outlook::kTrouble) && reply.overdraft >= cost;
  if (reply.verdict != Settlement::Verdict::kDone ||
      (may_be_kept ? !one.is_kept() : may_be_unheard)) {
    outlook.first = std::min(outlook.first, one.first);
    give_up(id);
    return {};
  }
  const bool is_plain = !one.free && !one.priced && !one.moves && one.first == outlook.last;
  const std::string wrong = is_plain ? judge_excess(outlook, cost, reply.overdraft) : "";
  outlook.may |= one.free ? Outlook::kExempt : 0;
  const bool has_bucket = outlook.burst.most > 0 || outlook.may_be(Outlook::kBlocked);
  const Range taken = Range::of(has_bucket ? cost - reply.overdraft : 0);
  const Open done = open_.extract(id).mapped();
  if (one.is_kept()) {
    charge(done, taken, true, one.first, one.last);
    return wrong;
  }
  // Of a call that no owner keeps, only an excess that is not charged is billed in its
  // reservation's window.
  const bool is_charged = done.outlook.may_be(Outlook::kCharge) && reply.overdraft < cost;
  charge(done, taken, one.billed != nullptr, is_charged ? done.outlook.first : one.first);
  return wrong;
}

std::string Key::settled(RequestId id, const Settlement& reply) {
  using Verdict = Settlement::Verdict;
  update();
  const auto found = reservations_.extract(id);
  if (!found) {
    return {};
  }
  const Reservation& one = found.mapped();
  const bool is_done = reply.verdict == Verdict::kDone;
  settled_at_ = conditions_->now;
  const auto untaken = open_.contains(id | kExcess) ? settle_excess(id | kExcess, one, reply) : "";
  if (open_.contains(id | kMoved)) {
    give_up(id | kMoved);
  }
  if (!is_done && reply.verdict != Verdict::kDoneBefore) {
    // It may still arrive, so no answer tells the level for sure.
    open_[id] = {.ask = {.cost = 0}, .asked = conditions_->now, .ended = conditions_->now};
    unclosed_ += one.cost;
    unconfirmed_ += one.cost - one.unused();
    return reply.verdict == Verdict::kRefused && one.is_kept() && !one.has_slot
               ? "its owner keeps the call, and any node settles it"
               : "";
  }
  slots_.end(id);
  unclosed_ += one.is_kept() ? 0 : one.cost;
  // The reply leaves out what an ended window has got back of its quota.
  const bool has_ended = one.last.window < branches_.latest_era().window && branches_.is_certain();
  const double refunded = one.is_kept() && !one.free && has_ended ? one.unused() : reply.refunded;
  const Refund sure{sliding_.of_bucket(refunded, one.kept), one.first, one.last};
  branches_.each([&](Balance& any) { any.refunded(sure, one.unused(), one.billed != nullptr); });
  moved_.push_back(
      {.at = conditions_->now, .refunded = is_done && !one.kept ? refunded : one.unused()});
  const bool is_steady = one.is_kept() && !one.free && changed_at_ + change_spreads_ < one.asked &&
                         one.first == branches_.latest_era();
  if (is_steady && *one.actual > 0) {
    expect_notices(one.first);
  }
  update();
  const double least = is_steady ? one.unused()
                       : one.due && !conditions_->troubled()
                           ? std::clamp(one.room - 1, 0.0, one.unused())
                           : 0;
  const bool lowers_window = is_done && !one.free && sliding_.refunded(id, one.unused(), one.asked);
  const Range due{lowers_window ? one.unused() : least, one.free && one.billed ? 0 : one.unused()};
  return !is_done || due.contains(reply.refunded)
             ? untaken
             : to_text(reply.refunded) + " were refunded, expected " + to_text(due);
}

// ---- reports ----

void Key::report(RequestId id, double used) {
  update();
  disturb();
  Open& open = open_.at(id);
  open.reported = {std::min(open.ask.cost, used), used};
  open.ask.cost = std::max(open.ask.cost, used);
  open.ask.charge = used > 0;
  open.ask.stays_open = open.ask.stays_open && used == 0;
  asked_at_ = conditions_->now;
  unclosed_ = open.outlook.strict ? unclosed_ : kEndless;  // each copy may add to the error
  update();
}

// A quota that has counted the report has the call once, at its final cost, wherever the request
// got to.
std::string Key::reported(RequestId id, std::optional<bool> counted) {
  update();
  Open& open = open_.at(id);
  Outlook& outlook = open.outlook;
  const Range used = open.reported;
  if (outlook.first.window != outlook.last.window) {
    outlook.reach_back(outlook.first);
  }
  const bool is_plain = outlook.keeps_calls && outlook.is_surely_limited() &&
                        !outlook.may_be(Outlook::kChange) && !outlook.may_be(Outlook::kShadow) &&
                        !outlook.may_be(Outlook::kLackRoom);
  if (counted != true || !is_plain || !(outlook.strict || used.most > 0)) {
    const bool is_due = counted == false && is_plain && outlook.strict &&
                        !conditions_->memory_cap && !conditions_->forgets_calls;
    unclosed_ = is_plain && counted == true ? unclosed_ : kEndless;
    if (counted == false && is_plain && outlook.first == outlook.last && !may_have_advances()) {
      // The quota cannot tell whether it has the call, and says so in its error.
      open.ask.stays_open = true;
      unconfirmed_ += used.most;
      branches_.each([&](Balance& balance) { balance.count(Range::of(used.most), outlook.first); });
    }
    give_up(id);
    return is_due ? "a strict quota counts every report" : "";
  }
  Open done = open;
  done.ask.cost = used.most;
  const double returned = open.ask.cost - used.most;
  open.ask = {.cost = 0};  // a late copy of its request may still count towards a ban
  open.ended = conditions_->now;
  charge(done, {outlook.left.least >= used.most ? used.least : 0, used.most}, true, outlook.first);
  branches_.each([&](Balance& balance) {
    balance.may_trade(balance.purse().present().follow_use ? 0 : returned);
  });
  if (used.most > 0 && outlook.first == outlook.last) {
    expect_notices(outlook.first);
  }
  update();
  return {};
}

}  // namespace brigade::sim::model
