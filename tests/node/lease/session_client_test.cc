#include "node/lease/session_client.h"

#include <doctest/doctest.h>

namespace brigade::node::session_client_test {

constexpr ShardId kShard(0);
constexpr Boot kBoot{1, 2};
constexpr Account kAccount(7);
const LedgerId kApi{.limit = "api", .key = {}};

Tokens whole(std::int64_t value) {
  return Tokens::whole(value);
}
Instant at(std::int64_t ms) {
  const TimePoint when{base::milliseconds(ms)};
  return {.slow = when, .fast = when};
}

// One share bucket and its session; tau is 3 s, renewed every 750 ms.
struct House {
  ShareBucket own;
  SessionClient session{kShard, kBoot, 0, {}};

  House() { session.attach(kApi, own, at(1000)); }

  std::optional<PeerMessage> due(Instant now) {
    return session.due(now, [] { return std::vector<DemandReport>{}; });
  }
  // Each session of this process gets the next account.
  void open(Instant now) {
    const Account account(kAccount.value() + attempt - 1);
    session.on(
        OpenSessionReply{.shard = kShard, .boot = kBoot, .attempt = attempt, .account = account},
        now);
    ++attempt;
  }
  SessionEvents answer(std::int64_t sent_ms, Instant now, bool live = true, bool gone = false) {
    return session.on(RenewReply{.shard = kShard,
                                 .account = session.account(),
                                 .boot = kBoot,
                                 .sent = at(sent_ms).fast.time_since_epoch().count(),
                                 .live = live,
                                 .gone = gone,
                                 .tau = base::seconds(3)},
                      now);
  }
  std::optional<ShrunkNotice> grant(std::int64_t size, std::int64_t granted, std::uint64_t epoch,
                                    Instant now) {
    return session.on(RightsNotice{.shard = kShard,
                                   .account = session.account(),
                                   .rights = {{.ledger = kApi,
                                               .rate = Rate::per_second(size),
                                               .size = whole(size),
                                               .granted = whole(granted),
                                               .epoch = Epoch(epoch)}}},
                      now);
  }
  std::uint64_t attempt = 1;
};

TEST_CASE("a node that wants rights opens a session, and repeats the same Open until answered") {
  House house;
  const auto first = house.due(at(1000));
  REQUIRE(first);
  CHECK(std::get<OpenSessionRequest>(*first).attempt == 1);
  CHECK_FALSE(house.due(at(1001)));
  const auto again = house.due(at(1200));
  REQUIRE(again);
  CHECK(std::get<OpenSessionRequest>(*again).attempt == 1);
}

TEST_CASE("an answer to another process or an earlier attempt opens nothing") {
  House house;
  house.session.on(
      OpenSessionReply{.shard = kShard, .boot = {9, 9}, .attempt = 1, .account = kAccount},
      at(1000));
  house.session.on(
      OpenSessionReply{.shard = kShard, .boot = kBoot, .attempt = 2, .account = kAccount},
      at(1000));
  house.session.on(
      OpenSessionReply{.shard = kShard, .boot = kBoot, .attempt = 1, .account = Account()},
      at(1000));
  CHECK_FALSE(house.session.account());
}

TEST_CASE("a session holds for tau from the send of its renewal, not from the answer") {
  House house;
  house.open(at(1000));
  CHECK_FALSE(house.session.live(at(1000)));  // an account alone is no right to spend
  house.answer(1000, at(2500));
  CHECK(house.session.valid_until() == at(4000).fast);
  CHECK(house.own.valid_until() == at(4000).fast);
  CHECK(house.session.live(at(3999)));
  CHECK_FALSE(house.session.live(at(4000)));
}

TEST_CASE("an older answer that comes later shortens nothing") {
  House house;
  house.open(at(1000));
  house.answer(2000, at(2100));
  house.answer(1000, at(2200));
  CHECK(house.session.valid_until() == at(5000).fast);
}

TEST_CASE("an answer after the session's end revives nothing, even before anybody noticed") {
  House house;
  house.open(at(1000));
  house.answer(1000, at(1010));
  house.grant(100, 50, 10, at(1010));
  house.answer(3900, at(4000));
  CHECK_FALSE(house.session.account());
  CHECK_FALSE(house.own.valid(at(4000)));
  CHECK(house.own.level_at(at(4000)) == Tokens{});
}

TEST_CASE("the first renewal answered so late that it grants nothing leaves the session unborn") {
  House house;
  house.open(at(1000));
  house.answer(1000, at(4000));
  CHECK_FALSE(house.session.live(at(4000)));
  CHECK(house.session.account());
}

TEST_CASE("a lapsed session is followed by another attempt that starts with nothing") {
  House house;
  house.open(at(1000));
  house.answer(1000, at(1010));
  house.grant(100, 50, 10, at(1010));
  house.session.expire(at(3999));
  CHECK(house.session.account());
  house.session.expire(at(4000));
  CHECK_FALSE(house.session.account());
  const auto ask = house.due(at(4000));
  REQUIRE(ask);
  CHECK(std::get<OpenSessionRequest>(*ask).attempt == 2);
  house.open(at(4010));
  CHECK(house.own.level_at(at(4010)) == Tokens{});
  CHECK(house.own.bucket().size() == Tokens{});
}

TEST_CASE("a lapsed session is returned when the next one is open: its rights are free sooner") {
  House house;
  house.open(at(1000));
  const Account first = house.session.account();
  house.answer(1000, at(1010));
  house.session.expire(at(4000));
  CHECK(house.session.owed().empty());
  house.open(at(4010));
  REQUIRE(house.session.owed().size() == 1);
  CHECK(house.session.owed().front().account == first);
  CHECK(house.session.owed().front().returned.empty());
  house.session.returned(first);
  CHECK(house.session.owed().empty());
}

TEST_CASE("a session that the shard ended before its first renewal was answered begins anew") {
  House house;
  house.open(at(1000));
  const Account first = house.session.account();
  house.answer(1000, at(1010), false);
  CHECK_FALSE(house.session.account());
  const auto ask = house.due(at(1600));
  REQUIRE(ask);
  CHECK(std::get<OpenSessionRequest>(*ask).attempt == 2);
  house.open(at(1610));
  REQUIRE(house.session.owed().size() == 1);
  CHECK(house.session.owed().front().account == first);
}

TEST_CASE("an account that is gone ends the session at once") {
  House house;
  house.open(at(1000));
  house.answer(1000, at(1010));
  house.answer(1500, at(1510), false, true);
  CHECK_FALSE(house.session.account());
}

TEST_CASE("an answer that does not say live extends nothing") {
  House house;
  house.open(at(1000));
  house.answer(1000, at(1010), false);
  CHECK_FALSE(house.session.live(at(1010)));
}

TEST_CASE("renewals go out every quarter of tau") {
  House house;
  house.open(at(1000));
  REQUIRE(house.due(at(1000)));
  house.answer(1000, at(1010));
  REQUIRE(house.due(at(1200)));  // what was scheduled before the answer came
  house.answer(1200, at(1201));
  CHECK_FALSE(house.due(at(1210)));
  CHECK_FALSE(house.due(at(1490)));
  CHECK(house.due(at(1500)));  // all sessions renew on one grid of 750 ms
}

TEST_CASE("a renewal reports the epochs that were adopted") {
  House house;
  house.open(at(1000));
  house.answer(1000, at(1010));
  house.grant(100, 50, 10, at(1010));
  const auto sent = house.due(at(1800));
  REQUIRE(sent);
  const auto& renew = std::get<RenewRequest>(*sent);
  CHECK(renew.sent == at(1800).fast.time_since_epoch().count());
  REQUIRE(renew.confirmed.size() == 1);
  CHECK(renew.confirmed[0].epoch == Epoch(10));
}

TEST_CASE("a shrink is acknowledged with what it cut, a grow by its epoch") {
  House house;
  house.open(at(1000));
  house.answer(1000, at(1010));
  const auto grown = house.grant(100, 50, 10, at(1010));
  REQUIRE(grown);
  CHECK(grown->shrunk.empty());
  CHECK(grown->grown.at(0).epoch == Epoch(10));
  const auto notice = house.grant(20, 50, 11, at(1010));
  REQUIRE(notice);
  REQUIRE(notice->shrunk.size() == 1);
  CHECK(notice->shrunk[0].epoch == Epoch(11));
  CHECK(notice->shrunk[0].surplus == whole(30));
  // The same again is acknowledged again, with the same cut: the first word may be lost.
  const auto repeated = house.grant(20, 50, 11, at(1020));
  REQUIRE(repeated);
  CHECK(repeated->shrunk[0].surplus == whole(30));
}

TEST_CASE("a renewal names every bucket, so that its leader can say which are of closed ledgers") {
  House house;
  house.open(at(1000));
  const auto sent = house.due(at(1000));
  REQUIRE(sent);
  REQUIRE(std::get<RenewRequest>(*sent).confirmed.size() == 1);
  CHECK(std::get<RenewRequest>(*sent).confirmed[0].ledger == kApi);
  CHECK_FALSE(std::get<RenewRequest>(*sent).confirmed[0].epoch);
}

TEST_CASE("rights of a closed ledger that arrive late are not those of its next life") {
  House house;
  house.open(at(1000));
  house.answer(1000, at(1010));
  house.grant(100, 50, 10, at(1010));
  house.grant(0, 50, 11, at(1020));
  house.session.detach(kApi, at(1500));
  ShareBucket next;
  house.session.attach(kApi, next, at(1600));
  house.grant(100, 50, 10, at(1650));  // as it was granted before, again
  CHECK(next.bucket().level() == Tokens{});
  const auto answered = [&](std::int64_t sent_ms, std::uint64_t epoch) {
    RenewReply answer{.shard = kShard, .account = house.session.account(), .boot = kBoot};
    answer.sent = at(sent_ms).fast.time_since_epoch().count();
    answer.rights = {{.ledger = kApi,
                      .rate = Rate::per_second(30),
                      .size = whole(30),
                      .granted = whole(30),
                      .epoch = Epoch(epoch)}};
    house.session.adopt(answer, at(1700));
  };
  answered(1400, 10);
  CHECK(next.bucket().level() == Tokens{});
  answered(1650, 20);  // the leader that was asked then knew that the ledger had been closed
  CHECK(next.bucket().level() == whole(30));
  house.grant(40, 40, 21, at(1750));
  CHECK(next.bucket().size() == whole(40));
}

TEST_CASE("a renewal that nobody answers is repeated long before its session ends") {
  House house;
  house.open(at(1000));
  REQUIRE(house.due(at(1000)));
  house.answer(1000, at(1010));
  REQUIRE(house.due(at(1500)));  // on the grid of tau/4
  CHECK_FALSE(house.due(at(1700)));
  CHECK(house.due(at(1750)));
  CHECK(house.due(at(2000)));
  CHECK(house.session.unanswered() == 3);
  house.answer(2000, at(2010));
  CHECK(house.session.unanswered() == 0);
  CHECK_FALSE(house.due(at(2249)));
}

TEST_CASE("a session that lapsed hands back that it is over, and no tokens") {
  House house;
  house.open(at(1000));
  house.answer(1000, at(1010));
  house.grant(100, 50, 10, at(1010));
  house.session.end_and_return(at(4000));
  REQUIRE(house.session.owed().size() == 1);
  CHECK(house.session.owed().front().returned.empty());
  house.session.end_and_return(at(4000));
  CHECK(house.session.owed().size() == 1);
}

TEST_CASE("a clean stop hands back what is left and ends the bucket first") {
  House house;
  house.open(at(1000));
  house.answer(1000, at(1010));
  house.grant(100, 50, 10, at(1010));
  house.session.end_and_return(at(1010));
  REQUIRE(house.session.owed().size() == 1);
  const ReturnSession& back = house.session.owed().front();
  CHECK(back.account == kAccount);
  REQUIRE(back.returned.size() == 1);
  CHECK(back.returned[0].tokens == whole(50));
  CHECK_FALSE(house.own.valid(at(1010)));
  CHECK_FALSE(house.session.clear());
  house.session.returned(kAccount);
  CHECK(house.session.clear());
  const auto next = house.due(at(5000));
  CHECK((!next || !std::holds_alternative<OpenSessionRequest>(*next)));  // no further session
}

}  // namespace brigade::node::session_client_test
