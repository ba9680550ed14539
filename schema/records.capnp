@0x8fedadaf6030e72a;
# Records of a shard's token store: kept on disk, shipped in snapshots.

using Cxx = import "/capnp/c++.capnp";
using Bans = import "bans.capnp";
using Common = import "common.capnp";
using Commands = import "commands.capnp";
using Slots = import "slots.capnp";
using Counters = import "counters.capnp";
using Usage = import "usage.capnp";
$Cxx.namespace("brigade::schema");

struct StateRecord {
  union {
    meta @0 :MetaRecord;
    config @1 :ConfigRecord;
    unusedTombstone @2 :Void;
    session @3 :SessionRecord;
    ledger @4 :LedgerRecord;
    strictRefunds @5 :StrictRefundsRecord;
    strictId @6 :StrictIdRecord;
    override @7 :Commands.Override;
    node @8 :NodeRecord;
    reservation @9 :Commands.Reservation;
    buckets @10 :BucketsRecord;
    bucket @11 :BucketRecord;
    key @12 :KeyRecord;
    slotMark @13 :Slots.SlotMark;
    learnedSlots @14 :Slots.LearnedSlots;
    ban @15 :Bans.BanRecord;
    usageTable @16 :Usage.UsageTableRecord;
    usage @17 :Usage.UsageRecord;
    countedBucket @18 :Usage.CountedBucketRecord;
    counterTable @19 :Counters.CounterTableRecord;
    counterPage @20 :Counters.CounterPage;
    notice @21 :Counters.Notice;
    windowEntry @22 :Commands.WindowEntry;
  }
}

# A key with terms of its own.
struct KeyRecord {
  id @0 :Common.LedgerId;
  key @1 :Text;
  declared @2 :Common.KeyTerms;  # null: none
  byHand @3 :Commands.Override;  # an override from before cluster version 10
  version @4 :UInt64;
  layers @5 :List(Commands.Override);
}

# The meter counts what one bucket was minted; a bucket is full again when it shows `fullAt`.
struct BucketsRecord {
  limit @0 :Text;
  rate @1 :Int64;
  size @2 :Int64;
  meter @3 :Int64;
  meterAt @4 :Int64;
  implicit @5 :Bool;
  rateParts @6 :UInt64;  # of a nano-token, 2^44 make one
  perKey @7 :Bool;
  ahead @8 :Bool;
  meterFraction @9 :Int64;
  freshFullAt @10 :Int64;
  freshOwed @11 :Int64;
  mostSpent @12 :Int64;
  unseenOwed @13 :Int64;
  window @14 :Int64;
  allowance @15 :Int64;
  mixedUntil @16 :Int64;
}

struct BucketRecord {
  id @0 :Common.LedgerId;
  fullAt @1 :Int64;
  owed @2 :Int64;
}

struct NodeRecord {
  node @0 :UInt64;
  generation @1 :UInt16;
  removed @2 :Bool;
  order @3 :UInt32;
}

struct MetaRecord {
  stamp @0 :Int64;
  configVersion @1 :UInt64;
  swept @2 :Common.LedgerId;
  lastDeletion @3 :UInt64;
  version @4 :UInt16 = 1;
  restore @5 :RestoreState;  # null: there was none
  seed @6 :KeySeed;
  callsForgotten @7 :Int64;
  oneOwner @8 :Bool;  # of the seed, which must keep its size
}

struct RestoreState {
  number @0 :UInt64;
  phase @1 :Phase;

  enum Phase {
    finished @0;
    clearing @1;
    loading @2;
  }
}

struct KeySeed {
  generation @0 :UInt64;
  value @1 :UInt64;
}

struct ConfigRecord {
  spec @0 :Common.LimitSpec;
  version @1 :UInt64;
  spentByAll @2 :Spent;  # null: none

  struct Spent {
    tokens @0 :Int64;
  }
}

struct SessionRecord {
  account @0 :UInt64;
  node @1 :UInt64;
  bootHigh @2 :UInt64;
  bootLow @3 :UInt64;
  attempt @4 :UInt64;
  start @5 :UInt64;
  linger @6 :Int64;
}

struct LedgerRecord {
  id @0 :Common.LedgerId;
  rate @1 :Int64;
  burst @2 :Int64;
  poolRate @3 :Int64;
  poolSize @4 :Int64;
  poolLevel @5 :Int64;
  poolRefilled @6 :Int64;
  shares @7 :List(Share);  # ascending accounts
  poolOwed @8 :Int64;

  struct Share {
    account @0 :UInt64;
    rate @1 :Int64;
    size @2 :Int64;
    granted @3 :Int64;
    epoch @4 :UInt64;
    shrinking @5 :Bool;
    shrinkingRate @6 :Int64;
    shrinkingSize @7 :Int64;
  }
}

struct StrictRefundsRecord {
  id @0 :Common.LedgerId;
  olderFrom @1 :Int64;
  older @2 :Int64;
  newerFrom @3 :Int64;
  newer @4 :Int64;
}

struct StrictIdRecord {
  idHigh @0 :UInt64;
  idLow @1 :UInt64;
  applied @2 :Int64;
  remaining @3 :Int64;
  refused @4 :Bool;
  overdraft @5 :Int64;
  drawn @6 :Common.Drawn;
  call @7 :UInt64;
  cost @8 :Int64;
  end @9 :CallEnd;  # null: all its fields are zero
  told @10 :List(UInt64);
}

struct CallEnd {
  by @0 :By;
  onlyUse @1 :Bool;
  used @2 :Int64;
  refunded @3 :Int64;
  settler @4 :UInt64;
  age @5 :Int64;

  enum By {
    nobody @0;
    node @1;
    settlement @2;
    report @3;
    lapse @4;
    doubt @5;
  }
}
