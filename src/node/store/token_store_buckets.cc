// Buckets that an owner decides: how they follow their limits, and what is spent ahead of them.
#include <algorithm>
#include <optional>
#include <string>
#include <string_view>

#include "base/coverage.h"
#include "node/store/token_store.h"
#include "node/types/key_space.h"

namespace brigade::node {
namespace {

// While nodes have shares still, all of the limit's one bucket counts as spent, however long.
constexpr bucket::Spent kNothingLeft{.spent = Tokens::micro(Tokens::kMaxMicro), .owed = {}};

LoggedBuckets::Terms terms_of(const bucket::LimitSpec& spec) {
  return {.per_key = spec.per_key,
          .ahead = logs_ahead(spec),
          .bucket = {.rate = spec.steady_rate(), .size = spec.burst},
          .debt = spec.debt()};
}

LedgerId whole_of(const std::string& limit) {
  return {.limit = limit, .key = KeySpace::whole(base::HashedName(limit))};
}

// What an implicit limit's name stands for, as others say.
bool sound(std::string_view name, const BucketTerms& terms) {
  bucket::LimitSpec spec;
  spec.name = name;
  spec.per_key = true;
  spec.burst = terms.size;
  spec.rate = terms.rate;
  return logs_ahead(spec) && bucket::validate(spec).has_value();
}

}  // namespace

bool logs_ahead(const bucket::LimitSpec& spec) {
  return spec.is_owned() && spec.fills_slowly();
}

std::size_t TokenStore::max_keys(std::string_view limit) const {
  const ConfigRecord* config = this->limit(limit);
  static const bucket::LimitSpec kImplicit;
  return static_cast<std::size_t>((config != nullptr ? &config->spec : &kImplicit)->max_keys);
}

// ---- limits that change (protocol 4.4 to 4.7) ----

bool TokenStore::keeps_buckets(const bucket::LimitSpec& from, const bucket::LimitSpec& to) {
  return from.mode == to.mode && from.per_key == to.per_key && from.is_spread() == to.is_spread() &&
         from.rate == to.rate && from.burst == to.burst && from.window == to.window;
}

void TokenStore::change_buckets(const bucket::LimitSpec* before, const bucket::LimitSpec* after) {
  const std::string& name = (after != nullptr ? after : before)->name;
  const bool was_spread = before != nullptr && before->is_spread();
  const bool is_spread = after != nullptr && after->is_spread();
  if (before != nullptr && !was_spread &&
      (after == nullptr || is_spread || after->per_key != before->per_key)) {
    buckets_.end(name, before->per_key, meta_.stamp, before->rate);
  }
  const bool winds_down = was_spread && !is_spread && is_home(name);
  if (winds_down) {
    buckets_.declare(name, {.bucket = {.rate = before->rate, .size = {}}}, meta_.stamp);
  }
  if (after != nullptr && after->blocked() && !winds_down) {
    buckets_.end(name, after->per_key, meta_.stamp, before != nullptr ? before->rate : Rate{});
  } else if (after != nullptr && !after->blocked() && !is_spread) {
    buckets_.declare(name, terms_of(*after), meta_.stamp);
    if (before == nullptr || before->window != after->window) {
      buckets_.begin_window(name, after->per_key, 0, meta_.stamp);
    }
  }
  const bool other_window =
      before != nullptr && after != nullptr && before->window != after->window;
  if (other_window && after->blocked() && meta_.version >= kFreshWindowVersion) {
    buckets_.begin_window(name, after->per_key, 0, meta_.stamp);  // its number means another kind
  }
  if (bug_ == Bug::kOwedForgotten) {
    forget_owed(name);
  }
  if (winds_down) {
    if (bug_ != Bug::kPartsStillOut) {
      buckets_.set(whole_of(name), kNothingLeft, meta_.stamp);
    }
    configure_ledger(name, Rate{}, Tokens{});
  }
  if (is_spread && is_home(name)) {
    share_out(*after);
  }
}

std::int64_t TokenStore::window_of(const std::string& limit, const KeyHash& key) const {
  const LoggedBuckets::Limit* known = buckets_.find(limit, key);
  return known == nullptr ? 0 : known->window;
}

// A key gets terms of its own, or has its limit's again: what was spent goes along.
void TokenStore::move_bucket(const KeyHash& key, const bucket::LimitSpec& from,
                             const bucket::LimitSpec& to) {
  const LedgerId next{.limit = to.name, .key = key};
  const base::TimePoint now(meta_.stamp);
  LoggedBuckets::Terms terms = terms_of(to);
  if (to.blocked()) {
    terms.ahead = true;  // so that shard time goes on until it has drained
    terms.bucket = {.rate = from.rate, .size = {}};
  }
  if (buckets_.find(to.name, key) == nullptr) {
    buckets_.declare(to.name, terms, meta_.stamp);
  }
  const std::int64_t window = std::max(window_of(from.name, key), window_of(to.name, key));
  if (window != 0 && meta_.version >= kFreshWindowVersion) {
    // One of both may not have heard yet that it has begun.
    buckets_.begin_window(from.name, true, window, meta_.stamp);
    if (!to.blocked()) {
      buckets_.begin_window(to.name, true, window, meta_.stamp);
    }
  }
  bucket::Spent spent;
  if (const LoggedBuckets::Limit* known = buckets_.find(from.name, key)) {
    bucket::KeyBuckets alone(known->keys.terms(), known->keys.spent(key, now), now);
    alone.change(terms.bucket, now, terms.debt);
    spent = alone.fresh(now);
  }
  if (bug_ == Bug::kKeyFromFull) {
    spent = {};
  }
  buckets_.set(next, spent, meta_.stamp);
  if (KeyLimits::is_one(from.name)) {
    buckets_.drop(from.name, true);
  }
  const LedgerId last{.limit = from.name, .key = key};
  forget_refunds(last);
  reservations_.move(last, next);
}

void TokenStore::forget_owed(const std::string& name) {
  for (const bool per_key : {false, true}) {
    const KeyHash any{.high = per_key ? 1U : 0U, .low = 0};
    const LoggedBuckets::Limit* const known = buckets_.find(name, any);
    if (known != nullptr && known->keys.most_owed(base::TimePoint(meta_.stamp)) > Tokens{}) {
      bucket::KeyListing all = known->keys.listing(SIZE_MAX, base::TimePoint(meta_.stamp));
      all.fresh.owed = {};
      for (bucket::KeyListing::Key& one : all.keys) {
        one.spent.owed = {};
      }
      buckets_.load(name, per_key, all, meta_.stamp);
    }
  }
}

void TokenStore::share_out(const bucket::LimitSpec& spec) {
  const LedgerId shares{.limit = spec.name, .key = {}};
  if (ledgers_.contains(shares)) {
    configure_ledger(spec.name, spec.rate, spec.burst);
  } else {
    const LedgerId whole = whole_of(spec.name);
    const LoggedBuckets::Limit* known = buckets_.find(spec.name, whole.key);
    const bucket::Spent spent = known == nullptr
                                    ? bucket::Spent{}
                                    : known->keys.spent(whole.key, base::TimePoint(meta_.stamp));
    const auto made =
        ledgers_.emplace(shares, Ledger(spec.rate, spec.burst, spent, meta_.stamp)).first;
    touch(LedgerRecord{.id = shares, .ledger = made->second});
  }
  buckets_.drop(spec.name, false);  // the ledger knows it from now on
}

// Nodes had shares of this limit until now, and minted: what they spent drains from here on.
void TokenStore::take_back(const std::string& name, Tokens spent) {
  const LedgerId whole = whole_of(name);
  const LoggedBuckets::Limit* known = buckets_.find(name, whole.key);
  if (known == nullptr || bug_ == Bug::kPartsStillOut) {
    return;
  }
  COVERED("a limit's one bucket begins when nodes' shares are back");
  const Tokens size = known->keys.terms().size;
  const Tokens inside = size > Tokens{} ? std::min(spent, size) : spent;
  buckets_.set(whole, {.spent = inside, .owed = spent - inside}, meta_.stamp);
}

bool TokenStore::shares_outstanding(const std::string& limit) const {
  const ConfigRecord* config = this->limit(limit);
  return config != nullptr && !config->spec.is_spread() && !config->spec.per_key &&
         bug_ != Bug::kPartsStillOut && ledgers_.contains({.limit = limit, .key = {}});
}

// What their owner had in memory of limits that change now.
void TokenStore::load_buckets(const Configure& command) {
  put_back(command.credits);
  for (const LimitBuckets& one : command.buckets) {
    const ConfigRecord* config = limit(one.limit);
    const bool in_memory = config != nullptr && config->spec.is_owned() &&
                           !logs_ahead(config->spec) && config->spec.per_key == one.per_key &&
                           bug_ != Bug::kSlowFromFull;
    if (in_memory && !one.part) {
      buckets_.load(one.limit, one.per_key, one.buckets, meta_.stamp);
    }
    for (const bucket::KeyListing::Key& key : one.buckets.keys) {
      if (in_memory && one.part) {
        buckets_.set({.limit = one.limit, .key = key.key}, key.spent, meta_.stamp);
      }
    }
  }
}

// ---- what is logged ahead ----

std::optional<TokenStore::AheadView> TokenStore::ahead(std::string_view limit, const KeyHash& key,
                                                       const BucketTerms& implicit,
                                                       ShardTime now) const {
  const LoggedBuckets::Limit* known = buckets_.find(limit, key);
  if (known == nullptr) {
    if (!sound(limit, implicit)) {
      return std::nullopt;
    }
    return AheadView{.terms = implicit,
                     .level = implicit.size,
                     .credit = nullptr,
                     .room = buckets_.has_room_for_implicit()};
  }
  const BucketTerms& terms = known->keys.terms();
  if (!known->ahead || terms.size == Tokens{} || (known->implicit && terms != implicit)) {
    return std::nullopt;
  }
  bucket::Prepaid* credit = known->keys.prepaid(key);
  return AheadView{.terms = terms,
                   .level = known->keys.level(key, base::TimePoint(now)),
                   .credit = credit,
                   .room = credit != nullptr || buckets_.has_room(*known, max_keys(limit))};
}

bool TokenStore::begin_window(const AheadSpend& spend) {
  const std::string& name = spend.ledger.limit;
  const ConfigRecord* config = limit(name);
  if (config != nullptr && bug_ == Bug::kWindowAgain) {
    buckets_.begin_window(name, config->spec.per_key, 0, meta_.stamp);
    buckets_.begin_window(name, config->spec.per_key, 1, meta_.stamp);
  }
  if (config == nullptr ||
      !buckets_.begin_window(name, config->spec.per_key, spend.window, meta_.stamp)) {
    return false;
  }
  if (meta_.version >= kFreshWindowVersion) {
    forget_owed(name);
  }
  return true;
}

bool TokenStore::spend_ahead(const AheadSpend& spend) {
  if (spend.window != 0) {
    return begin_window(spend);
  }
  const auto view = ahead(spend.ledger.limit, spend.ledger.key, spend.implicit, meta_.stamp);
  if (view && spend.amount < Tokens{}) {
    buckets_.put_back(spend.ledger, -spend.amount, meta_.stamp);
    return true;
  }
  if (!view || !view->room || spend.amount == Tokens{}) {
    return false;
  }
  if (buckets_.find(spend.ledger.limit, spend.ledger.key) == nullptr) {
    COVERED("the first key of a slow implicit limit");
    buckets_.declare(spend.ledger.limit,
                     {.per_key = true, .implicit = true, .ahead = true, .bucket = spend.implicit},
                     meta_.stamp);
  }
  const ConfigRecord* config = limit(spend.ledger.limit);
  const Tokens debt = config == nullptr ? Tokens{} : config->spec.debt();
  return buckets_.spend(spend.ledger, spend.amount, LoggedBuckets::overdraft(view->terms) + debt,
                        max_keys(spend.ledger.limit), meta_.stamp);
}

void TokenStore::sweep_buckets(std::size_t spends) {
  for (const LedgerId& key : buckets_.sweep(meta_.swept, spends, meta_.stamp)) {
    forget_refunds(key);
  }
  touch(meta_);
}

void TokenStore::put_back(const std::vector<LimitCredits>& credits) {
  for (const LimitCredits& limit : credits) {
    for (const KeyCredit& one : limit.keys) {
      buckets_.put_back({.limit = limit.limit, .key = one.key}, one.amount, meta_.stamp);
    }
  }
}

Outcome TokenStore::apply_one(std::uint64_t, const SpendAhead& command) {
  advance(command.stamp);
  sweep_buckets(command.spends.size());
  Outcome outcome;
  outcome.changes.reserve(command.spends.size());
  for (const AheadSpend& spend : command.spends) {
    outcome.changes.push_back(spend_ahead(spend) ? Applied::kDone : Applied::kRefused);
  }
  return outcome;
}

// A handover binds only the replica that leads next, by where it is in the log; what was spent
// ahead for nothing comes back whoever that is: its leader spends nothing of it from here on.
Outcome TokenStore::apply_one(std::uint64_t, const Handover& command) {
  advance(command.stamp);
  put_back(command.credits);
  return {};
}

}  // namespace brigade::node
