// Bugs that a test can inject, one at a time, to see that the checkers notice. Never set outside
// tests: each removes one rule of the protocol.
#pragma once

#include <cstdint>

#include "bucket/token_lease.h"

namespace brigade::node {

// Each row has a constant, the world in which scripts/campaign injects the bug, and what goes
// wrong. The bug kTakeoverFull has the name takeover-full. sim/cluster/bug_names.cc has the worlds.
// clang-format off
#define BRIGADE_INJECTED_BUGS(BUG) \
  BUG(kTakeoverReclaims, kPlain, "a new leader does not wait for the sessions that it found") \
  BUG(kRenewAfterReclaim, kPlain, \
      "a renewal is answered although its account's Reclaim is proposed") \
  BUG(kGrantAddedTwice, kPlain, "granted tokens are added again with every later epoch") \
  BUG(kAckWithoutAdopting, kPlain, "a shrink is acknowledged and not followed") \
  BUG(kReclaimEarly, kPlain, "reclaims before the session's time can be over") \
  BUG(kLateAnswerRevives, kPlain, \
      "a renewal answered after valid_until brings the session back for tau") \
  BUG(kValidFromReceipt, kPlain, \
      "valid_until is dated from the receipt of the answer, not from its send") \
  BUG(kNeverLowered, kDirected, \
      "a lower limit takes nothing back of the shares that are too large for it") \
  BUG(kGrowBeforeAck, kPlain, \
      "a shrink frees its right when it commits, not when it is acknowledged") \
  /* Token leases, by the rules of protocol 5.2 */ \
  BUG(kLeaseNotDeducted, kPlain, "L1: the giver lends tokens that it keeps") \
  BUG(kLeaseNotCounted, kPlain, "L2: the giver mints into the room of its leases") \
  BUG(kLeaseFromReceipt, kPlain, "L3: a lease is dated from the receipt of the answer") \
  BUG(kLeaseWithoutDrift, kPlain, "L4: the giver counts a lease by its own clock alone") \
  BUG(kLeaseOutlivesSession, kPlain, "L5: a giver lends beyond the end of its own session") \
  BUG(kAnsweredTwice, kPlain, "L6: an answer that comes twice is a second lease") \
  BUG(kReportsAdded, kPlain, "L7: reports are added up") \
  BUG(kRequestNamed, kPlain, "L8: reports name the request, not the lease") \
  BUG(kReturnedTokens, kPlain, "L9: tokens are returned and can still be spent") \
  BUG(kExpiredGivesTokens, kPlain, "L10: an expired lease gives its tokens back") \
  BUG(kShrunkBelowLeases, kPlain, "L11: a shrink is acknowledged although leases take the room") \
  BUG(kOldAckCounts, kPlain, "L12: an acknowledgement of an earlier shrink frees room once more") \
  BUG(kRestartFreesShare, kPlain, "L13: a node's new process frees what its last one had") \
  BUG(kReturnedAroundLeases, kStops, "L14: a clean stop returns a share that has leases out") \
  BUG(kAccountReused, kPlain, "L15: after its end a session goes on under its old number") \
  BUG(kReserveLent, kClasses, "L16: a giver lends what is kept from the borrower's class") \
  BUG(kLeaseOfAnyClass, kClasses, "L17: a lease is used by a class from which more is kept") \
  BUG(kDividedAroundLeases, kClasses, \
      "L19: a bucket with classes shrinks while tokens of it are on leases") \
  /* Owners, changes, proxies, allowances and slots */ \
  BUG(kReclaimGivesTokens, kPlain, "a reclaim returns the size of the share as tokens") \
  BUG(kReturnedOnce, kDirected, \
      "a clean stop moves leaderships first and repeats no refused return") \
  BUG(kStaleHandover, kPlain, "a handover counts although other entries follow it") \
  BUG(kResumeUncancelled, kPlain, "the old leader goes on before its CancelHandover is applied") \
  BUG(kTakeoverFull, kPlain, "a new leader takes keys for full that it knows nothing of") \
  BUG(kHomeFromReceipt, kPlain, \
      "home authority is dated from a round's confirmation, not from its start") \
  BUG(kRefundTwice, kReserve, "a settlement that is repeated refunds again") \
  BUG(kExcessUncharged, kExcess, "a cost above the estimate takes no tokens") \
  BUG(kRefundUncapped, kReserve, "minting does not eat into what is refundable") \
  BUG(kRefundUsed, kReserve, "a settlement refunds what was used as well") \
  BUG(kHandoverBesideChange, kKeys, \
      "a Handover is proposed while a change of limits is on its way") \
  BUG(kHandoverAroundLeases, kPlain, "a Handover is proposed while leases of keys are out") \
  BUG(kChargesNotHandedOver, kDirected, "a Handover lists no charged requests") \
  BUG(kSpendBeforeLogged, kSlow, \
      "a slow key is spent while what pays for it is only on its way to the log") \
  BUG(kCreditUncut, kSlow, "what was logged ahead stays beside a bucket that has filled up again") \
  BUG(kSlowFromFull, kSlow, "a limit that becomes slow starts its keys full") \
  BUG(kSpentWhileChanging, kChanges, \
      "keys are spent while a change of their limit is on its way to the log") \
  BUG(kSlowForgotten, kSlow, "a new leader starts slow keys empty, like in-memory ones") \
  BUG(kSameTermsDeclared, kMix, \
      "a change that keeps a slow limit's terms declares its table again") \
  BUG(kCreditsKept, kSlow, "what a handover gives back is spent all the same") \
  BUG(kOwedForgotten, kChanges, \
      "a limit that is lowered and raised again has all that it had room for") \
  BUG(kPartsStillOut, kSlow, \
      "a limit that became one of few tokens is spent while nodes have parts of it") \
  BUG(kShrinkKeepsTokens, kClasses, \
      "a bucket that shrinks keeps tokens in room that is kept from a class") \
  BUG(kGrowFromTheTop, kClasses, "a grow takes all tokens of a pool where a part of them is kept") \
  BUG(kCopiesForgotten, kChanges, \
      "a shard hears of others' limits only from whoever was asked to change them") \
  BUG(kKeyFromFull, kKeys, "a key that gets terms of its own starts full") \
  BUG(kPlanFromFull, kPlans, "the keys of a plan start full when its terms change") \
  BUG(kPlanRecordReplaced, kPlans, \
      "a key that gets a plan loses the record that it had in the plan's table") \
  BUG(kIdlePlanUnmixed, kPlans, \
      "a key under a blocked or exempt plan leaves a record that nobody fetches") \
  BUG(kLostPlanUnmixed, kPlans, "a key whose plan ends leaves a record that nobody fetches") \
  BUG(kResetTwice, kKeys, "a reset that is repeated is another one") \
  BUG(kKeySpentWhileChanging, kKeys, \
      "a key is spent while a change of its terms is on its way to the log") \
  BUG(kChunkBesideKeyChange, kDirected, \
      "a key whose terms are changing gets a chunk in the table that it leaves") \
  BUG(kLowerLayersLost, kLayers, "an override removes the layers below its own") \
  BUG(kInheritingKeyNotHeld, kLayers, \
      "a plan changes, and a key with an override on top is decided meanwhile") \
  BUG(kEndedPlanCounts, kNextPlans, "a quota counts requests under a plan that has ended") \
  BUG(kSameRequestId, kChanges, \
      "all requests about limits that were not strict yet have the same id") \
  BUG(kDebtUnbounded, kCharges, "a cost known afterwards is charged however deep the debt is") \
  BUG(kWindowAgain, kWindows, "a window that began before begins again") \
  BUG(kWindowUnlogged, kWindows, "a new leader decides before it has looked at the calendar") \
  BUG(kWindowByTime, kWindows, \
      "a window's number is its start time, on which tz databases differ") \
  BUG(kZoneChangeRefills, kWindows, \
      "a limit keeps its window's number when its zone or start day changes") \
  BUG(kWindowUnchecked, kSliding, "X1: a sliding window admits whatever its bucket has") \
  BUG(kWindowNotStored, kSlidingStops, "X2: a replica keeps a window's entries only in memory") \
  BUG(kRecordsNotCopied, kSlidingStops, "pages are deleted before all their records are copied") \
  BUG(kWindowSettled, kSliding, "X3: a settlement takes back more of a window than was unused") \
  BUG(kWindowKeepsRefused, kSlidingPairs, "X4: a request that came to nothing keeps its entry") \
  BUG(kAdmittedInDebt, kCharges, "requests of a known cost are taken below zero, too") \
  BUG(kDebtForgotten, kCharges, "a new leader takes keys for empty that may be in debt") \
  BUG(kChangeMissed, kChanges, \
      "one node's replicas take changes of limits for entries without effect") \
  BUG(kRecoveredAtOnce, kRecover, "a lost shard goes on while its lost voters' sessions last") \
  BUG(kRecoveredFull, kRecover, \
      "a recovered shard keeps its buckets' tokens, although all are to be withheld") \
  BUG(kRecoveredEmpty, kRecover, \
      "a recovered shard has empty buckets, although nothing is to be withheld") \
  BUG(kFullerRecordDropped, kMix, \
      "a record that is fuller than its table's default level is forgotten") \
  BUG(kAssignmentsForgotten, kProxies, "a share is reclaimed while proxies use their parts of it") \
  BUG(kAssignedTwice, kProxies, "a part that is made smaller is given to another proxy at once") \
  BUG(kAssignedUncharged, kProxies, "a proxy's bucket starts full of tokens that nobody gave up") \
  BUG(kAssignedAgain, kProxies, \
      "a proxy whose assignment may have ended begins again for nothing") \
  BUG(kAssignmentsCutShort, kProxies, "a share shrinks to less than proxies have of it") \
  BUG(kAllowanceUncommitted, kAllowance, \
      "A1: an allowance is used while its entry is on its way to the log") \
  BUG(kAllowanceExceeded, kAllowance, \
      "A2: a key spends more than the allowance before that is logged") \
  BUG(kAllowanceNotDeducted, kAllowance, \
      "A4: a new leader closes an open allowance without deducting it") \
  BUG(kAllowanceClosedEarly, kAllowance, "A5: an allowance is closed while spends are unlogged") \
  BUG(kAllowanceBesideChange, kAllowance, "A6: a limit is changed while its allowance is open") \
  BUG(kAllowanceSwept, kAllowance, "A7: a sweep drops an implicit limit whose allowance is open") \
  BUG(kDebtUnlogged, kAllowance, "A8: a key goes into debt on the allowance") \
  BUG(kFactorAboveOne, kPrices, "P1: a node takes a leader's factor as it comes") \
  BUG(kRefundAtAnotherPrice, kPrices, "P2: what a reservation used is priced when it is settled") \
  BUG(kSlotAboveLimit, kSlots, "S1: a leader grants one slot more than the limit") \
  BUG(kSlotAbovePin, kDirected, "S1: a pin counts only the slots that the controller counts") \
  BUG(kSlotEndsEarly, kSlots, "S3: a slot ends after half of its hold") \
  BUG(kSlotBeforeMark, kSlots, "S4: a slot is granted before a mark covers it") \
  BUG(kLowerMarkIgnored, kSlots, "S5: a leader goes on granting up to a mark that it has lowered") \
  BUG(kSlotFreedTwice, kSlots, "S6: a settlement that is repeated frees another slot") \
  BUG(kSlotsNotHandedOver, kSlots, "S7: a Handover lists limits without their slots") \
  BUG(kSlotsForgotten, kSlots, "S8: after a crash a new leader takes all slots for free") \
  BUG(kRestartFreesSlots, kSlots, \
      "S8: the report of a node's new process counts for its last one") \
  BUG(kOldGrantAccepted, kSlots, \
      "S9: a holder accepts an earlier leader's grant after its report") \
  BUG(kSlotsLostAtStop, kSlotStops, "S10: a process continues a holder without its open slots") \
  /* Patterns */ \
  BUG(kMatchedWithoutText, kDirected, \
      "G1: a request without the key's text gets its limit's terms") \
  BUG(kSpentWhileRegrouping, kPatterns, \
      "G2: keys are decided while a change of patterns is on its way") \
  BUG(kKeyNotMoved, kPatterns, \
      "G3: a key is decided in its new group while its record is in the old") \
  BUG(kMovedFromFull, kPatterns, "G4: a key that moves starts with a full bucket") \
  BUG(kDefaultLevelLeft, kPatterns, \
      "G5: a key without a record leaves its old default level behind") \
  BUG(kDefaultLevelSpread, kMix, \
      "G7: a change just after a crash empties the tables that refill slowly") \
  BUG(kRemovedQuotaDrains, kDirected, \
      "G6: the quota of a removed group drains before its window ends") \
  BUG(kMixedRecordSwept, kMixedTables, \
      "the sweep drops a record that has yet to move to another table") \
  BUG(kMixedRecordUnlisted, kMixedTables, \
      "an owner leaves a record that has yet to move out of a listing") \
  /* Backup and restore */ \
  BUG(kBackupFromLog, kBackup, "B1: a backup leaves out unlogged spends") \
  BUG(kBackupWithoutDefault, kBackup, \
      "B1: a backup leaves out what a crash took from the keys that it does not list") \
  BUG(kBackupSkipsKey, kBackup, "B2: a page begins behind the key at which the last one stopped") \
  BUG(kBackupWithoutTerms, kBackup, "B2: a backup leaves out the overrides of keys") \
  BUG(kLateRestoreStep, kBackup, "B4: a page is loaded again after the restore has finished") \
  BUG(kDecidedWhileRestoring, kBackup, "B5: keys are decided before their buckets are loaded") \
  BUG(kSpreadRestoredFull, kBackup, "B5: a spread limit is declared without its level") \
  BUG(kOldSeedDecided, kBackup, "B6: an owner decides keys that were hashed with the old seed") \
  BUG(kThrottlesRestoredFull, kBackup, "B7: keys of CL.THROTTLE that a backup lacks start full") \
  /* Use by key */ \
  BUG(kUseFromLog, kCounters, "6.16: a listing lacks the unlogged spends") \
  BUG(kUseUncorrected, kDirected, \
      "U3: the tally of an ended window counts credit, and not the unlogged spends") \
  BUG(kLossUnannounced, kCounters, "U4: a listing calls itself exact after a crash") \
  /* Counters */ \
  BUG(kCounterAnsweredEarly, kCounters, \
      "C1: a request beyond the allowance is answered before it is logged") \
  BUG(kCounterAllowanceExceeded, kCounters, "C2: a key spends half of its quota on the allowance") \
  BUG(kCounterNotWithheld, kCounters, "C3: a new leader withholds nothing for an open allowance") \
  BUG(kCounterResetLost, kResets, "C4: an unlogged counter replaces one that was reset") \
  BUG(kStrictBesideCounters, kStrictQuotas, \
      "C5: the log decides a limit whose owner has unlogged counters") \
  BUG(kCreditAnsweredEarly, kCredit, "Q1: the allowance covers credit and overage") \
  BUG(kTopUpRepeated, kCredit, "Q2: the same id adds credit again") \
  BUG(kTopUpOverwritten, kCredit, "Q3: the owner's unlogged counter replaces a top-up") \
  BUG(kCounterRefundedLate, kResets, \
      "C6: a refund lowers what was spent after a window or a reset") \
  BUG(kConvertedFromFull, kConversions, \
      "C7: a key's counter starts without what its bucket had spent") \
  BUG(kCheckpointCutShort, kCheckpoints, "C8: pages are deleted before all counters are copied") \
  BUG(kCalendarChangeRefills, kCalendars, \
      "K1: a key that changes its calendar has its whole quota again") \
  BUG(kCalendarChangeLost, kCalendars, \
      "K2: an unlogged counter takes its key back to its old calendar") \
  BUG(kKeyCalendarNotWithheld, kCalendars, \
      "K3: a new leader withholds nothing of keys with a calendar") \
  BUG(kChangeTimeLost, kCalendars, \
      "K4: the first window of a calendar is that in which it is logged") \
  BUG(kBackupBeforeWindow, kDirected, "K5: a backup has a calendar without its first window") \
  BUG(kNoticeRepeated, kNotices, "T1: every spend above a threshold gives a notice") \
  BUG(kNoticeNotStored, kNotices, "T2: a replica keeps its notices only in memory") \
  BUG(kFreeUseRefunded, kFreeUse, \
      "F1: the settlement of a request that took no tokens refunds some") \
  BUG(kRenewalUnlisted, kRenewals, \
      "S11: a holder does not list a slot for longer when it is renewed") \
  BUG(kRenewalOutlastsMark, kRenewals, "S12: a slot is renewed beyond the logged end of its mark") \
  BUG(kOrphanKeepsHolder, kMix, "S14: a renewal is confirmed for a guest that may yet report") \
  /* Advances */ \
  BUG(kAdvanceUnlogged, kRegions, "D1: a quota's advance is given before its counter is logged") \
  BUG(kCoverIgnoresOthers, kRegions, "D2: a cover includes what other reservations may refund") \
  BUG(kAdvanceNeverMelts, kRegions, "D3: an advance does not melt") \
  BUG(kAdvanceFromReceipt, kRegions, "D4: an advance's age counts from its reply") \
  BUG(kMeltedRefunded, kRegions, "D5: all that a holder has not spent is refunded") \
  BUG(kAdvanceGivenTwice, kRegions, "D6: a late copy of a settled request is decided again") \
  BUG(kAdvanceOutlastsWindow, kRegions, "D7: an advance is spent after its window has ended") \
  BUG(kChangeBesideAdvance, kRegions, "D8: a change does not wait for advances") \
  BUG(kDeputyChargesTwice, kRegions, "E1: a deputy decides every copy of a request") \
  /* Bans */ \
  BUG(kBanForgotten, kBans, \
      "N2: a new leader admits its own node's clients without a look at the bans") \
  BUG(kBannedKeyLent, kBans, "N3: the keys of a limit with `ban` are leased") \
  BUG(kEndedBanDropped, kBans, "N6: a repeated ban is as short as the first") \
  /* Late copies of messages */ \
  BUG(kLateCommandApplied, kLateCommands, "a leader accepts every copy of an operator's command") \
  BUG(kRefusedCopyCharged, kLateRequests, \
      "a leader decides every copy of a request that it has not charged") \
  /* Joint requests */ \
  BUG(kPartTakenEarly, kJoint, "J1: an owner takes a part although another one is refused") \
  BUG(kJointReplyEarly, kDirected, "J2: a joint reply does not wait for its quotas' entries") \
  BUG(kSparedPartKept, kDirected, "J3: a strict part stays charged if a copy is refused") \
  BUG(kHeldForRefusal, kDirected, "J4: a request that the log will refuse holds its other parts") \
  BUG(kJointUnreserved, kDirected, "J5: a joint request stays charged when its client leaves") \
  /* Calls and bills */ \
  BUG(kRefundedByCall, kCalls, "V1: a refund returns only what its own call drew") \
  BUG(kLateUseCancelsDebt, kDirected, "V8: use that is settled late cancels its window's debt") \
  BUG(kOpenUseHidden, kCalls, "V2: a bill's error leaves out open reservations") \
  BUG(kOpenUseNoticed, kCalls, "V3: notices count open reservations") \
  BUG(kRefundedIdFree, kCalls, "V4: an id stays admitted after a full refund") \
  BUG(kReportRepeated, kCalls, "V5: a report is counted although its call is known") \
  BUG(kReportCalledOff, kCalls, "V6: a node refunds a call after its report") \
  BUG(kCrashCopyUnstated, kCounters, "V7: a request that two leaders count is in no error") \
  BUG(kRemovedCreditBack, kCreditCalls, "Q4: a refund returns credit that was removed") \
  /* Parts that are slow or wrong */ \
  BUG(kRoomUnlimited, kDirected, "O1: a node begins every request at once") \
  BUG(kSlowNodeLeads, kSlowDisk, "a node keeps its shards, however slow it is") \
  BUG(kOwnClockTrusted, kWrongClock, "a node follows its own wall clock") \
  BUG(kUnansweredRefuses, kDirected, "a node takes lenders that do not answer for an empty limit") \
  BUG(kSkipErases, kDirected, "a skipped window erases the counters at once") \
  BUG(kReturnForgetsUse, kDirected, "what was spent under a wrong clock is there again") \
  BUG(kAbsentClocksIgnored, kDirected, "a starting node counts only the clocks that it has met") \
  BUG(kOwnVotersSuffice, kDirected, "the voters of one shard set the time of all shards") \
  BUG(kMajorityAbandoned, kDirected, "a node stops although a spare could take its needed vote") \
  BUG(kGuestPlaced, kDirected, "a leader gives a guest a replica") \
  BUG(kGuestClocksCount, kDirected, "the clocks of guests count towards a majority") \
  BUG(kGuestDropsReports, kDirected, "a guest stops before it has delivered what it accepted") \
  BUG(kMissedGuestReclaimed, kDirected, "a leader frees the shares of a guest that gossip misses") \
  BUG(kGuestKeepsState, kMix, "a guest joins another cluster with what it had in the old one") \
  BUG(kServesBeforeRaise, kDirected, "8.5: a leader serves before it raises an old version") \
  BUG(kGateOpen, kDirected, "a node answers commands from a part of the limits") \
  BUG(kOtherKeysRate, kPlans, "keys of a blocked limit all drain at the first one's rate") \
  /* Ceilings */ \
  BUG(kCeilingAdmits, kCeilings, "a request that passes a ceiling takes no tokens") \
  BUG(kBusyTakesTokens, kCeilings, "a request that a ceiling refuses takes its tokens") \
  BUG(kCeilingOutlivesField, kCeilings, "a limit that loses `adapt` keeps its ceilings") \
  BUG(kRemoteThrottled, kCeilings, "a ceiling refuses the requests of other servers") \
  BUG(kCeilingNeverLifted, kCeilings, "a ceiling follows the highest load that it has seen") \
  BUG(kStampTrusted, kCeilings, "a ceiling takes the age of any stamp for a wait") \
  /* Queues, by the rules of protocol 15 */ \
  BUG(kStaleTakeAnswered, kDirected, \
      "a waiting request is admitted with tokens that it took long before") \
  BUG(kNewcomerPasses, kDirected, "a new request takes the tokens that others wait for") \
  BUG(kTurnNotKept, kDirected, "a request for several limits never has all its turns at once") \
  BUG(kWaitedIgnored, kDirected, "a request that a node has sent away loses its place") \
  BUG(kStalledCounted, kDirected, "requests that another limit holds back count as ahead") \
  BUG(kBacklogAhead, kDirected, "the whole backlog of a tenant stands in a shared queue") \
  BUG(kMoversNotAwaited, kDirected, "others take the tokens of a request that changes its node") \
  BUG(kDatesNotMoved, kDirected, "a tenant's request that changes its node gets another date") \
  BUG(kBacklogFollows, kDirected, "a backlog moves up while its first requests change their node") \
  BUG(kMovedCallsCountTwice, kDirected, "held calls count at their former node and at the next") \
  BUG(kHeldCallsUnjudged, kDirected, "a held call waits although its turn cannot come in time")    \
  BUG(kBacklogUntold, kDirected, "a retry time leaves out the calls that clients hold") \
  BUG(kWaiterOvercounted, kDirected, "a waiting request counts for far more memory than it takes") \
  BUG(kHopelessWaits, kDirected, "a request waits although those before it take all its time") \
  BUG(kPlaceGivenUp, kDirected, "a node refuses a request that its leader has just queued") \
  BUG(kWaitersSleep, kDirected, "a change of a limit wakes no queue") \
  BUG(kQueuesNotHandedOver, kDirected, "a new leader serves the places that reach it first") \
  BUG(kQueueOverfilled, kDirected, "a request waits although its queue is full") \
  BUG(kRoomAtEachNode, kDirected, "a leader does not count the requests that wait for tokens") \
  BUG(kWaitedCallUnlogged, kDirected, "a quota logs the cost of a waiting call without the call") \
  BUG(kRepeatedCheckBilled, kDirected, "a quota bills each try of a proxy's check") \
  BUG(kRefusedCheckBilled, kDirected, "a quota keeps the earlier try of a check that is refused") \
  BUG(kKeysShareRoom, kDirected, "the waiters of one key take the places of the others")
// clang-format on

enum class Bug : std::uint8_t {
  kNone,
#define BRIGADE_BUG_CONSTANT(constant, world, rule) constant,
  BRIGADE_INJECTED_BUGS(BRIGADE_BUG_CONSTANT)
#undef BRIGADE_BUG_CONSTANT
};

// What a lease table has to do about it, on either side.
constexpr bucket::LeaseBug lease_bug(Bug bug) {
  switch (bug) {
    case Bug::kReportsAdded:
      return bucket::LeaseBug::kReportsAdded;
    case Bug::kRequestNamed:
      return bucket::LeaseBug::kRequestNamed;
    case Bug::kReturnedTokens:
      return bucket::LeaseBug::kReturnedTokens;
    default:
      return bucket::LeaseBug::kNone;
  }
}

}  // namespace brigade::node
