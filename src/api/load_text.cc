#include "api/load_text.h"

#include <algorithm>
#include <cmath>

#include "adapt/round.h"
#include "api/rounded_text.h"

namespace brigade::api {
namespace {

// A user with only some limits is not told the server's load, which then reads as 0.
std::string use_clause(const std::string& resource, double part) {
  return resource + (part > 0 ? " at " + rounded_text(std::round(100 * part)) + "%" : " too high");
}

std::string latency_text(base::Duration latency) {
  return rounded_text(1000 * adapt::to_seconds(latency)) + " ms";
}

// Empty: there is no trouble.
std::string trouble_clause(const adapt::CeilingStatus& status) {
  using adapt::Reason;
  switch (status.cause) {
    case Reason::kCpu:
      return use_clause("CPU", status.load.cpu);
    case Reason::kMemory:
      return use_clause("memory", status.load.memory);
    case Reason::kNetwork:
      return use_clause("network", status.load.network);
    case Reason::kPressure:
      return use_clause("stalls", status.load.stalls);
    case Reason::kLatency:
      return "latency " + latency_text(status.latency) +
             (status.usual_latency > base::Duration::zero()
                  ? ", where " + latency_text(status.usual_latency) + " is usual"
                  : "");
    case Reason::kOverload:
      return "requests time out or fail under load";
    case Reason::kSilence:
      return "admitted requests do not end";
    default:
      return {};
  }
}

// Of the gate with the longest wait.
std::string gate_clause(const adapt::CeilingStatus& status) {
  const adapt::GateStatus& gate =
      *std::ranges::max_element(status.gates, {}, &adapt::GateStatus::wait);
  const double ms = std::round(1000 * adapt::to_seconds(gate.wait));
  const double refused = std::round(10 * gate.refused_rate) / 10;
  return "requests wait " + rounded_text(ms) + " ms at the gate" +
         (gate.name == "gate" ? "" : " " + gate.name) +
         (refused > 0 ? ", and " + rounded_text(refused) + "/s wait too long" : "");
}

}  // namespace

std::string ceiling_clause(const adapt::CeilingStatus& status) {
  const bool is_only_gate = !status.rate && (status.cause == adapt::Reason::kStart ||
                                             status.cause == adapt::Reason::kLatency);
  if (is_only_gate && !status.gates.empty()) {
    return gate_clause(status);
  }
  const bool has_full_gate = std::ranges::any_of(status.gates, &adapt::GateStatus::is_full);
  const std::string trouble =
      trouble_clause(status) +
      (has_full_gate && status.cause != adapt::Reason::kGrowth ? "; " + gate_clause(status) : "");
  if (!status.rate && trouble.empty() && status.latency > status.allowed_latency) {
    return "answers take " + latency_text(status.latency) + ", but they show no queue so far";
  }
  if (!status.rate) {
    return trouble.empty() ? "no sign of trouble"
                           : trouble + "; sheds no load, as all servers are busy";
  }
  const std::string bound =
      status.most_in_flight > 0
          ? "; at most " + std::to_string(status.most_in_flight) + " in flight"
          : "";
  return (trouble.empty() ? "rising, since the server has recovered" : trouble) + bound;
}

// Names each figure that is high enough to keep node::OverloadDetector pressed.
std::string pressed_clause(const node::LoadReport& load) {
  const double own_memory =
      load.memory_limit_bytes == 0
          ? 0
          : static_cast<double>(load.memory_bytes) / static_cast<double>(load.memory_limit_bytes);
  std::string text;
  const auto add_if = [&text](bool applies, const std::string& clause) {
    text += !applies ? "" : text.empty() ? clause : ", " + clause;
  };
  const auto add_use = [&](const char* resource, double part, double least) {
    add_if(part >= least, use_clause(resource, part));
  };
  add_use("CPU", std::max(load.cpu, load.server.cpu), 0.8);
  add_use("memory", std::max(own_memory, load.server.memory), 0.9);
  add_use("network", load.server.network, 0.8);
  add_use("stalls", load.server.stalls, 0.05);
  add_if(load.queue_ms >= 5, "work waits for " + rounded_text(load.queue_ms) + " ms");
  add_if(load.strained && (load.offered_per_s > 0 || text.empty()), "its server cannot keep up");
  return text;
}

std::vector<std::pair<const char*, bool>> load_troubles(const node::LoadReport& load) {
  return {{"overloaded", load.overloaded},         {"slow_disk", load.slow_disk},
          {"slow_loop", load.slow_loop},           {"slow_network", load.slow_network},
          {"wrong_clock", load.has_wrong_clock()}, {"undecided", load.undecided},
          {"unknown_limits", load.unknown_limits}, {"wrong_tokens", load.wrong_tokens}};
}

}  // namespace brigade::api
