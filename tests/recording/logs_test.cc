#include <string>

#include <doctest/doctest.h>

#include "tests/recording/reading.h"

namespace brigade::recording::logs_test {

// The format with CLIENT and SS, the second of its time, filled in.
std::string line_of(std::string format, const std::string& client, const std::string& second) {
  format.replace(format.find("CLIENT"), 6, client);
  format.replace(format.find("SS"), 2, second);
  return format + "\n";
}

std::string log_of(const std::string& format) {
  return line_of(format, "192.0.2.1", "10") + line_of(format, "192.0.2.2", "12");
}

constexpr const char* kCombined =
    R"(CLIENT - ann [03/Mar/2027:08:15:SS +0100] "GET /v1/a?x=1 HTTP/1.1" 200 512 "-" "curl/8 )"
    R"(\"x\"" rt=0.25)";
constexpr const char* kEnvoy =
    R"([2027-03-03T07:15:SS.120Z] "GET /v1/a HTTP/2" 200 - 0 512 3 2 "CLIENT" "curl/8" "7f" )"
    R"("shop" "10.1.0.9:80")";
constexpr const char* kHaproxy =
    R"(<134>Mar  3 08:15:00 lb haproxy[77]: CLIENT:4711 [03/Mar/2027:08:15:SS.120] web app/s1 )"
    R"(0/0/1/2/3 200 512 - - ---- 1/1/0/0/0 0/0 {a b} "GET /v1/a HTTP/1.1")";
constexpr const char* kCaddy =
    R"({"level":"info","ts":18040581SS.25,"logger":"http.log.access.log0","msg":"handled )"
    R"(request","request":{"remote_ip":"CLIENT","headers":{"X-Api-Key":["k1"]}},"size":512})";

TEST_CASE("the client is the key in the logs of nginx, Apache, Envoy, HAProxy, Caddy and Traefik") {
  for (const char* format : {
           kCombined,
           kEnvoy,
           kHaproxy,
           kCaddy,
           "CLIENT - - [03/Mar/2027:08:15:SS +0100]",
           R"(CLIENT - Ann B. Cole [03/Mar/2027:08:15:SS +0100] "GET /[x] HTTP/1.0" 200 -)",
           R"(CLIENT, 10.0.0.9 - - [2027-03-03T08:15:SS+01:00] "GET / HTTP/1.1" 200 1)",
           R"(www.example.org:443 CLIENT - - [03/Mar/2027:08:15:SS +0100] "GET / HTTP/1.1" 200 1)",
           R"(10.0.0.9:80 CLIENT - - [03/Mar/2027:08:15:SS +0100] "GET / HTTP/1.1" 200 1)",
           R"(www.example.org CLIENT - Ann Cole [03/Mar/2027:08:15:SS +0100] "GET / HTTP/1.1" )"
           R"(200 1)",
           R"(Mar  3 08:15:00 web nginx[9]: CLIENT - - [03/Mar/2027:08:15:SS +0100] "GET / )"
           R"(HTTP/1.1" 200 1)",
           R"(web-1  | CLIENT - - [03/Mar/2027:08:15:SS +0000] "GET / HTTP/1.1" 200 1 "-" "-" 7 )"
           R"("r@docker" "http://10.0.0.9:80" 2ms)",
           R"({"log":"CLIENT - - [03/Mar/2027:08:15:SS +0100] \"GET / HTTP/1.1\" 200 1\n",)"
           R"("stream":"stdout","time":"2027-03-03T09:00:00Z"})",
           R"([2027-03-03T07:15:SS.120Z] "GET / HTTP/2" 429 RL 0 0 0 - "CLIENT,10.0.0.9" "a b" )"
           R"("7f" "shop" "-")",
           R"([2027-03-03T07:15:SS.120Z] "GET / HTTP/1.1" 200 - via_upstream - "-" 0 37 1 1 "-" )"
           R"("curl" "7f" "shop" "10.1.0.9:80" inbound|80|| 127.0.0.6:5 10.1.0.9:80 CLIENT:4711 )"
           R"(- default)",
           "CLIENT:4711 [03/Mar/2027:08:15:SS.120] db pg/s1 0/0/5007 212 -- 0/0/0/0/3 0/0",
           "2027/03/03 08:15:SS.120\t\x1b[34mINFO\x1b[0m\thttp.log.access\thandled "
           "request\t{\"request\": {\"client_ip\": \"CLIENT\", \"remote_ip\": \"10.0.0.9\"}}",
           R"({"ClientAddr":"10.0.0.9:1","ClientHost":"CLIENT",)"
           R"("StartUTC":"2027-03-03T07:15:SS.123456789Z","time":"2027-03-03T09:00:00Z"})",
           R"({"downstream_remote_address":"CLIENT:4711","x_forwarded_for":null,)"
           R"("start_time":"2027-03-03T07:15:SS.120Z"})",
           R"({"time":0.003,"time_local":"03/Mar/2027:08:15:SS +0100","remote_addr":"CLIENT"},)",
           R"(2027-03-03T09:00:00.1Z stdout F {"@timestamp":"18040581SS000",)"
           R"("client":{"ip":"CLIENT"}})",
           R"(level=info time="2027-03-03 08:15:SS" msg="a b" client_ip=CLIENT)",
           R"(10.0.0.9 nginx: [03/Mar/2027:08:15:SS +0100] CLIENT "GET / HTTP/1.1" 200 1)",
           R"(CLIENT - - [03/Mar/2027:08:15:SS +0100] 10.0.0.9 "GET / HTTP/1.1" 200 1)",
           R"(CLIENT [03/Mar/2027:08:15:SS +0100] 10.0.0.9 "GET / HTTP/1.1" 200 1)",
           R"(date=2027-03-03 time=08:15:SS srcip=CLIENT)",
           R"({"date":"2027-03-03","time":"08:15:SS","c-ip":"CLIENT"})",
           R"(79a5 shop [03/Mar/2027:08:15:SS +0000] CLIENT - 3E57 REST.GET.OBJECT a.png "GET )"
           R"(/a.png HTTP/1.1" 200 - 113 113 7 - "-" "curl/8" -)",
           R"(10.0.0.9 nginx[9]: CLIENT - - [03/Mar/2027:08:15:SS +0100] "GET / HTTP/1.1" 200 1)",
           R"(CLIENT - - [2027-03-03T08:15:SS+01:00] "GET / HTTP/1.1" 200 1 1 2 3 4 "-" "a")",
           R"(<14>1 2027-03-03T07:15:00Z 10.0.0.9 envoy 5 - - [2027-03-03T07:15:SS.120Z] "GET / )"
           R"(HTTP/2" 200 - 0 512 3 2 "CLIENT" "curl/8" "7f" "shop" "10.1.0.9:80")",
       }) {
    CAPTURE(format);
    CHECK(requests_in(log_of(format)) == "0 192.0.2.1 1|2 192.0.2.2 1");
  }
}

