// The faults of a story, and its jumps of the calendar. It also tells the model what became of each
// shard's leadership.
#pragma once

#include <cstddef>
#include <cstdint>
#include <map>
#include <optional>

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
  void show_wall_clocks(double skipped = 0);

 private:
  [[nodiscard]] std::size_t victim(const Fields& step) const;
  void crash(std::size_t machine, double lasts);
  void stop(std::size_t machine, double lasts, Duration lingers = {});
  void restart_after(std::size_t machine, double seconds);
  void begin_weather(const Fields& step);
  void jump_to_midnight(const Fields& step);
  void begin_skew(std::size_t machine, double error, double lasts);
  void skew(std::size_t machine, double error);
  void begin_wrong_clock(std::size_t machine, double error, double lasts, bool two);
  void step_all_clocks(double error, double lasts);
  void show_wrong_clocks(double lasts);
  void begin_slow_disk(std::size_t machine, Duration sync, double lasts, bool stutters);
  // Whether every shard has a leader and three voters, and all of those take requests.
  [[nodiscard]] bool has_three_voters() const;
  [[nodiscard]] bool is_slow_disk_needed() const;

  Stage& stage_;
  std::map<node::ShardId, raft::Term> terms_;  // of the latest leaders
  std::size_t cluster_ = 0;                    // that those led
  std::map<node::ShardId, double> led_at_;
  int weathers_ = 0;
  std::int64_t slowing_faults_ = 0;            // so far
  std::map<std::size_t, double> wrong_clock_;  // its error, by machine
  std::optional<std::size_t> slow_disk_;
  double disk_noticed_ = 0;  // seconds until its node has handed over
};

}  // namespace brigade::sim::mix
