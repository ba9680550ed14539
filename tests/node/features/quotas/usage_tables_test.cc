// The usage tables of a token store: what storage keeps of them, crashes, upgrades and recoveries.
#include "node/features/quotas/store/v9/usage_tables.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "base/prng.h"
#include "node/shard/recovered_shard.h"
#include "node/store/token_store.h"
#include "wire/store_codec.h"

namespace brigade::node::usage_tables_test {
namespace {

constexpr const char* kName = "calls";

LedgerId key_number(std::uint64_t number) {
  return {.limit = kName, .key = {.high = number << 40U, .low = number}};
}

bucket::LimitSpec daily() {
  bucket::LimitSpec spec;
  spec.name = kName;
  spec.per_key = true;
  spec.window = bucket::Window::kDay;
  spec.set_quota(Tokens::whole(1000));
  return spec;
}

// A store, and the disk that gets its writes.
struct Shard {
  explicit Shard(ClusterVersion version = kCustomersVersion) {
    apply(RaiseVersion{.version = version});
    apply(Configure{.limits = {daily()}});
    next_day();
  }

  // Returns the number of records that were written.
  std::size_t apply(const Command& command) {
    store.apply(++index, command);
    return flush();
  }
  std::size_t flush() {
    store.check_invariants();
    const std::vector<RecordWrite> writes = store.take_writes(codec);
    for (const RecordWrite& write : writes) {
      if (write.value) {
        disk[write.key] = *write.value;
      } else {
        disk.erase(write.key);
      }
    }
    return writes.size();
  }
  SpendAhead entry(std::vector<AheadSpend> spends = {}) {
    return {.stamp = stamp += base::seconds(1), .spends = std::move(spends)};
  }
  void next_day() {
    apply(entry({{.ledger = {.limit = kName, .key = {}}, .window = ++day * bucket::kMsPerDay}}));
  }
  std::size_t spend(std::uint64_t key, std::int64_t amount) {
    SpendAhead command = entry({{.ledger = key_number(key), .amount = Tokens::whole(amount)}});
    const UsageTables::Table* const table = store.buckets().usage().find(kName);
    const auto* const known = table != nullptr ? table->keys.find(key_number(key).key) : nullptr;
    if (table != nullptr && (known == nullptr || known->text.empty())) {
      command.texts.push_back({.id = key_number(key), .text = "key" + std::to_string(key)});
    }
    return apply(command);
  }
  void restart() {
    std::vector<StateRecord> records;
    for (const auto& [key, bytes] : disk) {
      REQUIRE(codec.decode(bytes, records.emplace_back()));
    }
    const std::vector<StateRecord> before = store.records();
    REQUIRE(store.restore(records));
    REQUIRE(records.size() == before.size());
    REQUIRE(store.records() == before);
  }
  [[nodiscard]] const UsageTables::Table& usage() const {
    return *store.buckets().usage().find(kName);
  }
  [[nodiscard]] std::int64_t used(std::uint64_t key) const {
    const UsageTables::Entry* found = usage().keys.find(key_number(key).key);
    return found == nullptr ? 0 : found->tally().in(usage().head.period).used.floor();
  }

