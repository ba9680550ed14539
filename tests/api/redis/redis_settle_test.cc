#include <string>
#include <vector>

#include <doctest/doctest.h>

#include "api/redis/redis_session.h"
#include "tests/api/scripted_desk.h"

namespace brigade::api::redis_settle_test {

struct Client {
  std::string info = "brigade";
  ScriptedService service;
  RedisSession session{service, info};

  std::string says(std::string_view line) {
    session.output().clear();
    session.feed(line);
    return session.output();
  }
};

TEST_CASE("BRIGADE.SETTLE answers what was refunded and what was used beyond the reservation") {
  Client client;
  client.service.settled = node::SettleReply{.verdict = node::SettleVerdict::kSettled,
                                             .refunded = node::Tokens::whole(2),
                                             .overdraft = node::Tokens::whole(3)};
  CHECK(client.says("BRIGADE.SETTLE 1-2-3 8\r\n") == "*2\r\n:2\r\n:3\r\n");
  client.service.settled = node::SettleReply{.verdict = node::SettleVerdict::kConflict};
  CHECK(client.says("BRIGADE.SETTLE 1-2-3 8\r\n").starts_with("-CONFLICT"));
}

TEST_CASE("BRIGADE.SETTLE takes an outcome, and for a slot needs no cost") {
  Client client;
  const std::string slot = "BRIGADE.SETTLE 1-2-8000000000000003-4";
  for (const char* rest :
       {" 1", "", " 1 OUTCOME overload", " outcome IGNORE", " 0.5 OUTCOME left"}) {
    client.says(slot + rest + "\r\n");
  }
  CHECK(client.service.ends ==
        std::vector<std::string>{"|||ok", "|||ok", "|||overload", "|||ignore", "|||left"});
  CHECK(client.service.settles[2].second == node::Tokens::whole(1));
  CHECK_FALSE(client.service.settles[3].second);

  CHECK(client.says(slot + " 1 OUTCOME fine\r\n").starts_with("-ERR OUTCOME: expected ok,"));
  for (const std::string& wrong :
       {slot + " 1 OUTCOME", slot + " OUTCOME ok 1", slot + " -1", std::string("BRIGADE.SETTLE"),
        std::string("BRIGADE.SETTLE 1-2-3"), std::string("BRIGADE.SETTLE 1-2-3 OUTCOME ok")}) {
    CHECK_MESSAGE(client.says(wrong + "\r\n").starts_with("-ERR expected BRIGADE.SETTLE"), wrong);
  }
  CHECK(client.service.ends.size() == 5);
}

TEST_CASE("a slot whose admission never reached its client is given back by name") {
  Client client;
  client.says("BRIGADE.ACQUIRE api KEY acme SLOT n1\r\n");
  CHECK(client.service.asked.at(0).slot_name == "n1");

  Client other;
  other.says("BRIGADE.SETTLE SLOT n1 api OUTCOME\r\nbrigade.settle slot n2 api\r\n");
  CHECK(other.service.ends == std::vector<std::string>{"api|OUTCOME|n1|ignore", "api||n2|ignore"});
  CHECK(other.service.settles.at(0).second == node::Tokens{});
  for (const std::string rest : {"", " n1", " n1 api acme 1"}) {
    CHECK(other.says("BRIGADE.SETTLE SLOT" + rest + "\r\n").starts_with("-ERR expected"));
  }
  CHECK(other.says("BRIGADE.PEEK api SLOT n1\r\n").starts_with("-ERR SLOT is not valid"));
}

TEST_CASE("a settlement that a leader must hear of holds back what follows on its connection") {
  Client client;
  client.service.settled.reset();
  CHECK(client.says("BRIGADE.SETTLE 1-2-3 8\r\nPING\r\n").empty());
  REQUIRE(client.service.parked.size() == 1);
  const auto token = client.service.parked[0].token;
  client.session.settled(token + 1, {.verdict = node::SettleVerdict::kSettled});  // not ours
  CHECK(client.session.output().empty());
  SUBCASE("until it has") {
    client.session.settled(token, {.verdict = node::SettleVerdict::kSettled});
    CHECK(client.session.output() == "*2\r\n:0\r\n:0\r\n+PONG\r\n");
  }
  SUBCASE("until none is found") {
    client.session.settled(token, {.verdict = node::SettleVerdict::kNoWay});
    CHECK(client.session.output().starts_with("-TRYAGAIN"));
    CHECK(client.session.output().ends_with("+PONG\r\n"));
  }
}

}  // namespace brigade::api::redis_settle_test
