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
  request.attempt = {.sender = 77, .number = ticket};
  return request;
}

// The owners of one shard, each of which begins from the Handover of the one before.
class Succession {
 public:
  explicit Succession(const bucket::LimitSpec& spec) {
    store_.apply(1, RaiseVersion{.version = kNewestVersion});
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
    owner_.emplace(store_, OwnerTerm{.begins = 9, .handover = &handover, .drift = {}}, now());
    return handover;
  }
  [[nodiscard]] bool doubts(const DecisionRequest& request, bool strict = false) const {
    return owner_->is_in_doubt(request, strict);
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

TEST_CASE("a Handover lists the newest charges") {
  bucket::LimitSpec spec = keyed_limit(kLimit, 10'000);
  spec.rate = Rate::per_second(10'000);
  Succession shard(spec);
  for (Ticket ticket = 1; ticket <= ChargedRequests::kHandedMax + 1; ++ticket) {
    shard.ask(request_for(ticket, 1));
  }
  shard.pass(ChargedRequests::kHandedFor);
  const Handover full = shard.hand_over();
  REQUIRE(full.charges.size() == ChargedRequests::kHandedMax);
  CHECK(full.charges.front().request.ticket == 2);
  shard.pass(base::seconds(1));
  CHECK(shard.hand_over().charges.empty());
}

// Charges the tickets from 10 to `last`, for a millionth of a token each.
void charge_up_to(Succession& shard, Ticket last) {
  for (Ticket ticket = 10; ticket <= last; ++ticket) {
    DecisionRequest request = request_for(ticket, 0);
    request.cost = Tokens::micro(1);
    REQUIRE(shard.ask(request).verdict == Verdict::kAdmitted);
  }
}

TEST_CASE("a request whose charge may be forgotten is in doubt, and no other") {
  Succession shard(keyed_limit(kLimit, 10));
  DecisionRequest first = request_for(5, 1);
  SUBCASE("a plain request") {}
  SUBCASE("a reservation") {
    first.reserve = true;
  }
  for (const int cause : {0, 1, 2}) {
    CAPTURE(cause);
    first.ticket = first.id.high = first.attempt.sender = (Ticket{1} << 40U) + Ticket(cause);
    REQUIRE(shard.ask(first).verdict == Verdict::kAdmitted);
    CHECK_FALSE(shard.doubts(first));
    if (cause == 0) {
      charge_up_to(shard, 10 + ChargedRequests::kHandedMax);
      shard.hand_over();
    } else if (cause == 1) {
      shard.pass(ChargedRequests::kHandedFor + base::seconds(1));
      shard.hand_over();
    } else {
      charge_up_to(shard, 10 + RecentAnswers<ChargedRequest>::kMost);
    }
    CHECK(shard.doubts(first));
    shard.hand_over();
    CHECK(shard.doubts(first));

    DecisionRequest other = first;
    ++other.attempt.number;
    CHECK_FALSE(shard.doubts(other));
    other.attempt = {.sender = 78, .number = 1};
    CHECK_FALSE(shard.doubts(other));
  }
}

// Keys of 1000 tokens, which refill by one a second.
bucket::LimitSpec slow_key(bool strict) {
  bucket::LimitSpec spec = strict ? strict_limit(kLimit, 1000) : owned_limit(kLimit, 1000);
  spec.per_key = true;
  return spec;
}

DecisionReply forward(Alone& leader, const DecisionRequest& request) {
  leader.take_sent();
  leader.node().received(kForwarder, DecisionRequests{.all = {request}}, leader.now());
  leader.run(50);
  std::vector<DecisionReply> all;
  for (const Send& send : leader.take_sent()) {
    if (const auto* replies = std::get_if<DecisionReplies>(&send.message)) {
      all.insert(all.end(), replies->all.begin(), replies->all.end());
    }
  }
  REQUIRE(all.size() == 1);
  return all.front();
}

std::int64_t tokens_left(Alone& leader) {
  AcquireRequest look = of_key(kLimit, "x", 1);
  look.peek = true;
  return leader.acquire(look).remaining.floor();
}

TEST_CASE("a copy is not charged after a long delay or a change of the limit's kind") {
  DecisionRequest request = request_for(1, 400);
  bucket::LimitSpec before = slow_key(false);
  bool strict_after = true;
  Duration delay{0};
  SUBCASE("a stalled connection delivers it a minute later") {
    delay = std::chrono::minutes(1);
    strict_after = false;
  }
  SUBCASE("the limit has become strict") {}
  SUBCASE("the limit of a reservation has become strict") {
    request.reserve = true;
  }
  SUBCASE("the limit of a slot has become strict") {
    before.in_flight = 5;
    request.reserve = request.slot.wanted = true;
  }
  Alone leader;
  leader.declare({before});
  REQUIRE(forward(leader, request).verdict == Verdict::kAdmitted);
  leader.declare({slow_key(strict_after)});
  leader.pass(delay);
  CHECK(forward(leader, request).verdict == Verdict::kAdmitted);
  CHECK(tokens_left(leader) > 500);
  CHECK(tokens_left(leader) < 700);
}

DecisionRequest strict_request(Alone& leader, Ticket ticket) {
  DecisionRequest request = request_for(ticket, 400);
  request.strict = true;
  request.round = {.number = ticket,
                   .term = leader.node().replicas().at(ShardId(0))->core().term().value()};
  return request;
}

TEST_CASE("a quota refunds a waiting call that its client withdraws") {
  bucket::LimitSpec quota = slow_key(false);
  quota.window = bucket::Window::kYear;
  quota.set_quota(Tokens::whole(1000));
  Alone leader;
  leader.node().wall_clock(1'780'000'000'000, leader.now());
  leader.declare({quota});
  DecisionRequest lost = request_for(1, 100);
  lost.reserve = true;
  lost.call = {.number = 9, .user = 0};
  lost.queue.set({.arrival = {.micros = 1, .process = 1}});
  REQUIRE(forward(leader, lost).remaining == Tokens::whole(900));

  DecisionRequest withdrawal = lost;
  withdrawal.ticket = withdrawal.attempt.number = 2;
  withdrawal.queue = {};
  withdrawal.reserve = false;
  withdrawal.charge = true;
  withdrawal.report.set(UseReport{.age = base::seconds(1)});
  CHECK(forward(leader, withdrawal).call == 9);
  CHECK(forward(leader, request_for(3, 100)).remaining == Tokens::whole(900));
}

TEST_CASE("a copy of a strict request is not charged after the log has forgotten its id") {
  bucket::LimitSpec spec = slow_key(true);
  spec.set_rate({.amount = Tokens::whole(1), .period = std::chrono::hours(24)});
  Alone leader;
  leader.declare({spec});
  DecisionRequest request = strict_request(leader, 1);
  SUBCASE("a plain request") {}
  SUBCASE("a reservation") {
    request.reserve = true;
  }
  SUBCASE("a client's id") {
    request.id = clients_id(request.id);
  }
  REQUIRE(forward(leader, request).verdict == Verdict::kAdmitted);
  const DecisionReply again = forward(leader, request);
  CHECK(again.verdict == Verdict::kAdmitted);
  CHECK(again.again != is_clients(request.id));
  leader.pass(RequestIds::kWindow + base::seconds(1));
  request.round.term = strict_request(leader, 1).round.term;
  forward(leader, request);
  CHECK(tokens_left(leader) == 600);
  REQUIRE(forward(leader, strict_request(leader, 2)).verdict == Verdict::kAdmitted);
  CHECK(forward(leader, request).declined);
  CHECK(tokens_left(leader) == 200);
}

TEST_CASE("an attempt from an earlier term reaches the log only while its id must be there") {
  Alone leader;
  leader.declare({slow_key(true)});
  DecisionRequest request = strict_request(leader, 1);
  request.attempt_age = base::milliseconds(500);
  CHECK(forward(leader, request).verdict == Verdict::kAdmitted);
  leader.pass(Reservations::kLeastWindow);
  CHECK(forward(leader, request).verdict == Verdict::kAdmitted);  // this leader knows the charge
  request = strict_request(leader, 2);
  request.attempt_age = base::milliseconds(500);
  CHECK(forward(leader, request).declined);
}

TEST_CASE("ids and reservations are crowded when those of a short time take half their room") {
  RequestIds ids({.of_clients = 4, .of_nodes = 4});
  Reservations reservations(4, false, Bug::kNone);
  for (std::uint64_t count = 1; count <= 3; ++count) {
    const KeyHash id = nodes_id({.high = count, .low = 0});
    ids.add({.id = id, .applied = ShardTime(count), .remaining = {}});
    reservations.call_off(id, {}, {}, ShardTime(count));
    CHECK(ids.is_crowded_since(ShardTime(1)) == (count == 3));
    CHECK(reservations.is_crowded_since(ShardTime(1)) == (count == 3));
  }
  CHECK_FALSE(ids.is_crowded_since(ShardTime(2)));
  CHECK_FALSE(reservations.is_crowded_since(ShardTime(2)));
}

TEST_CASE("an owner declines what the log may have charged while the limit was strict") {
  DecisionRequest request = request_for(1, 400);
  request.strict = true;
  SUBCASE("a plain request") {}
  SUBCASE("a reservation") {
    request.reserve = true;
  }
  SUBCASE("a client's id") {
    request.id = clients_id(request.id);
  }
  Alone leader;
  leader.declare({slow_key(true)});
  REQUIRE(forward(leader, request).verdict == Verdict::kAdmitted);
  leader.declare({slow_key(false)});
  const DecisionReply again = forward(leader, request);
  CHECK(again.declined);
  CHECK_FALSE(again.strict);
  CHECK(tokens_left(leader) > 500);
}

TEST_CASE("the log declines what was asked of an owner, which would not know of its charge") {
  Alone leader;
  leader.declare({slow_key(true)});
  const DecisionReply reply = forward(leader, request_for(1, 400));
  CHECK(reply.declined);
  CHECK(reply.strict);
  CHECK(tokens_left(leader) == 1000);
}

}  // namespace brigade::node::repeated_requests_test
