#include <utility>

#include <nlohmann/json.hpp>

#include "api/http/json_limits.h"
#include "api/http/json_views.h"
#include "cli/simulate/report.h"

namespace brigade::simulate {
namespace {

using nlohmann::ordered_json;

ordered_json peaks_json(const std::vector<Peak>& peaks, const Traffic& traffic) {
  ordered_json all = ordered_json::object();
  for (const Peak& peak : peaks) {
    all[peak.period] = {{"cost", peak.of_all.cost.as_double()},
                        {"until_ms", traffic.clock_ms(peak.of_all.ends)},
                        {"key", traffic.keys()[peak.key]},
                        {"key_cost", peak.of_one_key.cost.as_double()},
                        {"key_until_ms", traffic.clock_ms(peak.of_one_key.ends)}};
  }
  return all;
}

ordered_json span_json(const RefusedSpan& span, const Traffic& traffic) {
  const auto time = [&](Duration at) {
    return span.count == 0 ? ordered_json() : ordered_json(traffic.clock_ms(at));
  };
  return {{"refused", span.count}, {"first_ms", time(span.first)}, {"last_ms", time(span.last)}};
}

ordered_json refusals_json(const Refusals& refusals, const Traffic& traffic) {
  ordered_json out = span_json(refusals.all, traffic);
  out["refused_cost"] = refusals.cost.as_double();
  out["refused_keys"] = refusals.keys;
  out["reasons"] = ordered_json::object();
  for (const auto& [reason, count] : refusals.by_reason) {
    out["reasons"][std::string(node::to_text(reason))] = count;
  }
  out["most_refused"] = ordered_json::array();
  for (const auto& [key, refused] : refusals.busiest) {
    ordered_json one = {{"key", traffic.keys()[key]}, {"requests", traffic.requests_of(key)}};
    one.update(span_json(refused, traffic));
    out["most_refused"].push_back(std::move(one));
  }
  out["refused_by_step"] = refusals.by_step;
  return out;
}

ordered_json tried_json(const TriedLimit& limit, const Report& report, const Traffic& traffic) {
  const bucket::LimitSpec& spec = limit.spec;
  ordered_json out = {
      {"label", limit.label}, {"simulated", limit.refusals.has_value()}, {"notes", limit.caveats}};
  if (limit.refusals) {
    out[spec.has_windows() ? "window" : "rate"] =
        spec.has_windows() ? api::window_text(spec.window) : api::rate_text(spec);
    out["burst"] = spec.burst.as_double();
    if (spec.sliding) {
      out["window"] = "sliding";
    }
    out.update(refusals_json(*limit.refusals, traffic));
  }
  if (report.allowed) {
    out["found"] = limit.found.has_value();
  }
  if (limit.found) {
    out["proven_smallest"] = limit.found->is_proven;
    out["declaration"] = api::limits_yaml({&spec, 1});
  }
  return out;
}

}  // namespace

std::string report_json(const Report& report, const Traffic& traffic) {
  ordered_json out = {{"format", traffic.report().format},
                      {"skipped_lines", traffic.report().skipped_lines},
                      {"requests", traffic.requests().size()},
                      {"keys", traffic.keys().size()},
                      {"cost", traffic.total_cost().as_double()},
                      {"has_dates", traffic.has_dates()},
                      {"first_ms", traffic.clock_ms(Duration(0))},
                      {"last_ms", traffic.clock_ms(traffic.duration())},
                      {"peaks", peaks_json(report.peaks, traffic)},
                      {"steps",
                       {{"first_ms", traffic.steps().first_ms},
                        {"length_ms", traffic.steps().length_ms},
                        {"requests", traffic.requests_by_step()}}}};
  if (report.allowed) {
    out["refuse_at_most"] = *report.allowed;
  }
  out["limits"] = ordered_json::array();
  for (const TriedLimit& limit : report.limits) {
    out["limits"].push_back(tried_json(limit, report, traffic));
  }
  out["together"] = report.together ? refusals_json(*report.together, traffic) : ordered_json();
  return api::dump(out) + '\n';
}

}  // namespace brigade::simulate
