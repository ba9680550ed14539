// The bounded tables behind `brigade usage` and `brigade explain`.
#include "node/features/quotas/decide/largest_users.h"

#include <algorithm>
#include <map>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "base/key_hash.h"
#include "base/prng.h"
#include "node/decide/last_refusals.h"

namespace brigade::node::largest_users_test {

constexpr std::int64_t kPeriod = LargestUsers::kPeriodMs;
constexpr std::int64_t kNow = 1000 * kPeriod;

bool add(LargestUsers& users, const std::string& limit, const std::string& key, double weight,
         std::int64_t wall_ms) {
  return users.add(
      limit, {.id = base::hash_key(key, 0).low, .key = key, .sample = {.weight = weight}}, wall_ms);
}

TEST_CASE("merged counts bound each key's true use, over nodes and periods") {
  base::Prng rng(3);
  std::vector<LargestUsers> nodes(3);
  std::map<std::string, double> used;
  double total = 0;
  for (int i = 0; i < 20'000; ++i) {
    const std::string key = std::to_string(rng.below(1 + rng.below(1 + rng.below(5000))));
    const auto weight = static_cast<double>(1 + rng.below(9) + (key == "7" ? 100 : 0));
    add(nodes[rng.below(nodes.size())], "api", key, weight, i < 9000 ? kNow - 1 : kNow);
    used[key] += weight;
    total += weight;
  }
  std::vector<UsersReport> reports;
  reports.reserve(nodes.size());
  for (const LargestUsers& node : nodes) {
    reports.push_back(node.report("api", LargestUsers::counted_since(kNow)));
  }
  const UsersReport sum = LargestUsers::merged(reports, 100);
  REQUIRE(sum.keys.size() == 100);
  CHECK(sum.keys.front().key == "7");
  for (const KeyCount& one : sum.keys) {
    const double truth = used.extract(one.key).mapped();
    CHECK((one.at_least <= truth && truth <= one.at_most));
  }
  CHECK(std::ranges::all_of(used, [&](const auto& one) { return one.second <= sum.others; }));
  CHECK(sum.others < total / 100);
}

TEST_CASE("a period counts until the one after it ends") {
  LargestUsers users;
  add(users, "api", "ann", 5, kNow);
  add(users, "api", "ann", 2, kNow + kPeriod);
  const auto seen = [&](std::int64_t wall_ms) {
    const UsersReport report = users.report("api", LargestUsers::counted_since(wall_ms));
    return report.keys.empty() ? 0 : report.keys.front().at_least;
  };
  CHECK(seen(kNow + 2 * kPeriod - 1) == 7);
  CHECK(seen(kNow + 2 * kPeriod) == 2);
  add(users, "api", "ann", 1, kNow + 2 * kPeriod);
  CHECK(seen(kNow + 2 * kPeriod) == 3);
  CHECK(seen(kNow + 4 * kPeriod) == 0);
}

TEST_CASE("a limit finds no room until another has been idle for a period") {
  LargestUsers users;
  for (std::size_t i = 0; i < LargestUsers::kLimitsMax; ++i) {
    REQUIRE(add(users, std::to_string(i), "ann", 1, kNow));
  }
  CHECK_FALSE(add(users, "late", "ann", 1, kNow + kPeriod));
  CHECK(add(users, "late", "ann", 1, kNow + 2 * kPeriod));
}

TEST_CASE("a long key is cut between two characters") {
  LargestUsers users;
  const std::string start(bucket::WeightedHitters::kTextMax - 1, 'a');
  add(users, "api", start + "\xC3\xA9", 1, kNow);
  const KeyCount one = users.report("api", kNow).keys.at(0);
  CHECK(one.cut);
  CHECK(one.key == start);
}

TEST_CASE("a refusal is known unless the table says that it may have forgotten it") {
  LastRefusals refusals;
  const auto key = [](std::int64_t i) { return base::hash_key(std::to_string(i), 0).low; };
  const auto time = [](std::int64_t i) { return TimePoint(base::seconds(i)); };
  constexpr auto kKeys = static_cast<std::int64_t>(2 * LastRefusals::kKeysMax);
  for (std::int64_t i = 0; i < kKeys; ++i) {
    refusals.put(key(i), {.at = time(i), .cost = {}, .reason = Reason::kEmpty});
    if (i == 1000) {
      CHECK(refusals.find(key(0)).at == time(0));
      CHECK_FALSE(refusals.forgotten_until(key(0)));
    }
  }
  std::size_t known = 0;
  std::size_t wrong = 0;
  for (std::int64_t i = 0; i < kKeys; ++i) {
    const RefusalNote note = refusals.find(key(i));
    const bool found = note.reason != Reason::kNone;
    known += found ? 1 : 0;
    wrong += (found ? note.at == time(i) : refusals.forgotten_until(key(i)) >= time(i)) ? 0 : 1;
  }
  CHECK(wrong == 0);
  CHECK(known <= LastRefusals::kKeysMax);
  CHECK(known > LastRefusals::kKeysMax * 9 / 10);
}

}  // namespace brigade::node::largest_users_test
