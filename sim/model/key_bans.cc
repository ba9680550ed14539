// How a key of the model judges what its answers say of bans.
#include <algorithm>

#include "sim/model/key.h"

namespace brigade::sim::model {
namespace {

// After a crash, the refusals of in-memory buckets do not count until those can be full again.
constexpr double kRefills = 21;
// A jump of the clock may end a ban, and so its count, before the answer that tells of it arrives.
constexpr double kAnswered = 1;
constexpr double kWallSteps = 0.06;  // leaders' clocks may differ by this much

}  // namespace

void Key::retry(RequestId id) {
  open_.at(id).ask.retries = true;
  bans_.may_count(ban_rule_);  // the owner may have refused the attempt before
}

// A ban that this request began lasts as long as its limit says.
std::string Key::judge_ban_length(const Open& open, const Told& told) {
  const double took = conditions_->now - open.asked;
  Range expected{0, kEndless};
  if (open.alone && !open.ask.peek && !open.outlook.may_be(Outlook::kChange) &&
      !bans_.may_hold(BanRule{}, open.asked, 0)) {
    BanRule rule;
    branches_.each([&](const Balance& balance) { rule = ban_rule_of(*balance.settings().limit); });
    expected = bans_.next_length(rule, open.asked_wall);
    bans_.began(rule, {told.ban_left, told.ban_left + took}, open.asked_wall);
  }
  return expected.contains(told.ban_left, took)
             ? ""
             : "the ban lasts " + to_text(told.ban_left) + " s, expected " + to_text(expected);
}

std::string Key::judge_ban(const Open& open, const Told& told) {
  const Outlook& outlook = open.outlook;
  const Ask& ask = open.ask;
  if (ask.charge) {
    return {};
  }
  const bool unsettled = outlook.may_be(Outlook::kChange) || outlook.may_be(Outlook::kTrouble);
  if (ask.pause > 0 && outlook.is_surely_limited() && !unsettled && !conditions_->memory_cap &&
      told.ban_left + conditions_->now - open.asked + kWallSteps < ask.pause &&
      conditions_->wall_jumped_at < open.asked - kAnswered) {
    return "its pause lasts " + to_text(told.ban_left) + " s";
  }
  if (told.outcome == "admitted") {
    // A ban does not concern a key that is blocked or exempt when its request arrives.
    const bool screened = !ask.repeats && outlook.is_surely_limited();
    return bans_.surely_holds(open.asked) && screened ? "the key is banned" : "";
  }
  if (told.outcome == "banned" || told.outcome == "paused") {
    if (!bans_.may_hold(ban_rule_, open.asked, static_cast<double>(open_.size()))) {
      return told.outcome == "paused" ? "nobody has paused the key"
                                      : "the key was not refused often enough";
    }
    if (const std::string wrong = judge_ban_length(open, told); !wrong.empty()) {
      return wrong;
    }
    bans_.may_last(told.ban_left);
    if (!outlook.may_be(Outlook::kChange) && lost_at_ < open.asked && !conditions_->troubled()) {
      bans_.told(open.asked_wall + told.ban_left - kRounding);
    } else {
      bans_.may_end();
    }
  }
  const bool lacking = told.outcome == "empty" || told.outcome == "no_slot";
  if (ask.peek || told.was_held ||
      !(lacking || told.outcome == "too_costly" || told.outcome == "banned")) {
    return {};
  }
  const bool surely = lacking && !unsettled && !told.shadow && !told.nearly_waited &&
                      !conditions_->memory_cap && open.asked > conditions_->handing_over_until &&
                      conditions_->now > conditions_->wall_jumped_at + kAnswered &&
                      conditions_->now > lost_at_ + kRefills + std::max(0.0, hold_.most);
  bans_.may_count(ban_rule_, surely);
  std::string wrong;
  if (surely) {
    branches_.each([&](const Balance& balance) {
      wrong = bans_.counted(ban_rule_of(*balance.settings().limit), open.asked);
    });
  }
  return wrong;
}

}  // namespace brigade::sim::model
