#include "sim/model/key.h"

#include <algorithm>

namespace brigade::sim::model {
namespace {

using Kind = Terms::Kind;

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
// An owner hears within so long that a request does not wait after all (protocol 15.3).
constexpr double kWaitEnds = 0.15;
constexpr double kLeastEstimate = 1e-6;    // protocol 6.12
constexpr std::int64_t kFollowedKeys = 8;  // of one limit

double spent_by(const auto& all) {
  double sum = 0;
  for (const auto& one : all) {
    sum += one.spent;
  }
  return sum;
}

// A key may be of a limit that had shares, and those wait for the lease of a transfer.
bool awaits_counters(const Balance& balance, const Conditions& conditions, double changed_at,
                     double change_spreads) {
  return balance.terms().quota && changed_at > conditions.transferred_at &&
         conditions.now < conditions.transferred_at + kTransferLasts + change_spreads;
}

// Whether a refund is under way.
bool refunds(const auto& reservations) {
  return std::ranges::any_of(
      reservations, [](const auto& one) { return one.second.actual && one.second.unused() > 0; });
}

// A try may overtake the refund of the try before it, if that has a long way (protocol 15.6).
double most_held(const Ask& ask, const Conditions& conditions) {
  return ask.peek ? 0 : ask.cost * (ask.retakes && conditions.has_regions ? 2 : 1);
}

// The refund of an earlier take is retried if a fault loses it (protocol 6.10). Until it arrives,
// that take is like a request whose tokens are given back.
void add_earlier_takes(auto& requests, const Conditions& conditions) {
  constexpr double kStaysFresh = 0.25;
  constexpr unsigned kRetakeShift = 56;
  for (auto& [id, open] : requests) {
    while (open.ask.retakes && !open.ended && conditions.troubled() &&
           conditions.now > open.asked + kStaysFresh * ((2U << open.retakes) - 1)) {
      ++open.retakes;
      auto& earlier = requests[id | (RequestId{open.retakes} << kRetakeShift)] = open;
      earlier.ended = conditions.now;
      earlier.returned = true;
    }
  }
}

// A rate's reservation stays open if its admission is not told, and refill then reduces the older
// ones first (protocol 3.5, 6.11).
void add_untold(auto& reservations, double cost, double asked) {
  for (auto& [id, one] : reservations) {
    one.untold += one.asked <= asked ? cost : 0;
  }
}

// Whether a key without a place may be refused one.
bool may_lack_room(const Balance& balance, const Conditions& conditions) {
  const auto& limit = balance.settings().limit;
  return conditions.memory_cap ||
         (limit && limit->has("max_keys") &&
          (conditions.crowded || limit->number("max_keys") < kFollowedKeys));
}

}  // namespace

Key::Key(const Conditions& conditions, const std::string& name)
    : conditions_(&conditions),
      branches_(conditions, name),
      sliding_(conditions),
      bans_(conditions),
      change_spreads_((name.empty() ? kSharesReturn : kChangeSpreads) +
                      (conditions.has_regions ? kFarChangeSpreads : 0)) {}

double Key::in_flight() const {
  double sum = 0;
  for (const auto& [id, open] : open_) {
    sum += most_held(open.ask, *conditions_);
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
    if (!open.returned || open.outlook.may_be(Outlook::kTrouble) ||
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
  add_earlier_takes(open_, *conditions_);
  double returnable = 0;
  for (const auto& [id, open] : open_) {
    returnable += open.ask.returnable && !open.ask.peek ? open.ask.cost : 0;
    if (open.ask.pause > 0) {
      bans_.may_pause(open.ask.pause + kLingers);  // a late copy begins it again
    }
  }
  for (const auto& [id, one] : reservations_) {
    returnable += one.unused();
  }
  raised_at_ = returnable > 0 ? now : raised_at_;
  std::erase_if(moved_,
                [&](const Moved& one) { return one.at < conditions_->troubled_since - kUnlogged; });
  branches_.each([&](Balance& balance) {
    const Terms& terms = balance.terms();
    lent_until_ = balance.settings().shares_by_hand ? changed_at_ + kTransferLasts : lent_until_;
    if (returnable > 0 && now < changed_at_ + kLingers) {
      balance.may_return(returnable);
    }
    if (returnable == 0 && open_.empty()) {
      balance.purse().settle_down(open_use().most);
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
    sliding_.follow(balance, branches_.is_certain());
    follow_reservations(balance);
    notices_.follow_quota(balance);
  });
  follow_open_use();
  std::erase_if(unqueued_, [&](const Moved& one) { return one.at + kWaitEnds <= now; });
  const double under_way =
      in_flight() + spent_by(unqueued_) + (advanced_.empty() ? 0 : unsettled());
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
  branches_.each([&](const auto& one) { outlook.add_pots(one, others, refunds(reservations_)); });
  if (open.ended) {
    return;  // no answer is left to judge
  }
  branches_.each([&](const Balance& balance) {
    const Range level = sliding_.left(balance);
    if (!balance.awaits_plan()) {
      outlook.add(balance, level, open.ask, others);
    }
    const Terms& terms = balance.terms();
    const bool grows = terms.slots > 0 || (terms.sliding && conditions_->memory_cap);
    const bool placed =
        has_place_ && terms.has_bucket() && !grows && level.most < terms.burst - kRounding;
    note(Outlook::kLackRoom, may_lack_room(balance, *conditions_) && !placed);
    note(Outlook::kChange, awaits_counters(balance, *conditions_, changed_at_, change_spreads_));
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
  Open& open = open_.at(id);
  open.ended = conditions_->now;
  if (open.ask.peek) {
    return static_cast<void>(open_.erase(id));
  }
  if (open.ask.returnable) {
    branches_.each([&](Balance& balance) {
      balance.may_trade(balance.purse().present().follow_use ? 0 : open.ask.cost);
    });
  }
  bans_.may_count(ban_rule_);  // its refusal may have come already
}

void Key::may_have_taken(RequestId id, const Open& open) {
  const bool is_kept = open.outlook.keeps_calls && !open.outlook.may_be(Outlook::kChange);
  const Range cost{0, is_kept && open.ask.repeats ? 0 : open.ask.cost};
  // A reservation that nobody was told of is called off, or else it is in the bill's error.
  const bool is_use = !is_kept || !open.ask.stays_open || may_have_advances();
  unclosed_ += cost.most;
  sliding_.add(cost.most, open.asked, false);
  add_untold(reservations_, open.ask.reserves ? cost.most : 0, open.asked);
  branches_.each([&](Balance& balance) {
    balance.spend(draw(balance, open.outlook, open.outlook.drawn(cost), cost), open.outlook.first,
                  open.asked);
    balance.may_lose(open.outlook.priced && cost.most > 0 ? kEndless : 0);
    balance.count(is_use ? cost : Range(), open.outlook.first);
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
  if (told.outcome == "unasked" || (told.outcome == "server_busy" && !told.shadow)) {
    return turn_away(id, told);
  }
  std::string wrong = judge(open.ask, open.outlook, told);
  wrong = wrong.empty() ? judge_ban(open, told) : wrong;
  wrong = wrong.empty()
              ? judge_window(open.outlook, told, *conditions_, open.asked, open.asked_wall)
              : wrong;
  // While no leader answers, a node may refuse a slot by itself and call the request off.
  const bool called_off = told.outcome == "no_slot" && (open.outlook.may_be(Outlook::kTrouble) ||
                                                        open.outlook.may_be(Outlook::kAbsent));
  if (open.ask.repeats && told.outcome == "admitted" && open.outlook.may_be(Outlook::kChange)) {
    may_have_taken(id, open);
  }
  if (told.outcome == "unavailable" || told.outcome == "returned" || called_off) {
    open_.at(id).returned = told.outcome == "returned";
    if (open_.at(id).returned) {
      bans_.may_count(ban_rule_);  // its own limit may have refused it too
    }
    if (called_off && told.shadow && open.ask.reserves) {
      reserve(id, open, {}, true, false);  // its client goes on, and settles it
    }
    give_up(id);
    return wrong;
  }
  open_.erase(id);
  // A ceiling may send a request away during its first try.
  if (told.nearly_waited && (!told.first_try || open.outlook.ceilings)) {
    unqueued_.push_back({.at = conditions_->now, .spent = open.ask.cost});
  }
  const std::string excess = open.ask.peek ? "" : take(id, open, told);
  wrong = wrong.empty() ? excess : wrong;
  wrong =
      wrong.empty() ? sliding_.judge(open.ask, open.outlook, told, open.asked, open.alone) : wrong;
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

// A ceiling's refusal takes nothing and counts for no ban. But it may end the wait of a request
// that holds tokens of some of its limits, or whose limit has changed since it began.
std::string Key::turn_away(RequestId id, const Told& told) {
  Open& open = open_.at(id);
  const std::string wrong = told.outcome == "unasked" ? "" : judge(open.ask, open.outlook, told);
  if (!told.at_once && open.outlook.may_be(Outlook::kChange)) {
    bans_.may_count(ban_rule_);
  }
  if (!told.at_once && open.ask.with_others) {
    open.returned = true;
    give_up(id);
  } else {
    open_.erase(id);
  }
  return wrong;
}

std::string Key::take(RequestId id, const Open& open, const Told& told) {
  const Outlook& outlook = open.outlook;
  const double cost = open.ask.cost;
  const bool admitted = told.outcome == "admitted";
  if (open.ask.charge) {
    const double taken = told.overdraft && told.outcome != "exempt" ? cost - *told.overdraft : 0;
    charge(open, Range::of(std::max(0.0, taken)), told.overdraft.has_value(), outlook.first);
    return taken < 0 ? "its overdraft is more than its cost" : "";
  }
  if (open.ask.repeats) {
    return admitted || open.ask.costlier || outlook.may_be(Outlook::kChange)
               ? ""
               : "its id was admitted before";
  }
  const bool is_free = !admitted && (told.shadow || told.outcome == "exempt");
  const bool is_counted = is_free && count_free_use(open);
  if (is_free && open.ask.reserves) {
    reserve(id, open, {}, true, is_counted);  // the excess of its settlement may be charged
  } else if (is_free && (outlook.slots.most > 0 || outlook.slots.least > 0)) {
    unclosed_ += cost;  // a limit with slots keeps every call open
    unconfirmed_ += cost;
  }
  if ((admitted || is_free) && open.ask.with_others && !open.ask.reserves) {
    closed_at_ = conditions_->now;
  }
  if (!admitted) {
    return {};
  }
  const bool is_steady = cost > 0 && !outlook.may_be(Outlook::kChange);
  if (is_steady && outlook.keeps_calls && branches_.is_certain()) {
    branches_.each([&](const Balance& balance) {
      notices_.arm(balance, balance.used().most + in_flight() + unclosed_);
    });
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
  moved_.push_back({.at = conditions_->now, .spent = cost});
  sliding_.add(cost, open.asked, sure > 0, id);
  if (open.ask.reserves && cost == 0) {
    sliding_.add(kLeastEstimate, open.asked, false);
    branches_.each([&](Balance& balance) { balance.count({0, kLeastEstimate}, outlook.first); });
  }
  has_place_ = is_steady;
  if (open.ask.reserves || outlook.slots.most > 0) {
    reserve(id, open, drawn, false, true);
  }
  if (is_steady) {
    expect_notices(outlook.first);
  }
  if (sure > 0 && !(outlook.may_draw() && outlook.may_be(Outlook::kChange)) &&
      lacks > outlook.burst.most + outlook.charged + kRounding) {
    return "with it, " + to_text(lacks) + " are spent of a burst of " + to_text(outlook.burst);
  }
  return outlook.slots.most > 0 ? take_slot(id, open) : "";
}

// ---- operators ----

void Key::begin(const Command& command) {
  update();
  branches_.begin(command);
  if (command.tops_up) {
    notices_.may_top_up();
  }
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
  saved.sliding_.widen(present.sliding_);
  saved.bans_ = present.bans_;
  saved.bans_.may_end();
  saved.open_.clear();
  branches_.each([&](const Balance& balance) {
    saved.expires_ =
        saved.expires_ || (balance.settings().next_expiry() != kEndless && !balance.terms().quota);
  });
}

void Key::age(double seconds) {
  sliding_.doubt();
  branches_.each([&](Balance& balance) { balance.may_regain(seconds * balance.fastest_rate()); });
}

void Key::restore(const Key& saved) {
  branches_ = saved.branches_;
  sliding_.restore(saved.sliding_);
  bans_.restore(saved.bans_);
  notices_.restore(saved.notices_);
  unclosed_ = kEndless;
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
  slots_.may_pause(conditions_->calm_until(), conditions_->now);  // S7
  sliding_.stall(conditions_->stall());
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
  const double refunds = moved_since(conditions_->troubled_since - kUnlogged).refunded;
  branches_.each([&](Balance& balance) {
    if (has_counted_all_) {
      balance.lose_free_use();
    }
    balance.lose_owner(in_flight() + refunds, withheld,
                       conditions_->troubled_since < asked_at_ + kInUse);
    const auto& limit = balance.settings().limit;
    const bool is_strict = limit && limit->has("strict");
    unclosed_ = is_strict && conditions_->troubled_since > changed_at_ + 1 ? unclosed_ : kEndless;
    if (is_strict) {
      return;
    }
    for (auto& [id, one] : reservations_) {
      one.due = false;
      one.lost = true;
      one.billed = one.kept ? one.billed : nullptr;
    }
    // The notice of a settlement that is lost comes with the key's next request.
    if (conditions_->troubled_since < std::max(closed_at_, settled_at_) + kLingers) {
      notices_.forget(conditions_->troubled_since - kLingers);
    }
  });
  if (with_slots &&
      (conditions_->troubled_since < marked_at_ + kUnlogged || slots_.in_flight(now).most > 0)) {
    slots_.block(std::max(now, conditions_->calm_from) + hold_.most * 1.01 + kSlotsEndLate);
  }
  sliding_.stall(kUnloggedRefill, withheld > 0);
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
    balance.purse().present().follow_use = false;
  });
  slots_.may_all_end();
  sliding_.doubt();
  bans_.may_end();
  notices_.forget(lag_from - kLingers);
  unclosed_ = kEndless;
  for (auto& [id, one] : reservations_) {
    one.due = false;
    one.billed = nullptr;
  }
}

}  // namespace brigade::sim::model
