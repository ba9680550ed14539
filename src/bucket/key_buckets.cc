#include "bucket/key_buckets.h"

#include <algorithm>

#include "base/check.h"
#include "base/coverage.h"
#include "base/int128.h"

namespace brigade::bucket {
namespace {

// The meter starts over before readings could overflow: after 53 days at a million tokens per
// second and key.
constexpr std::int64_t kMeterMax = std::int64_t{1} << 62;
// It also starts over when deductions have turned it back this far.
constexpr std::int64_t kMeterMin = -Tokens::kMaxMicro;
// Nobody has spent more, with all that is owed.
constexpr std::int64_t kSpentMax = 2 * Tokens::kMaxMicro;

std::int64_t rounded_up(const KeyBuckets::Meter& meter) {
  return meter.whole + (meter.fraction > 0 ? 1 : 0);
}

std::int64_t owed_by(const KeyMap<std::int64_t>& owed, const KeyHash& key) {
  const std::int64_t* found = owed.empty() ? nullptr : owed.find(key);
  return found == nullptr ? 0 : *found;
}

bool may_forget(const Spent& own, const Spent& fresh, Forget forget) {
  return forget != Forget::kAsFull ? own == fresh
                                   : own.spent <= fresh.spent && own.owed <= fresh.owed;
}

}  // namespace

KeyBuckets::KeyBuckets(const BucketTerms& terms, const Spent& fresh, TimePoint now)
    : base_{.terms = terms,
            .meter = {.whole = 0, .fraction = 0, .at = now},
            .fresh = {.full_at = fresh.spent.micro(), .owed = fresh.owed.micro()},
            .most_spent = std::max(terms.size, fresh.spent).micro()} {
  BRIGADE_CHECK(consistent(base_));
}

KeyBuckets::KeyBuckets(const BucketTerms& terms, const KeyListing& listing, std::size_t max_keys,
                       TimePoint now)
    : KeyBuckets(terms, listing.fresh, now) {
  allow(max_keys);
  for (const KeyListing::Key& one : listing.keys) {
    set(one.key, one.spent, now);
  }
}

bool KeyBuckets::consistent(const Base& base) {
  const auto within = [](std::int64_t value, std::int64_t most) {
    return value >= 0 && value <= most;
  };
  const auto is_reading = [](std::int64_t value, std::int64_t most) {
    return value >= kMeterMin && value <= most;
  };
  return base.terms.rate >= Rate{} && within(base.terms.size.micro(), Tokens::kMaxMicro) &&
         is_reading(base.meter.whole, kMeterMax + kSpentMax) &&
         within(base.meter.fraction, base::Minted::kFractions - 1) &&
         is_reading(base.fresh.full_at, base.meter.whole + kSpentMax) &&
         within(base.fresh.owed, kSpentMax) && within(base.most_spent, kSpentMax);
}

// ---- the meter ----

KeyBuckets::Meter KeyBuckets::meter_at(TimePoint now) const {
  const Meter& meter = base_.meter;
  if (now <= meter.at) {
    return meter;
  }
  const Rate& rate = base_.terms.rate;
  const std::int64_t elapsed = (now - meter.at).count();
  base::Wide units = static_cast<base::Wide>(rate.nano_per_second()) * elapsed + meter.fraction;
  if (rate.parts() != 0) {
    units += (static_cast<base::Wide>(rate.parts()) * elapsed) >> Rate::kPartBits;
  }
  const auto minted = base::Minted::of(units);
  // Beyond this every bucket is full whatever it had.
  const base::Wide most = kMeterMax + kSpentMax - std::min(meter.whole, kMeterMax + kSpentMax);
  return {.whole = meter.whole + static_cast<std::int64_t>(std::min(minted.micro, most)),
          .fraction = minted.fraction,
          .at = now};
}

void KeyBuckets::advance(TimePoint now) {
  if (now > base_.meter.at) {
    base_.meter = meter_at(now);
    if (base_.meter.whole > kMeterMax) {
      restart();
    }
  }
}

[[gnu::noinline]] void KeyBuckets::restart() {
  COVERED("key meter starts over");
  restarted_ = true;
  const std::int64_t start = base_.meter.whole;
  base_.meter.fraction = 0;  // given up, so that a full bucket stays full
  const auto moved = [&](const Balance& balance) {
    const Balance now = settled(balance, base_.meter);
    return Balance{.full_at = now.full_at - start, .owed = now.owed};
  };
  KeyMap<std::int64_t> owed;
  buckets_.for_each([&](const KeyHash& key, Bucket& bucket) {
    const Balance after = moved(balance(key));
    bucket.full_at = after.full_at;
    if (after.owed > 0) {
      owed.insert(key, after.owed);
    }
  });
  owed_ = std::move(owed);
  base_.fresh = moved(base_.fresh);
  base_.meter.whole = 0;
}

// ---- balances ----

std::int64_t KeyBuckets::raw_level(std::int64_t full_at, const Meter& meter) const {
  return base_.terms.size.micro() - std::max<std::int64_t>(0, full_at - meter.whole);
}

// What was minted into the full bucket has paid for what it owed. The meter's fraction stays with a
// full bucket: else its last token could not be spent before the next micro-token, which may take
// seconds.
KeyBuckets::Balance KeyBuckets::settled(const Balance& balance, const Meter& meter) {
  const std::int64_t paid = std::max<std::int64_t>(0, meter.whole - balance.full_at);
  return {.full_at = std::max(balance.full_at, meter.whole),
          .owed = std::max<std::int64_t>(0, balance.owed - paid)};
}

Spent KeyBuckets::spent(const Balance& balance, const Meter& meter) {
  return {.spent = Tokens::micro(std::max<std::int64_t>(0, balance.full_at - meter.whole)),
          .owed = Tokens::micro(settled(balance, meter).owed)};
}

KeyBuckets::Balance KeyBuckets::balance(const KeyHash& key) const {
  const Bucket* bucket = buckets_.find(key);
  if (bucket == nullptr) {
    return base_.fresh;
  }
  return {.full_at = bucket->full_at, .owed = owed_by(owed_, key)};
}

void KeyBuckets::write(Bucket& bucket, const KeyHash& key, const Balance& balance) {
  bucket.full_at = balance.full_at;
  if (balance.owed <= 0) {
    if (!owed_.empty()) {
      owed_.erase(key);
    }
  } else if (!owed_.insert(key, balance.owed)) {
    *owed_.find(key) = balance.owed;
  }
}

bool KeyBuckets::write(const KeyHash& key, const Balance& balance) {
  Bucket* bucket = buckets_.find(key);
  if (bucket == nullptr) {
    if (buckets_.size() >= max_keys_) {
      return false;
    }
    buckets_.insert(key, {});
    bucket = buckets_.find(key);
  }
  write(*bucket, key, balance);
  return true;
}

void KeyBuckets::lower_fresh(const Balance& balance) {
  COVERED("the fresh bucket falls to what a key has for which there is no room");
  base_.fresh = settled(base_.fresh, base_.meter);
  base_.fresh.full_at = std::max(base_.fresh.full_at, balance.full_at);
  base_.fresh.owed = std::max(base_.fresh.owed, balance.owed);
}

// ---- takes ----

KeyBuckets::Outcome KeyBuckets::judge(std::int64_t raw, Tokens cost, Tokens floor) const {
  const Tokens level = Tokens::micro(std::max<std::int64_t>(raw, 0));
  if (cost == Tokens{}) {
    return {Verdict::kTaken, level, Duration::zero()};
  }
  if (Tokens::micro(raw) - cost < floor) {
    const bool never = cost + floor > base_.terms.size;
    return {Verdict::kShort, level,
            never ? Duration::max() : base_.terms.rate.time_for(cost + floor - Tokens::micro(raw))};
  }
  return {Verdict::kTaken, level - cost, Duration::zero()};
}

[[gnu::flatten]] KeyBuckets::Outcome KeyBuckets::take(const KeyHash& key, Tokens cost, Tokens floor,
                                                      TimePoint now) {
  advance(now);
  Bucket* bucket = buckets_.find(key);
  const std::int64_t full_at = bucket == nullptr ? base_.fresh.full_at : bucket->full_at;
  Outcome outcome = judge(raw_level(full_at, base_.meter), cost, floor);
  const bool spends = outcome.verdict == Verdict::kTaken && cost != Tokens{};
  if (spends && bucket != nullptr && owed_.empty()) {
    bucket->full_at = std::max(full_at, base_.meter.whole) + cost.micro();
  } else if (spends && !spend(key, cost, now)) {
    outcome.verdict = Verdict::kTooManyKeys;
    outcome.level += cost;
  }
  return outcome;
}

KeyBuckets::Outcome KeyBuckets::peek(const KeyHash& key, Tokens cost, Tokens floor,
                                     TimePoint now) const {
  const Bucket* bucket = buckets_.find(key);
  const std::int64_t full_at = bucket == nullptr ? base_.fresh.full_at : bucket->full_at;
  Outcome outcome = judge(raw_level(full_at, meter_at(now)), cost, floor);
  if (outcome.verdict != Verdict::kTaken) {
    return outcome;
  }
  outcome.level += cost;
  if (bucket == nullptr && buckets_.size() >= max_keys_) {
    outcome.verdict = Verdict::kTooManyKeys;
  }
  return outcome;
}

[[gnu::noinline]] bool KeyBuckets::spend(const KeyHash& key, Tokens amount, TimePoint now) {
  advance(now);
  Balance after = settled(balance(key), base_.meter);
  after.full_at += amount.micro();
  return write(key, after);
}

void KeyBuckets::put(const KeyHash& key, Tokens amount, TimePoint now) {
  advance(now);
  if (Bucket* bucket = buckets_.find(key)) {
    Balance after = settled(balance(key), base_.meter);
    after.full_at = std::max(base_.meter.whole, after.full_at - amount.micro());
    write(*bucket, key, after);
  }
}

void KeyBuckets::cut(const KeyHash& key, Tokens ceiling, TimePoint now) {
  advance(now);
  Balance after = settled(balance(key), base_.meter);
  const std::int64_t lowest =
      rounded_up(base_.meter) + (base_.terms.size - std::max(ceiling, Tokens{})).micro();
  if (after.full_at >= lowest) {
    return;
  }
  after.full_at = lowest;
  if (!write(key, after)) {
    lower_fresh(after);
  }
}

void KeyBuckets::set(const KeyHash& key, const Spent& spent, TimePoint now) {
  advance(now);
  // A full bucket is full: the meter's fraction stays with it.
  const bool full = spent.spent == Tokens{};
  const Balance after{
      .full_at = full ? base_.meter.whole : rounded_up(base_.meter) + spent.spent.micro(),
      .owed = spent.owed.micro()};
  base_.most_spent = std::max(base_.most_spent, spent.spent.micro());
  if (!write(key, after)) {
    lower_fresh(after);
  }
}

void KeyBuckets::raise_fresh(const Spent& spent, TimePoint now) {
  advance(now);
  base_.most_spent = std::max(base_.most_spent, spent.spent.micro());
  lower_fresh({.full_at = base_.meter.whole + spent.spent.micro(), .owed = spent.owed.micro()});
}

// ---- changes ----

// Of a balance that is settled: what it has under the terms that hold now, after others.
KeyBuckets::Balance KeyBuckets::changed(const Balance& before, Tokens size_before,
                                        Tokens debt) const {
  const std::int64_t size = base_.terms.size.micro();
  if (size == 0) {
    return {.full_at = before.full_at + before.owed, .owed = 0};  // it drains as one
  }
  const std::int64_t brought = std::max<std::int64_t>(0, size - size_before.micro());
  const std::int64_t paid = std::min(brought, before.owed);
  const std::int64_t full_at = before.full_at + paid;
  const std::int64_t lowest = size + debt.micro();
  const std::int64_t most = rounded_up(base_.meter) + lowest;
  // Rounded up: what is owed must not lack the meter's fraction.
  const std::int64_t over = full_at > most ? full_at - base_.meter.whole - lowest : 0;
  return {.full_at = std::min(full_at, most), .owed = before.owed - paid + over};
}

void KeyBuckets::mint(Tokens amount, TimePoint now) {
  advance(now);
  base_.meter.whole += amount.micro();
  if (base_.meter.whole > kMeterMax) {
    restart();
  }
}

std::vector<KeyHash> KeyBuckets::deduct(Tokens amount, TimePoint now) {
  advance(now);
  if (base_.meter.whole - amount.micro() < kMeterMin) {
    restart();
  }
  const std::int64_t size = base_.terms.size.micro();
  const auto deducted = [&](const Balance& before) {
    Balance after = settled(before, base_.meter);
    const std::int64_t level = size - (after.full_at - base_.meter.whole);
    after.full_at -= amount.micro() - std::clamp<std::int64_t>(level, 0, amount.micro());
    return after;
  };
  std::vector<KeyHash> touched;
  const std::int64_t runs_empty = base_.meter.whole + size - amount.micro();
  buckets_.for_each([&](const KeyHash& key, const Bucket& bucket) {
    if (bucket.full_at < base_.meter.whole || bucket.full_at > runs_empty) {
      touched.push_back(key);
    }
  });
  for (const KeyHash& key : touched) {
    write(key, deducted(balance(key)));
  }
  base_.fresh = deducted(base_.fresh);
  base_.meter.whole -= amount.micro();
  return touched;
}

void KeyBuckets::erase(const KeyHash& key) {
  buckets_.erase(key);
  owed_.erase(key);
}

std::vector<KeyHash> KeyBuckets::change(const BucketTerms& terms, TimePoint now, Tokens debt) {
  advance(now);
  const Tokens before = std::exchange(base_.terms, terms).size;
  std::vector<KeyHash> touched;
  const bool some_over = terms.size > Tokens{} && terms.size.micro() < base_.most_spent;
  if (some_over) {
    const std::int64_t most = base_.meter.whole + terms.size.micro();
    buckets_.for_each([&](const KeyHash& key, const Bucket& bucket) {
      if (bucket.full_at > most || owed_by(owed_, key) > 0) {
        touched.push_back(key);
      }
    });
  } else {
    owed_.for_each([&](const KeyHash& key, std::int64_t owed) {
      if (owed > 0) {
        touched.push_back(key);
      }
    });
  }
  base_.most_spent = terms.size > Tokens{} ? terms.size.micro() : base_.most_spent;
  const bool some_owe = !owed_.empty();
  for (const KeyHash& key : touched) {
    Bucket& bucket = *buckets_.find(key);
    const Balance own{.full_at = bucket.full_at, .owed = some_owe ? owed_by(owed_, key) : 0};
    const Balance after = changed(settled(own, base_.meter), before, debt);
    base_.most_spent = std::max(base_.most_spent, after.full_at - base_.meter.whole);
    write(bucket, key, after);
  }
  base_.fresh = changed(settled(base_.fresh, base_.meter), before, debt);
  base_.most_spent = std::max(base_.most_spent, base_.fresh.full_at - base_.meter.whole);
  return touched;
}

std::vector<KeyHash> KeyBuckets::sweep(KeyHash& from, std::size_t& most, TimePoint now,
                                       Forget forget,
                                       const std::function<bool(const KeyHash&)>& in_use) {
  const Meter meter = meter_at(now);
  const Spent fresh = spent(base_.fresh, meter);
  std::vector<KeyHash> dropped;
  KeyHash next;
  buckets_.walk(from, [&](const KeyHash& key, const Bucket& bucket) {
    if (most == 0) {
      next = key;
      return false;
    }
    --most;
    if (bucket.full_at - meter.whole <= fresh.spent.micro()) {
      const Balance own{.full_at = bucket.full_at, .owed = owed_by(owed_, key)};
      const bool kept = own.owed < 0 ? meter.whole < own.full_at - own.owed
                                     : own.owed > 0 && forget == Forget::kEqualUnlessOwed;
      if (!kept && may_forget(spent(own, meter), fresh, forget) && !(in_use && in_use(key))) {
        dropped.push_back(key);
      }
    }
    return true;
  });
  from = next;
  for (const KeyHash& key : dropped) {
    buckets_.erase(key);
    owed_.erase(key);
  }
  return dropped;
}

Tokens KeyBuckets::kept_for(const KeyHash& key, TimePoint now) const {
  const Balance own = balance(key);
  const std::int64_t until = own.full_at - std::min<std::int64_t>(own.owed, 0);
  const std::int64_t minted = contains(key) ? until - meter_at(now).whole : 0;
  return Tokens::micro(std::clamp<std::int64_t>(minted, 0, Tokens::kMaxMicro));
}

void KeyBuckets::keep(const KeyHash& key, Tokens minted) {
  if (minted > Tokens{} && contains(key)) {
    owed_.insert(key, -minted.micro());
  }
}

// ---- views ----

[[gnu::flatten]] Tokens KeyBuckets::level(const KeyHash& key, TimePoint now) const {
  return Tokens::micro(raw_level(balance(key).full_at, meter_at(now)));
}

Spent KeyBuckets::spent(const KeyHash& key, TimePoint now) const {
  return spent(balance(key), meter_at(now));
}

Spent KeyBuckets::fresh(TimePoint now) const {
  return spent(base_.fresh, meter_at(now));
}

Tokens KeyBuckets::most_owed(TimePoint now) const {
  const Meter meter = meter_at(now);
  Tokens most = spent(base_.fresh, meter).owed;
  owed_.for_each([&](const KeyHash& key, std::int64_t owed) {
    if (owed > most.micro()) {  // time only lowers what is owed
      most = std::max(most, spent(balance(key), meter).owed);
    }
  });
  return most;
}

KeyListing KeyBuckets::listing(std::size_t most, TimePoint now, Forget forget) const {
  const Meter meter = meter_at(now);
  KeyListing listing{.fresh = spent(base_.fresh, meter), .keys = {}};
  buckets_.for_each([&](const KeyHash& key, const Bucket&) {
    const Spent own = spent(balance(key), meter);
    if (!may_forget(own, listing.fresh, forget)) {
      listing.keys.push_back({.key = key, .spent = own});
    }
  });
  if (listing.keys.size() > most) {
    COVERED("a listing leaves out the fullest keys");
    const auto last = listing.keys.begin() + static_cast<std::ptrdiff_t>(most);
    std::nth_element(listing.keys.begin(), last, listing.keys.end(),
                     [](const auto& a, const auto& b) { return a.spent > b.spent; });
    for (auto left_out = last; left_out != listing.keys.end(); ++left_out) {
      listing.fresh.spent = std::max(listing.fresh.spent, left_out->spent.spent);
      listing.fresh.owed = std::max(listing.fresh.owed, left_out->spent.owed);
    }
    listing.keys.erase(last, listing.keys.end());
  }
  return listing;
}

Prepaid* KeyBuckets::prepaid(const KeyHash& key) const {
  const Bucket* bucket = buckets_.find(key);
  return bucket == nullptr ? nullptr : &bucket->prepaid;
}

void KeyBuckets::forget_prepaid() const {
  buckets_.for_each([](const KeyHash&, const Bucket& bucket) { bucket.prepaid = {}; });
}

bool KeyBuckets::restore(const KeyHash& key, const Balance& balance) {
  if (buckets_.contains(key) || balance.full_at < kMeterMin ||
      balance.full_at > base_.meter.whole + kSpentMax || balance.owed < -Tokens::kMaxMicro ||
      balance.owed > kSpentMax) {
    return false;
  }
  buckets_.insert(key, {.full_at = balance.full_at, .prepaid = {}});
  if (balance.owed != 0) {
    owed_.insert(key, balance.owed);
  }
  return true;
}

void KeyBuckets::check_invariants() const {
  BRIGADE_CHECK(consistent(base_));
  buckets_.check_invariants();
  owed_.for_each([&](const KeyHash& key, std::int64_t owed) {
    BRIGADE_CHECK(owed != 0 && buckets_.contains(key));
  });
}

}  // namespace brigade::bucket
