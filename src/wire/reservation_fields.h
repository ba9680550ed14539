// schema/commands.capnp: reservations, and what their settlements are told.
#pragma once

#include "node/types/reservations.h"
#include "wire/call_fields.h"
#include "wire/common_fields.h"

namespace brigade::wire {

void fields(auto io, Is<node::Reservation::Renewed> auto& renewed) {
  FIELD(Age, renewed.age, span);
  FIELD(Counted, renewed.counted, held);
  FIELD(Overdraft, renewed.overdraft, held);
  FLAGGED(FinalCost, renewed.final_cost, held);
  FIELD(IsRegained, renewed.is_regained);
}

// Whether its amounts fit together is for node::consistent to say.
void fields(auto io, Is<node::Reservation> auto& one) {
  BITS(Id, one.id);
  STRUCT(Bucket, one.bucket);
  FIELD(Since, one.since, span);
  FIELD(Reserved, one.reserved, held);
  FIELD(Remaining, one.remaining, held);
  FIELD(Refundable, one.refundable, held);
  FIELD(Holder, one.holder);
  FIELD(Repeated, one.repeated);
  FIELD(Settled, one.settled);
  FIELD(Actual, one.actual, held);
  FIELD(Refunded, one.refunded, held);
  FIELD(Period, one.counted.period);
  FIELD(Epoch, one.counted.epoch);
  FIELD(Calendar, one.counted.calendar);
  FIELD(OnlyUse, one.counted.only_use);
  FIELD(Resets, one.counted.resets);
  STRUCT_IF_ANY(Drawn, one.counted.drawn);
  FIELD(Open, one.counted.open);
  FIELD(NewTerms, one.counted.new_terms);
  STRUCT_IF_ANY(Call, one.call);
  FIELD_IF_ANY(KeyText, one.key_text, key_text);
  FIELD(Settler, one.settler);
  LIST_IF_ANY(Told, one.told.numbers);
  FIELD(Overdraft, one.overdraft, held);
  STRUCT_IF_ANY(Renewed, one.renewed);
  FIELD(IsHold, one.is_hold);
}

void fields(auto io, Is<node::Settled> auto& settled) {
  FIELD(Conflict, settled.conflict);
  FIELD(Refunded, settled.refunded, held);
  CHOICE(Excess, settled.excess, node::Excess::kTaken, "excess");
  FIELD(Overdraft, settled.overdraft, held);
  FIELD(Unknown, settled.unknown);
  FIELD_IF_ANY(Limit, settled.limit);
}

}  // namespace brigade::wire
