// Who may do what over HTTP.
#include <map>
#include <set>
#include <string>
#include <vector>

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include "api/http/http_access.h"
#include "api/http/http_routes.h"
#include "api/http/http_session.h"
#include "base/base64.h"
#include "tests/api/scripted_desk.h"
#include "tests/api/some_users.h"

namespace brigade::api::http_users_test {

using nlohmann::json;

struct Client {
  explicit Client(const SomeUsers& users) : session(with(users), service, [] { return 1; }) {}

  ScriptedService& with(const SomeUsers& users) {
    service.users = &users.control;
    service.next = node::Decision{.verdict = node::Verdict::kAdmitted, .reservation = kReserved};
    service.settled = node::SettleReply{.verdict = node::SettleVerdict::kSettled};
    return service;
  }
  HttpResponse ask(std::string_view method, std::string_view path, std::string_view body = "",
                   const std::string& authorization = "", std::string_view query = "") {
    if (const std::size_t mark = path.find('?'); mark != std::string_view::npos) {
      query = path.substr(mark + 1);
      path = path.substr(0, mark);
    }
    HttpResponse answer;
    session.handle({.method = method,
                    .path = path,
                    .query = query,
                    .body = body,
                    .authorization = authorization},
                   [&](HttpResponse response) { answer = std::move(response); });
    return answer;
  }

