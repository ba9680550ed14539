// A client settles at another node than the one that gave its reservation out.
#include <algorithm>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "tests/node/alone.h"

namespace brigade::node::forwarded_settle_test {

constexpr NodeId kOther(2);

struct Settling {
  SettleReply reply;
  std::int64_t took_ms = 0;
  int asks = 0;  // of the node that gave it out
};

// A node that decides, and another one that knows it.
class Pair {
 public:
  explicit Pair(bool live = true)
      : asked_({.id = kOther, .boot = {5, 6}, .name = "n2", .shards = 1}, codec_, base::Prng(3),
               keeper.now()) {
    asked_.seen({.id = kSelf, .name = "n1", .state = live ? "alive" : "dead", .live = live},
                keeper.now());
    keeper.declare({limit("spread", 10), owned_limit("few", 10), keyed_limit("key", 10),
                    keyed_limit("slow", 1000), strict_limit("strict", 10)});
  }

  // At the other node, until it answers.
  Settling settle(const ReservationId& id, std::int64_t actual) {
    const Ticket ticket = ++last_ticket_;
    Settling settling;
    if (const auto reply =
            asked_.settle_reservation(id, Tokens::whole(actual), ticket, keeper.now())) {
      settling.reply = *reply;
      return settling;
    }
    for (; settling.took_ms < 10'000; ++settling.took_ms) {
      Actions out;
      asked_.settle(keeper.now(), out);
      for (const Send& send : out.sends) {
        if (std::holds_alternative<ForwardedSettleRequest>(send.message)) {
          ++settling.asks;
          pass(send);
        }
      }
      for (const SettleAnswer& answer : out.settled) {
        if (answer.ticket == ticket) {
          settling.reply = answer.reply;
          return settling;
        }
      }
      keeper.run(1);
      for (const Send& send : keeper.take_sent()) {
        if (send.to == kOther && --answers_to_lose < 0) {
          asked_.received(kSelf, send.message, keeper.now());
        }
      }
    }
    FAIL("nobody was answered");
    return settling;
  }

  // How many settlements for a silent node it takes.
  std::size_t fill_for(NodeId silent) {
    asked_.seen({.id = silent, .name = "n3", .state = "alive", .live = true}, keeper.now());
    const ReservationId id{.node = silent.value(), .boot = 1, .sequence = 1, .secret = 1};
    std::size_t taken = 0;
    while (!asked_.settle_reservation(id, Tokens{}, ++last_ticket_, keeper.now())) {
      ++taken;
    }
    return taken;
  }

  // At the last release's version, the node keeps the reservations of every kind of rate.
  Alone keeper{Bug::kNone, 1, 0, 0, kOldestVersion};
  bool reached = true;
  int answers_to_lose = 0;

 private:
  void pass(const Send& send) {
    CHECK(send.to != kOther);
    if (reached && send.to == kSelf) {
      keeper.node().received(kOther, send.message, keeper.now());
    }
  }

