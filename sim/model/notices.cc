#include "sim/model/notices.h"

#include <algorithm>

namespace brigade::sim::model {

Notices::Window& Notices::window_of(const Balance& balance) {
  Window& window = windows_[balance.era().window];
  window.ends.widen(balance.terms().quota ? Range::of(balance.window_ends()) : Range::none());
  return window;
}

void Notices::may_reach(const Balance& balance, double percent) {
  double& peak = window_of(balance).peak;
  peak = std::max(peak, percent);
}

void Notices::follow_quota(const Balance& balance) {
  Window& window = window_of(balance);
  if (const Terms& terms = balance.terms(); terms.quota && terms.has_bucket()) {
    window.least_quota = std::min(window.least_quota, terms.burst);
    window.was_raised = window.was_raised || terms.burst > window.least_quota;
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

void Notices::reach(int percent, Reached reached, double quota) {
  Due& due = due_[percent];
  if (reached.in > due.last_in) {
    due.all.push_back(reached);
    due.last_in = reached.in;
  }
  due.quota = quota;
}

void Notices::forget(double since) {
  for (auto& [percent, due] : due_) {
    if (std::erase_if(due.all, [&](const Reached& one) { return one.at >= since; }) > 0) {
      due.last_in = due.all.empty() ? -1 : due.all.back().in;
    }
  }
}

void Notices::expect(const Balance& balance, double settled, double now) {
  const Terms& terms = balance.terms();
  for (const int percent : kThresholds) {
    if (terms.has_bucket() && balance.settings().limit->has("notify") &&
        settled * 100 >= terms.burst * percent) {
      reach(percent, {.at = now, .in = balance.era().window}, terms.burst);
    }
  }
}

void Notices::expect_of_credit(const Balance& balance, double now) {
  const Settings& settings = balance.settings();
  const Pots& drawn = balance.purse().present().sums;
  if (balance.terms().has_bucket() && settings.limit->text("notify") == "credit" &&
      total(balance.purse().pots(0)).most == 0 && drawn[0].least + drawn[1].least > 0) {
    const auto top_ups = std::ranges::count_if(
        settings.top_ups, [](const auto& one) { return one.second.amount > 0; });
    reach(kCreditRunsOut, {.at = now, .in = static_cast<int>(top_ups)}, 0);
  }
}

std::string Notices::judge_one(int percent, std::size_t count, double window_ends) const {
  if (percent == kCreditRunsOut) {
    return count <= top_ups_ ? "" : "it has had " + std::to_string(top_ups_) + " top-ups";
  }
  // The model does not tell apart the windows that a clock has jumped over.
  const auto is_its = [&](const auto& one) { return one.second.ends.contains(window_ends); };
  const bool is_known = std::ranges::any_of(windows_, is_its);
  double peak = 0;
  bool was_raised = false;
  for (const auto& one : windows_) {
    if (!is_known || is_its(one)) {
      peak = std::max(peak, one.second.peak);
      was_raised = was_raised || one.second.was_raised;
    }
  }
  if (count > 1 && !was_raised) {
    return "it has had one in this window";
  }
  return peak + kRounding >= percent ? "" : "its settled use was at most " + to_text(peak) + " %";
}

std::string Notices::judge_all(int percent, std::size_t count) const {
  const auto due = due_.find(percent);
  return due == due_.end() || count >= due->second.all.size()
             ? ""
             : "it has reached that " + std::to_string(due->second.all.size()) + " times";
}

}  // namespace brigade::sim::model
