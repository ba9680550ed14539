// What a shard must not forget in a sweep, a recovery or a restore
// (protocol 6.8, 3.12, 4.10, 11.2).
#include <cstdint>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "node/admin/key_plan.h"
#include "node/shard/recovered_shard.h"
#include "node/store/token_store.h"
#include "tests/node/patterns.h"
#include "wire/store_codec.h"

namespace brigade::node::kept_records_test {
namespace {

constexpr std::int64_t kDayMs = 86'400'000;
constexpr std::int64_t kNoonMs = 1'773'144'000'000;  // 10 March 2026
constexpr base::Duration kDay = base::milliseconds(kDayMs);
constexpr std::uint64_t kAcme = 1;
constexpr std::uint64_t kOther = 2;
constexpr std::uint64_t kUnseen = 99;

LedgerId id_of(std::uint64_t key) {
  return {.limit = "api", .key = {.high = key << 40U, .low = key}};
}

// 1000 tokens a day.
bucket::LimitSpec daily(bool strict, bool windows) {
  bucket::LimitSpec spec;
  spec.name = "api";
  spec.per_key = true;
  spec.mode = strict ? bucket::Mode::kStrict : bucket::Mode::kShared;
  spec.burst = Tokens::whole(1000);
  spec.set_rate({.amount = spec.burst, .period = kDay});
  if (windows) {
    spec.window = bucket::Window::kDay;
    spec.set_quota(spec.burst);
  }
  return spec;
}

std::vector<bucket::LimitSpec> logged_kinds() {
  return {daily(false, false), daily(false, true), daily(true, false), daily(true, true)};
}

class Copy {
 public:
  explicit Copy(bucket::LimitSpec spec, ClusterVersion version = kNewestVersion)
      : spec_(std::move(spec)) {
    apply(RaiseVersion{.version = version});
    apply(Configure{.limits = {spec_}});
    begin_window(kNoonMs);
  }

  Outcome apply(const Command& command) {
    Outcome outcome = store_.apply(++index_, command);
    store_.check_invariants();
    return outcome;
  }
  void begin_window(std::int64_t wall_ms) {
    if (spec_.has_windows()) {
      apply(SpendAhead{.stamp = now_,
                       .spends = {{.ledger = {.limit = "api", .key = {}},
                                   .window = spec_.calendar().at(wall_ms).number}}});
    }
  }
  bool spend(std::uint64_t key, std::int64_t tokens) {
    const Tokens cost = Tokens::whole(tokens);
    if (spec_.mode == bucket::Mode::kStrict) {
      const StrictTake take{.ledger = id_of(key), .id = {.high = 7, .low = index_}, .cost = cost};
      return apply(StrictBatch{.stamp = now_, .takes = {take}}).answers.at(0).admitted;
    }
    const SpendAhead chunk{.stamp = now_, .spends = {{.ledger = id_of(key), .amount = cost}}};
    return apply(chunk).changes.at(0) == Applied::kDone;
  }
  void reset(std::uint64_t key) {
    const KeyChange change{
        .act = KeyChange::Act::kReset, .id = id_of(key), .request = {.high = 8, .low = index_}};
    REQUIRE(apply(Configure{.stamp = now_, .keys = {change}}).applied == Applied::kDone);
  }
  // The sweep looks at every key meanwhile, and the node restarts.
  void pass(base::Duration time) {
    load(store_.records());
    now_ += time;
    apply(SpendAhead{.stamp = now_});
  }
  void recover(int withhold, std::int64_t wall_ms = kNoonMs) {
    const LastCopy copy{.store = store_, .withhold = withhold, .wall_ms = wall_ms};
    load(recovered(copy, NodeId(1), {NodeId(1)}).state.records);
  }
  [[nodiscard]] std::int64_t left(std::uint64_t key) const {
    return store_.buckets().level(id_of(key), now_).floor();
  }
  [[nodiscard]] const TokenStore& store() const { return store_; }

 private:
  void load(std::vector<StateRecord> records) {
    const wire::StoreCodec codec;
    for (StateRecord& record : records) {
      REQUIRE(codec.decode(codec.encode(record), record));
    }
    REQUIRE(store_.restore(records));
  }

