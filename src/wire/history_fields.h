// schema/history.capnp: what a node reports about its recent decisions.
#pragma once

#include <cstdint>

#include "node/types/history_reports.h"
#include "node/types/loans.h"
#include "wire/advance_fields.h"
#include "wire/report_fields.h"

namespace brigade::wire {

template <class Builder>
void put(EncodeOptions, Builder to, const node::PlannedShare& share) {
  to.setNode(share.node.value());
  const bool by_priority = share.cause == node::ShareCause::kPriority;
  to.setCause(
      static_cast<std::uint16_t>(by_priority ? node::ShareCause::kProportional : share.cause));
  to.setByPriority(by_priority);
  to.setHasRest(share.has_rest);
  to.setSize(share.size.micro());
  to.setDemand(share.demand.nano_per_second());
  to.setHasForecast(share.forecast.has_value());
  to.setForecast(share.forecast.value_or(base::Rate{}).nano_per_second());
}
template <class Reader>
void get(Reader from, node::PlannedShare& share, Checks& checks) {
  share = {.node = base::NodeId(from.getNode()),
           .cause = checks.choice(from.getCause(), node::ShareCause::kPressed, "cause"),
           .has_rest = from.getHasRest(),
           .size = checks.tokens(from.getSize()),
           .demand = checks.rate(from.getDemand())};
  if (from.getByPriority()) {
    share.cause = node::ShareCause::kPriority;
  }
  if (from.getHasForecast()) {
    share.forecast = checks.rate(from.getForecast());
  }
}

template <class Builder>
void put(EncodeOptions, Builder to, const node::ShareResize& resize) {
  to.setNode(resize.node.value());
  to.setTrigger(static_cast<std::uint16_t>(resize.trigger));
  to.setCause(static_cast<std::uint16_t>(resize.cause));
  to.setFrom(resize.from.micro());
  to.setTo(resize.to.micro());
  to.setRate(resize.rate.nano_per_second());
  to.setDemand(resize.demand.nano_per_second());
  to.setThreshold(resize.threshold);
  to.setAgo(resize.ago.count());
}
template <class Reader>
void get(Reader from, node::ShareResize& resize, Checks& checks) {
  resize = {.node = base::NodeId(from.getNode()),
            .trigger = checks.choice(from.getTrigger(), node::ResizeTrigger::kRoom, "trigger"),
            .cause = checks.choice(from.getCause(), node::ShareCause::kPriority, "cause"),
            .from = checks.tokens(from.getFrom()),
            .to = checks.tokens(from.getTo()),
            .rate = checks.rate(from.getRate()),
            .demand = checks.rate(from.getDemand()),
            .threshold = from.getThreshold(),
            .ago = checks.span(from.getAgo())};
}

template <class Builder>
void put(EncodeOptions, Builder to, const node::RequestCounts& counts) {
  to.setAdmitted(counts.admitted);
  to.setRefused(counts.refused);
  to.setWouldRefuse(counts.would_refuse);
}
template <class Reader>
void get(Reader from, node::RequestCounts& counts, Checks&) {
  counts = {.admitted = from.getAdmitted(),
            .refused = from.getRefused(),
            .would_refuse = from.getWouldRefuse()};
}

template <class Builder>
void put(EncodeOptions, Builder to, const node::Loan& loan) {
  to.setTo(loan.to.value());
  to.setAmount(loan.amount.micro());
}
template <class Reader>
void get(Reader from, node::Loan& loan, Checks& checks) {
  loan = {.to = base::NodeId(from.getTo()), .amount = checks.tokens(from.getAmount())};
}

template <class Builder>
void put(EncodeOptions, Builder to, const node::BreakerReport& report) {
  to.setPeer(report.peer.value());
  to.setState(static_cast<std::uint16_t>(report.state));
  to.setOpened(report.opened);
  to.setOpenFor(report.open_for.count());
}
template <class Reader>
void get(Reader from, node::BreakerReport& report, Checks& checks) {
  report = {.peer = base::NodeId(from.getPeer()),
            .state = checks.choice(from.getState(), base::Breaker::State::kHalfOpen, "state"),
            .opened = from.getOpened(),
            .open_for = checks.span(from.getOpenFor())};
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::ExplainReport& report) {
  to.setReason(static_cast<std::uint16_t>(report.last.reason));
  to.setShadow(report.last.shadow);
  to.setCost(report.last.cost.micro());
  to.setAgo(report.last.ago.count());
  to.setSeesBack(report.sees_back.count());
  put_each(options, to.initShares(size_of(report.shares)), report.shares);
  put_purse(to, report.purse);
  put_each(options, to.initAdvances(size_of(report.advances)), report.advances);
  put_each(options, to.initResizes(size_of(report.resizes)), report.resizes);
}
template <class Reader>
void get(Reader from, node::ExplainReport& report, Checks& checks) {
  report.answered = true;
  report.last = {.reason = checks.choice(from.getReason(), node::Reason::kUnavailable, "reason"),
                 .shadow = from.getShadow(),
                 .cost = checks.tokens(from.getCost()),
                 .ago = checks.span(from.getAgo())};
  report.sees_back = checks.span(from.getSeesBack());
  get_each(from.getShares(), report.shares, checks);
  report.purse = get_purse(from, checks);
  get_each(from.getAdvances(), report.advances, checks);
  get_each(from.getResizes(), report.resizes, checks);
}

template <class Builder>
void put(EncodeOptions, Builder to, const node::KeyCount& count) {
  to.setId(count.id);
  to.setKey(text(count.key));
  to.setCut(count.cut);
  to.setAtLeast(count.at_least);
  to.setAtMost(count.at_most);
}
template <class Reader>
void get(Reader from, node::KeyCount& count, Checks& checks) {
  count = {.id = from.getId(),
           .key = to_text(from.getKey()),
           .cut = from.getCut(),
           .at_least = measured(from.getAtLeast(), checks),
           .at_most = measured(from.getAtMost(), checks)};
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::UsersReport& report) {
  to.setCrowded(report.crowded);
  to.setUptime(report.uptime.count());
  put_each(options, to.initKeys(size_of(report.keys)), report.keys);
  to.setOthers(report.others);
  to.setStep(report.step);
}
template <class Reader>
void get(Reader from, node::UsersReport& report, Checks& checks) {
  report.answered = true;
  report.crowded = from.getCrowded();
  report.uptime = checks.span(from.getUptime());
  get_each(from.getKeys(), report.keys, checks);
  report.others = measured(from.getOthers(), checks);
  report.step = measured(from.getStep(), checks);
}

}  // namespace brigade::wire