TEST_CASE("a client may be an IPv6 address or a host name, and time zones may change") {
  CHECK(requests_in(line_of(kHaproxy, "2001:db8::1", "10")) == "0 2001:db8::/64 1");
  CHECK(requests_in(line_of(kCombined, "shop.example:443 2001:db8::1", "10")) ==
        "0 2001:db8::/64 1");
  CHECK(requests_in(line_of(kCombined, "shop.example:443 pc.example", "10")) == "0 pc.example 1");
  CHECK(requests_in(R"({"time":1,"remote_addr":"[2001:db8::1]:4711"})") == "0 2001:db8::/64 1");
  CHECK(requests_in("::1 - - [10/Oct/2000:13:55:36 -0700] x\npc.example - - [10/Oct/2000:20:55:38 "
                    "+0000] x\n") == "0 ::/64 1|2 pc.example 1");
}

TEST_CASE("other messages in a log are skipped, counted and told") {
  const std::string error =
      "2027/03/03 08:15:10 [error] 7#7: *1 no file, client: 192.0.2.7, request: \"GET "
      "/[03/Mar/2027:08:15:10 +0100] HTTP/1.1\"\n";
  const std::string log = error + log_of(kCombined);
  CHECK(requests_in(log) == "0 192.0.2.1 1|2 192.0.2.2 1");
  CHECK(warnings_about(log).starts_with("f:1: skipped: '2027/03/03 08:15:10 [error]"));
  CHECK(warnings_about(log).ends_with("f: 1 line skipped, 2 read\n"));
  CHECK(warnings_about(log_of(kHaproxy) +
                       "192.0.2.1:1 [03/Mar/2027:08:15:10.120] web/1: SSL handshake failure\n")
            .ends_with("f: 1 line skipped, 2 read\n"));
  const std::string caddy =
      R"({"level":"info","ts":1804058100.5,"msg":"serving"})"
      "\n" +
      log_of(kCaddy) +
      R"({"ts":1804058113,"logger":"http.log.error","request":{"remote_ip":"192.0.2.1"}})"
      "\n"
      R"({"ts":"soon","request":{"remote_ip":"192.0.2.1"}})"
      "\n{\"ts\":18040";
  CHECK(warnings_about(caddy).ends_with("f: 4 lines skipped, 2 read\n"));
}

