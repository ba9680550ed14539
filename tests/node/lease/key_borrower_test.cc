#include "node/lease/key_borrower.h"

#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "node/types/injected_bugs.h"

namespace brigade::node::key_borrower_test {

constexpr KeyHash kKey{1, 7};
constexpr NodeId kLeader(5);
constexpr Duration kLasts = base::milliseconds(200);

Tokens whole(std::int64_t tokens) {
  return Tokens::whole(tokens);
}

// A node's side of one key, whose leader is the test.
struct Holder {
  explicit Holder(Bug bug = Bug::kNone) : keys(1000, bug) {
    spec.name = "users";
    spec.per_key = true;
    spec.rate = base::Rate::per_second(1000);
    spec.burst = whole(1000);
  }

  KeyBorrower keys;
  TimePoint time{base::seconds(100)};
  bucket::LimitSpec spec;
  std::vector<Send> returns;

  [[nodiscard]] Instant now() const { return {.slow = time, .fast = time}; }
  std::optional<KeyBorrower::Decided> decide(std::int64_t cost, bool may_be_refused = true) {
    return keys.decide({.spec = spec,
                        .key = kKey,
                        .shard = ShardId(3),
                        .cost = whole(cost),
                        .may_be_refused = may_be_refused},
                       now());
  }
  bool take(std::int64_t cost = 1) {
    const auto decided = decide(cost);
    return decided && decided->taken;
  }
  std::vector<LeaseRequest> turn() {
    std::vector<KeyBorrower::Request> requests;
    returns.clear();
    keys.turn(now(), requests, returns);
    keys.check_invariants();
    std::vector<LeaseRequest> found;
    for (const KeyBorrower::Request& one : requests) {
      CHECK(one.shard == ShardId(3));
      found.push_back(one.request);
    }
    return found;
  }
  // Until the key is leased: its first request.
  LeaseRequest warm_up() {
    for (std::uint32_t i = 0; i < base::KeyHeat::kHot; ++i) {
      CHECK(turn().empty());
      CHECK_FALSE(take());
    }
    const auto asked = turn();
    REQUIRE(asked.size() == 1);
    return asked[0];
  }
  void grant(const LeaseRequest& request, std::int64_t amount, std::uint64_t lease = 9) {
    keys.on(kLeader,
            {.ledger = request.ledger,
             .number = request.number,
             .lease = lease,
             .amount = whole(amount),
             .lasts = kLasts},
            now());
    keys.check_invariants();
  }
  // Tokens that went back.
  [[nodiscard]] Tokens returned() const {
    Tokens sum;
    for (const Send& one : returns) {
      CHECK(one.to == kLeader);
      for (const bucket::LeaseReport& report : std::get<LeaseReturn>(one.message).reports) {
        sum += report.returned;
      }
    }
    return sum;
  }
};

TEST_CASE("a key that is asked for all the time is leased, and then decided here") {
  Holder holder;
  const LeaseRequest request = holder.warm_up();
  CHECK(request.wants.least == whole(1));
  CHECK_FALSE(holder.take());
  holder.grant(request, 3);
  CHECK(holder.take(2));
  CHECK_FALSE(holder.take(2));
  CHECK(holder.take());
  CHECK_FALSE(holder.take());
}

TEST_CASE("a lease ends by the send of its request, on the fast line") {
  Holder holder;
  const LeaseRequest request = holder.warm_up();
  const TimePoint sent = holder.time;
  holder.time += base::milliseconds(80);
  holder.grant(request, 30);
  const auto taken = holder.decide(1);
  REQUIRE(taken);
  CHECK(taken->valid_until == sent + kLasts);
  holder.time = sent + kLasts;
  CHECK_FALSE(holder.take());
}

TEST_CASE("only the answer to the open request counts, once") {
  Holder holder;
  const LeaseRequest request = holder.warm_up();
  LeaseRequest other = request;
  ++other.number;
  holder.grant(other, 5);
  CHECK_FALSE(holder.take());
  holder.grant(request, 1);
  holder.grant(request, 1);
  CHECK(holder.take());
  CHECK_FALSE(holder.take());
}

TEST_CASE("more is requested before it is used up, with word of what was spent") {
  Holder holder;
  holder.grant(holder.warm_up(), 40);
  CHECK(holder.turn().empty());
  CHECK(holder.take(39));
  const auto more = holder.turn();
  REQUIRE(more.size() == 1);
  CHECK(holder.turn().empty());  // one at a time
  holder.grant(more[0], 100, 10);
  CHECK(holder.take(80));
  const auto third = holder.turn();
  REQUIRE(third.size() == 1);
  REQUIRE(third[0].reports.size() == 1);
  CHECK(third[0].reports[0].lease == 9);
  CHECK(third[0].reports[0].spent == whole(40));
}

TEST_CASE("before a lease ends there is another, and what is left of the old one goes back") {
  Holder holder;
  holder.grant(holder.warm_up(), 200);
  const TimePoint ends = holder.time + kLasts;
  std::vector<LeaseRequest> asked;
  Tokens back;
  while (holder.time < ends) {
    CHECK(holder.take());
    for (const LeaseRequest& one : holder.turn()) {
      asked.push_back(one);
      holder.grant(one, 200, 10);
    }
    back += holder.returned();
    holder.time += base::milliseconds(5);
  }
  CHECK(asked.size() == 1);
  CHECK(back > whole(150));
  CHECK(holder.take());
}

TEST_CASE("without demand everything goes back, also what was under way") {
  Holder holder;
  holder.grant(holder.warm_up(), 10);
  CHECK(holder.take(9));
  const auto more = holder.turn();
  REQUIRE(more.size() == 1);
  holder.time += KeyBorrower::kIdle - base::milliseconds(1);
  holder.turn();
  holder.time += base::milliseconds(1);
  holder.keys.on(kLeader,
                 {.ledger = more[0].ledger,
                  .number = more[0].number,
                  .lease = 10,
                  .amount = whole(20),
                  .lasts = kLasts},
                 holder.now());
  CHECK(holder.turn().empty());
  CHECK(holder.returned() == whole(21));
  CHECK(holder.keys.count() == 0);
}

TEST_CASE("a leader that has little is asked less and less often") {
  Holder holder;
  LeaseRequest request = holder.warm_up();
  Duration before{0};
  for (int i = 0; i < 4; ++i) {
    holder.grant(request, 0);
    const TimePoint begin = holder.time;
    std::vector<LeaseRequest> asked;
    while (asked.empty()) {
      holder.time += base::milliseconds(1);
      holder.take();
      asked = holder.turn();
    }
    CHECK(holder.time - begin > before);
    before = holder.time - begin;
    request = asked[0];
  }
}

TEST_CASE("slow keys are not leased, nor where nothing may be lent") {
  const auto leased = [](auto change) {
    Holder holder;
    change(holder.spec);
    for (int i = 0; i < 100; ++i) {
      CHECK_FALSE(holder.take());
    }
    return !holder.turn().empty();
  };
  CHECK(leased([](bucket::LimitSpec&) {}));
  CHECK_FALSE(leased([](bucket::LimitSpec& spec) { spec.lend.enabled = false; }));
  CHECK_FALSE(leased([](bucket::LimitSpec& spec) { spec.rate = base::Rate::per_second(99); }));
}

TEST_CASE("a cost above what the leader has left is refused here, until that may be minted") {
  Holder holder;
  holder.warm_up();
  CHECK_FALSE(holder.decide(5));
  holder.keys.heard(kKey, {.level = whole(2), .asked = holder.time});
  const auto refused = holder.decide(5);
  REQUIRE(refused);
  CHECK_FALSE(refused->taken);
  CHECK(refused->remaining == whole(2));
  CHECK(refused->retry_after == base::milliseconds(3));
  CHECK_FALSE(holder.decide(2));         // it may have that
  CHECK_FALSE(holder.decide(5, false));  // it waits there
  holder.time += base::milliseconds(2);
  CHECK(holder.decide(5));
  holder.time += base::milliseconds(1);
  CHECK_FALSE(holder.decide(5));
}

TEST_CASE("a wait that is told here does not count the time that the leader's answer took") {
  Holder holder;
  holder.warm_up();
  CHECK_FALSE(holder.decide(50));
  const Duration took = base::milliseconds(20);
  holder.time += took;
  holder.keys.heard(kKey, {.level = whole(2), .asked = holder.time - took, .took = took});
  const auto refused = holder.decide(50);
  REQUIRE(refused);
  CHECK(refused->retry_after == base::milliseconds(48));
}

TEST_CASE("a cost that a key can never have is refused for good here as well") {
  Holder holder;
  holder.warm_up();
  const auto hears = [&](std::int64_t cost, bool never) {
    holder.time += Duration(1);
    holder.keys.heard(kKey, {.asked = holder.time, .cost = whole(cost), .never = never});
  };
  const auto refused_for_good = [&](std::int64_t cost) {
    const auto decided = holder.decide(cost);
    return decided && !decided->taken && decided->retry_after == Duration::max();
  };
  hears(5, true);
  hears(4, false);
  CHECK(refused_for_good(5));
  CHECK(refused_for_good(6));
  CHECK_FALSE(refused_for_good(4));
  hears(1, true);  // it is blocked
  CHECK(refused_for_good(1));
  hears(1, false);  // no longer
  CHECK_FALSE(refused_for_good(6));
}

TEST_CASE("what a leader has left is believed for a while only, and not after tokens came back") {
  Holder holder;
  holder.spec.rate = base::Rate::per_second(1);  // also of keys that are not leased
  for (std::uint32_t i = 0; i < base::KeyHeat::kHot; ++i) {
    CHECK_FALSE(holder.take());
  }
  const TimePoint asked = holder.time;
  holder.keys.heard(kKey, {.level = whole(0), .asked = asked});
  holder.time = asked + KeyBorrower::kBelieved - Duration(1);
  CHECK(holder.decide(1));
  holder.keys.heard(kKey, {.level = whole(9), .asked = asked - Duration(1)});  // an older word
  CHECK(holder.decide(1));
  holder.keys.doubt(kKey);
  CHECK_FALSE(holder.decide(1));
  holder.keys.heard(kKey, {.level = whole(0), .asked = asked});
  CHECK(holder.decide(1));
  holder.keys.doubt_all();
  CHECK_FALSE(holder.decide(1));
  holder.keys.heard(kKey, {.level = whole(0), .asked = asked});
  holder.time = asked + KeyBorrower::kBelieved;
  CHECK_FALSE(holder.decide(1));
}

TEST_CASE("a key whose limit becomes quick enough is leased from then on, and no longer after") {
  Holder holder;
  const base::Rate quick = holder.spec.rate;
  const auto asks_after = [&](base::Rate rate) {
    holder.spec.rate = rate;
    std::size_t asked = 0;
    for (int i = 0; i < 50; ++i) {
      holder.time += base::milliseconds(10);  // never idle
      (void)holder.take();
      asked += holder.turn().size();
    }
    return asked;
  };
  for (std::uint32_t i = 0; i < base::KeyHeat::kHot; ++i) {
    (void)holder.take();
  }
  CHECK(asks_after(base::Rate::per_second(1)) == 0);
  CHECK(asks_after(quick) > 0);
  (void)asks_after(base::Rate::per_second(1));
  CHECK(asks_after(base::Rate::per_second(1)) == 0);
}

TEST_CASE("only so many keys are leased") {
  Holder holder;
  for (std::uint64_t i = 0; i < KeyBorrower::kMost + 10; ++i) {
    const KeyHash key{1, i};
    for (std::uint32_t times = 0; times < base::KeyHeat::kHot; ++times) {
      holder.keys.decide({.spec = holder.spec, .key = key, .shard = ShardId(3), .cost = whole(1)},
                         holder.now());
    }
  }
  CHECK(holder.keys.count() == KeyBorrower::kMost);
}

}  // namespace brigade::node::key_borrower_test
