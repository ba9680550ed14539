// The reply types of the commands that stock Redis clients send about their connection.
#include <string>

#include <doctest/doctest.h>

#include "tests/api/redis/redis_asking.h"

namespace brigade::api::redis_connection_test {

TEST_CASE("a connection has an id and keeps its name") {
  Asking client;
  CHECK(client.say("CLIENT ID") == ":1\r\n");
  CHECK(client.say("CLIENT GETNAME") == "$-1\r\n");
  CHECK(client.say("client setname shop") == "+OK\r\n");
  CHECK(client.say("CLIENT GETNAME") == "$4\r\nshop\r\n");
  CHECK(client.say("CLIENT INFO").find("\r\nid=1 name=shop ") != std::string::npos);
  CHECK(client.say("RESET") == "+RESET\r\n");
  CHECK(client.say("CLIENT GETNAME") == "$-1\r\n");
  CHECK(client.say("HELLO 3 AUTH default any SETNAME cart").starts_with("%5\r\n"));
  CHECK(client.say("CLIENT GETNAME") == "$4\r\ncart\r\n");
}

TEST_CASE("settings without a meaning here are accepted, and what is not done is an error") {
  Asking client;
  for (const char* fine : {"CLIENT SETINFO LIB-NAME x", "CLIENT NO-EVICT on", "CLIENT REPLY on",
                           "CLIENT CAPA redirect", "CLIENT MAINT_NOTIFICATIONS ON"}) {
    CHECK_MESSAGE(client.say(fine) == "+OK\r\n", fine);
  }
  for (const char* wrong : {"CLIENT", "CLIENT SETNAME", "CLIENT KILL ID 1", "CLIENT REPLY OFF",
                            "CLIENT PAUSE 10", "CONFIG SET save 1", "CONFIG"}) {
    CHECK_MESSAGE(client.say(wrong).starts_with("-ERR "), wrong);
  }
}

TEST_CASE("COMMAND and ROLE answer in the types of Redis") {
  Asking client;
  CHECK(client.say("COMMAND") == "*0\r\n");
  CHECK(client.say("COMMAND COUNT") == ":0\r\n");
  CHECK(client.say("COMMAND INFO get set") == "*2\r\n$-1\r\n$-1\r\n");
  CHECK(client.say("COMMAND DOCS") == "*0\r\n");
  CHECK(client.say("ROLE") == "*3\r\n$6\r\nmaster\r\n:0\r\n*0\r\n");
  (void)client.say("HELLO 3");
  CHECK(client.say("COMMAND DOCS") == "%0\r\n");
}

TEST_CASE("INFO prints the sections that are asked for") {
  Asking client;
  client.info = "# Server\r\na:1\r\n\r\n# Replication\r\nb:2\r\n";
  CHECK(client.say("INFO replication") == "$20\r\n# Replication\r\nb:2\r\n\r\n");
  CHECK(client.say("INFO keyspace") == "$0\r\n\r\n");
  for (const char* all : {"INFO", "INFO ALL", "INFO Replication SERVER"}) {
    CHECK(client.say(all) == "$37\r\n" + client.info + "\r\n");
  }
}

TEST_CASE("a long command that arrives byte by byte is read once it is whole") {
  Asking client;
  std::string command = "*8194\r\n$7\r\nCOMMAND\r\n$4\r\nINFO\r\n";
  for (int i = 0; i < 8192; ++i) {
    command += "$3\r\nget\r\n";
  }
  for (const char c : command) {
    client.session.feed({&c, 1});
  }
  CHECK(std::exchange(client.session.output(), {}).starts_with("*8192\r\n$-1\r\n"));
  client.session.feed("*2\r\n$4\r\nECHO\r\n$1\r\n");
  CHECK(client.say("a") == "$1\r\na\r\n");
  client.session.feed("*2\r\n$4\r\nECHO\r\n");
  CHECK(client.say("a") == "-ERR Protocol error: expected '$'\r\n");
}

}  // namespace brigade::api::redis_connection_test
