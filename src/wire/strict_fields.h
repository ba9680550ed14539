// schema/commands.capnp: the batches of strict limits.
#pragma once

#include "node/types/commands.h"
#include "wire/call_fields.h"
#include "wire/common_fields.h"
#include "wire/counter_fields.h"
#include "wire/usage_fields.h"

namespace brigade::wire {

template <class Builder>
void put(EncodeOptions options, Builder to, const node::StrictTake& take) {
  put(options, to.initLedger(), take.ledger);
  put_hash(to, take.id);
  to.setCost(take.cost.micro());
  to.setFloor(take.floor.micro());
  to.setPeek(take.peek);
  to.setReserve(take.reserve);
  to.setHolder(take.holder);
  to.setCharge(take.charge);
  put_key_text(to, take.key_text);
  to.setOnlyCounts(take.only_counts);
  to.setNoRoom(take.no_room);
  put_call(to, take.call);
  put_use_report(to, take.report);
  if (!take.priority.empty()) {
    to.setPriority(text(take.priority));
  }
}
template <class Reader>
void get(Reader from, node::StrictTake& take, Checks& checks) {
  get(from.getLedger(), take.ledger, checks);
  take.id = get_hash(from);
  take.cost = checks.tokens(from.getCost());
  take.floor = checks.tokens(from.getFloor());
  take.peek = from.getPeek();
  take.reserve = from.getReserve();
  take.holder = from.getHolder();
  take.charge = from.getCharge();
  take.key_text = to_key_text(from.getKeyText(), checks);
  take.only_counts = from.getOnlyCounts();
  take.no_room = from.getNoRoom();
  take.call = get_call(from);
  take.report = get_use_report(from, checks);
  take.priority = to_text(from.getPriority());
  checks.expect(take.cost >= base::Tokens{}, "a cost is negative");
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::StrictSettle& settle) {
  put(options, to.initLedger(), settle.ledger);
  put_hash(to, settle.id);
  to.setActual(settle.actual.micro());
  to.setHolder(settle.holder);
  to.setCost(settle.cost.micro());
  put_call(to, settle.call);
  to.setSettler(settle.settler);
}
template <class Reader>
void get(Reader from, node::StrictSettle& settle, Checks& checks) {
  get(from.getLedger(), settle.ledger, checks);
  settle.id = get_hash(from);
  settle.actual = checks.held(from.getActual());
  settle.holder = from.getHolder();
  settle.cost = checks.held(from.getCost());
  settle.call = get_call(from);
  settle.settler = from.getSettler();
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::StrictBatch& command) {
  to.setStamp(command.stamp.count());
  put_each(options, to.initTakes(size_of(command.takes)), command.takes);
  put_each(options, to.initSettles(size_of(command.settles)), command.settles);
  to.setWallMs(command.wall_ms);
  to.setIdsKept(command.ids_kept);
  to.setReservationsKept(command.reservations_kept);
}
template <class Reader>
void get(Reader from, node::StrictBatch& command, Checks& checks) {
  command.stamp = checks.span(from.getStamp());
  get_each(from.getTakes(), command.takes, checks);
  get_each(from.getSettles(), command.settles, checks);
  command.wall_ms = to_window_number(from.getWallMs(), checks);
  command.ids_kept = from.getIdsKept();
  command.reservations_kept = from.getReservationsKept();
}

}  // namespace brigade::wire
