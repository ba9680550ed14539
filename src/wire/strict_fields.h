// schema/commands.capnp: the batches of strict limits.
#pragma once

#include "node/types/commands.h"
#include "wire/call_fields.h"
#include "wire/common_fields.h"
#include "wire/counter_fields.h"
#include "wire/usage_fields.h"

namespace brigade::wire {

void fields(auto io, Is<node::StrictTake> auto& take) {
  STRUCT(Ledger, take.ledger);
  BITS(Id, take.id);
  FIELD(Cost, take.cost, tokens);
  EXPECT(take.cost >= base::Tokens{}, "a cost is negative");
  FIELD(Floor, take.floor, tokens);
  FIELD(Peek, take.peek);
  FIELD(Reserve, take.reserve);
  FIELD(Holder, take.holder);
  FIELD(Charge, take.charge);
  FIELD_IF_ANY(KeyText, take.key_text, key_text);
  FIELD(OnlyCounts, take.only_counts);
  FIELD(NoRoom, take.no_room);
  STRUCT_IF_ANY(Call, take.call);
  OPTIONAL(Report, take.report);
  FIELD_IF_ANY(Priority, take.priority);
  FIELD(JoinsNext, take.joins_next);
  FIELD(IsHold, take.is_hold);
}

void fields(auto io, Is<node::StrictSettle> auto& settle) {
  STRUCT(Ledger, settle.ledger);
  BITS(Id, settle.id);
  FIELD(Actual, settle.actual, held);
  FIELD(Holder, settle.holder);
  FIELD(Cost, settle.cost, held);
  STRUCT_IF_ANY(Call, settle.call);
  FIELD(Settler, settle.settler);
  FIELD(CallsOff, settle.calls_off);
  STRUCT_IF_ANY(Step, settle.step);
}

void fields(auto io, Is<node::StrictBatch> auto& command) {
  FIELD(Stamp, command.stamp, span);
  LIST(Takes, command.takes);
  LIST(Settles, command.settles);
  FIELD(WallMs, command.wall_ms, window_number);
  FIELD(IdsKept, command.ids_kept);
  FIELD(ReservationsKept, command.reservations_kept);
}

}  // namespace brigade::wire
