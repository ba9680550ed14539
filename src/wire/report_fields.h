// schema/reports.capnp: reports about adaptive rates and watched services.
#pragma once

#include <cstdint>

#include "node/types/adapt_messages.h"
#include "wire/adapt_fields.h"

namespace brigade::wire {

// A rate, a sum or a fraction: sums of many stay finite.
inline double measured(double number, Checks& checks) {
  const bool fits = number >= 0 && number <= 1e24;
  checks.expect(fits, "a measurement is out of range");
  return fits ? number : 0;
}

template <class Builder>
void put(EncodeOptions, Builder to, const adapt::ServiceLoad& load) {
  to.setCpu(load.cpu);
  to.setMemory(load.memory);
  to.setNetwork(load.network);
  to.setStalls(load.stalls);
}
template <class Reader>
void get(Reader from, adapt::ServiceLoad& load, Checks& checks) {
  load = {.cpu = measured(from.getCpu(), checks),
          .memory = measured(from.getMemory(), checks),
          .network = measured(from.getNetwork(), checks),
          .stalls = measured(from.getStalls(), checks)};
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::WatchSample& sample) {
  to.setProblem(text(sample.problem));
  put(options, to.initLoad(), sample.load);
}
template <class Reader>
void get(Reader from, node::WatchSample& sample, Checks& checks) {
  sample.problem = to_text(from.getProblem());
  get(from.getLoad(), sample.load, checks);
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::RateProgress& progress) {
  const adapt::RateState& state = progress.controller;
  put(options, to.initSlots(), state.slots);
  to.setInService(state.in_flight.in_service);
  to.setThroughput(state.in_flight.throughput);
  to.setLatency(state.in_flight.latency);
  to.setNotDue(state.in_flight.not_due);
  to.setDue(state.in_flight.due);
  to.setReported(state.in_flight.reported);
  to.setRate(state.rate);
  to.setUsualRate(state.usual_rate);
  to.setUsualUse(state.usual_use);
  to.setUnloadedTurn(state.unloaded_turn);
  to.setMeanCost(progress.mean_cost);
}
template <class Reader>
void get(Reader from, node::RateProgress& progress, Checks& checks) {
  adapt::RateState& state = progress.controller;
  get(from.getSlots(), state.slots, checks);
  state.in_flight = {.in_service = finite_number(from.getInService(), checks),
                     .throughput = finite_number(from.getThroughput(), checks),
                     .latency = finite_number(from.getLatency(), checks),
                     .not_due = finite_number(from.getNotDue(), checks),
                     .due = finite_number(from.getDue(), checks),
                     .reported = finite_number(from.getReported(), checks)};
  state.rate = finite_number(from.getRate(), checks);
  state.usual_rate = finite_number(from.getUsualRate(), checks);
  state.usual_use = finite_number(from.getUsualUse(), checks);
  state.unloaded_turn = finite_number(from.getUnloadedTurn(), checks);
  progress.mean_cost = finite_number(from.getMeanCost(), checks);
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::AdaptMemory& memory) {
  to.setTerm(memory.term);
  to.setRound(memory.round);
  to.setUnit(static_cast<std::uint16_t>(memory.unit));
  put(options, to.initLearned(), memory.learned);
  if (memory.progress) {
    put(options, to.initProgress(), *memory.progress);
  }
}
template <class Reader>
void get(Reader from, node::AdaptMemory& memory, Checks& checks) {
  memory.term = from.getTerm();
  memory.round = from.getRound();
  memory.unit = checks.choice(from.getUnit(), adapt::Unit::kRate, "unit");
  get(from.getLearned(), memory.learned, checks);
  memory.progress.reset();
  if (from.hasProgress()) {
    get(from.getProgress(), memory.progress.emplace(), checks);
  }
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::AdaptReport& report) {
  to.setLimit(text(report.limit));
  to.setSpan(report.span.count());
  put(options, to.initTally(), report.tally);
  to.setAdmittedCost(report.admitted_cost);
  to.setSlots(report.slots);
  put_each(options, to.initSamples(size_of(report.samples)), report.samples);
  put(options, to.initKnown(), report.known);
  to.setAlarm(report.alarm);
}
template <class Reader>
void get(Reader from, node::AdaptReport& report, Checks& checks) {
  report.limit = to_text(from.getLimit());
  report.span = checks.span(from.getSpan());
  get(from.getTally(), report.tally, checks);
  report.admitted_cost = measured(from.getAdmittedCost(), checks);
  report.slots = measured(from.getSlots(), checks);
  get_each(from.getSamples(), report.samples, checks);
  get(from.getKnown(), report.known, checks);
  report.alarm = measured(from.getAlarm(), checks);
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::AdaptReports& message) {
  to.setShard(message.shard.value());
  to.setBoot(message.boot);
  to.setSequence(message.sequence);
  put_each(options, to.initAll(size_of(message.all)), message.all);
}
template <class Reader>
void get(Reader from, node::AdaptReports& message, Checks& checks) {
  message.shard = base::ShardId(from.getShard());
  message.boot = from.getBoot();
  message.sequence = from.getSequence();
  get_each(from.getAll(), message.all, checks);
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::AdaptNotice& notice) {
  to.setLimit(text(notice.limit));
  to.setPresent(notice.present);
  to.setReason(static_cast<std::uint16_t>(notice.reason));
  to.setPortion(notice.portion);
  to.setAllowedLatency(notice.allowed_latency.count());
  put(options, to.initMemory(), notice.memory);
}
template <class Reader>
void get(Reader from, node::AdaptNotice& notice, Checks& checks) {
  notice.limit = to_text(from.getLimit());
  notice.present = measured(from.getPresent(), checks);
  notice.reason = checks.choice(from.getReason(), adapt::kLastReason, "reason");
  notice.portion = measured(from.getPortion(), checks);
  notice.allowed_latency = checks.span(from.getAllowedLatency());
  get(from.getMemory(), notice.memory, checks);
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::AdaptNotices& message) {
  put_each(options, to.initAll(size_of(message.all)), message.all);
}
template <class Reader>
void get(Reader from, node::AdaptNotices& message, Checks& checks) {
  get_each(from.getAll(), message.all, checks);
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::WatchStatus& status) {
  to.setLimit(text(status.limit));
  to.setState(static_cast<std::uint16_t>(status.state));
  to.setProblem(text(status.problem));
  put(options, to.initLoad(), status.load);
  to.setWatchers(status.watchers);
}
template <class Reader>
void get(Reader from, node::WatchStatus& status, Checks& checks) {
  status.limit = to_text(from.getLimit());
  status.state = checks.choice(from.getState(), node::WatchStatus::State::kSampled, "watch state");
  status.problem = to_text(from.getProblem());
  get(from.getLoad(), status.load, checks);
  status.watchers = from.getWatchers();
}

}  // namespace brigade::wire
