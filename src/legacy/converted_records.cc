#include "legacy/converted_records.h"

#include <algorithm>
#include <optional>
#include <sstream>
#include <utility>

#include "base/int128.h"
#include "bucket/limit_kind.h"
#include "node/store/logged_buckets.h"
#include "node/store/request_ids.h"
#include "wire/store_codec.h"

namespace brigade::legacy {
namespace {

using bucket::BucketTerms;
using bucket::LimitSpec;

// Of a limit outside its home shard: below every version that the home shard can have given.
constexpr node::Version kCopyVersion(1);
// That of storage::kConvertedFormat. It never changes.
constexpr node::ClusterVersion kConvertedVersion = 8;

// That release stored only nano-tokens per second. This is the rate that it showed for them.
std::optional<bucket::DeclaredRate> shown_rate(Rate rate) {
  constexpr std::int64_t kNano = 1'000'000'000;
  for (const std::int64_t seconds : {1, 60, 3600, 86'400}) {
    const base::Wide tokens =
        (static_cast<base::Wide>(rate.nano_per_second()) * seconds + kNano - 1) / kNano;
    if (tokens > Tokens::kMaxMicro / Tokens::kMicro) {
      break;
    }
    const bucket::DeclaredRate shown{.amount = Tokens::whole(static_cast<std::int64_t>(tokens)),
                                     .period = base::seconds(seconds)};
    if (Rate::of(shown.amount, shown.period).whole_nano() == rate) {
      return shown;
    }
  }
  if (rate.nano_per_second() > Tokens::kMaxMicro) {
    return std::nullopt;
  }
  return bucket::DeclaredRate{.amount = Tokens::micro(rate.nano_per_second()),
                              .period = base::seconds(1000)};
}

// CL.THROTTLE finds its buckets only if they have the exact rate of its arguments. Those are in
// the limit's name: cl.throttle/BURST/COUNT/SECONDS.
Rate throttle_rate(const std::string& name, Rate stored) {
  std::istringstream arguments(name.substr(std::min(name.size(), bucket::kImplicitNames.size())));
  std::int64_t burst = 0;
  std::int64_t count = 0;
  std::int64_t seconds = 0;
  char slash = 0;
  if (!(arguments >> burst >> slash >> count >> slash >> seconds) || count < 0 ||
      count > Tokens::kMaxMicro / Tokens::kMicro || seconds <= 0 ||
      seconds > base::Duration::max() / base::seconds(1)) {
    return stored;
  }
  const Rate exact = Rate::of(Tokens::whole(count), base::seconds(seconds));
  return exact.whole_nano() == stored ? exact : stored;
}

class RecordConverter {
 public:
  explicit RecordConverter(const OldShard& shard) : old_(shard) {}

  EncodedRecords run() &&;

 private:
  [[nodiscard]] LimitSpec spec_of(const LimitSpec& before) const;
  [[nodiscard]] Tokens spent_of_spread(const LimitSpec& spec) const;
  [[nodiscard]] Tokens spent_of_strict(const LimitSpec& spec) const;

  void add(const node::StateRecord& record) {
    records_.insert_or_assign(node::record_key(record), codec_.encode(record));
  }
  void add_limit(const OldConfig& config);
  void add_buckets(const LimitSpec& spec, Tokens spent);
  void add_slow(const std::string& name, const OldSlowLimit& limit, bool per_key, Rate rate);
  void add_deleted(const std::string& name);
  void add_ids();

  const OldShard& old_;
  wire::StoreCodec codec_;
  EncodedRecords records_;
};

LimitSpec RecordConverter::spec_of(const LimitSpec& before) const {
  LimitSpec spec = before;
  if (const auto shown = shown_rate(before.rate)) {
    spec.set_rate(*shown);
  }
  if (!was_spread(before) || !bucket::spreads_on_request(spec)) {
    return spec;
  }
  const auto next = old_.overrides.lower_bound({spec.name, NodeId()});
  if (spec.tunes_shares()) {
    spec.spread = bucket::Spread::kYes;  // as when its file is read today
  } else if (next != old_.overrides.end() && next->first.first == spec.name) {
    spec.spread = bucket::Spread::kOnRequest;
  }
  return spec;
}

// All processes that held shares have ended. What they did not return counts as spent.
Tokens RecordConverter::spent_of_spread(const LimitSpec& spec) const {
  const auto ledger = old_.ledgers.find({.limit = spec.name, .key = {}});
  if (ledger == old_.ledgers.end()) {
    return spec.burst;
  }
  // The pools of that release's replicas can differ by a few micro-tokens of rounding.
  constexpr std::int64_t kStep = 10'000;
  const Tokens level = Tokens::micro(ledger->second.level_at(old_.now).micro() / kStep * kStep);
  return std::max(Tokens{}, spec.burst - level);
}

Tokens RecordConverter::spent_of_strict(const LimitSpec& spec) const {
  const LedgerId id{.limit = spec.name, .key = {}};
  if (const auto found = old_.strict.find(id); found != old_.strict.end() && found->second.stored) {
    return spec.burst -
           level_at(found->second.level, {.rate = spec.rate, .size = spec.burst}, old_.now);
  }
  return old_.starts_empty(spec.name) || old_.ledgers.contains(id) ? spec.burst : Tokens{};
}

void RecordConverter::add_limit(const OldConfig& config) {
  const LimitSpec& before = config.spec;
  const bool home = old_.is_home(before.name);
  node::ConfigRecord record{.spec = spec_of(before),
                            .version = home ? config.version : kCopyVersion};
  const LimitSpec& spec = record.spec;
  const auto slow = old_.slow.find(spec.name);
  const bool strict = bucket::kind_of(spec) == bucket::LimitKind::kStrict;
  if (was_spread(before)) {
    add_buckets(spec, home ? spent_of_spread(before) : Tokens{});
  } else if (was_slow(before) && slow != old_.slow.end()) {
    add_slow(spec.name, slow->second, spec.per_key, spec.rate);
  } else if (was_slow(before)) {
    add_buckets(spec, spec.burst);  // it waited for the shares of an earlier life
  } else if (strict && home) {
    add_buckets(spec, spent_of_strict(before));
    record.spent_by_all = spec.per_key ? std::optional(spent_of_strict(before)) : std::nullopt;
  } else if (!strict || !spec.per_key) {
    add_buckets(spec, {});  // unused here, or in memory, where a new leader begins empty anyway
  }
  add(record);
}

// With `per: key`, every key has spent that much.
void RecordConverter::add_buckets(const LimitSpec& spec, Tokens spent) {
  const bucket::LimitKind kind = bucket::kind_of(spec);
  if (bucket::has_shares(kind)) {
    if (old_.is_home(spec.name)) {
      add(node::LedgerRecord{
          .id = {.limit = spec.name, .key = {}},
          .ledger = node::Ledger(spec.rate, spec.burst, {.spent = spent}, old_.now)});
    }
    return;
  }
  const bucket::KeyBuckets keys({.rate = spec.rate, .size = spec.burst},
                                {.spent = spec.per_key ? spent : Tokens{}},
                                base::TimePoint(old_.now));
  add(node::BucketsRecord{.limit = spec.name,
                          .per_key = spec.per_key,
                          .ahead = kind == bucket::LimitKind::kPrepaid,
                          .base = keys.base()});
  if (!spec.per_key && spent > Tokens{}) {
    add(node::BucketRecord{.id = node::LoggedBuckets::whole_of(spec.name),
                           .balance = {.full_at = spent.micro()}});
  }
}

// The meter starts at a full hour of shard time. So the record of a key that an entry leaves alone
// is the same after that entry, and converted entries stay small.
void RecordConverter::add_slow(const std::string& name, const OldSlowLimit& limit, bool per_key,
                               Rate rate) {
  const BucketTerms& terms = limit.terms;
  const ShardTime hour = std::chrono::floor<std::chrono::hours>(old_.now);
  const bool fits = rate.over(old_.now - hour) < Tokens::micro(Tokens::kMaxMicro / 4);
  const ShardTime start = fits ? hour : old_.now;
  const auto balance = [&](const OldLevel& one) {
    const ShardTime since = std::min(one.refilled, old_.now) - start;
    const Tokens meter = since > ShardTime{0} ? rate.over(since) : Tokens{};
    const Tokens spent = terms.size - level_at(one, terms, start);
    return bucket::KeyBuckets::Balance{.full_at = spent > Tokens{} ? (meter + spent).micro() : 0};
  };
  add(node::BucketsRecord{.limit = name,
                          .per_key = per_key,
                          .implicit = limit.implicit,
                          .ahead = true,
                          .base = {.terms = {.rate = rate, .size = terms.size},
                                   .meter = {.at = base::TimePoint(start)},
                                   .fresh = balance(limit.fresh),
                                   .most_spent = terms.size.micro()}});
  for (const auto& [key, level] : limit.keys) {
    if (node::KeySpace::is_whole(key) != per_key) {
      add(node::BucketRecord{.id = {.limit = name, .key = key}, .balance = balance(level)});
    }
  }
}

// A limit that is declared again too soon starts empty, whatever its burst. A tombstone has neither
// rate nor burst, so it becomes an amount above any real burst that drains in the remaining time.
void RecordConverter::add_deleted(const std::string& name) {
  const base::Duration left = old_.starts_empty_for(name);
  if (left == base::Duration::zero() || old_.limits.contains(name) ||
      name.starts_with(bucket::kImplicitNames)) {
    return;
  }
  const Tokens spent =
      std::min(Rate::per_second(1'000'000).over(left), Tokens::micro(Tokens::kMaxMicro / 2));
  const bucket::KeyBuckets keys({.rate = Rate::of(spent, left), .size = {}}, {.spent = spent},
                                base::TimePoint(old_.now));
  add(node::BucketsRecord{.limit = name, .per_key = true, .ahead = true, .base = keys.base()});
  if (old_.is_home(name)) {
    add(node::BucketsRecord{.limit = name, .per_key = false, .ahead = true, .base = keys.base()});
  }
}

// They keep their hashes, which requests carry as `former_id`.
void RecordConverter::add_ids() {
  for (auto [id, record] : old_.ids) {
    record.id = node::clients_id(id);
    add(record);
  }
  for (auto [id, reservation] : old_.reservations.all()) {
    const LimitSpec* spec = old_.spec_of(reservation.bucket.limit);
    if (spec != nullptr && !spec->per_key) {
      reservation.id = node::clients_id(id);
      reservation.bucket = node::LoggedBuckets::whole_of(spec->name);
      add(reservation);
    }
  }
}

EncodedRecords RecordConverter::run() && {
  add(node::MetaRecord{.stamp = old_.now,
                       .config_version = old_.config_version,
                       .last_deletion = old_.config_version,
                       .version = kConvertedVersion});
  for (const auto& [name, config] : old_.limits) {
    add_limit(config);
  }
  for (const auto& [name, limit] : old_.slow) {
    if (!old_.limits.contains(name)) {
      add_slow(name, limit, true, throttle_rate(name, limit.terms.rate));
    }
  }
  for (const auto& [name, tombstone] : old_.tombstones) {
    add_deleted(name);
  }
  add_ids();
  for (const auto& [name, one] : old_.overrides) {
    add(one);
  }
  for (const auto& [id, record] : old_.nodes) {
    add(record);
  }
  return std::move(records_);
}

}  // namespace

EncodedRecords converted_records(const OldShard& shard) {
  return RecordConverter(shard).run();
}

}  // namespace brigade::legacy
