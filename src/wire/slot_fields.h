// schema/slots.capnp: slots in the log, in a status and in decisions.
#pragma once

#include "node/types/commands.h"
#include "wire/adapt_fields.h"
#include "wire/common_fields.h"

namespace brigade::wire {

template <class Builder>
void put(EncodeOptions, Builder to, const base::KeyHash& hash) {
  to.setHigh(hash.high);
  to.setLow(hash.low);
}
template <class Reader>
void get(Reader from, base::KeyHash& hash, Checks&) {
  hash = {.high = from.getHigh(), .low = from.getLow()};
}

// A holder lies flat in its struct.
template <class Builder>
void put_holder(Builder to, const node::SlotHolder& holder) {
  to.setNode(holder.node.value());
  to.setBoot(holder.boot);
}
template <class Reader>
node::SlotHolder get_holder(Reader from) {
  return {.node = base::NodeId(from.getNode()), .boot = from.getBoot()};
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::SlotAsk& ask) {
  to.setBoot(ask.boot);
  put(options, to.initName(), ask.name);
  to.setTenant(ask.tenant);
  to.setWaited(ask.waited.count());
  to.setWait(ask.wait.count());
}
template <class Reader>
void get(Reader from, node::SlotAsk& ask, Checks& checks) {
  ask.wanted = true;
  ask.boot = from.getBoot();
  get(from.getName(), ask.name, checks);
  ask.tenant = from.getTenant();
  ask.waited = checks.span(from.getWaited());
  ask.wait = checks.span(from.getWait());
}

template <class Builder>
void put(EncodeOptions, Builder to, const node::SlotAnswer& answer) {
  to.setAllowed(answer.allowed);
  to.setFree(answer.free);
  to.setTerm(answer.term);
  to.setHold(answer.hold.count());
}
template <class Reader>
void get(Reader from, node::SlotAnswer& answer, Checks& checks) {
  answer = {.allowed = from.getAllowed(),
            .free = from.getFree(),
            .term = from.getTerm(),
            .hold = checks.span(from.getHold())};
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::OpenSlot& slot) {
  put_hash(to, slot.id);
  put(options, to.initName(), slot.name);
  to.setTenant(slot.tenant);
  to.setCost(slot.cost.micro());
  to.setAge(slot.age.count());
  to.setLeft(slot.left.count());
}
template <class Reader>
void get(Reader from, node::OpenSlot& slot, Checks& checks) {
  slot.id = get_hash(from);
  get(from.getName(), slot.name, checks);
  slot.tenant = from.getTenant();
  slot.cost = checks.held(from.getCost());
  slot.age = checks.span(from.getAge());
  slot.left = checks.span(from.getLeft());
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::SlotMark& mark) {
  put(options, to.initLedger(), mark.ledger);
  put_holder(to, mark.holder);
  to.setMost(mark.most);
  to.setEnds(mark.ends.count());
}
template <class Reader>
void get(Reader from, node::SlotMark& mark, Checks& checks) {
  get(from.getLedger(), mark.ledger, checks);
  mark.holder = get_holder(from);
  mark.most = from.getMost();
  mark.ends = checks.span(from.getEnds());
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::LearnedSlots& record) {
  to.setLimit(text(record.limit));
  put(options, to.initLearned(), record.learned);
}
template <class Reader>
void get(Reader from, node::LearnedSlots& record, Checks& checks) {
  record.limit = to_text(from.getLimit());
  get(from.getLearned(), record.learned, checks);
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::MarkSlots& command) {
  to.setStamp(command.stamp.count());
  put_each(options, to.initMarks(size_of(command.marks)), command.marks);
  put_each(options, to.initLearned(size_of(command.learned)), command.learned);
}
template <class Reader>
void get(Reader from, node::MarkSlots& command, Checks& checks) {
  command.stamp = checks.span(from.getStamp());
  get_each(from.getMarks(), command.marks, checks);
  get_each(from.getLearned(), command.learned, checks);
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::HandedSlots::Held& held) {
  put_holder(to, held.holder);
  put_each(options, to.initOpen(size_of(held.open)), held.open);
  to.setUnknown(held.unknown);
  to.setUnknownLeft(held.unknown_left.count());
}
template <class Reader>
void get(Reader from, node::HandedSlots::Held& held, Checks& checks) {
  held.holder = get_holder(from);
  get_each(from.getOpen(), held.open, checks);
  held.unknown = from.getUnknown();
  held.unknown_left = checks.span(from.getUnknownLeft());
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::HandedSlots& slots) {
  put(options, to.initLedger(), slots.ledger);
  put_each(options, to.initHolders(size_of(slots.holders)), slots.holders);
  put_key_text(to, slots.key_text);
  if (slots.controller) {
    put(options, to.initController(), *slots.controller);
  }
}
template <class Reader>
void get(Reader from, node::HandedSlots& slots, Checks& checks) {
  get(from.getLedger(), slots.ledger, checks);
  get_each(from.getHolders(), slots.holders, checks);
  slots.key_text = to_blob(from.getKeyText());
  if (from.hasController()) {
    get(from.getController(), slots.controller.emplace(), checks);
  }
}

template <class Builder>
void put(EncodeOptions, Builder to, const node::SlotsStatus& status) {
  to.setLimit(text(status.limit));
  to.setAllowed(status.allowed);
  to.setInUse(status.in_use);
  to.setUnknown(status.unknown);
  to.setWaiting(status.waiting);
  to.setKeys(status.keys);
  to.setPinned(status.pinned);
  to.setLatency(status.latency.count());
  to.setTaken(status.totals.taken);
  to.setSettled(status.totals.settled);
  to.setOverloaded(status.totals.overloaded);
  to.setExpired(status.totals.expired);
}
template <class Reader>
void get(Reader from, node::SlotsStatus& status, Checks& checks) {
  status.limit = to_text(from.getLimit());
  status.allowed = from.getAllowed();
  status.in_use = from.getInUse();
  status.unknown = from.getUnknown();
  status.waiting = from.getWaiting();
  status.keys = from.getKeys();
  status.pinned = from.getPinned();
  status.latency = checks.span(from.getLatency());
  status.totals = {.taken = from.getTaken(),
                   .settled = from.getSettled(),
                   .overloaded = from.getOverloaded(),
                   .expired = from.getExpired()};
}

}  // namespace brigade::wire