  ScriptedService service;
  HttpSession session;
};

const std::set<std::string> kAll{"metrics",    "read",     "decide",     "operate",
                                 "decide-few", "read-few", "operate-few"};
const std::set<std::string> kDeciders{"decide", "operate", "decide-few", "operate-few"};
const std::set<std::string> kReaders{"read", "operate", "read-few", "operate-few"};

struct Row {
  std::string path;
  std::string body;
  std::set<std::string> may;  // users
  bool needs_token = true;
};

// Every route, by its entry in the table of routes: for a limit that "few" may use. But those for
// proxies, whose token has its own header (http_check_test.cc, http_done_test.cc). "few" may use
// few keys, too, and therefore change nothing that has no key.
const std::map<std::string, Row> kRoutes{
    {"POST /v1/acquire", {"/v1/acquire", R"({"limit":"api"})", kDeciders}},
    {"POST /v1/settle", {"/v1/settle", R"({"reservation":"1-2-3-4","cost":1})", kDeciders}},
    {"POST /v1/used", {"/v1/used", R"({"limit":"api","call":"c","used":1,"age_ms":0})", kDeciders}},
    {"POST /v1/renew", {"/v1/renew", R"({"reservation":"1-2-3-4"})", kDeciders}},
    {"POST /v1/report", {"/v1/report", R"({"limit":"api","outcomes":[]})", kDeciders}},
    {"POST /v1/pause", {"/v1/pause", R"({"limit":"api","for_ms":1})", kDeciders}},
    {"GET /v1/limits", {"/v1/limits", "", kReaders}},
    {"PUT /v1/limits", {"/v1/limits", "limits: [{name: api, rate: 1/s, burst: 1}]", {"operate"}}},
    {"GET /v1/limits/", {"/v1/limits/api", "", kReaders}},
    {"PUT /v1/limits/", {"/v1/limits/api", R"({"rate":"1/s","burst":1})", {"operate"}}},
    {"DELETE /v1/limits/", {"/v1/limits/api", "", {"operate"}}},
    {"GET /v1/buckets/", {"/v1/buckets/api", "", kReaders}},
    {"GET /v1/refused/", {"/v1/refused/api", "", kReaders}},
    {"GET /v1/explain/", {"/v1/explain/api", "", kReaders}},
    {"GET /v1/explain", {"/v1/explain?key=eu:1", "", kReaders}},
    {"GET /v1/usage/", {"/v1/usage/api", "", kReaders}},
    {"GET /v1/bans", {"/v1/bans", "", kReaders}},
    {"GET /v1/notices", {"/v1/notices", "", kReaders}},
    {"GET /v1/overrides", {"/v1/overrides", "", kReaders}},
    {"GET /v1/overrides/", {"/v1/overrides/api/n1", "", kReaders}},
    {"PUT /v1/overrides/", {"/v1/overrides/api/n1", R"({"pin":1,"reason":"r"})", {"operate"}}},
    {"DELETE /v1/overrides/", {"/v1/overrides/api/n1", "", {"operate"}}},
    {"PUT /v1/plan", {"/v1/plan?key=eu:1", R"({"plan":"gold"})", {"operate", "operate-few"}}},
    {"DELETE /v1/plan", {"/v1/plan?key=eu:1", "", {"operate", "operate-few"}}},
    {"GET /v1/plans", {"/v1/plans", "", kReaders}},
    {"POST /v1/plans", {"/v1/plans", R"({"plans":[]})", {"operate", "operate-few"}}},
    {"PUT /v1/block", {"/v1/block?key=eu:1", R"({"reason":"r"})", {"operate", "operate-few"}}},
    {"DELETE /v1/block", {"/v1/block?key=eu:1", "", {"operate", "operate-few"}}},
    {"POST /v1/forget", {"/v1/forget?key=eu:1", "", {"operate"}}},
    {"POST /v1/reset",
     {"/v1/reset", R"({"limit":"api","key":"eu:1"})", {"operate", "operate-few"}}},
    {"POST /v1/credit",
     {"/v1/credit",
      R"({"limit":"api","key":"eu:1","add":5,"id":"a"})",
      {"operate", "operate-few"}}},
    {"POST /v1/unban",
     {"/v1/unban", R"({"limit":"api","key":"eu:k"})", {"operate", "operate-few"}}},
    {"POST /v1/transfer",
     {"/v1/transfer", R"({"limit":"api","from":"a","to":"b","tokens":1})", {"operate"}}},
    {"POST /v1/drain", {"/v1/drain", "", {"operate"}}},
    {"POST /v1/leave", {"/v1/leave", "", {"operate"}}},
    {"POST /v1/remove", {"/v1/remove", R"({"node":"a"})", {"operate"}}},
    {"POST /v1/recover", {"/v1/recover", R"({"shard":3})", {"operate"}}},
    {"GET /v1/backup", {"/v1/backup", "", {"operate"}}},
    {"POST /v1/restore", {"/v1/restore?step=begin", "", {"operate"}}},
    {"GET /v1/status", {"/v1/status", "", kReaders}},
    {"GET /v1/members", {"/v1/members", "", kReaders}},
    {"GET /v1/shards", {"/v1/shards", "", kReaders}},
    {"GET /v1/events", {"/v1/events", "", kReaders}},
    {"GET /v1/history", {"/v1/history", "", kReaders}},
    {"GET /v1/history/", {"/v1/history/api", "", kReaders}},
    {"GET /v1/keys", {"/v1/keys", "", kReaders}},
    {"GET /v1/user", {"/v1/user", "", kAll}},
    {"GET /metrics", {"/metrics", "", {"metrics", "read", "operate"}}},
    {"GET /healthz", {"/healthz", "", kAll, false}},
    {"GET /readyz", {"/readyz", "", kAll, false}},
    {"GET /", {"/", "", kAll, false}},
    {"GET /dashboard/", {"/dashboard/dom.js", "", kAll, false}},
    {"GET /dashboard.css", {"/dashboard.css", "", kAll, false}},
    {"GET /dashboard.js", {"/dashboard.js", "", kAll, false}}};

TEST_CASE("every route with every permission") {
  SomeUsers users;
  CHECK(kRoutes.size() + 2 == all_routes().size());
  for (const RouteEntry& entry : all_routes()) {
    if (entry.path == "/v1/check/" || entry.path == "/v1/done/") {
      continue;
    }
    const std::string name = std::string(entry.method) + " " + std::string(entry.path);
    CAPTURE(name);
    REQUIRE(kRoutes.contains(name));
    const Row& row = kRoutes.at(name);
    Client nobody(users);
    const HttpResponse refused = nobody.ask(entry.method, row.path, row.body);
    CHECK((refused.status == 401) == row.needs_token);
    if (row.needs_token) {
      CHECK(refused.headers.at(0) ==
            std::pair<std::string, std::string>("WWW-Authenticate", "Bearer"));
      CHECK(nobody.service.denials == std::vector{Denial::kNoToken});
    }
    for (const std::string& user : kAll) {
      CAPTURE(user);
      Client client(users);
      client.service.adapting = "api";
      const auto answer =
          client.ask(entry.method, row.path, row.body, "Bearer " + users.tokens[user]);
      CHECK((answer.status != 403) == row.may.contains(user));
      CHECK(answer.status != 400);
      CHECK(answer.status != 401);
      if (answer.status == 403) {
        CHECK(client.service.asked.empty());
        CHECK(client.service.admins.empty());
        CHECK(client.service.denials == std::vector{Denial::kNotAllowed});
      }
    }
  }
}

TEST_CASE("changes and decisions of limits that a user may not use are refused, declared or not") {
  SomeUsers users;
  const auto status = [&](std::string_view method, std::string_view path, std::string_view body,
                          std::string_view query = "") {
    Client client(users);
    const std::string few = "Bearer " + users.tokens["operate-few"];
    const int answer = client.ask(method, path, body, few, query).status;
    CHECK(client.service.asked.size() + client.service.admins.size() == 0);
    return answer;
  };
  CHECK(status("POST", "/v1/acquire", R"({"limit":"other"})") == 403);
  CHECK(status("POST", "/v1/acquire", R"({"limit":"api","key":"us:1"})") == 403);
  CHECK(status("POST", "/v1/acquire", R"({"all":[{"limit":"api"},{"limit":"other"}]})") == 403);
  CHECK(status("PUT", "/v1/limits/other", R"({"rate":"1/s","burst":1})") == 403);
  CHECK(status("DELETE", "/v1/limits/other", "") == 403);
  CHECK(status("PUT", "/v1/limits",
               "limits: [{name: api, rate: 1/s, burst: 1}, {name: b, rate: 1/s, burst: 1}]") ==
        403);
  CHECK(status("PUT", "/v1/limits", "limits: [{name: api, rate: 1/s, burst: 1}]", "prune=true") ==
        403);
  CHECK(status("PUT", "/v1/overrides/other/n1", R"({"pin":1,"reason":"r"})") == 403);
  CHECK(status("DELETE", "/v1/overrides/other/n1", "") == 403);
  CHECK(status("POST", "/v1/transfer", R"({"limit":"b","from":"a","to":"b","tokens":1})") == 403);
}

TEST_CASE("limits that a reader may not use look as if they were not declared") {
  SomeUsers users;
  Client client(users);
  node::StatusView status;
  for (const char* name : {"api", "other", "shop/cart"}) {
    node::LimitView limit;
    limit.spec.name = name;
    status.limits.push_back(limit);
  }
  client.service.reply = status;
  const std::string few = "Bearer " + users.tokens["read-few"];
  const std::string shown = client.ask("GET", "/v1/status", "", few).body;
  CHECK(json::parse(shown)["limits"].size() == 2);
  CHECK(shown.find("other") == std::string::npos);
  const std::string all =
      client.ask("GET", "/v1/status", "", "Bearer " + users.tokens["read"]).body;
  CHECK(json::parse(all)["limits"].size() == 3);
  for (const char* path : {"/v1/limits/", "/v1/buckets/"}) {
    CHECK(client.ask("GET", path + std::string("api"), "", few).status == 200);
    CHECK(client.ask("GET", path + std::string("other"), "", few).status == 404);
    CHECK(client.ask("GET", path + std::string("nosuch"), "", few).status == 404);
  }
  client.service.reply =
      std::vector<node::Override>{{.limit = "api", .node = "n1"}, {.limit = "other", .node = "n1"}};
  CHECK(json::parse(client.ask("GET", "/v1/overrides", "", few).body)["overrides"].size() == 1);
}

TEST_CASE("whoever may use some keys of all limits sees those only, and changes no limit") {
  SomeUsers users;
  access::User support{.name = "support", .keys = {"eu:*"}};
  const std::string token = access::make_token({1, 2, 3});
  support.secrets = {access::hash_of(token)};
  support.may.add(access::Permission::kOperate);
  users.control.replace(std::move(access::Users::make({support}, {})).value());
  Client client(users);
  node::StatusView status;
  status.limits.emplace_back();
  status.limits[0].spec = {
      .name = "web", .per_key = true, .keys = {{.key = "eu:1"}, {.key = "us:1"}}};
  client.service.reply = status;
  const std::string shown = client.ask("GET", "/v1/limits", "", "Bearer " + token).body;
  CHECK(shown.find("eu:1") != std::string::npos);
  CHECK(shown.find("us:1") == std::string::npos);
  const auto changed = [&](std::string_view method, std::string_view path, std::string_view body) {
    return client.ask(method, path, body, "Bearer " + token).status;
  };
  CHECK(changed("PUT", "/v1/limits", "limits: [{name: web, rate: 1/s, burst: 1}]") == 403);
  CHECK(changed("PUT", "/v1/limits/web", R"({"rate":"1/s","burst":1})") == 403);
  CHECK(changed("DELETE", "/v1/limits/web", "") == 403);
}

TEST_CASE("a token comes as Bearer or as the password of Basic") {
  SomeUsers users;
  Client client(users);
  const std::string token = users.tokens["read"];
  const std::string pair = "any:" + token;
  const std::string basic = base::base64url(pair);
  for (const std::string& header :
       {"Bearer " + token, "bearer  " + token, "Basic " + basic, "BASIC " + basic}) {
    CHECK(json::parse(client.ask("GET", "/v1/user", "", header).body)["name"] == "read");
  }
  for (const std::string& header :
       {std::string("Bearer"), std::string("Bearer "), "Bearer x" + token, token,
        std::string("Basic ????"), "Digest " + token, "Bearer " + token + ",Bearer " + token}) {
    CAPTURE(header);
    CHECK(client.ask("GET", "/v1/user", "", header).status == 401);
    CHECK(client.ask("GET", "/healthz", "", header).status == 200);
  }
  const auto cut = client.ask("GET", "/v1/user", "", "Bearer " + token.substr(0, 31));
  CHECK(cut.body.find("31 of 53 characters") != std::string::npos);
  // What one request showed counts for that one only.
  CHECK(client.ask("GET", "/v1/user").status == 401);
}

TEST_CASE("why a node is not ready is told to readers; an override has its author's name") {
  SomeUsers users;
  Client client(users);
  client.service.is_ready = false;
  CHECK(client.ask("GET", "/readyz").body.find("shard") == std::string::npos);
  CHECK(client.ask("GET", "/readyz", "", "Bearer " + users.tokens["read"]).body.find("shard 3") !=
        std::string::npos);
  const auto set =
      client.ask("PUT", "/v1/overrides/api/n1", R"({"pin":1,"reason":"r","author":"somebody"})",
                 "Bearer " + users.tokens["operate"]);
  CHECK(json::parse(set.body)["author"] == "operate");
}

TEST_CASE("ids of requests and reservations belong to one user") {
  SomeUsers users;
  Client client(users);
  const auto reserve = [&](const char* user) {
    const auto answer =
        client.ask("POST", "/v1/acquire", R"({"limit":"api","id":"1","reserve":true})",
                   "Bearer " + users.tokens[user]);
    return json::parse(answer.body)["reservation"].get<std::string>();
  };
  const std::string id = reserve("decide");
  CHECK(id != reserve("operate"));
  CHECK(client.service.asked[0].id != client.service.asked[1].id);
  for (const char* user : {"decide", "operate"}) {
    client.ask("POST", "/v1/settle", R"({"cost":1,"reservation":")" + id + "\"}",
               "Bearer " + users.tokens[user]);
  }
  CHECK(is_own(client.service.settles[0].first));
  CHECK_FALSE(is_own(client.service.settles[1].first));
}

