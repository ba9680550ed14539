// schema/peer.capnp: token leases between nodes.
#pragma once

#include "node/types/messages.h"
#include "wire/decision_fields.h"
#include "wire/session_fields.h"

namespace brigade::wire {

void fields(auto io, Is<node::PeerBucket> auto& peer) {
  FIELD(Node, peer.node);
  STRUCT(State, peer.state);
  FIELD(Age, peer.age, span);
}

void fields(auto io, Is<bucket::LeaseReport> auto& report) {
  FIELD(Lease, report.lease);
  FIELD(Spent, report.spent, held);
  FIELD(Returned, report.returned, held);
}

void fields(auto io, Is<node::LeaseRequest> auto& message) {
  STRUCT(Ledger, message.ledger);
  FIELD(Version, message.version);
  FIELD(Number, message.number);
  FIELD(Account, message.account);
  FIELD(Want, message.wants.want, held);
  FIELD(Least, message.wants.least, held);
  FIELD(Unit, message.wants.unit, held);
  FIELD(Priority, message.priority);
  FIELD(ByHand, message.by_hand);
  FIELD(Waits, message.waits);
  FIELD(LoadMoved, message.load_moved);
  STRUCT(Own, message.own);
  LIST(Reports, message.reports);
  implicit_fields(io, message.implicit);
  FIELD(SeedGeneration, message.seed_generation);
  FIELD_IF_ANY(KeyText, message.key_text);
  FIELD(Served, message.served, demand);
}

void fields(auto io, Is<node::LeaseReply> auto& message) {
  STRUCT(Ledger, message.ledger);
  FIELD(Number, message.number);
  FIELD(Lease, message.lease);
  FIELD(Amount, message.amount, held);
  FIELD(Lasts, message.lasts, span);
  FIELD(Urgent, message.urgent);
  STRUCT(Own, message.own);
  FIELD(Dry, message.dry);
  LIST(Others, message.others);
  CHOICE(Refusal, message.refusal, node::LoanRefusal::kNothingToSpare, "refusal");
}

void fields(auto io, Is<node::LeaseReturn> auto& message) {
  STRUCT(Ledger, message.ledger);
  LIST(Reports, message.reports);
}

void fields(auto io, Is<node::LoadNotice> auto& message) {
  FIELD(Account, message.account);
  STRUCT(Report, message.report);
}

void fields(auto io, Is<node::TokensFound> auto& message) {
  STRUCT(Ledger, message.ledger);
  STRUCT(Peer, message.peer);
}

}  // namespace brigade::wire
