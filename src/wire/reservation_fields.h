// schema/commands.capnp: reservations, and what their settlements are told.
#pragma once

#include "node/types/reservations.h"
#include "wire/call_fields.h"
#include "wire/common_fields.h"

namespace brigade::wire {

template <class Builder>
void put(EncodeOptions options, Builder to, const node::Reservation& one) {
  put_hash(to, one.id);
  put(options, to.initBucket(), one.bucket);
  to.setSince(one.since.count());
  to.setReserved(one.reserved.micro());
  to.setRemaining(one.remaining.micro());
  to.setRefundable(one.refundable.micro());
  to.setHolder(one.holder);
  to.setRepeated(one.repeated);
  to.setSettled(one.settled);
  to.setActual(one.actual.micro());
  to.setRefunded(one.refunded.micro());
  to.setPeriod(one.counted.period);
  to.setEpoch(one.counted.epoch);
  to.setCalendar(one.counted.calendar);
  to.setOnlyUse(one.counted.only_use);
  to.setResets(one.counted.resets);
  put_drawn(one.counted.drawn, [&] { return to.initDrawn(); });
  to.setOpen(one.counted.open);
  to.setNewTerms(one.counted.new_terms);
  put_call(to, one.call);
  put_key_text(to, one.key_text);
  to.setSettler(one.settler);
  put_numbers(one.told.numbers, [&](unsigned size) { return to.initTold(size); });
  to.setOverdraft(one.overdraft.micro());
}
// Whether its amounts fit together is for node::consistent to say.
template <class Reader>
void get(Reader from, node::Reservation& one, Checks& checks) {
  one.id = get_hash(from);
  get(from.getBucket(), one.bucket, checks);
  one.since = checks.span(from.getSince());
  one.reserved = checks.held(from.getReserved());
  one.remaining = checks.held(from.getRemaining());
  one.refundable = checks.held(from.getRefundable());
  one.holder = from.getHolder();
  one.repeated = from.getRepeated();
  one.settled = from.getSettled();
  one.actual = checks.held(from.getActual());
  one.refunded = checks.held(from.getRefunded());
  one.counted = {.period = from.getPeriod(),
                 .epoch = from.getEpoch(),
                 .calendar = from.getCalendar(),
                 .resets = from.getResets(),
                 .only_use = from.getOnlyUse(),
                 .drawn = get_drawn(from.getDrawn(), checks),
                 .open = from.getOpen(),
                 .new_terms = from.getNewTerms()};
  one.call = get_call(from);
  one.key_text = to_key_text(from.getKeyText(), checks);
  one.settler = from.getSettler();
  get_numbers(from.getTold(), one.told.numbers, checks);
  one.overdraft = checks.held(from.getOverdraft());
}

template <class Builder>
void put(EncodeOptions, Builder to, const node::Settled& settled) {
  to.setConflict(settled.conflict);
  to.setRefunded(settled.refunded.micro());
  to.setExcess(static_cast<decltype(to.getExcess())>(settled.excess));
  to.setOverdraft(settled.overdraft.micro());
  to.setUnknown(settled.unknown);
  if (!settled.limit.empty()) {
    to.setLimit(text(settled.limit));
  }
}
template <class Reader>
void get(Reader from, node::Settled& settled, Checks& checks) {
  settled.conflict = from.getConflict();
  settled.refunded = checks.held(from.getRefunded());
  settled.excess = checks.choice(from.getExcess(), node::Excess::kTaken, "excess");
  settled.overdraft = checks.held(from.getOverdraft());
  settled.unknown = from.getUnknown();
  settled.limit = to_text(from.getLimit());
}

}  // namespace brigade::wire
