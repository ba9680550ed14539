// Exact keys in a simulated cluster with faults, while their plans are changed, blocked, renamed
// and deleted with their limit (protocol 4.9). Clients take all that they can get.
#include <array>
#include <chrono>
#include <cstddef>
#include <cstdint>
#include <map>
#include <string>
#include <variant>
#include <vector>

#include <doctest/doctest.h>

#include "node/admin/key_plan.h"
#include "node/shard/replica.h"
#include "sim/cluster/backup_site.h"
#include "tests/sim/seeds.h"
#include "wire/store_codec.h"

namespace brigade::sim::plan_keys_test {

struct Shape {
  const char* name;
  std::int64_t per_second;
  bucket::Mode mode;
};
constexpr std::array<Shape, 3> kShapes{{{"quick", 10, bucket::Mode::kShared},
                                        {"slow", 1, bucket::Mode::kShared},
                                        {"strict", 1, bucket::Mode::kStrict}}};
// The bursts lie close together, so that a small excess shows.
constexpr std::int64_t kLeastBurst = 96;
constexpr std::int64_t kMostBurst = 100;
constexpr std::int64_t kCost = 20;
constexpr std::array<const char*, 2> kKeys{"acme", "bob"};

bucket::KeyTerms terms(const Shape& shape, std::int64_t burst) {
  return {.rate = {.amount = Tokens::whole(burst > 0 ? shape.per_second : 0),
                   .period = base::seconds(1)},
          .burst = Tokens::whole(burst)};
}

// One state of all limits. Overrides name only the plan "b", which every state has.
struct File {
  std::string a = "a";
  std::int64_t burst_of_a = 99;
  std::int64_t burst_of_b = 98;  // 0: blocked; below: exempt
  std::string of_acme = "a";     // empty: it has no entry
  std::size_t idle_keys = 0;     // of the first limit, on the plan `a`

