// schema/adapt.capnp: the controller of an adaptive limit.
#pragma once

#include <cmath>
#include <cstdint>

#include "adapt/controller.h"
#include "node/types/adapt_status.h"
#include "wire/common_fields.h"

namespace brigade::wire {

// The controller checks what the numbers mean. NaN stops here, because it equals nothing.
inline double finite_number(double number, Checks& checks) {
  checks.expect(std::isfinite(number), "a number is not finite");
  return std::isfinite(number) ? number : 0;
}

template <class Builder>
void put(EncodeOptions, Builder to, const adapt::Tally& tally) {
  to.setAdmitted(tally.admitted);
  to.setRefused(tally.refused);
  to.setOk(tally.ok);
  to.setOverload(tally.overload);
  to.setLatencySum(tally.latency_sum);
  to.setLatencySquares(tally.latency_squares);
  to.setInFlightSum(tally.in_flight_sum);
  to.setIgnored(tally.ignored);
}
template <class Reader>
void get(Reader from, adapt::Tally& tally, Checks& checks) {
  tally = {.admitted = finite_number(from.getAdmitted(), checks),
           .refused = finite_number(from.getRefused(), checks),
           .ok = finite_number(from.getOk(), checks),
           .overload = finite_number(from.getOverload(), checks),
           .latency_sum = finite_number(from.getLatencySum(), checks),
           .latency_squares = finite_number(from.getLatencySquares(), checks),
           .in_flight_sum = finite_number(from.getInFlightSum(), checks),
           .ignored = finite_number(from.getIgnored(), checks)};
}

template <class Builder>
void put(EncodeOptions, Builder to, const adapt::Learned& learned) {
  to.setLimit(learned.limit);
  to.setUnloadedLatency(learned.unloaded_latency);
  to.setVariation(learned.variation);
  to.setUsualOverloadPart(learned.usual_overload_part);
}
template <class Reader>
void get(Reader from, adapt::Learned& learned, Checks& checks) {
  learned = {.limit = finite_number(from.getLimit(), checks),
             .unloaded_latency = finite_number(from.getUnloadedLatency(), checks),
             .variation = finite_number(from.getVariation(), checks),
             .usual_overload_part = finite_number(from.getUsualOverloadPart(), checks)};
}

template <class Builder>
void put(EncodeOptions options, Builder to, const adapt::Baseline& baseline) {
  to.setLatency(baseline.latency);
  to.setVariation(baseline.variation);
  to.setOverloadPart(baseline.overload_part);
  put(options, to.initEvidence(), baseline.evidence);
}
template <class Reader>
void get(Reader from, adapt::Baseline& baseline, Checks& checks) {
  baseline.latency = finite_number(from.getLatency(), checks);
  baseline.variation = finite_number(from.getVariation(), checks);
  baseline.overload_part = finite_number(from.getOverloadPart(), checks);
  get(from.getEvidence(), baseline.evidence, checks);
}

template <class Builder>
void put(EncodeOptions, Builder to, const adapt::Probe& probe) {
  to.setLimitBefore(probe.limit_before);
  to.setBestThroughput(probe.best_throughput);
  to.setLatencyBefore(probe.latency_before);
  to.setLoadBefore(probe.load_before);
  to.setOverloadBefore(probe.overload_before);
}
template <class Reader>
void get(Reader from, adapt::Probe& probe, Checks& checks) {
  probe = {.limit_before = finite_number(from.getLimitBefore(), checks),
           .best_throughput = finite_number(from.getBestThroughput(), checks),
           .latency_before = finite_number(from.getLatencyBefore(), checks),
           .load_before = finite_number(from.getLoadBefore(), checks),
           .overload_before = finite_number(from.getOverloadBefore(), checks)};
}

template <class Builder>
void put(EncodeOptions options, Builder to, const adapt::State& state) {
  to.setLimit(state.limit);
  put(options, to.initBaseline(), state.baseline);
  to.setKnee(state.steering.knee);
  to.setKneeFromOverload(state.steering.knee_from_overload);
  to.setCutting(state.steering.cutting);
  if (state.probe) {
    put(options, to.initProbe(), *state.probe);
  }
  to.setRoundsToProbe(state.rounds_to_probe);
  to.setPeak(state.peak);
  put(options, to.initTally(), state.tally);
  to.setAge(state.age);
  to.setReported(state.reported);
  to.setRecentAdmitted(state.recent_admitted);
  to.setRecentOutcomes(state.recent_outcomes);
  to.setLatency(state.latency);
  to.setAllowedLatency(state.allowed_latency);
  to.setOverloadPart(state.overload_part);
  to.setReason(static_cast<std::uint16_t>(state.reason));
  to.setSinceMove(state.since_move);
  to.setSinceOutcome(state.since_outcome.value_or(-1));
  to.setProbes(state.probes);
}
template <class Reader>
void get(Reader from, adapt::State& state, Checks& checks) {
  state = {};
  state.limit = finite_number(from.getLimit(), checks);
  get(from.getBaseline(), state.baseline, checks);
  state.steering = {.knee = finite_number(from.getKnee(), checks),
                    .knee_from_overload = from.getKneeFromOverload(),
                    .cutting = from.getCutting()};
  if (from.hasProbe()) {
    get(from.getProbe(), state.probe.emplace(), checks);
  }
  state.rounds_to_probe = from.getRoundsToProbe();
  state.peak = finite_number(from.getPeak(), checks);
  get(from.getTally(), state.tally, checks);
  state.age = finite_number(from.getAge(), checks);
  state.reported = finite_number(from.getReported(), checks);
  state.recent_admitted = finite_number(from.getRecentAdmitted(), checks);
  state.recent_outcomes = finite_number(from.getRecentOutcomes(), checks);
  state.latency = finite_number(from.getLatency(), checks);
  state.allowed_latency = finite_number(from.getAllowedLatency(), checks);
  state.overload_part = finite_number(from.getOverloadPart(), checks);
  state.reason = checks.choice(from.getReason(), adapt::kLastReason, "reason");
  state.since_move = finite_number(from.getSinceMove(), checks);
  if (const double since = finite_number(from.getSinceOutcome(), checks); since >= 0) {
    state.since_outcome = since;
  }
  state.probes = from.getProbes();
}

template <class Builder>
void put(EncodeOptions, Builder to, const node::AdaptStatus& status) {
  const adapt::Status& lowest = status.lowest;
  to.setName(text(status.limit));
  to.setControllers(status.controllers);
  to.setAtFloor(status.at_floor);
  to.setLimit(lowest.limit);
  to.setReason(static_cast<std::uint16_t>(lowest.reason));
  to.setSinceMove(lowest.since_move.count());
  to.setLatency(lowest.latency.count());
  to.setUnloadedLatency(lowest.unloaded_latency.count());
  to.setAllowedLatency(lowest.allowed_latency.count());
  to.setOverloadPart(lowest.overload_part);
  to.setProbes(lowest.probes);
  to.setSinceOutcome(lowest.since_outcome ? lowest.since_outcome->count() : -1);
}
template <class Reader>
void get(Reader from, node::AdaptStatus& status, Checks& checks) {
  status = {.limit = to_text(from.getName()),
            .lowest = {.limit = finite_number(from.getLimit(), checks),
                       .reason = checks.choice(from.getReason(), adapt::kLastReason, "reason"),
                       .since_move = checks.span(from.getSinceMove()),
                       .latency = checks.span(from.getLatency()),
                       .unloaded_latency = checks.span(from.getUnloadedLatency()),
                       .allowed_latency = checks.span(from.getAllowedLatency()),
                       .overload_part = finite_number(from.getOverloadPart(), checks),
                       .probes = from.getProbes(),
                       .since_outcome = std::nullopt},
            .controllers = from.getControllers(),
            .at_floor = from.getAtFloor()};
  if (from.getSinceOutcome() >= 0) {
    status.lowest.since_outcome = checks.span(from.getSinceOutcome());
  }
}

}  // namespace brigade::wire