TEST_CASE("a server's own messages in JSON do not hide its access log") {
  for (const char* message : {"[2027-03-03 07:15:00.1][7][info][main] runtime: {}\n",
                              "{\"level\":\"info\",\"time\":\"2027-03-03T07:15:00Z\"}\n"}) {
    CHECK(requests_in(message + log_of(kEnvoy)) == "0 192.0.2.1 1|2 192.0.2.2 1");
  }
  CHECK(requests_in("{\"exported\":true}\nt_s,key\n0,a\n") == "0 a 1");
}

TEST_CASE("a client's address is found in the objects that describe a request, and in no others") {
  for (const std::string fields : {
           R"("req":{"remoteAddress":"CLIENT","headers":{"client-ip":"10.0.0.9"}})",
           R"("meta":{"req":{"ip":"CLIENT"}},"host":{"ip":"10.0.0.9"})",
           R"("network":{"client":{"ip":"CLIENT"}})",
           R"("attributes":{"client.address":"CLIENT:4711"})",
           R"("context":{"client_ip":"10.0.0.9"},"remote_addr":"CLIENT")",
           R"("upstream":{"remote_addr":"10.0.0.9"},"user":"CLIENT")",
       }) {
    CAPTURE(fields);
    CHECK(requests_in(log_of(R"({"time":18040581SS000,)" + fields + "}")) ==
          "0 192.0.2.1 1|2 192.0.2.2 1");
  }
}

// A line of the logger pino, at this second. `more` describes the request.
std::string pino_line(int second, const std::string& more, const std::string& message) {
  return R"({"level":30,"time":)" + std::to_string(1804058100 + second) + "000," + more +
         R"(,"msg":")" + message + "\"}\n";
}

TEST_CASE("a request counts once, however many lines an application logs for it") {
  const std::string start = pino_line(0, R"("pid":1)", "Server listening");
  SUBCASE("Fastify names the client again with an error, and numbers anew after a restart") {
    const std::string id = R"("reqId":"req-1")";
    const std::string request = id + R"(,"req":{"remoteAddress":"192.0.2.1"})";
    const std::string log =
        start + pino_line(1, request, "incoming request") + pino_line(2, request, "no database") +
        pino_line(2, id, "request completed") + start + pino_line(4, request, "incoming request");
    CHECK(requests_in(log) == "0 192.0.2.1 1|3 192.0.2.1 1");
    CHECK(warnings_about(log).ends_with("f: 4 lines skipped, 2 read\n"));
  }
  SUBCASE("pino-http names it in every line, and each process has its own numbers") {
    const std::string first = R"("pid":1,"req":{"id":1,"remoteAddress":"192.0.2.1"})";
    const std::string second = R"("pid":2,"req":{"id":1,"remoteAddress":"192.0.2.1"})";
    CHECK(requests_in(start + pino_line(1, first, "loading") +
                      pino_line(2, second, "request completed") + pino_line(3, first, "saving") +
                      pino_line(4, first, "request completed")) == "0 192.0.2.1 1|1 192.0.2.1 1");
  }
  SUBCASE("also in a text log, and in one that exceeds the sample") {
    std::string log;
    for (int i = 0; i < 25'000; ++i) {
      log += "t=1 ip=192.0.2.1 event=started request_id=" + std::to_string(i + 1) + "\n";
      log += "t=1 ip=192.0.2.1 event=finished request_id=" + std::to_string(i) + "\n";
    }
    CHECK(warnings_about(log).find("24999 lines skipped, 25001 read") != std::string::npos);
  }
}

TEST_CASE("lines with the same request id all count unless they are one request's") {
  for (const char* second : {
           R"("ip":"192.0.2.1","request_id":"7","msg":"a")",  // a client repeats its id
           R"("ip":"192.0.2.2","request_id":"7","msg":"b")",
       }) {
    CAPTURE(second);
    CHECK(warnings_about(pino_line(0, R"("ip":"192.0.2.1","request_id":"7")", "a") +
                         R"({"time":1804058101000,)" + second + "}") == "");
  }
  const std::string no_id = R"("ip":"192.0.2.1","request_id":"-")";
  CHECK(warnings_about(pino_line(0, no_id, "GET /a") + pino_line(1, no_id, "GET /b")) == "");
}

TEST_CASE("requests without a client are told") {
  CHECK(warnings_about(log_of(kEnvoy) + line_of(kEnvoy, "-", "13"))
            .starts_with("f: 1 of 3 requests name no client"));
}

