// schema/records.capnp: records of the token store.
#pragma once

#include <utility>
#include <variant>

#include "node/types/key_layers.h"
#include "node/types/records.h"
#include "wire/command_fields.h"

namespace brigade::wire {

void fields(auto io, Is<node::MetaRecord> auto& record) {
  FIELD(Stamp, record.stamp, span);
  FIELD(ConfigVersion, record.config_version);
  STRUCT(Swept, record.swept);
  FIELD(LastDeletion, record.last_deletion);
  FIELD(Version, record.version);
  FIELD(CallsForgotten, record.calls_forgotten, span);
  if (io.kReads || !is_default(record.restore) || !is_default(record.seed)) {
    STRUCT(Restore, record.restore);
    STRUCT(Seed, record.seed);
    FIELD(OneOwner, record.seed.one_owner);
  }
}

// The struct of `spentByAll`.
void fields(auto io, Is<base::Tokens> auto& spent) {
  FIELD(Tokens, spent, held);
}

void fields(auto io, Is<node::ConfigRecord> auto& record) {
  STRUCT(Spec, record.spec);
  OPTIONAL(SpentByAll, record.spent_by_all);
  FIELD(Version, record.version);
}

void fields(auto io, Is<node::KeyRecord> auto& record) {
  STRUCT(Id, record.id);
  FIELD(Key, record.key);
  OPTIONAL(Declared, record.declared);
  if constexpr (io.kReads) {
    if (const auto old = io.at.getByHand(); old.hasTerms()) {
      fields(reading(old, io.checks), record.by_hand.emplace_back());
    }
    LIST(Layers, record.by_hand);
    expect_terms(io, record.by_hand);
  } else if (node::is_old_override(record.by_hand)) {
    STRUCT(ByHand, record.by_hand.front());
  } else {
    LIST_IF_ANY(Layers, record.by_hand);
  }
  FIELD(Version, record.version);
}

void fields(auto io, Is<node::SessionRecord> auto& record) {
  FIELD(Account, record.account);
  FIELD(Node, record.node);
  BITS(Boot, record.boot);
  FIELD(Start, record.start);
  FIELD(Attempt, record.attempt);
  FIELD(Linger, record.linger, span);
}

// ---- ledgers ----
template <class AccountShare>
  requires Is<typename AccountShare::second_type, node::Share>
void fields(auto io, AccountShare& entry) {
  auto& [account, share] = entry;
  FIELD(Account, account);
  FIELD(Rate, share.rate, rate);
  FIELD(Size, share.size, tokens);
  FIELD(Granted, share.granted, tokens);
  FIELD(Epoch, share.epoch);
  FLAG(Shrinking, share.shrinking);
  if (share.shrinking) {
    FIELD(ShrinkingRate, share.shrinking->rate, rate);
    FIELD(ShrinkingSize, share.shrinking->size, tokens);
  }
}

// Whether the parts sum up to the limit is for Ledger::consistent to say.
void fields(auto io, Is<node::LedgerRecord> auto& record) {
  base::Rate rate = record.ledger.rate();
  base::Tokens burst = record.ledger.burst();
  node::Pool pool = record.ledger.pool();
  STRUCT(Id, record.id);
  FIELD(Rate, rate, rate);
  FIELD(Burst, burst, tokens);
  FIELD(PoolRate, pool.rate, rate);
  FIELD(PoolSize, pool.size, tokens);
  FIELD(PoolLevel, pool.level, tokens);
  FIELD(PoolRefilled, pool.refilled, span);
  FIELD(PoolOwed, pool.owed, held);
  if constexpr (io.kWrites) {
    LIST(Shares, record.ledger.shares());
  } else {
    std::vector<std::pair<node::Account, node::Share>> entries;
    LIST(Shares, entries);
    node::Ledger::Shares shares(entries.begin(), entries.end());
    EXPECT(shares.size() == entries.size(), "an account has two shares");
    record.ledger = node::Ledger(rate, burst, pool, std::move(shares));
  }
}

// ---- strict limits ----
void fields(auto io, Is<node::StrictRefundsRecord> auto& record) {
  STRUCT(Id, record.id);
  FIELD(OlderFrom, record.older.from, span);
  FIELD(Older, record.older.amount, held);
  FIELD(NewerFrom, record.newer.from, span);
  FIELD(Newer, record.newer.amount, held);
}

void fields(auto io, Is<node::StrictIdRecord> auto& record) {
  BITS(Id, record.id);
  FIELD(Applied, record.applied, span);
  FIELD(Remaining, record.remaining, tokens);
  FIELD(Refused, record.refused);
  FIELD(Overdraft, record.overdraft, held);
  STRUCT_IF_ANY(Drawn, record.drawn);
  FIELD(Call, record.call);
  FIELD(Cost, record.cost, held);
  STRUCT_IF_ANY(End, record.end);
  LIST_IF_ANY(Told, record.told.numbers);
}

// ---- buckets that an owner decides ----
// Whether its readings make sense is for KeyBuckets::consistent to say.
void fields(auto io, Is<node::BucketsRecord> auto& record) {
  FIELD(Limit, record.limit);
  FIELD(PerKey, record.per_key);
  FIELD(Implicit, record.implicit);
  FIELD(Ahead, record.ahead);
  FIELD(UnseenOwed, record.unseen_owed, held);
  FIELD(Window, record.window);
  FIELD(Allowance, record.allowance, held);
  FIELD(MixedUntil, record.mixed_until);
  EXACT_RATE(Rate, record.base.terms.rate);
  FIELD(Size, record.base.terms.size, held);
  FIELD(Meter, record.base.meter.whole);
  FIELD(MeterFraction, record.base.meter.fraction);
  FIELD(MeterAt, record.base.meter.at, instant);
  FIELD(FreshFullAt, record.base.fresh.full_at);
  FIELD(FreshOwed, record.base.fresh.owed);
  FIELD(MostSpent, record.base.most_spent);
}

void balance_fields(auto io, Is<node::BucketRecord> auto& record) {
  FIELD(FullAt, record.balance.full_at);
  FIELD(Owed, record.balance.owed);
  if constexpr (requires { io.at.getPeriod(); }) {
    fields(io, record.tally);
    EXPECT(record.tally.period != 0, "a tally has no period");
  }
}

void fields(auto io, Is<node::BucketRecord> auto& record) {
  STRUCT(Id, record.id);
  balance_fields(io, record);
}

// ---- nodes ----
void fields(auto io, Is<node::NodeRecord> auto& record) {
  FIELD(Node, record.node);
  FIELD(Generation, record.generation);
  FIELD(Removed, record.removed);
  FIELD(Order, record.order);
}

// ---- StateRecord ----
void fields(auto io, Is<node::StateRecord> auto& record) {
  CASE(Meta, record, node::MetaRecord);
  CASE(Config, record, node::ConfigRecord);
  CASE(UnusedTombstone, record, std::monostate);
  CASE(Session, record, node::SessionRecord);
  CASE(Ledger, record, node::LedgerRecord);
  CASE(StrictRefunds, record, node::StrictRefundsRecord);
  CASE(StrictId, record, node::StrictIdRecord);
  CASE(Override, record, node::SetOverride);
  CASE(Node, record, node::NodeRecord);
  CASE(Reservation, record, node::Reservation);
  CASE(Buckets, record, node::BucketsRecord);
  // A bucket with a tally is written as a counted one.
  if (const auto* one = std::get_if<node::BucketRecord>(&record); !one || one->tally.period == 0) {
    CASE(Bucket, record, node::BucketRecord);
  }
  CASE(CountedBucket, record, node::BucketRecord);
  CASE(UsageTable, record, node::UsageTableRecord);
  CASE(Usage, record, node::UsageRecord);
  CASE(CounterTable, record, node::CounterTableRecord);
  CASE(CounterPage, record, node::CounterPage);
  CASE(Notice, record, node::Notice);
  CASE(Key, record, node::KeyRecord);
  CASE(SlotMark, record, node::SlotMark);
  CASE(LearnedSlots, record, node::LearnedSlots);
  CASE(Ban, record, node::BanRecord);
  CASE(WindowEntry, record, node::WindowEntry);
  unknown_case(io, "record");
}

}  // namespace brigade::wire
