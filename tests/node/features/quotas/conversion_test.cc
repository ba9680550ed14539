// Quotas of cluster version 9 become counters, with a restart after every entry (protocol 6.18).
#include <algorithm>
#include <cstdint>
#include <map>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "node/store/token_store.h"
#include "tests/node/patterns.h"
#include "wire/store_codec.h"

namespace brigade::node::conversion_test {
namespace {

constexpr std::int64_t kDayMs = 86'400'000;
constexpr std::int64_t kFirstDay = 20'500 * kDayMs;
constexpr int kKeys = 3000;
const std::string kLimit = "api";

std::string text_of(int number) {
  return "key-" + std::to_string(number);
}
LedgerId id_of(int number) {
  return {.limit = kLimit, .key = KeySpace(kLimit).hash(text_of(number))};
}
bucket::KeyTerms quota(std::int64_t tokens) {
  return filling(tokens, base::milliseconds(kDayMs));
}

struct Figures {
  std::int64_t used = 0;
  std::int64_t previous = 0;
  std::int64_t left = 0;
  friend bool operator==(const Figures&, const Figures&) = default;
};

// A store that lives on what it has written.
class Disk {
 public:
  Disk() {
    spec_.name = kLimit;
    spec_.per_key = spec_.charges = true;
    spec_.mode = bucket::Mode::kStrict;
    spec_.window = bucket::Window::kDay;
    spec_.set_quota(Tokens::whole(1000));
    spec_.plans = bucket::Plans({{"gold", quota(5000)}});
    apply(RaiseVersion{.version = kCustomersVersion});
    apply(Configure{.limits = {spec_}});
    begin_old_window(0);
  }

  Outcome apply(const Command& command) {
    Outcome outcome = store_.apply(++index_, command);
    for (RecordWrite& write : store_.take_writes(codec_)) {
      if (write.value) {
        records_[write.key] = *write.value;
      } else {
        records_.erase(write.key);
      }
    }
    return outcome;
  }
  void restart() {
    std::vector<StateRecord> records;
    for (const auto& [key, value] : records_) {
      REQUIRE(codec_.decode(value, records.emplace_back()));
    }
    const std::vector<StateRecord> before = store_.records();
    REQUIRE(store_.restore(records));
    REQUIRE((store_.records() == before));
    store_.check_invariants();
  }
  void begin_old_window(int day) {
    SpendAhead entry;
    const auto add = [&](const ConfigRecord& policy) {
      entry.spends.push_back(
          {.ledger = {.limit = policy.spec.name, .key = {}}, .window = kFirstDay + day * kDayMs});
    };
    add(*store_.limit(kLimit));
    store_.key_groups().for_each(add);
    store_.key_limits().for_each(add);
    apply(entry);
  }
  void give(int number, const bucket::KeyTerms& terms) {
    apply(Configure{.keys = {{.act = KeyChange::Act::kOverride,
                              .id = id_of(number),
                              .key = text_of(number),
                              .rule = {.terms = terms}}}});
  }
  void clear(int number) {
    apply(Configure{
        .keys = {{.act = KeyChange::Act::kOverride, .id = id_of(number), .key = text_of(number)}}});
  }
  void convert(ClusterVersion version) {
    apply(RaiseVersion{.version = version});
    apply(Configure{.counted = {kLimit}});
    restart();
  }
  void begin_window(int day) {
    apply(LogCounters{
        .updates = {{.limit = kLimit, .windows = {{.number = kFirstDay + day * kDayMs}}}}});
  }
  [[nodiscard]] bucket::Counter counter(int number) const {
    return store_.counter(*store_.counters().counting(kLimit), id_of(number).key);
  }
  void charge(int number, std::int64_t cost) {
    apply(StrictBatch{.takes = {{.ledger = id_of(number),
                                 .id = {.high = 1, .low = index_},
                                 .cost = Tokens::whole(cost),
                                 .charge = true,
                                 .key_text = text_of(number)}}});
  }
  [[nodiscard]] Figures figures(int number) const {
    const CounterTables::Table& table = *store_.counters().counting(kLimit);
    const bucket::Counter counter = store_.counter(table, id_of(number).key);
    const bucket::LimitSpec& policy = store_.policy_of(kLimit, id_of(number).key)->spec;
    return {.used = counter.used.floor(),
            .previous = counter.previous.floor(),
            .left = counter.left(policy, table.head.own.age).floor()};
  }
  [[nodiscard]] const TokenStore& store() const { return store_; }
  [[nodiscard]] const bucket::LimitSpec& spec() const { return spec_; }

