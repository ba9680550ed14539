// What clients see of limits with slots while nothing fails (protocol 9).
#include <vector>

#include <doctest/doctest.h>

#include "tests/sim/slot_cluster.h"

namespace brigade::sim::slot_tests {

TEST_CASE("all nodes share the slots, and a settlement at any node frees one, once") {
  SlotCluster cluster({slots("a", 3)});
  const Ticket first = cluster.ask(Part{.limit = "a", .cost = Tokens::whole(500)}, 0);
  CHECK(cluster.decision(first).remaining == Tokens::whole(2));
  CHECK(cluster.decision(first).slots == 3);
  CHECK(cluster.admitted(cluster.ask(Part{.limit = "a", .cost = {}}, 1)));
  CHECK(cluster.fill({.limit = "a"}).size() == 1);
  const node::Decision refusal = cluster.decision(cluster.ask(Part{.limit = "a"}, 2));
  CHECK(refusal.verdict == node::Verdict::kRefused);
  CHECK(refusal.retry_after > Duration::zero());

  CHECK(cluster.settle(first, {.machine = 2, .user = 7}).verdict == SettleVerdict::kUnknown);
  CHECK(cluster.settle(first, {.machine = 2}).verdict == SettleVerdict::kSettled);
  CHECK(cluster.settle(first, {.machine = 0}).verdict == SettleVerdict::kConflict);
  CHECK(cluster.admitted(cluster.ask(Ask{.parts = {{.limit = "a"}}, .peek = true})));
  CHECK(cluster.fill({.limit = "a"}).size() == 1);
  CHECK(cluster.clients.status("a").in_use == 3);
}

TEST_CASE("a slot that nobody settles ends after hold, and an idle limit leaves no mark") {
  SlotCluster cluster({slots("a", 2)});
  CHECK(cluster.fill({.limit = "a"}).size() == 2);
  cluster.run(kHold - seconds(1));
  CHECK(cluster.fill({.limit = "a"}).empty());
  cluster.run(seconds(1));
  CHECK(cluster.clients.status("a").totals.expired == 2);
  cluster.run(seconds(11));
  CHECK(cluster.clients.status("a").keys == 0);
  cluster.world.at_node(cluster.leader(), [](const node::Node& node, Instant) {
    CHECK(node.replicas().begin()->second->store().slot_marks().empty());
  });
}

TEST_CASE("each key has its own slots, and an override changes or blocks those of one") {
  bucket::LimitSpec limit = slots("pods", 2);
  limit.per_key = true;
  limit.max_keys = 3;
  SlotCluster cluster({limit});
  cluster.world.change_key({.limit = "pods", .key = "big"}, bucket::KeyTerms{.in_flight = 5});
  cluster.world.change_key({.limit = "pods", .key = "bad"},
                           bucket::KeyTerms{.rate = {.period = seconds(1)}});
  cluster.run(seconds(1));
  CHECK(cluster.fill({.limit = "pods", .key = "big"}).size() == 5);
  CHECK(cluster.fill({.limit = "pods", .key = "one"}).size() == 2);
  CHECK(cluster.decision(cluster.ask(Part{.limit = "pods", .key = "bad"})).verdict ==
        node::Verdict::kNever);
  CHECK(cluster.fill({.limit = "pods", .key = "two"}).size() == 2);
  CHECK(cluster.decision(cluster.ask(Part{.limit = "pods", .key = "three"})).verdict ==
        node::Verdict::kTooManyKeys);
}

TEST_CASE("beside a rate, a request takes a slot and tokens or neither") {
  for (const std::int64_t per_hour : {1, 7200}) {  // slow, and in memory
    CAPTURE(per_hour);
    SlotCluster cluster({with_rate(slots("a", 1), per_hour, 10)});
    const Part four{.limit = "a", .cost = Tokens::whole(4)};
    const Ticket first = cluster.ask(four);
    CHECK(cluster.decision(first).remaining == Tokens::whole(6));
    CHECK(cluster.fill(four).empty());
    CHECK(cluster.settle(first).refunded == Tokens{});
    const Ticket second = cluster.ask(four);
    CHECK(cluster.settle(second, {.actual = Tokens::whole(3)}).refunded == Tokens::whole(1));
    CHECK(cluster.fill(four).empty());
    CHECK(cluster.clients.status("a").in_use == 0);
  }
}

TEST_CASE("what a slot used above its cost is charged, also after its hold") {
  bucket::LimitSpec limit = with_rate(slots("llm", 2), 1, 100);
  limit.charges = true;
  SlotCluster cluster({limit});
  const std::vector<Ticket> both = cluster.fill({.limit = "llm"});
  REQUIRE(both.size() == 2);
  CHECK(cluster.settle(both[0], {.actual = Tokens::whole(30)}).overdraft == Tokens{});
  cluster.run(kHold + seconds(1));
  CHECK(cluster.settle(both[1], {.actual = Tokens::whole(20)}).verdict == SettleVerdict::kSettled);
  CHECK(cluster.decision(cluster.ask(Part{.limit = "llm"})).remaining.floor() == 49);
}

TEST_CASE("a slot that its owner has forgotten still has its overdraft") {
  for (const bool charges : {false, true}) {
    CAPTURE(charges);
    bucket::LimitSpec limit = with_rate(slots("llm", 2), 1, 100);
    limit.charges = charges;
    limit.frees = !charges;
    SlotCluster cluster({limit});
    const Ticket slot = cluster.ask(Part{.limit = "llm"});
    for (const node::AdminRequest& change : std::vector<node::AdminRequest>{
             node::DeleteLimit{.name = "llm"}, node::PutLimits{.limits = {limit}}}) {
      cluster.world.at_node(0, [&](node::Node& node, Instant now) {
        node.admin(change, cluster.world.new_ticket(), now);
      });
      cluster.run(seconds(2));
    }
    const auto reply = cluster.settle(slot, {.machine = kOutsider, .actual = Tokens::whole(30)});
    CHECK(reply.verdict == SettleVerdict::kSettled);
    CHECK(reply.overdraft == Tokens::whole(charges ? 0 : 29));
    CHECK(cluster.decision(cluster.ask(Part{.limit = "llm"})).remaining.floor() ==
          (charges ? 69 : 98));
  }
}

TEST_CASE("a proxy settles by its own id at any node, and an unknown id does nothing") {
  SlotCluster cluster({slots("a", 2)});
  const auto named = [&](const char* name) {
    return cluster.ask(Ask{.machine = 0, .parts = {{.limit = "a"}}, .name = name, .user = 5});
  };
  const Ticket first = named("x");
  CHECK(cluster.admitted(named("y")));
  const Ticket refused = named("z");
  CHECK(cluster.settle(refused, {.by_name = true}).verdict == SettleVerdict::kUnknown);
  CHECK(cluster.settle(first, {.by_name = true, .user = 6}).verdict == SettleVerdict::kUnknown);
  CHECK(cluster.clients.status("a").in_use == 2);
  CHECK(cluster.settle(first, {.machine = 1, .by_name = true}).verdict == SettleVerdict::kSettled);
  CHECK(cluster.settle(first, {.machine = 2, .by_name = true}).verdict == SettleVerdict::kUnknown);

  const Ticket twice = named("y");
  CHECK(cluster.clients.status("a").in_use == 2);
  cluster.settle(twice, {.by_name = true});
  CHECK(cluster.clients.status("a").in_use == 0);
}

TEST_CASE("a class leaves its fraction free, and a freed slot goes to the highest class") {
  bucket::LimitSpec limit = slots("a", 4);
  limit.priorities = {{.name = "low", .reserved = 500}, {.name = "middle", .reserved = 100}};
  limit.queue.max_waiting = 4;
  SlotCluster cluster({limit});
  const std::vector<Ticket> low = cluster.fill({.limit = "a", .priority = "low"});
  const std::vector<Ticket> high = cluster.fill({.limit = "a"});
  REQUIRE(low.size() == 2);
  REQUIRE(high.size() == 2);
  const auto wait = [&](std::size_t machine, const char* priority, Duration time = seconds(10)) {
    return cluster.ask(
        Ask{.machine = machine, .parts = {{.limit = "a", .priority = priority}}, .wait = time});
  };
  const Ticket middle = wait(0, "middle");
  const Ticket gone = wait(1, "");
  const Ticket early = wait(2, "");
  const Ticket late = wait(0, "", seconds(2));
  CHECK(cluster.decision(wait(1, "")).reason == node::Reason::kQueueFull);
  cluster.clients.abandon(gone);
  cluster.run(seconds(1));
  cluster.settle(low[0]);
  CHECK(cluster.admitted(early));
  CHECK_FALSE(cluster.clients.decision(late));
  cluster.run(seconds(1));
  CHECK(cluster.decision(late).verdict == node::Verdict::kRefused);
  CHECK_FALSE(cluster.clients.decision(middle));
  cluster.settle(low[1]);
  CHECK(cluster.admitted(middle));
}

TEST_CASE("a hog leaves slots for other tenants, and waits behind them") {
  bucket::LimitSpec limit = slots("a", 18);
  limit.fairness = bucket::Fairness::kMaxMin;
  SlotCluster cluster({limit});
  const std::vector<Ticket> hog = cluster.fill({.limit = "a", .key = "hog"});
  REQUIRE(hog.size() == 16);
  const Ticket small = cluster.ask(Ask{.parts = {{.limit = "a", .key = "small"}}, .name = "x"});
  CHECK(cluster.admitted(small));
  CHECK(cluster.admitted(cluster.ask(Part{.limit = "a"})));
  const auto wait = [&](const char* tenant) {
    return cluster.ask(Ask{.parts = {{.limit = "a", .key = tenant}}, .wait = seconds(10)});
  };
  const Ticket of_hog = wait("hog");
  const Ticket of_small = wait("small");
  const Ticket of_new = wait("new");
  cluster.settle(hog[0]);
  CHECK(cluster.admitted(of_new));
  CHECK(cluster.settle(small, {.by_name = true}).verdict == SettleVerdict::kSettled);
  CHECK(cluster.admitted(of_small));
  CHECK_FALSE(cluster.clients.decision(of_hog));
}

TEST_CASE("in shadow every request is admitted, and only those within the limit take a slot") {
  bucket::LimitSpec limit = slots("a", 1);
  limit.shadow = true;
  SlotCluster cluster({limit});
  CHECK(cluster.decision(cluster.ask(Part{.limit = "a"})).source == node::Source::kHome);
  const Ticket over = cluster.ask(Ask{.parts = {{.limit = "a"}}, .wait = seconds(5)});
  CHECK(cluster.decision(over).source == node::Source::kShadow);
  CHECK(cluster.settle(over).verdict == SettleVerdict::kSettled);
  CHECK(cluster.clients.status("a").in_use == 1);
}

TEST_CASE("a slot is given back if another limit of the request refuses") {
  SlotCluster cluster({slots("a", 2), slots("b", 1), with_rate(slots("tokens", 0), 1, 2)});
  const Ask all{.parts = {{.limit = "a"}, {.limit = "b"}, {.limit = "tokens"}}};
  const Ticket first = cluster.ask(all);
  CHECK(cluster.admitted(first));
  const node::Decision refusal = cluster.decision(cluster.ask(all));
  CHECK(refusal.refused_by == 1);
  CHECK(refusal.each.at(0).remaining == Tokens::whole(1));
  CHECK(refusal.each.at(0).reservation.sequence == 0);
  CHECK(cluster.clients.status("a").in_use == 1);
  cluster.settle(first);
  cluster.settle(cluster.ask(all));
  CHECK(cluster.decision(cluster.ask(all)).refused_by == 2);
  CHECK(cluster.clients.status("a").in_use + cluster.clients.status("b").in_use == 0);
}

TEST_CASE("open slots outlast a change of the limit") {
  SlotCluster cluster({slots("a", 3)});
  const auto change = [&](const bucket::LimitSpec& spec) {
    cluster.world.at_node(0, [&](node::Node& node, Instant now) {
      node.admin(node::PutLimits{.limits = {spec}}, cluster.world.new_ticket(), now);
    });
    cluster.run(milliseconds(500));
  };
  const std::vector<Ticket> taken = cluster.fill({.limit = "a"});
  REQUIRE(taken.size() == 3);
  change(slots("a", 2));
  cluster.settle(taken[0]);
  const Ticket waiter = cluster.ask(Ask{.parts = {{.limit = "a"}}, .wait = seconds(10)});
  CHECK_FALSE(cluster.clients.decision(waiter));
  bucket::LimitSpec larger = slots("a", 4);
  change(larger);
  CHECK(cluster.admitted(waiter));
  CHECK(cluster.fill({.limit = "a"}).size() == 1);
  larger.hold = seconds(1);
  change(larger);
  cluster.run(seconds(1));
  CHECK(cluster.clients.status("a").in_use == 0);
}

}  // namespace brigade::sim::slot_tests
