// Both ends of an operator's transfer, on a whole node. The test plays the other end.
#include <optional>
#include <string>
#include <variant>

#include <doctest/doctest.h>

#include "tests/node/alone.h"

namespace brigade::node::transfer_test {

constexpr NodeId kPeer(2);

struct WithPeer : Alone {
  explicit WithPeer(const bucket::LimitSpec& spec = limit("api", 100)) {
    declare({spec});
    node().seen({.id = kPeer, .name = "n2", .state = "alive", .live = true}, now());
  }

  // The first message of this kind that the node sends within `ms`.
  template <class Message>
  std::optional<Message> sends(int ms = 5) {
    for (int i = 0; i < ms; ++i) {
      run(1);
      for (const Send& send : take_sent()) {
        if (const auto* message = std::get_if<Message>(&send.message)) {
          return *message;
        }
      }
    }
    return std::nullopt;
  }
  LeaseRequest by_hand(std::int64_t tokens) {
    return {.ledger = {.limit = "api", .key = {}},
            .version = node().limits().at("api").version,
            .number = ++number,
            .wants = {.want = Tokens::whole(tokens), .least = {}, .unit = {}},
            .by_hand = true};
  }
  LeaseReply lends(const LeaseRequest& request) {
    node().received(kPeer, request, now());
    return sends<LeaseReply>().value();
  }
  void set(OverrideRule rule) {
    rule.reason = "a test";
    admin(PutOverride{{.limit = "api", .node = "n1", .rule = std::move(rule)}});
    run(1500);
  }
  void is_to_borrow() {
    node().received(
        kPeer, TransferRequest{.limit = "api", .from = kPeer, .amount = Tokens::whole(5)}, now());
  }
  void answer(const LeaseRequest& request, LeaseReply reply) {
    reply.ledger = request.ledger;
    reply.number = request.number;
    node().received(kPeer, reply, now());
  }

  std::uint64_t number = 0;
};

TEST_CASE("a lender says why it lends nothing for a transfer") {
  WithPeer lender;
  LeaseRequest request = lender.by_hand(5);
  LoanRefusal expected = LoanRefusal::kUnstated;
  SUBCASE("an override") {
    lender.set({.no_lend = true});
    expected = LoanRefusal::kNoLend;
  }
  SUBCASE("no share") {
    lender.set({.pin = Tokens{}});
    expected = LoanRefusal::kNoShare;
  }
  SUBCASE("it drains") {
    lender.node().drain();
    lender.run(5);
    expected = LoanRefusal::kDraining;
  }
  SUBCASE("another version") {
    request.version = Version(request.version.value() + 1);
    expected = LoanRefusal::kOtherVersion;
  }
  SUBCASE("all is lent") {
    REQUIRE(lender.lends(lender.by_hand(500)).amount == Tokens::whole(100));
    expected = LoanRefusal::kNothingToSpare;
  }
  const LeaseReply reply = lender.lends(request);
  CHECK(reply.amount == Tokens{});
  CHECK(reply.refusal == expected);
}

TEST_CASE("loans are counted by borrower, less what comes back, and stop at the reserve") {
  bucket::LimitSpec spec = limit("api", 100);
  spec.lend.reserve = Tokens::whole(60);
  WithPeer lender(spec);
  const auto lent = [&] { return lender.node().buckets(lender.now()).at(0).loans.at(0); };
  const LeaseReply loan = lender.lends(lender.by_hand(30));
  CHECK(loan.refusal == LoanRefusal::kUnstated);
  CHECK(lent().to == kPeer);
  CHECK(lent().amount == Tokens::whole(30));
  REQUIRE(lender.acquire(of("api", 20)).admitted());
  CHECK(lender.lends(lender.by_hand(5)).refusal == LoanRefusal::kReserved);

  const bucket::LeaseReport ended{
      .lease = loan.lease, .spent = Tokens::whole(18), .returned = Tokens::whole(12)};
  lender.node().received(kPeer, LeaseReturn{.ledger = loan.ledger, .reports = {ended}},
                         lender.now());
  CHECK(lent().amount == Tokens::whole(18));
}

TEST_CASE("a node that may not borrow takes no transfer, and says why") {
  WithPeer receiver;
  receiver.set({.no_borrow = true});
  receiver.is_to_borrow();
  CHECK(receiver.sends<TransferReply>().value().reason.ends_with(
      "has an override with --no-borrow for api"));
}

TEST_CASE("the receiver of a transfer tells what arrived, or the one cause why nothing did") {
  WithPeer receiver;
  receiver.is_to_borrow();
  const LeaseRequest request = receiver.sends<LeaseRequest>().value();
  SUBCASE("a slow answer still counts") {
    CHECK_FALSE(receiver.sends<TransferReply>(300));
    receiver.answer(request, {.lease = 1, .amount = Tokens::whole(4), .lasts = base::seconds(2)});
    CHECK(receiver.sends<TransferReply>().value().amount == Tokens::whole(4));
  }
  SUBCASE("a refusal") {
    receiver.answer(request, {.refusal = LoanRefusal::kNoLend});
    CHECK(receiver.sends<TransferReply>().value().reason ==
          "n2 has an override with --no-lend for api");
  }
  SUBCASE("no cause") {
    receiver.answer(request, {});
    CHECK(receiver.sends<TransferReply>().value().reason == "n2 lent nothing");
  }
  SUBCASE("no answer") {
    CHECK(receiver.sends<TransferReply>(1100).value().reason == "n2 did not answer");
  }
  SUBCASE("a cause that passes is waited for, but not for long") {
    std::optional<LeaseRequest> again = request;
    int asked = 0;
    const TimePoint end = receiver.now().slow + base::milliseconds(990);
    while (receiver.now().slow < end) {
      receiver.answer(again.value(), {.refusal = LoanRefusal::kSessionEnds});
      again = receiver.sends<LeaseRequest>(100);
      ++asked;
    }
    CHECK(asked > 10);
    receiver.answer(again.value(), {.refusal = LoanRefusal::kSessionEnds});
    CHECK(receiver.sends<TransferReply>().value().reason.starts_with("n2 cannot renew its share"));
  }
}

}  // namespace brigade::node::transfer_test
