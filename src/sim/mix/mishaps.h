// The faults of a story, and its jumps of the calendar. It also tells the model what became of each
// shard's leadership.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>

#include "sim/mix/stage.h"

namespace brigade::sim::mix {

class Mishaps {
 public:
  // `stage` must outlive this.
  explicit Mishaps(Stage& stage) : stage_(stage) {}

  // Returns false if the verb is none of these.
  bool perform(const Step& step);
  // Call it before the answers of each turn are heard.
  void watch_leaders();
  void show_wall_clocks();

 private:
  [[nodiscard]] std::size_t victim(const Fields& step) const;
  void stop(std::size_t machine, double lasts);
  void begin_weather(const Fields& step);
  void jump_to_midnight(const Fields& step);
  void begin_skew(std::size_t machine, double error, double lasts);
  void skew(std::size_t machine, double error);

  Stage& stage_;
  std::map<node::ShardId, raft::Term> terms_;  // of the latest leaders
  std::map<node::ShardId, double> led_at_;
  int weathers_ = 0;
};

}  // namespace brigade::sim::mix
