// Tagged calls and held ones (docs/reference/redis.md).
#include <string>
#include <utility>

#include <doctest/doctest.h>

#include "tests/api/redis/redis_asking.h"

namespace brigade::api::redis_tags_test {

const node::Decision kAdmission{.verdict = node::Verdict::kAdmitted};
const node::Decision kRefusal{.retry_after = base::milliseconds(7)};
constexpr const char* kAdmitted = "*5\r\n:1\r\n:0\r\n:-1\r\n$5\r\nlocal\r\n$-1\r\n";
constexpr const char* kRefused = "*5\r\n:0\r\n:0\r\n:7\r\n$5\r\nlocal\r\n$-1\r\n";

std::string tagged(int tag, const std::string& reply) {
  return "*3\r\n+TAG\r\n:" + std::to_string(tag) + "\r\n" + reply;
}

struct Tagging : Asking {
  // Answers the request that was parked as that one, from 0.
  std::string decide(std::size_t parked, const node::Decision& decision) {
    session.decided(service.parked.at(parked).token, decision);
    return std::exchange(session.output(), {});
  }
  std::string tick() {
    session.tick();
    return std::exchange(session.output(), {});
  }
};

TEST_CASE("a tagged reply overtakes others, and holds none up") {
  Tagging client;
  CHECK(client.say("CLIENT TAGS") == ":65536\r\n");
  CHECK(client.say("BRIGADE.TAG 7 BRIGADE.ACQUIRE api KEY a WAIT 900") == "");
  CHECK(client.say("PING") == "+PONG\r\n");
  CHECK(client.say("BRIGADE.ACQUIRE api KEY b WAIT 900") == "");
  CHECK(client.say("brigade.tag 0 brigade.acquire api KEY c WAIT 900") == "");
  client.session.queued(client.service.parked.at(0).token);
  CHECK(client.decide(2, kAdmission) == tagged(7, "+QUEUED\r\n") + tagged(0, kAdmitted));
  CHECK(client.decide(0, kRefusal) == tagged(7, kRefused));
  CHECK(client.decide(1, kAdmission) == kAdmitted);
  client.service.next = kAdmission;
  CHECK(client.say("BRIGADE.TAG 7 BRIGADE.ACQUIRE api KEY a") == tagged(7, kAdmitted));
}

TEST_CASE("an admission waits briefly for the earlier tagged calls of its buckets") {
  Tagging client;
  for (const char* const tag : {"1", "2", "3", "4", "5"}) {
    client.say(std::string("BRIGADE.TAG ") + tag + " BRIGADE.ACQUIRE api KEY a WAIT 900");
  }
  CHECK(client.decide(1, kAdmission) == "");
  CHECK(client.decide(0, kAdmission) == tagged(1, kAdmitted) + tagged(2, kAdmitted));
  CHECK(client.decide(3, kAdmission) == "");
  CHECK(client.tick() == "");
  CHECK(client.tick() == tagged(4, kAdmitted));
  CHECK_FALSE(client.session.holds_replies());
  CHECK(client.decide(4, kAdmission) == tagged(5, kAdmitted));  // the third has been passed
  CHECK(client.decide(2, kAdmission) == tagged(3, kAdmitted));
}

TEST_CASE("cancelling withdraws one call, and answers it once") {
  Tagging client;
  client.say("BRIGADE.TAG 1 BRIGADE.ACQUIRE api WAIT 900");
  client.say("BRIGADE.TAG 2 BRIGADE.ACQUIREALL api AND other EACH WAIT 900");
  CHECK(client.say("BRIGADE.CANCEL 2") == tagged(2, "-CANCELLED the call is withdrawn\r\n"));
  CHECK(client.say("BRIGADE.CANCEL 2") == "");
  REQUIRE(client.service.parked.size() == 1);
  CHECK(client.decide(0, kAdmission) == tagged(1, kAdmitted));
}

TEST_CASE("an error in a tagged command has its tag, and one in the tag has none") {
  Tagging client;
  client.say("BRIGADE.TAG 1 BRIGADE.ACQUIRE api WAIT 900");
  for (const char* const command : {"PING", "BRIGADE.ACQUIRE", "BRIGADE.ACQUIRE api COST x",
                                    "BRIGADE.TAG 3 BRIGADE.ACQUIRE api"}) {
    CHECK(client.say(std::string("BRIGADE.TAG 2 ") + command).starts_with(tagged(2, "-ERR")));
  }
  for (const char* const command : {"BRIGADE.TAG 1 BRIGADE.ACQUIRE api", "BRIGADE.TAG 2",
                                    "BRIGADE.HOLD -1 BRIGADE.ACQUIRE api", "BRIGADE.CANCEL x"}) {
    CHECK(client.say(command).starts_with("-ERR"));
  }
  CHECK(client.service.parked.size() == 1);
}

TEST_CASE("a tagged call without room is told to try again") {
  Tagging client;
  for (std::size_t tag = 1; tag <= RedisSession::kTagsMax; ++tag) {
    client.say("BRIGADE.TAG " + std::to_string(tag) + " BRIGADE.ACQUIRE api WAIT 900");
  }
  CHECK(client.say("BRIGADE.TAG 0 BRIGADE.ACQUIRE api").starts_with(tagged(0, "-TRYAGAIN")));
  CHECK(client.decide(0, {.verdict = node::Verdict::kTooManyWaiting})
            .starts_with(tagged(1, "-TRYAGAIN")));
  CHECK(client.say("BRIGADE.TAG 0 BRIGADE.ACQUIRE api WAIT 900") == "");
}

TEST_CASE("a held call is not decided, and is answered only if it cannot wait") {
  Tagging client;
  for (const char* const tag : {"1", "2", "3"}) {
    CHECK(client.say(std::string("BRIGADE.HOLD ") + tag + " BRIGADE.ACQUIRE api WAIT 900") == "");
  }
  CHECK(client.service.asked.empty());
  CHECK(client.say("BRIGADE.CANCEL 3") == "");
  CHECK(client.decide(0, kRefusal).starts_with(tagged(1, "*8\r\n:0\r\n")));
  CHECK(client.decide(1, {.verdict = node::kSendAtOnce}).starts_with(tagged(2, "-TRYAGAIN")));
  CHECK_FALSE(client.session.has_tags());
}

}  // namespace brigade::api::redis_tags_test
