// Finds the ids of checks that come too often to be a proxy's retries, such as a variable that the
// proxy does not expand. Such an id would make every check free.
//
// Threads: single-threaded. Limits: kMost ids; those that were repeated least are forgotten first.
#pragma once

#include <algorithm>
#include <cstddef>
#include <functional>
#include <string_view>
#include <unordered_map>

#include "base/time.h"

namespace brigade::api {

class RepeatedIds {
 public:
  // With HAProxy's recipe, a check is sent up to four times, and each time tries up to ten nodes.
  static constexpr int kFreeRepeats = 40;
  static constexpr std::size_t kMost = 4096;
  // Caddy tries a node that cuts its connections twenty times within this time.
  static constexpr base::Duration kOneRepeat = base::milliseconds(25);

  void note(std::string_view id, base::TimePoint now) {
    const bool is_full = repeats_.size() >= kMost;
    for (int few = 1; is_full && repeats_.size() > kMost / 2; ++few) {
      std::erase_if(repeats_, [few](const auto& one) { return one.second.count <= few; });
    }
    Repeats& repeats = repeats_[std::hash<std::string_view>()(id)];
    if (repeats.count == 0 || now >= repeats.counted_at + kOneRepeat) {
      repeats = {.count = std::min(repeats.count + 1, kFreeRepeats), .counted_at = now};
    }
  }
  [[nodiscard]] bool is_overused(std::string_view id) const {
    const auto found = repeats_.find(std::hash<std::string_view>()(id));
    return found != repeats_.end() && found->second.count == kFreeRepeats;
  }

 private:
  struct Repeats {
    int count = 0;
    base::TimePoint counted_at;
  };

  std::unordered_map<std::size_t, Repeats> repeats_;  // by hash
};

}  // namespace brigade::api
