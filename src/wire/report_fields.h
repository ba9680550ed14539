// schema/reports.capnp: reports about adaptive rates and watched services.
#pragma once

#include "node/types/adapt_messages.h"
#include "wire/adapt_fields.h"

namespace brigade::wire {

void fields(auto io, Is<adapt::ServiceLoad> auto& load) {
  FIELD(Cpu, load.cpu, measured);
  FIELD(Memory, load.memory, measured);
  FIELD(Network, load.network, measured);
  FIELD(Stalls, load.stalls, measured);
}

void fields(auto io, Is<node::WatchSample> auto& sample) {
  FIELD(Problem, sample.problem);
  STRUCT(Load, sample.load);
}

void fields(auto io, Is<node::RateProgress> auto& progress) {
  STRUCT(Slots, progress.controller.slots);
  FIELD(InService, progress.controller.in_flight.in_service, finite);
  FIELD(Throughput, progress.controller.in_flight.throughput, finite);
  FIELD(Latency, progress.controller.in_flight.latency, finite);
  FIELD(NotDue, progress.controller.in_flight.not_due, finite);
  FIELD(Due, progress.controller.in_flight.due, finite);
  FIELD(Reported, progress.controller.in_flight.reported, finite);
  FIELD(Rate, progress.controller.rate, finite);
  FIELD(UsualRate, progress.controller.usual_rate, finite);
  FIELD(UsualUse, progress.controller.usual_use, finite);
  FIELD(UnloadedTurn, progress.controller.unloaded_turn, finite);
  FIELD(MeanCost, progress.mean_cost, finite);
}

void fields(auto io, Is<node::AdaptMemory> auto& memory) {
  FIELD(Term, memory.term);
  FIELD(Round, memory.round);
  CHOICE(Unit, memory.unit, adapt::Unit::kRate, "unit");
  STRUCT(Learned, memory.learned);
  OPTIONAL(Progress, memory.progress);
}

void fields(auto io, Is<node::AdaptReport> auto& report) {
  FIELD(Limit, report.limit);
  FIELD(Span, report.span, span);
  STRUCT(Tally, report.tally);
  FIELD(AdmittedCost, report.admitted_cost, measured);
  FIELD(Slots, report.slots, measured);
  LIST(Samples, report.samples);
  STRUCT(Known, report.known);
  FIELD(Alarm, report.alarm, measured);
}

void fields(auto io, Is<node::AdaptReports> auto& message) {
  FIELD(Shard, message.shard);
  FIELD(Boot, message.boot);
  FIELD(Sequence, message.sequence);
  LIST(All, message.all);
}

void fields(auto io, Is<node::AdaptNotice> auto& notice) {
  FIELD(Limit, notice.limit);
  FIELD(Present, notice.present, measured);
  CHOICE(Reason, notice.reason, adapt::kLastReason, "reason");
  FIELD(Portion, notice.portion, measured);
  FIELD(AllowedLatency, notice.allowed_latency, span);
  STRUCT(Memory, notice.memory);
}

void fields(auto io, Is<node::AdaptNotices> auto& message) {
  LIST(All, message.all);
}

void fields(auto io, Is<node::WatchStatus> auto& status) {
  FIELD(Limit, status.limit);
  CHOICE(State, status.state, node::WatchStatus::State::kSampled, "watch state");
  FIELD(Problem, status.problem);
  STRUCT(Load, status.load);
  FIELD(Watchers, status.watchers);
}

}  // namespace brigade::wire
