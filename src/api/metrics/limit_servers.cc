#include "api/metrics/limit_servers.h"

#include "api/metrics/limit_levels.h"

namespace brigade::api {

void LimitServers::add(const node::LimitView& limit, std::int64_t wall_ms) {
  constexpr std::int64_t kShortestMs = 500;  // a rate over less would be a chance value
  // The clock was set back.
  std::erase_if(servers_, [&](const auto& one) { return one.second.answered_ms > wall_ms; });
  for (const node::BucketView& bucket : limit.buckets) {
    Server& server = servers_[bucket.node];
    const std::int64_t passed_ms = wall_ms - server.answered_ms;
    if (passed_ms < kShortestMs) {
      continue;
    }
    const node::BucketReport& report = bucket.report;
    const node::Tokens total = report.totals.admitted + report.shadowed;
    // A total that fell belongs to a node that restarted.
    if (server.answered_ms != 0 && total >= server.admitted_total) {
      const double more = (total - server.admitted_total).as_double();
      server.samples.push_back(
          {.at_ms = wall_ms,
           .admitted = 1000 * more / static_cast<double>(passed_ms),
           .ceiling = report.ceiling ? report.ceiling->status.rate : std::nullopt});
    }
    server.answered_ms = wall_ms;
    server.admitted_total = total;
  }
  for (auto& [name, server] : servers_) {
    thin_out(server.samples, wall_ms);
  }
  std::erase_if(servers_, [&](const auto& one) {
    return one.second.samples.empty() && wall_ms - one.second.answered_ms >= kShortestMs;
  });
}

}  // namespace brigade::api
