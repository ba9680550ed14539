@0xa24c2b630cb231ba;
# Commands of the token store: the payload of Raft entries, kept on disk for as long as a log is.

using Cxx = import "/capnp/c++.capnp";
using Advances = import "advances.capnp";
using Bans = import "bans.capnp";
using Common = import "common.capnp";
using Queues = import "queues.capnp";
using Slots = import "slots.capnp";
using Counters = import "counters.capnp";
using Usage = import "usage.capnp";
$Cxx.namespace("brigade::schema");

struct Command {
  union {
    openSession @0 :OpenSession;
    returnSession @1 :ReturnSession;
    reclaimSession @2 :ReclaimSession;
    changeShares @3 :ChangeShares;
    configure @4 :Configure;
    strictBatch @5 :StrictBatch;
    setOverride @6 :Override;
    clearOverride @7 :ClearOverride;
    handover @8 :Handover;
    cancelHandover @9 :Void;
    removeNode @10 :RemoveNode;
    spendAhead @11 :SpendAhead;
    raiseVersion @12 :UInt16;
    checkState @13 :CheckState;
    stateChecked @14 :StateChecked;
    markSlots @15 :Slots.MarkSlots;
    changeBans @16 :Bans.ChangeBans;
    logCounters @17 :Counters.LogCounters;
  }
}

struct OpenSession {
  node @0 :UInt64;
  bootHigh @1 :UInt64;
  bootLow @2 :UInt64;
  attempt @3 :UInt64;
  start @4 :UInt64;
  linger @5 :Int64;
}

struct ReturnSession {
  account @0 :UInt64;
  bootHigh @1 :UInt64;
  bootLow @2 :UInt64;
  returned @3 :List(ReturnedTokens);
  stamp @4 :Int64;

  struct ReturnedTokens {
    ledger @0 :Common.LedgerId;
    tokens @1 :Int64;
    granted @2 :Int64 = 1152921504606846976;
    epoch @3 :UInt64;
    surplus @4 :Int64;
  }
}

struct ReclaimSession {
  account @0 :UInt64;
  stamp @1 :Int64;
}

struct ChangeShares {
  stamp @0 :Int64;
  changes @1 :List(Change);

  struct Change {
    ledger @0 :Common.LedgerId;
    account @1 :UInt64;
    union {
      shrink :group {
        rate @2 :Int64;
        size @3 :Int64;
      }
      acknowledge :group {
        epoch @4 :UInt64;
        surplus @5 :Int64;
        kept @9 :Int64;
        keptRate @10 :Int64;
      }
      grow :group {
        moreRate @6 :Int64;
        moreSize @7 :Int64;
        tokens @8 :Int64;
      }
    }
  }
}

struct Configure {
  stamp @0 :Int64;
  limits @1 :List(Common.LimitSpec);
  dropped @2 :List(Text);
  prune @3 :Bool;
  buckets @4 :List(LimitBuckets);
  credits @5 :List(LimitCredits);
  versions @6 :List(UInt64);
  keys @7 :List(KeyChange);
  keysOf @8 :List(Text);
  restore @9 :Restore;  # null: it is not a step of a restore
  counted @10 :List(Text);
  topUp @11 :Counters.TopUp;  # null: none
  wallMs @12 :Int64;
}

# What is said of one key.
struct KeyChange {
  act @0 :Act;
  id @1 :Common.LedgerId;
  key @2 :Text;
  rule @3 :Override;
  idHigh @4 :UInt64;  # of a reset
  idLow @5 :UInt64;
  byClient @6 :Bool;

  enum Act {
    declare @0;
    override @1;
    reset @2;
    forget @3;
  }
}

# What the owner of a limit's buckets has in memory.
struct LimitBuckets {
  limit @0 :Text;
  perKey @1 :Bool;
  implicit @2 :Bool;
  rate @3 :Int64;
  size @4 :Int64;
  freshSpent @5 :Int64;
  freshOwed @6 :Int64;
  keys @7 :List(Key);
  part @8 :Bool;

  struct Key {
    keyHigh @0 :UInt64;
    keyLow @1 :UInt64;
    spent @2 :Int64;
    owed @3 :Int64;
  }
}

struct LimitCredits {
  limit @0 :Text;
  keys @1 :List(Key);

  struct Key {
    keyHigh @0 :UInt64;
    keyLow @1 :UInt64;
    amount @2 :Int64;
  }
}

struct StrictBatch {
  stamp @0 :Int64;
  takes @1 :List(Take);
  settles @2 :List(Settle);
  idsKept @3 :UInt32;
  reservationsKept @4 :UInt32;
  wallMs @5 :Int64;

