// schema/peer.capnp: token leases between nodes.
#pragma once

#include "node/types/messages.h"
#include "wire/session_fields.h"

namespace brigade::wire {

template <class Builder>
void put(EncodeOptions options, Builder to, const node::PeerBucket& peer) {
  to.setNode(peer.node.value());
  put(options, to.initState(), peer.state);
  to.setAge(peer.age.count());
}
template <class Reader>
void get(Reader from, node::PeerBucket& peer, Checks& checks) {
  peer.node = base::NodeId(from.getNode());
  get(from.getState(), peer.state, checks);
  peer.age = checks.span(from.getAge());
}

template <class Builder>
void put(EncodeOptions, Builder to, const bucket::LeaseReport& report) {
  to.setLease(report.lease);
  to.setSpent(report.spent.micro());
  to.setReturned(report.returned.micro());
}
template <class Reader>
void get(Reader from, bucket::LeaseReport& report, Checks& checks) {
  report = {.lease = from.getLease(),
            .spent = checks.held(from.getSpent()),
            .returned = checks.held(from.getReturned())};
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::LeaseRequest& message) {
  put(options, to.initLedger(), message.ledger);
  to.setVersion(message.version.value());
  to.setNumber(message.number);
  to.setAccount(message.account.value());
  to.setWant(message.wants.want.micro());
  to.setLeast(message.wants.least.micro());
  to.setUnit(message.wants.unit.micro());
  to.setPriority(message.priority);
  to.setByHand(message.by_hand);
  to.setWaits(message.waits);
  to.setLoadMoved(message.load_moved);
  put(options, to.initOwn(), message.own);
  put_each(options, to.initReports(size_of(message.reports)), message.reports);
  put_implicit(options, to, message.implicit);
  to.setSeedGeneration(message.seed_generation);
  put_key_text(to, message.key_text);
}
template <class Reader>
void get(Reader from, node::LeaseRequest& message, Checks& checks) {
  get(from.getLedger(), message.ledger, checks);
  message.version = node::Version(from.getVersion());
  message.number = from.getNumber();
  message.account = node::Account(from.getAccount());
  message.wants = {.want = checks.held(from.getWant()),
                   .least = checks.held(from.getLeast()),
                   .unit = checks.held(from.getUnit())};
  message.priority = from.getPriority();
  message.by_hand = from.getByHand();
  message.waits = from.getWaits();
  message.load_moved = from.getLoadMoved();
  get(from.getOwn(), message.own, checks);
  get_each(from.getReports(), message.reports, checks);
  message.implicit = get_implicit(from, checks);
  message.seed_generation = from.getSeedGeneration();
  message.key_text = to_blob(from.getKeyText());
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::LeaseReply& message) {
  put(options, to.initLedger(), message.ledger);
  to.setNumber(message.number);
  to.setLease(message.lease);
  to.setAmount(message.amount.micro());
  to.setLasts(message.lasts.count());
  to.setUrgent(message.urgent);
  put(options, to.initOwn(), message.own);
  to.setDry(message.dry);
  put_each(options, to.initOthers(size_of(message.others)), message.others);
  to.setRefusal(static_cast<std::uint16_t>(message.refusal));
}
template <class Reader>
void get(Reader from, node::LeaseReply& message, Checks& checks) {
  get(from.getLedger(), message.ledger, checks);
  message.number = from.getNumber();
  message.lease = from.getLease();
  message.amount = checks.held(from.getAmount());
  message.lasts = checks.span(from.getLasts());
  message.urgent = from.getUrgent();
  get(from.getOwn(), message.own, checks);
  message.dry = from.getDry();
  get_each(from.getOthers(), message.others, checks);
  message.refusal = checks.choice(from.getRefusal(), node::LoanRefusal::kNothingToSpare, "refusal");
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::LeaseReturn& message) {
  put(options, to.initLedger(), message.ledger);
  put_each(options, to.initReports(size_of(message.reports)), message.reports);
}
template <class Reader>
void get(Reader from, node::LeaseReturn& message, Checks& checks) {
  get(from.getLedger(), message.ledger, checks);
  get_each(from.getReports(), message.reports, checks);
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::LoadNotice& message) {
  to.setAccount(message.account.value());
  put(options, to.initReport(), message.report);
}
template <class Reader>
void get(Reader from, node::LoadNotice& message, Checks& checks) {
  message.account = node::Account(from.getAccount());
  get(from.getReport(), message.report, checks);
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::TokensFound& message) {
  put(options, to.initLedger(), message.ledger);
  put(options, to.initPeer(), message.peer);
}
template <class Reader>
void get(Reader from, node::TokensFound& message, Checks& checks) {
  get(from.getLedger(), message.ledger, checks);
  get(from.getPeer(), message.peer, checks);
}

}  // namespace brigade::wire
