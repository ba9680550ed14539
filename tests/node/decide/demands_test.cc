// What a node tells the leader of a shard of its demand, where it has buckets of many limits.
#include <algorithm>
#include <set>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "node/node.h"
#include "wire/store_codec.h"

namespace brigade::node::demands_test {

constexpr NodeId kLeader(2);
constexpr Boot kBoot{1, 1};
constexpr std::size_t kLimits = LocalLimits::kDemandsMax + 44;

std::string name_of(std::size_t i) {
  return "limit-" + std::to_string(i);
}

// A node without replicas; the test is the leader of its shards.
class Lodger {
 public:
  explicit Lodger(std::uint32_t shards = 1)
      : node_({.id = NodeId(1), .boot = kBoot, .name = "n1", .shards = shards}, codec_,
              base::Prng(1), now()) {
    node_.seen({.id = kLeader, .name = "n2", .live = true}, now());
    for (int i = 0; i < 400 && reports().empty(); ++i) {
      run(10);
    }
    REQUIRE_FALSE(reports().empty());
  }

  void run(std::int64_t ms) {
    for (std::int64_t i = 0; i < ms; ++i) {
      time_ += base::milliseconds(1);
      Actions out;
      node_.settle(now(), out);
      for (const Send& send : out.sends) {
        answer(send.message);
      }
    }
  }
  Node& node() { return node_; }
  [[nodiscard]] Instant now() const { return {.slow = time_, .fast = time_}; }
  // Of each renewal that had any, which limits it told of.
  [[nodiscard]] std::vector<std::set<std::string>>& reports() { return reports_; }
  // Reports that said that the node is too busy to be given more, and those that did not.
  [[nodiscard]] int pressed() const { return pressed_; }
  [[nodiscard]] int not_pressed() const { return not_pressed_; }

 private:
  void count(const DemandReport& one) { ++(one.pressed ? pressed_ : not_pressed_); }

  void answer(const PeerMessage& message) {
    if (const auto* open = std::get_if<OpenSessionRequest>(&message)) {
      node_.received(
          kLeader,
          OpenSessionReply{
              .shard = open->shard, .boot = kBoot, .attempt = open->attempt, .account = Account(5)},
          now());
    } else if (const auto* load = std::get_if<LoadNotice>(&message)) {
      reports_.push_back({load->report.ledger.limit});
      count(load->report);
    } else if (const auto* renew = std::get_if<RenewRequest>(&message)) {
      if (!renew->demands.empty()) {
        auto& told = reports_.emplace_back();
        for (const DemandReport& one : renew->demands) {
          told.insert(one.ledger.limit);
          count(one);
        }
        CHECK(told.size() == renew->demands.size());
      }
      RenewReply reply{.shard = renew->shard,
                       .account = renew->account,
                       .boot = kBoot,
                       .sent = renew->sent,
                       .live = true,
                       .tau = base::seconds(3),
                       .config_version = Version(1)};
      if (!renew->config_known) {
        for (std::size_t i = 0; i < kLimits; ++i) {
          if (ShardMap::home_of(name_of(i), node_.config().shards) != renew->shard) {
            continue;
          }
          bucket::LimitSpec spec;
          spec.name = name_of(i);
          spec.rate = Rate::per_second(1000);
          spec.burst = Tokens::whole(1000);
          reply.limits.push_back({.spec = std::move(spec), .version = Version(1)});
        }
      }
      node_.received(kLeader, std::move(reply), now());
    }
  }

  wire::StoreCodec codec_;
  TimePoint time_{base::seconds(1000)};
  Node node_;
  std::vector<std::set<std::string>> reports_;
  int pressed_ = 0;
  int not_pressed_ = 0;
};

TEST_CASE("a renewal tells of a bounded number of limits, and each gets its turn") {
  Lodger lodger;
  lodger.reports().clear();
  lodger.run(2000);
  std::set<std::string> told;
  REQUIRE(lodger.reports().size() >= 2);
  for (const auto& report : lodger.reports()) {
    CHECK(report.size() <= LocalLimits::kDemandsMax);
    told.insert(report.begin(), report.end());
  }
  CHECK(told.size() == kLimits);
}

TEST_CASE("unused limits take turns in a room that all shards share") {
  constexpr std::uint32_t kShards = 8;
  Lodger lodger(kShards);
  lodger.run(3000);
  lodger.reports().clear();
  lodger.run(3000);
  std::set<std::string> told;
  for (const auto& report : lodger.reports()) {
    CHECK(report.size() <= LocalLimits::kDemandsMax / kShards);
    told.insert(report.begin(), report.end());
  }
  CHECK(told.size() == kLimits);
}

TEST_CASE("a load that has moved is told before the next renewal") {
  Lodger lodger;
  lodger.run(1000);
  // Of those that would come last.
  for (std::size_t i = 0; i < kLimits; i += 30) {
    lodger.reports().clear();
    for (std::uint64_t request = 0; request < 20; ++request) {
      (void)lodger.node().acquire({.limit = name_of(i), .cost = Tokens::whole(40)},
                                  1000 * i + request, lodger.now());
      lodger.run(1);
    }
    for (int ms = 0; ms < 800 && lodger.reports().empty(); ++ms) {
      lodger.run(1);
    }
    REQUIRE_FALSE(lodger.reports().empty());
    CHECK(std::any_of(lodger.reports().begin(), lodger.reports().end(),
                      [&](const auto& told) { return told.contains(name_of(i)); }));
  }
}

TEST_CASE("a node that is too busy says so with each report, also with those between renewals") {
  Lodger lodger;
  lodger.run(1000);
  for (int look = 0; look < 2; ++look) {
    lodger.node().loaded({.cpu = 1.0}, lodger.now());
  }
  const int before = lodger.not_pressed();
  for (std::uint64_t request = 0; request < 40; ++request) {
    (void)lodger.node().acquire({.limit = name_of(7), .cost = Tokens::whole(40)}, request,
                                lodger.now());
    lodger.run(1);
  }
  lodger.run(800);
  CHECK(lodger.pressed() > 1);
  CHECK(lodger.not_pressed() == before);
}

}  // namespace brigade::node::demands_test
