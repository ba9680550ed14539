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

void Key::expect_notices(const Outlook& outlook) {
  if (!branches_.is_certain() || outlook.may_be(Outlook::kChange) ||
      outlook.first != outlook.last) {
    return;
  }
  branches_.each([&](const Balance& balance) {
    const Terms& terms = balance.terms();
    for (const int percent : kThresholds) {
      if (terms.has_bucket() && balance.settings().limit->has("notify") &&
          balance.surely_counted() * 100 >= terms.burst * percent) {
        reached_[percent].insert(balance.era().window);
      }
    }
  });
}

std::string Key::noticed(int percent, std::size_t count) const {
  const auto windows = reached_.find(percent);
  return windows == reached_.end() || count >= windows->second.size()
             ? ""
             : "it has reached that in " + std::to_string(windows->second.size()) + " windows";
}

std::string Key::listed(RequestId id, const UsageRow& row) {
  update();
  const Open open = open_.extract(id).mapped();
  const Outlook& outlook = open.outlook;
  if (!outlook.used.contains(row.used, row.error)) {
    return "its use is " + to_text(row.used) + ", expected " + to_text(outlook.used);
  }
  Range previous = outlook.previous;  // the key may have been read before its window ended
  previous.widen(outlook.first.window != outlook.last.window ? outlook.used : Range::none());
  if (row.previous && !previous.contains(*row.previous, row.previous_error)) {
    return "its previous use is " + to_text(*row.previous) + ", expected " + to_text(previous);
  }
  if (!outlook.may_be(Outlook::kAbsent) &&
      (!outlook.credit.contains(row.credit) || !outlook.overage.contains(row.overage))) {
    return "its credit and overage are " + to_text(row.credit) + " and " + to_text(row.overage) +
           ", expected " + to_text(outlook.credit) + " and " + to_text(outlook.overage);
  }
  const bool same_window = outlook.first.window == outlook.last.window;
  if (same_window && !outlook.may_be(Outlook::kChange) &&
      ((row.billed_quota > 0 && !outlook.quotas.contains(row.billed_quota)) ||
       (row.previous_quota > 0 && !outlook.previous_quotas.contains(row.previous_quota)))) {
    return "its windows had quotas of " + to_text(row.billed_quota) + " and " +
           to_text(row.previous_quota) + ", expected " + to_text(outlook.quotas) + " and " +
           to_text(outlook.previous_quotas);
  }
  if (row.window_ends && !outlook.may_be(Outlook::kChange) &&
      !outlook.window_ends.contains(*row.window_ends)) {
    return "its window ends at " + to_text(*row.window_ends) + ", expected " +
           to_text(outlook.window_ends);
  }
  // A listing puts together pages that were read at different moments. One of those may lie in a
  // window that the clock has jumped over. A leader that comes after a window's end deducts its
  // predecessor's loss in that window, and may answer before it has logged the next.
  return outlook.may_be(Outlook::kChange) || outlook.last.window > outlook.first.window + 1 ||
                 (!same_window && outlook.may_be(Outlook::kTrouble))
             ? ""
             : judge_level(open.ask, outlook, {.remaining = row.remaining, .burst = row.quota});
}

// Settlements that overlap a charge may reach the owner after it, and cancel so much of its debt.
double Key::refunds_near(const Open& open) const {
  double sum = moved_since(open.asked).refunded;
  for (const auto& [id, one] : reservations_) {
    sum += std::max(0.0, one.cost - one.actual.value_or(one.cost));
  }
  return sum;
}

}  // namespace brigade::sim::model