TEST_CASE("what waits with a token that was removed is given up") {
  SomeUsers users;
  Client client(users);
  client.service.next.reset();
  client.ask("POST", "/v1/acquire", R"({"limit":"api"})", "Bearer " + users.tokens["decide"]);
  CHECK(client.session.renew());
  users.control.replace(users.make({}, "decide"));
  CHECK_FALSE(client.session.renew());
}

TEST_CASE("who may see some keys only hears of no change that names others") {
  node::StatusView status;
  status.changes = {{.limit = "api", .key = "eu:ann"},
                    {.limit = "api", .key = "us:acme"},
                    {.limit = "api", .from = {}, .to = "keys.us:acme.rate 1000/s"}};
  const access::User user{.name = "eu", .keys = {"eu:*"}};
  const auto seen = std::get<node::StatusView>(seen_by(user, status));
  REQUIRE(seen.changes.size() == 1);
  CHECK(seen.changes[0].key == "eu:ann");
  CHECK(std::get<node::StatusView>(seen_by({.name = "all"}, status)).changes.size() == 3);
}

TEST_CASE("only users of cl.throttle see its traffic") {
  const node::StatusView status{.throttle = node::ThrottleView{}};
  const auto sees = [&](const char* limit) {
    const auto seen = seen_by({.name = "ann", .limits = {limit}}, status);
    return std::get<node::StatusView>(seen).throttle.has_value();
  };
  CHECK(sees("cl.throttle"));
  CHECK_FALSE(sees("shop/*"));
}

}  // namespace brigade::api::http_users_test
