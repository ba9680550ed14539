// Thousands of limits: what a request costs in log entries, and what is refused before any change.
#include <algorithm>
#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "node/admin/limit_operation.h"
#include "node/admin/limit_views.h"
#include "tests/node/alone.h"

namespace brigade::node::many_limits_test {

constexpr std::uint32_t kShards = 4;
constexpr std::size_t kMax = TokenStore::kMaxLimits;

std::string name_of(const std::string& prefix, std::size_t i) {
  return prefix + std::to_string(i);
}

// Spread, per key, strict and slow ones in turn.
std::vector<bucket::LimitSpec> mixed(const std::string& prefix, std::size_t count,
                                     std::int64_t burst = 10) {
  std::vector<bucket::LimitSpec> limits;
  for (std::size_t i = 0; i < count; ++i) {
    const std::string name = name_of(prefix, i);
    const auto make = i % 4 == 0   ? limit
                      : i % 4 == 1 ? keyed_limit
                      : i % 4 == 2 ? strict_limit
                                   : owned_limit;
    limits.push_back(make(name.c_str(), i % 4 == 3 ? 10 * burst : burst));
  }
  return limits;
}

bucket::LimitSpec with_keys(const char* name, const std::string& prefix, std::size_t count) {
  bucket::LimitSpec spec = keyed_limit(name, 10);
  for (std::size_t i = 0; i < count; ++i) {
    spec.keys.push_back({.key = name_of(prefix, i),
                         .terms = {.rate = {.amount = Tokens::whole(5), .period = base::seconds(1)},
                                   .burst = Tokens::whole(7)}});
  }
  return spec;
}

// Runs the node without Alone's checks of all limits in every turn, and counts what it logs.
class Cluster : public Alone {
 public:
  explicit Cluster(std::uint32_t shards = kShards) : Alone(Bug::kNone, shards), at_(now()) {}

  Ticket begin(const AdminRequest& request) {
    node().admin(request, ++ticket_, at_);
    return ticket_;
  }
  AdminReply await(Ticket ticket) {
    for (int ms = 0; ms < 30'000 && !replies_.contains(ticket); ++ms) {
      step(1);
    }
    REQUIRE(replies_.contains(ticket));
    node().check_invariants();
    return replies_.at(ticket);
  }
  AdminReply ask(const AdminRequest& request) { return await(begin(request)); }
  ChangedLimits put(const PutLimits& request) {
    const AdminReply reply = ask(request);
    REQUIRE(std::holds_alternative<Done>(reply));
    CHECK(std::get<Done>(reply).laggards.empty());
    return std::get<Done>(reply).changed;
  }
  Refusal refused(const PutLimits& request) {
    const AdminReply reply = ask(request);
    REQUIRE(std::holds_alternative<Refusal>(reply));
    return std::get<Refusal>(reply);
  }
  StatusView status(const GetStatus& request) { return std::get<StatusView>(ask(request)); }
  bool admits(const std::string& name, std::int64_t cost) {
    const auto decision = node().acquire(of(name.c_str(), cost), ++ticket_, at_);
    node().abandon(ticket_, at_);
    return decision && decision->admitted();
  }
  // Whether the node and every shard have so many limits.
  bool has(std::size_t count) {
    return node().limits().size() == count &&
           std::all_of(node().replicas().begin(), node().replicas().end(), [&](const auto& one) {
             return one.second->store().limits().size() == count;
           });
  }

  void step(int ms) {
    for (int i = 0; i < ms; ++i) {
      at_.slow = at_.fast = at_.slow + base::milliseconds(1);
      Actions out;
      node().settle(at_, out);
      for (AdminAnswer& answer : out.admin) {
        replies_.emplace(answer.ticket, std::move(answer.reply));
      }
      const std::size_t before = logged_limits;
      for (GroupWrite& write : out.writes) {
        count(write);
        if (!write.persists.empty() && write.shard != stalled) {
          node().persisted(std::move(write), at_);
        }
      }
      most_in_turn = std::max(most_in_turn, logged_limits - before);
    }
  }

  std::optional<ShardId> stalled;  // nothing of it becomes durable
  std::size_t logged_limits = 0;   // declared or deleted, by all entries of all shards
  std::size_t most_in_turn = 0;
  std::size_t logged_shares = 0;
  std::size_t most_shares = 0;  // in one entry
  std::size_t handed_over = 0;  // limits

