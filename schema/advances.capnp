@0xd7b1f35c9a42e681;
# Regional limits: advances, and requests that are passed on to a deputy.

using Cxx = import "/capnp/c++.capnp";
using Common = import "common.capnp";
$Cxx.namespace("brigade::schema");

struct AdvanceAsk {
  unit @0 :Int64;
  holder @1 :Text;
}

struct AdvanceGrant {
  amount @0 :Int64;
  cover @1 :Int64;
  lasts @2 :Int64;
}

struct OpenAdvance {
  ledger @0 :Common.LedgerId;
  idHigh @1 :UInt64;
  idLow @2 :UInt64;
  node @3 :UInt64;
  holder @4 :Text;
  amount @5 :Int64;
  lasts @6 :Int64;
  recalled @7 :Bool;
}

struct DeputyRequest {
  ticket @0 :UInt64;
  sender @1 :UInt64;
  oldest @2 :UInt64;
  limit @3 :Text;
  key @4 :Data;
  cost @5 :Int64;
  priority @6 :Text;
  peek @7 :Bool;
  maxBurst @8 :Int64;
  count @9 :Int64;
  periodS @10 :Int64;
  repeated @11 :Bool;
}

struct DeputyReply {
  ticket @0 :UInt64;
  state @1 :UInt8;  # node::DeputyReply::State
  verdict @2 :UInt8;  # node::Verdict
  source @3 :UInt8;  # node::Source
  reason @4 :UInt8;  # node::Reason
  exempt @5 :Bool;
  remaining @6 :Int64;
  retryAfter @7 :Int64;
  burst @8 :Int64;
  rate @9 :Int64;
  rateParts @10 :UInt64;
  windowLeft @11 :Int64;
}
