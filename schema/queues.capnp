@0xd7a4c1e90b3f5862;
# The queues of waiting requests (protocol 15).

using Cxx = import "/capnp/c++.capnp";
using Common = import "common.capnp";
$Cxx.namespace("brigade::schema");

struct QueueAsk {
  micros @0 :Int64;
  process @1 :UInt64;
  group @2 :UInt64;
}

struct HeldLine {
  group @0 :UInt64;
  calls @1 :UInt32;
  cost @2 :Int64;
  sent @3 :Int64;
  age @4 :Int64;
  fresh @5 :UInt32;
  settled @6 :UInt32;
  keyHigh @7 :UInt64;
  keyLow @8 :UInt64;
  reserved @9 :Int32;
}

struct QueueUpdate {
  shard @0 :UInt32;
  process @1 :UInt64;
  number @2 :UInt64;
  farthest @3 :Int64;
  places @4 :List(Place);
  held @5 :List(HeldLine);

  struct Place {
    keyHigh @0 :UInt64;
    keyLow @1 :UInt64;
    micros @2 :Int64;
    process @3 :UInt64;
    state @4 :UInt8;
    isAccepted @5 :Bool;
    cost @6 :Int64;
    tenant @7 :UInt64;
    group @8 :UInt64;
    wait @9 :Int64;
    limit @10 :Text;
    keyText @11 :Data;
    priority @12 :Text;
    paced @13 :Int64;
    wasElsewhere @14 :Bool;
  }
}

struct QueueNews {
  shard @0 :UInt32;
  process @1 :UInt64;
  elsewhere @2 :Bool;
  leader @3 :UInt64;
  era @4 :UInt64;
  heard @5 :List(UInt64);
  words @6 :List(One);
  held @7 :List(HeldLine);

  struct One {
    keyHigh @0 :UInt64;
    keyLow @1 :UInt64;
    micros @2 :Int64;
    process @3 :UInt64;
    word @4 :UInt8;
  }
}

struct QueueNotice {
  limit @0 :Text;
  number @1 :UInt64;
  lasts @2 :Int64;
  reserved @3 :Int32;
  cost @4 :Int64;
  held @5 :Int64;
}

struct WaitersMoved {
  all @0 :List(One);

  struct One {
    group @0 :UInt64;
    arrival @1 :Int64;
    sharedArrival @2 :Int64;
  }
}

struct HandedQueue {
  ledger @0 :Common.LedgerId;
  waiting @1 :UInt32;
}

struct WaitReport {
  waiting @0 :UInt32;
  longest @1 :Int64;
}
