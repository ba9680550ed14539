// schema/history.capnp: what a node reports about its recent decisions.
#pragma once

#include "node/types/history_reports.h"
#include "node/types/loans.h"
#include "wire/advance_fields.h"
#include "wire/report_fields.h"

namespace brigade::wire {

void fields(auto io, Is<node::PlannedShare> auto& share) {
  FIELD(Node, share.node);
  bool by_priority = share.cause == node::ShareCause::kPriority;
  node::ShareCause cause = by_priority ? node::ShareCause::kProportional : share.cause;
  CHOICE(Cause, cause, node::ShareCause::kCeiling, "cause");
  FIELD(ByPriority, by_priority);
  if constexpr (io.kReads) {
    share.cause = by_priority ? node::ShareCause::kPriority : cause;
  }
  FIELD(HasRest, share.has_rest);
  FIELD(Size, share.size, tokens);
  FIELD(Demand, share.demand, rate);
  FLAGGED(Forecast, share.forecast, rate);
}

void fields(auto io, Is<node::ShareResize> auto& resize) {
  FIELD(Node, resize.node);
  CHOICE(Trigger, resize.trigger, node::ResizeTrigger::kRoom, "trigger");
  CHOICE(Cause, resize.cause, node::ShareCause::kCeiling, "cause");
  FIELD(From, resize.from, tokens);
  FIELD(To, resize.to, tokens);
  FIELD(Rate, resize.rate, rate);
  FIELD(Demand, resize.demand, rate);
  FIELD(Threshold, resize.threshold);
  FIELD(Ago, resize.ago, span);
  CHOICE(Rule, resize.rule, bucket::SizingRule::kShrink, "rule");
  FIELD(Factor, resize.factor);
  FIELD(Wanted, resize.wanted, tokens);
}

void fields(auto io, Is<node::RequestCounts> auto& counts) {
  FIELD(Admitted, counts.admitted);
  FIELD(Refused, counts.refused);
  FIELD(WouldRefuse, counts.would_refuse);
  FIELD(Undecided, counts.undecided);
}

void fields(auto io, Is<node::Loan> auto& loan) {
  FIELD(To, loan.to);
  FIELD(Amount, loan.amount, tokens);
}

void fields(auto io, Is<node::BreakerReport> auto& report) {
  FIELD(Peer, report.peer);
  CHOICE(State, report.state, base::Breaker::State::kHalfOpen, "state");
  FIELD(Opened, report.opened);
  FIELD(OpenFor, report.open_for, span);
}

void fields(auto io, Is<node::ExplainReport> auto& report) {
  if constexpr (io.kReads) {
    report.answered = true;
  }
  CHOICE(Reason, report.last.reason, node::Reason::kPaused, "reason");
  FIELD(Shadow, report.last.shadow);
  FIELD(Cost, report.last.cost, tokens);
  FIELD(Ago, report.last.ago, span);
  FIELD(SeesBack, report.sees_back, span);
  LIST(Shares, report.shares);
  STRUCT_IF_ANY(Purse, report.purse);
  LIST(Advances, report.advances);
  LIST(Resizes, report.resizes);
  FIELD_IF_ANY(By, report.last.by);
  FIELD_IF_ANY(ByKey, report.last.by_key);
  FIELD_IF_ANY(Priority, report.last.priority);
  FIELD(AtGate, report.last.at_gate);
}

void fields(auto io, Is<node::KeyCount> auto& count) {
  FIELD(Id, count.id);
  FIELD(Key, count.key);
  FIELD(Cut, count.cut);
  FIELD(AtLeast, count.at_least, measured);
  FIELD(AtMost, count.at_most, measured);
}

void fields(auto io, Is<node::UsersReport> auto& report) {
  if constexpr (io.kReads) {
    report.answered = true;
  }
  FIELD(Crowded, report.crowded);
  FIELD(Uptime, report.uptime, span);
  LIST(Keys, report.keys);
  FIELD(Others, report.others, measured);
  FIELD(Step, report.step, measured);
}

}  // namespace brigade::wire
