@0xcd29e61280d8aa19;
# What nodes say to each other over a link: one Frame per message.

using Cxx = import "/capnp/c++.capnp";
using Adapt = import "adapt.capnp";
using Advances = import "advances.capnp";
using Backup = import "backup.capnp";
using Bans = import "bans.capnp";
using Common = import "common.capnp";
using Commands = import "commands.capnp";
using History = import "history.capnp";
using Records = import "records.capnp";
using Raft = import "raft.capnp";
using Relay = import "relay.capnp";
using Reports = import "reports.capnp";
using Queues = import "queues.capnp";
using Slots = import "slots.capnp";
using Usage = import "usage.capnp";
using Counters = import "counters.capnp";
$Cxx.namespace("brigade::schema");

struct Frame {
  union {
    raft :group {
      shard @0 :UInt32;
      message @1 :Raft.RaftMessage;
    }
    openSessionRequest @2 :OpenSessionRequest;
    openSessionReply @3 :OpenSessionReply;
    renewRequest @4 :RenewRequest;
    renewReply @5 :RenewReply;
    configHint @6 :ConfigHint;
    leaderHint @7 :LeaderHint;
    rightsNotice @8 :RightsNotice;
    shrunkNotice @9 :ShrunkNotice;
    leaseRequest @10 :LeaseRequest;
    leaseReply @11 :LeaseReply;
    decisionRequests @12 :DecisionRequests;
    decisionReplies @13 :DecisionReplies;
    proposeRequest @14 :ProposeRequest;
    proposeReply @15 :ProposeReply;
    transferRequest @16 :TransferRequest;
    transferReply @17 :TransferReply;
    surveyRequest @18 :SurveyRequest;
    surveyReply @19 :SurveyReply;
    replicaGone @20 :ReplicaGone;
    snapshotPart @21 :SnapshotPart;
    snapshotHave @22 :SnapshotHave;
    settlementRequest @23 :SettlementRequest;
    settlementReply @24 :SettlementReply;
    leaseReturn @25 :LeaseReturn;
    loadNotice @26 :LoadNotice;
    tokensFound @27 :TokensFound;
    forwardedSettleRequest @28 :ForwardedSettleRequest;
    forwardedSettleReply @29 :ForwardedSettleReply;
    slotSettleRequest @30 :Slots.SlotSettleRequest;
    slotSettleReply @31 :SlotSettleReply;
    slotsQuery @32 :Slots.SlotsQuery;
    slotsReport @33 :Slots.SlotsReport;
    slotsEnded @34 :Slots.SlotsEnded;
    adaptReports @35 :Reports.AdaptReports;
    adaptNotices @36 :Reports.AdaptNotices;
    backupRequest @37 :Backup.BackupRequest;
    backupReply @38 :Backup.BackupReply;
    usageRequest @39 :Usage.UsageRequest;
    usageReply @40 :Usage.UsageReply;
    slotRenewRequest @41 :Slots.SlotRenewRequest;
    slotRenewed @42 :Slots.SlotRenewed;
    advanceRecall @43 :List(Common.Bits128);
    deputyRequests @44 :List(Advances.DeputyRequest);
    deputyReplies @45 :List(Advances.DeputyReply);
    clockQuery @46 :ClockReading;
    clockReply @47 :ClockReading;
    queueUpdate @48 :Queues.QueueUpdate;
    queueNews @49 :Queues.QueueNews;
    queueNotice @50 :Queues.QueueNotice;
    relay @51 :Relay.RelayMessage;
    waitersMoved @52 :Queues.WaitersMoved;
    lastMarksRequest @53 :Slots.LastMarksRequest;
  }
}

struct ClockReading {
  asked @0 :Int64;
  ownMs @1 :Int64;
  agreedMs @2 :Int64;
  unanimous @3 :List(UInt32);
}

# ---- replicas ----

