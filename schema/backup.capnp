@0xaaeae434460c98a7;
# The pages of a backup file. Users keep these for years: every later release must read them.

using Cxx = import "/capnp/c++.capnp";
using Bans = import "bans.capnp";
using Common = import "common.capnp";
using Commands = import "commands.capnp";
using Records = import "records.capnp";
using Counters = import "counters.capnp";
using Usage = import "usage.capnp";
$Cxx.namespace("brigade::schema");

struct BackupPage {
  version @0 :UInt16;
  seed @1 :UInt64;
  shards @2 :UInt32;
  shard @3 :UInt32;
  takenMs @4 :Int64;
  next @5 :Text;
  limits @6 :List(Common.LimitSpec);
  overrides @7 :List(Commands.SavedOverride);
  keys @8 :List(Records.KeyRecord);
  buckets @9 :List(Commands.SavedBuckets);
  ids @10 :List(Commands.SavedId);
  bans @11 :List(Bans.BanRecord);
  usage @12 :List(Usage.SavedUsage);
  counters @13 :List(Counters.SavedCounters);
  notices @14 :List(Counters.Notice);
  oneOwner @15 :Bool;
  windows @16 :List(Commands.WindowEntry);
}

# ---- between nodes ----

struct BackupPosition {
  part @0 :Part;
  limit @1 :Text;
  idHigh @2 :UInt64;
  idLow @3 :UInt64;

  enum Part {
    summary @0;
    limits @1;
    keys @2;
    reservations @3;
    ids @4;
    bans @5;
    usage @6;
    counters @7;
    notices @8;
    windows @9;
  }
}

struct BackupRequest {
  shard @0 :UInt32;
  ticket @1 :UInt64;
  from @2 :BackupPosition;
}

struct BackupReply {
  ticket @0 :UInt64;
  restore @1 :Records.RestoreState;
  seed @2 :Records.KeySeed;
  hasLimits @3 :Bool;
  hasThrottles @4 :Bool;
  page @5 :BackupPage;
  spread @6 :List(Granted);
  more @7 :Bool;
  next @8 :BackupPosition;
  protectedLimit @9 :Text;
  oneOwner @10 :Bool;  # of the seed

  struct Granted {
    limit @0 :Text;
    tokens @1 :Int64;
  }
}
