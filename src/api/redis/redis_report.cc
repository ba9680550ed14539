// BRIGADE.REPORT (docs/reference/redis.md).
#include <string>
#include <vector>

#include "api/outcome_text.h"
#include "api/redis/redis_arguments.h"
#include "api/redis/redis_session.h"
#include "api/request_end.h"

namespace brigade::api {

// Nothing is counted unless every pair is well-formed.
void RedisSession::report() {
  if (args_.size() < 4 || args_.size() % 2 != 0) {
    add_error("ERR expected BRIGADE.REPORT limit outcome microseconds [outcome microseconds ...]");
    return;
  }
  std::vector<node::Completion> ended;
  ended.reserve(args_.size() / 2);
  for (std::size_t i = 2; i < args_.size(); i += 2) {
    const auto outcome = read_outcome(args_[i]);
    std::int64_t micro = 0;
    const bool in_range = to_integer(args_[i + 1], micro) && micro >= 0 &&
                          micro <= node::Completion::kLatencyMax / std::chrono::microseconds(1);
    if (!outcome || !in_range) {
      add_error("ERR outcome " + std::to_string(i / 2) + ": " +
                (outcome ? "expected its latency in whole microseconds, at most a day"
                         : kExpectedOutcome));
      return;
    }
    ended.push_back({.outcome = *outcome, .latency = std::chrono::microseconds(micro)});
  }
  const std::string_view limit = args_[1];
  if (caller_.restricted() && !may_use(limit, {})) {
    return;
  }
  if (report_outcomes(service_, limit, ended, remote_)) {
    add_number(std::ssize(ended));
  } else if (service_.declared_limit(std::string(limit)) != nullptr) {
    add_error(std::string("ERR ") + kRateDoesNotAdapt);
  } else if (service_.is_unsure_of(std::string(limit))) {
    add_error("UNAVAILABLE this node does not know the limit yet");
  } else {
    add_error("ERR no such limit; declare it with `brigade limit apply`");
  }
}

}  // namespace brigade::api
