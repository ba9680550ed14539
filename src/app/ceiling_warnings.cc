#include "app/ceiling_warnings.h"

#include <algorithm>
#include <utility>

#include <spdlog/spdlog.h>

#include "api/load_text.h"
#include "api/rounded_text.h"
#include "node/types/messages.h"

namespace brigade::app {

void CeilingWarnings::follow(std::span<const node::BucketReport> buckets, base::TimePoint now) {
  std::map<std::string, Told> before = std::exchange(told_, {});
  for (const node::BucketReport& bucket : buckets) {
    if (!bucket.ceiling) {
      continue;
    }
    const std::string& limit = bucket.ledger.limit;
    const adapt::CeilingStatus& status = bucket.ceiling->status;
    const std::string& problem = bucket.ceiling->problem;
    Told& told = told_[limit] = before[limit];
    if (status.rate && now >= told.ceiling_again) {
      spdlog::warn("limit {}: this node has a ceiling of {}/s: {}", limit,
                   api::rounded_text(*status.rate), api::ceiling_clause(status));
      told.throttled = true;
      told.ceiling_again = now + base::seconds(60);
    } else if (!status.rate && std::exchange(told.throttled, false)) {
      spdlog::info("limit {}: this node's ceiling has ended", limit);
      told.ceiling_again = std::min(told.ceiling_again, now + base::seconds(5));
    }
    const bool had_problem = std::exchange(told.had_problem, !problem.empty());
    if (had_problem && told.had_problem && now >= told.problem_again) {
      spdlog::warn("limit {}: this node's ceiling follows only reports: {}", limit, problem);
      told.problem_again = now + base::seconds(600);
    }
  }
}

}  // namespace brigade::app
