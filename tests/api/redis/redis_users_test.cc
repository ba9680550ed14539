// Who may do what on the Redis port.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>

#include "api/redis/redis_session.h"
#include "tests/api/scripted_desk.h"
#include "tests/api/some_users.h"

namespace brigade::api::redis_users_test {

struct Client {
  explicit Client(const SomeUsers& users) : session(with(users), info) {}

  ScriptedService& with(const SomeUsers& users) {
    service.users = &users.control;
    service.next = node::Decision{.verdict = node::Verdict::kAdmitted, .reservation = kReserved};
    service.settled = node::SettleReply{.verdict = node::SettleVerdict::kSettled};
    return service;
  }
  std::string say(const std::string& line) {
    session.feed(line + "\r\n");
    return std::exchange(session.output(), {});
  }

  ScriptedService service;
  std::string info = "info";
  RedisSession session;
};

// What a command answers, as far as permissions go.
std::string outcome(const std::string& answer) {
  for (const char* word : {"-NOAUTH ", "-NOPERM ", "-WRONGPASS "}) {
    if (answer.starts_with(word)) {
      return std::string(word).substr(1, std::string(word).size() - 2);
    }
  }
  return "runs";
}

TEST_CASE("every command with every permission") {
  SomeUsers users;
  struct Row {
    std::string command;
    std::string nobody;
    std::vector<std::string> may;  // users
  };
  const std::vector<std::string> all{"metrics",    "read",     "decide",     "operate",
                                     "decide-few", "read-few", "operate-few"};
  const std::vector<std::string> deciders{"decide", "operate", "decide-few", "operate-few"};
  const std::vector<std::string> without_limits{"decide", "operate"};
  for (const Row& row : {Row{"PING", "NOAUTH", all},
                         Row{"ECHO a", "NOAUTH", all},
                         Row{"INFO", "NOAUTH", all},
                         Row{"SELECT 0", "NOAUTH", all},
                         Row{"CLIENT SETNAME a", "NOAUTH", all},
                         Row{"COMMAND DOCS", "NOAUTH", all},
                         Row{"CONFIG GET save", "NOAUTH", all},
                         Row{"GET a", "NOAUTH", deciders},
                         Row{"MULTI", "NOAUTH", deciders},
                         Row{"NOSUCH", "NOAUTH", deciders},
                         Row{"BRIGADE.ACQUIRE api", "NOAUTH", deciders},
                         Row{"brigade.acquire shop/cart KEY eu:1", "NOAUTH", deciders},
                         Row{"BRIGADE.ACQUIRE shop/cart KEY us:1", "NOAUTH", without_limits},
                         Row{"BRIGADE.ACQUIRE other", "NOAUTH", without_limits},
                         Row{"BRIGADE.PEEK api", "NOAUTH", deciders},
                         Row{"BRIGADE.PEEK other", "NOAUTH", without_limits},
                         Row{"BRIGADE.SETTLE 1-2-3-4 5", "NOAUTH", deciders},
                         Row{"BRIGADE.SETTLE SLOT n shop/cart eu:1", "NOAUTH", deciders},
                         Row{"BRIGADE.SETTLE SLOT n shop/cart us:1", "NOAUTH", without_limits},
                         Row{"CL.THROTTLE eu:1 15 30 60", "NOAUTH", without_limits},
                         Row{"HELLO 3", "runs", all},
                         Row{"RESET", "runs", all},
                         Row{"QUIT", "runs", all}}) {
    CAPTURE(row.command);
    CHECK(outcome(Client(users).say(row.command)) == row.nobody);
    for (const std::string& name : all) {
      CAPTURE(name);
      Client client(users);
      CHECK(client.say("AUTH " + users.tokens[name]) == "+OK\r\n");
      const bool may = std::find(row.may.begin(), row.may.end(), name) != row.may.end();
      CHECK(outcome(client.say(row.command)) == (may ? "runs" : "NOPERM"));
      if (!may) {
        CHECK(client.service.asked.empty());
        CHECK(client.service.denials == std::vector{Denial::kNotAllowed});
      }
    }
  }
}

TEST_CASE("the ways to show a token that client libraries know") {
  SomeUsers users;
  const std::string token = users.tokens["decide"];
  for (const std::string& line : {"AUTH " + token, "AUTH default " + token, "auth any " + token}) {
    Client client(users);
    CHECK(client.say(line) == "+OK\r\n");
    CHECK(client.say("PING") == "+PONG\r\n");
  }
  for (const std::string& line :
       {"HELLO 3 AUTH default " + token, "HELLO 2 SETNAME a AUTH default " + token,
        "HELLO 3 AUTH default " + token + " SETNAME a"}) {
    Client client(users);
    CHECK(client.say(line).find("proto") != std::string::npos);
    CHECK(client.say("PING") == "+PONG\r\n");
  }
  Client client(users);
  CHECK(client.say("PING\r\nAUTH " + token + "\r\nPING") ==
        "-NOAUTH Authentication required.\r\n+OK\r\n+PONG\r\n");
  CHECK(client.say("RESET\r\nPING") == "+RESET\r\n-NOAUTH Authentication required.\r\n");
}

TEST_CASE("a wrong token is told, and changes nothing") {
  SomeUsers users;
  const std::string token = users.tokens["decide"];
  Client client(users);
  CHECK(client.say("AUTH " + token.substr(0, 31)) ==
        "-WRONGPASS invalid username-password pair or user is disabled: this token is incomplete: "
        "31 of 53 characters\r\n");
  CHECK(client.session.take_failed_login());
  CHECK_FALSE(client.session.take_failed_login());
  CHECK(outcome(client.say("HELLO 3 AUTH default wrong")) == "WRONGPASS");
  CHECK(outcome(client.say("PING")) == "NOAUTH");
  client.say("AUTH " + token);
  CHECK(outcome(client.say("AUTH wrong")) == "WRONGPASS");
  CHECK(client.say("PING") == "+PONG\r\n");
  CHECK(client.say("AUTH").starts_with("-ERR "));
}

TEST_CASE("whoever shows no token may do what the file gives to anybody") {
  access::Permissions anonymous;
  anonymous.add(access::Permission::kDecide);
  SomeUsers users(anonymous);
  Client client(users);
  CHECK(outcome(client.say("BRIGADE.ACQUIRE api")) == "runs");
  CHECK(outcome(client.say("CL.THROTTLE a 15 30 60")) == "runs");
}

TEST_CASE("ids of requests and reservations belong to one user") {
  SomeUsers users;
  Client one(users);
  Client other(users);
  one.say("AUTH " + users.tokens["decide"]);
  other.say("AUTH " + users.tokens["operate"]);
  const auto reserve = [](Client& client) {
    const std::string answer = client.say("BRIGADE.ACQUIRE api ID 1 RESERVE");
    const std::string last = answer.substr(0, answer.size() - 2);
    return last.substr(last.rfind('\n') + 1);
  };
  const std::string id = reserve(one);
  CHECK(id != reserve(other));
  CHECK(one.service.asked[0].id != other.service.asked[0].id);
  CHECK(one.say("BRIGADE.SETTLE " + id + " 1") == "*2\r\n:0\r\n:0\r\n");
  other.say("BRIGADE.SETTLE " + id + " 1");
  CHECK(is_own(one.service.settles[0].first));
  CHECK_FALSE(is_own(other.service.settles[0].first));
}

TEST_CASE("a client whose token was removed has to go, others find their new permissions") {
  SomeUsers users;
  Client one(users);
  Client other(users);
  one.say("AUTH " + users.tokens["decide"]);
  other.say("AUTH " + users.tokens["operate"]);
  users.control.replace(users.make({}, "decide"));
  CHECK_FALSE(one.session.renew());
  CHECK(other.session.renew());
}

}  // namespace brigade::api::redis_users_test
