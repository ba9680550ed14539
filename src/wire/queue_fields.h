// schema/queues.capnp: the queues of waiting requests.
#pragma once

#include "node/types/queues.h"
#include "wire/common_fields.h"

namespace brigade::wire {

void arrival_fields(auto io, auto& arrival) {
  FIELD(Micros, arrival.micros);
  FIELD(Process, arrival.process);
}

void fields(auto io, Is<node::QueueAsk> auto& ask) {
  arrival_fields(io, ask.arrival);
  FIELD(Group, ask.group);
}

void fields(auto io, Is<node::QueuePlace> auto& place) {
  BITS(Key, place.id.key);
  arrival_fields(io, place.id.arrival);
  CHOICE(State, place.state, node::QueuePlace::State::kElsewhere, "state");
  FIELD(IsAccepted, place.is_accepted);
  FIELD(WasElsewhere, place.was_elsewhere);
  FIELD(Cost, place.cost, held);
  FIELD(Paced, place.paced, held);
  FIELD(Tenant, place.tenant);
  FIELD(Group, place.group);
  FIELD(Wait, place.wait, span);
  FIELD_IF_ANY(Limit, place.limit);
  FIELD_IF_ANY(KeyText, place.key_text, key_text);
  FIELD_IF_ANY(Priority, place.priority);
}

void fields(auto io, Is<node::HeldLine> auto& line) {
  FIELD(Group, line.group);
  FIELD(Calls, line.calls);
  FIELD(Cost, line.cost, held);
  FIELD(Sent, line.sent, held);
  FIELD(Age, line.age, span);
  FIELD(Fresh, line.fresh);
  FIELD(Settled, line.settled);
  BITS(Key, line.key);
  FIELD(Reserved, line.reserved);
}

void fields(auto io, Is<node::QueueUpdate> auto& message) {
  FIELD(Shard, message.shard);
  FIELD(Process, message.process);
  FIELD(Number, message.number);
  FIELD(Farthest, message.farthest, span);
  LIST(Places, message.places);
  LIST_IF_ANY(Held, message.held);
}

void fields(auto io, Is<node::QueueNews::One> auto& one) {
  BITS(Key, one.id.key);
  arrival_fields(io, one.id.arrival);
  CHOICE(Word, one.word, node::QueueNews::Word::kFull, "word");
}

void fields(auto io, Is<node::QueueNews> auto& message) {
  FIELD(Shard, message.shard);
  FIELD(Process, message.process);
  FIELD(Elsewhere, message.elsewhere);
  FIELD(Leader, message.leader);
  FIELD(Era, message.era);
  LIST(Heard, message.heard);
  LIST(Words, message.words);
  LIST_IF_ANY(Held, message.held);
}

void fields(auto io, Is<node::QueueNotice> auto& message) {
  FIELD(Limit, message.limit);
  FIELD(Number, message.number);
  FIELD(Lasts, message.lasts, span);
  FIELD(Reserved, message.reserved);
  FIELD(Cost, message.cost, held);
  FIELD(Held, message.held, held);
}

void fields(auto io, Is<node::WaitersMoved::One> auto& one) {
  FIELD(Group, one.group);
  FIELD(Arrival, one.arrival);
  FIELD(SharedArrival, one.shared_arrival);
}

void fields(auto io, Is<node::WaitersMoved> auto& message) {
  LIST(All, message.all);
}

void fields(auto io, Is<node::HandedQueue> auto& queue) {
  STRUCT(Ledger, queue.ledger);
  FIELD(Waiting, queue.waiting);
}

void fields(auto io, Is<node::WaitReport> auto& report) {
  FIELD(Waiting, report.waiting);
  FIELD(Longest, report.longest, span);
}

}  // namespace brigade::wire
