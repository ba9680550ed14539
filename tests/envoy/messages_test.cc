#include "envoy/messages.h"

#include <doctest/doctest.h>

#include "envoy/json_messages.h"

namespace brigade::envoy::messages_test {

TEST_CASE("a request is read by the numbers of Envoy's fields") {
  // domain "d", one descriptor {a: b} with a limit of 5 per 2 minutes and no hits; 3 hits for all.
  using namespace std::string_view_literals;
  constexpr auto kBytes =
      "\x0a\x01"
      "d\x12\x14\x0a\x06\x0a\x01"
      "a\x12\x01"
      "b\x12\x08\x08\x05\x10\x02\x1a\x02\x08\x02\x1a\x00\x18\x03"sv;
  const auto request = read_rate_limit_request(kBytes);
  REQUIRE(request.has_value());
  CHECK(request->domain == "d");
  CHECK(request->hits == 3);
  REQUIRE(request->descriptors.size() == 1);
  const Descriptor& descriptor = request->descriptors[0];
  CHECK(descriptor.entries[0].key == "a");
  CHECK(descriptor.entries[0].value == "b");
  CHECK(descriptor.limit->requests_per_unit == 5);
  CHECK(descriptor.limit->unit == Unit::kMinute);
  CHECK(descriptor.limit->multiplier == 2);
  CHECK(descriptor.hits == 0);
  for (std::size_t size = 0; size < kBytes.size(); ++size) {
    (void)read_rate_limit_request(kBytes.substr(0, size));  // whatever it is, it is read to its end
  }
  CHECK(!read_rate_limit_request("\x0a\x05"));
}

TEST_CASE("an answer is written by the numbers of Envoy's fields") {
  const RateLimitResponse response{.code = Code::kOverLimit,
                                   .statuses = {{.code = Code::kOverLimit,
                                                 .limit = CurrentLimit{.requests_per_unit = 5,
                                                                       .unit = Unit::kMinute,
                                                                       .multiplier = 2,
                                                                       .name = "n"},
                                                 .remaining = 1,
                                                 .reset_s = 7}},
                                   .headers = {{.name = "a", .value = "b"}}};
  CHECK(encode(response) ==
        "\x08\x02\x12\x15\x08\x02\x12\x0b\x08\x05\x10\x02\x1a\x01n\x22\x02\x08\x02\x18\x01\x22\x02"
        "\x08\x07\x1a\x06\x0a\x01"
        "a\x12\x01"
        "b");
  CHECK(encode(Health::kNotServing) == "\x08\x02");
  CHECK(to_json(response) ==
        R"({"overallCode":"OVER_LIMIT","statuses":[{"code":"OVER_LIMIT","currentLimit":)"
        R"({"requestsPerUnit":5,"unit":"MINUTE","name":"n","unitMultiplier":2},"limitRemaining":1,)"
        R"("durationUntilReset":"7s"}],"responseHeadersToAdd":[{"key":"a","value":"b"}]})");
}

TEST_CASE("JSON is read as proto3 has it") {
  const auto bytes = rate_limit_request_of_json(
      R"({"domain":"d","hits_addend":2,"descriptors":[{"entries":[{"key":"a","value":"b"}],)"
      R"("hitsAddend":"0","limit":{"requestsPerUnit":5,"unit":"HOUR"}},{"isNegativeHits":true}]})");
  REQUIRE(bytes.has_value());
  const auto request = read_rate_limit_request(*bytes);
  REQUIRE(request.has_value());
  CHECK(request->hits == 2);
  REQUIRE(request->descriptors.size() == 2);
  CHECK(request->descriptors[0].hits == 0);
  CHECK(request->descriptors[0].limit->unit == Unit::kHour);
  CHECK(!request->descriptors[1].hits);
  CHECK(request->descriptors[1].gives_back);
  for (const char* text :
       {"", "[]", "{", R"({"domian":"d"})", R"({"domain":5})", R"({"descriptors":{}})",
        R"({"hitsAddend":-1})", R"({"hitsAddend":"1x"})",
        R"({"descriptors":[{"limit":{"requestsPerUnit":4294967297}}]})",
        R"({"descriptors":[{"limit":{"unit":"FORTNIGHT"}}]})"}) {
    CAPTURE(text);
    CHECK(!rate_limit_request_of_json(text));
  }
}

}  // namespace brigade::envoy::messages_test
