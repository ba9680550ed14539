// Counts the requests of the last seconds that no limit decided, by cause.
//
// Threads: single-threaded (owner: the event loop).
#pragma once

#include <algorithm>
#include <array>
#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>

#include "base/printable.h"
#include "bucket/limit_spec.h"
#include "node/types/decision.h"
#include "node/types/published.h"

namespace brigade::api {

class RecentFailures {
 public:
  void count(std::string_view limit, const node::Decision& decision) {
    Counts& now = seconds_.front();
    ++now.all;
    now.undecided += decision.is_undecided() ? 1U : 0U;
    if (decision.verdict == node::Verdict::kUnknownLimit) [[unlikely]] {
      ++now.unknown;
      unknown_ = limit.substr(0, kNameMax + 1);
    }
  }
  // Anybody can send one, so it must not make the other failures look rare.
  void count_wrong_token() { ++seconds_.front().wrong_tokens; }

  // Call once a second. Reads `queue_ms`. `as_leader`: all that the node has decided as one, also
  // for the clients of other nodes.
  void report(node::LoadReport& load, std::uint64_t as_leader) {
    seconds_.front().as_leader = as_leader - std::min(as_leader, as_leader_);
    as_leader_ = as_leader;
    Counts sum;
    for (const Counts& one : seconds_) {
      sum = {.all = sum.all + one.all,
             .as_leader = sum.as_leader + one.as_leader,
             .undecided = sum.undecided + one.undecided,
             .unknown = sum.unknown + one.unknown,
             .wrong_tokens = sum.wrong_tokens + one.wrong_tokens};
    }
    if (load.queue_ms > kClientsWaitMs) {  // clients gave up requests that it had not read yet
      const double share = (load.queue_ms - kClientsWaitMs) / (1000.0 * kSeconds);
      const auto asked = static_cast<double>(std::max(sum.all, sum.as_leader));
      const auto given_up = static_cast<std::uint64_t>(share * asked);
      seconds_.front().undecided += given_up;
      sum.undecided += given_up;
    }
    const auto are_many = [&](std::uint64_t count) {
      return count >= kLeast && 100 * count > sum.all;
    };
    load.undecided = are_many(sum.undecided);
    load.unknown_limits = are_many(sum.unknown);
    load.unknown_limit = load.unknown_limits ? harmless(unknown_) : "";
    load.wrong_tokens = are_many(sum.wrong_tokens);
    std::shift_right(seconds_.begin(), seconds_.end(), 1);
    seconds_.front() = {};
  }

 private:
  static constexpr std::uint64_t kLeast = 3;  // fewer may be a slip of the hand
  static constexpr std::size_t kNameMax = 64;
  static constexpr std::size_t kSeconds = 5;
  static constexpr double kClientsWaitMs = 80;  // by default

  // A client chose the name, and operators read it.
  static std::string harmless(std::string name) {
    std::ranges::replace_if(name, [](char c) { return !bucket::is_name_char(c); }, '?');
    return base::shortened(name, kNameMax);
  }

  struct Counts {
    std::uint64_t all = 0;
    std::uint64_t as_leader = 0;
    std::uint64_t undecided = 0;
    std::uint64_t unknown = 0;
    std::uint64_t wrong_tokens = 0;
  };

  std::array<Counts, kSeconds> seconds_{};
  std::uint64_t as_leader_ = 0;
  std::string unknown_;  // the latest name that no limit has
};

}  // namespace brigade::api
