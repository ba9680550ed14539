#include <string>

#include <doctest/doctest.h>

#include "tests/recording/reading.h"

namespace brigade::recording::costs_test {

// A line of the user `a` at this second, with more fields.
std::string line_with(const std::string& more, int second = 0) {
  return R"({"t":)" + std::to_string(second) + R"(,"user":"a",)" + more + "}\n";
}

bool asks(const std::string& text) {
  return requests_in(text).contains("cannot tell what a request costs");
}

TEST_CASE("the usual names of tokens give the cost") {
  for (const std::string fields : {
           (R"("usage":{"prompt_tokens":30,"completion_tokens":12,"total_tokens":42,)"
            R"("prompt_tokens_details":{"cached_tokens":8}},"model":"m","max_tokens":99)"),
           R"("usage":{"input_tokens":30,"output_tokens":12},"time_to_first_token":0.2)",
           R"("input":{"inputTokenCount":30},"output":{"outputTokenCount":12},"modelId":"m")",
           R"("usageMetadata":{"promptTokenCount":30,"totalTokenCount":42})",
           R"("tokens_in":30,"tokens_out":12,"tokens_per_second":7)",
           R"("tokens":{"input":30,"output":12})",
           R"("input":{"tokens":30},"output":{"tokens":12})",
           R"("gen_ai.usage.input_tokens":"30","gen_ai.usage.output_tokens":"12")",
           R"("prompt_eval_count":30,"eval_count":12)",
           R"("tokens_used":42,"token":"sk-1","token_id":7)",
       }) {
    CHECK_MESSAGE(requests_in(line_with(fields)) == "0 a 42", fields);
  }
  CHECK(requests_in("Time,User,Input Tokens,Total Tokens\n0,a,30,42\n") == "0 a 42");
  CHECK(requests_in("t,user,ContextTokens,GeneratedTokens\n0,a,30,12\n1,a,5,\n") == "0 a 42|1 a 5");
  CHECK(requests_in("Time\tUser\tInput Tokens\tOutput Tokens\n0\ta\t30\t12\n") == "0 a 42");
  CHECK(requests_in("t=0 user=a prompt_tokens=30 completion_tokens=12\n") == "0 a 42");
  CHECK(
      requests_in(R"(a - - [03/Mar/2027:08:15:00 +0100] "GET /?cost=3 HTTP/2" 200 5 tokens=42)") ==
      "0 a 42");
}

TEST_CASE("a cost that is in doubt is asked for") {
  CHECK(requests_in("Time,Tokens,Cost\n0,500,$0.15\n", {.skips_bad_rows = true}) ==
        "f:1: cannot tell what a request costs from 'Tokens', 'Cost': say --cost-field NAME, or "
        "NAME+NAME for a sum, or none to count requests");
  for (const std::string fields : {
           R"("total_tokens":42,"spend":0.01)",
           R"("total_tokens":42,"response_cost":"$0.01")",
           R"("input_tokens":3,"cache_read_input_tokens":900,"output_tokens":12)",
           R"("output_tokens":12)",
           R"("tokens":30,"output_tokens":12)",
           R"("turn":{"total_tokens":42},"session":{"total_tokens":900})",
           R"("model":"m","cost":0.01)",
       }) {
    CHECK_MESSAGE(asks(line_with(fields)), fields);
  }
  CHECK(asks("Time,Cost (USD)\n0,2\n"));
  CHECK(asks(line_with(R"("cost":0.01)") + line_with(R"("cost":null,"tokens":42)")));
  CHECK(asks(line_with(R"("total_tokens":42)") + line_with(R"("input_tokens":3)")));
  CHECK(asks(line_with(R"("tokens":42,"cost":1)") + "2027-03-03 08:15:00,stray\n"));
}

TEST_CASE("a cost that is not found is told") {
  const auto trace = trace_of(line_with(R"("in":30,"out":12,"price":3,"path":"/")"));
  CHECK(trace->report.format.ends_with("each request costs 1; not used: 'in', 'out', 'price'"));
  CHECK(warnings_about(line_with(R"("tokens":42)") + line_with(R"("status":500)")) ==
        "f: 1 of 2 requests have no cost, so each of them costs 1\n");
}

TEST_CASE("the option names a sum, or no cost") {
  const std::string table = "t,user,in,out,in+out,tokens,cost\n0,a,30,12,7,1,1\n";
  const auto read = [](const std::string& text, const char* cost) {
    return requests_in(text, {.amount_field = cost});
  };
  CHECK(read(table, "in + out") == "0 a 42");
  CHECK(read(table, "3+4+5") == "0 a 49");
  CHECK(read(table, "in+out") == "0 a 7");
  CHECK(read("t,user,tokens,cost\n0,a,5,7\n", "none") == "0 a 1");
  CHECK(read("0,4,3,12\n", "3+4") == "0  15");
  CHECK(read(table, "in+uot").starts_with("f:1: --cost-field 'uot' is none of"));
  CHECK(read(table, "in+").starts_with("f:1: --cost-field 'in+' is none of"));
  const std::string log = line_with(R"("x":{"a":30},"b":12)") + line_with(R"("c":5)", 1);
  CHECK(read(log, "x.a+b+c") == "0 a 42|1 a 5");
  CHECK(read(log, "b+d").starts_with("f:1: --cost-field 'd' is none of"));
  CHECK(read("t,a,b\n0,5,-1\n", "a+b").starts_with("f:2: cost '-1': expected 0, or from"));
  CHECK(read("t,a\n0,1e12\n", (repeated("a+", 20) + "a").c_str()).starts_with("f:2: the costs so"));
}

TEST_CASE("a request's last cost replaces its earlier ones") {
  const auto line = [](int id, const std::string& more, int second) {
    return line_with(R"("request_id":)" + std::to_string(id) + "," + more, second);
  };
  CHECK(requests_in(line(1, R"("msg":"start")", 0) + line(2, R"("msg":"start","tokens":90)", 1) +
                    line(2, R"("msg":"end","tokens":7)", 2) +
                    line(1, R"("msg":"end","tokens":5)", 3) +
                    line(1, R"("msg":"closed","tokens":null)", 4)) == "0 a 5|1 a 7");
  SUBCASE("also without messages") {
    CHECK(requests_in(line(1, R"("tokens":90)", 0) + line(1, R"("tokens":7)", 1)) == "0 a 7");
  }
  SUBCASE("each part of a sum by itself") {
    CHECK(requests_in(line(1, R"("msg":"start","input_tokens":30,"output_tokens":1)", 0) +
                      line(1, R"("msg":"end","output_tokens":12)", 1)) == "0 a 42");
  }
  SUBCASE("also from a line without the key") {
    CHECK(requests_in(line(1, R"("msg":"start")", 0) +
                      R"({"t":1,"request_id":1,"msg":"end","tokens":5})") == "0 a 5");
  }
  SUBCASE("but not another request's, if its first line was bad or its id comes again") {
    CHECK(requests_in(line(1, R"("msg":"start","tokens":-1)", 0) +
                      line(2, R"("msg":"start","tokens":7)", 1) +
                      line(1, R"("msg":"end","tokens":5)", 2) + line(2, R"("msg":"start")", 3) +
                      line(2, R"("msg":"end","tokens":9)", 4)) == "0 a 7|1 a 5|2 a 9");
  }
}

}  // namespace brigade::recording::costs_test
