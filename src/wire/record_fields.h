// schema/records.capnp: records of the token store.
#pragma once

#include <utility>
#include <variant>

#include "node/types/key_layers.h"
#include "node/types/records.h"
#include "wire/command_fields.h"

namespace brigade::wire {

template <class Builder>
void put(EncodeOptions options, Builder to, const node::MetaRecord& record) {
  to.setStamp(record.stamp.count());
  to.setConfigVersion(record.config_version.value());
  put(options, to.initSwept(), record.swept);
  to.setLastDeletion(record.last_deletion.value());
  to.setVersion(record.version);
  to.setCallsForgotten(record.calls_forgotten.count());
  if (record.restore != node::RestoreState{} || record.seed != node::KeySeed{}) {
    put(options, to.initRestore(), record.restore);
    put(options, to.initSeed(), record.seed);
  }
}
template <class Reader>
void get(Reader from, node::MetaRecord& record, Checks& checks) {
  record.stamp = checks.span(from.getStamp());
  record.config_version = node::Version(from.getConfigVersion());
  get(from.getSwept(), record.swept, checks);
  record.last_deletion = node::Version(from.getLastDeletion());
  record.version = from.getVersion();
  get(from.getRestore(), record.restore, checks);
  get(from.getSeed(), record.seed, checks);
  record.calls_forgotten = checks.span(from.getCallsForgotten());
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::ConfigRecord& record) {
  put(options, to.initSpec(), record.spec);
  if (record.spent_by_all) {
    to.initSpentByAll().setTokens(record.spent_by_all->micro());
  }
  to.setVersion(record.version.value());
}
template <class Reader>
void get(Reader from, node::ConfigRecord& record, Checks& checks) {
  get(from.getSpec(), record.spec, checks);
  if (from.hasSpentByAll()) {
    record.spent_by_all = checks.held(from.getSpentByAll().getTokens());
  }
  record.version = node::Version(from.getVersion());
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::KeyRecord& record) {
  put(options, to.initId(), record.id);
  to.setKey(text(record.key));
  if (record.declared) {
    put(options, to.initDeclared(), *record.declared);
  }
  if (node::is_old_override(record.by_hand)) {
    put(options, to.initByHand(), record.by_hand.front());
  } else if (!record.by_hand.empty()) {
    put_each(options, to.initLayers(size_of(record.by_hand)), record.by_hand);
  }
  to.setVersion(record.version.value());
}
template <class Reader>
void get(Reader from, node::KeyRecord& record, Checks& checks) {
  get(from.getId(), record.id, checks);
  record.key = to_text(from.getKey());
  if (from.hasDeclared()) {
    get(from.getDeclared(), record.declared.emplace(), checks);
  }
  if (const auto old = from.getByHand(); old.hasTerms()) {
    get(old, record.by_hand.emplace_back(), checks);
  }
  get_layers(from.getLayers(), record.by_hand, checks);
  record.version = node::Version(from.getVersion());
}

template <class Builder>
void put(EncodeOptions, Builder to, const node::SessionRecord& record) {
  to.setAccount(record.account.value());
  to.setNode(record.node.value());
  put_boot(to, record.boot);
  to.setStart(record.start);
  to.setAttempt(record.attempt);
  to.setLinger(record.linger.count());
}
template <class Reader>
void get(Reader from, node::SessionRecord& record, Checks& checks) {
  record.account = node::Account(from.getAccount());
  record.node = base::NodeId(from.getNode());
  record.boot = get_boot(from);
  record.start = from.getStart();
  record.attempt = from.getAttempt();
  record.linger = checks.span(from.getLinger());
}

// ---- ledgers ----
using AccountShare = std::pair<node::Account, node::Share>;
template <class Builder>
void put(EncodeOptions, Builder to, const std::pair<const node::Account, node::Share>& entry) {
  const node::Share& share = entry.second;
  to.setAccount(entry.first.value());
  to.setRate(share.rate.nano_per_second());
  to.setSize(share.size.micro());
  to.setGranted(share.granted.micro());
  to.setEpoch(share.epoch.value());
  if (share.shrinking) {
    to.setShrinking(true);
    to.setShrinkingRate(share.shrinking->rate.nano_per_second());
    to.setShrinkingSize(share.shrinking->size.micro());
  }
}
template <class Reader>
void get(Reader from, AccountShare& entry, Checks& checks) {
  node::Share& share = entry.second;
  entry.first = node::Account(from.getAccount());
  share.rate = checks.rate(from.getRate());
  share.size = checks.tokens(from.getSize());
  share.granted = checks.tokens(from.getGranted());
  share.epoch = node::Epoch(from.getEpoch());
  if (from.getShrinking()) {
    share.shrinking = node::Shrinking{.rate = checks.rate(from.getShrinkingRate()),
                                      .size = checks.tokens(from.getShrinkingSize())};
  }
}

template <class Builder>
void put(EncodeOptions options, Builder to, const node::LedgerRecord& record) {
  const node::Ledger& ledger = record.ledger;
  put(options, to.initId(), record.id);
  to.setRate(ledger.rate().nano_per_second());
  to.setBurst(ledger.burst().micro());
  to.setPoolRate(ledger.pool().rate.nano_per_second());
  to.setPoolSize(ledger.pool().size.micro());
  to.setPoolLevel(ledger.pool().level.micro());
  to.setPoolRefilled(ledger.pool().refilled.count());
  to.setPoolOwed(ledger.pool().owed.micro());
  put_each(options, to.initShares(size_of(ledger.shares())), ledger.shares());
}
// Whether the parts sum up to the limit is for Ledger::consistent to say.
template <class Reader>
void get(Reader from, node::LedgerRecord& record, Checks& checks) {
  get(from.getId(), record.id, checks);
  std::vector<AccountShare> entries;
  get_each(from.getShares(), entries, checks);
  node::Ledger::Shares shares(entries.begin(), entries.end());
  checks.expect(shares.size() == entries.size(), "an account has two shares");
  record.ledger = node::Ledger(checks.rate(from.getRate()), checks.tokens(from.getBurst()),
                               node::Pool{.rate = checks.rate(from.getPoolRate()),
                                          .size = checks.tokens(from.getPoolSize()),
                                          .level = checks.tokens(from.getPoolLevel()),
                                          .refilled = checks.span(from.getPoolRefilled()),
                                          .owed = checks.held(from.getPoolOwed())},
                               std::move(shares));
}

// ---- strict limits ----
template <class Builder>
void put(EncodeOptions options, Builder to, const node::StrictRefundsRecord& record) {
  put(options, to.initId(), record.id);
  to.setOlderFrom(record.older.from.count());
  to.setOlder(record.older.amount.micro());
  to.setNewerFrom(record.newer.from.count());
  to.setNewer(record.newer.amount.micro());
}
template <class Reader>
void get(Reader from, node::StrictRefundsRecord& record, Checks& checks) {
  get(from.getId(), record.id, checks);
  record.older = {.from = checks.span(from.getOlderFrom()), .amount = checks.held(from.getOlder())};
  record.newer = {.from = checks.span(from.getNewerFrom()), .amount = checks.held(from.getNewer())};
}

template <class Builder>
void put(EncodeOptions, Builder to, const node::StrictIdRecord& record) {
  put_hash(to, record.id);
  to.setApplied(record.applied.count());
  to.setRemaining(record.remaining.micro());
  to.setRefused(record.refused);
  to.setOverdraft(record.overdraft.micro());
  put_drawn(record.drawn, [&] { return to.initDrawn(); });
  to.setCall(record.call);
  to.setCost(record.cost.micro());
  put_call_end(to, record.end);
  put_numbers(record.told.numbers, [&](unsigned size) { return to.initTold(size); });
}
template <class Reader>
void get(Reader from, node::StrictIdRecord& record, Checks& checks) {
  record.id = get_hash(from);
  record.applied = checks.span(from.getApplied());
  record.remaining = checks.tokens(from.getRemaining());
  record.refused = from.getRefused();
  record.overdraft = checks.held(from.getOverdraft());
  record.drawn = get_drawn(from.getDrawn(), checks);
  record.call = from.getCall();
  record.cost = checks.held(from.getCost());
  record.end = get_call_end(from, checks);
  get_numbers(from.getTold(), record.told.numbers, checks);
}

// ---- buckets that an owner decides ----
template <class Builder>
void put(EncodeOptions, Builder to, const node::BucketsRecord& record) {
  const bucket::KeyBuckets::Base& base = record.base;
  to.setLimit(text(record.limit));
  to.setPerKey(record.per_key);
  to.setImplicit(record.implicit);
  to.setAhead(record.ahead);
  to.setUnseenOwed(record.unseen_owed.micro());
  to.setWindow(record.window);
  to.setAllowance(record.allowance.micro());
  to.setMixedUntil(record.mixed_until);
  to.setRate(base.terms.rate.nano_per_second());
  to.setRateParts(base.terms.rate.parts());
  to.setSize(base.terms.size.micro());
  to.setMeter(base.meter.whole);
  to.setMeterFraction(base.meter.fraction);
  to.setMeterAt(base.meter.at.time_since_epoch().count());
  to.setFreshFullAt(base.fresh.full_at);
  to.setFreshOwed(base.fresh.owed);
  to.setMostSpent(base.most_spent);
}
// Whether its readings make sense is for KeyBuckets::consistent to say.
template <class Reader>
void get(Reader from, node::BucketsRecord& record, Checks& checks) {
  bucket::KeyBuckets::Base& base = record.base;
  record.limit = to_text(from.getLimit());
  record.per_key = from.getPerKey();
  record.implicit = from.getImplicit();
  record.ahead = from.getAhead();
  record.unseen_owed = checks.held(from.getUnseenOwed());
  record.window = from.getWindow();
  record.allowance = checks.held(from.getAllowance());
  record.mixed_until = from.getMixedUntil();
  base.terms = {.rate = checks.rate(from.getRate(), from.getRateParts()),
                .size = checks.held(from.getSize())};
  base.meter = {.whole = from.getMeter(),
                .fraction = from.getMeterFraction(),
                .at = base::TimePoint(checks.span(from.getMeterAt()))};
  base.fresh = {.full_at = from.getFreshFullAt(), .owed = from.getFreshOwed()};
  base.most_spent = from.getMostSpent();
}

template <class Builder>
void put_balance(Builder to, const node::BucketRecord& record) {
  to.setFullAt(record.balance.full_at);
  to.setOwed(record.balance.owed);
  if constexpr (requires { to.getPeriod(); }) {
    put_tally(to, record.tally);
  }
}
template <class Builder>
void put(EncodeOptions options, Builder to, const node::BucketRecord& record) {
  put(options, to.initId(), record.id);
  put_balance(to, record);
}
template <class Reader>
void get(Reader from, node::BucketRecord& record, Checks& checks) {
  get(from.getId(), record.id, checks);
  record.balance = {.full_at = from.getFullAt(), .owed = from.getOwed()};
  if constexpr (requires { from.getPeriod(); }) {
    record.tally = get_tally(from, checks);
    checks.expect(record.tally.period != 0, "a tally has no period");
  }
}

// ---- nodes ----
template <class Builder>
void put(EncodeOptions, Builder to, const node::NodeRecord& record) {
  to.setNode(record.node.value());
  to.setGeneration(record.generation);
  to.setRemoved(record.removed);
}
template <class Reader>
void get(Reader from, node::NodeRecord& record, Checks&) {
  record.node = base::NodeId(from.getNode());
  record.generation = from.getGeneration();
  record.removed = from.getRemoved();
}

// ---- StateRecord ----
template <class Builder>
struct RecordPut {
  EncodeOptions options;
  Builder to;
  void operator()(const node::MetaRecord& r) { put(options, to.initMeta(), r); }
  void operator()(const node::ConfigRecord& r) { put(options, to.initConfig(), r); }
  void operator()(std::monostate) { to.setUnusedTombstone(); }
  void operator()(const node::SessionRecord& r) { put(options, to.initSession(), r); }
  void operator()(const node::LedgerRecord& r) { put(options, to.initLedger(), r); }
  void operator()(const node::StrictRefundsRecord& r) { put(options, to.initStrictRefunds(), r); }
  void operator()(const node::StrictIdRecord& r) { put(options, to.initStrictId(), r); }
  void operator()(const node::SetOverride& r) { put(options, to.initOverride(), r); }
  void operator()(const node::NodeRecord& r) { put(options, to.initNode(), r); }
  void operator()(const node::Reservation& r) { put(options, to.initReservation(), r); }
  void operator()(const node::BucketsRecord& r) { put(options, to.initBuckets(), r); }
  void operator()(const node::BucketRecord& r) {
    r.tally.period == 0 ? put(options, to.initBucket(), r)
                        : put(options, to.initCountedBucket(), r);
  }
  void operator()(const node::UsageTableRecord& r) { put(options, to.initUsageTable(), r); }
  void operator()(const node::UsageRecord& r) { put(options, to.initUsage(), r); }
  void operator()(const node::CounterTableRecord& r) { put(options, to.initCounterTable(), r); }
  void operator()(const node::CounterPage& r) { put(options, to.initCounterPage(), r); }
  void operator()(const node::Notice& r) { put(options, to.initNotice(), r); }
  void operator()(const node::KeyRecord& r) { put(options, to.initKey(), r); }
  void operator()(const node::SlotMark& r) { put(options, to.initSlotMark(), r); }
  void operator()(const node::LearnedSlots& r) { put(options, to.initLearnedSlots(), r); }
  void operator()(const node::BanRecord& r) { put(options, to.initBan(), r); }
};
template <class Builder>
void put(EncodeOptions options, Builder to, const node::StateRecord& record) {
  std::visit(RecordPut<Builder>{options, to}, record);
}
template <class Reader>
void get(Reader from, node::StateRecord& record, Checks& checks) {
  using Schema = typename Reader::Reads;
  switch (from.which()) {
    case Schema::META:
      return get(from.getMeta(), record.emplace<node::MetaRecord>(), checks);
    case Schema::CONFIG:
      return get(from.getConfig(), record.emplace<node::ConfigRecord>(), checks);
    case Schema::UNUSED_TOMBSTONE:
      record.emplace<std::monostate>();
      return;
    case Schema::SESSION:
      return get(from.getSession(), record.emplace<node::SessionRecord>(), checks);
    case Schema::LEDGER:
      return get(from.getLedger(), record.emplace<node::LedgerRecord>(), checks);
    case Schema::STRICT_REFUNDS:
      return get(from.getStrictRefunds(), record.emplace<node::StrictRefundsRecord>(), checks);
    case Schema::STRICT_ID:
      return get(from.getStrictId(), record.emplace<node::StrictIdRecord>(), checks);
    case Schema::OVERRIDE:
      return get(from.getOverride(), record.emplace<node::SetOverride>(), checks);
    case Schema::NODE:
      return get(from.getNode(), record.emplace<node::NodeRecord>(), checks);
    case Schema::RESERVATION:
      return get(from.getReservation(), record.emplace<node::Reservation>(), checks);
    case Schema::BUCKETS:
      return get(from.getBuckets(), record.emplace<node::BucketsRecord>(), checks);
    case Schema::BUCKET:
      return get(from.getBucket(), record.emplace<node::BucketRecord>(), checks);
    case Schema::COUNTED_BUCKET:
      return get(from.getCountedBucket(), record.emplace<node::BucketRecord>(), checks);
    case Schema::USAGE_TABLE:
      return get(from.getUsageTable(), record.emplace<node::UsageTableRecord>(), checks);
    case Schema::USAGE:
      return get(from.getUsage(), record.emplace<node::UsageRecord>(), checks);
    case Schema::COUNTER_TABLE:
      return get(from.getCounterTable(), record.emplace<node::CounterTableRecord>(), checks);
    case Schema::NOTICE:
      return get(from.getNotice(), record.emplace<node::Notice>(), checks);
    case Schema::COUNTER_PAGE:
      return get(from.getCounterPage(), record.emplace<node::CounterPage>(), checks);
    case Schema::KEY:
      return get(from.getKey(), record.emplace<node::KeyRecord>(), checks);
    case Schema::SLOT_MARK:
      return get(from.getSlotMark(), record.emplace<node::SlotMark>(), checks);
    case Schema::LEARNED_SLOTS:
      return get(from.getLearnedSlots(), record.emplace<node::LearnedSlots>(), checks);
    case Schema::BAN:
      return get(from.getBan(), record.emplace<node::BanRecord>(), checks);
  }
  checks.refuse_unknown("record", from.which());
}

}  // namespace brigade::wire