struct ReplicaGone {
  shard @0 :UInt32;
  replica @1 :UInt64;
  nodeRemoved @2 :Bool;
}

struct SnapshotPart {
  shard @0 :UInt32;
  from @1 :UInt64;
  to @2 :UInt64;
  term @3 :UInt64;
  last @4 :Raft.EntryId;
  conf @5 :Raft.ConfState;
  number @6 :UInt64;
  offset @7 :UInt64;
  bytes @8 :Data;
  ends @9 :Bool;
}

struct SnapshotHave {
  shard @0 :UInt32;
  from @1 :UInt64;
  to @2 :UInt64;
  number @3 :UInt64;
  have @4 :UInt64;
}

# ---- sessions ----

struct OpenSessionRequest {
  shard @0 :UInt32;
  bootHigh @1 :UInt64;
  bootLow @2 :UInt64;
  attempt @3 :UInt64;
  start @4 :UInt64;
  linger @5 :Int64;
}

struct OpenSessionReply {
  shard @0 :UInt32;
  bootHigh @1 :UInt64;
  bootLow @2 :UInt64;
  attempt @3 :UInt64;
  account @4 :UInt64;
}

struct RenewRequest {
  shard @0 :UInt32;
  account @1 :UInt64;
  bootHigh @2 :UInt64;
  bootLow @3 :UInt64;
  sent @4 :Int64;
  configKnown @5 :UInt64;
  confirmed @6 :List(Confirmation);
  demands @7 :List(DemandReport);
  missing @8 :List(UInt32);
}

struct Confirmation {
  ledger @0 :Common.LedgerId;
  epoch @1 :UInt64;
}

struct DemandReport {
  ledger @0 :Common.LedgerId;
  own @1 :Common.BucketState;
  admitted @2 :Int64;
  refused @3 :Int64;
  lent @4 :Int64;
  borrowed @5 :Int64;
  pressed @6 :Bool;
  classes @7 :List(Int64);
  hasForecast @8 :Bool;
  forecast @9 :Int64;
  hasCeiling @10 :Bool;
  ceiling @11 :Int64;
  claimsPart @12 :Bool;
}

struct RenewReply {
  shard @0 :UInt32;
  account @1 :UInt64;
  bootHigh @2 :UInt64;
  bootLow @3 :UInt64;
  sent @4 :Int64;
  live @5 :Bool;
  gone @6 :Bool;
  tau @7 :Int64;
  unusedDriftPpm @8 :Int32;
  configVersion @9 :UInt64;
  limits @10 :List(Records.ConfigRecord);
  unusedDropped @11 :List(Void);
  rights @12 :List(Common.Rights);
  noLend @13 :List(Text);
  removed @14 :Bool;
  closed @15 :List(Common.LedgerId);
  allLimits @16 :Bool;
  seed @17 :Records.KeySeed;  # null: the cluster was never restored
  noBorrow @18 :List(Text);
  levels @19 :List(ClusterLevel);
  oneOwner @20 :Bool;  # of the seed
  assured @21 :List(AssuredShare);
  copies @22 :List(Records.ConfigRecord);
  answersCopies @23 :Bool;
  contended @24 :List(Text);

  struct AssuredShare {
    limit @0 :Text;
    size @1 :Int64;
  }

  struct ClusterLevel {
    limit @0 :Text;
    level @1 :Int64;
    demand @2 :Int64;
  }
}

struct ConfigHint {
  shard @0 :UInt32;
  version @1 :UInt64;
  served @2 :Bool;
}

struct LeaderHint {
  shard @0 :UInt32;
  leader @1 :UInt64;
  term @2 :UInt64;
}

# ---- rights ----

struct RightsNotice {
  shard @0 :UInt32;
  account @1 :UInt64;
  rights @2 :List(Common.Rights);
}

struct ShrunkNotice {
  shard @0 :UInt32;
  account @1 :UInt64;
  shrunk @2 :List(Shrunk);
  grown @3 :List(Confirmation);

