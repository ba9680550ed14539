// What one key's bills, and the ends of its windows, may be.
#include <algorithm>

#include "sim/model/key.h"

namespace brigade::sim::model {

double Key::window_ends() {
  double ends = kEndless;
  branches_.each([&](const Balance& balance) { ends = std::min(ends, balance.window_ends()); });
  return ends;
}

std::string Key::judge_window(const Open& open, const Told& told) const {
  constexpr double kClockError = 0.1;
  const Outlook& outlook = open.outlook;
  const Range wall = conditions_->wall;
  const double took = conditions_->now - open.asked;
  const bool predates_jump =
      told.borrowed && conditions_->now < conditions_->wall_jumped_at + kAdvanceLasts;
  const bool clocks_agree = wall.most - open.asked_wall < took + kClockError && !predates_jump;
  if (told.outcome != "admitted" || outlook.window_ends.most == kEndless || !clocks_agree ||
      outlook.may_be(Outlook::kChange) || outlook.may_be(Outlook::kTrouble) ||
      outlook.first.window != outlook.last.window || !outlook.is_surely_limited()) {
    return {};
  }
  const Range left{outlook.window_ends.least - wall.most,
                   outlook.window_ends.most - open.asked_wall};
  constexpr double kAdvanceTravels = 0.3;  // its window's end counts from when it arrived
  return left.contains(told.window_left, kClockError + (told.borrowed ? kAdvanceTravels : 0))
             ? ""
             : "its window ends in " + to_text(told.window_left) + " s, expected " + to_text(left);
}

bool Key::count_free_use(const Open& open) {
  const Outlook& outlook = open.outlook;
  const bool is_unsettled = outlook.may_be(Outlook::kChange) || outlook.may_be(Outlook::kTrouble);
  const bool is_sure = outlook.counts_all && open.ask.cost > 0 && !is_unsettled &&
                       !outlook.may_be(Outlook::kLackRoom);
  if (outlook.counts_all || (has_counted_all_ && is_unsettled)) {
    const double cost = open.ask.cost;
    branches_.each(
        [&](Balance& balance) { balance.count({is_sure ? cost : 0, cost}, outlook.first); });
  }
  return is_sure;
}

std::string Key::listed(RequestId id, const UsageRow& row) {
  update();
  return judge_usage(open_.extract(id).mapped().outlook, row);
}

// Settlements that overlap a charge may reach the owner after it, and cancel so much of its debt.
double Key::refunds_near(const Open& open) const {
  double sum = moved_since(open.asked).refunded;
  for (const auto& [id, one] : reservations_) {
    sum += one.unused();
  }
  return sum;
}

}  // namespace brigade::sim::model
