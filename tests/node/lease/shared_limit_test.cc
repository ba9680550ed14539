#include "node/lease/shared_limit.h"

#include <array>

#include <doctest/doctest.h>

#include "node/types/injected_bugs.h"

namespace brigade::node::shared_limit_test {

constexpr Account kMine(7);
constexpr NodeId kPeer(2);
constexpr Drift kExact{.ppm = 0};

Tokens whole(std::int64_t value) {
  return Tokens::whole(value);
}
Instant at(std::int64_t ms) {
  const TimePoint when{base::milliseconds(ms)};
  return {.slow = when, .fast = when};
}
Duration told(std::int64_t minting_ms) {
  return wait_to_tell(base::milliseconds(minting_ms), {});
}
constexpr Ticket kMost = SharedLimit::kParkedMost;
constexpr Duration kLong = base::seconds(1000);

ConfigRecord config() {
  ConfigRecord record{.spec = {}, .version = Version(3)};
  record.spec.name = "api";
  record.spec.rate = Rate::per_second(1000);
  record.spec.burst = whole(1000);
  record.spec.priorities = {{.name = "high", .reserved = 0}, {.name = "low", .reserved = 500}};
  record.spec.queue.max_wait = base::seconds(1);
  return record;
}

// 100/s and room for 100 of a limit of 1000/s, valid until 3000 ms.
struct Limit {
  PeerTable peers{{}};
  SharedLimit limit;
  Actions out;

