@0xe3977f0aecff6e52;
# What a node publishes of itself through gossip.

using Cxx = import "/capnp/c++.capnp";
using Common = import "common.capnp";
$Cxx.namespace("brigade::schema");

struct MemberMeta {
  redis @0 :Text;
  http @1 :Text;
  envoy @2 :Text;
  region @3 :Text;
  zone @4 :Text;
  version @5 :Text;
  keys @6 :List(UInt32);  # ids of its keys file, newest first; none: it speaks in the clear
  acceptsPlain @7 :Bool;  # talks in the clear with those who do
  clusterVersion @8 :UInt16 = 1;  # the newest that its program knows
  guest @9 :Bool;
}

struct NodeDigest {
  load @0 :Load;
  draining @1 :Bool;
  leads @2 :List(Lead);
  configs @3 :List(UInt64);
  free @4 :List(Free);
  leaving @5 :Bool;
  replicas @6 :UInt32;
  leading @7 :UInt32;
  takesHashSlots @8 :Bool;
  latePeers @9 :List(UInt64);
  stopping @10 :Bool;

  struct Load {
    cpuPermille @0 :UInt32;
    memoryBytes @1 :UInt64;
    memoryLimitBytes @2 :UInt64;
    netInBps @3 :UInt64;
    netOutBps @4 :UInt64;
    requestUsP99 @5 :UInt64;
    redisUsP99 @6 :UInt64;
    httpUsP99 @7 :UInt64;
    queueUs @8 :UInt64;
    offeredPerS @9 :UInt64;
    pressed @10 :Bool;
    syncUs @11 :UInt64;
    clockOffsetMs @12 :Int64;
    overloaded @13 :Bool;
    slowDisk @14 :Bool;
    slowLoop @15 :Bool;
    strained @16 :Bool;
    serverCpuPermille @17 :UInt16;
    serverMemoryPermille @18 :UInt16;
    serverNetworkPermille @19 :UInt16;
    serverStallsPermille @20 :UInt16;
    slowNetwork @21 :Bool;
    undecided @22 :Bool;
    unknownLimits @23 :Bool;
    wrongTokens @24 :Bool;
    users @25 :UInt32;
    unknownLimit @26 :Text;  # null: none
    serverRequestUs @27 :UInt32;
  }

  struct Lead {
    shard @0 :UInt32;
    term @1 :UInt64;
  }
  struct Free {
    limit @0 :UInt64;
    own @1 :Common.BucketState;
  }
}
