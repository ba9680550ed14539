// schema/slots.capnp: what nodes say to each other about slots.
#pragma once

#include "wire/decision_fields.h"

namespace brigade::wire {

void fields(auto io, Is<node::SlotSettleRequest> auto& message) {
  FIELD(Shard, message.shard);
  FIELD(Ticket, message.ticket);
  BITS(Id, message.id);
  FIELD(Named, message.named);
  FIELD(AllUsed, message.all_used);
  FIELD(Actual, message.actual, held);
  CHOICE(Outcome, message.outcome, bucket::Outcome::kLeft, "outcome");
}

void fields(auto io, Is<node::SlotSettleReply> auto& message) {
  redirection_fields(io, message);
  CHOICE(Verdict, message.reply.verdict, node::SettleVerdict::kNoWay, "settle verdict");
  FIELD(Refunded, message.reply.refunded, held);
  FIELD(Overdraft, message.reply.overdraft, held);
  FIELD(Hold, message.reply.hold, span);
  CHOICE(Excess, message.excess, node::Excess::kTaken, "excess");
  STRUCT(Ledger, message.ledger);
  FIELD_IF_ANY(KeyText, message.key_text);
}

void fields(auto io, Is<node::SlotRenewRequest> auto& message) {
  FIELD(Shard, message.shard);
  FIELD(Ticket, message.ticket);
  BITS(Id, message.id);
  FIELD(Disowns, message.disowns);
  FLAGGED(Cost, message.cost, held);
}

void fields(auto io, Is<node::SlotRenewed> auto& message) {
  FIELD(Shard, message.shard);
  FIELD(Term, message.term);
  FIELD(Boot, message.boot);
  BITS(Id, message.id);
  FIELD(Hold, message.hold, span);
  FIELD(AskedBy, message.asked_by);
  FIELD(Ticket, message.ticket);
}

void fields(auto io, Is<node::SlotsQuery> auto& message) {
  FIELD(Shard, message.shard);
  FIELD(Term, message.term);
  STRUCT(After, message.after);
}

void fields(auto io, Is<node::SlotsReport::One> auto& one) {
  STRUCT(Ledger, one.ledger);
  STRUCT(Slot, one.slot);
}

void fields(auto io, Is<node::SlotsReport> auto& message) {
  FIELD(Shard, message.shard);
  FIELD(Term, message.term);
  FIELD(Boot, message.boot);
  STRUCT(After, message.after);
  FIELD(More, message.more);
  LIST(Slots, message.slots);
}

void fields(auto io, Is<node::LastMarksRequest> auto& message) {
  FIELD(Shard, message.shard);
  FIELD(Ticket, message.ticket);
  FIELD(Boot, message.boot);
}

void fields(auto io, Is<node::SlotsEnded> auto& message) {
  LIST(Ids, message.ids);
}

}  // namespace brigade::wire
