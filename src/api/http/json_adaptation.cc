#include "api/http/json_adaptation.h"

#include <nlohmann/json.hpp>

#include "adapt/round.h"
#include "api/load_text.h"
#include "api/metrics/limit_levels.h"

namespace brigade::api {
namespace {

using nlohmann::ordered_json;

const char* explanation(adapt::Reason reason) {
  using adapt::Reason;
  switch (reason) {
    case Reason::kStart:
      return "not moved yet";
    case Reason::kGrowth:
      return "raised: the service had room";
    case Reason::kLatency:
      return "cut: latency too high";
    case Reason::kOverload:
      return "cut: overload outcomes";
    case Reason::kProbe:
      return "lowered to measure unloaded latency";
    case Reason::kProbeEnded:
      return "given back after a probe";
    case Reason::kBaseline:
      return "given back: the service has changed";
    case Reason::kSilence:
      return "requests have no outcomes";
    case Reason::kRestored:
      return "restored by a new leader";
    case Reason::kSettings:
      return "its floor or ceiling was changed";
    case Reason::kOverride:
      return "set by an override";
    case Reason::kCpu:
      return "held down by the service's CPU";
    case Reason::kMemory:
      return "held down by the service's memory";
    case Reason::kNetwork:
      return "held down by the service's network";
    case Reason::kPressure:
      break;
  }
  return "held down by the service's stalls";
}

ordered_json slots_json(const node::LimitView& limit) {
  const node::SlotsStatus& slots = limit.slots;
  return {{"in_flight", limit.spec.in_flight},
          {"allowed", slots.allowed},
          {"in_use", slots.in_use},
          {"unknown", slots.unknown},
          {"waiting", slots.waiting},
          {"keys", slots.keys},
          {"pinned", slots.pinned},
          {"latency_ms", latency_json(slots.latency)},
          {"taken_total", slots.totals.taken},
          {"settled_total", slots.totals.settled},
          {"overloaded_total", slots.totals.overloaded},
          {"expired_total", slots.totals.expired}};
}

ordered_json controller_json(const node::AdaptStatus& status) {
  const adapt::Status& now = status.lowest;
  return {
      {"limit", now.limit},
      {"reason", adapt::to_text(now.reason)},
      {"why", explanation(now.reason)},
      {"since_move_s", adapt::to_seconds(now.since_move)},
      {"latency_ms", latency_json(now.latency)},
      {"unloaded_latency_ms", latency_json(now.unloaded_latency)},
      {"allowed_latency_ms", latency_json(now.allowed_latency)},
      {"overload_part", now.overload_part},
      {"probes_total", now.probes},
      {"since_outcome_s",
       now.since_outcome ? ordered_json(adapt::to_seconds(*now.since_outcome)) : ordered_json()},
      {"controllers", status.controllers},
      {"at_floor", status.at_floor}};
}

ordered_json watch_json(const node::LimitView& limit) {
  const node::WatchStatus watch = limit.watch.value_or(node::WatchStatus());
  return {{"name", limit.spec.adapt.watch},
          {"state", node::to_text(watch.state)},
          {"problem", watch.problem.empty() ? ordered_json() : ordered_json(watch.problem)},
          {"nodes", watch.watchers},
          {"cpu", watch.load.cpu},
          {"memory", watch.load.memory},
          {"network", watch.load.network},
          {"stalls", watch.load.stalls}};
}

ordered_json ceiling_json(const std::string& node, const node::CeilingReport& report,
                          base::Rate offered) {
  const adapt::CeilingStatus& status = report.status;
  const auto only_if = [](bool known, const auto& value) {
    return known ? ordered_json(value) : ordered_json();
  };
  ordered_json gates = ordered_json::array();
  for (const adapt::GateStatus& gate : status.gates) {
    gates.push_back({{"name", gate.name},
                     {"full", gate.is_full},
                     {"wait_ms", 1000 * adapt::to_seconds(gate.wait)},
                     {"refused_per_s", gate.refused_rate},
                     {"entered_total", gate.entered},
                     {"refused_total", gate.refused}});
  }
  return {{"node", node},
          {"rate_per_s", only_if(status.rate.has_value(), status.rate.value_or(0))},
          {"cause", only_if(status.cause != adapt::Reason::kStart, adapt::to_text(status.cause))},
          {"why", ceiling_clause(status)},
          {"since_s", only_if(status.rate.has_value(), adapt::to_seconds(status.since))},
          {"in_flight", only_if(status.latency > base::Duration::zero(), status.in_flight)},
          {"most_in_flight", only_if(status.most_in_flight > 0, status.most_in_flight)},
          {"latency_ms", latency_json(status.latency)},
          {"usual_latency_ms", latency_json(status.usual_latency)},
          {"allowed_latency_ms", latency_json(status.allowed_latency)},
          {"server", server_json(status.load)},
          {"refused_total", report.refused},
          {"idle", offered == base::Rate{} && report.refused == 0},
          {"gates", std::move(gates)},
          {"problem", only_if(!report.problem.empty(), report.problem)}};
}

}  // namespace

ordered_json server_json(const adapt::ServiceLoad& load) {
  return {{"cpu", load.cpu},
          {"memory", load.memory},
          {"network", load.network},
          {"stalls", load.stalls}};
}

ordered_json latency_json(base::Duration latency) {
  return latency > base::Duration::zero() ? ordered_json(1000 * adapt::to_seconds(latency))
                                          : ordered_json();
}

void add_adaptation(ordered_json& out, const node::LimitView& limit) {
  const bucket::LimitSpec& spec = limit.spec;
  if (spec.has_slots()) {
    out["slots"] = slots_json(limit);
  }
  if (spec.has_ceilings()) {
    ordered_json& ceilings = out["ceilings"] = ordered_json::array();
    for (const node::BucketView& bucket : limit.buckets) {
      if (bucket.report.ceiling) {
        ceilings.push_back(
            ceiling_json(bucket.node, *bucket.report.ceiling, bucket.report.offered));
      }
    }
  }
  if (!spec.adapts_slots() && !spec.adapts_rate()) {
    return;
  }
  const AdaptRange range = adapt_range(spec);
  out["adapt"] = {{"unit", spec.has_slots() ? "slots" : "rate"},
                  {"min", range.min},
                  {"max", range.max},
                  {"now", limit.adapt ? controller_json(*limit.adapt) : ordered_json()},
                  {"watch", spec.adapt.watch.empty() ? ordered_json() : watch_json(limit)}};
}

}  // namespace brigade::api
