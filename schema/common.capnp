@0x9971afae7e98004f;
# What several schemas speak of.
#
# Units everywhere: tokens in micro-tokens, rates in nano-tokens per second, times and durations in
# nanoseconds, fractions in thousandths.
#
# Compatibility: fields and union members are only ever added, at the end, with defaults that mean
# "as before". A reader refuses a union member or enumerant that it does not know; the sender must
# not rely on it before every member runs a version that does.

using Cxx = import "/capnp/c++.capnp";
$Cxx.namespace("brigade::schema");

struct Bits128 {
  high @0 :UInt64;
  low @1 :UInt64;
}

# A shared limit (key zero) or one key of a limit.
struct LedgerId {
  limit @0 :Text;
  keyHigh @1 :UInt64;
  keyLow @2 :UInt64;
}

struct Rights {
  ledger @0 :LedgerId;
  rate @1 :Int64;
  size @2 :Int64;
  granted @3 :Int64;
  epoch @4 :UInt64;
}

enum Mode {
  shared @0;
  strict @1;
}

enum Spread {
  bySize @0;
  yes @1;
  no @2;
  onRequest @3;
}

enum Window {
  none @0;
  day @1;
  week @2;
  month @3;
  year @4;
  hour @5;
  quarter @6;
}

enum Fairness {
  proportional @0;
  maxmin @1;
  unused @2;
}

struct BanTerms {
  after @0 :UInt32;
  within @1 :Int64;
  lasts @2 :Int64;
  grow @3 :UInt32;
  longest @4 :Int64;
}

struct WindowStart {
  zone @0 :Text;  # a name in the tz database; empty: UTC
  day @1 :UInt8 = 1;
}

struct KeyStart {
  zone @0 :Text;  # empty: the limit's
  day @1 :UInt8;  # 0: the limit's
  dayOf @2 :Window;
}

struct LimitSpec {
  name @0 :Text;
  rate @1 :Int64;
  burst @2 :Int64;
  perKey @3 :Bool;
  mode @4 :Mode;
  sizing @5 :Sizing;
  lend @6 :Lend;
  fairness @7 :Fairness;
  priorities @8 :List(Priority);
  maxWait @9 :Int64;
  maxWaiting @10 :UInt32;
  shadow @11 :Bool;
  maxKeys @12 :Int64;
  rateAmount @13 :Int64;  # as it was declared: so many micro-tokens
  ratePeriod @14 :Int64;  # in so many nanoseconds; 0: not known
  spread @15 :Spread;
  charges @16 :Bool;
  window @17 :Window;
  unusedKeep @18 :Bool;
  inFlight @19 :UInt32;
  hold @20 :Int64 = 30000000000;
  adapt @21 :Adapt;  # null: none
  plans @22 :List(Plan);
  match @23 :Patterns;  # null: none
  ban @24 :BanTerms;  # null: none
  windowStart @25 :WindowStart;  # null: UTC, and the first day
  keepKeys @26 :Bool = true;
  overage @27 :Int64;
  notifyAt @28 :List(UInt16);
  countAll @29 :Bool;
  regional @30 :Bool;
  predict @31 :Bool;  # not in Sizing, where it would make every stored limit longer
  protect @32 :Bool;
  adaptPerNode @33 :Bool;  # not in Adapt, so that a limit has the same size with it
  maxPauseMs @34 :UInt32;  # fills a gap, likewise
  clientReset @35 :Bool;
  sliding @36 :Bool;
  keepInMemory @37 :Bool;
  slowBelowOne @38 :Bool;
  chargesExcess @39 :Bool;
  fairInOverload @40 :Bool;
  statedGrowth @41 :Bool;
  statedShrink @42 :Bool;

  struct Adapt {
    minSlots @0 :UInt32;
    minAmount @1 :Int64;  # so many micro-tokens
    minPeriod @2 :Int64;  # in so many nanoseconds; 0: no rate
    latency @3 :Int64;
    watch @4 :Text;
  }

  struct Sizing {
    min @0 :Int64;
    max @1 :Int64;
    thresholdHigh @2 :Int32;
    thresholdLow @3 :Int32;
    growth @4 :Int32;
    shrink @5 :Int32;
  }

  struct Lend {
    enabled @0 :Bool;
    reserve @1 :Int64;
    unusedShare @2 :Int32 = 500;
  }

  struct Priority {
    name @0 :Text;
    reserved @1 :Int32;
  }
}

# So many micro-tokens in so many nanoseconds; 0: the key is blocked.
struct KeyTerms {
  amount @0 :Int64;
  period @1 :Int64;  # 0: it has the rate of its limit
  burst @2 :Int64;
  inFlight @3 :UInt32;
  exempt @4 :Bool;
  plan @5 :Text;  # null: none
  hasOverage @6 :Bool;
  overage @7 :Int64;
  start @8 :KeyStart;  # null: none
}

# Tokens that a key has taken beyond its quota.
struct Drawn {
  windowCredit @0 :Int64;
  credit @1 :Int64;
  overage @2 :Int64;
}

struct Purse {
  windowCredit @0 :Int64;
  credit @1 :Int64;
  drawn @2 :Drawn;
  previous @3 :Drawn;
  advanced @4 :Int64;
  previousAdvanced @5 :Int64;
  calls @6 :OpenUse;  # null: all its fields are zero
  creditNotices @7 :UInt16;
  creditNoticed @8 :Bool;
  ended @9 :EndedWindow;  # null: all its fields are zero
}

struct EndedWindow {
  windowCredit @0 :Int64;
  debt @1 :Int64;
  unpaid @2 :Int64;
  untaken @3 :Int64;
}

struct OpenUse {
  open @0 :Int64;
  previousOpen @1 :Int64;
  uncharged @2 :Int64;
  previousUncharged @3 :Int64;
  unpaid @4 :Int64;
  revoked @5 :Drawn;
}

# One call of a quota. As a field, null means that the owner does not keep the call.
struct CallName {
  number @0 :UInt64;
  user @1 :UInt64;
}

struct CallStep {
  act @0 :UInt8;  # node::CallStep::Act
  hasEstimate @1 :Bool;
  estimate @2 :Int64;
  isOld @3 :Bool;
}

struct UseReport {
  used @0 :Int64;
  age @1 :Int64;
  uncharged @2 :Bool;
  window @3 :Int64;
}

struct Plan {
  name @0 :Text;
  terms @1 :KeyTerms;
}

# Each pattern names its terms by their position in `groups`.
struct Patterns {
  groups @0 :List(KeyTerms);
  ranges @1 :List(Range);
  prefixes @2 :List(Prefix);
  part @3 :UInt32;  # of a joined key, from 1; 0: the whole key

  struct Range {
    high @0 :UInt64;  # an IPv4 address is in its upper half
    low @1 :UInt64;
    group @2 :UInt32;
    length @3 :UInt8;
    v6 @4 :Bool;
  }

  struct Prefix {
    text @0 :Text;
    group @1 :UInt32;
  }
}

# What a node tells others of its bucket of one limit.
struct BucketState {
  level @0 :Int64;
  most @1 :Int64;
  rate @2 :Int64;
  demand @3 :Int64;
}
