#include "api/http/http_admin.h"

#include <algorithm>
#include <array>
#include <cctype>
#include <optional>
#include <string>
#include <utility>
#include <vector>

#include "api/config/limits_file.h"
#include "api/http/http_backup.h"
#include "api/http/http_bans.h"
#include "api/http/http_explain.h"
#include "api/http/http_notices.h"
#include "api/http/http_overrides.h"
#include "api/http/http_plans.h"
#include "api/http/http_usage.h"
#include "api/http/json_fields.h"
#include "api/http/json_limits.h"
#include "api/http/json_text.h"
#include "api/http/json_views.h"
#include "api/limit_names.h"
#include "base/value_text.h"

namespace brigade::api {
namespace {

using nlohmann::ordered_json;
using node::AdminReply;
using node::StatusView;
using Call = std::variant<AdminCall, HttpResponse>;

constexpr std::int64_t kTopMax = 10'000;
constexpr std::int64_t kShardsMax = 1024;

HttpResponse json_response(const ordered_json& value) {
  HttpResponse response;
  response.body = dump(value);
  return response;
}

AdminCall done_call(node::AdminRequest request) {
  return {.request = std::move(request), .render = rendered<node::Done>([](const node::Done& done) {
                                           return json_response(done_json(done));
                                         })};
}

// For what is not a change of limits: the answer says what holds now.
AdminCall told_call(node::AdminRequest request, ordered_json holds) {
  return {.request = std::move(request),
          .render = rendered<node::Done>(
              [holds = std::move(holds)](const node::Done&) { return json_response(holds); })};
}

AdminCall status_call(node::GetStatus request,
                      std::function<HttpResponse(const StatusView&)> render) {
  return {.request = std::move(request), .render = rendered<StatusView>(std::move(render))};
}

bool wants_yaml(const HttpRequest& request) {
  return base::ascii_lower(query_value(request.query, "format").value_or("json")) == "yaml";
}

HttpResponse yaml_response(std::span<const bucket::LimitSpec> specs) {
  return {.content_type = "application/yaml", .body = limits_yaml(specs)};
}

AdminCall get_limits(const HttpRequest& request) {
  return status_call(
      {.keys = true, .buckets = false}, [yaml = wants_yaml(request)](const StatusView& status) {
        std::vector<bucket::LimitSpec> specs;
        specs.reserve(status.limits.size());
        for (const node::LimitView& limit : status.limits) {
          specs.push_back(limit.spec);
        }
        return yaml ? yaml_response(specs) : HttpResponse{.body = limits_json(specs)};
      });
}

AdminCall get_limit(const HttpRequest& request, const std::string& name) {
  return status_call({.keys = true, .limit = name, .buckets = false},
                     [yaml = wants_yaml(request), name](const StatusView& status) {
                       for (const node::LimitView& limit : status.limits) {
                         if (limit.spec.name == name) {
                           return yaml ? yaml_response({&limit.spec, 1})
                                       : json_response(limit_json(limit.spec));
                         }
                       }
                       return unknown_limit(name);
                     });
}

// Adds the request's `?erase=`.
template <class Change>
Call limits_call(const HttpRequest& request, Change change) {
  const auto erase = query_flag(request.query, "erase");
  if (!erase) {
    return bad_request("erase: expected true or false");
  }
  change.erase = *erase;
  return done_call(std::move(change));
}

Call put_limits(const HttpRequest& request) {
  const auto prune = query_flag(request.query, "prune");
  if (!prune) {
    return bad_request("prune: expected true or false");
  }
  auto limits = read_limits(request.body, "body");
  if (!limits) {
    return bad_request(limits.error().message);
  }
  // A limits file does not list the limits of Envoy's rules, so pruning keeps them.
  return limits_call(request, node::PutLimits{.limits = std::move(*limits),
                                              .prune = *prune,
                                              .spared = std::string(kEnvoyLimitPrefix)});
}

// The body is one limit as JSON. Its name may be left out, since the path says it.
Call put_limit(const HttpRequest& request, const std::string& name) {
  const auto object = parse_json_object(request.body, /*bounded=*/false);
  if (!object) {
    return bad_request(object.error().message);
  }
  std::string limit(request.body.substr(request.body.find('{')));  // without a byte order mark
  if (const auto named = object->find("name"); named == object->end()) {
    std::string field = "\"name\":";
    append_json_string(field, name);
    limit.insert(limit.find('{') + 1, field + (object->empty() ? "" : ","));
  } else if (!named->is_string() || named->get_ref<const std::string&>() != name) {
    return bad_request("name: expected '" + name + "', as in the path");
  }
  // The reader of limits files checks it, so that both ways accept the same.
  auto limits = read_limits("{\"limits\":[" + limit + "]}", "body");
  if (!limits) {
    return bad_request(limits.error().message);
  }
  return limits_call(request, node::PutLimits{.limits = std::move(*limits)});
}

Call delete_limit(const HttpRequest& request, const std::string& name) {
  return limits_call(request, node::DeleteLimit{.name = name});
}

Call get_buckets(const std::string& name) {
  return status_call({.limit = name}, [name](const StatusView& status) {
    const auto buckets = buckets_json(status, name);
    return buckets ? json_response(*buckets) : unknown_limit(name);
  });
}

Call get_refused(const std::string& name) {
  return AdminCall{
      .request = node::ListRefused{.limit = name},
      .render = rendered<node::RefusedReport>([name](const node::RefusedReport& report) {
        return json_response(refused_json(name, report));
      })};
}

Call reset(const AdminInput& in, bool only_ban) {
  const auto object = parse_json_object(in.request.body);
  if (!object) {
    return bad_request(object.error().message);
  }
  node::ResetBucket reset{.only_ban = only_ban};
  JsonFields fields(*object, only_ban ? "unban" : "reset");
  fields.name("limit", reset.limit, kNameMax);
  fields.text("key", reset.key, bucket::kKeyMax);
  if (!only_ban) {
    fields.flag("as_client", reset.by_client);
  }
  if (const auto status = fields.done(); !status) {
    return bad_request(status.error().message);
  }
  ordered_json told{{"limit", reset.limit}};
  told["key"] = reset.key.empty() ? ordered_json() : ordered_json(reset.key);
  told[only_ban ? "unbanned" : "reset"] = true;
  if (const bucket::LimitSpec* const spec = only_ban && in.find ? in.find(reset.limit) : nullptr;
      spec != nullptr && spec->pauses()) {
    told["pause"] = spec->per_key ? "key" : "limit";
  }
  return AdminCall{.request = std::move(reset),
                   .render = rendered<node::Done>([told](const node::Done& done) {
                     ordered_json reply = told;
                     if (done.only_ban) {
                       reply["only_ban"] = true;
                     }
                     return json_response(reply);
                   })};
}

void add_effect(ordered_json& reply, const node::ToppedUp& told, bool removes) {
  if (told.amount) {
    reply[removes ? "removed" : "added"] = tokens_json(removes ? -*told.amount : *told.amount);
  }
  if (told.reserved > base::Tokens{}) {
    reply["reserved"] = tokens_json(told.reserved);
  }
  reply["credit"] = tokens_json(told.credit);
}

Call credit(const HttpRequest& request, std::int64_t wall_ms) {
  const auto object = parse_json_object(request.body);
  if (!object) {
    return bad_request(object.error().message);
  }
  node::AddCredit credit{.wall_ms = wall_ms};
  base::Tokens removed;
  JsonFields fields(*object, "credit");
  fields.name("limit", credit.limit, kNameMax);
  fields.text("key", credit.key, bucket::kKeyMax);
  fields.tokens("add", credit.amount);
  fields.tokens("remove", removed);
  fields.name("id", credit.id, kNameMax);
  fields.flag("this_window", credit.this_window);
  if ((credit.amount > base::Tokens{}) == (removed > base::Tokens{})) {
    fields.fail("expected either add or remove, with a number above 0");
  }
  if (const auto status = fields.done(); !status) {
    return bad_request(status.error().message);
  }
  credit.amount -= removed;
  ordered_json told{{"limit", credit.limit}};
  told["key"] = credit.key.empty() ? ordered_json() : ordered_json(credit.key);
  told["id"] = credit.id;
  return AdminCall{.request = std::move(credit),
                   .render = rendered<node::Done>([told, removed](const node::Done& done) {
                     ordered_json reply = told;
                     reply["repeated"] = done.repeated;
                     if (done.topped_up) {
                       add_effect(reply, *done.topped_up, removed > base::Tokens{});
                     }
                     return json_response(reply);
                   })};
}

Call transfer(const HttpRequest& request) {
  const auto object = parse_json_object(request.body);
  if (!object) {
    return bad_request(object.error().message);
  }
  node::Transfer transfer;
  JsonFields fields(*object, "transfer");
  fields.name("limit", transfer.limit, kNameMax);
  fields.name("from", transfer.from, kNameMax);
  fields.name("to", transfer.to, kNameMax);
  fields.tokens("tokens", transfer.amount);
  if (transfer.amount <= base::Tokens{}) {
    fields.fail("tokens: expected more than 0");
  }
  if (const auto status = fields.done(); !status) {
    return bad_request(status.error().message);
  }
  return AdminCall{.request = std::move(transfer),
                   .render = rendered<node::Transferred>([](const node::Transferred& moved) {
                     HttpResponse response;
                     response.body = "{\"tokens\":";
                     append_json_tokens(response.body, moved.amount);
                     response.body += '}';
                     return response;
                   })};
}

Call remove(const HttpRequest& request) {
  const auto object = parse_json_object(request.body);
  if (!object) {
    return bad_request(object.error().message);
  }
  node::Remove remove;
  JsonFields fields(*object, "remove");
  fields.name("node", remove.node, kNameMax);
  if (const auto status = fields.done(); !status) {
    return bad_request(status.error().message);
  }
  ordered_json removed{{"removed", remove.node}};
  return told_call(std::move(remove), std::move(removed));
}

Call recover(const HttpRequest& request, std::int64_t wall_ms) {
  const auto object = parse_json_object(request.body);
  if (!object) {
    return bad_request(object.error().message);
  }
  std::int64_t shard = -1;
  std::int64_t withhold = 0;
  node::RecoverShard recover{.shard = {}, .wall_ms = wall_ms};
  JsonFields fields(*object, "recover");
  fields.integer("shard", shard, 0, kShardsMax);
  fields.flag("confirmed", recover.confirmed);
  fields.integer("withhold", withhold, 0, 100);
  if (shard < 0) {
    fields.fail("shard: expected its number, as in /v1/shards");
  }
  if (const auto status = fields.done(); !status) {
    return bad_request(status.error().message);
  }
  recover.shard = base::ShardId(static_cast<std::uint32_t>(shard));
  recover.withhold = static_cast<int>(withhold);
  return told_call(recover, {{"recovered", shard}});
}

// Without a body it is the plain one.
Call drain(const HttpRequest& request) {
  node::Drain drain;
  if (!request.body.empty()) {
    const auto object = parse_json_object(request.body);
    if (!object) {
      return bad_request(object.error().message);
    }
    JsonFields fields(*object, "drain");
    fields.flag("undo", drain.undo);
    if (const auto status = fields.done(); !status) {
      return bad_request(status.error().message);
    }
  }
  return told_call(drain, {{"draining", !drain.undo}});
}

Call get_status(const HttpRequest& request, std::int64_t wall_ms) {
  auto selection = read_selection(request.query);
  if (!selection) {
    return bad_request(selection.error().message);
  }
  return status_call(
      {.most = selection->most, .matches = selection->matches},
      [wall_ms](const StatusView& status) {
        return HttpResponse{
            .body = status_text(status, status.as_of_ms != 0 ? status.as_of_ms : wall_ms)};
      });
}

// A part of the status that has no limits.
template <ordered_json (*Render)(const StatusView&)>
Call show_status(const AdminInput& /*in*/) {
  return status_call({.most = 0},
                     [](const StatusView& status) { return json_response(Render(status)); });
}

// These give a handler what it takes: the request, the wall time too, or the name in the path.
template <auto Handler>
Call plain(const AdminInput& in) {
  return Handler(in.request);
}

template <auto Handler>
Call dated(const AdminInput& in) {
  return Handler(in.request, in.wall_ms);
}

template <auto Handler>
Call named(const AdminInput& in) {
  const auto name = percent_decoded(in.rest);
  if (!name || name->empty()) {
    return bad_request("the path is not percent-encoded");
  }
  if constexpr (requires { Handler(*name); }) {
    return Handler(*name);
  } else {
    return Handler(in.request, *name);
  }
}

}  // namespace

HttpResponse unsure_response(const std::string& limit) {
  return refusal_response(
      node::Refusal::unavailable("this node does not know the limit " + limit + " yet"));
}

HttpResponse refusal_response(const node::Refusal& refusal) {
  switch (refusal.kind) {
    case node::Refusal::Kind::kBadRequest:
      return bad_request(refusal.message);
    case node::Refusal::Kind::kNotFound:
      return error_response(404, "not_found", refusal.message);
    case node::Refusal::Kind::kConflict:
      return error_response(409, "conflict", refusal.message);
    case node::Refusal::Kind::kUnavailable:
      break;
  }
  return error_response(503, "unavailable", refusal.message);
}

std::optional<bool> query_flag(std::string_view query, std::string_view name) {
  const auto value = query_value(query, name);
  if (!value || value->empty()) {
    return value.has_value();
  }
  const auto flag = base::parse_boolean(*value);
  return flag ? std::optional(*flag) : std::nullopt;
}

base::Result<LimitSelection> read_selection(std::string_view query) {
  LimitSelection selection;
  if (const auto top = query_value(query, "top")) {
    const auto most = base::parse_whole(*top, 0, kTopMax);
    if (!most) {
      return base::Error{"top: " + most.error().message};
    }
    selection.most = static_cast<std::size_t>(*most);
  }
  if (auto search = query_value(query, "search"); search && !search->empty()) {
    selection.matches = [wanted = *std::move(search)](const std::string& name) {
      return !std::ranges::search(name, wanted, [](unsigned char a, unsigned char b) {
                return std::tolower(a) == std::tolower(b);
              }).empty();
    };
  }
  return selection;
}

std::span<const RouteEntry> admin_routes() {
  using access::Permission;
  using Input = RouteEntry::Input;
  static constexpr auto kRows = std::to_array<RouteEntry>({
      {"GET", "/v1/limits", Permission::kRead, plain<get_limits>},
      {"PUT", "/v1/limits", Permission::kOperate, plain<put_limits>, Input::kLimits},
      {"GET", "/v1/limits/", Permission::kRead, named<get_limit>},
      {"PUT", "/v1/limits/", Permission::kOperate, named<put_limit>, Input::kLimits},
      {"DELETE", "/v1/limits/", Permission::kOperate, named<delete_limit>},
      {"GET", "/v1/buckets/", Permission::kRead, named<get_buckets>},
      {"GET", "/v1/refused/", Permission::kRead, named<get_refused>},
      {"GET", "/v1/explain", Permission::kRead, Route::kExplainKey},
      {"GET", "/v1/explain/", Permission::kRead,
       [](const AdminInput& in) { return explain_call(in.request, in.rest, in.wall_ms); }},
      {"GET", "/v1/usage/", Permission::kRead,
       [](const AdminInput& in) { return usage_call(in.rest, in.request, in.wall_ms); }},
      {"GET", "/v1/bans", Permission::kRead,
       [](const AdminInput& in) { return bans_call(in.request, in.wall_ms, in.find); }},
      {"GET", "/v1/notices", Permission::kRead, plain<notices_call>},
      {"GET", "/v1/overrides", Permission::kRead, plain<list_overrides_call>},
      {"GET", "/v1/overrides/", Permission::kRead, override_call},
      {"PUT", "/v1/overrides/", Permission::kOperate, override_call, Input::kAmounts},
      {"DELETE", "/v1/overrides/", Permission::kOperate, override_call},
      {"PUT", "/v1/plan", Permission::kOperate, Route::kPutPlan},
      {"DELETE", "/v1/plan", Permission::kOperate, Route::kDeletePlan},
      {"GET", "/v1/plans", Permission::kRead, plain<list_plans_call>},
      {"POST", "/v1/plans", Permission::kOperate, Route::kSetPlans},
      {"PUT", "/v1/block", Permission::kOperate, Route::kBlock},
      {"DELETE", "/v1/block", Permission::kOperate, Route::kUnblock},
      {"POST", "/v1/forget", Permission::kOperate, Route::kForget},
      {"POST", "/v1/reset", Permission::kDecide,
       [](const AdminInput& in) { return reset(in, /*only_ban=*/false); }},
      {"POST", "/v1/unban", Permission::kOperate,
       [](const AdminInput& in) { return reset(in, /*only_ban=*/true); }},
      {"POST", "/v1/credit", Permission::kOperate, dated<credit>, Input::kAmounts},
      {"POST", "/v1/transfer", Permission::kOperate, plain<transfer>, Input::kAmounts},
      {"POST", "/v1/drain", Permission::kOperate, plain<drain>},
      {"POST", "/v1/leave", Permission::kOperate,
       [](const AdminInput&) -> Call { return told_call(node::Leave{}, {{"left", true}}); }},
      {"POST", "/v1/remove", Permission::kOperate, plain<remove>},
      {"POST", "/v1/recover", Permission::kOperate, dated<recover>},
      {"GET", "/v1/backup", Permission::kOperate, dated<backup_call>},
      {"POST", "/v1/restore", Permission::kOperate, dated<restore_call>},
      {"GET", "/v1/status", Permission::kRead, dated<get_status>},
      {"GET", "/v1/members", Permission::kRead, show_status<members_json>},
      {"GET", "/v1/shards", Permission::kRead, show_status<shards_json>},
      {"GET", "/v1/events", Permission::kRead, show_status<events_json>},
  });
  return kRows;
}

}  // namespace brigade::api
