// A forwarded request is charged once, however late its copy comes, and whatever has happened to
// its limit or its leader since the first one.
#include <chrono>
#include <optional>
#include <vector>

#include <doctest/doctest.h>

#include "node/owner/owned_buckets.h"
#include "node/types/key_space.h"
#include "tests/node/alone.h"

namespace brigade::node::repeated_requests_test {

constexpr const char* kLimit = "users";
constexpr NodeId kForwarder(7);

DecisionRequest request_for(Ticket ticket, std::int64_t cost) {
  DecisionRequest request;
  request.shard = ShardId(0);
  request.ticket = ticket;
  request.ledger = {.limit = kLimit, .key = KeySpace(kLimit).hash("x")};
  request.cost = Tokens::whole(cost);
  request.id = nodes_id({.high = ticket, .low = 2});
  return request;
}

// The owners of one shard, each of which begins from the Handover of the one before.
class Succession {
 public:
  explicit Succession(const bucket::LimitSpec& spec, ClusterVersion version = kNewestVersion) {
    store_.apply(1, RaiseVersion{.version = version});
    store_.apply(2, Configure{.limits = {spec}, .dropped = {}});
    owner_.emplace(store_, OwnerTerm{.begins = 2, .handover = nullptr, .drift = {}}, now());
  }
  void pass(Duration time) { time_ += time; }
  DecisionReply ask(const DecisionRequest& request) {
    owner_->confirmed(now(), now());
    return owner_->decide(request, now()).value();
  }
  // Returns the entry as the successor has read it.
  Handover hand_over() {
    Handover written;
    owner_->hand_over(written, now());
    const wire::StoreCodec codec;
    Command read;
    REQUIRE(codec.decode(codec.encode(Command(written)), read));
    const Handover& handover = std::get<Handover>(read);
    CHECK(needed_version(read) <= store_.meta().version);
    owner_.emplace(store_, OwnerTerm{.begins = 9, .handover = &handover, .drift = {}}, now());
    return handover;
  }
  [[nodiscard]] Tokens level() const { return owner_->level(request_for(0, 0).ledger, now()); }

 private:
  [[nodiscard]] Instant now() const { return {.slow = time_, .fast = time_}; }

  TimePoint time_{base::seconds(1000)};
  TokenStore store_{ShardId(0), 1};
  std::optional<OwnedBuckets> owner_;
};

TEST_CASE("the next leaders do not charge a request again") {
  Succession shard(keyed_limit(kLimit, 10));
  REQUIRE(shard.ask(request_for(1, 4)).verdict == Verdict::kAdmitted);
  for (int leader = 0; leader < 2; ++leader) {
    shard.hand_over();
    const DecisionReply again = shard.ask(request_for(1, 4));
    CHECK(again.ticket == 1);
    CHECK(again.verdict == Verdict::kAdmitted);
    CHECK(again.remaining == Tokens::whole(6));
    CHECK(shard.level() == Tokens::whole(6));
  }
  CHECK(shard.ask(request_for(2, 4)).remaining == Tokens::whole(2));
}

TEST_CASE("the next leader tells a repeated charge its debt and its overdraft") {
  bucket::LimitSpec spec = keyed_limit(kLimit, 10);
  spec.charges = true;
  Succession shard(spec);
  DecisionRequest used = request_for(1, 25);
  used.charge = true;
  const DecisionReply first = shard.ask(used);
  REQUIRE(first.overdraft == Tokens::whole(5));
  shard.hand_over();
  const DecisionReply again = shard.ask(used);
  CHECK(again.verdict == first.verdict);
  CHECK(again.remaining == first.remaining);
  CHECK(again.overdraft == first.overdraft);
  CHECK(again.retry_after == first.retry_after);
}

TEST_CASE("a Handover lists the newest charges, and none for older programs") {
  bucket::LimitSpec spec = keyed_limit(kLimit, 10'000);
  spec.rate = Rate::per_second(10'000);
  Succession shard(spec);
  for (Ticket ticket = 1; ticket <= OwnedBuckets::kHandoverCharges + 1; ++ticket) {
    shard.ask(request_for(ticket, 1));
  }
  shard.pass(OwnedBuckets::kChargesHandedFor);
  const Handover full = shard.hand_over();
  REQUIRE(full.charges.size() == OwnedBuckets::kHandoverCharges);
  CHECK(full.charges.front().request.ticket == 2);
  shard.pass(base::seconds(1));
  CHECK(shard.hand_over().charges.empty());

  Succession released(spec, kCustomersVersion);
  released.ask(request_for(1, 1));
  CHECK(released.hand_over().charges.empty());
}

// Keys of 1000 tokens, which refill by one a second.
bucket::LimitSpec slow_key(bool strict) {
  bucket::LimitSpec spec = strict ? strict_limit(kLimit, 1000) : owned_limit(kLimit, 1000);
  spec.per_key = true;
  return spec;
}

// Forwards a request for 400 tokens, always under the same ticket.
void expect_admitted(Alone& leader) {
  leader.take_sent();
  leader.node().received(kForwarder, DecisionRequests{.all = {request_for(1, 400)}}, leader.now());
  leader.run(50);
  std::vector<Verdict> verdicts;
  for (const Send& send : leader.take_sent()) {
    if (const auto* replies = std::get_if<DecisionReplies>(&send.message)) {
      verdicts.push_back(replies->all.at(0).verdict);
    }
  }
  CHECK(verdicts == std::vector<Verdict>{Verdict::kAdmitted});
}

TEST_CASE("a copy is not charged after a long delay or a change of the limit's kind") {
  bool strict_before = false;
  bool strict_after = false;
  Duration delay{0};
  SUBCASE("a stalled connection delivers it a minute later") {
    delay = std::chrono::minutes(1);
  }
  SUBCASE("the limit has become strict") {
    strict_after = true;
  }
  SUBCASE("the limit is not strict any more") {
    strict_before = true;
  }
  Alone leader;
  leader.declare({slow_key(strict_before)});
  expect_admitted(leader);
  leader.declare({slow_key(strict_after)});
  leader.pass(delay);
  expect_admitted(leader);
  AcquireRequest look = of_key(kLimit, "x", 1);
  look.peek = true;
  const std::int64_t left = leader.acquire(look).remaining.floor();
  CHECK(left > 500);
  CHECK(left < 700);
}

}  // namespace brigade::node::repeated_requests_test
