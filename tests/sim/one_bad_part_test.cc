// Random clusters with one bad part. After 20 s, every customer whose shard has a healthy majority
// must be served in time, and a node that starts must not answer from a part of the limits.
#include <algorithm>
#include <cstdint>
#include <map>
#include <set>
#include <string>
#include <variant>
#include <vector>

#include <doctest/doctest.h>

#include "node/types/key_space.h"
#include "sim/adaptive/dice.h"
#include "sim/cluster/machine.h"
#include "sim/cluster/world.h"
#include "tests/sim/seeds.h"
#include "wire/store_codec.h"

namespace brigade::sim::one_bad_part_test {

enum Part : std::uint8_t {
  kStutter,
  kHang,
  kLoss,
  kLateLink,
  kBrokenLink,
  kClocks,
  kDeaths,
  kPauses,
  kParts
};

constexpr std::int64_t kStartMs = 1'800'000'000'000;
constexpr std::size_t kLimits = 6;
constexpr Duration kTimeout = base::milliseconds(100);
constexpr Duration kLasts = base::seconds(60);

class Day {
 public:
  Day(std::uint64_t seed, node::Bug bug)
      : dice_(seed),
        part_(static_cast<Part>(seed % kParts)),
        count_(draw_count()),
        shards_(
            static_cast<std::uint32_t>(part_ == kDeaths ? 5 + dice_.index(4) : 1 + dice_.index(8))),
        bad_(dice_.index(count_)),
        world_({.machines = count_,
                .founders = count_,
                .shards = shards_,
                .seed = seed,
                .bms_term = base::seconds(60),
                .bug = bug},
               codec_) {
    world_.listen([this](const node::Actions& actions) { hear(actions); });
    world_.set_wall_clocks(kStartMs);
    pass(base::seconds(5));
    world_.ask(0, node::PutLimits{.limits = limits()});
    pass(base::seconds(5));
  }

  // Returns the part of the calls that were admitted in time.
  double play() {
    go_bad();
    pass(base::seconds(20));
    for (int call = 0; call < 1000; ++call) {
      ask("limit" + std::to_string(dice_.index(kLimits)), "key" + std::to_string(dice_.index(200)));
      pass(base::milliseconds(20));
    }
    pass(kTimeout);
    REQUIRE(asked_.size() > 100);
    return served_ / static_cast<double>(asked_.size());
  }

 private:
  std::size_t draw_count() { return part_ == kDeaths ? 5 + dice_.index(3) : 3 + dice_.index(5); }

  static std::vector<bucket::LimitSpec> limits() {
    std::vector<bucket::LimitSpec> all(kLimits);
    for (std::size_t i = 0; i < kLimits; ++i) {
      all[i].name = "limit" + std::to_string(i);
      all[i].per_key = true;
      all[i].mode = i % 2 == 0 ? bucket::Mode::kStrict : all[i].mode;
      all[i].window = i < 4 ? bucket::Window::kDay : bucket::Window::kNone;
      all[i].burst = Tokens::whole(100);
      i < 4 ? all[i].set_quota(all[i].burst)
            : all[i].set_rate({.amount = Tokens::whole(100), .period = base::seconds(1)});
    }
    return all;
  }

  void pass(Duration time) {
    world_.at(world_.now() + time, [] {});
    const bool held = world_.run(world_.now() + time);
    REQUIRE_MESSAGE(held, world_.broken());
  }

