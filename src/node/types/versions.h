// What lets programs of different ages work in one cluster (protocol 8.5).
//
// One number stands for all that nodes keep and say: commands, records, messages. The cluster's
// version is in the log of every shard, and rises once all members know the next one.
#pragma once

#include <cstdint>

namespace brigade::node {

using ClusterVersion = std::uint16_t;

// Of programs that did not say any.
constexpr ClusterVersion kOldestVersion = 1;
// Raise it with whatever an older program could not read, and add the commands that need it to the
// table in needed_version.cc.
constexpr ClusterVersion kNewestVersion = 15;

// From this one on limits may have windows or charge overdrafts.
constexpr ClusterVersion kDebtsVersion = 2;
// From this one on replicas compare their records.
constexpr ClusterVersion kStateChecksVersion = 2;

// From this one on Envoy's proxies can be assigned parts of a share.
constexpr ClusterVersion kAssignmentsVersion = 3;

// From this one on nodes pack what they send to each other.
constexpr ClusterVersion kPackedVersion = 4;

// From this one on nothing is owed in a new calendar window, also of a key that gets terms of its
// own at that moment; a blocked limit keeps its overrides; and old request ids are forgotten a part
// at a time.
constexpr ClusterVersion kFreshWindowVersion = 5;

// From this one on a survey can ask for some limits only, and a change of limits sweeps the buckets
// of a bounded number of limits, not of all.
constexpr ClusterVersion kManyLimitsVersion = 6;

// From this one on slow limits have allowances, and buckets are swept by elapsed shard time.
constexpr ClusterVersion kAllowanceVersion = 7;

// From this one on limits store their retired settings (bucket::retired_settings), and can be
// spread on request.
constexpr ClusterVersion kRetiredSettingsVersion = 8;
// From this one on limits may have `in_flight`, `hold` and `adapt`.
constexpr ClusterVersion kSlotsVersion = 8;
// What a directory of release b7c2029 is converted to. It never changes.
constexpr ClusterVersion kConvertedVersion = 8;
// From this one on a cluster can be backed up and restored.
constexpr ClusterVersion kBackupVersion = 8;

// From this one on limits may have plans, patterns, bans and time zones, and limits with windows
// store the text and the use of their keys.
constexpr ClusterVersion kCustomersVersion = 9;

// From this one on the pace of that sweep follows a change of `max_keys` at once.
constexpr ClusterVersion kRecountedRoomVersion = 10;
// From this one on a Handover names the limit of each count of refusals, and their time.
constexpr ClusterVersion kRefusalLimitsVersion = 10;
// From this one on a record that is fuller than its table's default level is kept, a default level
// goes only where keys can go, and a restore keeps the terms of any number of keys. A record keeps
// its level when it moves, and what one key owes is not charged to others after a crash.
constexpr ClusterVersion kKeptRecordsVersion = 10;
// From this one on limits with windows have counters, in place of buckets and tallies.
constexpr ClusterVersion kCountersVersion = 10;
// From this one on a leader that is short of memory can say so in a StrictBatch.
constexpr ClusterVersion kMemoryVersion = 10;
// From this one on a Handover lists the forwarded requests that were charged lately, and a
// leader declines a request that may have been charged without its knowledge.
constexpr ClusterVersion kHandedChargesVersion = 10;
// From this one on a strict request names its priority class.
constexpr ClusterVersion kStrictClassVersion = 10;
// From this one on quotas may have credit, `overage`, notices, `count_all`, calendars of keys, and
// windows of an hour or a quarter, and bans may grow.
constexpr ClusterVersion kBillingVersion = 10;
// From this one on limits may be `regional`, and owners give advances.
constexpr ClusterVersion kRegionsVersion = 10;
// From this one on slots can be renewed.
constexpr ClusterVersion kRenewalVersion = 10;
// From this one on a key's overrides are layers.
constexpr ClusterVersion kLayersVersion = 10;
// From this one on a leader sends back late copies of commands and of refused requests.
constexpr ClusterVersion kLateCopiesVersion = 10;

// From this one on nodes agree on the wall time, and heartbeats and votes have a connection of
// their own.
constexpr ClusterVersion kAgreedClockVersion = 11;
constexpr ClusterVersion kControlLaneVersion = 11;
// From this one on a key that leaves its own terms never drains at another key's rate.
constexpr ClusterVersion kOwnRateVersion = 11;
// From this one on a top-up is stored with the part of it that had no effect.
constexpr ClusterVersion kTopUpEffectVersion = 11;
// From this one on a conversion to counters keeps a blocked key's debt and notes each key's terms,
// and a raise in the same window cancels the debts that fit.
constexpr ClusterVersion kConvertedTermsVersion = 11;
// From this one on a leader sends back a request that was under way for too long.
constexpr ClusterVersion kDatedCopiesVersion = 11;
// From this one on nodes tell their sync time, and a slow one leads nothing.
constexpr ClusterVersion kSlowNodesVersion = 11;
// From this one on limits may have `bucket.predict`.
constexpr ClusterVersion kPredictVersion = 11;
// From this one on nodes report their circuit breakers.
constexpr ClusterVersion kBreakersVersion = 11;
// From this one on the owner of a quota keeps its calls, and bills follow from their totals.
constexpr ClusterVersion kCallsVersion = 11;
// From this one on limits may have `protect`, and keys may have a next plan or be forgotten.
constexpr ClusterVersion kSupportVersion = 11;

// From this one on limits may have `adapt.per`, and an override may forbid borrowing.
constexpr ClusterVersion kCeilingsVersion = 12;
// From this one on leaders keep the queues of waiting requests, limits may have `max_pause`, and a
// timed block tells its end.
constexpr ClusterVersion kQueuesVersion = 12;
// Voters probe their links, and tell which are late.
constexpr ClusterVersion kLinksVersion = 12;
// Any node settles a reservation by the veiled id that a restricted user gets.
constexpr ClusterVersion kVeiledIdsVersion = 12;
// A cluster that is founded at this one gives all limits of a key one owner.
constexpr ClusterVersion kOneOwnerVersion = 12;
// Nodes tell a hash of their users.
constexpr ClusterVersion kUsersHashVersion = 12;

// From this one on guests may join, and a removal displaces the oldest one from a full table.
constexpr ClusterVersion kGuestsVersion = 13;
// From this one on a queue awaits the requests that a draining node sends away, and that node tells
// their dates.
constexpr ClusterVersion kMovingPlacesVersion = 13;
// From this one on a queue spaces out the turns of an adaptive rate.
constexpr ClusterVersion kPacedTurnsVersion = 13;
// From this one on renewals tell of a node's own part of a spread limit.
constexpr ClusterVersion kOwnPartsVersion = 13;
// From this one on a limit with `adapt.per` needs no rate, and limits may have `client_reset`.
constexpr ClusterVersion kOnlyCeilingsVersion = 13;

// From this one on a Handover names the allowances that the next leader opens.
constexpr ClusterVersion kKeptAllowancesVersion = 14;
// From 14 on nodes also tell their server's request time, and leaders the size that a share wanted.
// They tell each other of held calls. Older programs skip all three.
// From this one on owners look after the slots of a holder that has no next process.
constexpr ClusterVersion kLastHoldersVersion = 14;
// From this one on limits may have `window: sliding`.
constexpr ClusterVersion kSlidingVersion = 14;

// From this one on a declaration gets the safe defaults for the fields that it leaves unset.
constexpr ClusterVersion kSafeDefaultsVersion = 15;
// From this one on a skipped window can be undone.
constexpr ClusterVersion kKeptSkipsVersion = 15;

}  // namespace brigade::node
