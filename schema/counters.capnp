@0xc81f5a97e3d2640b;
# The counters of calendar quotas: in the log, on disk and in backups.

using Cxx = import "/capnp/c++.capnp";
using Common = import "common.capnp";
using Usage = import "usage.capnp";
$Cxx.namespace("brigade::schema");

struct CounterAge {
  period @0 :UInt32;
  epoch @1 :UInt16;
  lost @2 :UInt16;
}

# ---- records ----

struct BeforeSkip {
  age @0 :CounterAge;
  present @1 :Usage.CountedWindow;
  previous @2 :Usage.CountedWindow;
  skippedAt @3 :Int64;
}

struct LoggedCalendar {
  ofKeys @0 :Common.KeyStart;
  windowStart @1 :Common.WindowStart;
  age @2 :CounterAge;
  present @3 :Usage.CountedWindow;
  previous @4 :Usage.CountedWindow;
  previousOpen @5 :Bool;
  windowSince @6 :Int64;
  changedMs @7 :Int64;
  beforeSkip @8 :BeforeSkip;  # null: none
}

# It has the fields of the limit's own calendar.
struct CounterTableRecord {
  limit @0 :Text;
  counting @1 :Bool;
  perKey @2 :Bool;
  keepsKeys @3 :Bool;
  window @4 :Common.Window;
  windowStart @5 :Common.WindowStart;
  age @6 :CounterAge;
  present @7 :Usage.CountedWindow;
  previous @8 :Usage.CountedWindow;
  allowanceOpen @9 :Bool;
  previousOpen @10 :Bool;
  epochSince @11 :Int64;
  windowSince @12 :Int64;
  resetAt @13 :Int64;
  pass @14 :Pass;
  idHigh @15 :UInt64;  # where the pass goes on
  idLow @16 :UInt64;
  sourceAge @17 :CounterAge;
  sourceWindow @18 :Int64;
  sourceIsUse @19 :Bool;
  calendars @20 :List(LoggedCalendar);
  movedAt @21 :Int64;
  formerPlans @22 :List(Text);
  notifyAt @23 :List(UInt16);
  changedMs @24 :Int64;
  beforeSkip @25 :BeforeSkip;

  enum Pass {
    none @0;
    tidy @1;
    convert @2;
  }
}

struct PastTopUp {
  id @0 :UInt64;
  atMs @1 :Int64;
  amount @2 :Int64;
  thisWindow @3 :Bool;
  unapplied @4 :Int64;
}

struct FormerWindow {
  number @0 :Int64;
  windowStart @1 :Common.WindowStart;
}

struct CounterPast {
  hasTerms @0 :Bool;
  quota @1 :Int64;
  plan @2 :UInt32;
  began @3 :FormerWindow;
  previousBegan @4 :FormerWindow;
  hasFormer @5 :Bool;
  formerQuota @6 :Int64;
  formerPlan @7 :UInt32;
  refusedQuota @8 :Int64;
}

struct KeyCounter {
  idHigh @0 :UInt64;
  idLow @1 :UInt64;
  used @2 :Int64;
  previous @3 :Int64;
  unspent @4 :Int64;  # used - spent, which is mostly 0
  debt @5 :Int64;
  period @6 :UInt32;
  group @7 :UInt32;
  epoch @8 :UInt16;
  cleared @9 :Int16;
  resets @10 :UInt8;
  text @11 :Data;
  purse @12 :Common.Purse;
  topUps @13 :List(PastTopUp);
  quota @14 :Int64;  # whole tokens, XOR the usualQuota of its list if that has one
  quotaRest @15 :UInt32;  # micro-tokens
  plan @16 :UInt32;
  calendar @17 :UInt16;
  past @18 :CounterPast;  # null: none
  noticed @19 :UInt16;
  rearmed @20 :UInt8;
  keepsEnded @21 :Bool;
  beforeSkip @22 :KeyCounter;  # only its counter; null: none
}

struct CounterPage {
  number @0 :UInt64;
  limit @1 :Text;
  keys @2 :List(KeyCounter);
  keysOfTable @3 :UInt32;
  checkpoint @4 :UInt64;
  usualQuota @5 :Int64;
}

# ---- the log ----

struct TopUp {
  key @0 :Common.LedgerId;
  text @1 :Data;
  order @2 :PastTopUp;
}

struct LogCounters {
  stamp @0 :Int64;
  updates @1 :List(Update);
  wallMs @2 :Int64;

  struct Update {
    limit @0 :Text;
    keys @1 :List(KeyCounter);
    endsPrevious @2 :Bool;
    act @3 :Act;
    windows @4 :List(Window);
    usualQuota @5 :Int64;
    calls @6 :List(WaitedCall);  # from cluster version 12 on
  }
  struct WaitedCall {
    idHigh @0 :UInt64;
    idLow @1 :UInt64;
    number @2 :UInt64;
    end @3 :End;
    cost @4 :Int64;
    drawn @5 :Common.Drawn;
    onlyUse @6 :Bool;
    counted @7 :Int64;
  }
  enum End {
    nobody @0;
    node @1;
    settlement @2;
    report @3;
    lapse @4;
    doubt @5;
  }
  struct Window {
    calendar @0 :UInt16;
    number @1 :Int64;
    step @2 :Step;  # from cluster version 15 on
  }
  enum Step {
    begin @0;
    skip @1;
    return @2;
    confirm @3;
  }
  enum Act {
    none @0;
    open @1;
    close @2;
    drop @3;
  }
}

# ---- backups ----

struct SavedCounters {
  table @0 :CounterTableRecord;
  keys @1 :List(KeyCounter);
}

# ---- notices ----

struct Notice {
  number @0 :UInt64;
  after @1 :UInt64;
  atMs @2 :Int64;
  id @3 :Common.LedgerId;
  key @4 :Data;
  percent @5 :UInt16;
  used @6 :Int64;
  quota @7 :Int64;
  window @8 :Common.Window;
  windowStart @9 :Common.WindowStart;
  windowNumber @10 :Int64;
  round @11 :UInt16;
}

struct NoticesQuery {
  most @0 :UInt32;
  after @1 :List(UInt64);
}

struct ShardNotices {
  shard @0 :UInt32;
  notices @1 :List(Notice);
}
