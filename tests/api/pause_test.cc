// BRIGADE.PAUSE and /v1/pause.
#include <string>

#include <doctest/doctest.h>

#include "api/http/http_pause.h"
#include "bucket/limit_spec.h"
#include "tests/api/redis/redis_asking.h"

namespace brigade::api::pause_test {

node::Decision paused_for(base::Duration left) {
  return {.reason = node::Reason::kPaused, .retry_after = left, .ban_left = left};
}

TEST_CASE("BRIGADE.PAUSE tells the rest of the pause, rounded up, also in a later turn") {
  Asking client;
  client.service.next = paused_for(std::chrono::microseconds(1500));
  CHECK(client.say("brigade.pause partner 9223372036854775807 key acme") == ":2\r\n");
  REQUIRE(client.service.asked.size() == 1);
  CHECK(client.service.asked[0].key == "acme");
  CHECK(client.service.asked[0].wait == bucket::kPauseMax);

  client.service.next.reset();
  CHECK(client.say("BRIGADE.PAUSE partner 5\r\nPING").empty());
  client.session.decided(client.service.parked.at(0).token, paused_for(base::seconds(1)));
  CHECK(client.session.output() == ":1000\r\n+PONG\r\n");
}

TEST_CASE("a malformed pause reaches no node") {
  Asking client;
  for (const char* wrong : {"", " a", " a 0", " a -1", " a 1.5", " a 1 KEY", " a 1 COST 1"}) {
    CHECK_MESSAGE(client.say(std::string("BRIGADE.PAUSE") + wrong).starts_with("-ERR"), wrong);
  }
  CHECK(client.service.asked.empty());
  for (const char* wrong :
       {"[]", R"({"limit":"a"})", R"({"for_ms":1})", R"({"limit":"a","for_ms":0})",
        R"({"limit":"a","for_ms":1,"cost":1})"}) {
    CHECK_MESSAGE(!read_pause(wrong), wrong);
  }
}

TEST_CASE("a pause that got no decision is an error, and a block is no pause") {
  CHECK(pause_response("a", {.verdict = node::Verdict::kNoRights}).status == 503);
  const HttpResponse uncertain = pause_response("a", {.verdict = node::Verdict::kUncertain});
  CHECK(uncertain.status == 503);
  CHECK(uncertain.body.find("may have begun") != std::string::npos);
  node::Decision blocked = paused_for(base::seconds(5));
  blocked.reason = node::Reason::kBlocked;
  CHECK(pause_response("a", blocked).body == R"({"paused_ms":0})");
}

}  // namespace brigade::api::pause_test
