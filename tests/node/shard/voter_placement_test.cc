#include "node/shard/voter_placement.h"

#include <algorithm>
#include <map>

#include <doctest/doctest.h>

#include "node/types/replica_id.h"

namespace brigade::node::voter_placement_test {

using base::NodeId;
using raft::ChangeKind;
using raft::ReplicaId;

// A shard's configuration and the nodes around it; every step that is asked for happens.
class Shard {
 public:
  void node(std::uint64_t id, Eligibility eligibility = Eligibility::kEligible,
            std::string zone = {}, std::string region = {}) {
    candidates_[id] = {.node = NodeId(id),
                       .region = std::move(region),
                       .zone = std::move(zone),
                       .eligibility = eligibility,
                       .fresh = {}};
  }
  void voter(std::uint64_t id) { view_.voters.insert(replica_id(NodeId(id), 0)); }
  void learner(std::uint64_t id) { view_.learners.insert(replica_id(NodeId(id), 0)); }
  void catch_up() { view_.caught_up = view_.learners; }
  void lead(std::uint64_t id) { view_.leader = NodeId(id); }
  void want(std::size_t replicas) { view_.replicas = replicas; }
  void balance() { view_.balance = true; }
  // Of all shards.
  void has(std::uint64_t id, std::size_t replicas) { candidates_[id].replicas = replicas; }

  std::optional<raft::ConfChange> next() {
    view_.candidates.clear();
    for (auto& [id, candidate] : candidates_) {
      candidate.fresh = replica_id(NodeId(id), static_cast<std::uint16_t>(generations_[id] + 1));
      view_.candidates.push_back(candidate);
    }
    return next_placement(view_);
  }
  // Takes steps until there are none; learners catch up at once. How many it took.
  int settle() {
    int steps = 0;
    for (; steps < 50; ++steps) {
      catch_up();
      const auto change = next();
      if (!change) {
        break;
      }
      apply(*change);
    }
    return steps;
  }
  [[nodiscard]] std::vector<std::uint64_t> voters() const {
    std::vector<std::uint64_t> nodes;
    for (const ReplicaId id : view_.voters) {
      nodes.push_back(node_of(id).value());
    }
    return nodes;
  }
  [[nodiscard]] std::size_t zones() const {
    std::set<std::string> names;
    for (const ReplicaId id : view_.voters) {
      names.insert(candidates_.at(node_of(id).value()).zone);
    }
    return names.size();
  }
  [[nodiscard]] std::size_t least_voters() const { return least_; }

 private:
  void apply(const raft::ConfChange& change) {
    for (const raft::SingleChange& one : change.changes) {
      REQUIRE(node_of(one.replica) != (one.kind == ChangeKind::kRemove ? view_.leader : NodeId()));
      if (one.kind == ChangeKind::kRemove) {
        --candidates_[node_of(one.replica).value()].replicas;
      }
      view_.voters.erase(one.replica);
      view_.learners.erase(one.replica);
      if (one.kind == ChangeKind::kAddVoter) {
        view_.voters.insert(one.replica);
      } else if (one.kind == ChangeKind::kAddLearner) {
        ++candidates_[node_of(one.replica).value()].replicas;
        view_.learners.insert(one.replica);
        generations_[node_of(one.replica).value()] = generation_of(one.replica);
      }
    }
    least_ = std::min(least_, view_.voters.size());
  }

