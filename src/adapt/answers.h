// Recent answers of a server, and what they say about a queue. In a queue, twice as many requests
// ahead take twice as long. Slow work takes as long with few ahead as with many.
//
// Times are in seconds. Allocates nothing.
#pragma once

#include <array>
#include <cstddef>
#include <cstdint>

namespace brigade::adapt {

constexpr double kLongAgo = -1e9;
// A quicker answer, as from a cache, stood in no queue that matters.
constexpr double kQuick = 0.1;

// How many of the last answers were cut short. kMany: more than one impatient visitor explains.
enum class CutShort : std::uint8_t { kFew, kMany, kMost };

struct Answer {
  double began = 0;
  double ahead = 0;  // requests that were open then, itself included; 0: there is no answer
  double latency = 0;
  double overtook = 0;     // the part of those ahead that are still open
  bool cut_short = false;  // by a timeout or a hang-up: it would have taken longer

  [[nodiscard]] double ended() const { return began + latency; }
};

// The medians of some answers.
struct Typical {
  std::size_t count = 0;
  double ahead = 0;
  double latency = 0;
  double mean_latency = 0;
  double quickest = 0;
  double began = 0;
  double overtook = 0;
  double scatter = 0;       // of the latency per request ahead, as a part of it
  double cut_short = 0;     // the part of the answers
  double quickest_cut = 0;  // the lowest latency among those

  // Of a queue that they stood in, in requests per second.
  [[nodiscard]] double pace() const { return ahead / latency; }
  [[nodiscard]] bool loses_some() const { return cut_short > 0.1; }
  [[nodiscard]] bool times_out() const { return cut_short > 0.5; }
  [[nodiscard]] bool ends_at(double timeout) const { return latency < 1.15 * timeout; }
  // About 1 if both stood in one queue, and 0 if the requests ahead make no difference.
  [[nodiscard]] double slope_to(const Typical& other) const;
};

class Answers {
 public:
  static constexpr std::size_t kRecent = 24;

  void add(const Answer& answer);
  // Of the answers that ended during the last half of their latency.
  [[nodiscard]] Typical newest() const;
  // Of the latest answers to requests that began after `time`.
  [[nodiscard]] Typical since(double time) const;
  // Of the latest requests that had about half as many ahead as `many`. It leaves out those that
  // were cut short, or too quick for the same queue.
  [[nodiscard]] Typical with_fewer_ahead(const Typical& many) const;
  // For with_fewer_ahead().
  void forget_quicker(double latency);
  // More of the last answers than chance explains.
  [[nodiscard]] bool are_all_cut_short() const;
  [[nodiscard]] CutShort cut_short() const {
    return cut_part_ > 0.8 ? CutShort::kMost : cut_part_ > 0.3 ? CutShort::kMany : CutShort::kFew;
  }
  // A mean of the last few that were not cut short.
  [[nodiscard]] const Answer& last_served() const { return served_; }
  void forget_last_served() {
    served_ = {.began = served_.began};
    cut_in_a_row_ = 0;
  }

 private:
  static constexpr std::size_t kLevels = 28;  // two for each doubling of `ahead`
  static constexpr std::size_t kPerLevel = 6;

  std::array<Answer, kRecent> recent_{};
  std::size_t added_ = 0;
  std::array<std::array<Answer, kPerLevel>, kLevels> levels_{};
  Answer served_;
  double cut_part_ = 0;
  double cut_in_a_row_ = 0;
};

}  // namespace brigade::adapt