  explicit Limit(std::int64_t level, const ConfigRecord& record = config(), Bug bug = Bug::kNone)
      : limit(record, NodeId(1), {.bug = bug}, base::Prng(1), at(0)) {
    limit.share().open(kMine, at(0).slow);
    limit.share().renew(at(3000).fast);
    limit.share().adopt(kMine,
                        {.ledger = limit.ledger(),
                         .rate = Rate::per_second(100),
                         .size = whole(100),
                         .granted = whole(level),
                         .epoch = Epoch(1)},
                        at(0), kExact);
  }
  Decision acquire(std::int64_t cost, Instant now, const char* priority = "",
                   SharedLimit::Status status = SharedLimit::Status::kDecided) {
    Decision decision;
    CHECK(limit.acquire({.limit = "api", .cost = whole(cost), .priority = priority}, now,
                        decision) == status);
    return decision;
  }
  Decision lacks(std::int64_t cost, Instant now, const char* priority = "") {
    return acquire(cost, now, priority, SharedLimit::Status::kShort);
  }
  // What it asks peers for.
  std::vector<LeaseRequest> requests() const {
    std::vector<LeaseRequest> found;
    for (const Send& send : out.sends) {
      if (const auto* one = std::get_if<LeaseRequest>(&send.message)) {
        found.push_back(*one);
      }
    }
    return found;
  }
  // The leader says that the limit has so much, and that others ask for all of its rate.
  void hears_of(std::int64_t level, Instant now) {
    const ClusterLevel all{.limit = "api", .level = whole(level), .demand = Rate::per_second(1000)};
    limit.told(&all, peers, now);
  }
  // A peer that has so much, of a limit that is used up otherwise.
  void knows(std::int64_t level, Instant now) {
    peers.joined(kPeer, {});
    hears_of(0, now);
    limit.heard(kPeer, {.level = whole(level), .most = whole(level)}, now);
  }
  void answer(const LeaseRequest& request, std::int64_t amount, Instant now) {
    limit.on(kPeer,
             {.ledger = request.ledger,
              .number = request.number,
              .lease = 1,
              .amount = whole(amount),
              .lasts = bucket::kLeaseLasts},
             peers, now);
  }
  bool park(std::int64_t cost, Ticket ticket, Duration wait, Instant now,
            const char* priority = "") {
    Decision decision;
    const Queueing queueing{.has_turn = wait > Duration::zero()};
    AcquireRequest request{.limit = "api", .cost = whole(cost), .wait = wait, .priority = priority};
    request.queueing = &queueing;
    return limit.park(request, ticket, peers, now, decision);
  }
  std::vector<Answer> turn(Instant now) {
    out.clear();
    limit.turn(peers, NodeId(), now, out);
    return out.answers;
  }
};

TEST_CASE("a request is decided at once while the bucket holds enough") {
  Limit one(50);
  const Decision decision = one.acquire(20, at(0));
  CHECK(decision.admitted());
  CHECK(decision.remaining == whole(30));
  CHECK(decision.valid_until == at(3000).fast);
  CHECK(decision.burst == whole(1000));
}

TEST_CASE("a short request takes nothing and is told when it can come again") {
  Limit one(10);
  const Decision refused = one.lacks(20, at(0));
  CHECK(refused.verdict == Verdict::kRefused);
  CHECK(refused.retry_after == told(10));
  CHECK(one.acquire(10, at(0)).admitted());
}

TEST_CASE("a used-up limit still refuses while a new leader has no reports") {
  Limit one(0);
  one.limit.note_leader_back(at(0));
  CHECK(one.lacks(1, at(0)).verdict == Verdict::kNoRights);
  one.hears_of(0, at(1));
  const ClusterLevel unknown{.limit = "api", .level = whole(1000), .demand = {}};
  one.limit.told(&unknown, one.peers, at(2));
  CHECK(one.lacks(1, at(2)).verdict == Verdict::kRefused);
}

TEST_CASE("how long to wait is counted at the limit's rate, however little of it the node has") {
  Limit one(10);
  const LedgerId ledger = one.limit.ledger();
  one.limit.share().adopt(
      kMine,
      {.ledger = ledger, .rate = Rate::nano_per_second(1), .size = whole(20), .epoch = Epoch(2)},
      at(0), kExact);
  // It shrank with its tokens: 2 are left.
  CHECK(one.lacks(11, at(0)).retry_after == told(9));
  CHECK(one.lacks(1000, at(0)).retry_after == told(998));  // more than fits here
}

TEST_CASE("with peers the wait has a margin, which a request that may wait does not need") {
  Limit one(0);
  one.knows(0, at(0));
  one.turn(at(0));
  const Duration wait = one.lacks(80, at(0)).retry_after;
  CHECK(wait > told(90));
  CHECK(wait < told(130));
  REQUIRE(one.park(80, 1, told(80), at(0)));
  for (std::int64_t ms = 0; ms < 80; ++ms) {
    CHECK(one.turn(at(ms)).empty());
    for (const LeaseRequest& request : one.requests()) {
      one.answer(request, 0, at(ms));
    }
  }
}

TEST_CASE("without lending, the wait is that of the node's own share") {
  ConfigRecord record = config();
  record.spec.lend.enabled = false;
  Limit one(10, record);
  CHECK(one.lacks(20, at(0)).retry_after == told(100));
  CHECK(one.lacks(510, at(0)).retry_after == told(500));  // the share must grow first
}

TEST_CASE("before a request come what is kept from its class, and who waits already") {
  Limit one(0);
  // 500 of the limit's 1000 are kept, here 50 of 100.
  CHECK(one.lacks(1, at(0), "low").retry_after == told(501));
  CHECK(one.lacks(1, at(0), "high").retry_after == told(1));
  REQUIRE(one.park(50, 1, base::seconds(1), at(0)));
  CHECK(one.lacks(1, at(0), "high").retry_after == told(51));
}

TEST_CASE("without rights nothing is admitted") {
  Limit one(50);
  CHECK(one.lacks(1, at(3000)).verdict == Verdict::kNoRights);
  Decision looked;
  (void)one.limit.acquire({.limit = "api", .cost = whole(1), .peek = true}, at(3000), looked);
  CHECK(looked.verdict == Verdict::kNoRights);
}

TEST_CASE("a node that has a tenth of the limit tells when all of it is full again") {
  Limit one(100);
  CHECK(one.acquire(0, at(0)).reset_after() == Duration::zero());
  CHECK(one.acquire(20, at(0)).reset_after() == base::milliseconds(200));
}

TEST_CASE("a cost that the limit can never hold is refused for ever, per class") {
  Limit one(50);
  CHECK(one.acquire(1001, at(0)).verdict == Verdict::kNever);
  CHECK(one.acquire(501, at(0), "low").verdict == Verdict::kNever);
  CHECK(one.limit.report(at(1)).own.demand == Rate{});
  CHECK(one.lacks(500, at(0), "low").verdict == Verdict::kRefused);
}

TEST_CASE("a class spends only above its reserve") {
  Limit one(60);
  CHECK(one.acquire(10, at(0), "low").admitted());
  CHECK(one.lacks(1, at(0), "low").verdict == Verdict::kRefused);  // 50 of 100 are not for it
  CHECK(one.acquire(50, at(0), "high").admitted());
}

TEST_CASE("a limit that nobody asks for has nothing to do in turns") {
  Limit one(50);
  std::vector<std::size_t> awake;
  one.limit.report_to(awake, 3);
  CHECK(awake == std::vector<std::size_t>{3});
  CHECK_FALSE(one.limit.stays_awake(at(0)));
  awake.clear();
  for (std::int64_t ms = 0; ms < 20; ++ms) {
    CHECK(one.acquire(1, at(ms)).admitted());
  }
  CHECK(awake == std::vector<std::size_t>{3});
  (void)one.limit.report(at(20));
  CHECK(one.limit.stays_awake(at(20)));
  // The demand is over, and its allocator does not know yet.
  CHECK(one.limit.stays_awake(at(60'000)));
  (void)one.limit.report(at(60'000));
  CHECK_FALSE(one.limit.stays_awake(at(60'000)));
}

TEST_CASE("a limit stays awake while somebody waits") {
  Limit one(10);
  std::vector<std::size_t> awake;
  one.limit.report_to(awake, 0);
  (void)one.lacks(20, at(0));
  REQUIRE(one.park(20, 9, base::seconds(1), at(0)));
  (void)one.limit.report(at(60'000));
  CHECK(one.limit.stays_awake(at(60'000)));
}

TEST_CASE("a peek answers as if and takes nothing, even beyond what is there") {
  Limit one(50);
  Decision decision;
  const AcquireRequest peek{.limit = "api", .cost = whole(20), .peek = true};
  CHECK(one.limit.acquire(peek, at(0), decision) == SharedLimit::Status::kDecided);
  CHECK(decision.admitted());
  CHECK(one.acquire(50, at(0)).admitted());
  CHECK(one.limit.acquire(peek, at(0), decision) == SharedLimit::Status::kDecided);
  CHECK(decision.verdict == Verdict::kRefused);
}

TEST_CASE("a shadow limit admits everything and counts what it would have refused") {
  ConfigRecord record = config();
  record.spec.shadow = true;
  Limit one(10, record);
  const Decision decision = one.acquire(50, at(0));
  CHECK(decision.admitted());
  CHECK(decision.source == Source::kShadow);
  CHECK(one.limit.share().totals().refused == whole(50));
  CHECK(one.limit.share().bucket().level() == whole(10));
  // Not even what it could never hold, and not without rights.
  CHECK(one.acquire(1001, at(0)).source == Source::kShadow);
  CHECK(one.acquire(5, at(3000)).source == Source::kShadow);
  CHECK(one.limit.share().totals().refused == whole(50 + 1001 + 5));
}

TEST_CASE("a request that may wait is served when its tokens are minted") {
  Limit one(0);
  one.lacks(10, at(0));
  REQUIRE(one.park(10, 1, base::milliseconds(500), at(0)));
  CHECK(one.turn(at(50)).empty());
  const auto answers = one.turn(at(101));
  REQUIRE(answers.size() == 1);
  CHECK(answers[0].ticket == 1);
  CHECK(answers[0].decision.admitted());
}

TEST_CASE("waiting that cannot help is refused at once") {
  Limit one(0);
  CHECK_FALSE(one.park(10, 1, base::milliseconds(50), at(0)));  // needs 100 ms, no peers
  CHECK_FALSE(one.park(10, 1, Duration::zero(), at(0)));
}

TEST_CASE("where lending is off nobody waits for loans") {
  ConfigRecord record = config();
  record.spec.lend.enabled = false;
  Limit one(0, record);
  one.peers.joined(kPeer, {});
  CHECK_FALSE(one.park(20, 1, Duration::zero(), at(0)));
}

TEST_CASE("nobody overtakes who waits, and the queue is bounded") {
  Limit one(0);
  REQUIRE(one.park(50, 1, base::seconds(1), at(0)));
  CHECK(one.lacks(1, at(200)).verdict == Verdict::kRefused);
  for (Ticket ticket = 2; ticket <= kMost; ++ticket) {
    REQUIRE(one.park(1, ticket, kLong, at(200)));
  }
  CHECK_FALSE(one.park(1, kMost + 1, kLong, at(200)));
}

TEST_CASE("a parked request whose time is over is refused; a cancelled one is not heard of") {
  Limit one(0);
  REQUIRE(one.park(60, 1, base::seconds(1), at(0)));
  REQUIRE(one.park(30, 2, base::seconds(1), at(0)));
  CHECK(one.limit.cancel(2));
  CHECK_FALSE(one.limit.cancel(2));
  one.limit.share().lapse();
  const auto answers = one.turn(at(1001));
  REQUIRE(answers.size() == 1);
  CHECK(answers[0].ticket == 1);
  CHECK(answers[0].decision.verdict == Verdict::kNoRights);
}

TEST_CASE("a settled reservation refunds what was not used, once") {
  Limit one(50);
  REQUIRE(one.acquire(30, at(0)).admitted());
  one.limit.share().reserve(1, whole(30));
  const auto settled = one.limit.share().settle(1, whole(10));
  REQUIRE(settled);
  CHECK(settled->refunded == whole(20));
  CHECK(one.limit.share().bucket().level() == whole(40));
  CHECK_FALSE(one.limit.share().settle(1, whole(10)));
  one.limit.check_invariants();
}

TEST_CASE("a settle above the reservation is an overdraft and takes nothing") {
  Limit one(50);
  REQUIRE(one.acquire(30, at(0)).admitted());
  one.limit.share().reserve(1, whole(30));
  const auto settled = one.limit.share().settle(1, whole(45));
  REQUIRE(settled);
  CHECK(settled->overdraft == whole(15));
  CHECK(settled->refunded == Tokens{});
  CHECK(one.limit.share().bucket().level() == whole(20));
}

TEST_CASE("minting eats into what is refundable: the bucket never holds more than its size") {
  Limit one(100);
  REQUIRE(one.acquire(80, at(0)).admitted());
  one.limit.share().reserve(1, whole(80));
  one.turn(at(2000));  // 200 tokens' worth of time
  const auto settled = one.limit.share().settle(1, Tokens{});
  REQUIRE(settled);
  one.limit.check_invariants();
  CHECK(settled->refunded == Tokens{});
  CHECK(one.limit.share().bucket().level() == whole(100));
}

TEST_CASE("a reservation that nobody settles does not keep the bucket from filling up") {
  Limit one(100);
  REQUIRE(one.acquire(80, at(0)).admitted());
  one.limit.share().reserve(1, whole(80));
  one.turn(at(500));  // 50 tokens' worth of time
  CHECK(one.limit.share().bucket().level() == whole(70));
  CHECK(one.limit.share().refundable_at(at(500)) == whole(30));
  const auto settled = one.limit.share().settle(1, Tokens{});
  REQUIRE(settled);
  CHECK(settled->refunded == whole(30));
}

TEST_CASE("a reservation that is used up leaves what others may be refunded") {
  Limit one(100);
  REQUIRE(one.acquire(60, at(0)).admitted());
  one.limit.share().reserve(1, whole(30));
  one.limit.share().reserve(2, whole(30));
  one.turn(at(300));  // 30 tokens' worth of time: 30 of the 60 are left
  CHECK(one.limit.share().settle(1, whole(30))->refunded == Tokens{});
  CHECK(one.limit.share().settle(2, Tokens{})->refunded == whole(30));
  CHECK(one.limit.share().refundable_at(at(300)) == Tokens{});
  one.limit.check_invariants();
}

TEST_CASE("what minting ate of an old reservation does not come back out of a newer one") {
  Limit one(100);
  REQUIRE(one.acquire(30, at(0)).admitted());
  one.limit.share().reserve(1, whole(30));
  one.turn(at(300));  // full again: nothing of the first one is refundable
  REQUIRE(one.acquire(20, at(300)).admitted());
  one.limit.share().reserve(2, whole(20));
  CHECK(one.limit.share().settle(1, Tokens{})->refunded == Tokens{});
  CHECK(one.limit.share().settle(2, whole(5))->refunded == whole(15));
  one.limit.check_invariants();
}

TEST_CASE("a reservation of a session that is over refunds nothing") {
  Limit one(50);
  REQUIRE(one.acquire(30, at(0)).admitted());
  one.limit.share().reserve(1, whole(30));
  one.limit.share().lapse();
  one.limit.share().open(Account(9), at(10).slow);
  const auto settled = one.limit.share().settle(1, Tokens{});
  REQUIRE(settled);
  CHECK(settled->refunded == Tokens{});
  CHECK(one.limit.share().bucket().level() == Tokens{});
}

TEST_CASE("an undo goes back into the account that was charged, not into a later one") {
  Limit one(50);
  const Decision decision = one.acquire(30, at(0));
  one.limit.undo(decision, kMine, whole(30));
  CHECK(one.limit.share().bucket().level() == whole(50));
  one.limit.share().lapse();
  one.limit.share().open(Account(9), at(10).slow);
  one.limit.undo(decision, kMine, whole(30));
  CHECK(one.limit.share().bucket().level() == Tokens{});
}

TEST_CASE("those who wait under classes that are gone are told to come again") {
  Limit one(0);
  REQUIRE(one.park(10, 1, base::seconds(1), at(0)));
  ConfigRecord other = config();
  other.spec.priorities.clear();
  Actions out;
  one.limit.configure(other, at(1), out);
  REQUIRE(out.answers.size() == 1);
  CHECK(out.answers[0].ticket == 1);
  CHECK_FALSE(out.answers[0].decision.admitted());
  CHECK_FALSE(one.limit.busy());
}

TEST_CASE("a parked shortfall borrows, and the lease serves it") {
  Limit one(0);
  one.knows(500, at(0));
  one.lacks(20, at(0));
  REQUIRE(one.park(20, 1, Duration::zero(), at(0)));
  one.turn(at(0));
  REQUIRE(one.requests().size() == 1);
  CHECK(one.requests()[0].wants.want >= whole(20));
  one.answer(one.requests()[0], 30, at(2));
  const auto answers = one.turn(at(2));
  REQUIRE(answers.size() == 1);
  CHECK(answers[0].decision.admitted());
  CHECK(answers[0].decision.source == Source::kBorrowed);
  CHECK(answers[0].decision.valid_until == at(200).fast);
  CHECK(one.limit.held().available(0) == whole(10));
}

TEST_CASE("a cost above all that the node may hold is collected from others") {
  Limit one(100);
  one.knows(500, at(0));
  one.lacks(300, at(0));
  REQUIRE(one.park(300, 1, Duration::zero(), at(0)));
  one.turn(at(0));
  REQUIRE(one.requests().size() == 1);
  one.answer(one.requests()[0], 200, at(1));
  const auto answers = one.turn(at(1));
  REQUIRE(answers.size() == 1);
  CHECK(answers[0].decision.admitted());
  CHECK(answers[0].decision.remaining == Tokens{});
}

TEST_CASE("leases are spent without a session, too: their givers count them") {
  Limit one(0);
  one.knows(500, at(0));
  one.lacks(20, at(0));
  REQUIRE(one.park(20, 1, Duration::zero(), at(0)));
  one.turn(at(0));
  REQUIRE(one.requests().size() == 1);
  one.limit.share().lapse();
  one.answer(one.requests()[0], 20, at(2));
  const auto answers = one.turn(at(2));
  REQUIRE(answers.size() == 1);
  CHECK(answers[0].decision.admitted());
}

TEST_CASE("who can only hope for loans is refused when nobody has anything to lend") {
  Limit one(0);
  one.knows(0, at(0));
  REQUIRE(one.park(20, 2, Duration::zero(), at(0)));
  REQUIRE(one.park(90, 3, base::seconds(1), at(0)));  // minted within 900 ms
  std::vector<Answer> refused;
  for (std::int64_t ms = 0; ms < 49 && refused.empty(); ++ms) {
    refused = one.turn(at(ms));
    for (const LeaseRequest& request : one.requests()) {
      one.answer(request, 0, at(ms));
    }
  }
  REQUIRE(refused.size() == 1);
  CHECK(refused[0].ticket == 2);
  CHECK(refused[0].decision.verdict == Verdict::kRefused);
  CHECK(one.limit.busy());
}

TEST_CASE("what is left is the cluster's, at least the node's, and in a refusal below the cost") {
  Limit one(50);
  one.knows(0, at(0));
  CHECK(one.acquire(10, at(0)).remaining == whole(40));
  one.hears_of(600, at(0));
  CHECK(one.acquire(10, at(0)).remaining == whole(580));  // the first ten may be in the 600
  CHECK(one.lacks(100, at(0)).remaining.floor() == 99);
  one.limit.forbid_borrowing(true);
  CHECK(one.acquire(10, at(0)).remaining == whole(20));
}

TEST_CASE("a peek borrows what the limit is believed to have, and takes nothing") {
  Limit one(0);
  one.knows(500, at(0));
  one.hears_of(500, at(0));
  const AcquireRequest peek{.limit = "api", .cost = whole(20), .peek = true};
  Decision decision;
  REQUIRE(one.limit.acquire(peek, at(0), decision) == SharedLimit::Status::kShort);
  REQUIRE(one.limit.park(peek, 1, one.peers, at(0), decision));
  one.turn(at(0));
  one.answer(one.requests().at(0), 20, at(1));
  const Decision answer = one.turn(at(1)).at(0).decision;
  CHECK(answer.admitted());
  CHECK(answer.remaining == whole(500));
  CHECK(one.limit.share().totals().admitted == Tokens{});
}

TEST_CASE("a request waits longer for tokens that the limit is believed to have, but only once") {
  Limit one(0);
  one.knows(500, at(0));
  one.hears_of(500, at(0));
  REQUIRE(one.park(200, 1, Duration::zero(), at(0)));
  std::int64_t ms = 0;
  while (ms < 300 && one.turn(at(ms)).empty()) {
    ++ms;  // the peer is silent
  }
  CHECK(ms > 100);
  CHECK(ms <= 200);
  CHECK(one.limit.loan_wait({.limit = "api"}, one.peers) == kBorrowTimeout);
}

TEST_CASE("an acquire of several limits borrows what it lacks here") {
  Limit one(0);
  one.knows(500, at(0));
  one.limit.wish({.limit = "api", .cost = whole(200)}, at(500).slow);
  one.turn(at(0));
  REQUIRE(one.requests().size() == 1);
  CHECK(one.requests()[0].wants.want >= whole(200));
}

TEST_CASE("what is borrowed goes home when the load has gone, before it is over") {
  Limit one(0);
  one.knows(500, at(0));
  one.lacks(20, at(0));
  REQUIRE(one.park(20, 1, Duration::zero(), at(0)));
  one.turn(at(0));
  one.answer(one.requests()[0], 50, at(1));
  one.turn(at(1));
  std::vector<bucket::LeaseReport> told;
  for (std::int64_t ms = 2; ms < 100 && told.empty(); ++ms) {
    one.turn(at(ms));
    for (const Send& send : one.out.sends) {
      if (const auto* back = std::get_if<LeaseReturn>(&send.message)) {
        told = back->reports;
      }
    }
  }
  REQUIRE(told.size() == 1);
  CHECK(told[0].returned == whole(30));
  CHECK(one.limit.held().empty());
}

LeaseRequest request_for(std::int64_t want, std::uint64_t number = 1) {
  return {.ledger = {.limit = "api", .key = {}},
          .version = Version(3),
          .number = number,
          .wants = {.want = whole(want), .least = whole(want), .unit = {}}};
}

TEST_CASE("the same request gets the same answer and is deducted once (L6)") {
  Limit one(80);
  const LeaseReply first = one.limit.lend(kPeer, request_for(20), one.peers, at(0));
  CHECK(first.amount == whole(20));
  CHECK(first.own.level == whole(60));
  CHECK(one.limit.lend(kPeer, request_for(20), one.peers, at(0)).lease == first.lease);
  CHECK(one.limit.share().bucket().level() == whole(60));
}

TEST_CASE("nothing is lent under another version, where lending is off, or while draining") {
  Limit one(80);
  LeaseRequest other = request_for(10);
  other.version = Version(2);
  CHECK(one.limit.lend(kPeer, other, one.peers, at(0)).amount == Tokens{});
  one.limit.forbid_lending(true);
  CHECK(one.limit.lend(kPeer, request_for(10, 2), one.peers, at(0)).amount == Tokens{});
  one.limit.forbid_lending(false);
  one.limit.stop_leasing(true);
  CHECK(one.limit.lend(kPeer, request_for(10, 3), one.peers, at(0)).amount == Tokens{});
  one.limit.stop_leasing(false);
  CHECK(one.limit.lend(kPeer, request_for(10, 4), one.peers, at(0)).amount == whole(10));
}

TEST_CASE("of two nodes that lack tokens the one with the higher id lets the other collect them") {
  for (const NodeId borrower : {NodeId(0x10), NodeId(0)}) {
    Limit one(40);
    REQUIRE(one.park(60, 1, base::seconds(1), at(0)));
    LeaseRequest request = request_for(40);
    request.waits = true;
    const Tokens lent = one.limit.lend(borrower, request, one.peers, at(0)).amount;
    CHECK(lent == (borrower < NodeId(1) ? whole(40) : Tokens{}));
  }
}

TEST_CASE("a giver keeps what is reserved from the class that asks (L16)") {
  for (const Bug bug : {Bug::kNone, Bug::kReserveLent}) {
    Limit one(60, config(), bug);
    LeaseRequest low = request_for(20);
    low.wants.least = {};
    low.priority = 2;
    const Tokens lent = one.limit.lend(kPeer, low, one.peers, at(0)).amount;
    CHECK(lent == (bug == Bug::kNone ? whole(10) : whole(20)));
  }
}

TEST_CASE("a lease for a class is of no use to one from which more is kept (L17)") {
  for (const Bug bug : {Bug::kNone, Bug::kLeaseOfAnyClass}) {
    Limit one(0, config(), bug);
    one.knows(500, at(0));
    one.lacks(20, at(0), "high");
    REQUIRE(one.park(20, 1, Duration::zero(), at(0), "high"));
    one.turn(at(0));
    REQUIRE(one.requests().size() == 1);
    one.answer(one.requests()[0], 50, at(1));
    one.turn(at(1));
    Decision low;
    (void)one.limit.acquire({.limit = "api", .cost = whole(10), .priority = "low"}, at(1), low);
    CHECK(low.admitted() == (bug != Bug::kNone));
  }
}

ConfigRecord with_classes(std::vector<bucket::PrioritySpec> classes) {
  ConfigRecord record = config();
  record.spec.priorities = std::move(classes);
  return record;
}

TEST_CASE("an empty node borrows for the class that waits and that least is kept from") {
  Limit one(5,
            with_classes({{.name = "bronze", .reserved = 500}, {.name = "gold", .reserved = 200}}));
  one.knows(500, at(0));
  REQUIRE(one.park(10, 1, Duration::zero(), at(0), "bronze"));
  REQUIRE(one.park(10, 2, Duration::zero(), at(0), "gold"));
  one.turn(at(0));
  REQUIRE(one.requests().size() == 1);
  CHECK(one.requests()[0].priority == 2);
}

TEST_CASE("a node wakes when the first of those who wait can be served, whose turn ever it is") {
  Limit one(0, with_classes({{.name = "low", .reserved = 500}, {.name = "high", .reserved = 0}}));
  REQUIRE(one.park(1, 1, base::seconds(1), at(0), "low"));
  REQUIRE(one.park(10, 2, base::seconds(1), at(0), "high"));
  CHECK(one.turn(at(0)).empty());
  const TimePoint next = one.limit.next_deadline();
  CHECK(next == at(100).slow);
  CHECK(one.turn({.slow = next, .fast = next}).size() == 1);
  CHECK(one.limit.next_deadline() > next);
}

TEST_CASE(
    "who has enough and waits for its turn does not keep the node from borrowing for the first") {
  Limit one(0, with_classes({{.name = "low", .reserved = 500}, {.name = "high", .reserved = 200}}));
  one.knows(500, at(0));
  REQUIRE(one.park(10, 1, Duration::zero(), at(0), "low"));
  one.turn(at(0));
  REQUIRE(one.requests().size() == 1);
  one.answer(one.requests()[0], 5, at(0));
  REQUIRE(one.park(3, 2, Duration::zero(), at(0), "high"));
  one.knows(500, at(1));
  one.turn(at(1));
  REQUIRE(one.requests().size() == 1);
  CHECK(one.requests()[0].priority == 1);
  CHECK(one.limit.next_deadline() > at(1).slow);
}

TEST_CASE("a higher class passes those that wait for a lower one, and takes a place from them") {
  Limit one(20);
  for (Ticket ticket = 1; ticket <= kMost; ++ticket) {
    REQUIRE(one.park(1, ticket, kLong, at(0), "low"));
  }
  CHECK(one.acquire(20, at(0)).admitted());
  CHECK_FALSE(one.park(1, kMost + 1, kLong, at(0), "low"));
  REQUIRE(one.park(10, kMost + 2, base::seconds(1), at(0)));
  const std::vector<Answer> answers = one.turn(at(0));
  REQUIRE(answers.size() == 1);
  CHECK(answers[0].ticket == kMost);
  CHECK(answers[0].decision.verdict == Verdict::kRefused);
}

TEST_CASE("a higher class borrows, although the rounds for a lower one brought nothing") {
  Limit one(0);
  one.knows(500, at(0));
  REQUIRE(one.park(10, 1, Duration::zero(), at(0), "low"));
  std::int64_t ms = 0;
  for (; ms < 49 && one.turn(at(ms)).empty(); ++ms) {
    for (const LeaseRequest& request : one.requests()) {
      one.answer(request, 0, at(ms));
    }
  }
  one.knows(500, at(ms));
  REQUIRE(one.park(10, 2, Duration::zero(), at(ms)));
  CHECK(one.turn(at(ms)).empty());
  REQUIRE(one.requests().size() == 1);
  CHECK(one.requests()[0].priority == 0);
}

TEST_CASE("what a lower class waits for here is lent to a higher one") {
  Limit one(20);
  REQUIRE(one.park(10, 1, base::seconds(1), at(0), "low"));
  CHECK(one.limit.lend(kPeer, request_for(20), one.peers, at(0)).amount == whole(20));
}

TEST_CASE("who waited behind a request that is given up is served at once") {
  Limit one(10);
  one.knows(500, at(0));
  REQUIRE(one.park(60, 1, Duration::zero(), at(0)));  // for a loan that does not come
  REQUIRE(one.park(10, 2, base::seconds(1), at(0)));
  CHECK(one.turn(at(1)).empty());
  const std::vector<Answer> answers = one.turn(at(60));
  REQUIRE(answers.size() == 2);
  CHECK_FALSE(answers[0].decision.admitted());
  CHECK(answers[1].decision.admitted());
}

}  // namespace brigade::node::shared_limit_test
