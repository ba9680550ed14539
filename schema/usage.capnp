@0xd3b1a6c47e29f583;
# What the keys of limits with windows have used: in the log, on disk, in backups and between nodes.

using Cxx = import "/capnp/c++.capnp";
using Common = import "common.capnp";
$Cxx.namespace("brigade::schema");

struct CountedWindow {
  number @0 :Int64;
  losses @1 :UInt32;
  deducted @2 :Int64;
  estimated @3 :Bool;
  recovered @4 :Bool;
  omitted @5 :UInt16;
}

# ---- records ----

struct UsageTableRecord {
  limit @0 :Text;
  perKey @1 :Bool;
  keepsKeys @2 :Bool;
  ended @3 :Bool;
  period @4 :UInt32;
  present @5 :CountedWindow;
  previous @6 :CountedWindow;
  creditUntil @7 :Int64;
  pass @8 :Pass;
  next @9 :Common.LedgerId;

  enum Pass {
    none @0;
    adopt @1;
    tidy @2;
  }
}

struct UsageRecord {
  id @0 :Common.LedgerId;
  text @1 :Data;
  period @2 :UInt32;  # 0: the tally is in the key's CountedBucketRecord
  used @3 :Int64;
  before @4 :Int64;
}

# A BucketRecord with its key's tally.
struct CountedBucketRecord {
  id @0 :Common.LedgerId;
  fullAt @1 :Int64;
  owed @2 :Int64;
  period @3 :UInt32;
  used @4 :Int64;
  before @5 :Int64;
}

# ---- the log ----

struct KeyText {
  id @0 :Common.LedgerId;
  text @1 :Data;
}

struct WindowCorrections {
  table @0 :Text;
  keys @1 :List(Key);
  incomplete @2 :Bool;

  struct Key {
    idHigh @0 :UInt64;
    idLow @1 :UInt64;
    amount @2 :Int64;
  }
}

# ---- backups ----

struct KeyUse {
  idHigh @0 :UInt64;
  idLow @1 :UInt64;
  text @2 :Data;
  used @3 :Int64;
  before @4 :Int64;
}

struct SavedUsage {
  limit @0 :Text;
  present @1 :CountedWindow;
  previous @2 :CountedWindow;
  keys @3 :List(KeyUse);
}

# ---- between nodes ----

struct UsageRequest {
  shard @0 :UInt32;
  ticket @1 :UInt64;
  limit @2 :Text;
  idHigh @3 :UInt64;  # the first key
  idLow @4 :UInt64;
  most @5 :UInt32;
  atLeast @6 :Int64;
  calendar @7 :UInt64;  # 0: any
}

struct PeriodTerms {
  quota @0 :Int64;
  plan @1 :Text;
}

struct OwnWindows {
  previousBeginsMs @0 :Int64;
  beginsMs @1 :Int64;
  endsMs @2 :Int64;
  present @3 :CountedWindow;
  previous @4 :CountedWindow;
  lost @5 :UInt16;
}

struct UsageReply {
  shard @0 :UInt32;
  ticket @1 :UInt64;
  counts @2 :Bool;
  restoring @3 :Bool;
  restore @4 :UInt64;
  present @5 :CountedWindow;
  previous @6 :CountedWindow;
  rows @7 :List(Row);
  more @8 :Bool;
  idHigh @9 :UInt64;  # the next key
  idLow @10 :UInt64;
  lost @11 :UInt16;

  struct Row {
    use @0 :KeyUse;
    exempt @1 :Bool;
    quota @2 :Int64;
    remaining @3 :Int64;
    hasQuota @4 :Bool;
    purse @5 :Common.Purse;
    renewed @6 :Int64;
    terms @7 :PeriodTerms;
    previousTerms @8 :PeriodTerms;
    own @9 :OwnWindows;  # null: none
  }
}
