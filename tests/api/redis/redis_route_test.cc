// CLIENT ROUTE: what a client is told to find a key's owner, and who is told.
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include "tests/api/redis/redis_asking.h"
#include "tests/api/some_users.h"

namespace brigade::api::redis_route_test {

using base::NodeId;

TEST_CASE("CLIENT ROUTE tells the node, the hash's parameters and every shard's leader") {
  Asking client;
  client.service.key_route = KeyRoute{.node = NodeId(0xa1),
                                      .seed = 0xfedcba9876543210,
                                      .placement = 7,
                                      .leaders = {NodeId(0xb2), NodeId(), NodeId(0xa1)}};
  const std::string head =
      "*4\r\n$12\r\n0000000000a1\r\n$16\r\nfedcba9876543210\r\n$16\r\n0000000000000007\r\n";
  CHECK(client.say("client route api") == head + "$27\r\n0000000000b2,-,0000000000a1\r\n");
  client.service.key_route->leaders.clear();
  CHECK(client.say("CLIENT ROUTE api") == head + "$0\r\n\r\n");
}

TEST_CASE("CLIENT ROUTE needs one limit, and a node that has joined a cluster") {
  Asking client;
  CHECK(client.say("CLIENT ROUTE api").starts_with("-UNAVAILABLE "));
  CHECK(client.say("CLIENT ROUTE").starts_with("-ERR "));
  CHECK(client.say("CLIENT ROUTE a b").starts_with("-ERR "));
}

TEST_CASE("the seed is kept from users who could forge other users' keys with it") {
  SomeUsers users;
  ScriptedService service;
  service.users = &users.control;
  service.key_route = KeyRoute{};
  const std::string info;
  const auto reply = [&](const std::string& user, const std::string& limit) {
    RedisSession session(service, info);
    if (!user.empty()) {
      session.feed("AUTH " + users.tokens.at(user) + "\r\n");
      session.output().clear();
    }
    session.feed("CLIENT ROUTE " + limit + "\r\n");
    return session.output();
  };
  for (const char* user : {"decide", "read", "operate"}) {
    CAPTURE(user);
    CHECK(reply(user, "api").starts_with("*4\r\n"));
  }
  CHECK(reply("decide", "cl.throttle/9/10/1").starts_with("*4\r\n"));
  for (const char* user : {"decide-few", "read-few", "operate-few", "metrics"}) {
    CAPTURE(user);
    CHECK(reply(user, "api").starts_with("-NOPERM "));
  }
  CHECK(service.denials.empty());
  CHECK(reply("", "api").starts_with("-NOAUTH "));
}

}  // namespace brigade::api::redis_route_test
