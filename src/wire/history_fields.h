// schema/history.capnp: what a node reports about its recent decisions.
#pragma once

#include <cstdint>

#include "node/types/history_reports.h"
#include "wire/advance_fields.h"
#include "wire/report_fields.h"

namespace brigade::wire {

template <class Builder>
void put(EncodeOptions, Builder to, const node::PlannedShare& share) {
  to.setNode(share.node.value());
  to.setCause(static_cast<std::uint16_t>(share.cause));
  to.setHasRest(share.has_rest);
  to.setSize(share.size.micro());
  to.setDemand(share.demand.nano_per_second());
}
template <class Reader>
void get(Reader from, node::PlannedShare& share, Checks& checks) {
  share = {.node = base::NodeId(from.getNode()),
           .cause = checks.choice(from.getCause(), node::ShareCause::kPressed, "cause"),
           .has_rest = from.getHasRest(),
           .size = checks.tokens(from.getSize()),
           .demand = checks.rate(from.getDemand())};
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
