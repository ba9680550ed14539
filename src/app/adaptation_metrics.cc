#include "app/adaptation_metrics.h"

#include <cstdint>
#include <map>
#include <string>
#include <utility>

#include "adapt/round.h"
#include "api/metrics/limit_levels.h"
#include "node/shard/replica.h"

namespace brigade::app {
namespace {

using Families = std::vector<api::SampledFamily>;

// A family whose samples have the label `limit`, and perhaps one more.
class LimitFamily {
 public:
  LimitFamily(Families& families, std::string name, const char* help, const char* label = nullptr)
      : families_(families), index_(families.size()), label_(label) {
    const bool counter = name.ends_with("_total");
    families.push_back({.name = std::move(name), .help = help, .counter = counter, .samples = {}});
  }

  template <class Number>
  void add(const std::string& limit, Number value, std::string_view label_value = {}) const {
    auto& samples = families_[index_].samples;
    samples.push_back({.labels = {{"limit", limit}}, .value = static_cast<double>(value)});
    if (label_ != nullptr) {
      samples.back().labels.emplace_back(label_, label_value);
    }
  }
  // Zero stands for a latency that is not known yet.
  void add_latency(const std::string& limit, base::Duration latency, std::string_view kind) const {
    if (latency > base::Duration::zero()) {
      add(limit, adapt::to_seconds(latency), kind);
    }
  }

 private:
  Families& families_;
  std::size_t index_;
  const char* label_;
};

void add_declared(const node::Node& node, Families& families) {
  const LimitFamily in_flight(families, "brigade_limit_in_flight", "Slots, as declared.");
  const LimitFamily range(families, "brigade_adapt_range",
                          "Floor and ceiling of an adaptive limit, in slots or tokens per second.",
                          "kind");
  for (const auto& [name, config] : node.limits()) {
    if (config.spec.has_slots()) {
      in_flight.add(name, config.spec.in_flight);
    }
    if (config.spec.adapts_slots() || config.spec.adapts_rate()) {
      const api::AdaptRange declared = api::adapt_range(config.spec);
      range.add(name, declared.min, "min");
      range.add(name, declared.max, "max");
    }
  }
}

void add_slots(const node::Node& node, base::Instant now, Families& families) {
  const LimitFamily slots(families, "brigade_slots",
                          "Slots in the shards that this node leads, summed over keys. `waiting` "
                          "also has the calls that this node's clients hold.",
                          "kind");
  const LimitFamily totals(families, "brigade_slots_total",
                           "What became of slots while this node led their shards.", "event");
  const std::vector<node::SlotsStatus> led = node.slots(now);
  for (const auto& [name, config] : node.limits()) {
    if (const std::size_t held = node.held_calls(name);
        held > 0 && config.spec.has_slots() &&
        std::ranges::count(led, name, &node::SlotsStatus::limit) == 0) {
      slots.add(name, held, "waiting");
    }
  }
  for (const node::SlotsStatus& one : led) {
    slots.add(one.limit, one.allowed, "allowed");
    slots.add(one.limit, one.in_use, "in_use");
    slots.add(one.limit, one.unknown, "unknown");
    slots.add(one.limit, one.waiting + node.held_calls(one.limit), "waiting");
    totals.add(one.limit, one.totals.taken, "taken");
    totals.add(one.limit, one.totals.settled, "settled");
    totals.add(one.limit, one.totals.overloaded, "overloaded");
    totals.add(one.limit, one.totals.expired, "expired");
  }
}

// A limit with keys may be in several shards that this node leads.
std::map<std::string, node::AdaptStatus> led_controllers(const node::Node& node,
                                                         base::Instant now) {
  std::map<std::string, node::AdaptStatus> led;
  for (const auto& [shard, replica] : node.replicas()) {
    for (const node::AdaptStatus& status : replica->adapting(now)) {
      if (const auto [known, fresh] = led.try_emplace(status.limit, status); !fresh) {
        known->second.merge(status);
      }
    }
  }
  return led;
}

void add_controllers(const node::Node& node, base::Instant now, Families& families) {
  const LimitFamily present(
      families, "brigade_adapt_limit",
      "The present limit, in slots or tokens per second; with keys, the lowest one.");
  const LimitFamily reason(families, "brigade_adapt_reason", "1 for why the limit last moved.",
                           "reason");
  const LimitFamily latency(families, "brigade_adapt_latency_seconds",
                            "The service's mean, unloaded and allowed latency.", "kind");
  const LimitFamily overload(families, "brigade_adapt_overload_ratio",
                             "The part of the latest outcomes that were `overload`.");
  const LimitFamily probes(families, "brigade_adapt_probes_total",
                           "Probes of the service's unloaded latency.");
  const LimitFamily silence(families, "brigade_adapt_outcome_age_seconds",
                            "Time since the last outcome; absent if there has been none.");
  const LimitFamily at_floor(families, "brigade_adapt_at_floor",
                             "1 while the limit is at its floor; with keys, how many are.");
  for (const auto& [limit, status] : led_controllers(node, now)) {
    const adapt::Status& lowest = status.lowest;
    present.add(limit, lowest.limit);
    reason.add(limit, 1, adapt::to_text(lowest.reason));
    latency.add_latency(limit, lowest.latency, "mean");
    latency.add_latency(limit, lowest.unloaded_latency, "unloaded");
    latency.add_latency(limit, lowest.allowed_latency, "allowed");
    overload.add(limit, lowest.overload_part);
    probes.add(limit, lowest.probes);
    if (lowest.since_outcome) {
      silence.add(limit, adapt::to_seconds(*lowest.since_outcome));
    }
    at_floor.add(limit, status.at_floor);
  }
}

void add_watches(const node::Node& node, base::Instant now, Families& families) {
  using State = node::WatchStatus::State;
  const LimitFamily nodes(families, "brigade_watch_nodes",
                          "Nodes that find the service that the limit watches.");
  const LimitFamily load(families, "brigade_watch_load",
                         "The watched service's use of each resource, from 0 to 1.", "resource");
  std::map<std::string, node::WatchStatus> led;
  for (const auto& [shard, replica] : node.replicas()) {
    for (const node::WatchStatus& watch : replica->watches(now)) {
      if (watch.state != State::kUnknown) {
        led.try_emplace(watch.limit, watch);
      }
    }
  }
  for (const auto& [limit, watch] : led) {
    nodes.add(limit, watch.watchers);
    if (watch.state == State::kSampled) {
      load.add(limit, watch.load.cpu, "cpu");
      load.add(limit, watch.load.memory, "memory");
      load.add(limit, watch.load.network, "network");
      load.add(limit, watch.load.stalls, "stalls");
    }
  }
}

}  // namespace

void add_adaptation_metrics(const node::Node& node, base::Instant now, Families& families) {
  add_declared(node, families);
  add_slots(node, now, families);
  add_controllers(node, now, families);
  add_watches(node, now, families);
}

}  // namespace brigade::app
