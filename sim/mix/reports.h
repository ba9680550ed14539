// The clients of a story tell quotas what their undecided calls have cost (protocol 6.27).
#pragma once

#include <cstddef>
#include <cstdint>
#include <functional>
#include <map>
#include <string>

#include "sim/mix/stage.h"

namespace brigade::sim::mix {

class Reports {
 public:
  struct Report {
    Bucket bucket;
    model::RequestId request = 0;
    std::string call;
    std::string id;
    std::int64_t cost = 0;
    std::int64_t used = 0;
    double sent = 0;  // when the call was
    bool uncharged = false;
    bool twice = false;  // it is sent again after it was counted
    std::int64_t machine = 0;
    int tries = 0;
    bool counted = false;
    std::function<void()> when_answered = {};
  };

  // `stage` must outlive this.
  explicit Reports(Stage& stage) : stage_(stage) {}

  void begin(const Report& report);
  void hear(const node::Actions& actions);
  [[nodiscard]] bool idle() const { return open_ == 0; }

 private:
  void send(Report report);
  void answered(Report report, node::SettleVerdict verdict);

  Stage& stage_;
  std::map<node::Ticket, Report> sent_;
  std::size_t open_ = 0;
};

}  // namespace brigade::sim::mix
