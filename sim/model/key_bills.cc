// What one key's bills, and the ends of its windows, may be.
#include <algorithm>

#include "sim/model/key.h"

namespace brigade::sim::model {

double Key::window_ends() {
  double ends = kEndless;
  branches_.each([&](const Balance& balance) { ends = std::min(ends, balance.window_ends()); });
  return ends;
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