  wire::StoreCodec codec;
  TokenStore store{ShardId(0), 1};
  std::map<std::string, std::string> disk;
  std::uint64_t index = 0;
  ShardTime stamp{0};
  std::int64_t day = 20'000;
};

AllowanceChange allowance(std::int64_t amount, bool deduct = false) {
  return {.limit = kName, .per_key = true, .amount = Tokens::whole(amount), .deduct = deduct};
}

}  // namespace

TEST_SUITE("node/usage_tables") {
  TEST_CASE("the disk and a snapshot have what memory has, whatever happens to keys") {
    Shard shard;
    base::Prng rng(5);
    bucket::LimitSpec spec = daily();
    for (int step = 0; step < 600; ++step) {
      CAPTURE(step);
      const std::uint64_t key = 1 + rng.below(6);
      const std::uint64_t act = rng.below(20);
      if (act == 0) {
        shard.next_day();
      } else if (act == 1) {
        spec.keep_keys = rng.chance(3, 4);
        shard.apply(Configure{.limits = {spec}});
      } else if (act == 2) {
        const bucket::KeyTerms terms{.rate = spec.declared, .burst = spec.burst};
        shard.apply(Configure{
            .keys = {{.act = KeyChange::Act::kOverride,
                      .id = key_number(key),
                      .key = "own",
                      .rule = {.terms = rng.chance(1, 2) ? std::optional(terms) : std::nullopt}}}});
      } else if (act == 3 && rng.chance(1, 4)) {
        shard.apply(Configure{.dropped = {kName}});
        shard.apply(Configure{.limits = {spec}});
        shard.next_day();
      } else {
        const LedgerId id = shard.store.bucket_of(key_number(key));
        SpendAhead command =
            shard.entry({{.ledger = id, .amount = Tokens::whole(act < 8 ? -3 : 3)}});
        command.texts.push_back({.id = key_number(key), .text = "text"});
        shard.apply(command);
      }
      TokenStore copy(ShardId(0), 1);
      RecordPosition from;
      const auto load = [&](const StateRecord& record) { REQUIRE(copy.restore(record)); };
      while (shard.store.visit_records(from, 2, load)) {
      }
      REQUIRE(copy.records() == shard.store.records());
      if (step % 3 == 0) {
        shard.restart();
      }
    }
  }

  TEST_CASE("a key's later spends write no more records than before use was counted") {
    Shard counted;
    Shard older(kCustomersVersion - 1);
    counted.spend(1, 1);
    older.spend(1, 1);
    CHECK(counted.spend(1, 1) == older.spend(1, 1));
    CHECK(counted.used(1) == 2);
  }

  TEST_CASE("a window begins without touching its keys, and a pass drops the stale ones in parts") {
    constexpr std::size_t kKeys = 3 * UsageTables::kLookedAt;
    Shard shard;
    SpendAhead all = shard.entry();
    for (std::uint64_t key = 1; key <= kKeys; ++key) {
      all.spends.push_back({.ledger = key_number(key), .amount = Tokens::whole(1)});
    }
    shard.apply(all);
    shard.next_day();
    CHECK(shard.usage().keys.size() == kKeys);
    shard.next_day();
    CHECK(shard.usage().keys.size() == kKeys - UsageTables::kLookedAt);
    shard.restart();
    shard.apply(shard.entry());
    shard.apply(shard.entry());
    CHECK(shard.usage().keys.empty());
    CHECK_FALSE(shard.store.buckets().usage().has_work());
  }

  TEST_CASE("a crash is announced, and its deduction is not use") {
    Shard shard;
    shard.spend(1, 10);
    shard.apply(SpendAhead{.stamp = shard.stamp + base::seconds(60), .allowances = {allowance(5)}});
    shard.store.begin_term();
    shard.apply(SpendAhead{.allowances = {allowance(0, true)}});
    CHECK(shard.store.buckets().level(key_number(1), shard.stamp) == Tokens::whole(985));
    CHECK(shard.used(1) == 10);
    CHECK(shard.usage().head.present.losses == 1);
    CHECK(shard.usage().head.present.deducted == Tokens::whole(5));
    shard.next_day();
    CHECK(shard.usage().head.present.losses == 0);
    CHECK(shard.usage().head.previous.losses == 1);
  }

  TEST_CASE("a new leader is a loss only while the last one may have had credit") {
    Shard shard;
    shard.spend(1, 10);
    shard.apply(Handover{});
    shard.store.begin_term();
    shard.spend(1, 10);
    shard.stamp += 2 * UsageTables::kCreditLasts;
    shard.apply(shard.entry());
    shard.store.begin_term();
    CHECK(shard.usage().head.present.losses == 0);
    shard.spend(1, 10);
    shard.store.begin_term();
    shard.store.begin_term();
    CHECK(shard.usage().head.present.losses == 1);
  }

  TEST_CASE("buckets from before the upgrade are adopted without the deductions") {
    Shard shard(kCustomersVersion - 1);
    shard.spend(1, 10);
    shard.spend(2, 20);
    shard.apply(SpendAhead{.allowances = {allowance(5)}});
    shard.apply(SpendAhead{.allowances = {allowance(0, true)}});
    CHECK(shard.store.buckets().usage().empty());
    shard.apply(RaiseVersion{.version = kCustomersVersion});
    shard.spend(1, 3);
    shard.spend(3, 4);
    CHECK(std::vector{shard.used(1), shard.used(2), shard.used(3)} ==
          std::vector<std::int64_t>{13, 20, 4});
    CHECK(shard.usage().head.present.estimated);
    CHECK(shard.usage().keys.find(key_number(1).key)->text == "key1");
    CHECK(shard.usage().keys.find(key_number(2).key)->text.empty());
    shard.restart();
  }

  TEST_CASE("a recovered shard keeps use and texts, and says that it was recovered") {
    Shard shard;
    shard.spend(1, 10);
    const RecoveredShard next = recovered({.store = shard.store}, NodeId(1), {NodeId(1)});
    REQUIRE(shard.store.restore(next.state.records));
    CHECK(shard.used(1) == 10);
    CHECK(shard.usage().keys.find(key_number(1).key)->text == "key1");
    CHECK(shard.usage().head.present.recovered);
  }
}

}  // namespace brigade::node::usage_tables_test