  struct Shrunk {
    ledger @0 :Common.LedgerId;
    epoch @1 :UInt64;
    surplus @2 :Int64;
    size @3 :Int64;
    account @4 :UInt64;
    rate @5 :Int64;
  }
}

# ---- token leases ----

struct PeerBucket {
  node @0 :UInt64;
  state @1 :Common.BucketState;
  age @2 :Int64;
}

struct LeaseReport {
  lease @0 :UInt64;
  spent @1 :Int64;
  returned @2 :Int64;
}

struct LeaseRequest {
  ledger @0 :Common.LedgerId;
  version @1 :UInt64;
  number @2 :UInt64;
  account @3 :UInt64;
  want @4 :Int64;
  least @5 :Int64;
  unit @6 :Int64;
  priority @7 :UInt8;
  byHand @8 :Bool;
  waits @9 :Bool;
  loadMoved @10 :Bool;
  own @11 :Common.BucketState;
  reports @12 :List(LeaseReport);
  implicit @13 :Common.LimitSpec;  # null: the limit is a declared one
  seedGeneration @14 :UInt64;
  keyText @15 :Data;  # null: the limit has no patterns
  served @16 :Int64;
}

struct LeaseReply {
  ledger @0 :Common.LedgerId;
  number @1 :UInt64;
  lease @2 :UInt64;
  amount @3 :Int64;
  lasts @4 :Int64;
  urgent @5 :Bool;
  own @6 :Common.BucketState;
  dry @7 :Bool;
  others @8 :List(PeerBucket);
  refusal @9 :UInt16;  # node::LoanRefusal
}

struct LeaseReturn {
  ledger @0 :Common.LedgerId;
  reports @1 :List(LeaseReport);
}

struct LoadNotice {
  account @0 :UInt64;
  report @1 :DemandReport;
}

struct TokensFound {
  ledger @0 :Common.LedgerId;
  peer @1 :PeerBucket;
}

# ---- decisions taken elsewhere ----

enum Verdict {
  admitted @0;
  refused @1;
  never @2;
  unknownLimit @3;
  badRequest @4;
  noRights @5;
  tooManyKeys @6;
  tooManyWaiting @7;
}

enum Reason {
  none @0;
  empty @1;
  blocked @2;
  banned @3;
  tooCostly @4;
  noSlot @5;
  tooManyKeys @6;
  queueFull @7;
  unavailable @8;
  serverBusy @9;
  paused @10;
}

struct DecisionReply {
  ticket @0 :UInt64;
  elsewhere @1 :Bool;
  leader @2 :UInt64;
  verdict @3 :Verdict;
  remaining @4 :Int64;
  retryAfter @5 :Int64;
  unknown @6 :Bool;
  again @7 :Bool;
  ownRate @8 :Int64;  # of the key itself; a size of 0: it has its limit's
  ownRateParts @9 :UInt64;
  ownSize @10 :Int64;
  overdraft @11 :Int64;
  slots @12 :Slots.SlotAnswer;  # null: the limit has none
  reason @13 :Reason;
  bannedFor @14 :Int64;
  exempt @15 :Bool;
  declined @16 :Bool;
  strict @17 :Bool;
  round @18 :UInt64;
  term @19 :UInt64;
  windowLeft @20 :Int64;
  advance @21 :Advances.AdvanceGrant;  # null: none
  call @22 :UInt64;
  logged @23 :Bool;
  joins @24 :Bool;  # it is about another part of the request before it
  spared @25 :Bool;
  emptyIn @26 :Int64;
  hasPlace @27 :Bool;
  isHeldUp @28 :Bool;
  extra @29 :Int64;
}

struct DecisionRequests {
  limits @0 :List(Limit);
  asks @1 :List(One);