  PlacementView view_;
  std::map<std::uint64_t, PlacementCandidate> candidates_;
  std::map<std::uint64_t, std::uint16_t> generations_;
  std::size_t least_ = 99;
};

Shard three_voters_of(std::uint64_t nodes) {
  Shard shard;
  for (std::uint64_t id = 1; id <= nodes; ++id) {
    shard.node(id);
  }
  for (std::uint64_t id = 1; id <= 3; ++id) {
    shard.voter(id);
  }
  shard.lead(1);
  return shard;
}

TEST_SUITE("node/placement") {
  TEST_CASE("what is well placed stays") {
    CHECK_FALSE(three_voters_of(3).next());
    CHECK_FALSE(three_voters_of(7).next());
  }

  TEST_CASE("a learner comes first, votes when it has caught up, and others wait for it") {
    Shard shard;
    shard.node(1);
    shard.node(2);
    shard.node(3);
    shard.voter(1);
    shard.lead(1);
    const auto first = shard.next();
    REQUIRE(first);
    CHECK(first->changes.size() == 1);
    CHECK(first->changes.front().kind == ChangeKind::kAddLearner);
    shard.learner(2);
    CHECK_FALSE(shard.next());
    shard.catch_up();
    const auto second = shard.next();
    REQUIRE(second);
    CHECK(second->changes ==
          std::vector<raft::SingleChange>{
              {.kind = ChangeKind::kAddVoter, .replica = replica_id(NodeId(2), 0)}});
  }

  TEST_CASE("voters follow a growing cluster up to the number of replicas") {
    Shard shard;
    shard.node(1);
    shard.voter(1);
    shard.lead(1);
    CHECK(shard.settle() == 0);
    for (std::uint64_t id = 2; id <= 6; ++id) {
      shard.node(id);
      shard.settle();
      CHECK(shard.voters().size() == std::min<std::uint64_t>(id, 3));
    }
  }

  TEST_CASE("a voter missed for less than the grace period is left alone") {
    Shard shard = three_voters_of(5);
    shard.node(2, Eligibility::kKept);
    CHECK_FALSE(shard.next());
  }

  TEST_CASE("a lost voter is swapped against another node in one joint step") {
    Shard shard = three_voters_of(4);
    shard.node(3, Eligibility::kLost);
    CHECK(shard.settle() == 2);
    CHECK(shard.voters() == std::vector<std::uint64_t>{1, 2, 4});
    CHECK(shard.least_voters() == 3);
  }

  TEST_CASE("a lost voter without a successor keeps its vote, an expelled one does not") {
    Shard shard = three_voters_of(3);
    shard.node(3, Eligibility::kLost);
    CHECK_FALSE(shard.next());
    shard.node(3, Eligibility::kExcluded);
    CHECK(shard.settle() == 1);
    CHECK(shard.voters() == std::vector<std::uint64_t>{1, 2});
  }

  TEST_CASE("a leader that must go is never removed while it leads, but its successors come") {
    Shard shard = three_voters_of(4);
    shard.node(1, Eligibility::kExcluded);
    shard.settle();
    CHECK(shard.voters() == std::vector<std::uint64_t>{1, 2, 3, 4});
    shard.lead(2);
    shard.settle();
    CHECK(shard.voters() == std::vector<std::uint64_t>{2, 3, 4});
  }

  TEST_CASE("the only voter hands over to a newcomer before it leaves") {
    Shard shard;
    shard.node(1, Eligibility::kExcluded);
    shard.voter(1);
    shard.lead(1);
    CHECK(shard.settle() == 0);
    shard.node(2);
    shard.settle();
    CHECK(shard.voters() == std::vector<std::uint64_t>{1, 2});
    shard.lead(2);
    shard.settle();
    CHECK(shard.voters() == std::vector<std::uint64_t>{2});
  }

  TEST_CASE("a learner whose node goes away makes room for another") {
    Shard shard;
    shard.node(1);
    shard.node(2, Eligibility::kKept);
    shard.node(3);
    shard.voter(1);
    shard.learner(2);
    shard.lead(1);
    const auto change = shard.next();
    REQUIRE(change);
    CHECK(change->changes.front() ==
          raft::SingleChange{.kind = ChangeKind::kRemove, .replica = replica_id(NodeId(2), 0)});
    shard.settle();
    CHECK(shard.voters() == std::vector<std::uint64_t>{1, 3});
  }

  TEST_CASE("new voters prefer zones that have none") {
    Shard shard;
    shard.node(1, Eligibility::kEligible, "a");
    for (std::uint64_t id = 2; id <= 6; ++id) {
      shard.node(id, Eligibility::kEligible, "a");
    }
    shard.node(7, Eligibility::kEligible, "b");
    shard.node(8, Eligibility::kEligible, "c");
    shard.voter(1);
    shard.lead(1);
    shard.settle();
    CHECK(shard.zones() == 3);
  }

  TEST_CASE(
      "zones that come later are used, one voter at a time, and then nothing moves any more") {
    Shard shard;
    for (std::uint64_t id = 1; id <= 3; ++id) {
      shard.node(id, Eligibility::kEligible, "a");
      shard.voter(id);
    }
    shard.lead(2);
    shard.node(4, Eligibility::kEligible, "b");
    shard.node(5, Eligibility::kEligible, "c");
    shard.node(6, Eligibility::kEligible, "c");
    CHECK(shard.settle() == 4);
    CHECK(shard.zones() == 3);
    CHECK(shard.voters().size() == 3);
    CHECK(shard.least_voters() == 3);
  }

  TEST_CASE("a voter moves to a node that has at least two replicas less, when it may") {
    Shard shard = three_voters_of(5);
    for (std::uint64_t id = 1; id <= 3; ++id) {
      shard.has(id, 5 + id);
    }
    shard.has(4, 7);
    shard.has(5, 6);
    CHECK_FALSE(shard.next());
    shard.balance();
    CHECK(shard.settle() == 2);
    CHECK(shard.voters() == std::vector<std::uint64_t>{1, 2, 5});  // 3 had the most
    CHECK(shard.least_voters() == 3);
    shard.has(1, 99);
    CHECK_FALSE(shard.next());  // it leads
  }

  TEST_CASE("voters spread over regions before zones, and levelling gives up no region") {
    Shard shard = three_voters_of(3);
    for (std::uint64_t id = 1; id <= 4; ++id) {
      shard.node(id, Eligibility::kEligible, std::to_string(id), "us");
    }
    shard.node(5, Eligibility::kEligible, "1", "eu");
    shard.node(6, Eligibility::kEligible, "1", "ap");
    CHECK(shard.settle() == 4);
    CHECK(shard.voters() == std::vector<std::uint64_t>{1, 5, 6});
    CHECK(shard.least_voters() == 3);
    shard.balance();
    shard.has(5, 9);
    shard.has(2, 0);
    CHECK_FALSE(shard.next());
  }

  TEST_CASE("five voters in three regions have no majority in one") {
    Shard shard = three_voters_of(3);
    shard.want(5);
    for (std::uint64_t id = 1; id <= 7; ++id) {
      shard.node(id, Eligibility::kEligible, "a", id <= 4 ? "us" : id <= 6 ? "eu" : "ap");
    }
    shard.settle();
    const std::vector<std::uint64_t> voters = shard.voters();
    CHECK(std::vector(voters.begin() + 2, voters.end()) == std::vector<std::uint64_t>{5, 6, 7});
  }

  TEST_CASE("no zone is given up to level the nodes") {
    Shard shard = three_voters_of(3);
    shard.balance();
    for (std::uint64_t id = 1; id <= 3; ++id) {
      shard.node(id, Eligibility::kEligible, std::string(1, static_cast<char>('a' + id)));
      shard.has(id, 9);
    }
    shard.node(4, Eligibility::kEligible, "b");  // that of 1, which leads
    CHECK_FALSE(shard.next());
    shard.node(5, Eligibility::kEligible, "c");  // that of 2
    CHECK(shard.settle() == 2);
    CHECK(shard.voters() == std::vector<std::uint64_t>{1, 3, 5});
    CHECK(shard.zones() == 3);
  }

  TEST_CASE("it ends well whatever the nodes are like, and never below the voters it found") {
    for (std::uint32_t mask = 0; mask < 4096; ++mask) {
      CAPTURE(mask);
      Shard shard;
      std::size_t welcome = 0;
      for (std::uint64_t id = 1; id <= 6; ++id) {
        const auto eligibility = static_cast<Eligibility>(mask >> (2 * (id - 1)) & 3U);
        shard.node(id, eligibility, id % 2 == 0 ? "even" : "odd");
        welcome += eligibility == Eligibility::kEligible ? 1 : 0;
      }
      shard.node(1);  // the leader
      shard.voter(1);
      shard.voter(2);
      shard.voter(3);
      shard.lead(1);
      CHECK(shard.settle() < 20);
      const auto voters = shard.voters();
      CHECK(std::find(voters.begin(), voters.end(), 1) != voters.end());
      CHECK(voters.size() <= 3);
      if (welcome >= 3) {
        CHECK(voters.size() == 3);
      }
    }
  }
}

}  // namespace brigade::node::voter_placement_test
