#include "sim/model/key.h"

#include <algorithm>

namespace brigade::sim::model {
namespace {

using Kind = Terms::Kind;

// In a calm cluster, a request acts at most so long after its client has heard the last of it.
constexpr double kLingers = 1;
// A node leases the tokens of a key that it forwards about 20 times in a second, and caches its
// refusals. Both end soon after the load.
constexpr std::size_t kHotRequests = 12;
constexpr double kHotWindow = 1.5;
// Nodes hear of a change within so long. Shares and their leases take longer to return.
constexpr double kChangeSpreads = 0.3;
constexpr double kFarChangeSpreads = 1.5;
constexpr double kSharesReturn = 1;
constexpr double kTransferLasts = 2;
// A lost owner may not have logged the refunds of so long ago, nor lowered its marks of slots.
constexpr double kUnlogged = 11;
// A key that was not asked for in so long has nothing logged ahead.
constexpr double kInUse = 6;
// A node sends a copy of a request after so long. Below version 10 the copy may be charged, if the
// request was refused or its limit's kind changes (protocol 6.1).
constexpr double kAskedAgain = 0.199;
constexpr std::int64_t kFollowedKeys = 8;  // of one limit
// The excess of a settlement is a request of its own.
constexpr RequestId kExcess = RequestId{1} << 62U;

}  // namespace

Key::Key(const Conditions& conditions, const std::string& name)
    : conditions_(&conditions),
      branches_(conditions, name),
      bans_(conditions),
      change_spreads_((name.empty() ? kSharesReturn : kChangeSpreads) +
                      (conditions.has_regions ? kFarChangeSpreads : 0)) {}

double Key::in_flight() const {
  double sum = 0;
  for (const auto& [id, open] : open_) {
    sum += open.ask.peek ? 0 : open.ask.cost;
  }
  return sum;
}

bool Key::is_hot() const {
  return conditions_->now < hot_until_;
}

bool Key::is_quiet() const {
  const bool settling = std::ranges::any_of(
      reservations_, [](const auto& one) { return one.second.actual.has_value(); });
  return open_.empty() && !settling && !is_hot() && branches_.is_certain() &&
         !conditions_->troubled();
}

double Key::most_spendable() {
  const bool unheard =
      has_just_changed() ||
      (conditions_->troubled() && changed_at_ + change_spreads_ > conditions_->troubled_since);
  double most = unheard || conditions_->restoring ? kEndless : 0;
  branches_.each([&](const Balance& balance) {
    most = std::max(most, balance.terms().has_bucket() ? balance.left().most : kEndless);
  });
  return most;
}

Key::Moved Key::moved_since(double time) const {
  Moved sum;
  for (const Moved& one : moved_) {
    sum.spent += one.at >= time ? one.spent : 0;
    sum.refunded += one.at >= time ? one.refunded : 0;
  }
  return sum;
}

void Key::disturb() {
  ++disturbances_;
  for (auto& [id, open] : open_) {
    open.alone = false;
  }
}

// A request whose client has heard the last of it acts no more after a while.
void Key::close_ended() {
  for (auto it = open_.begin(); it != open_.end();) {
    const auto& [id, open] = *it;
    if (!open.ended || conditions_->restoring ||
        conditions_->now < std::max(*open.ended, conditions_->calm_from) + kLingers) {
      ++it;
      continue;
    }
    const bool returns_late =
        conditions_->old_version && open.outlook.first.window != branches_.latest_era().window;
    if (!open.returned || returns_late || open.outlook.may_be(Outlook::kTrouble) ||
        open.outlook.may_be(Outlook::kChange)) {
      may_have_taken(id, open);
    } else if (open.outlook.may_be(Outlook::kBeFull)) {
      // Refill eats into what is refundable (protocol 6.11).
      const double held = *open.ended - open.asked + kChangeSpreads / 10;
      branches_.each([&](Balance& balance) {
        balance.may_lose(std::min(open.ask.cost, held * open.outlook.fastest_rate));
      });
    }
    it = open_.erase(it);
  }
}

void Key::update() {
  const double now = conditions_->now;
  const Era era = branches_.latest_era();
  branches_.update(in_flight());
  raised_at_ = era != branches_.latest_era() || !branches_.is_certain() ? now : raised_at_;
  if (!branches_.is_certain()) {
    changed_at_ = now;
    has_place_ = false;
    disturb();
  }
  if (conditions_->troubled()) {
    disturb();
  }
  bans_.follow_clocks();
  follow_advances(era);
  close_ended();
  double reserved = 0;
  for (const auto& [id, reservation] : reservations_) {
    reserved += reservation.cost;
  }
  double returnable = 0;
  for (const auto& [id, open] : open_) {
    returnable += open.ask.returnable && !open.ask.peek ? open.ask.cost : 0;
  }
  for (const auto& [id, one] : reservations_) {
    returnable += one.actual ? std::max(0.0, one.cost - *one.actual) : 0;
  }
  raised_at_ = returnable > 0 ? now : raised_at_;
  std::erase_if(moved_,
                [&](const Moved& one) { return one.at < conditions_->troubled_since - kUnlogged; });
  branches_.each([&](Balance& balance) {
    const Terms& terms = balance.terms();
    was_above_quota_ = was_above_quota_ || balance.is_above_quota();
    lent_until_ = balance.settings().shares_by_hand ? changed_at_ + kTransferLasts : lent_until_;
    if (returnable > 0 && now < changed_at_ + kLingers) {
      balance.may_return(returnable);
      balance.purse().may_keep(returnable);
    }
    if (returnable == 0 && open_.empty()) {
      balance.purse().settle_down();
    }
    if (is_hot() && terms.kind == Kind::kInMemory && terms.has_bucket()) {
      balance.may_lose(kEndless);
    }
    if (const auto& limit = balance.settings().limit) {
      has_counted_all_ = has_counted_all_ || limit->has("count_all");
      const BanRule rule = ban_rule_of(*limit);
      ban_rule_ = {std::min(ban_rule_.after, rule.after), std::max(ban_rule_.within, rule.within),
                   std::max(ban_rule_.lasts, rule.lasts), std::max(ban_rule_.grow, rule.grow),
                   std::max(ban_rule_.longest, rule.longest)};
      hold_.widen(terms.slots > 0 ? Range::of(limit->seconds("hold", 30'000)) : Range::none());
    }
    for (auto& [id, one] : reservations_) {
      one.due =
          one.due && terms.has_bucket() && branches_.is_certain() && balance.era() == one.first;
      one.billed = bills_alike(one.billed, balance.settings().limit) ? one.billed : nullptr;
      const double lack = one.due ? terms.burst - balance.left().most : 0;
      one.room = one.actual ? one.room : std::min(one.room, lack - (reserved - one.cost));
    }
  });
  const double under_way = in_flight() + (advanced_.empty() ? 0 : unsettled());
  const double slots = open_.empty() ? 0 : slots_.in_flight(now).most;
  for (auto& [id, open] : open_) {
    look(open, under_way - (open.ask.peek ? 0 : open.ask.cost), slots);
  }
}

// `others`: the cost of the other requests that are under way. `slots`: the most that are taken.
void Key::look(Open& open, double others, double slots) {
  const double now = conditions_->now;
  Outlook& outlook = open.outlook;
  const auto note = [&](unsigned what, bool holds) {
    outlook.may = static_cast<std::uint16_t>(outlook.may | (holds ? what : 0));
  };

  note(Outlook::kTrouble, conditions_->troubled());
  note(Outlook::kChange, has_just_changed());
  open.slot_may_end |= branches_.command() != nullptr && branches_.command()->may_end_slots;
  branches_.each([&](const Balance& balance) { outlook.add_pots(balance, others); });
  if (open.ended) {
    return;  // no answer is left to judge
  }
  branches_.each([&](const Balance& balance) {
    outlook.add(balance, open.ask, others);
    const Terms& terms = balance.terms();
    const auto& limit = balance.settings().limit;
    const bool placed = has_place_ && terms.has_bucket() && terms.slots == 0 &&
                        balance.left().most < terms.burst - kRounding;
    const bool few = limit && limit->has("max_keys") &&
                     (conditions_->crowded || limit->number("max_keys") < kFollowedKeys);
    note(Outlook::kLackRoom, (few || conditions_->memory_cap) && !placed);
    note(Outlook::kChange, balance.awaits_counters());
    note(Outlook::kHideLevel | Outlook::kLackTokens, is_hot() && terms.kind == Kind::kInMemory);

    note(Outlook::kCache, is_hot() && terms.kind != Kind::kStrict);
  });
  // A busy key is refused for a second by what its owner said.
  note(Outlook::kHideLevel, may_have_advances());
  note(Outlook::kLackTokens, may_have_advances() && is_hot());
  outlook.refill = (now - open.asked) * outlook.fastest_rate;
  note(Outlook::kLackTokens, outlook.may_be(Outlook::kCache) && now < raised_at_ + kChangeSpreads);
  outlook.most_in_flight =
      std::max(outlook.most_in_flight, slots + static_cast<double>(open_.size()) - 1);
}

// ---- clients ----

void Key::ask(RequestId id, const Ask& ask) {
  const double now = conditions_->now;
  update();
  const bool alone = is_quiet();
  if (!ask.peek) {
    disturb();
    expect_advances();
    asked_at_ = marked_at_ = now;
    asked_.push_back(now);
    std::erase_if(asked_, [&](double at) { return at < now - kHotWindow; });
    hot_until_ = asked_.size() >= kHotRequests ? now + kHotWindow : hot_until_;
  }
  open_[id] = {.ask = ask, .asked = now, .asked_wall = conditions_->wall.least, .alone = alone};
  update();
}

void Key::give_up(RequestId id) {
  update();
  open_.at(id).ended = conditions_->now;
  if (open_.at(id).ask.peek) {
    open_.erase(id);
  }
}

Range Key::draw(Balance& balance, const Outlook& outlook, const Pots& drawn, Range taken) {
  balance.purse().draw(drawn, balance.era().window == outlook.first.window);
  taken.add(-total(drawn).most, -total(drawn).least);
  return taken;
}

void Key::may_have_taken(RequestId id, const Open& open) {
  const Range cost{0, open.ask.cost};
  branches_.each([&](Balance& balance) {
    balance.spend(draw(balance, open.outlook, open.outlook.drawn(cost), cost), open.outlook.first,
                  open.asked);
    balance.may_lose(open.outlook.priced && cost.most > 0 ? kEndless : 0);
    balance.count(cost, open.outlook.first);
    balance.overdraw({0, open.ask.charge ? cost.most : 0}, open.outlook.first);
  });
  if (open.outlook.slots.most > 0 && open.outlook.may_be(Outlook::kTrouble)) {
    slots_.take(id, {0, conditions_->now + hold_.most});
  }
  bans_.may_count(ban_rule_);
}

std::string Key::answer(RequestId id, const Told& told) {
  update();
  if (told.borrowed && told.outcome == "admitted" && may_have_advances()) {
    advanced_.push_back({.at = conditions_->now, .spent = open_.at(id).ask.cost});
  }
  if (may_be_outdated(told)) {
    Open outdated = open_.extract(id).mapped();
    outdated.outlook.first = std::min(outdated.outlook.first, advanced_in_);
    may_have_taken(id, outdated);
    return {};
  }
  const Open open = open_.at(id);
  std::string wrong = judge(open.ask, open.outlook, told);
  wrong = wrong.empty() ? judge_ban(open, told) : wrong;
  wrong = wrong.empty() ? judge_window(open, told) : wrong;
  // While no leader answers, a node may refuse a slot by itself and call the request off.
  const bool called_off = told.outcome == "no_slot" && (open.outlook.may_be(Outlook::kTrouble) ||
                                                        open.outlook.may_be(Outlook::kAbsent));
  const bool was_repeated =
      conditions_->has_regions && conditions_->now >= open.asked + kAskedAgain;
  const bool has_copy = conditions_->old_version && !open.ask.peek &&
                        (was_repeated || open.outlook.may_be(Outlook::kTrouble));
  if (has_copy && told.outcome == "admitted" && open.outlook.may_be(Outlook::kChange)) {
    may_have_taken(id, open);
  }
  if (told.outcome == "unavailable" || told.outcome == "returned" || called_off ||
      (has_copy && told.outcome != "admitted" && told.outcome != "exempt")) {
    open_.at(id).returned = told.outcome == "returned";
    if (open_.at(id).returned) {
      bans_.may_count(ban_rule_);  // its own limit may have refused it too
    }
    give_up(id);
    return wrong;
  }
  open_.erase(id);
  if (!open.ask.peek) {
    const std::string excess = take(id, open, told);
    wrong = wrong.empty() ? excess : wrong;
  }
  const bool tells_level =
      told.outcome == "empty" || (told.outcome == "admitted" && !open.ask.peek);
  if (tells_level && told.remaining > kRounding && open.alone && !open.ask.repeats &&
      open.outlook.is_surely_limited() && open.outlook.burst.least > 0 &&
      !open.outlook.may_draw() && !open.outlook.may_be(Outlook::kHideLevel) &&
      open.outlook.first == open.outlook.last) {
    branches_.each(
        [&](Balance& balance) { balance.observe(*told.remaining, conditions_->now - open.asked); });
  }
  update();
  return wrong;
}

std::string Key::take(RequestId id, const Open& open, const Told& told) {
  const Outlook& outlook = open.outlook;
  const double cost = open.ask.cost;
  const bool admitted = told.outcome == "admitted";
  if (open.ask.charge) {
    charge(open, told.overdraft && told.outcome != "exempt" ? cost - *told.overdraft : 0,
           told.overdraft.has_value(), outlook.first);
    return {};
  }
  if (open.ask.repeats) {
    return admitted || outlook.may_be(Outlook::kChange) ? "" : "its id was admitted before";
  }
  const bool is_free = !admitted && (told.shadow || told.outcome == "exempt");
  const bool is_counted = is_free && count_free_use(open);
  if (is_free && open.ask.reserves) {
    // It took nothing, but the excess of its settlement may be charged.
    Reservation& one = reservations_[id] = {
        .cost = cost, .first = outlook.first, .last = outlook.last, .free = true};
    branches_.each([&](const Balance& balance) {
      one.billed = is_counted ? balance.settings().limit : nullptr;
    });
  }
  if (!admitted) {
    return {};
  }
  const double refilled = outlook.may_be(Outlook::kBeFull) ? outlook.refill : 0;
  const double sure = outlook.burst.least > 0 && outlook.burst.most > 0 ? cost : 0;
  const Pots drawn = outlook.drawn({sure, cost});
  double lacks = kEndless;
  branches_.each([&](Balance& balance) {
    const Terms& terms = balance.terms();
    const bool counts = terms.has_bucket() && balance.era() == outlook.first;
    const double least = balance.may_have_counted(open.asked) ? 0 : sure;
    lacks = std::min(lacks, counts ? terms.burst - balance.left().most + least - refilled : 0);
    balance.spend(draw(balance, outlook, drawn, {least, outlook.burst.most > 0 ? cost : 0}),
                  outlook.first, open.asked, refilled,
                  outlook.burst.least < outlook.burst.most ? outlook.refill : 0);
    balance.may_lose(outlook.priced && cost > 0 ? kEndless : 0);
    balance.count({outlook.may_be(Outlook::kAbsent) ? 0 : sure, cost}, outlook.first);
  });
  if (cost > 0) {
    expect_notices(outlook);
  }
  moved_.push_back({.at = conditions_->now, .spent = cost});
  closed_at_ = open.ask.returnable && !open.ask.reserves ? conditions_->now : closed_at_;
  has_place_ = cost > 0 && !outlook.may_be(Outlook::kChange);
  if (open.ask.reserves || outlook.slots.most > 0) {
    reservations_[id] = {.cost = cost,
                         .first = outlook.first,
                         .last = outlook.last,
                         .priced = outlook.priced,
                         .due = open.alone && !outlook.may_be(Outlook::kChange) &&
                                !outlook.may_be(Outlook::kHideLevel),
                         .drawn = drawn};
    if (outlook.burst.least > 0 && (cost > 0 || !outlook.may_be(Outlook::kLackRoom)) &&
        !conditions_->old_version && !conditions_->memory_cap &&
        !outlook.may_be(Outlook::kChange) && !outlook.may_be(Outlook::kTrouble)) {
      branches_.each(
          [&](const Balance& balance) { reservations_[id].billed = balance.settings().limit; });
    }
  }
  if (sure > 0 && !(outlook.may_draw() && outlook.may_be(Outlook::kChange)) &&
      lacks > outlook.burst.most + outlook.charged + kRounding) {
    return "with it, " + to_text(lacks) + " are spent of a burst of " + to_text(outlook.burst);
  }
  return outlook.slots.most > 0 ? take_slot(id, open) : "";
}

void Key::charge(const Open& open, double taken, bool billed, Era counted) {
  const Outlook& outlook = open.outlook;
  const double cost = open.ask.cost;
  const double sure = outlook.is_surely_limited() && outlook.burst.least > 0 ? taken : 0;
  const bool in_full = billed && !conditions_->old_version && outlook.is_surely_limited() &&
                       !outlook.may_be(Outlook::kChange);
  const Pots drawn = outlook.drawn({std::clamp(outlook.left.least, 0.0, sure), taken});
  branches_.each([&](Balance& balance) {
    balance.spend(
        draw(balance, outlook, drawn, {balance.may_have_counted(open.asked) ? 0 : sure, taken}),
        outlook.first, open.asked, outlook.refill, outlook.refill);
    balance.may_lose(outlook.priced && cost > 0 ? kEndless : 0);
    balance.count({in_full ? cost : sure, cost}, counted);
    balance.overdraw({std::max(0.0, sure - std::max(refunds_near(open), outlook.left.most)),
                      std::max(0.0, taken - std::max(0.0, outlook.left.least))},
                     outlook.first);
  });
  moved_.push_back({.at = conditions_->now, .spent = taken});
  for (auto& [id, other] : open_) {
    other.outlook.charged += taken;
  }
}

void Key::settle(RequestId id, double cost) {
  update();
  const auto found = reservations_.find(id);
  if (found == reservations_.end()) {
    return;
  }
  Reservation& one = found->second;
  slots_.may_end(id);
  if (cost > one.cost) {
    ask(id | kExcess, {.cost = cost - one.cost, .charge = true});
  }
  one.actual = cost;
  disturb();
  branches_.each([&](Balance& balance) {
    if (cost < one.cost) {
      balance.may_refund(one.cost - cost, one.first, one.last);
      balance.purse().may_give_back(one.drawn, one.cost - cost);
      balance.may_regain(one.priced ? kEndless : 0);
    }
  });
  update();
}

std::string Key::settled(RequestId id, const std::optional<Settlement>& reply) {
  update();
  const auto found = reservations_.extract(id);
  if (!found) {
    return {};
  }
  const Reservation& one = found.mapped();
  const double unused = std::max(0.0, one.cost - *one.actual);
  if (!reply) {
    // It may still arrive, so no answer tells the level for sure.
    open_[id] = {.ask = {.cost = 0}, .asked = conditions_->now, .ended = conditions_->now};
    if (open_.contains(id | kExcess)) {
      give_up(id | kExcess);
    }
    return {};
  }
  slots_.end(id);
  if (const auto asked = open_.find(id | kExcess);
      asked != open_.end() && asked->second.outlook.may_be(Outlook::kTrouble) &&
      reply->overdraft >= asked->second.ask.cost) {
    asked->second.outlook.first = std::min(asked->second.outlook.first, one.first);
    give_up(id | kExcess);  // its owner may not have answered
  } else if (const auto excess = open_.extract(id | kExcess)) {
    excess.mapped().outlook.may |= one.free ? Outlook::kExempt : 0;
    const bool has_bucket =
        excess.mapped().outlook.burst.most > 0 || excess.mapped().outlook.may_be(Outlook::kBlocked);
    // An excess that is not charged is billed in its reservation's window.
    const Outlook& outlook = excess.mapped().outlook;
    charge(excess.mapped(), has_bucket ? excess.mapped().ask.cost - reply->overdraft : 0,
           one.billed != nullptr,
           outlook.may_be(Outlook::kCharge) && reply->overdraft < excess.mapped().ask.cost
               ? outlook.first
               : one.first);
  }
  branches_.each([&](Balance& balance) {
    balance.purse().gave_back(one.drawn, has_just_changed() ? 0 : reply->refunded,
                              balance.era().window == one.first.window);
    balance.refunded(std::max(0.0, reply->refunded - total(one.drawn).most), unused,
                     one.billed != nullptr, one.first, one.last);
  });
  moved_.push_back({.at = conditions_->now, .refunded = reply->refunded});
  update();
  const Range due{one.due && !conditions_->troubled() ? std::clamp(one.room - 1, 0.0, unused) : 0,
                  one.free && one.billed ? 0 : unused};
  return due.contains(reply->refunded)
             ? ""
             : to_text(reply->refunded) + " were refunded, expected " + to_text(due);
}

// ---- operators ----

void Key::begin(const Command& command) {
  update();
  branches_.begin(command);
  if (command.may_end_slots) {
    slots_.may_all_end();
  }
  if (command.lifts_ban || command.may_end_ban) {
    bans_.may_be_lifted();
  }
  update();
}

void Key::end(Effect effect) {
  update();
  if (branches_.command()->lifts_ban && effect == Effect::kDone && open_.empty()) {
    bans_.lifted(branches_.command()->deletes);
  }
  branches_.end(effect);
}

void Key::save_to(Key& saved) {
  saved.update();
  Key present = *this;
  for (const auto& [id, open] : open_) {
    present.may_have_taken(id, open);
  }
  present.lose_advances();
  saved.branches_.widen(present.branches_);
  saved.bans_ = present.bans_;
  saved.bans_.may_end();
  saved.open_.clear();
  branches_.each([&](const Balance& balance) {
    saved.expires_ =
        saved.expires_ || (balance.settings().next_expiry() != kEndless && !balance.terms().quota);
  });
}

void Key::age(double seconds) {
  branches_.each([&](Balance& balance) { balance.may_regain(seconds * balance.fastest_rate()); });
}

void Key::restore(const Key& saved) {
  branches_ = saved.branches_;
  bans_ = saved.bans_;
  reached_ = saved.reached_;
  slots_.may_all_end();
  slots_.block(open_.empty() ? 0 : conditions_->now + hold_.most);
  // The saved key has heard of a crash, but not of the requests that it met.
  if (std::ranges::any_of(open_, [&](const auto& one) { return one.second.asked <= lost_at_; })) {
    branches_.each([&](Balance& balance) { balance.lose_owner(in_flight(), 0, true); });
  }
  restore_requests();
  changed_at_ = lost_at_ = conditions_->now;
  has_place_ = false;
  // A restore refills by a timed override until then, also if that has ended.
  branches_.each([&](Balance& balance) {
    balance.may_exceed("restore", saved.expires_ ? kEndless : 0);
    balance.may_lose(saved.expires_ ? conditions_->now * balance.fastest_rate() : 0);
    balance.may_inherit_emptiness();
  });
  for (auto& [id, one] : reservations_) {
    one.due = false;
    one.billed = nullptr;
  }
  disturb();
  update();
}

// ---- faults ----

void Key::hand_over() {
  update();
  disturb();
  // A new leader keeps the marks of slots for as long as if they had just been raised.
  marked_at_ = conditions_->now < marked_at_ + kUnlogged ? conditions_->now : marked_at_;
  std::ranges::for_each(open_, [](auto& one) { one.second.outlook.new_leader = true; });
  const double since = conditions_->troubled() ? conditions_->troubled_since : conditions_->now;
  slots_.may_pause(since, conditions_->now);  // S7
  // A close is not retried, and what it leaves open takes the room of older refunds (6.10).
  for (auto& [id, one] : reservations_) {
    one.due = one.due && conditions_->now > closed_at_ + kChangeSpreads;
  }
  branches_.each([](Balance& balance) { balance.hand_over(); });
  update();
}

void Key::lose_owner(bool with_slots, double withheld) {
  const double now = conditions_->now;
  update();
  lose_advances();
  const double unsure = in_flight() + moved_since(conditions_->troubled_since - kUnlogged).refunded;
  branches_.each([&](Balance& balance) {
    if (has_counted_all_) {
      balance.lose_free_use(unsure);
    }
    balance.lose_owner(unsure, withheld, conditions_->troubled_since < asked_at_ + kInUse);
    for (auto& [id, one] : reservations_) {
      one.due = one.due && balance.terms().kind == Kind::kStrict;
      one.billed = balance.terms().kind == Kind::kStrict ? one.billed : nullptr;
    }
  });
  if (with_slots &&
      (conditions_->troubled_since < marked_at_ + kUnlogged || slots_.in_flight(now).most > 0)) {
    slots_.block(std::max(now, conditions_->calm_from) + hold_.most * 1.01 + kSlotsEndLate);
  }
  bans_.lose_owner();
  lost_at_ = now;
  has_place_ = false;
  update();
}

void Key::may_be_recovered(double lag_from) {
  update();
  const Moved moved = moved_since(lag_from);
  branches_.each([&](Balance& balance) {
    balance.may_exceed("recover", moved.spent);
    balance.may_lose(moved.refunded);
    // The copy may also lack a top-up, or a removal.
    const bool changed = changed_at_ >= lag_from;
    balance.purse().doubt(changed ? kEndless : moved.refunded, changed ? kEndless : moved.spent);
  });
  slots_.may_all_end();
  bans_.may_end();
  reached_.clear();
  for (auto& [id, one] : reservations_) {
    one.due = false;
    one.billed = nullptr;
  }
}

}  // namespace brigade::sim::model
