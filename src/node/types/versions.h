// Cluster versions (protocol 8.5).
//
// One number stands for all that nodes keep and say: commands, records, messages. The cluster's
// version is in the log of every shard, and rises once all members know the next one.
#pragma once

#include <cstdint>

namespace brigade::node {

using ClusterVersion = std::uint16_t;

// The last release's. No leader serves below it, and every peer knows it.
constexpr ClusterVersion kOldestVersion = 14;
// Raise it with whatever the last release could not read, and return it from needed_version().
constexpr ClusterVersion kNewestVersion = 15;

// From this one on a declaration gets the safe defaults for the fields that it leaves unset.
constexpr ClusterVersion kSafeDefaultsVersion = 15;
// From this one on a skipped window can be undone.
constexpr ClusterVersion kKeptSkipsVersion = 15;
// From this one on the log decides several strict limits of a key together.
constexpr ClusterVersion kJointTakesVersion = 15;
// From this one on owners keep the reservations of rates, any reservation can be renewed, and a
// sliding window counts settled costs.
constexpr ClusterVersion kRealCostVersion = 15;
// From this one on all storage nodes accept guest keys.
constexpr ClusterVersion kGuestKeysVersion = 15;
// From this one on a replica stores the records that requests change in pages.
constexpr ClusterVersion kRecordPagesVersion = 15;

// ---- Only for the store: a stored log may hold entries of any version, and all replicas must
// apply them alike (protocol 14). Each rule holds from the named version on. ----

// Nothing is owed in a new calendar window, also of a key that gets terms of its own at that
// moment; a blocked limit keeps its overrides; and old request ids are forgotten a part at a time.
constexpr ClusterVersion kFreshWindowVersion = 5;
// A change of limits sweeps the buckets of a bounded number of limits, not of all.
constexpr ClusterVersion kManyLimitsVersion = 6;
// Buckets are swept by elapsed shard time.
constexpr ClusterVersion kAllowanceVersion = 7;
// Limits with windows store the text and the use of their keys.
constexpr ClusterVersion kCustomersVersion = 9;
// The pace of the sweep follows a change of `max_keys` at once.
constexpr ClusterVersion kRecountedRoomVersion = 10;
// A record that is fuller than its table's default level is kept, a default level goes only where
// keys can go, and a restore keeps the terms of any number of keys. A record keeps its level when
// it moves, and what one key owes is not charged to others after a crash.
constexpr ClusterVersion kKeptRecordsVersion = 10;
// Limits with windows have counters, in place of buckets and tallies.
constexpr ClusterVersion kCountersVersion = 10;
// A key's overrides are layers.
constexpr ClusterVersion kLayersVersion = 10;
// A key that leaves its own terms never drains at another key's rate.
constexpr ClusterVersion kOwnRateVersion = 11;
// A top-up is stored with the part of it that had no effect.
constexpr ClusterVersion kTopUpEffectVersion = 11;
// A conversion to counters keeps a blocked key's debt and notes each key's terms, and a raise in
// the same window cancels the debts that fit.
constexpr ClusterVersion kConvertedTermsVersion = 11;
// A quota keeps its calls, and bills follow from their totals.
constexpr ClusterVersion kCallsVersion = 11;
// A quota tells the tries of a waiting call apart.
constexpr ClusterVersion kQueuesVersion = 12;
// The removal of a node displaces the oldest one from a full table.
constexpr ClusterVersion kGuestsVersion = 13;
// The refundable sums of a strict bucket end with the ids of their acquires.
constexpr ClusterVersion kShortRefundsVersion = 15;

}  // namespace brigade::node
