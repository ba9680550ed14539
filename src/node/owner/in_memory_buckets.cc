#include "node/owner/in_memory_buckets.h"

#include <algorithm>
#include <utility>

#include "base/check.h"
#include "base/coverage.h"
#include "bucket/limit_kind.h"
#include "node/owner/room_waits.h"
#include "node/types/key_space.h"

namespace brigade::node {
namespace {

// Longer than any bucket takes to fill; as long as a time may be that is told on.
constexpr base::Duration kAlways = base::seconds(std::int64_t{100} * 366 * 86'400);
constexpr std::size_t kSweptKeys = 1024;  // of each limit at a time,
constexpr std::size_t kSweptLimits = 64;  // and of so many
constexpr std::size_t kSweptWhenFull = 256;

bucket::BucketTerms derated_terms(const bucket::LimitSpec& spec, Drift drift) {
  return {.rate = spec.rate.derated(drift).whole_nano(), .size = spec.burst};
}

bool is_in_memory(const bucket::LimitSpec& spec) {
  return bucket::kind_of(spec) == bucket::LimitKind::kInMemory;
}

// A lent key's bucket looks full until it is cut.
auto is_lent_by(const KeyLender& lender) {
  return [&lender](const KeyHash& key) { return lender.out(key) > Tokens{}; };
}

// The log has given the key a place, so it gets one also beyond `max_keys`.
void place(bucket::KeyBuckets& keys, const bucket::LimitSpec& spec, const KeyHash& key,
           const bucket::Spent& spent, Instant now) {
  keys.allow(SIZE_MAX);
  keys.set(key, spent, now.slow);
  keys.allow(static_cast<std::size_t>(spec.max_keys));
}

}  // namespace

InMemoryBuckets::InMemoryBuckets(const TokenStore& store, const OwnerTerm& term,
                                 Reservations& reservations, const LimitNames& awaiting_shares,
                                 Instant now)
    : store_(store),
      reservations_(reservations),
      awaiting_shares_(awaiting_shares),
      clock_(store.meta().stamp, term.drift, now),
      drift_(term.drift),
      bug_(term.bug),
      unbroken_since_(now.slow),
      lender_(term.begins, term.drift, term.bug),
      memory_(term.memory) {
  if (term.handover != nullptr) {
    inherit(*term.handover, now);
  } else if (term.is_first()) {
    unbroken_since_ = now.slow - kAlways;
  }
}

void InMemoryBuckets::inherit(const Handover& handover, Instant now) {
  unbroken_since_ = now.slow - std::min(handover.unbroken, kAlways);
  for (const LimitBuckets& one : handover.limits) {
    const ConfigRecord* config = store_.limit(one.limit);
    const bool declared = config != nullptr && is_in_memory(config->spec) && !one.implicit;
    if (!declared && (config != nullptr || !one.implicit)) {
      continue;
    }
    const bucket::LimitSpec unlisted;
    const bucket::LimitSpec& spec = declared ? config->spec : unlisted;
    tables_.edit().emplace(
        one.limit,
        Table{.keys = bucket::KeyBuckets(
                  declared ? derated_terms(spec, drift_) : one.terms, one.buckets,
                  declared ? SIZE_MAX : static_cast<std::size_t>(spec.max_keys), now.slow),
              .implicit = !declared,
              .spec = spec});
  }
}

// ---- tables ----

base::Duration InMemoryBuckets::unbroken(Instant now) const {
  return std::min(kAlways, now.slow - unbroken_since_);
}

bucket::Spent InMemoryBuckets::implicit_spent(const bucket::LimitSpec& spec, Instant now) const {
  const Tokens minted = spec.rate.derated(drift_).over(unbroken(now));
  return {.spent = std::max(Tokens{}, spec.burst - minted), .owed = {}};
}

[[gnu::noinline]] InMemoryBuckets::Table* InMemoryBuckets::table_for(std::string_view limit,
                                                                     const bucket::LimitSpec& spec,
                                                                     Instant now) {
  const auto known = tables_.find(limit);
  if (known != tables_.end()) {
    return &known->second;
  }
  if (tables_.size() >= kMaxImplicit + TokenStore::kMaxLimits + store_.key_limits().size() +
                            store_.key_groups().size() ||
      memory_->is_full()) {
    return nullptr;
  }
  memory_->take(MemoryUse::kTableBytes);
  bucket::KeyBuckets keys(derated_terms(spec, drift_), implicit_spent(spec, now), now.slow);
  keys.allow(static_cast<std::size_t>(spec.max_keys));
  return &tables_.edit()
              .emplace(std::string(limit), Table{.keys = std::move(keys), .implicit = true})
              .first->second;
}

bucket::KeyBuckets InMemoryBuckets::logged(const bucket::LimitSpec& spec, bool known,
                                           Instant now) const {
  const bucket::BucketTerms terms = derated_terms(spec, drift_);
  const LoggedBuckets::Limit* buckets = store_.buckets().find(TableId(spec));
  if (!known || buckets == nullptr) {
    const Tokens spent = terms.size + (bug_ == Bug::kDebtForgotten ? Tokens{} : spec.debt());
    return buckets == nullptr
               ? bucket::KeyBuckets(terms, bucket::Spent{.spent = spent, .owed = {}}, now.slow)
               : bucket::KeyBuckets(terms, buckets->worst_case(spent), SIZE_MAX, now.slow);
  }
  const base::TimePoint shards_now(clock_.stamp(now));
  return {terms, buckets->keys.listing(SIZE_MAX, shards_now, forgets()), SIZE_MAX, now.slow};
}

void InMemoryBuckets::sweep(Instant now) {
  settle_leases(now);
  lender_.sweep(now.slow);
  auto it = tables_.find(swept_limit_);
  for (std::size_t left = std::min(tables_.size(), kSweptLimits); left > 0; --left) {
    it = it == tables_.end() ? tables_.begin() : it;
    Table& table = it->second;
    std::size_t most = kSweptKeys * (tables_.size() / kSweptLimits + 1);
    table.keys.sweep(table.swept, most, now.slow, forgets(), is_lent_by(lender_));
    const bool over = table.implicit && table.keys.as_new(now.slow);
    it = over ? tables_.erase(it) : std::next(it);
  }
  swept_limit_ = it == tables_.end() ? std::string() : it->first;
}

// ---- decisions ----

void InMemoryBuckets::decide(Table& table, const bucket::LimitSpec& spec, const KeyRequest& take,
                             Instant now, DecisionReply& reply) {
  bucket::KeyBuckets& keys = table.keys;
  cut(table, take.limit, take.key, now);
  const Tokens floor = spec.kept_from(take.priority, spec.burst);
  if (lacks_memory(table, take.limit, take.key) && !take.has_room()) [[unlikely]] {
    reply.verdict = Verdict::kTooManyKeys;
    reply.remaining = std::max(Tokens{}, keys.level(take.key, now.slow));
    return;
  }
  const std::size_t known = keys.size();
  const bool looks = take.peek || take.is_trial();
  const auto attempt = [&] {
    return looks || take.cost == Tokens{} ? keys.peek(take.key, take.cost, floor, now.slow)
                                          : keys.take(take.key, take.cost, floor, now.slow);
  };
  auto outcome = attempt();
  if (outcome.verdict == bucket::KeyBuckets::Verdict::kTooManyKeys) {
    std::size_t most = kSweptWhenFull;
    keys.sweep(table.swept, most, now.slow, forgets(), is_lent_by(lender_));
    outcome = attempt();
  }
  const bool below = take.charge || (bug_ == Bug::kAdmittedInDebt && spec.charges && !looks);
  if (below && outcome.verdict == bucket::KeyBuckets::Verdict::kShort) {
    COVERED("a cost that is known afterwards is taken below zero");
    const Tokens most = std::max(Tokens{}, keys.level(take.key, now.slow) + spec.debt());
    const Tokens charged = bug_ == Bug::kDebtUnbounded ? take.cost : std::min(take.cost, most);
    reply.overdraft = take.cost - charged;
    if (!keys.spend(take.key, charged, now.slow)) {
      outcome.verdict = bucket::KeyBuckets::Verdict::kTooManyKeys;
    } else if (!take.charge) {
      outcome.verdict = bucket::KeyBuckets::Verdict::kTaken;
    }
    outcome.wait = keys.peek(take.key, spec.needed({}), floor, now.slow).wait;
  }
  if (keys.size() > known) {
    memory_->take(MemoryUse::kBucketBytes);
  }
  reply.remaining = spec.charges ? keys.level(take.key, now.slow) : outcome.level;
  switch (outcome.verdict) {
    case bucket::KeyBuckets::Verdict::kTaken:
      reply.verdict = Verdict::kAdmitted;
      break;
    case bucket::KeyBuckets::Verdict::kShort:
      reply.verdict = Verdict::kRefused;
      reply.retry_after = outcome.wait;
      if (take.cost + floor > lender_.ceiling(take.key, keys.terms().size)) {
        COVERED("a key lends nothing until a cost fits that did not fit beside its leases");
        lender_.stop(take.key, now.slow + kStopsLending);
      }
      break;
    case bucket::KeyBuckets::Verdict::kTooManyKeys:
      reply.verdict = Verdict::kTooManyKeys;
      reply.retry_after = keys.terms().rate.time_for(lack_of_fullest(keys, take.key, now.slow));
      break;
  }
}

void InMemoryBuckets::cut(Table& table, std::string_view limit, const KeyHash& key, Instant now) {
  lender_.touch(&table.keys, key, now.slow);
  if (!reservations_.empty()) {
    const Tokens room = lender_.ceiling(key, table.keys.terms().size);
    reservations_.cut(limit, key, std::max(Tokens{}, room - table.keys.level(key, now.slow)));
  }
}

void InMemoryBuckets::cut(Table& table, std::string_view limit, Instant now) {
  for (const KeyHash& key : reservations_.keys_of(limit)) {
    cut(table, limit, key, now);
  }
}

// ---- token leases ----

LeaseReply InMemoryBuckets::lend(NodeId holder, const LeaseRequest& request, const LedgerId& id,
                                 const bucket::LimitSpec& spec, base::Duration lasts, Instant now) {
  Table* const table = spec.per_key ? table_for(id.limit, spec, now) : nullptr;
  if (table == nullptr || lacks_memory(*table, id.limit, id.key)) {
    return {.ledger = request.ledger, .number = request.number};
  }
  cut(*table, id.limit, id.key, now);
  const bool lends = spec.lend.enabled && !spec.charges;
  const KeyLender::Offer offer{.reserve = spec.lend.reserve,
                               .lasts = lends ? lasts : base::Duration::zero(),
                               .table = id.limit};
  return lender_.lend(holder, request, offer, table->keys, now.slow);
}

void InMemoryBuckets::hear(NodeId holder, const LeaseReturn& back, Instant now) {
  const std::string limit = store_.bucket_of(lender_.bucket_of(back.ledger)).limit;
  if (const auto table = tables_.find(limit); table != tables_.end()) {
    cut(table->second, limit, back.ledger.key, now);
    lender_.hear(holder, back.ledger.key, back.reports, table->second.keys, now.slow);
  }
}

bool InMemoryBuckets::stop_lending(Instant now) {
  lender_.stop_all(now.slow + kStopsLending);
  settle_leases(now);
  return lender_.empty() || bug_ == Bug::kHandoverAroundLeases;
}

bool InMemoryBuckets::stop_lending(const KeyHash& key, Instant now) {
  if (lent(key) > Tokens{}) {
    lender_.stop(key, now.slow + kStopsLending);
    settle_leases(now);
  }
  return lent(key) == Tokens{};
}

void InMemoryBuckets::settle_leases(Instant now) {
  for (const LedgerId& id : lender_.ended(now.slow)) {
    const std::string limit = store_.bucket_of(id).limit;
    if (const auto table = tables_.find(limit); table != tables_.end()) {
      cut(table->second, limit, id.key, now);
    } else {
      lender_.touch(nullptr, id.key, now.slow);
    }
  }
}

// ---- changes and handovers ----

LimitBuckets InMemoryBuckets::listing(const std::string& name, const Table& table, std::size_t most,
                                      Instant now) const {
  return {.limit = name,
          .per_key = table.implicit || table.spec.per_key,
          .implicit = table.implicit,
          .terms = table.keys.terms(),
          .buckets = table.keys.listing(most, now.slow, forgets())};
}

// Those with the fewest keys first: what they leave of the room is for the others.
void InMemoryBuckets::say_all(const LimitNames& names, std::vector<LimitBuckets>& out,
                              std::size_t& room, Instant now) const {
  std::vector<std::pair<std::size_t, std::string>> by_size;
  for (const std::string& name : names) {
    by_size.emplace_back(tables_.find(name)->second.keys.size(), name);
  }
  std::sort(by_size.begin(), by_size.end());
  std::size_t left = by_size.size() + 1;  // a part stays for what follows
  for (const auto& [size, name] : by_size) {
    out.push_back(listing(name, tables_.find(name)->second, room / left, now));
    room -= out.back().buckets.keys.size();
    --left;
  }
}

bool InMemoryBuckets::is_unspent(const std::string& name, const Table& table, Instant now) const {
  if (table.implicit || !table.keys.as_new(now.slow)) {
    return false;
  }
  const LoggedBuckets::Limit* buckets = store_.buckets().find(TableId(name, table.spec.per_key));
  return buckets != nullptr && buckets->keys.as_new(base::TimePoint(store_.meta().stamp));
}

// Unspent limits are left out, of which there may be thousands: the log has them as they are.
void InMemoryBuckets::hand_over(Handover& handover, std::size_t& room, Instant now) {
  BRIGADE_CHECK(lender_.empty() || bug_ == Bug::kHandoverAroundLeases);
  handover.unbroken = unbroken(now);
  LimitNames many;
  for (auto& [name, table] : tables_) {
    // Nobody spends of a bucket whose parts are out; they may come back before the handover does.
    if (TableId(name).is_of_key()) {
      handover.limits.push_back(listing(name, table, 1, now));
    } else if (!awaiting_shares_.contains(name) && !is_unspent(name, table, now)) {
      many.insert(name);
    }
  }
  say_all(many, handover.limits, room, now);
  for (auto& [name, table] : tables_) {
    cut(table, name, now);
  }
}

void InMemoryBuckets::reconfigure(const LimitNames& changed, Configure& entry, std::size_t& room,
                                  Instant now) {
  LimitNames here;
  for (const std::string& name : changed) {
    const auto table = tables_.find(name);
    if (table != tables_.end() && !table->second.implicit && !awaiting_shares_.contains(name)) {
      cut(table->second, name, now);
      here.insert(name);
    }
  }
  say_all(here, entry.buckets, room, now);
}

bool InMemoryBuckets::reconfigure_key(const LedgerId& bucket, Configure& entry, Instant now) {
  const auto table = tables_.find(bucket.limit);
  if (table == tables_.end()) {
    return false;
  }
  if (!awaiting_shares_.contains(bucket.limit)) {
    cut(table->second, bucket.limit, bucket.key, now);
    const bucket::KeyListing::Key spent{.key = bucket.key,
                                        .spent = table->second.keys.spent(bucket.key, now.slow)};
    entry.buckets.push_back({.limit = bucket.limit,
                             .per_key = !KeySpace::is_whole(bucket.key),
                             .terms = {},
                             .buckets = {.fresh = {}, .keys = {spent}},
                             .part = true});
  }
  return true;
}

bool InMemoryBuckets::has_ended(const std::string& name, const Table& table) const {
  const ConfigRecord* config = store_.limit(name);
  return config == nullptr ? !table.implicit : !is_in_memory(config->spec);
}

void InMemoryBuckets::follow_all(bool known, Instant now) {
  for (auto it = tables_.begin(); it != tables_.end();) {
    it = has_ended(it->first, it->second) ? tables_.erase(it) : std::next(it);
  }
  for (const auto& [name, config] : store_.limits()) {
    follow_limit(config, known, now);
  }
  const auto follow_policy = [&](const ConfigRecord& config) { follow_limit(config, known, now); };
  store_.key_limits().for_each(follow_policy);
  store_.key_groups().for_each(follow_policy);
}

void InMemoryBuckets::follow(const std::string& limit, Instant now) {
  const auto table = tables_.find(limit);
  if (table != tables_.end() && has_ended(limit, table->second)) {
    tables_.erase(table);
  } else if (const ConfigRecord* config = store_.limit(limit)) {
    follow_limit(*config, true, now);
  }
}

void InMemoryBuckets::follow_limit(const ConfigRecord& config, bool known, Instant now) {
  if (!is_in_memory(config.spec)) {
    return;
  }
  const std::string& name = config.spec.name;
  const auto table = tables_.find(name);
  if (table == tables_.end()) {
    bucket::KeyBuckets keys = logged(config.spec, known, now);
    tables_.edit().emplace(name, Table{.keys = std::move(keys)});
  } else if (!keeps_buckets(table->second.spec, config.spec)) {
    cut(table->second, name, now);
    table->second.keys = logged(config.spec, known, now);
  }
  Table& ours = tables_.find(name)->second;
  ours.config = &config;
  ours.spec = config.spec;
  ours.keys.allow(static_cast<std::size_t>(config.spec.max_keys));
}

// Null also if the limit's `per` has changed since the key was logged.
const LoggedBuckets::Limit* InMemoryBuckets::logged_table(const LedgerId& bucket) const {
  const ConfigRecord* config = store_.limit(bucket.limit);
  const bool fits = config == nullptr || config->spec.per_key != KeySpace::is_whole(bucket.key);
  return fits ? store_.buckets().find(bucket.limit, bucket.key) : nullptr;
}

void InMemoryBuckets::follow_key(const LedgerId& bucket, Instant now) {
  const auto table = tables_.find(bucket.limit);
  const LoggedBuckets::Limit* known = logged_table(bucket);
  if (table != tables_.end() && known != nullptr) {
    const base::TimePoint shards_now(clock_.stamp(now));
    place(table->second.keys, table->second.spec, bucket.key,
          known->keys.spent(bucket.key, shards_now), now);
  }
}

void InMemoryBuckets::follow_move(const KeyMove& move, Instant now) {
  const KeyHash& key = move.from.key;
  forget_key(move.from);
  const auto table = tables_.find(move.to);
  const LoggedBuckets::Limit* known = logged_table({.limit = move.to, .key = key});
  if (table != tables_.end() && known != nullptr && known->keys.contains(key)) {
    const bucket::Spent moved = known->keys.spent(key, base::TimePoint(clock_.stamp(now)));
    bucket::KeyBuckets& keys = table->second.keys;
    place(keys, table->second.spec, key, worse_of(moved, keys.spent(key, now.slow)), now);
  }
}

void InMemoryBuckets::forget_key(const LedgerId& bucket) {
  if (const auto table = tables_.find(bucket.limit); table != tables_.end()) {
    table->second.keys.erase(bucket.key);
  }
}

void InMemoryBuckets::reload(const std::string& limit, Instant now) {
  if (const auto table = tables_.find(limit); table != tables_.end()) {
    table->second.keys = logged(table->second.spec, true, now);
    table->second.keys.allow(static_cast<std::size_t>(table->second.spec.max_keys));
  }
}

void InMemoryBuckets::reload_all(base::Duration age, Instant now) {
  tables_.edit().clear();
  follow_all(true, now);
  // B7: a backup that follows a crash lacks the implicit limits that were spent before the crash.
  unbroken_since_ = now.slow - (bug_ == Bug::kThrottlesRestoredFull ? kAlways : age);
  const base::TimePoint shards_now(clock_.stamp(now));
  for (std::string& name : store_.buckets().names_from(bucket::kImplicitNames, kMaxImplicit)) {
    const LoggedBuckets::Limit* saved = store_.buckets().find(TableId(name));
    if (saved != nullptr && saved->implicit && !saved->ahead) {
      bucket::KeyBuckets keys(saved->keys.terms(), saved->keys.listing(SIZE_MAX, shards_now),
                              store_.max_keys(name), now.slow);
      const Tokens unminted = keys.terms().size - keys.terms().rate.over(unbroken(now));
      keys.raise_fresh({.spent = std::max(Tokens{}, unminted), .owed = {}}, now.slow);
      tables_.edit().emplace(std::move(name), Table{.keys = std::move(keys), .implicit = true});
    }
  }
}

// ---- state ----

std::size_t InMemoryBuckets::bytes() const {
  std::size_t sum = 0;
  for (const auto& [name, table] : tables_) {
    sum +=
        table.keys.size() * MemoryUse::kBucketBytes + (table.implicit ? MemoryUse::kTableBytes : 0);
  }
  return sum;
}

std::optional<Tokens> InMemoryBuckets::level(const LedgerId& bucket, Instant now) const {
  const auto found = tables_.find(bucket.limit);
  if (found == tables_.end()) {
    return std::nullopt;
  }
  if (awaiting_shares_.contains(bucket.limit)) {
    return Tokens{};
  }
  const auto& keys = found->second.keys;
  return std::min(std::max(Tokens{}, lender_.ceiling(bucket.key, keys.terms().size)),
                  keys.level(bucket.key, now.slow));
}

void InMemoryBuckets::check_invariants() const {
  for (const auto& [name, table] : tables_) {
    table.keys.check_invariants();
  }
  lender_.check_invariants();
}

}  // namespace brigade::node
