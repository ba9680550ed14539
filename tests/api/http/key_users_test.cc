// A user who is restricted to some keys neither changes nor learns anything about the others.
#include <algorithm>
#include <string>
#include <utility>
#include <vector>

#include <doctest/doctest.h>
#include <nlohmann/json.hpp>

#include "api/http/http_access.h"
#include "api/http/http_session.h"
#include "api/http/json_views.h"
#include "tests/api/scripted_desk.h"

namespace brigade::api::key_users_test {

access::User europe() {
  access::User user{.name = "europe", .keys = {"eu:*"}};
  user.secrets = {access::hash_of(access::make_token({7}))};
  user.may.add(access::Permission::kOperate);
  return user;
}

// Lists its bans in pages, as a node does.
class BanningService : public ScriptedService {
 public:
  explicit BanningService(const access::AccessControl& control) { users = &control; }

  std::vector<node::BanRecord> bans;  // in the order of their hashes

  void admin(node::AdminRequest request, const std::string& who,
             std::function<void(node::AdminReply&&)> answer) override {
    if (const auto* list = std::get_if<node::ListBans>(&request)) {
      node::BanList page;
      for (const node::BanRecord& ban : bans) {
        if (list->query.after < ban.id.key && !page.next) {
          page.bans.push_back(ban);
          page.next =
              page.bans.size() == list->query.most ? std::optional(ban.id.key) : std::nullopt;
        }
      }
      reply = std::move(page);
    }
    ScriptedService::admin(std::move(request), who, std::move(answer));
  }
};

struct Client {
  HttpResponse ask(std::string_view method, std::string_view target, std::string_view body = "") {
    const std::string authorization = "Bearer " + access::make_token({7});
    const std::size_t mark = std::min(target.find('?'), target.size());
    HttpResponse answer;
    session.handle({.method = method,
                    .path = target.substr(0, mark),
                    .query = target.substr(std::min(mark + 1, target.size())),
                    .body = body,
                    .authorization = authorization},
                   [&](HttpResponse response) { answer = std::move(response); });
    return answer;
  }

