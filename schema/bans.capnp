@0xe3b1a7c94d20f658;
# Bans of keys. Times that end in Ms are Unix milliseconds.

using Cxx = import "/capnp/c++.capnp";
using Common = import "common.capnp";
$Cxx.namespace("brigade::schema");

struct BanRecord {
  ledger @0 :Common.LedgerId;
  key @1 :Data;
  beganMs @2 :Int64;
  endsMs @3 :Int64;
  keptMs @4 :Int64;
  over @5 :Bool;
}

struct ChangeBans {
  endedByMs @0 :Int64;
  lifted @1 :List(Common.Bits128);
  begun @2 :List(BanRecord);
}

struct CountedRefusals {
  idHigh @0 :UInt64;
  idLow @1 :UInt64;
  left @2 :Int64;
  count @3 :UInt32;
  limit @4 :UInt64;  # the hash of its name; 0 before cluster version 10
}

struct BanAsk {
  wait @0 :Int64;
  block @1 :Int64;
  counts @2 :Bool;
}

struct BansQuery {
  most @0 :UInt32;
  limit @1 :Text;
  key @2 :Data;
  idHigh @3 :UInt64;  # the hash after which the list begins
  idLow @4 :UInt64;
  wallMs @5 :Int64;
  hash @6 :Common.Bits128;
}