  struct Take {
    ledger @0 :Common.LedgerId;
    idHigh @1 :UInt64;
    idLow @2 :UInt64;
    unusedIssued @3 :Int64;
    cost @4 :Int64;
    floor @5 :Int64;
    peek @6 :Bool;
    reserve @7 :Bool;
    holder @8 :UInt64;
    charge @9 :Bool;
    keyText @10 :Data;
    noRoom @11 :Bool;
    priority @12 :Text;
    onlyCounts @13 :Bool;
    call @14 :Common.CallName;
    report @15 :Common.UseReport;  # null: it is none
    joinsNext @16 :Bool;
    isHold @17 :Bool;
  }
  struct Settle {
    ledger @0 :Common.LedgerId;
    idHigh @1 :UInt64;
    idLow @2 :UInt64;
    actual @3 :Int64;
    holder @4 :UInt64;
    cost @5 :Int64;
    call @6 :Common.CallName;
    settler @7 :UInt64;
    callsOff @8 :Bool;
    step @9 :Common.CallStep;
  }
}

struct Override {
  limit @0 :Text;
  node @1 :UInt64;
  hasPin @2 :Bool;
  hasMin @3 :Bool;
  hasMax @4 :Bool;
  pin @5 :Int64;
  min @6 :Int64;
  max @7 :Int64;
  freeze @8 :Bool;
  noLend @9 :Bool;
  author @10 :Text;
  reason @11 :Text;
  expiresMs @12 :Int64;
  terms @13 :Common.KeyTerms;  # of a key; null: none
  layer @14 :Layer;
  noBorrow @15 :Bool;

  enum Layer {
    none @0;
    plan @1;
    override @2;
    timed @3;
    block @4;
    calendar @5;
    next @6;
  }
}

struct ClearOverride {
  limit @0 :Text;
  node @1 :UInt64;
  expiresMs @2 :Int64;
}

struct Handover {
  stamp @0 :Int64;
  sessions @1 :List(Session);
  limits @2 :List(LimitBuckets);
  unbroken @3 :Int64;
  reservations @4 :List(Reservation);
  credits @5 :List(LimitCredits);
  slots @6 :List(Slots.HandedSlots);
  refusals @7 :List(Bans.CountedRefusals);
  bans @8 :List(Bans.BanRecord);
  charges @9 :List(Charge);
  forgotten @10 :List(Forgotten);
  unusedWaiting @11 :AnyPointer;
  refusalsAtMs @12 :Int64;
  advances @13 :List(Advances.OpenAdvance);
  queues @14 :List(Queues.HandedQueue);
  allowances @15 :List(SpendAhead.Allowance);

  struct Session {
    account @0 :UInt64;
    remaining @1 :Int64;
  }
  struct Charge {
    ticket @0 :UInt64;
    remaining @1 :Int64;
    age @2 :Int64;
    details @3 :Details;  # null: all are zero
    sender @4 :UInt64;
    attempt @5 :UInt64;
  }
  struct Forgotten {
    sender @0 :UInt64;
    attempt @1 :UInt64;
    age @2 :Int64;
  }
  struct Details {
    overdraft @0 :Int64;
    retryAfter @1 :Int64;
    ownRate @2 :Int64;
    ownRateParts @3 :UInt64;
    ownSize @4 :Int64;
    refused @5 :Bool;
    exempt @6 :Bool;
  }
}

struct SpendAhead {
  stamp @0 :Int64;
  spends @1 :List(Spend);
  spent @2 :List(LimitCredits);
  allowances @3 :List(Allowance);
  texts @4 :List(Usage.KeyText);
  corrections @5 :List(Usage.WindowCorrections);
  moves @6 :List(Move);

  struct Move {
    from @0 :Common.LedgerId;
    to @1 :Text;
  }

  struct Allowance {
    limit @0 :Text;
    perKey @1 :Bool;
    deduct @2 :Bool;
    amount @3 :Int64;
    implicitRate @4 :Int64;
    implicitRateParts @5 :UInt64;
    implicitSize @6 :Int64;
  }

  struct Spend {
    ledger @0 :Common.LedgerId;
    implicitRate @1 :Int64;
    implicitSize @2 :Int64;
    amount @3 :Int64;
    implicitRateParts @4 :UInt64;  # of a nano-token, 2^44 make one
    window @5 :Int64;
  }
}

# What may still be given back of an acquire; times are ages in a handover.
struct Reservation {
  idHigh @0 :UInt64;
  idLow @1 :UInt64;
  bucket @2 :Common.LedgerId;
  since @3 :Int64;
  reserved @4 :Int64;
  remaining @5 :Int64;
  refundable @6 :Int64;
  repeated @7 :Bool;
  settled @8 :Bool;
  actual @9 :Int64;
  refunded @10 :Int64;
  holder @11 :UInt64;
  period @12 :UInt32;  # 0: no counter has counted it
  epoch @13 :UInt16;
  resets @14 :UInt8;
  drawn @15 :Common.Drawn;
  calendar @16 :UInt16;
  onlyUse @17 :Bool;
  open @18 :Bool;
  newTerms @19 :Bool;
  call @20 :Common.CallName;
  keyText @21 :Data;
  settler @22 :UInt64;
  overdraft @23 :Int64;
  told @24 :List(UInt64);
  renewed @25 :Renewed;
  isHold @26 :Bool;