  access::AccessControl control{std::move(access::Users::make({europe()}, {})).value()};
  BanningService service{control};
  HttpSession session{service, service, [] { return 1; }};
};

TEST_CASE("a user of some keys changes nothing that has no key") {
  Client client;
  const char* const pin = R"({"pin":1,"reason":"r"})";
  CHECK(client.ask("PUT", "/v1/overrides/jobs", pin).status == 403);
  CHECK(client.ask("PUT", "/v1/overrides/jobs/n1", pin).status == 403);
  CHECK(client.ask("DELETE", "/v1/overrides/jobs").status == 403);
  CHECK(client.ask("DELETE", "/v1/overrides/jobs/n1").status == 403);
  CHECK(client.ask("POST", "/v1/reset", R"({"limit":"jobs"})").status == 403);
  CHECK(client.ask("POST", "/v1/transfer", R"({"limit":"a","from":"b","to":"c","tokens":1})")
            .status == 403);
  CHECK(client.ask("POST", "/v1/drain").status == 403);
  CHECK(client.ask("POST", "/v1/leave").status == 403);
  CHECK(client.ask("POST", "/v1/remove", R"({"node":"n2"})").status == 403);
  CHECK(client.ask("POST", "/v1/recover", R"({"shard":0})").status == 403);
  CHECK(client.ask("GET", "/metrics").status == 403);
  CHECK(client.service.admins.empty());
  CHECK(client.ask("PUT", "/v1/overrides/jobs?key=eu:1", R"({"block":true,"reason":"r"})").status ==
        200);
  CHECK(client.ask("DELETE", "/v1/overrides/jobs?key=eu:1").status == 200);
  CHECK(client.ask("POST", "/v1/reset", R"({"limit":"jobs","key":"eu:1"})").status == 200);
}

TEST_CASE("pages of bans give away neither the hashes nor the number of other keys") {
  Client client;
  for (std::uint64_t number = 1; number <= 2500; ++number) {
    const bool own = number == 5 || number == 2200;
    client.service.bans.push_back({.id = {.limit = "login", .key = {.high = 0, .low = number}},
                                   .key = (own ? "eu:" : "us:") + std::to_string(number)});
  }
  std::string target = "/v1/bans?max=1";
  for (const char* key : {"eu:5", "eu:2200"}) {
    const auto page = nlohmann::json::parse(client.ask("GET", target).body);
    REQUIRE(page["bans"].size() == 1);
    CHECK(page["bans"][0]["key"] == key);
    CHECK_FALSE(page["bans"][0]["hash"].get<std::string>().starts_with("00000000"));
    REQUIRE(page["next"] == page["bans"][0]["hash"]);
    target = "/v1/bans?max=1&after=" + page["next"].get<std::string>();
  }
  CHECK(client.ask("GET", target).body == R"({"bans":[],"next":null})");
}

TEST_CASE("usage shows no true hash, and its cursor comes back to the node as it was") {
  Client client;
  client.service.key_route = KeyRoute{.seed = 1};
  const std::string cursor = std::string(63, '0') + "7";
  client.service.reply = node::UsageView{
      .limit = "jobs", .keys = {{.key = "eu:1", .hash = {{.high = 0, .low = 7}}}}, .next = cursor};
  const auto page = [&] { return nlohmann::json::parse(client.ask("GET", "/v1/usage/jobs").body); };
  const auto first = page();
  CHECK(first["keys"][0]["hash"] != cursor.substr(32));
  CHECK(first["next"] != cursor);
  client.ask("GET", "/v1/usage/jobs?cursor=" + first["next"].get<std::string>());
  CHECK(std::get<node::ListUsage>(client.service.admins.back()).cursor == cursor);
  client.service.key_route->seed = 2;
  CHECK(page()["keys"][0]["hash"] != first["keys"][0]["hash"]);
}

TEST_CASE("a status is the same for a user of some keys, whatever the other keys do") {
  const auto shown = [](const access::User& user, std::uint32_t traffic) {
    const node::Tokens tokens = node::Tokens::whole(traffic);
    node::StatusView status{.cluster_id = {traffic, traffic}};
    status.members.emplace_back().load.offered_per_s = traffic;
    status.shards.emplace_back().commit = traffic;
    status.throttle.emplace().nodes.emplace_back("n1", node::ThrottleReport{.admitted = tokens});
    node::LimitView& limit = status.limits.emplace_back();
    limit.spec = {.name = "jobs", .per_key = true};
    limit.spec.in_flight = 5;
    limit.slots.in_use = limit.slots.keys = limit.slots.totals.taken = traffic;
    limit.buckets.emplace_back().report.totals.admitted = tokens;
    return nlohmann::json::parse(status_text(std::get<node::StatusView>(seen_by(user, status)), 1));
  };
  CHECK(shown(europe(), 1) == shown(europe(), 2));
  const access::User of_limits{.limits = {"jobs"}};
  CHECK(shown(of_limits, 1)["limits"] != shown(of_limits, 2)["limits"]);
  for (const char* part : {"cluster", "shards"}) {
    CHECK(shown(of_limits, 1)[part] == shown(of_limits, 2)[part]);
  }
}

TEST_CASE("a user of some keys sees that a member gives no decisions") {
  node::StatusView status;
  status.members.emplace_back().load = {.undecided = true, .unknown_limits = true};
  const auto seen = std::get<node::StatusView>(seen_by(europe(), status));
  CHECK(seen.members.front().load.undecided);
  CHECK(!seen.members.front().load.unknown_limits);
}

TEST_CASE("an explanation has no refusal, controller or reason that may be another key's") {
  node::Explanation whole{.limit = "jobs", .as_of_ms = 9, .view = node::LimitView()};
  whole.view->spec.per_key = true;
  whole.view->adapt = node::AdaptStatus();
  whole.pin = node::OverrideRule{.pin = node::Tokens::whole(3), .reason = "us:acme floods"};
  whole.last_refusal.reason = node::Reason::kBanned;
  const auto seen = [&](const access::User& user) {
    return std::get<node::Explanation>(seen_by(user, whole));
  };
  const node::Explanation hidden = seen(europe());
  CHECK(hidden.last_refusal.reason == node::Reason::kNone);
  CHECK(hidden.refusals_since_ms == 9);
  CHECK_FALSE(hidden.view->adapt);
  CHECK(hidden.pin == node::OverrideRule{.pin = node::Tokens::whole(3)});
  CHECK(seen({.limits = {"jobs"}}).pin == whole.pin);
  CHECK(seen({.limits = {"jobs"}}).last_refusal.reason == node::Reason::kBanned);
  whole.key = "eu:1";
  CHECK(seen(europe()).last_refusal.reason == node::Reason::kBanned);
}

TEST_CASE("an explanation names only the patterns that lie within the user's keys") {
  node::Explanation whole{.limit = "jobs", .key = "eu:pro-1", .view = node::LimitView()};
  whole.view->spec.match =
      bucket::Patterns({{.prefix = "e"}, {.prefix = "eu:pro-"}}, {{.exempt = true}});
  const auto seen = [&](const access::User& user, const std::string& pattern) {
    whole.terms = node::ExplainedTerms{.pattern = pattern, .layers = {{.pattern = pattern}}};
    const auto terms =
        std::get<node::Explanation>(seen_by(user, whole)).terms.value_or(node::ExplainedTerms());
    CHECK(terms.layers.at(0).pattern == terms.pattern);
    return terms.pattern;
  };
  CHECK(seen(europe(), "prefix eu:pro-") == "prefix eu:pro-");
  CHECK(seen(europe(), "prefix e").empty());
  CHECK(seen({.limits = {"jobs"}}, "prefix e") == "prefix e");
}

TEST_CASE("a user of some limits hears nothing of shards, and asks no shard about other limits") {
  const access::User user{.name = "shop", .limits = {"s*"}};
  node::StatusView status;
  status.changes = {{.limit = "shard 3"}, {.limit = "shop"}};
  CHECK(std::get<node::StatusView>(seen_by(user, status)).changes.size() == 1);
  node::AdminRequest request = node::ListOverrides{.limit = "other"};
  CHECK_FALSE(authorize(user, request));
  CHECK(std::get<node::ListOverrides>(request).limit == "?");
}

}  // namespace brigade::api::key_users_test
