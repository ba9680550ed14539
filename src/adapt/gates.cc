#include "adapt/gates.h"

#include <algorithm>
#include <cmath>

#include "adapt/round.h"

namespace brigade::adapt {
namespace {

constexpr double kDefaultWait = 3;
constexpr double kFades = 2;
constexpr double kForgotten = 60;
// Of the allowed wait. It is half of what a gate allows in a queue that stands.
constexpr double kFullFrom = 1.0 / 6;

double kept_after(double seconds) {
  return std::exp(-seconds / kFades);
}

}  // namespace

double gate_wait(double acceptable_latency) {
  return acceptable_latency > 0 ? acceptable_latency : kDefaultWait;
}

// The mean, which falls to 0 when the reports end.
double Gates::Gate::wait(double now) const {
  const double kept = kept_after(now - reported_at);
  return kept * waited / std::max(1.0, kept * ended);
}

bool Gates::Gate::is_full(double allowed_wait, double now) const {
  return wait(now) > kFullFrom * allowed_wait;
}

void Gates::report(const GateReport& report, double now) {
  auto gate =
      std::ranges::find_if(gates_, [&](const Gate& one) { return one.totals.name == report.name; });
  if (gate == gates_.end()) {
    if (gates_.size() == GateStatus::kMost) {
      std::erase_if(gates_, [&](const Gate& one) { return now > one.reported_at + kForgotten; });
    }
    if (gates_.size() == GateStatus::kMost) {
      return;
    }
    gate = gates_.insert(gates_.end(), {.totals = {.name = report.name}, .reported_at = now});
  }
  const double kept = kept_after(now - gate->reported_at);
  gate->reported_at = now;
  gate->totals.entered += report.entered;
  gate->totals.refused += report.refused;
  gate->ended = (kept * gate->ended) + static_cast<double>(report.entered + report.refused);
  gate->refused = (kept * gate->refused) + static_cast<double>(report.refused);
  gate->waited = (kept * gate->waited) + report.waited;
}

bool Gates::exist(double now) const {
  return std::ranges::any_of(gates_,
                             [&](const Gate& one) { return now <= one.reported_at + kForgotten; });
}

bool Gates::any_is_full(double allowed_wait, double now) const {
  return std::ranges::any_of(gates_,
                             [&](const Gate& one) { return one.is_full(allowed_wait, now); });
}

std::vector<GateStatus> Gates::status(double allowed_wait, double now) const {
  std::vector<GateStatus> all;
  for (const Gate& gate : gates_) {
    GateStatus& status = all.emplace_back(gate.totals);
    status.wait = to_duration(gate.wait(now));
    const double refused = kept_after(now - gate.reported_at) * gate.refused;
    status.refused_rate = refused < 0.5 ? 0 : refused / kFades;  // it would never fade to 0
    status.is_full = gate.is_full(allowed_wait, now);
  }
  return all;
}

}  // namespace brigade::adapt