  struct Renewed {
    age @0 :Int64;
    counted @1 :Int64;
    hasFinalCost @2 :Bool;
    finalCost @3 :Int64;
    isRegained @4 :Bool;
    overdraft @5 :Int64;
  }
}

# Where to look, as a walk through the records has it.
struct CheckState {
  part @0 :Part;
  keyHigh @1 :UInt64;
  keyLow @2 :UInt64;
  bucket @3 :Common.LedgerId;
  perKey @4 :Bool;
  begun @5 :Bool;

  enum Part {
    others @0;
    reservations @1;
    ids @2;
    buckets @3;
    usage @4;
    planKeys @5;
    counters @6;
    notices @7;
    windows @8;
    refunds @9;
  }
}

struct StateChecked {
  at @0 :UInt64;
  replica @1 :UInt64;
  hash @2 :UInt64;
}

struct RemoveNode {
  node @0 :UInt64;
  stamp @1 :Int64;
}

# ---- restores; backup files hold these structs too ----

struct Restore {
  step @0 :Step;
  number @1 :UInt64;
  seed @2 :UInt64;
  buckets @3 :List(SavedBuckets);
  ids @4 :List(SavedId);
  overrides @5 :List(SavedOverride);
  age @6 :Int64;
  bans @7 :List(Bans.BanRecord);
  usage @8 :List(Usage.SavedUsage);
  counters @9 :List(Counters.SavedCounters);
  notices @10 :List(Counters.Notice);
  oneOwner @11 :Bool;
  windows @12 :List(WindowEntry);

  enum Step {
    clear @0;
    load @1;
    finish @2;
  }
}

struct WindowEntry {
  id @0 :Common.LedgerId;
  ends @1 :Int64;
  length @2 :Int64;
  cost @3 :Int64;
}

struct SavedBuckets {
  limit @0 :Text;
  perKey @1 :Bool;
  implicit @2 :Bool;
  ahead @3 :Bool;
  ownTerms @4 :Bool;
  rate @5 :Int64;
  rateParts @6 :UInt64;
  size @7 :Int64;
  window @8 :Common.Window;
  windowBeganMs @9 :Int64;
  freshSpent @10 :Int64;
  freshOwed @11 :Int64;
  keys @12 :List(LimitBuckets.Key);
  windowStart @13 :Common.WindowStart;
  group @14 :UInt64;
  kept @15 :List(Kept);

  struct Kept {
    keyHigh @0 :UInt64;
    keyLow @1 :UInt64;
    minted @2 :Int64;
  }
}

struct SavedId {
  idHigh @0 :UInt64;
  idLow @1 :UInt64;
  age @2 :Int64;
  remaining @3 :Int64;
}

struct SavedOverride {
  member @0 :Text;
  override @1 :Override;
}

# ---- what applying a command answers ----

enum Applied {
  done @0;
  refused @1;
  duplicate @2;
  noRoom @3;
  notYet @4;
}

struct Outcome {
  applied @0 :Applied;
  account @1 :UInt64;
  changes @2 :List(Applied);
  answers @3 :List(StrictAnswer);
  reason @4 :Text;
  version @5 :UInt64;
  settled @6 :List(Settled);
  layers @7 :List(Override);
  removed @8 :List(Override);
  toppedUp @9 :ToppedUp;  # null: none

  struct ToppedUp {
    atMs @0 :Int64;
    hasAmount @1 :Bool;
    amount @2 :Int64;
    credit @3 :Int64;
    reserved @4 :Int64;
  }

  struct StrictAnswer {
    applied @0 :Applied;
    admitted @1 :Bool;
    remaining @2 :Int64;
    retryAfter @3 :Int64;
    ownRate @4 :Int64;  # of the key itself; a size of 0: it has its limit's
    ownRateParts @5 :UInt64;
    ownSize @6 :Int64;
    overdraft @7 :Int64;
    windowLeft @8 :Int64;
    emptyIn @9 :Int64;
  }
}

enum Excess {
  uncounted @0;
  billed @1;
  unbilled @2;
  unreserved @3;
  taken @4;
}

struct Settled {
  conflict @0 :Bool;
  refunded @1 :Int64;
  excess @2 :Excess;
  overdraft @3 :Int64;
  unknown @4 :Bool;
  limit @5 :Text;
}
