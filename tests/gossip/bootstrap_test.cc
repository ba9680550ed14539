#include "gossip/bootstrap.h"

#include <numeric>

#include <doctest/doctest.h>

#include "sim/gossip/bootstrap_world.h"

namespace brigade::bootstrap_test {

namespace {

using namespace brigade;  // NOLINT
using gossip::BootstrapBug;
using gossip::BootstrapObstacle;
using sim::BootstrapWorld;

std::vector<std::size_t> first(std::size_t count) {
  std::vector<std::size_t> all(count);
  std::iota(all.begin(), all.end(), std::size_t{0});
  return all;
}

struct Storm {
  std::uint64_t seed = 1;
  BootstrapBug bug = BootstrapBug::kNone;
  bool same_lists = false;  // otherwise the machines' seed lists differ, and overlap
};

// Five founders under every fault for a while, then calm. Returns what went wrong, or nothing.
std::string run(const Storm& storm, std::uint64_t* hash = nullptr) {
  const auto [seed, bug, same_lists] = storm;
  BootstrapWorld world(seed, bug);
  base::Prng rng(seed * 7919);
  const auto all = first(5);
  for (std::size_t i = 0; i < 5; ++i) {
    std::vector<std::size_t> seeds;
    for (const std::size_t seed_of : all) {
      if (same_lists || seed_of == i || rng.below(2) == 0) {
        seeds.push_back(seed_of);
      }
    }
    world.add(seeds);
  }
  world.set_faults({.loss_permille = static_cast<std::uint32_t>(rng.below(400)),
                    .double_permille = 100,
                    .delay_max = base::milliseconds(rng.between(5, 2500)),
                    .disk_max = base::milliseconds(rng.between(5, 1000))});
  for (std::size_t i = 0; i < 5; ++i) {
    world.start(i);
  }
  for (int round = 0; round < 60 && world.broken().empty(); ++round) {
    const std::size_t machine = rng.below(5);
    if (rng.below(3) == 0) {
      world.running(machine) ? world.crash(machine) : world.start(machine);
    }
    world.run_for(base::milliseconds(700));
  }
  world.set_faults({});
  for (std::size_t i = 0; i < 5; ++i) {
    if (!world.running(i)) {
      world.start(i);
    }
  }
  world.run_for(base::seconds(120));
  if (hash != nullptr) {
    *hash = world.hash();
  }
  return !world.broken().empty() || !same_lists ? world.broken() : world.apart(all);
}

bool caught(BootstrapBug bug, std::uint64_t seeds) {
  for (std::uint64_t seed = 1; seed <= seeds; ++seed) {
    if (!run({.seed = seed, .bug = bug}).empty()) {
      return true;
    }
  }
  return false;
}

}  // namespace

TEST_SUITE("gossip/founding") {
  TEST_CASE("a node without seeds founds a cluster of its own") {
    BootstrapWorld world(1, BootstrapBug::kNone);
    world.add({});
    world.start(0);
    world.run_for(base::milliseconds(100));
    CHECK(world.cluster(0) != base::ClusterId());
    CHECK(world.core(0).record().founded->founders.size() == 1);
  }

  TEST_CASE("five founders that start within two seconds found one cluster within three more") {
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
      BootstrapWorld world(seed, BootstrapBug::kNone);
      for (std::size_t i = 0; i < 5; ++i) {
        world.add(first(5));
      }
      for (std::size_t i = 0; i < 5; ++i) {
        world.start(i);
        world.run_for(base::milliseconds(2000));
      }
      world.run_for(base::seconds(3));
      CHECK(world.apart(first(5)) == "");
      CHECK(world.core(0).record().founded->founders.size() == 5);
    }
  }

  TEST_CASE("of a hundred seeds the first sixteen found the cluster, and the others join it") {
    BootstrapWorld world(1, BootstrapBug::kNone);
    const auto all = first(100);
    for (std::size_t i = 0; i < 100; ++i) {
      world.add(all);
    }
    for (std::size_t i = 0; i < 100; ++i) {
      world.start(i);
      world.run_for(base::milliseconds(20));
    }
    world.run_for(base::seconds(3));
    CHECK(world.apart(all) == "");
    std::size_t founders = 0;
    for (const std::size_t i : all) {
      founders += world.core(i).record().founded ? 1 : 0;
    }
    CHECK(founders == 16);
  }

