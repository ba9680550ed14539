// CL.THROTTLE's five numbers are redis-cell's, and what is said of transactions.
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include "tests/api/redis/redis_asking.h"

namespace brigade::api::redis_throttle_test {

using base::Tokens;
using node::Decision;
using node::Verdict;

Decision left(Verdict verdict, Tokens remaining, std::int64_t burst) {
  return {.verdict = verdict, .remaining = remaining, .burst = Tokens::whole(burst)};
}

std::string reset_of(const std::string& words, Tokens remaining, std::int64_t burst) {
  Asking asking;
  asking.service.next = left(Verdict::kAdmitted, remaining, burst);
  const std::string said = asking.say("CL.THROTTLE " + words);
  const std::size_t at = said.rfind(':');
  return at == std::string::npos ? said : said.substr(at + 1, said.size() - at - 3);
}

TEST_CASE("a bucket is full again after whole seconds when it is exactly that") {
  CHECK(reset_of("user1 15 30 60", Tokens::whole(15), 16) == "2");
  CHECK(reset_of("user1 15 30 60", Tokens::whole(14), 16) == "4");
  CHECK(reset_of("user1 0 1 86400", Tokens{}, 1) == "86400");  // a rate of no whole nano-tokens
  CHECK(reset_of("user1 0 1 3162240000", Tokens{}, 1) == "3162240000");
  // A micro-token that minting has rounded off is no second; a hundredth of a second is.
  CHECK(reset_of("user1 15 30 60", Tokens::micro(14'999'999), 16) == "2");
  CHECK(reset_of("user1 15 30 60", Tokens::micro(14'995'000), 16) == "3");
}

TEST_CASE("only a full bucket is full in no time") {
  CHECK(reset_of("user1 15 30 60", Tokens::whole(16), 16) == "0");
  CHECK(reset_of("user1 999 100000 1", Tokens::whole(999), 1000) == "1");
}

TEST_CASE("when a retry can succeed is told in whole seconds, rounded up") {
  Asking asking;
  Decision refused = left(Verdict::kRefused, Tokens{}, 16);
  const auto told = [&](base::Duration wait) {
    refused.retry_after = wait;
    asking.service.next = refused;
    return asking.say("CL.THROTTLE user1 15 30 60");
  };
  CHECK(told(base::milliseconds(2002)) == "*5\r\n:1\r\n:16\r\n:0\r\n:3\r\n:32\r\n");
  CHECK(told(base::Duration(2'000'000'001)) == "*5\r\n:1\r\n:16\r\n:0\r\n:3\r\n:32\r\n");
}

TEST_CASE("a quantity above the bucket is refused for good, beside what is there") {
  Asking asking;
  asking.service.next = left(Verdict::kNever, Tokens::whole(16), 16);
  CHECK(asking.say("CL.THROTTLE user1 15 30 60 17") == "*5\r\n:1\r\n:16\r\n:16\r\n:-1\r\n:0\r\n");
}

TEST_CASE("decisions are awaited together and answered in the order of their commands") {
  Asking asking;
  const auto decide = [&](std::size_t at, std::int64_t remaining) {
    const ScriptedService::Waiting& one = asking.service.parked.at(at);
    one.receiver->decided(one.token, left(Verdict::kAdmitted, Tokens::whole(remaining), 16));
    return std::exchange(asking.session.output(), {});
  };
  CHECK(asking.say("CL.THROTTLE a 15 30 60\r\nPING 1\r\nCL.THROTTLE b 15 1 60\r\nPING 2").empty());
  REQUIRE(asking.service.parked.size() == 2);
  CHECK(decide(1, 14).empty());
  CHECK(decide(1, 13).empty());  // it has its answer
  CHECK(decide(0, 15) ==
        "*5\r\n:0\r\n:16\r\n:15\r\n:-1\r\n:2\r\n$1\r\n1\r\n"
        "*5\r\n:0\r\n:16\r\n:14\r\n:-1\r\n:120\r\n$1\r\n2\r\n");
  CHECK(asking.say("PING") == "+PONG\r\n");
}

TEST_CASE("a client that quits gets what it still waits for") {
  Asking asking;
  CHECK(asking.say("BRIGADE.ACQUIRE api\r\nQUIT").empty());
  CHECK_FALSE(asking.session.closing());
  asking.session.decided(asking.service.parked.at(0).token, {.verdict = Verdict::kAdmitted});
  CHECK(asking.session.closing());
  CHECK(asking.session.output().ends_with("+OK\r\n"));
}

TEST_CASE("beyond the most that may be awaited, a command runs when another one is answered") {
  Asking asking;
  for (std::size_t i = 0; i <= RedisSession::kAwaitedMax; ++i) {
    CHECK(asking.say("BRIGADE.ACQUIRE api").empty());
  }
  CHECK(asking.service.parked.size() == RedisSession::kAwaitedMax);
  CHECK(asking.session.backlog() > 0);
  asking.session.decided(asking.service.parked.at(9).token, {.verdict = Verdict::kAdmitted});
  CHECK(asking.service.parked.size() == RedisSession::kAwaitedMax);  // nine come before it
  asking.session.decided(asking.service.parked.at(0).token, {.verdict = Verdict::kAdmitted});
  CHECK(asking.service.parked.size() == RedisSession::kAwaitedMax + 1);
  CHECK(asking.session.backlog() == 0);
}

TEST_CASE("nothing that follows MULTI is run, up to EXEC or DISCARD") {
  Asking asking;
  asking.service.next = Decision{.verdict = Verdict::kAdmitted};
  CHECK(asking.say("MULTI").starts_with("-ERR there are no transactions here"));
  for (const char* command : {"BRIGADE.ACQUIRE api", "CL.THROTTLE a 1 1 1", "MULTI", "PING"}) {
    CHECK(asking.say(command).starts_with("-ERR not run"));
  }
  CHECK(asking.service.asked.empty());
  CHECK(asking.say("EXEC").starts_with("-EXECABORT "));
  asking.say("BRIGADE.ACQUIRE api");
  CHECK(asking.service.asked.size() == 1);
  asking.say("multi");
  CHECK(asking.say("discard") == "+OK\r\n");
  asking.say("BRIGADE.ACQUIRE api");
  CHECK(asking.service.asked.size() == 2);
  asking.say("MULTI");
  (void)asking.say("HELLO 3");
  CHECK(asking.say("RESET") == "+RESET\r\n");
  CHECK(asking.say("HELLO").starts_with("*10"));  // RESP2 again
  CHECK(asking.say("PING") == "+PONG\r\n");
  CHECK(asking.say("EXEC").starts_with("-ERR unknown command"));
}

}  // namespace brigade::api::redis_throttle_test
