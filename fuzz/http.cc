// HTTP: whatever a client sends, in whatever pieces, is the same requests; each has one answer.
#include <algorithm>
#include <array>
#include <utility>

#include "api/http/http_request_reader.h"
#include "api/http/http_session.h"
#include "api/http/json_fields.h"
#include "fuzz/bytes.h"
#include "tests/api/scripted_desk.h"

using namespace brigade;

namespace {

// What was understood, as text.
std::string run(const std::vector<std::string_view>& parts, bool may_have_body,
                const api::HttpReadLimits& limits) {
  using State = api::HttpRequestReader::State;
  api::ScriptedService desk;
  desk.next = node::Decision{.verdict = node::Verdict::kRefused};
  desk.per_key = {"web"};
  api::HttpSession session(desk, desk, [] { return 1; });
  api::HttpRequestReader reader(limits);
  std::string log;
  for (std::string_view part : parts) {
    while (!part.empty()) {
      const auto fed = reader.feed(part);
      fuzz::require(fed.used <= part.size() && (fed.used > 0 || fed.state != State::kMore));
      part.remove_prefix(fed.used);
      if (fed.state == State::kRefused) {
        return log + "refused " + std::to_string(reader.refusal().status);
      }
      if (fed.state == State::kRequest) {
        int answers = 0;
        session.handle(reader.request(), [&](const api::HttpResponse& response) {
          ++answers;
          log += std::to_string(response.status) + ' ' + response.body + '\n';
        });
        fuzz::require(answers == 1);
        if (api::is_check(reader.request().path)) {
          for (const auto& asked : desk.asked) {
            log += asked.key + '\n';
          }
          // Whether a check's body is skipped or ends the connection depends on the pieces.
          if (may_have_body || !reader.keep_alive()) {
            return log;
          }
        }
        desk.asked.clear();
      }
    }
  }
  return log;
}

// The input's first line is a visitor's query, the other lines are the values of his headers.
// Whatever they are, a check is read, and his address is charged at least one token.
void refused_visitor_stays_refused(std::string_view input) {
  std::string query(api::take_item(input, '\n'));
  std::erase_if(query, [](char c) { return c == '\r'; });
  std::string bytes = "GET /v1/check/web?" + query + " HTTP/1.1\r\n";
  for (const char* name : {"Host", "X-Forwarded-Host", "X-Api-Key", "X-Api-Key", "Cookie", "Origin",
                           "X-Forwarded-For", "Connection", "Content-Length", "Upgrade"}) {
    bytes.append(name).append(": ").append(api::take_item(input, '\n')).append("\r\n");
  }
  bytes += "X-Forwarded-For: 192.0.2.1\r\nX-Forwarded-Uri: /?" + query + "\r\n\r\n";
  api::HttpRequestReader reader({});
  fuzz::require(reader.feed(bytes).state == api::HttpRequestReader::State::kRequest);
  api::ScriptedService desk;
  desk.next = node::Decision{.verdict = node::Verdict::kAdmitted};
  desk.per_key = {"web"};
  api::HttpSession session(desk, desk, [] { return 1; });
  int status = 0;
  session.handle(reader.request(),
                 [&](const api::HttpResponse& response) { status = response.status; });
  const bool charged = std::any_of(desk.asked.begin(), desk.asked.end(), [](const auto& one) {
    return one.key == "192.0.2.1" && one.cost >= node::Tokens::whole(1) && !one.peek;
  });
  fuzz::require(status == 200 ? charged : status == 429 || status == 403);
}

// A changed body seldom fits its Content-Length, so the input is also tried as a body by itself.
void as_body(std::string_view body, std::uint8_t choice) {
  constexpr std::array<std::pair<std::string_view, std::string_view>, 8> kRoutes{
      {{"POST", "/v1/acquire"},
       {"POST", "/v1/settle"},
       {"POST", "/v1/report"},
       {"POST", "/v1/reset"},
       {"POST", "/v1/transfer"},
       {"POST", "/v1/recover"},
       {"PUT", "/v1/overrides/a/n1"},
       {"PUT", "/v1/limits/a"}}};
  const auto object = api::parse_json_object(body);
  fuzz::require(!object || *object == nlohmann::json::parse(body));
  api::ScriptedService desk;
  desk.next = node::Decision{.verdict = node::Verdict::kRefused};
  api::HttpSession session(desk, desk, [] { return 1; });
  const auto& [method, path] = kRoutes.at(choice % kRoutes.size());
  int answers = 0;
  session.handle({.method = method, .path = path, .body = body},
                 [&](const api::HttpResponse&) { ++answers; });
  fuzz::require(answers == 1);
}

}  // namespace

extern "C" int LLVMFuzzerTestOneInput(const std::uint8_t* data, std::size_t size) {
  if (size < 1) {
    return 0;
  }
  const std::string_view all = fuzz::text(data, size).substr(1);
  std::string lower(all);
  std::transform(lower.begin(), lower.end(), lower.begin(), api::lower_case);
  std::erase(lower, '\r');
  const bool may_have_body = lower.find("content-length") != std::string::npos;
  // Short inputs reach only small bounds.
  const auto limits =
      size <= 8192 ? api::HttpReadLimits{.body = 4096, .head = 1024} : api::HttpReadLimits();
  fuzz::require(run({all}, may_have_body, limits) ==
                run(fuzz::pieces(all, data[0]), may_have_body, limits));
  as_body(all, data[0]);
  refused_visitor_stays_refused(all);
  return 0;
}