  void go_bad() {
    const std::size_t other = (bad_ + 1 + dice_.index(count_ - 1)) % count_;
    avoided_ = part_ == kLoss || part_ == kLateLink || part_ == kPauses ? std::set{bad_}
                                                                        : std::set<std::size_t>{};
    switch (part_) {
      case kStutter:
        for (int second = 0; base::seconds(second) < kLasts; ++second) {
          world_.at(world_.now() + base::seconds(second), [=, this] {
            world_.slow_disk(bad_, base::milliseconds(second % 2 == 0 ? 400 : 0));
          });
        }
        return;
      case kHang:
        return world_.slow_disk(bad_, kLasts);
      case kLoss:
        return world_.lose(bad_, 100);
      case kLateLink:
        return world_.delay(bad_, base::milliseconds(150));
      case kBrokenLink:
        return world_.cut(bad_, other, kLasts);
      case kPauses:
        for (Duration at{0}; at < kLasts; at += base::milliseconds(12'500)) {
          world_.at(world_.now() + at, [this] { world_.pause(bad_, base::milliseconds(1500)); });
        }
        return;
      case kClocks:
        return start_with_wrong_clocks();
      case kDeaths:
      case kParts:
        return lose_two(other);
    }
  }

  // The largest minority starts first, with clocks that are ahead. It must lack some voter, because
  // the time is agreed once all voters of all shards show it.
  void start_with_wrong_clocks() {
    std::vector<std::int64_t> clocks(count_, kStartMs + 10'000);
    std::size_t last_voter = 0;
    for (std::uint32_t shard = 0; shard < shards_; ++shard) {
      last_voter = std::max(last_voter, std::ranges::max(world_.voters(node::ShardId(shard))));
    }
    const std::size_t wrong = std::min((count_ - 1) / 2, last_voter);
    std::fill_n(clocks.begin(), wrong, kStartMs + 100 * bucket::kMsPerDay);
    for (std::size_t i = 0; i < count_; ++i) {
      world_.crash(i);
    }
    for (std::size_t i = 0; i < count_; ++i) {
      start(i);
      world_.set_wall_clocks(clocks);
      pass(base::milliseconds(i + 1 == wrong ? 4000 : 50));
      world_.at_node(0, [](node::Node& node, Instant now) {
        CHECK((!node.agreed_time().known() || node.agreed_time().ms_at(now) < kStartMs + 60'000));
      });
    }
    pass(base::seconds(3));
    for (std::size_t i = 0; i < count_; ++i) {
      world_.at_node(i, [](node::Node& node, Instant now) {
        CHECK(node.agreed_time().ms_at(now) < kStartMs + 60'000);
      });
    }
  }

  // And all others restart, so that none remembers the limits of a lost shard.
  void lose_two(std::size_t other) {
    avoided_ = {bad_, other};
    for (std::uint32_t shard = 0; shard < shards_; ++shard) {
      const auto is_dead = [&](std::size_t voter) { return avoided_.contains(voter); };
      if (std::ranges::count_if(world_.voters(node::ShardId(shard)), is_dead) > 1) {
        lost_.insert(node::ShardId(shard));
      }
    }
    for (std::size_t i = 0; i < count_; ++i) {
      world_.crash(i);
    }
    for (std::size_t i = 0; i < count_; ++i) {
      if (!avoided_.contains(i)) {
        start(i);
      }
    }
    world_.set_wall_clocks(kStartMs + 10'000);
  }

  void start(std::size_t machine) {
    world_.restart(machine);
    world_.at_node(machine, [&](node::Node& node, Instant now) {
      node.admin(node::GetStatus{.buckets = false}, world_.new_ticket(), now);
    });
  }

  void ask(const std::string& limit, const std::string& key) {
    const std::size_t machine = dice_.index(count_);
    if (avoided_.contains(machine)) {
      return;
    }
    world_.at_node(machine, [&](node::Node& node, Instant now) {
      const node::KeySpace keys(limit, node.config().key_seed);
      if (!lost_.contains(keys.home(keys.hash(key), shards_))) {
        const node::Ticket ticket = world_.new_ticket();
        asked_[ticket] = world_.now();
        const auto decision = node.acquire({.limit = limit, .key = key}, ticket, now);
        served_ += decision && decision->admitted() ? 1 : 0;
      }
    });
  }

  void hear(const node::Actions& actions) {
    for (const node::Answer& answer : actions.answers) {
      const auto asked = asked_.find(answer.ticket);
      const bool in_time = asked != asked_.end() && world_.now() <= asked->second + kTimeout;
      served_ += in_time && answer.decision.admitted() ? 1 : 0;
    }
    for (const node::AdminAnswer& answer : actions.admin) {
      if (const auto* const status = std::get_if<node::StatusView>(&answer.reply)) {
        CHECK(status->limits.size() == kLimits);
      }
    }
  }

  adaptive::Dice dice_;
  Part part_;
  std::size_t count_;
  std::uint32_t shards_;
  std::size_t bad_;
  const wire::StoreCodec codec_{};
  World world_;
  std::set<std::size_t> avoided_;  // clients leave a node that is slow to answer them
  std::set<node::ShardId> lost_;
  std::map<node::Ticket, TimePoint> asked_;
  double served_ = 0;
};

TEST_CASE("one bad part harms no customer whose shard has a healthy majority") {
  for (const std::uint64_t seed : seeds(1, std::uint64_t{10} * kParts)) {
    CAPTURE(seed);
    CHECK(Day(seed, node::Bug::kNone).play() >= 0.99);
  }
}

TEST_CASE("a bad disk, link or process whose node goes on leading is caught") {
  for (const Part part : {kStutter, kLoss, kLateLink, kBrokenLink, kPauses}) {
    CAPTURE(part);
    CHECK(some_seed(
        [&](std::uint64_t seed) {
          return Day(seed * kParts + part, node::Bug::kSlowNodeLeads).play() < 0.99;
        },
        20));
  }
}

}  // namespace brigade::sim::one_bad_part_test
