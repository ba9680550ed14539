@0x9e0002a7049b5654;
# Slots of limits with `in_flight`.

using Cxx = import "/capnp/c++.capnp";
using Adapt = import "adapt.capnp";
using Common = import "common.capnp";
$Cxx.namespace("brigade::schema");

enum RequestOutcome {
  ok @0;
  overload @1;
  ignore @2;
  left @3;
}

struct SlotAsk {
  boot @0 :UInt64;
  name @1 :Common.Bits128;
  tenant @2 :UInt64;
  unusedWaited @3 :Int64;
  wait @4 :Int64;
}

struct SlotAnswer {
  allowed @0 :UInt32;
  free @1 :UInt32;
  term @2 :UInt64;
  hold @3 :Int64;
}

struct OpenSlot {
  idHigh @0 :UInt64;
  idLow @1 :UInt64;
  name @2 :Common.Bits128;
  tenant @3 :UInt64;
  cost @4 :Int64;
  age @5 :Int64;
  left @6 :Int64;
}

struct SlotMark {
  ledger @0 :Common.LedgerId;
  node @1 :UInt64;
  boot @2 :UInt64;
  most @3 :UInt32;
  ends @4 :Int64;
}

struct MarkSlots {
  stamp @0 :Int64;
  marks @1 :List(SlotMark);
  learned @2 :List(LearnedSlots);
}

struct LearnedSlots {
  limit @0 :Text;
  learned @1 :Adapt.AdaptLearned;
}

struct HandedSlots {
  ledger @0 :Common.LedgerId;
  holders @1 :List(Held);
  controller @2 :Adapt.AdaptState;  # absent without `adapt`
  keyText @3 :Data;  # null: the limit has no patterns

  struct Held {
    node @0 :UInt64;
    boot @1 :UInt64;
    open @2 :List(OpenSlot);
    unknown @3 :UInt32;
    unknownLeft @4 :Int64;
  }
}

struct SlotsStatus {
  limit @0 :Text;
  allowed @1 :UInt64;
  inUse @2 :UInt64;
  unknown @3 :UInt64;
  waiting @4 :UInt64;
  keys @5 :UInt64;
  pinned @6 :Bool;
  latency @7 :Int64;
  taken @8 :UInt64;
  settled @9 :UInt64;
  overloaded @10 :UInt64;
  expired @11 :UInt64;
}

# ---- messages ----

struct SlotSettleRequest {
  shard @0 :UInt32;
  ticket @1 :UInt64;
  idHigh @2 :UInt64;
  idLow @3 :UInt64;
  named @4 :Bool;
  allUsed @5 :Bool;
  actual @6 :Int64;
  outcome @7 :RequestOutcome;
}

struct SlotRenewRequest {
  shard @0 :UInt32;
  ticket @1 :UInt64;
  idHigh @2 :UInt64;
  idLow @3 :UInt64;
  disowns @4 :Bool;
  hasCost @5 :Bool;
  cost @6 :Int64;
}

struct SlotRenewed {
  shard @0 :UInt32;
  term @1 :UInt64;
  boot @2 :UInt64;
  idHigh @3 :UInt64;
  idLow @4 :UInt64;
  hold @5 :Int64;
  askedBy @6 :UInt64;
  ticket @7 :UInt64;
}

struct SlotsQuery {
  shard @0 :UInt32;
  term @1 :UInt64;
  after @2 :Common.Bits128;
}

struct SlotsReport {
  shard @0 :UInt32;
  term @1 :UInt64;
  boot @2 :UInt64;
  after @3 :Common.Bits128;
  more @4 :Bool;
  slots @5 :List(One);

  struct One {
    ledger @0 :Common.LedgerId;
    slot @1 :OpenSlot;
  }
}

struct LastMarksRequest {
  shard @0 :UInt32;
  ticket @1 :UInt64;
  boot @2 :UInt64;
}

struct SlotsEnded {
  ids @0 :List(Common.Bits128);
}
