#include "app/ban_metrics.h"

#include <map>
#include <string>
#include <utility>

#include "node/shard/replica.h"

namespace brigade::app {

void add_ban_metrics(const node::Node& node, std::vector<api::SampledFamily>& families) {
  std::map<std::string, std::size_t> by_limit;
  for (const auto& [name, config] : node.limits()) {
    if (config.spec.has_bans()) {
      by_limit[name] = 0;
    }
  }
  for (const auto& [shard, replica] : node.replicas()) {
    for (const auto& [limit, count] : replica->store().bans().counts()) {
      by_limit[limit] += replica->serves() ? count : 0;
    }
  }
  api::SampledFamily bans{
      .name = "brigade_bans",
      .help = "Keys that are banned or paused in the shards that this node leads.",
      .counter = false,
      .samples = {}};
  for (const auto& [limit, count] : by_limit) {
    if (bans.samples.size() < api::DecisionMetrics::kSamplesMax) {
      bans.samples.push_back({.labels = {{"limit", limit}}, .value = static_cast<double>(count)});
    } else {
      ++bans.left_out;
    }
  }
  families.push_back(std::move(bans));
  const node::BanTotals totals = node.ban_totals();
  families.push_back(
      {.name = "brigade_ban_decisions_total",
       .help =
           "Bans and pauses that this node began as a shard's leader, or skipped for lack of room.",
       .counter = true,
       .samples = {
           {.labels = {{"result", "begun"}}, .value = static_cast<double>(totals.begun)},
           {.labels = {{"result", "skipped"}}, .value = static_cast<double>(totals.skipped)}}});
}

}  // namespace brigade::app
