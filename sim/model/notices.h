// The notices that one key must get, and those that it may get (docs/reference/webhooks.md).
#pragma once

#include <cstddef>
#include <map>
#include <string>
#include <vector>

#include "sim/model/balance.h"

namespace brigade::sim::model {

// Stands for `credit` among the thresholds.
constexpr int kCreditRunsOut = 0;

class Notices {
 public:
  // Its settled use may be so many percent of a quota.
  void may_reach(const Balance& balance, double percent);
  void may_top_up() { ++top_ups_; }
  // Call it whenever the key may have other terms.
  void follow_quota(const Balance& balance);

  // A request is about to be counted, and the key has used at most so much.
  void arm(const Balance& balance, double used);
  // A call was counted or settled, and the key's settled use is at least this.
  void expect(const Balance& balance, double settled, double now);
  // The same while nothing is open.
  void expect_of_credit(const Balance& balance, double now);
  // Those that became due from then on may be lost.
  void forget(double since);
  void restore(const Notices& saved) { due_ = saved.due_; }

  // Each of these says what is wrong. `count`: with this one, in its window or of its credit.
  [[nodiscard]] std::string judge_one(int percent, std::size_t count, double window_ends) const;
  [[nodiscard]] std::string judge_all(int percent, std::size_t count) const;

 private:
  struct Reached {
    double at = 0;
    int in = 0;
  };
  struct Due {
    std::vector<Reached> all;
    int last_in = -1;  // the window, or for credit the number of top-ups; -1: it is armed
    double quota = 0;  // under which it was last seen to be reached
  };
  struct Window {
    Range ends = Range::none();  // by all calendars that it has had
    double peak = 0;
    double least_quota = kEndless;
    bool was_raised = false;
  };
  void reach(int percent, Reached reached, double quota);
  Window& window_of(const Balance& balance);

  std::map<int, Due> due_;  // by threshold
  std::map<int, Window> windows_;
  std::size_t top_ups_ = 0;
};

}  // namespace brigade::sim::model
