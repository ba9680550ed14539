@0xfffc69ccefa55c1d;
# Reports about limits whose rate adapts, and about watched services.

using Cxx = import "/capnp/c++.capnp";
using Adapt = import "adapt.capnp";
$Cxx.namespace("brigade::schema");

struct ServiceLoad {
  cpu @0 :Float64;
  memory @1 :Float64;
  network @2 :Float64;
  stalls @3 :Float64;
}

struct AdaptMemory {
  term @0 :UInt64;
  round @1 :UInt64;
  unit @2 :UInt16;  # adapt::Unit
  learned @3 :Adapt.AdaptLearned;
  progress @4 :Progress;  # absent before a rate's first outcome, and from older programs

  struct Progress {
    slots @0 :Adapt.AdaptState;
    inService @1 :Float64;
    throughput @2 :Float64;
    latency @3 :Float64;
    notDue @4 :Float64;
    due @5 :Float64;
    reported @6 :Float64;
    rate @7 :Float64;
    usualRate @8 :Float64;
    usualUse @9 :Float64;
    unloadedTurn @10 :Float64;
    meanCost @11 :Float64;
  }
}

struct AdaptReports {
  shard @0 :UInt32;
  boot @1 :UInt64;
  sequence @2 :UInt64;
  all @3 :List(Report);

  struct Report {
    limit @0 :Text;
    span @1 :Int64;
    tally @2 :Adapt.AdaptTally;
    admittedCost @3 :Float64;
    slots @4 :Float64;
    samples @5 :List(Sample);
    known @6 :AdaptMemory;
    alarm @7 :Float64;  # 0: none
  }
  struct Sample {
    problem @0 :Text;
    load @1 :ServiceLoad;
  }
}

struct AdaptNotices {
  all @0 :List(Notice);

  struct Notice {
    limit @0 :Text;
    present @1 :Float64;
    reason @2 :UInt16;  # adapt::Reason
    portion @3 :Float64;
    allowedLatency @4 :Int64;
    memory @5 :AdaptMemory;
  }
}

struct WatchStatus {
  limit @0 :Text;
  state @1 :UInt16;  # node::WatchStatus::State
  problem @2 :Text;
  load @3 :ServiceLoad;
  watchers @4 :UInt32;
}

struct Ceiling {
  hasRate @0 :Bool;
  rate @1 :Float64;
  cause @2 :UInt16;  # adapt::Reason
  since @3 :Int64;
  mostInFlight @4 :UInt32;
  inFlight @5 :UInt32;
  latency @6 :Int64;
  usualLatency @7 :Int64;
  allowedLatency @8 :Int64;
  load @9 :ServiceLoad;
  refused @10 :UInt64;
  problem @11 :Text;
  gates @12 :List(Gate);
}

struct Gate {
  name @0 :Text;
  entered @1 :UInt64;
  refused @2 :UInt64;
  wait @3 :Int64;
  refusedRate @4 :Float64;
  isFull @5 :Bool;
}
