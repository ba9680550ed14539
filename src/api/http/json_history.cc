#include "api/http/json_history.h"

#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include "api/http/json_adaptation.h"
#include "base/hex.h"

namespace brigade::api {
namespace {

using nlohmann::ordered_json;

ordered_json text_or_null(const std::string& text) {
  return text.empty() ? ordered_json() : ordered_json(text);
}

ordered_json event_json(const ClusterEvent& event) {
  return {{"at_ms", event.at_ms},
          {"member", text_or_null(event.member)},
          {"shards", event.shards},
          {"from", text_or_null(event.from)},
          {"to", text_or_null(event.to)}};
}

}  // namespace

ordered_json history_json(const ClusterHistory& history,
                          const std::function<bool(const std::string&)>& visible,
                          std::size_t most) {
  ordered_json out;
  out["members"] = ordered_json::array();
  for (const auto& [id, member] : history.members()) {
    out["members"].push_back(
        {{"id", base::text(id)},
         {"name", member.name},
         {"state", member.state},
         {"since_ms", member.since_ms ? ordered_json(*member.since_ms) : ordered_json()}});
  }
  out["events"] = ordered_json::array();
  for (const ClusterEvent& event : history.events()) {
    out["events"].push_back(event_json(event));
  }
  std::vector<std::pair<std::string, LimitTotals>> limits;
  for (const auto& [name, totals] : history.last_hour()) {
    if (visible(name)) {
      limits.emplace_back(name, totals);
    }
  }
  if (const LimitTotals totals = history.throttled_last_hour();
      totals.admitted + totals.refused > node::Tokens() &&
      visible(std::string(bucket::kThrottleName))) {
    out["throttle"] = {{"admitted", totals.admitted.as_double()},
                       {"refused", totals.refused.as_double()}};
  }
  if (most != SIZE_MAX) {
    out["limits_total"] = limits.size();
    const auto end = limits.begin() + static_cast<std::ptrdiff_t>(std::min(most, limits.size()));
    std::partial_sort(limits.begin(), end, limits.end(), [](const auto& a, const auto& b) {
      return std::tie(b.second.refused, b.second.would_refuse, b.second.admitted, a.first) <
             std::tie(a.second.refused, a.second.would_refuse, a.second.admitted, b.first);
    });
    limits.erase(end, limits.end());
  }
  out["limits"] = ordered_json::array();
  for (const auto& [name, totals] : limits) {
    out["limits"].push_back({{"name", name},
                             {"admitted", totals.admitted.as_double()},
                             {"refused", totals.refused.as_double()},
                             {"would_refuse", totals.would_refuse.as_double()}});
  }
  return out;
}

ordered_json limit_history_json(const ClusterHistory& history, const std::string& limit) {
  ordered_json out;
  out["name"] = limit;
  out["points"] = ordered_json::array();
  for (const ClusterHistory::Point& point : history.points(limit)) {
    const double seconds = static_cast<double>(point.until_ms - point.from_ms) / 1000;
    const node::RequestCounts& requests = point.amount.requests;
    const auto per_s = [&](std::uint64_t count) { return static_cast<double>(count) / seconds; };
    out["points"].push_back(
        {{"from_ms", point.from_ms},
         {"until_ms", point.until_ms},
         {"admitted_per_s", point.amount.admitted.as_double() / seconds},
         {"refused_per_s", point.amount.refused.as_double() / seconds},
         {"would_refuse_per_s", point.amount.would_refuse.as_double() / seconds},
         {"requests",
          {{"admitted_per_s", per_s(requests.admitted)},
           {"refused_per_s", per_s(requests.refused)},
           {"would_refuse_per_s", per_s(requests.would_refuse)}}}});
  }
  if (const LimitShares* const shares = history.shares(limit)) {
    ordered_json samples = ordered_json::array();
    for (const LimitShares::Sample& sample : shares->samples()) {
      samples.push_back(
          {{"at_ms", sample.at_ms}, {"burst", sample.burst}, {"sizes", sample.sizes}});
    }
    out["shares"] = {{"nodes", shares->nodes()}, {"samples", std::move(samples)}};
  }
  if (const LimitServers* const servers = history.servers(limit)) {
    for (const auto& [name, server] : servers->by_node()) {
      ordered_json samples = ordered_json::array();
      for (const LimitServers::Sample& sample : server.samples) {
        samples.push_back(
            {{"at_ms", sample.at_ms},
             {"admitted_per_s", sample.admitted},
             {"ceiling_per_s", sample.ceiling ? ordered_json(*sample.ceiling) : ordered_json()}});
      }
      out["servers"].push_back({{"node", name}, {"samples", std::move(samples)}});
    }
  }
  for (const LimitLevels::Sample& sample : history.levels(limit)) {
    out["levels"].push_back({{"at_ms", sample.at_ms},
                             {"limit", sample.limit},
                             {"used", sample.used},
                             {"latency_ms", latency_json(sample.latency)},
                             {"unloaded_latency_ms", latency_json(sample.unloaded_latency)}});
  }
  return out;
}

}  // namespace brigade::api