  bucket::LimitSpec spec_;
  TokenStore store_{ShardId(0), 1};
  std::uint64_t index_ = 0;
  ShardTime now_{0};
};

// Restores one more key with terms of its own than a shard otherwise takes.
Outcome restore_too_many(Copy& copy) {
  copy.apply(Configure{.dropped = {"api"}, .restore = Restore{.number = 1}});
  Configure page{.limits = {daily(false, false)},
                 .restore = Restore{.step = Restore::Step::kLoad, .number = 1}};
  for (std::uint64_t key = 1; key <= bucket::kKeyTermsMax + 1; ++key) {
    page.keys.push_back({.act = KeyChange::Act::kOverride,
                         .id = id_of(key),
                         .key = std::to_string(key),
                         .rule = {.terms = filling(2000, kDay)}});
  }
  return copy.apply(page);
}

}  // namespace

TEST_CASE("kept records: a recovered shard has the levels of its copy, less what is withheld") {
  for (const bucket::LimitSpec& spec : logged_kinds()) {
    for (const int withhold : {0, 25, 100}) {
      CAPTURE(withhold);
      Copy copy(spec);
      REQUIRE(copy.spend(kAcme, 100));
      REQUIRE(copy.spend(kOther, 900));
      copy.recover(withhold);
      copy.pass(base::seconds(2));
      CHECK(copy.left(kAcme) == (withhold == 100 ? 0 : 900 - 10 * withhold));
      CHECK(copy.left(kOther) == (withhold == 0 ? 100 : 0));
      CHECK(copy.left(kUnseen) == 1000 - 10 * withhold);
    }
  }
}

TEST_CASE("kept records: a recovery deducts an open allowance once") {
  Copy copy(daily(false, true));
  copy.apply(
      SpendAhead{.allowances = {{.limit = "api", .per_key = true, .amount = Tokens::whole(5)}}});
  copy.recover(0);
  CHECK(copy.left(kUnseen) == 995);
  CHECK(copy.store().buckets().allowances().empty());
}

TEST_CASE("kept records: tokens are withheld in the window in which the shard goes on") {
  Copy copy(daily(true, true));
  REQUIRE(copy.spend(kAcme, 900));
  copy.recover(30, kNoonMs + kDayMs);
  copy.begin_window(kNoonMs + kDayMs);
  CHECK(copy.left(kAcme) == 700);
  const UsageTableRecord& usage = copy.store().buckets().usage().find("api")->head;
  CHECK(usage.previous.recovered);
  CHECK(usage.present.recovered);
  copy.begin_window(kNoonMs + 2 * kDayMs);
  CHECK(copy.left(kAcme) == 1000);
}

TEST_CASE("kept records: a reset outlasts the sweep while the default level is empty") {
  for (const bucket::LimitSpec& spec : logged_kinds()) {
    for (const ClusterVersion version : {kCustomersVersion, kKeptRecordsVersion}) {
      CAPTURE(version);
      Copy copy(spec, version);
      copy.recover(100);
      copy.reset(kAcme);
      copy.pass(base::seconds(2));
      CHECK(copy.left(kAcme) == (version == kKeptRecordsVersion ? 1000 : 0));
    }
  }
}

TEST_CASE("kept records: a reset key keeps its place at max_keys as long as it would have") {
  for (bucket::LimitSpec spec : logged_kinds()) {
    spec.max_keys = 1;
    Copy copy(spec);
    REQUIRE(copy.spend(kAcme, 500));
    copy.reset(kAcme);
    copy.reset(kAcme);
    copy.pass(kDay / 4);
    CHECK_FALSE(copy.spend(kOther, 1));
    CHECK(copy.left(kAcme) == 1000);
    copy.begin_window(kNoonMs + kDayMs);
    copy.pass(kDay / 2);
    CHECK(copy.store().buckets().keys() == 0);
  }
}

TEST_CASE("kept records: a restore keeps the terms of all keys, or an old cluster refuses it") {
  Copy copy(daily(false, false));
  CHECK(restore_too_many(copy).applied == Applied::kDone);
  CHECK(copy.store().key_limits().size() == bucket::kKeyTermsMax + 1);
  Copy old(daily(false, false), kCustomersVersion);
  const Outcome refused = restore_too_many(old);
  CHECK(refused.applied == Applied::kRefused);
  CHECK(refused.reason.ends_with("no more have a place"));
}

TEST_CASE("kept records: a shard with too many keys takes the same file again, but no new key") {
  bucket::LimitSpec spec = daily(false, false);
  const bucket::KeyTerms terms = filling(2000, kDay);
  spec.keys = {{.key = "declared", .terms = terms}};
  KnownKeys known{{"declared", {.declared = terms}}};
  for (std::size_t i = 0; i < bucket::kKeyTermsMax; ++i) {
    known[std::to_string(i)].by_hand = {terms};
  }
  CHECK_FALSE(KeyPlan(spec, known, {}, 1).check_count());
  spec.keys.push_back({.key = "new", .terms = terms});
  CHECK(KeyPlan(spec, known, {}, 1).check_count());
}

TEST_CASE("kept records: a restore says when a shard has no room for a limit of CL.THROTTLE") {
  Copy copy(daily(false, false));
  copy.apply(Configure{.dropped = {"api"}, .restore = Restore{.number = 1}});
  const auto load = [&](std::size_t from, std::size_t count) {
    Restore step{.step = Restore::Step::kLoad, .number = 1};
    for (std::size_t i = from; i < from + count; ++i) {
      step.buckets.push_back({.limit = std::string(bucket::kImplicitNames) + std::to_string(i),
                              .per_key = true,
                              .implicit = true,
                              .ahead = true,
                              .terms = {.rate = Rate::per_second(1), .size = Tokens::whole(100)},
                              .buckets = {.fresh = {.spent = Tokens::whole(50)}, .keys = {}}});
    }
    return copy.apply(Configure{.restore = step}).reason;
  };
  CHECK(load(0, LoggedBuckets::kMaxImplicit).empty());
  CHECK(load(LoggedBuckets::kMaxImplicit, 1).starts_with("some limits of CL.THROTTLE"));
}

}  // namespace brigade::node::kept_records_test