  [[nodiscard]] bucket::LimitSpec limit(const Shape& shape) const {
    bucket::LimitSpec spec{
        .name = shape.name, .burst = Tokens::whole(kLeastBurst), .per_key = true};
    spec.set_rate(terms(shape, kLeastBurst).rate);
    spec.mode = shape.mode;
    spec.plans = bucket::Plans(
        {{a, terms(shape, burst_of_a)},
         {"b", burst_of_b < 0 ? bucket::KeyTerms{.exempt = true} : terms(shape, burst_of_b)}});
    if (!of_acme.empty()) {
      spec.keys.push_back({.key = "acme", .terms = {.plan = of_acme}});
    }
    for (std::size_t i = 0; &shape == kShapes.data() && i < idle_keys; ++i) {
      spec.keys.push_back({.key = "k" + std::to_string(10'000 + i), .terms = {.plan = a}});
    }
    return spec;
  }
};

struct Admission {
  TimePoint asked;
  TimePoint answered;
};

// Requires: they are in the order of their answers.
bool keeps_bound(const std::vector<Admission>& all, std::int64_t per_second) {
  for (std::size_t first = 0; first < all.size(); ++first) {
    std::int64_t cost = 0;
    for (std::size_t last = first; last < all.size(); ++last) {
      cost += all[last].asked >= all[first].asked ? kCost : 0;
      const std::chrono::duration<double> time = all[last].answered - all[first].asked;
      if (static_cast<double>(cost - kMostBurst) > static_cast<double>(per_second) * time.count()) {
        return false;
      }
    }
  }
  return true;
}

class Story {
 public:
  Story(std::uint64_t seed, node::Bug bug)
      : rng_(seed),
        site_({.machines = 3,
               .founders = 3,
               .shards = 2,
               .seed = seed,
               .check_every = base::seconds(2),
               .looks_every = 1024,
               .faults = {.loss_permille = 10, .double_permille = 20},
               .bug = bug},
              codec_, TimePoint{}, [this](const auto& request, const node::Decision& decision) {
                admissions += decision.admitted() ? 1 : 0;
                if (decision.admitted() && !decision.exempt) {
                  spent_[request.bucket].push_back({request.asked, site_.now()});
                }
              }) {}

  // Returns what was broken; empty if nothing was.
  std::string run(int changes, std::size_t idle_keys) {
    site_.run(base::milliseconds(2500));
    file_.idle_keys = idle_keys;
    declare();
    site_.repeat(base::milliseconds(100), [this] {
      for (const Shape& shape : kShapes) {
        for (const char* key : kKeys) {
          site_.ask({.limit = shape.name, .key = key}, Tokens::whole(kCost));
        }
      }
      return true;
    });
    for (int i = 0; i < changes && site_.holds(); ++i) {
      site_.run(base::milliseconds(700));
      if (rng_.chance(1, 8)) {
        site_.repeat(base::milliseconds(rng_.between(1, 60)), [this] {
          site_.world().crash_leader(node::ShardId(static_cast<std::uint32_t>(rng_.below(2))));
          return false;
        });
      }
      rng_.chance(1, 3) ? override_bob() : change_file();
    }
    return site_.holds() ? broken() : site_.world().broken();
  }

  int admissions = 0;

 private:
  template <class Reply = node::Done>
  Reply insist(const node::AdminRequest& request) {
    node::AdminReply reply = site_.call(request);
    for (int tries = 0; tries < 500 && !std::holds_alternative<Reply>(reply); ++tries) {
      reply = site_.call(request);
    }
    REQUIRE(std::holds_alternative<Reply>(reply));
    return std::get<Reply>(reply);
  }

  void declare() {
    node::PutLimits request;
    for (const Shape& shape : kShapes) {
      request.limits.push_back(file_.limit(shape));
    }
    insist(request);
  }

  void change_file() {
    if (rng_.chance(1, 4)) {
      insist(node::PutLimits{.limits = {}, .prune = true, .erase = true});
    }
    file_.a = rng_.chance(1, 3) ? "a" + std::to_string(rng_.below(2)) : file_.a;
    file_.burst_of_a = rng_.between(kLeastBurst, kMostBurst);
    file_.burst_of_b = rng_.chance(1, 2) ? kMostBurst : rng_.between(-1, 0);
    file_.of_acme = std::array<std::string, 4>{file_.a, file_.a, "b", ""}.at(rng_.below(4));
    declare();
  }

  void override_bob() {
    const std::uint64_t choice = rng_.below(4);
    for (const Shape& shape : kShapes) {
      const bucket::KeyTerms wanted =
          choice == 0 ? terms(shape, 97) : bucket::KeyTerms{.plan = "b"};
      if (choice == 1) {
        site_.call(node::DeleteOverride{.limit = shape.name, .node = {}, .key = "bob"});
      } else {
        site_.call(node::PutOverride{
            .override_ = {.limit = shape.name, .rule = {.terms = wanted}, .key = "bob"}});
      }
    }
  }

  std::string broken() {
    for (const Shape& shape : kShapes) {
      for (const char* key : kKeys) {
        if (!keeps_bound(spent_[{.limit = shape.name, .key = key}], shape.per_second)) {
          return std::string(shape.name) + ", key " + key + ": admitted above the bound";
        }
      }
    }
    const auto status = insist<node::StatusView>(node::GetStatus{.keys = true, .limit = "quick"});
    return status.limits.at(0).spec.keys == file_.limit(kShapes[0]).keys ? "" : "the keys differ";
  }

  const wire::StoreCodec codec_{};
  Prng rng_;
  BackupSite site_;
  File file_;
  std::map<Bucket, std::vector<Admission>> spent_;
};

TEST_CASE("the bound holds for keys with a plan through every change") {
  for (const std::uint64_t seed : seeds(1, 6)) {
    CAPTURE(seed);
    Story story(seed, node::Bug::kNone);
    CHECK(story.run(25, 0) == "");
    CHECK(story.admissions > 30);
  }
}

TEST_CASE("keys that change in steps all arrive, also when leaders crash") {
  CHECK(Story(1, node::Bug::kNone).run(8, 5 * node::kKeysPerStep) == "");
}

TEST_CASE("the injected bugs of keys with a plan are caught") {
  for (const node::Bug bug :
       {node::Bug::kPlanRecordReplaced, node::Bug::kIdlePlanUnmixed, node::Bug::kLostPlanUnmixed}) {
    CAPTURE(static_cast<int>(bug));
    CHECK(some_seed([&](std::uint64_t seed) {
      return Story(seed, bug).run(25, 0).find("above the bound") != std::string::npos;
    }));
  }
}

// A busy slow key gets a plan while disks are slow. Returns whether it then has a record in the
// table that it has left.
bool leaves_record(std::uint64_t seed, node::Bug bug) {
  const Shape& slow = kShapes[1];
  const wire::StoreCodec codec;
  BackupSite site({.machines = 3,
                   .founders = 3,
                   .shards = 1,
                   .seed = seed,
                   .faults = {.disk_max = base::milliseconds(60)},
                   .bug = bug},
                  codec, TimePoint{}, [](const auto&, const auto&) {});
  bucket::LimitSpec limit = File{.burst_of_b = 4000, .of_acme = ""}.limit(slow);
  limit.burst = Tokens::whole(5000);
  site.run(base::seconds(4));
  REQUIRE(std::holds_alternative<node::Done>(site.call(node::PutLimits{.limits = {limit}})));
  site.repeat(base::milliseconds(5), [&] {
    site.ask({.limit = slow.name, .key = "bob"}, Tokens::whole(3));
    return true;
  });
  site.run(base::milliseconds(500));
  const node::OverrideRule rule{.terms = bucket::KeyTerms{.plan = "b"}};
  REQUIRE(std::holds_alternative<node::Done>(
      site.call(node::PutOverride{{.limit = slow.name, .rule = rule, .key = "bob"}})));
  site.run(base::milliseconds(500));
  const node::Replica* const leader = site.world().leading(node::ShardId(0));
  REQUIRE(leader != nullptr);
  const node::KeyHash key = node::KeySpace(limit.name).hash("bob");
  const auto* const table = leader->store().buckets().find(limit.name, key);
  return table != nullptr && table->keys.contains(key);
}

TEST_CASE("a key whose plan is changing gets no chunk in the table that it leaves") {
  for (const std::uint64_t seed : seeds(1, 5)) {
    CAPTURE(seed);
    CHECK_FALSE(leaves_record(seed, node::Bug::kNone));
  }
  CHECK(some_seed(
      [](std::uint64_t seed) { return leaves_record(seed, node::Bug::kChunkBesideKeyChange); }));
}

}  // namespace brigade::sim::plan_keys_test