  TEST_CASE("nothing is founded while a seed is missing, and progress names it") {
    BootstrapWorld world(3, BootstrapBug::kNone);
    for (std::size_t i = 0; i < 3; ++i) {
      world.add(first(3));
    }
    world.start(0);
    world.start(1);
    world.run_for(base::seconds(30));
    CHECK(world.cluster(0) == base::ClusterId());
    const gossip::BootstrapProgress progress = world.core(0).progress();
    CHECK(progress.unanswered == std::vector<std::string>{"10.0.0.2:7420"});
    CHECK(progress.wanted == 3);
    REQUIRE(progress.present.size() == 1);
    CHECK(progress.present[0].seed.address == "10.0.0.1:7420");
    CHECK(progress.present[0].stage == gossip::BootstrapStage::kFounder);
    world.start(2);
    world.run_for(base::seconds(3));
    CHECK(world.apart(first(3)) == "");
  }

  TEST_CASE("fewer founders than seeds suffice when they are told so") {
    BootstrapWorld world(4, BootstrapBug::kNone);
    for (std::size_t i = 0; i < 3; ++i) {
      world.add(first(3), 2);
    }
    world.start(0);
    world.start(1);
    world.run_for(base::seconds(5));
    CHECK(world.apart(first(2)) == "");
    world.start(2);
    world.run_for(base::seconds(5));
    CHECK(world.apart(first(3)) == "");
    CHECK(world.core(2).record().joined == world.cluster(0));
  }

  TEST_CASE("a node that is no seed waits for the cluster and joins it") {
    BootstrapWorld world(5, BootstrapBug::kNone);
    world.add(first(2));
    world.add(first(2));
    world.add(first(2));
    world.start(2);
    world.run_for(base::seconds(5));
    CHECK(world.cluster(2) == base::ClusterId());
    CHECK_FALSE(world.core(2).progress().founder);
    world.start(0);
    world.start(1);
    world.run_for(base::seconds(5));
    CHECK(world.apart(first(3)) == "");
    CHECK(world.core(2).record().joined == world.cluster(0));
  }

  TEST_CASE("a founder that lost its disk joins its old cluster as somebody new") {
    BootstrapWorld world(6, BootstrapBug::kNone);
    for (std::size_t i = 0; i < 3; ++i) {
      world.add(first(3));
      world.start(i);
    }
    world.run_for(base::seconds(5));
    const auto cluster = world.cluster(0);
    world.wipe(1);
    world.start(1);
    world.run_for(base::seconds(5));
    CHECK(world.cluster(1) == cluster);
    CHECK_FALSE(world.core(1).record().founded);
  }

  TEST_CASE("seeds of two clusters are not joined until only one of them answers") {
    for (std::uint64_t seed = 1; seed <= 20; ++seed) {
      CAPTURE(seed);
      BootstrapWorld world(seed, BootstrapBug::kNone);
      world.start(world.add({}));
      world.start(world.add({}));
      world.run_for(base::seconds(1));
      world.set_faults({.delay_max = base::milliseconds(900)});
      // A node that only joins, and one that could found a cluster.
      const std::size_t late = world.add(first(seed % 2 == 0 ? 2 : 3));
      world.start(late);
      world.run_for(base::seconds(60));
      CHECK(world.cluster(late) == base::ClusterId());
      CHECK(world.core(late).progress().clusters.size() == 2);
      REQUIRE(world.refusals(late).size() == 1);
      CHECK(world.refusals(late)[0].reason == BootstrapObstacle::kDifferentClusters);
      world.crash(0);
      world.run_for(base::seconds(10));
      CHECK(world.cluster(late) == world.cluster(1));
      CHECK(world.broken() == "");
    }
  }

