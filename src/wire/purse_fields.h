// schema/common.capnp: credit and overage. Most keys have none, and then nothing is written.
#pragma once

#include "bucket/purse.h"
#include "wire/fields.h"

namespace brigade::wire {

void fields(auto io, Is<bucket::Drawn> auto& drawn) {
  FIELD(WindowCredit, drawn.window_credit, held);
  FIELD(Credit, drawn.credit, held);
  FIELD(Overage, drawn.overage, held);
}

void fields(auto io, Is<bucket::OpenUse> auto& calls) {
  FIELD(Open, calls.open, held);
  FIELD(PreviousOpen, calls.previous_open, held);
  FIELD(Uncharged, calls.uncharged, held);
  FIELD(PreviousUncharged, calls.previous_uncharged, held);
  FIELD(Unpaid, calls.unpaid, held);
  STRUCT_IF_ANY(Revoked, calls.revoked);
}

void fields(auto io, Is<bucket::EndedWindow> auto& ended) {
  FIELD(WindowCredit, ended.window_credit, held);
  FIELD(Debt, ended.debt, held);
  FIELD(Unpaid, ended.unpaid, held);
  FIELD(Untaken, ended.untaken, tokens);
}

void fields(auto io, Is<bucket::Purse> auto& purse) {
  FIELD(WindowCredit, purse.window_credit, held);
  FIELD(Credit, purse.credit, held);
  FIELD(Advanced, purse.advanced, held);
  FIELD(PreviousAdvanced, purse.previous_advanced, held);
  STRUCT_IF_ANY(Drawn, purse.drawn);
  STRUCT_IF_ANY(Previous, purse.previous);
  FIELD(CreditNotices, purse.credit_notices);
  FIELD(CreditNoticed, purse.credit_noticed);
  STRUCT_IF_ANY(Calls, purse.calls);
  STRUCT_IF_ANY(Ended, purse.ended);
}

}  // namespace brigade::wire
