// Keeps a connection's tagged calls for the same buckets in their order. A call that finds its
// tokens at once can overtake an earlier one that has just got its turn, so its reply waits here.
// It waits only briefly, since the earlier call may need its slot.
//
// Threads: single-threaded (owner: RedisSession). Limits: one entry for each tagged call.
#pragma once

#include <cstdint>
#include <map>
#include <optional>
#include <string>
#include <utility>

#include "base/time.h"

namespace brigade::api {

class ReplyOrder {
 public:
  // While replies wait, call tick() this often. A reply waits for two ticks at most.
  static constexpr base::Duration kTick = base::milliseconds(25);

  // The hash of a call's buckets, and its number on the connection.
  using Place = std::pair<std::uint64_t, std::uint64_t>;

  Place begin(std::uint64_t buckets) { return calls_.try_emplace({buckets, next_++}).first->first; }

  // Adds to `output` what may be sent now. Only a reply that `admits` waits.
  void end(Place place, std::string reply, bool admits, std::string& output) {
    const auto call = calls_.find(place);
    if (call != calls_.end() && admits) {
      call->second = std::move(reply);
      ticks_[place] = 0;
    } else {
      output += reply;
      calls_.erase(place);
    }
    release(place.first, 0, output);
  }

  void tick(std::string& output) {
    std::map<std::uint64_t, std::uint64_t> overdue;  // the last such reply for these buckets
    for (auto& [place, ticks] : ticks_) {
      if (++ticks > 1) {
        overdue[place.first] = place.second;
      }
    }
    for (const auto& [buckets, last] : overdue) {
      release(buckets, last, output);
    }
  }

  [[nodiscard]] bool holds_replies() const { return !ticks_.empty(); }

 private:
  // Nobody waits any longer for the calls before `passing`.
  void release(std::uint64_t buckets, std::uint64_t passing, std::string& output) {
    auto call = calls_.lower_bound({buckets, 0});
    while (call != calls_.end() && call->first.first == buckets &&
           (call->second || call->first.second < passing)) {
      output += call->second.value_or("");
      ticks_.erase(call->first);
      call = calls_.erase(call);
    }
  }

  std::map<Place, std::optional<std::string>> calls_;  // with their replies, if those wait
  std::map<Place, int> ticks_;                         // of the replies that wait
  std::uint64_t next_ = 1;
};

}  // namespace brigade::api
