#include "sim/model/request.h"

#include <algorithm>
#include <cmath>
#include <cstddef>

namespace brigade::sim::model {
namespace {

// A node can collect this much of what a spread limit has left, for any request (protocol 6.6).
constexpr double kCollectable = 0.5;
// A new session's first share may be due for so long after a fault's aftermath (protocol 3.3).
constexpr double kFirstShareDue = 1;
// And its first tokens for so long: 5/3 tau from the election, less that aftermath.
constexpr double kFirstTokensDue = 3;
// A server is back within so many seconds of its recovery (protocol 10.4).
constexpr double kCeilingLifted = 15;
// The most that a waiting request with short texts counts for each of its limits (protocol 15.4).
constexpr double kWaiterBytes = 4096;

// Where there may be debt, even a cost of 0 needs something left.
double needed(const Ask& ask, const Outlook& outlook) {
  return std::max(ask.cost, outlook.may_be(Outlook::kCharge) ? 2 * kRounding : 0);
}

std::string judge_admission(const Ask& ask, const Outlook& outlook) {
  // A shard may copy a deleted limit again until its leader hears of the deletion (protocol 4.8).
  const bool revived = outlook.may_be(Outlook::kAbsent) && outlook.may_be(Outlook::kTrouble);
  if (!outlook.may_be(Outlook::kLimited) && !ask.repeats && !revived) {
    return "the key is blocked or exempt, or its limit is deleted";
  }
  const double kept = outlook.may_be(Outlook::kHideLevel) ? 0 : outlook.kept.least;
  const bool fits = std::max(0.0, outlook.left.most - kept) + kRounding >= ask.cost;
  return fits || outlook.burst.least == 0 || ask.repeats || outlook.may_be(Outlook::kAbsent)
             ? ""
             : "at most " + to_text(outlook.left.most) + " were left";
}

std::string judge_refusal(const Ask& ask, const Outlook& outlook, const Told& told) {
  const std::string& reason = told.outcome;
  const auto unless = [](bool possible, const std::string& why) { return possible ? "" : why; };
  const bool has_bucket = outlook.may_be(Outlook::kLimited) && outlook.burst.most > 0;
  // The node that was asked words a refusal by its own copy of the limit, or repeats an earlier
  // one.
  if (outlook.may_be(Outlook::kChange) && reason != "too_many_keys" &&
      (!outlook.is_surely_limited() || outlook.may_be(Outlook::kCache) || outlook.priced ||
       (has_bucket && ask.cost > outlook.burst.least))) {
    return {};
  }
  if (reason == "empty") {
    const bool lacks = outlook.left.least - outlook.kept.most < needed(ask, outlook) + kRounding;
    return unless(has_bucket && (lacks || outlook.may_be(Outlook::kLackTokens)),
                  "at least " + to_text(outlook.left.least) + " were left");
  }
  if (reason == "too_costly") {
    return unless(has_bucket && ask.cost > outlook.burst.least - outlook.kept.most - kRounding,
                  "the burst is " + to_text(outlook.burst));
  }
  if (reason == "no_slot") {
    return unless(outlook.may_be(Outlook::kTrouble) ||
                      (outlook.slots.most > 0 && (outlook.may_be(Outlook::kLackSlots) ||
                                                  outlook.most_in_flight >= outlook.slots.least)),
                  "at most " + to_text(outlook.most_in_flight) + " of " + to_text(outlook.slots) +
                      " slots were taken");
  }
  if (reason == "blocked") {
    return unless(outlook.may_be(Outlook::kBlocked), "the key is not blocked");
  }
  if (reason == "too_many_keys") {
    return unless(outlook.may_be(Outlook::kLackRoom), "the key has its place, or there is room");
  }
  if (reason == "queue_full") {
    return unless(outlook.may_be(Outlook::kQueue) || told.lacked_memory, "no queue can be full");
  }
  const bool unsettled = outlook.may_be(Outlook::kTrouble) || outlook.may_be(Outlook::kChange);
  if (reason == "unknown_limit" || reason == "rejected") {
    return unless(unsettled || outlook.may_be(Outlook::kAbsent), "the limit is declared");
  }
  // A request would borrow or wait for the share, but these need not (protocol 3.3).
  const bool awaits_share = (ask.peek || told.shadow) && outlook.may_be(Outlook::kHideLevel) &&
                            told.calm_for < kFirstShareDue;
  const bool awaits_tokens = outlook.may_be(Outlook::kHideLevel) &&
                             outlook.may_be(Outlook::kLackTokens) &&
                             told.calm_for < kFirstTokensDue;
  return unless(reason != "unavailable" || unsettled || awaits_share || awaits_tokens,
                "nothing is wrong with the cluster");
}

std::string judge_busy(const Ask& ask, const Outlook& outlook, const Told& told) {
  if (ask.remote) {
    return "the request is remote";
  }
  if (told.healthy_for >= kCeilingLifted) {
    return told.healthy_for == kEndless
               ? "the server has always been healthy"
               : "the server has been healthy for " + to_text(told.healthy_for) + " s";
  }
  if (outlook.may_be(Outlook::kTrouble) || outlook.may_be(Outlook::kChange)) {
    return {};  // the node goes by its own copy of the limit
  }
  if (!outlook.may_be(told.shadow ? Outlook::kShadow : Outlook::kEnforced)) {
    return told.shadow ? "the limit is not in shadow mode" : "the limit is in shadow mode";
  }
  return outlook.ceilings ? "" : "the limit has no ceilings";
}

// A repeat is told so, and a larger cost under its id is an error.
std::string judge_id(const Ask& ask, const Outlook& outlook, const Told& told) {
  if (!outlook.keeps_calls || outlook.may_be(Outlook::kChange) || told.outcome == "unavailable") {
    return {};
  }
  if (ask.costlier != (told.outcome == "costlier")) {
    return ask.costlier ? "its id was admitted with a smaller cost" : "its id had no smaller cost";
  }
  if (ask.costlier || ask.retries || told.repeated.value_or(ask.repeats) == ask.repeats) {
    return {};
  }
  return ask.repeats ? "it was not told that it is a repeat" : "it repeats nothing that is billed";
}

}  // namespace

// A limit, and a key within it, gets no more than it leaves free.
bool Company::may_fill(double memory_max) const {
  return memory_max > 0 && (all + of_limit + of_key) * kWaiterBytes > memory_max / 4;
}

void Outlook::add(const Balance& balance, Range level, const Ask& ask, double in_flight) {
  const Terms& terms = balance.terms();
  const auto note = [&](May what, bool holds) { may |= holds ? what : 0; };
  note(static_cast<May>(1U << static_cast<unsigned>(terms.state)), true);
  first = std::min(first, balance.era());
  last = std::max(last, balance.era());
  used.widen({balance.used().least, balance.used().most + in_flight});
  previous.widen({balance.previous().least, balance.previous().most + in_flight});
  Billing present = balance.billing(in_flight > 0);
  present.covered -= in_flight;  // a charge may have left a debt in the window before
  billing.widen(present);
  previous_billing.widen(balance.previous_billing());
  previous_billing.used.widen(in_flight > 0 ? previous_billing.quotas : Range::none());
  window_ends.widen(Range::of(balance.window_ends()));
  const Range listed = total(balance.purse().pots(0));
  const Draws& draws = balance.purse().present();
  const double traded = draws.follow_use ? 0 : std::min(in_flight, total(draws.sums).most);
  credit.widen({listed.least - in_flight, listed.most + traded});
  overage.widen({draws.sums[2].least - traded, draws.sums[2].most + in_flight});
  const auto has = [&](const char* field) {
    return balance.settings().limit && balance.settings().limit->has(field);
  };
  keeps_calls = keeps_calls && has("window");
  strict = strict && has("strict");
  counts_all = counts_all && has("count_all");
  ceilings = ceilings || has("ceilings");
  if (!balance.settings().limit) {
    return;
  }
  const Fields& limit = *balance.settings().limit;
  note(limit.has("shadow") ? kShadow : kEnforced, true);
  note(kCharge, terms.charges || (terms.takes_excess && (ask.reserves || ask.charge)));
  takes_excess = takes_excess && terms.takes_excess;
  debt = std::min(debt, terms.depth() - terms.burst);
  note(kQueue, limit.has("max_waiting") && terms.state != Terms::State::kExempt);
  if (terms.state != Terms::State::kLimited) {
    // A node that has not heard of `in_flight` yet asks for no slot (protocol 9.1).
    slots.widen(limit.has("in_flight") ? Range::none() : Range::of(0));
    return;
  }
  const double part = ask.low_priority ? limit.seconds("priorities.low") : 0;
  burst.widen(Range::of(terms.burst));
  kept.widen(Range::of(part * terms.burst));
  slots.widen({terms.slots - std::floor(part * terms.slots), terms.slots});
  note(kLackSlots, limit.has("adapt") || limit.has("fairness"));
  if (!terms.has_bucket()) {
    return;
  }
  left.widen({level.least - in_flight, level.most});
  debt = std::min(debt, terms.depth() - terms.burst - balance.covered_debt());
  fastest_rate = std::max(fastest_rate, balance.fastest_rate());
  note(kBeFull, balance.left().most >= terms.burst - kRounding);
  priced = priced || terms.priced;
  note(kLackTokens, terms.priced);
  note(kHideLevel, terms.priced || terms.kind == Terms::Kind::kSpread);
  if (terms.kind == Terms::Kind::kSpread) {
    const bool tuned = balance.settings().shares_by_hand || limit.has("lend");
    note(kLackTokens, tuned || limit.has("shadow") || ask.peek || ask.returnable || in_flight > 0 ||
                          balance.shares_move() || ask.low_priority ||
                          ask.cost > kCollectable * level.least);
  }
}

void Outlook::add_pots(const Balance& balance, double in_flight, bool is_refunding) {
  if (!balance.terms().has_bucket()) {
    return;
  }
  room.widen({std::max(0.0, balance.room().least - in_flight), balance.room().most});
  const Pots present = balance.pots();
  // A refund returns the dearest tokens first, also those that this request has drawn before it.
  const bool may_return = is_refunding && !balance.purse().present().follow_use;
  for (std::size_t i = 0; i < pots.size(); ++i) {
    pots[i].widen({may_return ? 0 : std::max(0.0, present[i].least - in_flight), present[i].most});
  }
}

void Outlook::reach_back(Era era) {
  first = std::min(first, era);
  reaches_back = true;
  room = {0, kEndless};
  pots.fill({0, kEndless});
  left.least = std::min(0.0, left.least);
}

Pots Outlook::drawn(Range covered) const {
  if (!may_draw()) {
    return {};
  }
  covered.add(-room.most, -room.least);
  return split(covered, pots);
}

Range draw(Balance& balance, const Outlook& outlook, const Pots& drawn, Range taken) {
  balance.purse().draw(drawn, balance.era().window == outlook.first.window);
  // The earlier window comes first for lasting credit.
  balance.purse().present().sums[1].add(outlook.reaches_back ? -drawn[1].most : 0, 0);
  taken.add(-total(drawn).most, -total(drawn).least);
  return taken;
}

std::string judge_level(const Ask& ask, const Outlook& outlook, const Told& told) {
  if (told.burst && outlook.is_surely_limited() && outlook.burst.least > 0 &&
      !outlook.may_be(Outlook::kHideLevel) && !outlook.may_be(Outlook::kChange) &&
      !outlook.burst.contains(*told.burst)) {
    return "the burst is " + to_text(*told.burst) + ", expected " + to_text(outlook.burst);
  }
  if (!told.remaining || !outlook.is_surely_limited() || outlook.burst.least == 0 ||
      outlook.may_be(Outlook::kHideLevel) || ask.repeats) {
    return {};
  }
  Range expected = outlook.left;
  if (told.overdraft) {
    expected.add(*told.overdraft - ask.cost, *told.overdraft - ask.cost);
  } else {
    const double taken = told.outcome == "admitted" ? ask.cost : 0;
    const bool slots = outlook.slots.most > 0;
    // The next leader answers a counted call with the present level, even after a reset.
    const bool of_ended_era =
        ask.with_others && outlook.may_be(Outlook::kTrouble) && outlook.first != outlook.last;
    const bool as_before = ask.peek || (slots && outlook.new_leader) || of_ended_era;
    expected.add(-taken, as_before ? 0 : (slots ? outlook.refill : 0) - taken);
  }
  return expected.contains(std::max(0.0, *told.remaining))
             ? ""
             : to_text(*told.remaining) + " remain, expected " + to_text(expected);
}

std::string judge_window(const Outlook& outlook, const Told& told, const Conditions& conditions,
                         double asked, double asked_wall) {
  constexpr double kClockError = 0.1;
  const Range wall = conditions.wall;
  const double took = conditions.now - asked;
  const bool predates_jump =
      told.borrowed && conditions.now < conditions.wall_jumped_at + kAdvanceLasts;
  const bool clocks_agree = wall.most - asked_wall < took + kClockError && !predates_jump;
  if (told.outcome != "admitted" || outlook.window_ends.most == kEndless || !clocks_agree ||
      outlook.may_be(Outlook::kChange) || outlook.may_be(Outlook::kTrouble) ||
      outlook.first.window != outlook.last.window || !outlook.is_surely_limited()) {
    return {};
  }
  const Range left{outlook.window_ends.least - wall.most, outlook.window_ends.most - asked_wall};
  constexpr double kAdvanceTravels = 0.3;  // its window's end counts from when it arrived
  return left.contains(told.window_left, kClockError + (told.borrowed ? kAdvanceTravels : 0))
             ? ""
             : "its window ends in " + to_text(told.window_left) + " s, expected " + to_text(left);
}

std::string judge(const Ask& ask, const Outlook& outlook, const Told& told) {
  if (told.outcome == "server_busy") {
    return judge_busy(ask, outlook, told);
  }
  if (std::string wrong = judge_id(ask, outlook, told);
      !wrong.empty() || told.outcome == "costlier") {
    return wrong;
  }
  const bool admitted = told.outcome == "admitted";
  const bool refused = told.outcome == "empty" || told.outcome == "blocked";
  if (told.shadow && !outlook.may_be(Outlook::kShadow)) {
    return "the limit is not in shadow mode";
  }
  if (refused && !told.shadow && !ask.charge && !outlook.may_be(Outlook::kEnforced)) {
    return "the limit is in shadow mode";
  }
  if (told.outcome == "exempt") {
    const bool only_ceilings = outlook.ceilings && outlook.burst.least == 0;
    return outlook.may_be(Outlook::kExempt) || only_ceilings ? "" : "the key is not exempt";
  }
  const std::string wrong =
      admitted ? judge_admission(ask, outlook) : judge_refusal(ask, outlook, told);
  const bool tells_level = admitted ||
                           (told.outcome == "empty" && !outlook.may_be(Outlook::kCache)) ||
                           told.outcome == "too_many_keys";
  return wrong.empty() && tells_level ? judge_level(ask, outlook, told) : wrong;
}

}  // namespace brigade::sim::model