TEST_CASE("the request is found behind other words, and a field out of its place is not guessed") {
  const auto read = [](const std::string& rest, const char* key = "path") {
    return requests_in(log_of("CLIENT - - [03/Mar/2027:08:15:SS +0100] " + rest),
                       {.key_field = key, .amount_field = "bytes"});
  };
  for (const char* rest : {
           R"(shop.example "GET /a HTTP/1.1" 200 512 0.001 "-" "curl" - - - "http://shop.example")",
           R"("shop.example" 443 "GET /a HTTP/1.1" 200 512)",
           R"(- "GET /a HTTP/1.1" "200" "512")",
       }) {
    CHECK_MESSAGE(read(rest) == "0 /a 512|2 /a 512", std::string(rest));
  }
  CHECK(read(R"(shop.example "" 400 7 "-" "AGENT 007")", "status") == "0 400 7|2 400 7");
  for (const char* rest : {R"("GET /a HTTP/1.1" 0.003 200 512)",
                           R"(200 "GET /a HTTP/1.1" 512 "-x")", "GET /a HTTP/1.1 200 512"}) {
    CHECK_MESSAGE(read(rest, "client").contains("--cost-field 'bytes' is none of"),
                  std::string(rest));
  }
}

TEST_CASE("flags choose the fields of a log") {
  for (const char* format : {kCombined, kEnvoy, kHaproxy}) {
    CHECK(requests_in(log_of(format), {.key_field = "path", .amount_field = "bytes"}) ==
          "0 /v1/a 512|2 /v1/a 512");
  }
  CHECK(requests_in(log_of(kCombined), {.key_field = "3", .amount_field = "rt"}) ==
        "0 ann 0.25|2 ann 0.25");
  CHECK(requests_in(log_of(kCaddy), {.key_field = "request.headers.x-api-key",
                                     .amount_field = "size"}) == "0 k1 512|2 k1 512");
  CHECK(requests_in(log_of("INFO 2027-03-03 08:15:SS,5 \"a b\" CLIENT 7"),
                    {.time_field = "2", .key_field = "4", .amount_field = "5"}) ==
        "0 192.0.2.1 7|2 192.0.2.2 7");
  const std::string python = log_of("2027-03-03 08:15:SS,120 INFO CLIENT");
  CHECK(requests_in(python).find("name the fields with --time-field") != std::string::npos);
  CHECK(requests_in(python, {.time_field = "1", .key_field = "3"}) ==
        "0 192.0.2.1 1|2 192.0.2.2 1");
  CHECK(requests_in(R"({"at":5,"who":"a"})") ==
        "f:1: cannot tell which of 'at', 'who' is the time: name it with --time-field");
  CHECK(requests_in(R"({"at":5,"who":"a"})", {.time_field = "at", .key_field = "who"}) == "0 a 1");
  CHECK(requests_in(R"({"time":5})", {.key_field = "who"}) ==
        "f:1: --key-field 'who' is none of 'time'");
}

TEST_CASE("a date with its year after the time is one word, and makes no access log") {
  const std::string uwsgi =
      "[pid: 71|app: 0|req: 1/1] CLIENT () {30 vars in 410 bytes} "
      "[Wed Mar  3 08:15:SS 2027] GET /a => generated 512 bytes in 9 msecs";
  const std::string read = "0 192.0.2.1 1|2 192.0.2.2 1";
  CHECK(requests_in(log_of(uwsgi), {.time_field = "5", .key_field = "2"}) == read);
  for (const std::string date :
       {"Wed Mar  3 08:15:SS UTC 2027",
        "Wed Mar 03 2027 08:15:SS GMT+0100 (Central European Standard Time)"}) {
    CHECK(requests_in(log_of(date + " CLIENT"), {.time_field = "1", .key_field = "2"}) == read);
  }
  CHECK(requests_in("web-1 | [Wed Mar 03 08:15:01.5 2027] [core:notice] AH00094: started\n" +
                    log_of(kCombined)) == read);
}

TEST_CASE("JSON that is not one small object on a line is refused or skipped") {
  CHECK(requests_in("[\n  {\n    \"time\": 1\n  }\n]\n").find("jq -c '.[]'") != std::string::npos);
  CHECK(requests_in(R"([{"time": 1}, {"time": 2}])").find("jq -c '.[]'") != std::string::npos);
  const std::string deep =
      R"({"time":2,"a":)" + repeated("[", 100'000) + repeated("]", 100'000) + "}\n";
  CHECK(warnings_about("{\"time\":1}\n" + deep).ends_with("f: 1 line skipped, 1 read\n"));
}

}  // namespace brigade::recording::logs_test