  wire::StoreCodec codec_;
  Node asked_;
  Ticket last_ticket_ = 0;
};

const std::vector<AcquireRequest> kKinds{of("spread", 4), of("few", 4), of_key("key", "x", 4),
                                         of_key("slow", "x", 400), of("strict", 4)};

// Half of the bucket is spent before: nothing that is minted eats into what comes back.
ReservationId reserved(Alone& keeper, const AcquireRequest& request) {
  REQUIRE(keeper.acquire(request).admitted());
  const Decision decision = keeper.acquire(reserving(request));
  REQUIRE(decision.reservation.sequence != 0);
  return decision.reservation;
}

TEST_CASE("any node settles, with the same answer, whatever the limit") {
  for (const AcquireRequest& request : kKinds) {
    CAPTURE(request.limit);
    Pair nodes;
    const ReservationId id = reserved(nodes.keeper, request);
    const SettleReply reply = nodes.settle(id, 1).reply;
    CHECK(reply.verdict == SettleVerdict::kSettled);
    CHECK(reply.refunded == request.cost - Tokens::whole(1));
    CHECK(reply.overdraft == Tokens{});
    CHECK(nodes.settle(id, 1).reply.verdict == SettleVerdict::kConflict);
    CHECK(nodes.keeper.settle(id, 1).verdict == SettleVerdict::kConflict);
  }
}

TEST_CASE("a settlement whose answers are lost is repeated, and has one effect") {
  for (const AcquireRequest& request : kKinds) {
    CAPTURE(request.limit);
    Pair nodes;
    const ReservationId id = reserved(nodes.keeper, request);
    nodes.answers_to_lose = 4;
    const Settling settling = nodes.settle(id, 1);
    CHECK(settling.asks == 5);
    CHECK(settling.reply.verdict == SettleVerdict::kSettled);
    CHECK(settling.reply.refunded == request.cost - Tokens::whole(1));
    AcquireRequest peek = request;
    peek.peek = true;
    const Tokens remaining = nodes.keeper.acquire(peek).remaining;
    const Tokens burst = nodes.keeper.node().limits().at(std::string(request.limit)).spec.burst;
    const Tokens spent = request.cost + Tokens::whole(1);
    CHECK(remaining >= burst - spent);
    CHECK(remaining < burst - spent + Tokens::whole(2));  // minted meanwhile
  }
}

TEST_CASE("a settlement is asked for again while its shard's log is slow") {
  Pair nodes;
  const ReservationId id = reserved(nodes.keeper, of("strict", 4));
  nodes.keeper.stall_disk(true);
  const Settling settling = nodes.settle(id, 1);
  CHECK(settling.reply.verdict == SettleVerdict::kNoWay);
  CHECK(settling.asks > 5);
  nodes.keeper.stall_disk(false);
  nodes.keeper.run(100);
  const SettleReply reply = nodes.settle(id, 1).reply;
  CHECK(reply.verdict == SettleVerdict::kSettled);
  CHECK(reply.refunded == Tokens::whole(3));
}

TEST_CASE("a settlement is asked for again while more than was reserved is charged") {
  for (const bool strict : {false, true}) {
    CAPTURE(strict);
    Pair nodes;
    bucket::LimitSpec spec = strict ? strict_limit("tokens", 1000) : owned_limit("tokens", 1000);
    spec.charges = true;
    nodes.keeper.declare({spec});
    const ReservationId id = reserved(nodes.keeper, of("tokens", 4));
    nodes.keeper.slow_disk(base::milliseconds(150));  // twice: longer than until it is asked again
    const Settling settling = nodes.settle(id, 6);
    CHECK(settling.asks > (strict ? 1 : 0));
    CHECK(settling.reply.verdict == SettleVerdict::kSettled);
    nodes.keeper.slow_disk(Duration::zero());
    CHECK(nodes.settle(id, 6).reply.verdict == SettleVerdict::kConflict);
    CHECK(nodes.keeper.remaining("tokens") < Tokens::whole(991));
  }
}

TEST_CASE("a node that does not answer is given up, to be asked again") {
  for (const bool live : {true, false}) {
    CAPTURE(live);
    Pair nodes(live);
    const ReservationId id = reserved(nodes.keeper, of("spread", 4));
    nodes.reached = false;
    const Settling settling = nodes.settle(id, 1);
    CHECK(settling.reply.verdict == SettleVerdict::kNoWay);
    CHECK(settling.took_ms <= (live ? 3200 : 500));
    nodes.reached = true;
    CHECK(nodes.settle(id, 1).reply.verdict == SettleVerdict::kSettled);
  }
}

TEST_CASE("whoever does not know the whole id, or is another user, settles nothing") {
  Pair nodes;
  const ReservationId made = reserved(nodes.keeper, of("spread", 4));
  ReservationId id;
  REQUIRE(parse(to_text(made_for(7, made)), id));
  const auto settles = [&](auto change) {
    ReservationId other = id;
    other.user = 7;
    change(other);
    return nodes.settle(other, 1).reply.verdict;
  };
  CHECK(settles([](ReservationId& one) { one.secret ^= 1; }) == SettleVerdict::kUnknown);
  CHECK(settles([](ReservationId& one) { one.user = 8; }) == SettleVerdict::kUnknown);
  CHECK(settles([](ReservationId& one) { one.user = 0; }) == SettleVerdict::kUnknown);
  CHECK(settles([](ReservationId& one) { one.boot = 9; }) == SettleVerdict::kUnknown);
  CHECK(settles([](ReservationId& one) { one.node = 9; }) == SettleVerdict::kUnknown);
  CHECK(settles([](ReservationId& one) { ++one.sequence; }) == SettleVerdict::kUnknown);
  CHECK(settles([](ReservationId&) {}) == SettleVerdict::kSettled);
}

TEST_CASE("the settlements for a silent node leave room for those of another") {
  Pair pair;
  const ReservationId id = reserved(pair.keeper, kKinds.front());
  CHECK(pair.fill_for(NodeId(3)) == ReservationClient::kForwardedMax);
  CHECK(pair.settle(id, 1).reply.verdict == SettleVerdict::kSettled);
}

}  // namespace brigade::node::forwarded_settle_test
