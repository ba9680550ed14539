// schema/slots.capnp: slots in the log, in a status and in decisions.
#pragma once

#include "node/types/commands.h"
#include "wire/adapt_fields.h"
#include "wire/common_fields.h"

namespace brigade::wire {

void fields(auto io, Is<base::KeyHash> auto& hash) {
  FIELD(High, hash.high);
  FIELD(Low, hash.low);
}

// A holder lies flat in its struct.
void fields(auto io, Is<node::SlotHolder> auto& holder) {
  FIELD(Node, holder.node);
  FIELD(Boot, holder.boot);
}

void fields(auto io, Is<node::SlotAsk> auto& ask) {
  if constexpr (io.kReads) {
    ask.wanted = true;
  }
  FIELD(Boot, ask.boot);
  STRUCT(Name, ask.name);
  FIELD(Tenant, ask.tenant);
  FIELD(Wait, ask.wait, span);
}

void fields(auto io, Is<node::SlotAnswer> auto& answer) {
  FIELD(Allowed, answer.allowed);
  FIELD(Free, answer.free);
  FIELD(Term, answer.term);
  FIELD(Hold, answer.hold, span);
}

void fields(auto io, Is<node::OpenSlot> auto& slot) {
  BITS(Id, slot.id);
  STRUCT(Name, slot.name);
  FIELD(Tenant, slot.tenant);
  FIELD(Cost, slot.cost, held);
  FIELD(Age, slot.age, span);
  FIELD(Left, slot.left, span);
}

void fields(auto io, Is<node::SlotMark> auto& mark) {
  STRUCT(Ledger, mark.ledger);
  fields(io, mark.holder);
  FIELD(Most, mark.most);
  FIELD(Ends, mark.ends, span);
}

void fields(auto io, Is<node::LearnedSlots> auto& record) {
  FIELD(Limit, record.limit);
  STRUCT(Learned, record.learned);
}

void fields(auto io, Is<node::MarkSlots> auto& command) {
  FIELD(Stamp, command.stamp, span);
  LIST(Marks, command.marks);
  LIST(Learned, command.learned);
}

void fields(auto io, Is<node::HandedSlots::Held> auto& held) {
  fields(io, held.holder);
  LIST(Open, held.open);
  FIELD(Unknown, held.unknown);
  FIELD(UnknownLeft, held.unknown_left, span);
}

void fields(auto io, Is<node::HandedSlots> auto& slots) {
  STRUCT(Ledger, slots.ledger);
  LIST(Holders, slots.holders);
  FIELD_IF_ANY(KeyText, slots.key_text);
  OPTIONAL(Controller, slots.controller);
}

void fields(auto io, Is<node::SlotsStatus> auto& status) {
  FIELD(Limit, status.limit);
  FIELD(Allowed, status.allowed);
  FIELD(InUse, status.in_use);
  FIELD(Unknown, status.unknown);
  FIELD(Waiting, status.waiting);
  FIELD(Keys, status.keys);
  FIELD(Pinned, status.pinned);
  FIELD(Latency, status.latency, span);
  FIELD(Taken, status.totals.taken);
  FIELD(Settled, status.totals.settled);
  FIELD(Overloaded, status.totals.overloaded);
  FIELD(Expired, status.totals.expired);
}

}  // namespace brigade::wire
