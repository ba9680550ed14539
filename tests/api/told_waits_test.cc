// The waits that HTTP and Redis clients are told.
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include "api/http/http_acquire.h"
#include "api/http/http_check.h"
#include "tests/api/redis/redis_asking.h"

namespace brigade::api::told_waits_test {

using base::Duration;
using base::Tokens;
using node::Decision;
using node::Verdict;

std::string header(const HttpResponse& response, std::string_view name) {
  for (const auto& [one, value] : response.headers) {
    if (one == name) {
      return value;
    }
  }
  return "none";
}

// Of a limit of one token a minute and a burst of 5.
Decision decision_of(Verdict verdict, Tokens remaining, Duration retry_after = {}) {
  return {.verdict = verdict,
          .remaining = remaining,
          .retry_after = retry_after,
          .burst = Tokens::whole(5),
          .rate = base::Rate::of(Tokens::whole(1), base::seconds(60))};
}

HttpResponse checked(const Decision& decision, const std::vector<std::string>& limits = {"a"}) {
  return check_response(limits, decision, {});
}

TEST_CASE("a wait one nanosecond above a unit is rounded up in every protocol") {
  const Decision refusal = decision_of(Verdict::kRefused, {}, base::seconds(2) + Duration(1));
  const HttpResponse response = acquire_response(std::vector<std::string>{"a"}, false, refusal);
  CHECK(header(response, "Retry-After") == "3");
  CHECK(nlohmann::json::parse(response.body)["retry_after_ms"] == 2001);
  CHECK(header(checked(refusal), "Retry-After") == "3");
  Asking redis;
  redis.service.next = refusal;
  CHECK(redis.say("BRIGADE.ACQUIRE a").starts_with("*5\r\n:0\r\n:0\r\n:2001\r\n"));
  CHECK(redis.say("CL.THROTTLE a 4 1 60").starts_with("*5\r\n:1\r\n:5\r\n:0\r\n:3\r\n"));
}

TEST_CASE("RateLimit's t is the time until r grows") {
  const auto field = [](const Decision& decision) {
    return header(checked(decision), "RateLimit");
  };
  CHECK(field(decision_of(Verdict::kAdmitted, Tokens::whole(5))) == R"("a";r=5;t=0)");
  CHECK(field(decision_of(Verdict::kAdmitted, Tokens::whole(2))) == R"("a";r=2;t=60)");
  CHECK(field(decision_of(Verdict::kAdmitted, Tokens::micro(2'750'000))) == R"("a";r=2;t=15)");
  // Empty, or in debt: with the allowance for clocks.
  CHECK(field(decision_of(Verdict::kAdmitted, {})) == R"("a";r=0;t=61)");
  CHECK(field(decision_of(Verdict::kRefused, Tokens::whole(-2), base::seconds(999))) ==
        R"("a";r=0;t=181)");
  // A cost below one token comes sooner than a whole one.
  CHECK(field(decision_of(Verdict::kRefused, {}, base::seconds(6))) == R"("a";r=0;t=6)");
  Decision quota = decision_of(Verdict::kAdmitted, Tokens::whole(2));
  quota.window_left = base::seconds(5000);
  CHECK(field(quota) == R"("a";r=2;t=5000)");
  // This node's share is full, the limit is not.
  Decision spread = decision_of(Verdict::kAdmitted, Tokens::whole(2));
  spread.own_burst = Tokens::whole(2);
  CHECK(field(spread) == R"("a";r=2;t=60)");
}

TEST_CASE("of several limits the longest wait is told, and never beats every wait") {
  const std::vector<std::string> limits{"a", "b"};
  Decision both = decision_of(Verdict::kRefused, {}, base::seconds(5));
  both.each = {both, decision_of(Verdict::kRefused, {}, base::seconds(40))};
  CHECK(header(checked(both, limits), "Retry-After") == "40");
  auto body = nlohmann::json::parse(acquire_response(limits, true, both).body);
  CHECK(body["retry_after_ms"] == 40'000);
  CHECK(body["refused_by"] == "b");
  CHECK(header(checked(both, limits), "RateLimit") == R"("a";r=0;t=40, "b";r=0;t=40)");

  both.each[1] = {.verdict = Verdict::kNever};
  CHECK(checked(both, limits).status == 429);
  CHECK(header(checked(both, limits), "Retry-After") == "none");
  body = nlohmann::json::parse(acquire_response(limits, true, both).body);
  CHECK(body["retry_after_ms"] == -2);
  CHECK(body["refused_by"] == "b");
}

}  // namespace brigade::api::told_waits_test
