@0xe3b1a7c45d92f068;
# Requests of proxies that a draining node has a peer decide.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("brigade::schema");

struct RelayMessage {
  union {
    request @0 :RelayRequest;
    reply @1 :RelayReply;
  }
}

struct RelayRequest {
  number @0 :UInt64;
  ofEnvoy @1 :Bool;
  several @2 :Bool;
  acquires @3 :List(RelayedAcquire);
  throttle @4 :RelayedThrottle;
}

struct RelayedAcquire {
  limit @0 :Data;
  key @1 :Data;
  cost @2 :Int64;
  priority @3 :Data;
  id @4 :Data;
  slotName @5 :Data;
  call @6 :Data;
  user @7 :UInt64;
  peek @8 :Bool;
  charge @9 :Bool;
  repeatable @10 :Bool;
}

struct RelayedThrottle {
  key @0 :Data;
  maxBurst @1 :Int64;
  count @2 :Int64;
  periodS @3 :Int64;
  quantity @4 :Int64;
  peek @5 :Bool;
  charge @6 :Bool;
}

struct RelayReply {
  number @0 :UInt64;
  decision @1 :RelayedDecision;
  each @2 :List(RelayedDecision);
  refusedBy @3 :UInt32;
}

struct RelayedDecision {
  verdict @0 :UInt8;  # node::Verdict
  source @1 :UInt8;  # node::Source
  reason @2 :UInt8;  # node::Reason
  exempt @3 :Bool;
  repeated @4 :Bool;
  remaining @5 :Int64;
  retryAfter @6 :Int64;
  burst @7 :Int64;
  ownBurst @8 :Int64;
  rate @9 :Int64;
  rateParts @10 :UInt64;
  hasOverdraft @11 :Bool;
  overdraft @12 :Int64;
  windowLeft @13 :Int64;
  slots @14 :UInt32;
  freeSlots @15 :UInt32;
  slotNode @16 :UInt64;
  slotBoot @17 :UInt64;
  slotSequence @18 :UInt64;
  slotSecret @19 :UInt64;
  slotUser @20 :UInt64;
  emptyIn @21 :Int64;
  extra @22 :Int64;
}
