// Bugs that a test can inject, one at a time, to see that the checkers notice. Never set outside
// tests: each removes one rule of the protocol.
#pragma once

#include <cstdint>

#include "bucket/token_lease.h"

namespace brigade::node {

enum class Bug : std::uint8_t {
  kNone,
  kTakeoverReclaims,    // a new leader does not wait for the sessions that it found
  kRenewAfterReclaim,   // a renewal is answered although its account's Reclaim is proposed
  kGrantAddedTwice,     // granted tokens are added again with every later epoch
  kAckWithoutAdopting,  // a shrink is acknowledged and not followed
  kReclaimEarly,        // reclaims before the session's time can be over
  kLateAnswerRevives,   // a renewal answered after valid_until brings the session back for tau
  kValidFromReceipt,    // valid_until is dated from the receipt of the answer, not from its send
  kNeverLowered,        // a lower limit takes nothing back of the shares that are too large for it
  kGrowBeforeAck,       // a shrink frees its right when it commits, not when it is acknowledged
  // Token leases, by the rules of protocol 5.2:
  kLeaseNotDeducted,      // L1: the giver lends tokens that it keeps
  kLeaseNotCounted,       // L2: the giver mints into the room of its leases
  kLeaseFromReceipt,      // L3: a lease is dated from the receipt of the answer
  kLeaseWithoutDrift,     // L4: the giver counts a lease by its own clock alone
  kLeaseOutlivesSession,  // L5: a giver lends beyond the end of its own session
  kAnsweredTwice,         // L6: an answer that comes twice is a second lease
  kReportsAdded,          // L7: reports are added up
  kRequestNamed,          // L8: reports name the request, not the lease
  kReturnedTokens,        // L9: tokens are returned and can still be spent
  kExpiredGivesTokens,    // L10: an expired lease gives its tokens back
  kShrunkBelowLeases,     // L11: a shrink is acknowledged although leases take the room
  kOldAckCounts,          // L12: an acknowledgement of an earlier shrink frees room once more
  kRestartFreesShare,     // L13: a node's new process frees what its last one had
  kReturnedAroundLeases,  // L14: a clean stop returns a share that has leases out
  kAccountReused,         // L15: after its end a session goes on under its old number
  kReserveLent,           // L16: a giver lends what is kept from the borrower's class
  kLeaseOfAnyClass,       // L17: a lease is used by a class from which more is kept
  kDividedAroundLeases,   // L19: a bucket with classes shrinks while tokens of it are on leases
  kReclaimGivesTokens,    // a reclaim returns the size of the share as tokens
  kReturnedOnce,          // a clean stop moves leaderships first and repeats no refused return
  kStaleHandover,         // a handover counts although other entries follow it
  kResumeUncancelled,     // the old leader goes on before its CancelHandover is applied
  kTakeoverFull,          // a new leader takes keys for full that it knows nothing of
  kHomeFromReceipt,       // home authority is dated from a round's confirmation, not from its start
  kRefundTwice,           // a settlement that is repeated refunds again
  kRefundUncapped,        // minting does not eat into what is refundable
  kRefundUsed,            // a settlement refunds what was used as well
  kHandoverBesideChange,  // a Handover is proposed while a change of limits is on its way
  kHandoverAroundLeases,  // a Handover is proposed while leases of keys are out
  kChargesNotHandedOver,  // a Handover lists no charged requests
  kSpendBeforeLogged,   // a slow key is spent while what pays for it is only on its way to the log
  kCreditUncut,         // what was logged ahead stays beside a bucket that has filled up again
  kSlowFromFull,        // a limit that becomes slow starts its keys full
  kSpentWhileChanging,  // keys are spent while a change of their limit is on its way to the log
  kSlowForgotten,       // a new leader starts slow keys empty, like others
  kSameTermsDeclared,   // a change that keeps a slow limit's terms declares its table again
  kCreditsKept,         // what a handover gives back is spent all the same
  kOwedForgotten,       // a limit that is lowered and raised again has all that it had room for
  kPartsStillOut,  // a limit that became one of few tokens is spent while nodes have parts of it
  kShrinkKeepsTokens,  // a bucket that shrinks keeps tokens in room that is kept from a class
  kGrowFromTheTop,     // a grow takes all tokens of a pool where a part of them is kept
  kCopiesForgotten,    // a shard hears of others' limits only from whoever was asked to change them
  kKeyFromFull,        // a key that gets terms of its own starts full
  kPlanFromFull,       // the keys of a plan start full when its terms change
  kPlanRecordReplaced,  // a key that gets a plan loses the record that it had in the plan's table
  kIdlePlanUnmixed,     // a key under a blocked or exempt plan leaves a record that nobody fetches
  kLostPlanUnmixed,     // so does a key whose plan ends
  kResetTwice,          // a reset that is repeated is another one
  kKeySpentWhileChanging,  // and is spent while that is on its way to the log
  kChunkBesideKeyChange,   // or gets a chunk meanwhile, in the table that it leaves
  kLowerLayersLost,        // an override removes the layers below its own
  kInheritingKeyNotHeld,   // a plan changes, and a key with an override on top is decided meanwhile
  kSameRequestId,          // all requests about limits that were not strict yet have the same id
  kDebtUnbounded,          // a cost known afterwards is charged however deep the debt is
  kWindowAgain,            // a window that began before begins again
  kWindowUnlogged,         // a new leader decides before it has looked at the calendar
  kWindowByTime,           // a window's number is its start time, on which tz databases differ
  kZoneChangeRefills,      // a limit keeps its window's number when its zone or start day changes
  kAdmittedInDebt,         // requests of a known cost are taken below zero, too
  kDebtForgotten,          // a new leader takes keys for empty that may be in debt
  kChangeMissed,           // one node's replicas take changes of limits for entries without effect
  kRecoveredAtOnce,        // a lost shard goes on while its lost voters' sessions last
  kRecoveredFull,          // and with what its buckets had, although all is to be withheld
  kRecoveredEmpty,         // or with empty buckets, although nothing is
  kFullerRecordDropped,    // a record that is fuller than its table's default level is forgotten
  kAssignmentsForgotten,   // a share is reclaimed while proxies use their parts of it
  kAssignedTwice,          // a part that is made smaller is given to another proxy at once
  kAssignedUncharged,      // a proxy's bucket starts full of tokens that nobody gave up
  kAssignedAgain,          // a proxy whose assignment may have ended begins again for nothing
  kAssignmentsCutShort,    // a share shrinks to less than proxies have of it
  kAllowanceUncommitted,   // A1: an allowance is used while its entry is on its way to the log
  kAllowanceExceeded,      // A2: a key spends more than the allowance before that is logged
  kAllowanceNotDeducted,   // A4: a new leader closes an open allowance without deducting it
  kAllowanceClosedEarly,   // A5: an allowance is closed while spends are unlogged
  kAllowanceBesideChange,  // A6: a limit is changed while its allowance is open
  kAllowanceSwept,         // A7: a sweep drops an implicit limit whose allowance is open
  kDebtUnlogged,           // A8: a key goes into debt on the allowance
  kFactorAboveOne,         // P1: a node takes a leader's factor as it comes
  kRefundAtAnotherPrice,   // P2: what a reservation used is priced when it is settled
  kSlotAboveLimit,         // S1: a leader grants one slot more than the limit
  kSlotAbovePin,           // S1: a pin counts only the slots that the controller counts
  kSlotEndsEarly,          // S3: a slot ends after half of its hold
  kSlotBeforeMark,         // S4: a slot is granted before a mark covers it
  kLowerMarkIgnored,       // S5: a leader goes on granting up to a mark that it has lowered
  kSlotFreedTwice,         // S6: a settlement that is repeated frees another slot
  kSlotsNotHandedOver,     // S7: a Handover lists limits without their slots
  kSlotsForgotten,         // S8: after a crash a new leader takes all slots for free
  kRestartFreesSlots,      // S8: the report of a node's new process counts for its last one
  kOldGrantAccepted,       // S9: a holder accepts an earlier leader's grant after its report
  kSlotsLostAtStop,        // S10: a process continues a holder without its open slots
  // Patterns:
  kMatchedWithoutText,    // G1: a request without the key's text gets its limit's terms
  kSpentWhileRegrouping,  // G2: keys are decided while a change of patterns is on its way
  kKeyNotMoved,           // G3: a key is decided in its new group while its record is in the old
  kMovedFromFull,         // G4: a key that moves starts with a full bucket
  kDefaultLevelLeft,      // G5: a key without a record leaves its old default level behind
  kDefaultLevelSpread,    // G7: a change just after a crash empties the tables that refill slowly
  kRemovedQuotaDrains,    // G6: the quota of a removed group drains before its window ends
  kMixedRecordSwept,      // the sweep drops a record that has yet to move to another table
  kMixedRecordUnlisted,   // so does an owner that leaves it out of a listing
  // Backup and restore:
  kBackupFromLog,          // B1: a backup leaves out unlogged spends
  kBackupWithoutDefault,   // B1: and what a crash took from the keys that it does not list
  kBackupSkipsKey,         // B2: a page begins behind the key at which the last one stopped
  kBackupWithoutTerms,     // B2: a backup leaves out the overrides of keys
  kLateRestoreStep,        // B4: a page is loaded again after the restore has finished
  kDecidedWhileRestoring,  // B5: keys are decided before their buckets are loaded
  kSpreadRestoredFull,     // B5: a spread limit is declared without its level
  kOldSeedDecided,         // B6: an owner decides keys that were hashed with the old seed
  kThrottlesRestoredFull,  // B7: keys of CL.THROTTLE that a backup lacks start full
  // Use by key:
  kUseFromLog,       // U2: a listing counts credit, and not the unlogged spends
  kUseUncorrected,   // U3: so does the tally of a window that has ended
  kLossUnannounced,  // U4: a listing calls itself exact after a crash
  // Counters:
  kCounterAnsweredEarly,      // C1: a request beyond the allowance is answered before it is logged
  kCounterAllowanceExceeded,  // C2: a key spends half of its quota on the allowance
  kCounterNotWithheld,        // C3: a new leader withholds nothing for an open allowance
  kCounterResetLost,          // C4: an unlogged counter replaces one that was reset
  kStrictBesideCounters,      // C5: the log decides a limit whose owner has unlogged counters
  kCreditAnsweredEarly,       // Q1: the allowance covers credit and overage
  kTopUpRepeated,             // Q2: the same id adds credit again
  kTopUpOverwritten,          // Q3: the owner's unlogged counter replaces a top-up
  kCounterRefundedLate,       // C6: a refund lowers what was spent after a window or a reset
  kConvertedFromFull,         // C7: a key's counter starts without what its bucket had spent
  kCheckpointCutShort,        // C8: pages are deleted before all counters are copied
  kCalendarChangeRefills,     // K1: a key that changes its calendar has its whole quota again
  kCalendarChangeLost,        // K2: an unlogged counter takes its key back to its old calendar
  kKeyCalendarNotWithheld,    // K3: a new leader withholds nothing of keys with a calendar
  kChangeTimeLost,            // K4: the first window of a calendar is that in which it is logged
  kBackupBeforeWindow,        // K5: a backup has a calendar without its first window
  kNoticeRepeated,            // T1: every spend above a threshold gives a notice
  kNoticeNotStored,           // T2: a replica keeps its notices only in memory
  kFreeUseRefunded,           // F1: the settlement of a request that took no tokens refunds some
  kRenewalUnlisted,           // S11: a holder does not list a slot for longer when it is renewed
  kRenewalOutlastsMark,       // S12: a slot is renewed beyond the logged end of its mark
  // Advances:
  kAdvanceUnlogged,        // D1: a quota's advance is given before its counter is logged
  kCoverIgnoresOthers,     // D2: a cover includes what other reservations may refund
  kAdvanceNeverMelts,      // D3
  kAdvanceFromReceipt,     // D4: an advance's age counts from its reply
  kMeltedRefunded,         // D5: all that a holder has not spent is refunded
  kAdvanceGivenTwice,      // D6: a late copy of a settled request is decided again
  kAdvanceOutlastsWindow,  // D7
  kChangeBesideAdvance,    // D8: a change does not wait for advances
  kDeputyChargesTwice,     // E1: a deputy decides every copy of a request
  // Bans:
  kBanForgotten,     // N2: a new leader admits its own node's clients without a look at the bans
  kBannedKeyLent,    // N3: the keys of a limit with `ban` are leased
  kEndedBanDropped,  // N6: a repeated ban is as short as the first
  // Late copies of messages:
  kLateCommandApplied,  // a leader accepts every copy of an operator's command
  kRefusedCopyCharged,  // a leader decides every copy of a request that it has not charged
  // Calls and bills:
  kRefundedByCall,     // V1: a refund returns only what its own call drew
  kOpenUseHidden,      // V2: a bill's error leaves out open reservations
  kOpenUseNoticed,     // V3: notices count open reservations
  kRefundedIdFree,     // V4: an id stays admitted after a full refund
  kReportRepeated,     // V5: a report is counted although its call is known
  kReportCalledOff,    // V6: a node refunds a call after its report
  kCrashCopyUnstated,  // V7: a request that two leaders count is in no error
  kRemovedCreditBack,  // Q4: a refund returns credit that was removed
  // Parts that are slow or wrong:
  kRoomUnlimited,    // O1: a node begins every request at once
  kSlowNodeLeads,    // a node keeps its shards, however slow it is
  kOwnClockTrusted,  // a node follows its own wall clock
  kOtherKeysRate,    // keys of a blocked limit all drain at the first one's rate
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
