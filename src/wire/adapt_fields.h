// schema/adapt.capnp: the controller of an adaptive limit.
#pragma once

#include "adapt/controller.h"
#include "node/types/adapt_status.h"
#include "wire/common_fields.h"

namespace brigade::wire {

void fields(auto io, Is<adapt::Tally> auto& tally) {
  FIELD(Admitted, tally.admitted, finite);
  FIELD(Refused, tally.refused, finite);
  FIELD(Ok, tally.ok, finite);
  FIELD(Overload, tally.overload, finite);
  FIELD(LatencySum, tally.latency_sum, finite);
  FIELD(LatencySquares, tally.latency_squares, finite);
  FIELD(InFlightSum, tally.in_flight_sum, finite);
  FIELD(Ignored, tally.ignored, finite);
}

void fields(auto io, Is<adapt::Learned> auto& learned) {
  FIELD(Limit, learned.limit, finite);
  FIELD(UnloadedLatency, learned.unloaded_latency, finite);
  FIELD(Variation, learned.variation, finite);
  FIELD(UsualOverloadPart, learned.usual_overload_part, finite);
}

void fields(auto io, Is<adapt::Baseline> auto& baseline) {
  FIELD(Latency, baseline.latency, finite);
  FIELD(Variation, baseline.variation, finite);
  FIELD(OverloadPart, baseline.overload_part, finite);
  STRUCT(Evidence, baseline.evidence);
}

void fields(auto io, Is<adapt::Probe> auto& probe) {
  FIELD(LimitBefore, probe.limit_before, finite);
  FIELD(BestThroughput, probe.best_throughput, finite);
  FIELD(LatencyBefore, probe.latency_before, finite);
  FIELD(LoadBefore, probe.load_before, finite);
  FIELD(OverloadBefore, probe.overload_before, finite);
}

void fields(auto io, Is<adapt::State> auto& state) {
  FIELD(Limit, state.limit, finite);
  STRUCT(Baseline, state.baseline);
  FIELD(Knee, state.steering.knee, finite);
  FIELD(KneeFromOverload, state.steering.knee_from_overload);
  FIELD(Cutting, state.steering.cutting);
  OPTIONAL(Probe, state.probe);
  FIELD(RoundsToProbe, state.rounds_to_probe);
  FIELD(Peak, state.peak, finite);
  STRUCT(Tally, state.tally);
  FIELD(Age, state.age, finite);
  FIELD(Reported, state.reported, finite);
  FIELD(RecentAdmitted, state.recent_admitted, finite);
  FIELD(RecentOutcomes, state.recent_outcomes, finite);
  FIELD(Latency, state.latency, finite);
  FIELD(AllowedLatency, state.allowed_latency, finite);
  FIELD(OverloadPart, state.overload_part, finite);
  CHOICE(Reason, state.reason, adapt::kLastReason, "reason");
  FIELD(SinceMove, state.since_move, finite);
  FIELD(Probes, state.probes);
  double since_outcome = state.since_outcome.value_or(-1);
  FIELD(SinceOutcome, since_outcome, finite);
  if constexpr (io.kReads) {
    state.since_outcome = since_outcome >= 0 ? std::optional(since_outcome) : std::nullopt;
  }
}

void fields(auto io, Is<node::AdaptStatus> auto& status) {
  FIELD(Name, status.limit);
  FIELD(Controllers, status.controllers);
  FIELD(AtFloor, status.at_floor);
  FIELD(Limit, status.lowest.limit, finite);
  CHOICE(Reason, status.lowest.reason, adapt::kLastReason, "reason");
  FIELD(SinceMove, status.lowest.since_move, span);
  FIELD(Latency, status.lowest.latency, span);
  FIELD(UnloadedLatency, status.lowest.unloaded_latency, span);
  FIELD(AllowedLatency, status.lowest.allowed_latency, span);
  FIELD(OverloadPart, status.lowest.overload_part, finite);
  FIELD(Probes, status.lowest.probes);
  if constexpr (io.kWrites) {
    io.at.setSinceOutcome(status.lowest.since_outcome.value_or(base::Duration(-1)).count());
  } else if (io.at.getSinceOutcome() >= 0) {
    FIELD(SinceOutcome, status.lowest.since_outcome.emplace(), span);
  }
}

}  // namespace brigade::wire