  struct Limit {
    name @0 :Text;
    implicit @1 :Common.LimitSpec;  # null: a declared one
    seedGeneration @2 :UInt64;
    sender @3 :UInt64;  # of the attempts
  }
  struct One {
    ticket @0 :UInt64;
    keyHigh @1 :UInt64;
    keyLow @2 :UInt64;
    cost @3 :Int64;
    unusedWait @4 :Int64;
    idHigh @5 :UInt64;
    idLow @6 :UInt64;
    limit @7 :UInt32;  # position in limits
    shard @8 :UInt32;
    peek @9 :Bool;
    reserve @10 :Bool;
    priority @11 :Text;
    charge @12 :Bool;
    slot @13 :Slots.SlotAsk;  # null: none is wanted
    formerId @14 :Common.Bits128;  # null: zero
    keyText @15 :Data;  # null: the owner needs only the hash
    ban @16 :Bans.BanAsk;  # null: all its fields are zero
    attempt @17 :UInt64;
    strict @18 :Bool;
    round @19 :UInt64;
    term @20 :UInt64;
    attemptAge @21 :Int64;
    onlyCounts @22 :Bool;
    advance @23 :Advances.AdvanceAsk;  # null: it is a client's request
    sent @24 :Int64;
    call @25 :Common.CallName;
    report @26 :Common.UseReport;  # null: it is none
    queue @27 :Queues.QueueAsk;  # null: it does not wait
    repeatable @28 :Bool;
    joins @29 :Bool;  # it is another part of the request before it
    shadow @30 :Bool;
    isHold @31 :Bool;
  }
}

struct DecisionReplies {
  tolds @0 :List(DecisionReply);
}

struct SettlementRequest {
  shard @0 :UInt32;
  ticket @1 :UInt64;
  ledger @2 :Common.LedgerId;
  idHigh @3 :UInt64;
  idLow @4 :UInt64;
  actual @5 :Int64;
  holder @6 :UInt64;
  cost @7 :Int64;
  formerId @8 :Common.Bits128;  # null: zero
  keyText @9 :Data;
  hasMelted @10 :Bool;
  melted @11 :Int64;
  call @12 :Common.CallName;
  settler @13 :UInt64;
  forgets @14 :Bool;
  callsOff @15 :Bool;
  step @16 :Common.CallStep;
}

struct SettlementReply {
  ticket @0 :UInt64;
  elsewhere @1 :Bool;
  unknown @2 :Bool;
  leader @3 :UInt64;
  settled @4 :Commands.Settled;
}

struct ForwardedSettleRequest {
  ticket @0 :UInt64;
  node @1 :UInt64;
  boot @2 :UInt64;
  sequence @3 :UInt64;
  secret @4 :UInt64;
  user @5 :UInt64;
  actual @6 :Int64;
  outcome @7 :Slots.RequestOutcome;
  step @8 :Common.CallStep;
}

enum SettleVerdict {
  settled @0;
  conflict @1;
  unknown @2;
  badRequest @3;
  noWay @4;
}

struct ForwardedSettleReply {
  ticket @0 :UInt64;
  verdict @1 :SettleVerdict;
  refunded @2 :Int64;
  overdraft @3 :Int64;
}

struct SlotSettleReply {
  ticket @0 :UInt64;
  elsewhere @1 :Bool;
  unknown @2 :Bool;
  leader @3 :UInt64;
  verdict @4 :SettleVerdict;
  refunded @5 :Int64;
  overdraft @6 :Int64;
  ledger @7 :Common.LedgerId;
  keyText @8 :Data;
  excess @9 :Commands.Excess;
  hold @10 :Int64;
}

# ---- control plane ----

struct ProposeRequest {
  shard @0 :UInt32;
  ticket @1 :UInt64;
  command @2 :Commands.Command;
  sender @3 :UInt64;
  term @4 :UInt64;
}

struct ProposeReply {
  ticket @0 :UInt64;
  elsewhere @1 :Bool;
  unknown @2 :Bool;
  leader @3 :UInt64;
  outcome @4 :Commands.Outcome;
}

