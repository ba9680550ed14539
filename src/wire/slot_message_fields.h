// schema/slots.capnp: what nodes say to each other about slots.
#pragma once

#include "wire/decision_fields.h"

namespace brigade::wire {

template <class Builder>
void put(EncodeOptions, Builder to, const node::SlotSettleRequest& message) {
  to.setShard(message.shard.value());
  to.setTicket(message.ticket);
  put_hash(to, message.id);
  to.setNamed(message.named);
  to.setAllUsed(message.all_used);
  to.setActual(message.actual.micro());
  to.setOutcome(static_cast<decltype(to.getOutcome())>(message.outcome));
}
template <class Reader>
void get(Reader from, node::SlotSettleRequest& message, Checks& checks) {
  message = {.shard = base::ShardId(from.getShard()),
             .ticket = from.getTicket(),
             .id = get_hash(from),
             .named = from.getNamed(),
             .all_used = from.getAllUsed(),
             .actual = checks.held(from.getActual()),
             .outcome = checks.choice(from.getOutcome(), bucket::Outcome::kLeft, "outcome")};
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::SlotSettleReply& message) {
  put_redirection(to, message);
  to.setVerdict(static_cast<decltype(to.getVerdict())>(message.reply.verdict));
  to.setRefunded(message.reply.refunded.micro());
  to.setOverdraft(message.reply.overdraft.micro());
  to.setHold(message.reply.hold.count());
  to.setExcess(static_cast<decltype(to.getExcess())>(message.excess));
  put(options, to.initLedger(), message.ledger);
  put_key_text(to, message.key_text);
}
template <class Reader>
void get(Reader from, node::SlotSettleReply& message, Checks& checks) {
  get_redirection(from, message);
  message.reply = {
      .verdict = checks.choice(from.getVerdict(), node::SettleVerdict::kNoWay, "settle verdict"),
      .refunded = checks.held(from.getRefunded()),
      .overdraft = checks.held(from.getOverdraft())};
  message.reply.hold = checks.span(from.getHold());
  message.excess = checks.choice(from.getExcess(), node::Excess::kTaken, "excess");
  get(from.getLedger(), message.ledger, checks);
  message.key_text = to_blob(from.getKeyText());
}

template <class Builder>
void put(EncodeOptions /*options*/, Builder to, const node::SlotRenewRequest& message) {
  to.setShard(message.shard.value());
  to.setTicket(message.ticket);
  put_hash(to, message.id);
}
template <class Reader>
void get(Reader from, node::SlotRenewRequest& message, Checks& /*checks*/) {
  message = {
      .shard = base::ShardId(from.getShard()), .ticket = from.getTicket(), .id = get_hash(from)};
}

template <class Builder>
void put(EncodeOptions /*options*/, Builder to, const node::SlotRenewed& message) {
  to.setShard(message.shard.value());
  to.setTerm(message.term);
  to.setBoot(message.boot);
  put_hash(to, message.id);
  to.setHold(message.hold.count());
  to.setAskedBy(message.asked_by.value());
  to.setTicket(message.ticket);
}
template <class Reader>
void get(Reader from, node::SlotRenewed& message, Checks& checks) {
  message = {.shard = base::ShardId(from.getShard()),
             .term = from.getTerm(),
             .boot = from.getBoot(),
             .id = get_hash(from),
             .hold = checks.span(from.getHold()),
             .asked_by = base::NodeId(from.getAskedBy()),
             .ticket = from.getTicket()};
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::SlotsQuery& message) {
  to.setShard(message.shard.value());
  to.setTerm(message.term);
  put(options, to.initAfter(), message.after);
}
template <class Reader>
void get(Reader from, node::SlotsQuery& message, Checks& checks) {
  message.shard = base::ShardId(from.getShard());
  message.term = from.getTerm();
  get(from.getAfter(), message.after, checks);
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::SlotsReport::One& one) {
  put(options, to.initLedger(), one.ledger);
  put(options, to.initSlot(), one.slot);
}
template <class Reader>
void get(Reader from, node::SlotsReport::One& one, Checks& checks) {
  get(from.getLedger(), one.ledger, checks);
  get(from.getSlot(), one.slot, checks);
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::SlotsReport& message) {
  to.setShard(message.shard.value());
  to.setTerm(message.term);
  to.setBoot(message.boot);
  put(options, to.initAfter(), message.after);
  to.setMore(message.more);
  put_each(options, to.initSlots(size_of(message.slots)), message.slots);
}
template <class Reader>
void get(Reader from, node::SlotsReport& message, Checks& checks) {
  message.shard = base::ShardId(from.getShard());
  message.term = from.getTerm();
  message.boot = from.getBoot();
  get(from.getAfter(), message.after, checks);
  message.more = from.getMore();
  get_each(from.getSlots(), message.slots, checks);
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::SlotsEnded& message) {
  put_each(options, to.initIds(size_of(message.ids)), message.ids);
}
template <class Reader>
void get(Reader from, node::SlotsEnded& message, Checks& checks) {
  get_each(from.getIds(), message.ids, checks);
}

}  // namespace brigade::wire
