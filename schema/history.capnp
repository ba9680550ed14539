@0xa6bf618d78415758;
# What a node reports in a survey about its recent decisions.

using Cxx = import "/capnp/c++.capnp";
using Advances = import "advances.capnp";
using Common = import "common.capnp";
$Cxx.namespace("brigade::schema");

struct ExplainReport {
  reason @0 :UInt16;  # node::Reason, of the last refusal
  shadow @1 :Bool;
  cost @2 :Int64;
  ago @3 :Int64;
  seesBack @4 :Int64;
  shares @5 :List(PlannedShare);
  purse @6 :Common.Purse;
  advances @7 :List(Advances.OpenAdvance);
  resizes @8 :List(ShareResize);
  by @9 :Text;  # the limit that refused another part of the request; null: this one refused
  atGate @10 :Bool;
  byKey @11 :Text;
  priority @12 :Text;

  struct PlannedShare {
    node @0 :UInt64;
    cause @1 :UInt16;  # node::ShareCause
    hasRest @2 :Bool;
    size @3 :Int64;
    demand @4 :Int64;
    byPriority @5 :Bool;  # the cause is kPriority, which programs before cluster version 11 refuse
    hasForecast @6 :Bool;
    forecast @7 :Int64;
  }
  struct ShareResize {
    node @0 :UInt64;
    trigger @1 :UInt16;  # node::ResizeTrigger
    cause @2 :UInt16;  # node::ShareCause
    from @3 :Int64;
    to @4 :Int64;
    rate @5 :Int64;
    demand @6 :Int64;
    threshold @7 :Int32;
    ago @8 :Int64;
    rule @9 :UInt16;  # bucket::SizingRule
    factor @10 :Int32;
    wanted @11 :Int64;
  }
}

struct RequestCounts {
  admitted @0 :UInt64;
  refused @1 :UInt64;
  wouldRefuse @2 :UInt64;
  undecided @3 :UInt64;
}

struct Loan {
  to @0 :UInt64;
  amount @1 :Int64;
}

struct Breaker {
  peer @0 :UInt64;
  state @1 :UInt16;  # base::Breaker::State
  opened @2 :UInt64;
  openFor @3 :Int64;
}

struct UsersReport {
  crowded @0 :Bool;
  uptime @1 :Int64;
  keys @2 :List(KeyCount);
  others @3 :Float64;
  step @4 :Float64;

  struct KeyCount {
    id @0 :UInt64;
    key @1 :Text;
    cut @2 :Bool;
    atLeast @3 :Float64;
    atMost @4 :Float64;
  }
}