  TEST_CASE("a list that grows makes a founder once it is long enough") {
    const base::TimePoint now(base::seconds(1));
    gossip::Bootstrap core({.self = {.id = base::NodeId(1), .name = "a", .address = "a:1"},
                            .cluster_name = "c",
                            .seeds = {"a:1"},
                            .seeds_min = 2},
                           {}, base::Prng(1), now);
    gossip::BootstrapActions out;
    core.step(gossip::BootstrapTimeout{}, now, out);
    CHECK(out.empty());
    CHECK_FALSE(core.progress().founder);
    core.step(gossip::SeedsChanged{{"c:1", "a:1", "b:1"}}, now, out);
    CHECK(out.size() == 2);
    CHECK(core.progress().founder);
    CHECK(core.progress().wanted == 3);
  }

  TEST_CASE("all restart at once and are told again") {
    BootstrapWorld world(7, BootstrapBug::kNone);
    for (std::size_t i = 0; i < 3; ++i) {
      world.add(first(3));
      world.start(i);
    }
    world.run_for(base::seconds(5));
    const auto cluster = world.cluster(0);
    for (std::size_t i = 0; i < 3; ++i) {
      world.crash(i);
      world.start(i);
    }
    world.run_for(base::seconds(1));
    CHECK(world.cluster(0) == cluster);
    CHECK(world.core(0).progress().phase == gossip::BootstrapProgress::Phase::kDone);
  }

  TEST_CASE("another cluster name and a clashing node name are told to both") {
    BootstrapWorld world(8, BootstrapBug::kNone);
    world.add(first(2), 0, "a");
    world.add(first(2), 0, "b");
    world.start(0);
    world.start(1);
    world.run_for(base::seconds(2));
    for (std::size_t i = 0; i < 2; ++i) {
      REQUIRE(world.refusals(i).size() == 1);
      CHECK(world.refusals(i)[0].reason == BootstrapObstacle::kOtherClusterName);
    }
    BootstrapWorld twins(9, BootstrapBug::kNone);
    twins.add(first(2));
    twins.add(first(2));
    twins.rename(1, "n0");
    twins.start(0);
    twins.start(1);
    twins.run_for(base::seconds(2));
    for (std::size_t i = 0; i < 2; ++i) {
      REQUIRE(twins.refusals(i).size() == 1);
      CHECK(twins.refusals(i)[0].reason == BootstrapObstacle::kNameTaken);
    }
  }

  TEST_CASE("crashes, loss, repetition and different seed lists never found two clusters") {
    for (std::uint64_t seed = 1; seed <= 150; ++seed) {
      CAPTURE(seed);
      CHECK(run({.seed = seed}) == "");
    }
  }

  TEST_CASE("once the storm is over, everybody belongs to one cluster") {
    for (std::uint64_t seed = 1; seed <= 60; ++seed) {
      CAPTURE(seed);
      CHECK(run({.seed = seed, .same_lists = true}) == "");
    }
  }

  TEST_CASE("founding ends however slow links and disks are") {
    for (std::uint64_t seed = 1; seed <= 10; ++seed) {
      BootstrapWorld world(seed, BootstrapBug::kNone);
      world.set_faults({.delay_max = base::seconds(20), .disk_max = base::seconds(10)});
      for (int i = 0; i < 3; ++i) {
        world.add({0, 1, 2});
      }
      for (std::size_t i = 0; i < 3; ++i) {
        world.start(i);
      }
      world.run_for(base::seconds(1800));
      CHECK(world.broken().empty());
      CHECK_MESSAGE(world.apart({0, 1, 2}).empty(), seed);
    }
  }

  TEST_CASE("every injected bug is caught") {
    CHECK(caught(BootstrapBug::kPromisesTwice, 2000));
    CHECK(caught(BootstrapBug::kIgnoresAccepted, 2000));
    CHECK(caught(BootstrapBug::kSpeaksBeforeDurable, 2000));
    CHECK(caught(BootstrapBug::kMajorityIsEnough, 2000));
  }

  TEST_CASE("the same seed gives the same run") {
    std::uint64_t one = 0;
    std::uint64_t two = 0;
    run({.seed = 11}, &one);
    run({.seed = 11}, &two);
    CHECK(one == two);
  }
}

}  // namespace brigade::bootstrap_test
