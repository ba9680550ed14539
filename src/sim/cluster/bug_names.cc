// The names by which `brigade-sim cluster --bug` knows the injected bugs.
#include <array>
#include <utility>

#include "sim/cluster/campaign.h"

namespace brigade::sim {
namespace {

constexpr std::array kBugs{
    std::pair{"takeover-reclaims", node::Bug::kTakeoverReclaims},
    std::pair{"matched-without-text", node::Bug::kMatchedWithoutText},
    std::pair{"spent-while-regrouping", node::Bug::kSpentWhileRegrouping},
    std::pair{"key-not-moved", node::Bug::kKeyNotMoved},
    std::pair{"moved-from-full", node::Bug::kMovedFromFull},
    std::pair{"default-level-left", node::Bug::kDefaultLevelLeft},
    std::pair{"mixed-record-swept", node::Bug::kMixedRecordSwept},
    std::pair{"mixed-record-unlisted", node::Bug::kMixedRecordUnlisted},
    std::pair{"same-terms-declared", node::Bug::kSameTermsDeclared},
    std::pair{"chunk-beside-key-change", node::Bug::kChunkBesideKeyChange},
    std::pair{"lower-layers-lost", node::Bug::kLowerLayersLost},
    std::pair{"inheriting-key-not-held", node::Bug::kInheritingKeyNotHeld},
    std::pair{"default-level-spread", node::Bug::kDefaultLevelSpread},
    std::pair{"removed-quota-drains", node::Bug::kRemovedQuotaDrains},
    std::pair{"renew-after-reclaim", node::Bug::kRenewAfterReclaim},
    std::pair{"grant-added-twice", node::Bug::kGrantAddedTwice},
    std::pair{"ack-without-adopting", node::Bug::kAckWithoutAdopting},
    std::pair{"reclaim-early", node::Bug::kReclaimEarly},
    std::pair{"late-answer-revives", node::Bug::kLateAnswerRevives},
    std::pair{"valid-from-receipt", node::Bug::kValidFromReceipt},
    std::pair{"grow-before-ack", node::Bug::kGrowBeforeAck},
    std::pair{"lease-not-deducted", node::Bug::kLeaseNotDeducted},
    std::pair{"lease-not-counted", node::Bug::kLeaseNotCounted},
    std::pair{"lease-from-receipt", node::Bug::kLeaseFromReceipt},
    std::pair{"lease-without-drift", node::Bug::kLeaseWithoutDrift},
    std::pair{"lease-outlives-session", node::Bug::kLeaseOutlivesSession},
    std::pair{"answered-twice", node::Bug::kAnsweredTwice},
    std::pair{"reports-added", node::Bug::kReportsAdded},
    std::pair{"request-named", node::Bug::kRequestNamed},
    std::pair{"returned-tokens", node::Bug::kReturnedTokens},
    std::pair{"expired-gives-tokens", node::Bug::kExpiredGivesTokens},
    std::pair{"shrunk-below-leases", node::Bug::kShrunkBelowLeases},
    std::pair{"old-ack-counts", node::Bug::kOldAckCounts},
    std::pair{"restart-frees-share", node::Bug::kRestartFreesShare},
    std::pair{"returned-around-leases", node::Bug::kReturnedAroundLeases},
    std::pair{"account-reused", node::Bug::kAccountReused},
    std::pair{"reserve-lent", node::Bug::kReserveLent},
    std::pair{"lease-of-any-class", node::Bug::kLeaseOfAnyClass},
    std::pair{"divided-around-leases", node::Bug::kDividedAroundLeases},
    std::pair{"reclaim-gives-tokens", node::Bug::kReclaimGivesTokens},
    std::pair{"stale-handover", node::Bug::kStaleHandover},
    std::pair{"resume-uncancelled", node::Bug::kResumeUncancelled},
    std::pair{"takeover-full", node::Bug::kTakeoverFull},
    std::pair{"home-from-receipt", node::Bug::kHomeFromReceipt},
    std::pair{"handover-around-leases", node::Bug::kHandoverAroundLeases},
    std::pair{"charges-not-handed-over", node::Bug::kChargesNotHandedOver},
    std::pair{"handover-beside-change", node::Bug::kHandoverBesideChange},
    std::pair{"refund-twice", node::Bug::kRefundTwice},
    std::pair{"refund-uncapped", node::Bug::kRefundUncapped},
    std::pair{"refund-used", node::Bug::kRefundUsed},
    std::pair{"spend-before-logged", node::Bug::kSpendBeforeLogged},
    std::pair{"credit-uncut", node::Bug::kCreditUncut},
    std::pair{"slow-from-full", node::Bug::kSlowFromFull},
    std::pair{"credits-kept", node::Bug::kCreditsKept},
    std::pair{"spent-while-changing", node::Bug::kSpentWhileChanging},
    std::pair{"slow-forgotten", node::Bug::kSlowForgotten},
    std::pair{"owed-forgotten", node::Bug::kOwedForgotten},
    std::pair{"parts-still-out", node::Bug::kPartsStillOut},
    std::pair{"shrink-keeps-tokens", node::Bug::kShrinkKeepsTokens},
    std::pair{"grow-from-the-top", node::Bug::kGrowFromTheTop},
    std::pair{"copies-forgotten", node::Bug::kCopiesForgotten},
    std::pair{"key-from-full", node::Bug::kKeyFromFull},
    std::pair{"key-spent-while-changing", node::Bug::kKeySpentWhileChanging},
    std::pair{"plan-from-full", node::Bug::kPlanFromFull},
    std::pair{"plan-record-replaced", node::Bug::kPlanRecordReplaced},
    std::pair{"idle-plan-unmixed", node::Bug::kIdlePlanUnmixed},
    std::pair{"lost-plan-unmixed", node::Bug::kLostPlanUnmixed},
    std::pair{"reset-twice", node::Bug::kResetTwice},
    std::pair{"same-request-id", node::Bug::kSameRequestId},
    std::pair{"window-again", node::Bug::kWindowAgain},
    std::pair{"window-by-time", node::Bug::kWindowByTime},
    std::pair{"zone-change-refills", node::Bug::kZoneChangeRefills},
    std::pair{"window-unlogged", node::Bug::kWindowUnlogged},
    std::pair{"debt-unbounded", node::Bug::kDebtUnbounded},
    std::pair{"admitted-in-debt", node::Bug::kAdmittedInDebt},
    std::pair{"debt-forgotten", node::Bug::kDebtForgotten},
    std::pair{"change-missed", node::Bug::kChangeMissed},
    std::pair{"recovered-at-once", node::Bug::kRecoveredAtOnce},
    std::pair{"recovered-full", node::Bug::kRecoveredFull},
    std::pair{"recovered-empty", node::Bug::kRecoveredEmpty},
    std::pair{"fuller-record-dropped", node::Bug::kFullerRecordDropped},
    std::pair{"assignments-forgotten", node::Bug::kAssignmentsForgotten},
    std::pair{"assigned-twice", node::Bug::kAssignedTwice},
    std::pair{"assigned-uncharged", node::Bug::kAssignedUncharged},
    std::pair{"assigned-again", node::Bug::kAssignedAgain},
    std::pair{"assignments-cut-short", node::Bug::kAssignmentsCutShort},
    std::pair{"allowance-uncommitted", node::Bug::kAllowanceUncommitted},
    std::pair{"allowance-exceeded", node::Bug::kAllowanceExceeded},
    std::pair{"allowance-not-deducted", node::Bug::kAllowanceNotDeducted},
    std::pair{"allowance-closed-early", node::Bug::kAllowanceClosedEarly},
    std::pair{"allowance-beside-change", node::Bug::kAllowanceBesideChange},
    std::pair{"allowance-swept", node::Bug::kAllowanceSwept},
    std::pair{"debt-unlogged", node::Bug::kDebtUnlogged},
    std::pair{"factor-above-one", node::Bug::kFactorAboveOne},
    std::pair{"refund-at-another-price", node::Bug::kRefundAtAnotherPrice},
    std::pair{"slot-above-limit", node::Bug::kSlotAboveLimit},
    std::pair{"slot-above-pin", node::Bug::kSlotAbovePin},
    std::pair{"slot-ends-early", node::Bug::kSlotEndsEarly},
    std::pair{"slot-before-mark", node::Bug::kSlotBeforeMark},
    std::pair{"lower-mark-ignored", node::Bug::kLowerMarkIgnored},
    std::pair{"slot-freed-twice", node::Bug::kSlotFreedTwice},
    std::pair{"slots-not-handed-over", node::Bug::kSlotsNotHandedOver},
    std::pair{"slots-forgotten", node::Bug::kSlotsForgotten},
    std::pair{"restart-frees-slots", node::Bug::kRestartFreesSlots},
    std::pair{"old-grant-accepted", node::Bug::kOldGrantAccepted},
    std::pair{"slots-lost-at-stop", node::Bug::kSlotsLostAtStop},
    std::pair{"backup-from-log", node::Bug::kBackupFromLog},
    std::pair{"backup-without-default", node::Bug::kBackupWithoutDefault},
    std::pair{"backup-skips-key", node::Bug::kBackupSkipsKey},
    std::pair{"backup-without-terms", node::Bug::kBackupWithoutTerms},
    std::pair{"late-restore-step", node::Bug::kLateRestoreStep},
    std::pair{"decided-while-restoring", node::Bug::kDecidedWhileRestoring},
    std::pair{"spread-restored-full", node::Bug::kSpreadRestoredFull},
    std::pair{"old-seed-decided", node::Bug::kOldSeedDecided},
    std::pair{"throttles-restored-full", node::Bug::kThrottlesRestoredFull},
    std::pair{"counter-answered-early", node::Bug::kCounterAnsweredEarly},
    std::pair{"counter-allowance-exceeded", node::Bug::kCounterAllowanceExceeded},
    std::pair{"counter-not-withheld", node::Bug::kCounterNotWithheld},
    std::pair{"counter-reset-lost", node::Bug::kCounterResetLost},
    std::pair{"strict-beside-counters", node::Bug::kStrictBesideCounters},
    std::pair{"credit-answered-early", node::Bug::kCreditAnsweredEarly},
    std::pair{"calendar-change-refills", node::Bug::kCalendarChangeRefills},
    std::pair{"advance-unlogged", node::Bug::kAdvanceUnlogged},
    std::pair{"cover-ignores-others", node::Bug::kCoverIgnoresOthers},
    std::pair{"advance-never-melts", node::Bug::kAdvanceNeverMelts},
    std::pair{"advance-from-receipt", node::Bug::kAdvanceFromReceipt},
    std::pair{"melted-refunded", node::Bug::kMeltedRefunded},
    std::pair{"advance-given-twice", node::Bug::kAdvanceGivenTwice},
    std::pair{"advance-outlasts-window", node::Bug::kAdvanceOutlastsWindow},
    std::pair{"change-beside-advance", node::Bug::kChangeBesideAdvance},
    std::pair{"deputy-charges-twice", node::Bug::kDeputyChargesTwice},
    std::pair{"change-time-lost", node::Bug::kChangeTimeLost},
    std::pair{"backup-before-window", node::Bug::kBackupBeforeWindow},
    std::pair{"calendar-change-lost", node::Bug::kCalendarChangeLost},
    std::pair{"key-calendar-not-withheld", node::Bug::kKeyCalendarNotWithheld},
    std::pair{"notice-repeated", node::Bug::kNoticeRepeated},
    std::pair{"notice-not-stored", node::Bug::kNoticeNotStored},
    std::pair{"free-use-refunded", node::Bug::kFreeUseRefunded},
    std::pair{"renewal-unlisted", node::Bug::kRenewalUnlisted},
    std::pair{"renewal-outlasts-mark", node::Bug::kRenewalOutlastsMark},
    std::pair{"top-up-repeated", node::Bug::kTopUpRepeated},
    std::pair{"top-up-overwritten", node::Bug::kTopUpOverwritten},
    std::pair{"counter-refunded-late", node::Bug::kCounterRefundedLate},
    std::pair{"converted-from-full", node::Bug::kConvertedFromFull},
    std::pair{"checkpoint-cut-short", node::Bug::kCheckpointCutShort},
    std::pair{"use-from-log", node::Bug::kUseFromLog},
    std::pair{"use-uncorrected", node::Bug::kUseUncorrected},
    std::pair{"loss-unannounced", node::Bug::kLossUnannounced},
    std::pair{"ban-forgotten", node::Bug::kBanForgotten},
    std::pair{"ended-ban-dropped", node::Bug::kEndedBanDropped},
    std::pair{"banned-key-lent", node::Bug::kBannedKeyLent},
    std::pair{"late-command-applied", node::Bug::kLateCommandApplied},
    std::pair{"refused-copy-charged", node::Bug::kRefusedCopyCharged},
    std::pair{"room-unlimited", node::Bug::kRoomUnlimited},
    std::pair{"slow-node-leads", node::Bug::kSlowNodeLeads},
    std::pair{"own-clock-trusted", node::Bug::kOwnClockTrusted},
    std::pair{"refunded-by-call", node::Bug::kRefundedByCall},
    std::pair{"open-use-hidden", node::Bug::kOpenUseHidden},
    std::pair{"open-use-noticed", node::Bug::kOpenUseNoticed},
    std::pair{"refunded-id-free", node::Bug::kRefundedIdFree},
    std::pair{"report-repeated", node::Bug::kReportRepeated},
    std::pair{"report-called-off", node::Bug::kReportCalledOff},
    std::pair{"other-keys-rate", node::Bug::kOtherKeysRate},
};

// What release b7c2029 called some of them.
constexpr std::array kFormerBugNames{
    std::pair{"lend-without-taking", node::Bug::kLeaseNotDeducted},
    std::pair{"quantum-not-deducted", node::Bug::kLeaseNotDeducted},
    std::pair{"quantum-from-receipt", node::Bug::kLeaseFromReceipt},
    std::pair{"quantum-uncut", node::Bug::kLeaseNotCounted},
    std::pair{"handover-around-quanta", node::Bug::kHandoverAroundLeases},
};

}  // namespace

std::optional<node::Bug> bug_named(const std::string& name) {
  for (const auto& [known, bug] : kBugs) {
    if (name == known) {
      return bug;
    }
  }
  for (const auto& [former, bug] : kFormerBugNames) {
    if (name == former) {
      return bug;
    }
  }
  return std::nullopt;
}

std::string bug_names() {
  std::string names;
  for (const auto& [name, bug] : kBugs) {
    names += names.empty() ? std::string(name) : ", " + std::string(name);
  }
  return names;
}

}  // namespace brigade::sim
