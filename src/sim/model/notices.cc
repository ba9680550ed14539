#include "sim/model/notices.h"

#include <algorithm>

namespace brigade::sim::model {

void Notices::follow_quota(const Balance& balance) {
  if (const Terms& terms = balance.terms(); terms.quota && terms.has_bucket()) {
    least_quota_ = std::min(least_quota_, terms.burst);
    was_raised_ = was_raised_ || terms.burst > least_quota_;
  }
}

// A larger quota arms the thresholds that are no longer reached.
void Notices::arm(const Balance& balance, double used) {
  const double quota = balance.terms().burst;
  for (auto& [percent, due] : due_) {
    if (percent != kCreditRunsOut && quota > due.quota && used * 100 < quota * percent) {
      due.last_in = -1;
    }
  }
}

void Notices::reach(int percent, int in, double quota) {
  Due& due = due_[percent];
  due = {.count = due.count + (in > due.last_in ? 1 : 0),
         .last_in = std::max(in, due.last_in),
         .quota = quota};
}

void Notices::expect(const Balance& balance, double settled) {
  const Terms& terms = balance.terms();
  for (const int percent : kThresholds) {
    if (terms.has_bucket() && balance.settings().limit->has("notify") &&
        settled * 100 >= terms.burst * percent) {
      reach(percent, balance.era().window, terms.burst);
    }
  }
}

void Notices::expect_of_credit(const Balance& balance) {
  const Settings& settings = balance.settings();
  const Pots& drawn = balance.purse().present().sums;
  if (balance.terms().has_bucket() && settings.limit->text("notify") == "credit" &&
      total(balance.purse().pots(0)).most == 0 && drawn[0].least + drawn[1].least > 0) {
    const auto top_ups = std::ranges::count_if(
        settings.top_ups, [](const auto& one) { return one.second.amount > 0; });
    reach(kCreditRunsOut, static_cast<int>(top_ups), 0);
  }
}

std::string Notices::judge_one(int percent, std::size_t count) const {
  if (percent == kCreditRunsOut) {
    return count <= top_ups_ ? "" : "it has had " + std::to_string(top_ups_) + " top-ups";
  }
  if (count > 1 && !was_raised_) {
    return "it has had one in this window";
  }
  return peak_ + kRounding >= percent ? "" : "its settled use was at most " + to_text(peak_) + " %";
}

std::string Notices::judge_all(int percent, std::size_t count) const {
  const auto due = due_.find(percent);
  return due == due_.end() || count >= due->second.count
             ? ""
             : "it has reached that " + std::to_string(due->second.count) + " times";
}

}  // namespace brigade::sim::model