struct TransferRequest {
  ticket @0 :UInt64;
  limit @1 :Text;
  from @2 :UInt64;
  amount @3 :Int64;
}

struct TransferReply {
  ticket @0 :UInt64;
  amount @1 :Int64;
  reason @2 :Text;
}

struct SurveyRequest {
  ticket @0 :UInt64;
  keys @1 :Bool;
  only @2 :Common.LedgerId;
  refused @3 :Text;
  partial @4 :Bool;
  limits @5 :List(Text);
  busiest @6 :UInt32;
  explain @7 :Text;
  explainKey @8 :UInt64;
  users @9 :Text;
  usersSinceMs @10 :Int64;
  keysPerShard @11 :UInt32;  # 0: all
  keysFrom @12 :Common.LedgerId;  # null: the first
  onlyOverrides @13 :Bool;
  bans @14 :Bans.BansQuery;  # null: none are asked for
  notices @15 :Counters.NoticesQuery;  # null: none
  filter @16 :UInt8;  # node::KeyFilter
}

struct SurveyReply {
  ticket @0 :UInt64;
  buckets @1 :List(Bucket);
  replicas @2 :List(Replica);
  pools @3 :List(Pool);
  overrides @4 :List(Commands.Override);
  changes @5 :List(Change);
  keys @6 :List(Records.KeyRecord);
  refused @7 :List(Refused);
  refusedOthers @8 :UInt64;
  adapting @9 :List(Adapt.AdaptStatus);
  slots @10 :List(Slots.SlotsStatus);
  watches @11 :List(Reports.WatchStatus);
  throttleAdmitted @12 :Int64;
  throttleRefused @13 :Int64;
  throttleOffered @14 :Int64;
  explained @15 :History.ExplainReport;  # null unless it was asked for, like the next
  users @16 :History.UsersReport;
  keysEnd @17 :Common.LedgerId;  # null: no key is left out
  bans @18 :List(Bans.BanRecord);
  notices @19 :List(Counters.ShardNotices);
  throttleRequests @20 :History.RequestCounts;  # null: none
  breakers @21 :List(History.Breaker);

  struct Refused {
    key @0 :Text;
    refused @1 :UInt64;
    over @2 :UInt64;
  }

  struct Bucket {
    ledger @0 :Common.LedgerId;
    rate @1 :Int64;
    size @2 :Int64;
    level @3 :Int64;
    lent @4 :Int64;
    borrowed @5 :Int64;
    admitted @6 :Int64;
    refused @7 :Int64;
    offered @8 :Int64;
    shadowed @9 :Int64;
    requests @10 :History.RequestCounts;  # null: none
    loans @11 :List(History.Loan);
    ceiling @12 :Reports.Ceiling;  # null: the limit has none
    waits @13 :Queues.WaitReport;  # null: nobody waits
  }
  struct Change {
    atMs @0 :Int64;
    node @1 :Text;
    who @2 :Text;
    limit @3 :Text;
    member @4 :Text;
    from @5 :Text;
    to @6 :Text;
    key @7 :Text;
    forgotten @8 :UInt64;
  }
  struct Replica {
    shard @0 :UInt32;
    term @1 :UInt64;
    leads @2 :Bool;
    commit @3 :UInt64;
    applied @4 :UInt64;
    leaderFor @5 :Int64;
    voters @6 :List(UInt64);
    learners @7 :List(UInt64);
    outgoing @8 :List(UInt64);
    version @9 :UInt16;
    problem @10 :Text;
    logTerm @11 :UInt64;
    logEnd @12 :UInt64;
  }
  struct Pool {
    ledger @0 :Common.LedgerId;
    rate @1 :Int64;
    size @2 :Int64;
    level @3 :Int64;
    effectiveRate @4 :Int64;
    effectiveBurst @5 :Int64;
    jain @6 :Int32;
    maxMinGap @7 :Int32;
  }
}