 private:
  void count(const GroupWrite& write) {
    for (const raft::Persist& persist : write.persists) {
      for (const raft::Entry& entry : persist.entries) {
        Command command;
        if (entry.data.empty() || !wire::StoreCodec().decode(entry.data.view(), command)) {
          continue;
        }
        if (const auto* change = std::get_if<Configure>(&command)) {
          logged_limits += change->limits.size() + change->dropped.size();
        } else if (const auto* shares = std::get_if<ChangeShares>(&command)) {
          logged_shares += shares->changes.size();
          most_shares = std::max(most_shares, shares->changes.size());
        } else if (const auto* handover = std::get_if<Handover>(&command)) {
          handed_over += handover->limits.size();
        }
      }
    }
  }

  Instant at_;
  Ticket ticket_ = 1'000'000;
  std::map<Ticket, AdminReply> replies_;
};

TEST_CASE("a large file is logged in batches, and only what it changes") {
  constexpr std::size_t kCount = 6000;
  Cluster cluster;
  auto limits = mixed("a", kCount);
  const ChangedLimits created = cluster.put({.limits = limits});
  CHECK(created.listed.size() + created.more == kCount);
  CHECK(cluster.has(kCount));
  CHECK(cluster.most_in_turn <= kShards * LimitOperation::batch_size(kShards));
  CHECK(cluster.logged_limits < std::size_t{2} * kShards * kCount);

  // Every spread limit has its share soon, though one renewal reports only some.
  cluster.step(500);
  for (std::size_t i = 0; i < kCount; i += 4) {
    REQUIRE(cluster.admits(name_of("a", i), 1));
  }
  CHECK(cluster.most_shares <= ShareAllocator::kSizedMax);

  cluster.step(2000);
  cluster.logged_limits = cluster.logged_shares = 0;
  CHECK(cluster.put({.limits = limits, .prune = true}).listed.empty());
  CHECK(cluster.logged_limits == 0);

  limits[4001].burst = Tokens::whole(9);
  const ChangedLimits changed = cluster.put({.limits = limits});
  REQUIRE(changed.listed.size() == 1);
  CHECK(changed.listed[0].before->burst == Tokens::whole(10));
  CHECK(cluster.logged_limits == kShards);
  CHECK(cluster.logged_shares == 0);

  cluster.put({.limits = mixed("a", 3), .prune = true});
  CHECK(cluster.has(3));
  cluster.step(3000);
  CHECK(cluster.node().bucket({.limit = "a4000", .key = {}}) == nullptr);
  CHECK(cluster.admits("a0", 1));
}

TEST_CASE("the bound on limits is exact, and a request beyond it changes nothing") {
  Cluster cluster;
  cluster.put({.limits = mixed("one", 1)});
  cluster.logged_limits = 0;
  const Refusal refusal = cluster.refused({.limits = mixed("a", kMax)});
  CHECK(refusal.message.find("would have 10001") != std::string::npos);
  CHECK(refusal.changed.listed.empty());
  CHECK(cluster.logged_limits == 0);
  CHECK(cluster.has(1));

  cluster.put({.limits = mixed("a", kMax - 2)});
  // Of two requests at once, each of which would fit, one does.
  const Ticket first = cluster.begin(PutLimits{.limits = mixed("x", 1)});
  const Ticket second = cluster.begin(PutLimits{.limits = mixed("y", 1)});
  CHECK(std::holds_alternative<Done>(cluster.await(first)));
  CHECK(std::holds_alternative<Refusal>(cluster.await(second)));
  CHECK(cluster.has(kMax));

  // A full cluster takes changes, and new limits in place of deleted ones.
  cluster.put({.limits = mixed("x", 1, 9)});
  cluster.put({.limits = mixed("y", 1), .dropped = {"x0"}});
  cluster.refused({.limits = mixed("b", kMax), .prune = true, .spared = "one"});
  cluster.put({.limits = mixed("b", kMax - 1), .prune = true, .spared = "one"});
  CHECK(cluster.has(kMax));
  CHECK(cluster.node().limits().contains("one0"));
  CHECK(cluster.node().limits().contains("b9998"));
}

TEST_CASE("one senseless limit keeps all others of its request from being declared") {
  Cluster cluster;
  auto limits = mixed("a", 50);
  limits.push_back(limit("a b", 10));
  CHECK(cluster.refused({.limits = limits}).message.starts_with("a b: "));
  CHECK(cluster.has(0));
}

TEST_CASE("a request changes nothing while one of its shards cannot commit") {
  Cluster cluster;
  cluster.stalled = ShardId(2);
  const Refusal refusal = cluster.refused({.limits = mixed("a", 50)});
  CHECK(refusal.kind == Refusal::Kind::kUnavailable);
  CHECK(refusal.changed.listed.empty());
  CHECK(cluster.has(0));
}

TEST_CASE("a request that loses a shard halfway tells what it changed") {
  Cluster cluster;
  const Ticket ticket = cluster.begin(PutLimits{.limits = mixed("a", 3000)});
  while (cluster.logged_limits == 0) {
    cluster.step(1);
  }
  cluster.stalled = ShardId(kShards - 1);
  const Refusal refusal = std::get<Refusal>(cluster.await(ticket));
  CHECK(refusal.message.find("of the limits are changed") != std::string::npos);
  const ChangedLimits& changed = refusal.changed;
  const auto confirmed = std::count_if(changed.listed.begin(), changed.listed.end(),
                                       [](const ChangedLimit& one) { return one.confirmed; });
  cluster.step(1000);
  CHECK(static_cast<std::size_t>(confirmed) + changed.more == cluster.node().limits().size());
  CHECK(changed.more_unconfirmed > 0);
}

TEST_CASE(
    "the keys of a limit are replaced by as many others, and counted with those set by hand") {
  Cluster cluster(1);
  const auto keys = [&] { return cluster.status({.keys = true}).limits.at(0).spec.keys; };
  cluster.put({.limits = {with_keys("plans", "old", bucket::kKeyTermsMax)}});
  cluster.put({.limits = {with_keys("plans", "new", bucket::kKeyTermsMax)}});
  CHECK(keys().size() == bucket::kKeyTermsMax);
  CHECK(keys().front().key == "new0");

  const bucket::LimitSpec few = with_keys("plans", "new", 2);
  cluster.put({.limits = {few}});
  const Override by_hand{.limit = "plans", .rule = {.terms = few.keys[0].terms}, .key = "ann"};
  REQUIRE(std::holds_alternative<Done>(cluster.ask(PutOverride{.override_ = by_hand})));
  cluster.refused({.limits = {limit("other", 10), with_keys("plans", "k", bucket::kKeyTermsMax)}});
  CHECK(cluster.has(1));
  CHECK(keys() == few.keys);
}

TEST_CASE("a change of keys alone is found among many unchanged limits") {
  Cluster cluster;
  auto limits = mixed("a", 40);
  limits.push_back(with_keys("plans", "k", 12));
  cluster.put({.limits = limits});
  CHECK(cluster.put({.limits = limits}).listed.empty());
  limits.back() = with_keys("plans", "k", 3);
  CHECK(cluster.put({.limits = limits}).listed.size() == 1);
  CHECK(cluster.status({.keys = true, .limit = "plans"}).limits.at(0).spec.keys ==
        limits.back().keys);
}

TEST_CASE("a status has all limits, or the busiest, or those that match") {
  constexpr std::size_t kCount = 2 * LimitViews::kPerTurn + 7;
  Cluster cluster;
  cluster.put({.limits = mixed("a", kCount)});
  cluster.step(500);
  const StatusView all = cluster.status({});
  REQUIRE(all.limits.size() == kCount);
  CHECK_FALSE(all.limits_total);
  CHECK(std::all_of(all.limits.begin(), all.limits.end(),
                    [](const LimitView& one) { return one.buckets.size() == 1; }));

  CHECK(cluster.admits("a800", 1));
  CHECK(cluster.admits("a900", 10));
  CHECK_FALSE(cluster.admits("a900", 10));
  const auto names = [&](const GetStatus& request, std::size_t total) {
    const StatusView status = cluster.status(request);
    CHECK(status.limits_total == total);
    std::vector<std::string> shown;
    for (const LimitView& one : status.limits) {
      CHECK(one.buckets.size() == 1);
      shown.push_back(one.spec.name);
    }
    return shown;
  };
  using Names = std::vector<std::string>;
  CHECK(names({.most = 0}, kCount).empty());
  CHECK(names({.most = 1}, kCount) == Names{"a900"});
  CHECK(names({.most = 3}, kCount) == Names{"a0", "a800", "a900"});
  const auto eighties = [](const std::string& name) { return name.starts_with("a80"); };
  CHECK(names({.most = 2, .matches = eighties}, 11) == Names{"a80", "a800"});
  CHECK(names({.limit = "a17"}, 1) == Names{"a17"});
}

TEST_CASE("a handover leaves out the limits of which nothing is spent") {
  Cluster cluster;
  cluster.put({.limits = mixed("a", 400)});
  cluster.step(500);
  cluster.node().drain();
  cluster.step(2000);
  REQUIRE(cluster.node().drained());
  CHECK(cluster.handed_over == 0);
}

}  // namespace brigade::node::many_limits_test