 private:
  wire::StoreCodec codec_;
  bucket::LimitSpec spec_;
  TokenStore store_{ShardId(0), 1};
  std::map<std::string, std::string> records_;
  std::uint64_t index_ = 0;
};

// Keys with plans, own terms, debts and blocks, and some that were used only yesterday.
std::vector<Figures> fill(Disk& disk) {
  std::vector<Figures> all(kKeys);
  for (int i = 0; i < kKeys; i += 2) {
    disk.charge(i, 7);
    all[static_cast<std::size_t>(i)].previous = 7;
  }
  disk.begin_old_window(1);
  for (int i = 0; i < kKeys; ++i) {
    Figures& key = all[static_cast<std::size_t>(i)];
    key.left = i % 5 == 0 ? 5000 : i % 50 == 1 ? 3000 : 1000;
    if (key.left != 1000) {
      disk.give(i, key.left == 5000 ? bucket::KeyTerms{.plan = "gold"} : quota(3000));
    }
    key.used = i % 3 == 0 ? 0 : i % 1500;
    key.left -= key.used;
    disk.charge(i, key.used);
  }
  disk.give(2, quota(0));
  all[2].left = 0;
  return all;
}

TEST_CASE("no key's figures change while its quota is converted, whenever its replica restarts") {
  Disk disk;
  std::vector<Figures> expected = fill(disk);
  disk.apply(RaiseVersion{.version = kCountersVersion});
  disk.apply(Configure{.counted = {kLimit}});
  int entries = 0;
  for (; !disk.store().counters().converting().empty(); ++entries) {
    disk.restart();
    const int busy = 5 * (entries + 1);
    disk.charge(busy, 10);
    expected[static_cast<std::size_t>(busy)].used += 10;
    expected[static_cast<std::size_t>(busy)].left -= 10;
    for (int i = 0; i < kKeys; ++i) {
      CAPTURE(i);
      REQUIRE((disk.figures(i) == expected[static_cast<std::size_t>(i)]));
    }
    disk.apply(LogCounters{});
  }
  disk.restart();
  CHECK(entries > 2);
  CHECK(disk.store().buckets().limits() == 0);
  CHECK(disk.store().buckets().usage().keys() == 0);
  const CounterTables::Table& table = *disk.store().counters().counting(kLimit);
  CHECK_FALSE(table.head.own.present.estimated);
  CHECK(table.keys.find(id_of(4).key)->text.view() == text_of(4));
  disk.give(2, quota(1000));
  CHECK(disk.figures(2).left == 998);
}

TEST_CASE("a window that begins during a conversion ends the use of all keys, and keeps debts") {
  Disk disk;
  const std::vector<Figures> before = fill(disk);
  disk.apply(RaiseVersion{.version = kCountersVersion});
  disk.apply(Configure{.counted = {kLimit}});
  disk.apply(
      LogCounters{.updates = {{.limit = kLimit, .windows = {{.number = kFirstDay + 2 * kDayMs}}}}});
  REQUIRE_FALSE(disk.store().counters().converting().empty());
  for (int i = 3; i < kKeys; ++i) {
    CAPTURE(i);
    const auto [used, previous, left] = before[static_cast<std::size_t>(i)];
    const Figures next{.previous = used, .left = used + left + std::min<std::int64_t>(left, 0)};
    REQUIRE((disk.figures(i) == next));
  }
}

TEST_CASE("a limit that loses its windows during a conversion leaves no bucket of them behind") {
  Disk disk;
  (void)fill(disk);
  disk.apply(RaiseVersion{.version = kCountersVersion});
  disk.apply(Configure{.counted = {kLimit}});
  bucket::LimitSpec rate = disk.spec();
  rate.window = bucket::Window::kNone;
  disk.apply(Configure{.limits = {rate}});
  disk.restart();
  CHECK(disk.store().buckets().keys() == 0);
  disk.apply(Configure{.limits = {disk.spec()}, .counted = {kLimit}});
  CHECK((disk.figures(4) == Figures{.left = 996}));
}

TEST_CASE("a conversion neither invents nor forgives a debt") {
  enum Key : std::uint8_t { kLowered, kDebtor, kBlockedDebtor, kBlockedGold, kOldDebtor };
  Disk disk;
  disk.charge(kOldDebtor, 1300);
  disk.give(kOldDebtor, quota(0));
  disk.begin_old_window(1);
  disk.charge(kLowered, 800);
  disk.give(kLowered, quota(400));
  disk.give(kDebtor, quota(400));
  disk.charge(kDebtor, 500);
  disk.charge(kBlockedDebtor, 1400);
  disk.give(kBlockedDebtor, quota(0));
  disk.give(kBlockedGold, {.plan = "gold"});
  disk.charge(kBlockedGold, 1400);
  disk.give(kBlockedGold, quota(0));
  disk.convert(kConvertedTermsVersion);
  for (const Key key : {kLowered, kBlockedDebtor, kBlockedGold, kOldDebtor}) {
    disk.clear(key);
  }
  CHECK(disk.figures(kOldDebtor).left == 700);
  disk.restart();
  disk.begin_window(2);
  CHECK(disk.figures(kLowered).left == 1000);
  CHECK(disk.figures(kDebtor).left == 300);
  CHECK(disk.figures(kBlockedDebtor).left == 600);
  CHECK(disk.figures(kBlockedGold).left == 1000);
  CHECK(disk.figures(kOldDebtor).left == 1000);
}

TEST_CASE("a limit that is lowered before its conversion and raised after it makes no debt") {
  Disk disk;
  disk.charge(1, 800);
  bucket::LimitSpec lower = disk.spec();
  lower.set_quota(Tokens::whole(500));
  disk.apply(Configure{.limits = {lower}});
  disk.convert(kConvertedTermsVersion);
  disk.apply(Configure{.limits = {disk.spec()}});
  disk.begin_window(2);
  CHECK(disk.figures(1).left == 1000);
}

TEST_CASE("a conversion gives the present window each key's terms, and the one before none") {
  Disk disk;
  disk.charge(1, 5);
  disk.begin_old_window(1);
  disk.give(1, {.plan = "gold"});
  disk.give(3, quota(3000));
  for (const int key : {1, 2, 3}) {
    disk.charge(key, 7);
  }
  disk.give(3, quota(0));
  disk.convert(kConvertedTermsVersion);
  CHECK((disk.counter(1).previous_terms() == bucket::BilledTerms()));
  disk.begin_window(2);
  const auto has = [&](int key, std::int64_t tokens, std::string_view plan) {
    return disk.counter(key).previous_terms() ==
           bucket::BilledTerms{.quota = Tokens::whole(tokens), .plan = bucket::plan_id(plan)};
  };
  CHECK(has(1, 5000, "gold"));
  CHECK(has(2, 1000, ""));
  CHECK(has(3, 3000, ""));
}

}  // namespace
}  // namespace brigade::node::conversion_test
