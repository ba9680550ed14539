@0xccc53a33da06fb24;
# The controller of an adaptive limit (src/adapt). Times in Float64 fields are in seconds.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("brigade::schema");

struct AdaptTally {
  admitted @0 :Float64;
  refused @1 :Float64;
  ok @2 :Float64;
  overload @3 :Float64;
  latencySum @4 :Float64;
  latencySquares @5 :Float64;
  inFlightSum @6 :Float64;
  ignored @7 :Float64;
}

struct AdaptLearned {
  limit @0 :Float64;
  unloadedLatency @1 :Float64;
  variation @2 :Float64;
  usualOverloadPart @3 :Float64;
}

struct AdaptState {
  limit @0 :Float64;
  baseline @1 :Baseline;
  knee @2 :Float64;
  kneeFromOverload @3 :Bool;
  cutting @4 :Bool;
  probe @5 :Probe;  # absent outside probes
  roundsToProbe @6 :Int32;
  peak @7 :Float64;
  tally @8 :AdaptTally;
  age @9 :Float64;
  reported @10 :Float64;
  recentAdmitted @11 :Float64;
  recentOutcomes @12 :Float64;
  latency @13 :Float64;
  allowedLatency @14 :Float64;
  overloadPart @15 :Float64;
  reason @16 :UInt16;  # adapt::Reason
  sinceMove @17 :Float64;
  sinceOutcome @18 :Float64;  # negative: there has been none
  probes @19 :UInt64;

  struct Baseline {
    latency @0 :Float64;
    variation @1 :Float64;
    overloadPart @2 :Float64;
    evidence @3 :AdaptTally;
  }
  struct Probe {
    limitBefore @0 :Float64;
    bestThroughput @1 :Float64;
    latencyBefore @2 :Float64;
    loadBefore @3 :Float64;
    overloadBefore @4 :Float64;
  }
}

struct AdaptStatus {
  name @0 :Text;
  controllers @1 :UInt32;
  atFloor @2 :UInt32;
  limit @3 :Float64;
  reason @4 :UInt16;  # adapt::Reason
  sinceMove @5 :Int64;
  latency @6 :Int64;
  unloadedLatency @7 :Int64;
  allowedLatency @8 :Int64;
  overloadPart @9 :Float64;
  probes @10 :UInt64;
  sinceOutcome @11 :Int64;  # negative: there has been none
}
