#include "node/store/logged_buckets.h"

#include <algorithm>
#include <iterator>

#include "base/check.h"
#include "base/coverage.h"
#include "bucket/limit_kind.h"
#include "node/types/key_space.h"

namespace brigade::node {
namespace {

base::TimePoint at(ShardTime stamp) {
  return base::TimePoint(stamp);
}

// Where the keys of a `per: key` limit begin: a limit's only bucket comes before them.
constexpr KeyHash kFirstKey{.high = 0, .low = 1};

// A walk over a table notes its keys in order, so they often come as one or two sorted runs. On two
// runs std::sort is at its slowest.
void sort_unique(std::vector<KeyHash>& keys) {
  const auto rest = std::is_sorted_until(keys.begin(), keys.end());
  if (!std::is_sorted(rest, keys.end())) {
    std::sort(rest, keys.end());
  }
  std::inplace_merge(keys.begin(), rest, keys.end());
  keys.erase(std::unique(keys.begin(), keys.end()), keys.end());
}

// What an implicit limit's name stands for, as others say.
bool sound(std::string_view name, const BucketTerms& terms) {
  bucket::LimitSpec spec;
  spec.name = name;
  spec.per_key = true;
  spec.burst = terms.size;
  spec.rate = terms.rate;
  return bucket::kind_of(spec) == bucket::LimitKind::kPrepaid && bucket::validate(spec).has_value();
}

// `table` is null if the limit is not known. `implicit` is what its name stands for.
bool is_logged_ahead(const LoggedBuckets::Limit* table, std::string_view name,
                     const BucketTerms& implicit) {
  if (table == nullptr) {
    return sound(name, implicit);
  }
  const BucketTerms& terms = table->keys.terms();
  return table->ahead && terms.size != Tokens{} && (!table->implicit || terms == implicit);
}

}  // namespace

// ---- limits ----

template <class Act>
void LoggedBuckets::touch(Limits::value_type& named, const Act& act) {
  Limit& limit = named.second;
  const std::size_t before = limit.keys.size();
  act(limit.keys);
  keys_ += limit.keys.size() - before;
  changed_.try_emplace(named.first);
  if (limit.keys.size() != before) {
    resized_.insert(named.first);
  }
  if (limit.keys.take_restarted()) {
    limit.keys.for_each([&](const KeyHash& key) { write(named, key); });
  }
}

bool LoggedBuckets::declare(std::string_view limit, const Terms& terms, ShardTime now) {
  auto found = limits_.find(TableId(limit, terms.per_key));
  if (found == limits_.end()) {
    if (terms.implicit && implicit_ >= kMaxImplicit) {
      return false;
    }
    found = limits_.edit()
                .try_emplace(Name(limit, terms.per_key),
                             Limit{.keys = bucket::KeyBuckets(terms.bucket, {}, at(now))})
                .first;
  }
  resized_.insert(found->first);
  Limit& known = found->second;
  implicit_ += terms.implicit && !known.implicit ? 1 : 0;
  implicit_ -= !terms.implicit && known.implicit ? 1 : 0;
  known.implicit = terms.implicit;
  known.ahead = terms.ahead;
  touch(*found, [&](bucket::KeyBuckets& keys) {
    const std::vector<KeyHash> others = keys.change(terms.bucket, at(now), terms.debt);
    std::vector<KeyHash>& changed = changed_[found->first];
    changed.insert(changed.end(), others.begin(), others.end());
    known.unseen_owed = keeps_records() ? keys.fresh(at(now)).owed : keys.most_owed(at(now));
  });
  return true;
}

void LoggedBuckets::end(std::string_view limit, bool per_key, ShardTime now, Rate rate) {
  const auto found = limits_.find(TableId(limit, per_key));
  if (found != limits_.end()) {
    const Rate last = found->second.keys.terms().rate;
    const bool ahead = found->second.ahead;  // so that shard time goes on until it has drained
    declare(limit,
            {.per_key = per_key,
             .ahead = ahead,
             .bucket = {.rate = last > Rate{} ? last : rate, .size = {}}},
            now);
    if (found->second.keys.as_new(at(now))) {
      erase(found);
    }
  }
}

bool LoggedBuckets::begin_window(std::string_view limit, bool per_key, std::int64_t window,
                                 ShardTime now) {
  usage_.begin_window(limit, window);
  const auto found = limits_.find(TableId(limit, per_key));
  if (found == limits_.end() || (window != 0 && window <= found->second.window)) {
    return false;
  }
  const bool known = window != 0 && found->second.window != 0;
  found->second.window = window;
  touch(*found, [&](bucket::KeyBuckets& keys) {
    if (known) {
      keys.refill(at(now));
    }
  });
  return true;
}

void LoggedBuckets::erase(Limits::iterator limit) {
  keys_ -= limit->second.keys.size();
  implicit_ -= limit->second.implicit ? 1 : 0;
  if (limit->second.mixed_until != 0) {
    mixed_.erase(limit->first.first);
  }
  changed_.try_emplace(limit->first);
  resized_.insert(limit->first);
  limit->second.keys.for_each([&](const KeyHash& key) { write(*limit, key); });
  limits_.erase(limit);
}

void LoggedBuckets::drop(std::string_view limit, bool per_key) {
  if (const auto found = limits_.find(TableId(limit, per_key)); found != limits_.end()) {
    erase(found);
  }
}

void LoggedBuckets::load(std::string_view limit, bool per_key, const bucket::KeyListing& listing,
                         ShardTime now) {
  const auto found = limits_.find(TableId(limit, per_key));
  if (found == limits_.end()) {
    return;
  }
  found->second.unseen_owed = keeps_records() ? listing.fresh.owed : found->second.unseen_owed;
  touch(*found, [&](bucket::KeyBuckets& keys) {
    const auto old = std::exchange(keys, {keys.terms(), listing, SIZE_MAX, at(now)});
    const bool keeps =
        !found->second.may_forget(listing.fresh) && bug_ != Bug::kMixedRecordUnlisted;
    old.for_each([&](const KeyHash& key) {
      write(*found, key);
      if (keeps && !keys.contains(key)) {
        keys.set(key, listing.fresh, at(now));
      }
    });
    keys.for_each([&](const KeyHash& key) { write(*found, key); });
  });
}

void LoggedBuckets::forget_owed(const std::string& name, ShardTime now) {
  for (const bool per_key : {false, true}) {
    const Limit* const known = find(TableId(name, per_key));
    if (known != nullptr && known->keys.most_owed(base::TimePoint(now)) > Tokens{}) {
      bucket::KeyListing all = known->keys.listing(SIZE_MAX, at(now), forgets_);
      all.fresh.owed = {};
      for (bucket::KeyListing::Key& one : all.keys) {
        one.spent.owed = {};
      }
      load(name, per_key, all, now);
    }
  }
}

// Nodes had shares of this limit until now, and minted: what they spent drains from here on.
void LoggedBuckets::take_back(const std::string& name, Tokens spent, ShardTime now) {
  const LedgerId whole = whole_of(name);
  const Limit* known = find(name, whole.key);
  if (known == nullptr || bug_ == Bug::kPartsStillOut) {
    return;
  }
  COVERED("a limit's one bucket begins when nodes' shares are back");
  const Tokens size = known->keys.terms().size;
  const Tokens inside = size > Tokens{} ? std::min(spent, size) : spent;
  set(whole, {.spent = inside, .owed = spent - inside}, now);
}

LedgerId LoggedBuckets::whole_of(const std::string& limit) {
  return {.limit = limit, .key = KeySpace::whole(base::HashedName(limit))};
}

// ---- keys ----

const LoggedBuckets::Limit* LoggedBuckets::find(TableId table) const {
  const auto found = limits_.find(table);
  return found == limits_.end() ? nullptr : &found->second;
}

Tokens LoggedBuckets::level(const LedgerId& id, ShardTime now) const {
  const Limit* limit = find(id.limit, id.key);
  return limit == nullptr ? Tokens{} : limit->keys.level(id.key, at(now));
}

bool LoggedBuckets::spend(const LedgerId& id, Tokens amount, Tokens over, std::size_t max_keys,
                          ShardTime now) {
  const auto found = limits_.find(TableId(id));
  if (found == limits_.end() || amount <= Tokens{}) {
    return false;
  }
  const Limit& limit = found->second;
  // Looked at first: what is refused must change nothing, not even by rounding.
  if (amount > limit.keys.level(id.key, at(now)) + over ||
      (!limit.keys.contains(id.key) && !has_room(limit, max_keys))) {
    return false;
  }
  touch(*found, [&](bucket::KeyBuckets& keys) { keys.spend(id.key, amount, at(now)); });
  write(*found, id.key);
  return true;
}

void LoggedBuckets::put_back(const LedgerId& id, Tokens amount, ShardTime now) {
  const auto found = limits_.find(TableId(id));
  if (found != limits_.end() && amount > Tokens{} && found->second.keys.contains(id.key)) {
    const Tokens back = std::min(amount, found->second.keys.spent(id.key, at(now)).spent);
    touch(*found, [&](bucket::KeyBuckets& keys) { keys.put(id.key, amount, at(now)); });
    write(*found, id.key);
    usage_.count({id.limit, found->second.window, id.key, -back}, *this);
  }
}

void LoggedBuckets::set(const LedgerId& id, const bucket::Spent& spent, ShardTime now) {
  const auto found = limits_.find(TableId(id));
  if (found != limits_.end()) {
    Tokens& unseen = found->second.unseen_owed;
    unseen = keeps_records() ? unseen : std::max(unseen, spent.owed);
    touch(*found, [&](bucket::KeyBuckets& keys) { keys.set(id.key, spent, at(now)); });
    write(*found, id.key);
  }
}

std::vector<LedgerId> LoggedBuckets::sweep(LedgerId& next, const SweepBudget& budget,
                                           const LimitCatalog& catalog, ShardTime now) {
  std::vector<LedgerId> dropped;
  std::size_t most = std::min(budget.keys, keys_ + limits_.size());
  for (std::size_t visits = std::min(limits_.size(), budget.limits); visits > 0 && most > 0;
       --visits) {
    auto limit = limits_.edit().lower_bound(TableId(next.limit, next.key != KeyHash{}));
    if (limit == limits_.end()) {
      next = {};
      limit = limits_.begin();
    }
    const auto& [name, per_key] = limit->first;
    bucket::KeyBuckets& keys = limit->second.keys;
    const bool keeps =
        !limit->second.may_forget(keys.fresh(at(now))) && bug_ != Bug::kMixedRecordSwept;
    KeyHash from = name == next.limit && !keeps ? next.key : KeyHash{};
    const bucket::Forget forget = keys.empty() ? forgets_ : forgets_in(name, catalog);
    for (const KeyHash& key :
         keeps ? std::vector<KeyHash>() : keys.sweep(from, most, at(now), forget)) {
      COVERED("a key that is full again is dropped");
      --keys_;
      dropped.push_back({.limit = name, .key = key});
      write(*limit, key);
      resized_.insert(limit->first);
    }
    review_mixed(*limit);
    const auto following = std::next(limit);
    if (from != KeyHash{}) {
      next = {.limit = name, .key = from};
    } else if (following == limits_.end()) {
      next = {};
    } else {
      next = {.limit = following->first.first,
              .key = following->first.second ? kFirstKey : KeyHash{}};
    }
    const bool over = limit->second.implicit || limit->second.keys.terms().size == Tokens{};
    // Keys without a record may have spent from an open allowance (A7).
    const bool open = limit->second.allowance > Tokens{} && bug_ != Bug::kAllowanceSwept;
    if (over && !open && limit->second.keys.as_new(at(now))) {
      erase(limit);
    }
  }
  return dropped;
}

// ---- backups and restores ----

std::vector<std::string> LoggedBuckets::names_from(std::string_view from, std::size_t most) const {
  std::vector<std::string> names;
  const auto& all = limits_.map();
  for (auto one = all.lower_bound(TableId(from, false)); one != all.end() && names.size() < most;) {
    names.emplace_back(id_of(one->first).limit());
    one = all.lower_bound(TableId(TableId::behind_tables(names.back()), false));
  }
  return names;
}

void LoggedBuckets::raise_fresh(std::string_view limit, const bucket::Spent& spent, ShardTime now) {
  const auto found = limits_.find(TableId(limit));
  if (found != limits_.end() && spent != bucket::Spent{}) {
    found->second.unseen_owed = std::max(found->second.unseen_owed, spent.owed);
    touch(*found, [&](bucket::KeyBuckets& keys) { keys.raise_fresh(spent, at(now)); });
  }
}

void LoggedBuckets::erase_some(std::size_t most) {
  while (limits_.size() > 0 && limits_.begin()->second.keys.size() < most) {
    most -= limits_.begin()->second.keys.size() + 1;
    erase(limits_.begin());
  }
  if (limits_.size() == 0) {
    return;
  }
  std::vector<KeyHash> doomed;
  auto& named = *limits_.begin();
  named.second.keys.walk({}, [&](const KeyHash& key) {
    doomed.push_back(key);
    return doomed.size() < most;
  });
  touch(named, [&](bucket::KeyBuckets& keys) {
    for (const KeyHash& key : doomed) {
      keys.erase(key);
      write(named, key);
    }
  });
}

// ---- what is logged ahead ----

std::optional<LoggedBuckets::AheadView> LoggedBuckets::ahead(std::string_view limit,
                                                             const KeyHash& key,
                                                             const BucketTerms& implicit,
                                                             const LimitCatalog& catalog,
                                                             ShardTime now) const {
  const Limit* known = find(limit, key);
  std::optional<AheadView> view;  // written in place: a copy stalls the processor
  if (!is_logged_ahead(known, limit, implicit)) {
    return view;
  }
  view.emplace(AheadView{.terms = implicit, .level = implicit.size});
  if (known == nullptr) {
    view->room = has_room_for_implicit();
    return view;
  }
  view->terms = known->keys.terms();
  view->level = known->keys.level(key, base::TimePoint(now));
  view->credit = known->keys.prepaid(key);
  view->room = view->credit != nullptr || has_room(*known, catalog.max_keys(limit));
  view->owes = known->keys.owes(key, at(now));
  return view;
}

bool LoggedBuckets::spend_ahead(const AheadSpend& spend, const LimitCatalog& catalog,
                                const MetaRecord& meta) {
  if (spend.window != 0) {
    return begin_window(spend, catalog, meta);
  }
  const auto view =
      ahead(spend.ledger.limit, spend.ledger.key, spend.implicit, catalog, meta.stamp);
  if (view && spend.amount < Tokens{}) {
    put_back(spend.ledger, -spend.amount, meta.stamp);
    return true;
  }
  if (!view || !view->room || spend.amount == Tokens{}) {
    return false;
  }
  if (find(spend.ledger.limit, spend.ledger.key) == nullptr) {
    COVERED("the first key of a slow implicit limit");
    declare(spend.ledger.limit,
            {.per_key = true, .implicit = true, .ahead = true, .bucket = spend.implicit},
            meta.stamp);
  }
  const ConfigRecord* config = catalog.limit(spend.ledger.limit);
  const Tokens debt = config == nullptr ? Tokens{} : config->spec.debt();
  usage_.note_chunk(spend.ledger.limit, meta.stamp);
  return use(spend.ledger, spend.amount, overdraft(view->terms) + debt,
             catalog.max_keys(spend.ledger.limit), meta.stamp);
}

void LoggedBuckets::change_allowance(const AllowanceChange& change, ShardTime now) {
  if (change.amount > Tokens{}) {
    const Limit* const known = find(TableId(change.limit, change.per_key));
    const BucketTerms& terms = known != nullptr ? known->keys.terms() : change.implicit;
    if (!is_logged_ahead(known, change.limit, change.implicit) || change.amount > terms.size) {
      return;
    }
    if (known == nullptr && change.per_key && has_room_for_implicit()) {
      declare(change.limit,
              {.per_key = true, .implicit = true, .ahead = true, .bucket = change.implicit}, now);
    }
  }
  const auto found = limits_.find(TableId(change.limit, change.per_key));
  if (found == limits_.end()) {
    return;
  }
  const Tokens open = std::exchange(found->second.allowance, change.amount);
  touch(*found, [&](bucket::KeyBuckets& keys) {
    if (change.deduct) {
      usage_.note_deduction(change.limit, open);
      for (const KeyHash& key : keys.deduct(std::min(open, keys.terms().size), at(now))) {
        write(*found, key);
      }
    }
  });
}

void LoggedBuckets::log_spent(const LimitCredits& spent, ShardTime now) {
  const bool per_key = !spent.keys.empty() && !KeySpace::is_whole(spent.keys.front().key);
  const auto found = limits_.find(TableId(spent.limit, per_key));
  if (found == limits_.end() || found->second.allowance == Tokens{}) {
    return;
  }
  touch(*found, [&](bucket::KeyBuckets& keys) {
    for (const KeyCredit& one : spent.keys) {
      // An entry can say anything: no level may fall so far that it cannot be stored.
      const Tokens amount = std::min(one.amount, keys.level(one.key, at(now)) + keys.terms().size);
      if (amount > Tokens{} && KeySpace::is_whole(one.key) != per_key) {
        keys.spend(one.key, amount, at(now));
        write(*found, one.key);
        usage_.count({spent.limit, found->second.window, one.key, amount}, *this);
      }
    }
  });
}

std::vector<AllowanceChange> LoggedBuckets::allowances() const {
  std::vector<AllowanceChange> open;
  for (const auto& [name, limit] : limits_) {
    if (limit.allowance > Tokens{}) {
      open.push_back(
          {.limit = name.first, .per_key = name.second, .implicit = {}, .amount = limit.allowance});
    }
  }
  return open;
}

void LoggedBuckets::put_back(const std::vector<LimitCredits>& credits, ShardTime now) {
  for (const LimitCredits& limit : credits) {
    for (const KeyCredit& one : limit.keys) {
      put_back({.limit = limit.limit, .key = one.key}, one.amount, now);
    }
  }
}

void LoggedBuckets::forget_prepaid() const {
  for (const auto& [name, limit] : limits_) {
    limit.keys.forget_prepaid();
  }
}

// ---- records ----

BucketsRecord LoggedBuckets::record_of(const Limits::value_type& named) {
  return {.limit = named.first.first,
          .per_key = named.first.second,
          .implicit = named.second.implicit,
          .ahead = named.second.ahead,
          .unseen_owed = named.second.unseen_owed,
          .window = named.second.window,
          .base = named.second.keys.base(),
          .allowance = named.second.allowance,
          .mixed_until = named.second.mixed_until};
}

void LoggedBuckets::take_writes(const Codec& codec, std::vector<RecordWrite>& writes) {
  const auto add = [&](const StateRecord& record, bool there) {
    writes.push_back(there ? write_of(record, codec) : RecordWrite{.key = record_key(record)});
  };
  for (const auto& [limit, key] : usage_.changed_carriers(*this)) {
    changed_[Name(limit, !KeySpace::is_whole(key))].push_back(key);
  }
  for (auto& [name, keys] : std::exchange(changed_, {})) {
    const auto found = limits_.find(name);
    const bool known = found != limits_.end();
    add(known ? record_of(*found) : BucketsRecord{.limit = name.first, .per_key = name.second},
        known);
    sort_unique(keys);
    if (keys.size() > writes.size()) {
      writes.reserve(writes.size() + keys.size());
    }
    StateRecord record = BucketRecord{.id = {.limit = name.first, .key = {}}, .balance = {}};
    auto& one = std::get<BucketRecord>(record);
    for (const KeyHash& key : keys) {
      const bool there = known && found->second.keys.contains(key);
      one.id.key = key;
      one.balance = there ? found->second.keys.balance(key) : one.balance;
      one.tally = usage_.take_carried(name.first, key, there);
      add(record, there);
    }
  }
  usage_.take_writes(*this, codec, writes);
}

bool LoggedBuckets::visit_records(Position& from, std::size_t most,
                                  const RecordVisit& visit) const {
  auto named = limits_.map().lower_bound(TableId(from.limit, from.per_key));
  // The table may have been erased since the last call.
  if (named != limits_.end() && named->first != Name(from.limit, from.per_key)) {
    from = {};
  }
  for (bool begun = from.begun; named != limits_.end(); ++named, begun = false, from.key = {}) {
    const auto& [limit, per_key] = named->first;
    const bucket::KeyBuckets& keys = named->second.keys;
    if (!begun && most > 0) {
      visit(record_of(*named));
      --most;
      begun = true;
    }
    bool full = !begun;
    keys.walk(from.key, [&, &name = limit](const KeyHash& key) {
      full = full || most == 0;
      if (full) {
        from.key = key;
        return false;
      }
      visit(BucketRecord{.id = {.limit = name, .key = key},
                         .balance = keys.balance(key),
                         .tally = usage_.carried(name, key)});
      --most;
      return true;
    });
    if (full) {
      from = {.limit = limit, .per_key = per_key, .begun = begun, .key = from.key};
      return true;
    }
  }
  return false;
}

bool LoggedBuckets::restore(const BucketsRecord& record) {
  if (!bucket::KeyBuckets::consistent(record.base) ||
      !limits_.edit()
           .try_emplace(Name(record.limit, record.per_key),
                        Limit{.implicit = record.implicit,
                              .ahead = record.ahead,
                              .unseen_owed = record.unseen_owed,
                              .window = record.window,
                              .keys = bucket::KeyBuckets(record.base),
                              .allowance = record.allowance,
                              .mixed_until = record.mixed_until})
           .second) {
    return false;
  }
  implicit_ += record.implicit ? 1 : 0;
  if (record.mixed_until != 0) {
    mixed_.insert(record.limit);
  }
  resized_.emplace(record.limit, record.per_key);
  return true;
}

bool LoggedBuckets::restore(const BucketRecord& record) {
  const auto found = limits_.find(TableId(record.id.limit, !KeySpace::is_whole(record.id.key)));
  if (found == limits_.end() || !found->second.keys.restore(record.id.key, record.balance)) {
    return false;
  }
  ++keys_;
  return record.tally.period == 0 || usage_.restore_carried(record.id, record.tally);
}

void LoggedBuckets::check_invariants() const {
  std::size_t keys = 0;
  std::size_t mixed = 0;
  for (const auto& [name, limit] : limits_) {
    limit.keys.check_invariants();
    keys += limit.keys.size();
    if (limit.mixed_until != 0) {
      BRIGADE_CHECK(name.second && !id_of(name).is_of_key() && mixed_.contains(name.first));
      ++mixed;
    }
  }
  BRIGADE_CHECK(keys == keys_ && mixed == mixed_.size());
  usage_.check_invariants();
}

}  // namespace brigade::node
