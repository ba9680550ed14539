#include "api/http/http_overrides.h"

#include <optional>
#include <string>
#include <utility>
#include <vector>

#include <nlohmann/json.hpp>

#include "api/config/limits_file.h"
#include "api/http/json_fields.h"
#include "api/http/json_limits.h"
#include "api/http/json_views.h"
#include "base/value_text.h"
#include "node/types/key_layers.h"

namespace brigade::api {
namespace {

using nlohmann::ordered_json;

constexpr std::size_t kReasonMax = 1024;
constexpr std::int64_t kYearMs = 366LL * 86'400'000;

// `holds` is what was set or cleared. A key's reply also has its layers, and those that it lost.
HttpResponse override_changed(ordered_json holds, const node::Done& done, bucket::Window window) {
  if (!done.layers.empty() || !done.removed.empty()) {
    holds["layers"] = layers_json(done.layers, window);
    holds["removed"] = layers_json(done.removed, window);
  }
  return {.body = dump(holds)};
}

// "limit/node", split at the last slash because limit names may contain some.
struct Pair {
  std::string limit;
  std::string node;
  std::string key = {};  // in place of the node
};
std::optional<Pair> split_pair(std::string_view rest) {
  const std::size_t slash = rest.rfind('/');
  if (slash == std::string_view::npos) {
    return std::nullopt;
  }
  auto limit = percent_decoded(rest.substr(0, slash));
  auto node = percent_decoded(rest.substr(slash + 1));
  if (!limit || !node || limit->empty() || node->empty()) {
    return std::nullopt;
  }
  return Pair{.limit = std::move(*limit), .node = std::move(*node)};
}

// "/v1/overrides/LIMIT?key=KEY" is about a key. With neither a key nor a node it is a pin.
std::optional<Pair> subject_of(const HttpRequest& request, std::string_view rest) {
  if (!percent_decoded(request.query)) {
    return std::nullopt;
  }
  const auto key = query_value(request.query, "key");
  if (!key && rest.contains('/')) {
    return split_pair(rest);
  }
  auto limit = percent_decoded(rest);
  if (!limit || limit->empty() || (key && (key->empty() || key->size() > bucket::kKeyMax))) {
    return std::nullopt;
  }
  return Pair{.limit = std::move(*limit), .node = {}, .key = key.value_or("")};
}

AdminCall get_overrides(const HttpRequest& request) {
  using Overrides = std::vector<node::Override>;
  return {.request = node::ListOverrides{.limit = query_value(request.query, "limit").value_or("")},
          .render = rendered<Overrides>([](const Overrides& overrides) {
            ordered_json json;
            json["overrides"] = ordered_json::array();
            for (const node::Override& one : overrides) {
              json["overrides"].push_back(override_json(one));
            }
            return HttpResponse{.body = dump(json)};
          })};
}

AdminCall get_override(Pair pair) {
  using Overrides = std::vector<node::Override>;
  return {.request = node::ListOverrides{.limit = pair.limit, .key = pair.key},
          .render = rendered<Overrides>([pair = std::move(pair)](const Overrides& overrides) {
            for (const node::Override& one : overrides) {
              if (one.limit == pair.limit && one.node == pair.node && one.key == pair.key) {
                return HttpResponse{.body = dump(override_json(one))};
              }
            }
            return error_response(404, "not_found", "no such override");
          })};
}

// Of one key: its rate and burst, or that it is blocked; its slots; or both. Or else its plan,
// or that it is exempt. Its calendar may stand alone, or beside any of these.
void read_key_terms(JsonFields& fields, bucket::Window window,
                    std::optional<bucket::KeyTerms>& terms) {
  std::string rate;
  bool block = false;
  WrittenTerms written;
  fields.text("rate", rate, kNameMax);
  fields.tokens("burst", written.burst);
  fields.flag("block", block);
  fields.flag("exempt", written.exempt);
  fields.text("plan", written.plan, bucket::kPlanNameMax);
  fields.word("starts_on", written.starts_on, kNameMax);
  fields.text("time_zone", written.time_zone, kNameMax);
  const bool has_start = !written.starts_on.empty() || !written.time_zone.empty();
  std::int64_t slots = 0;
  fields.integer("in_flight", slots, 1, bucket::kInFlightMax);
  written.in_flight = static_cast<std::uint32_t>(slots);
  if (block || !rate.empty()) {
    const auto read = read_rate(block ? "0" : rate);
    if (!read) {
      fields.fail("rate: " + read.error().message);
      return;
    }
    written.rate = *read;
  }
  const bool blocks = written.rate && written.rate->amount == base::Tokens{};
  const bool keeps_rate = (slots > 0 || has_start) && !written.rate && !written.burst;
  const bool complete =
      blocks || keeps_rate || written.exempt || !written.plan.empty() ||
      (window == bucket::Window::kNone ? written.rate.has_value() : written.burst.has_value());
  if (!complete || (block && (!rate.empty() || written.burst))) {
    fields.fail(window == bucket::Window::kNone ? "expected rate, or block, plan or exempt"
                                                : "expected burst, or block, plan or exempt");
  } else if (const auto made = key_terms(written, window)) {
    terms = *made;
  } else {
    fields.fail(made.error().message);
  }
}

void read_share(JsonFields& fields, node::OverrideRule& rule) {
  fields.tokens("pin", rule.pin);
  fields.tokens("min", rule.min);
  fields.tokens("max", rule.max);
  fields.flag("freeze", rule.freeze);
  fields.flag("no_lend", rule.no_lend);
  fields.flag("no_borrow", rule.no_borrow);
  const bool says_something =
      rule.pin || rule.min || rule.max || rule.freeze || rule.no_lend || rule.no_borrow;
  if (!says_something) {
    fields.fail("expected pin, min, max, freeze, no_lend or no_borrow");
  }
  if (rule.min && rule.max && *rule.min > *rule.max) {
    fields.fail("expected min <= max");
  }
  if (rule.pin.has_value() + rule.freeze + (rule.min || rule.max) > 1) {
    fields.fail("expected one of pin, freeze, and min or max: each says what the size may be");
  }
}

// Lets a client write back the override that it has read. A subject other than the URL's stays,
// and is refused. So is an attempt to choose the window.
void drop_reply_fields(nlohmann::json& body, const Pair& pair, bucket::Window window) {
  const auto drop_if_equal = [&](const char* field, const std::string& text) {
    if (body.contains(field) && (body[field].is_null() || body[field] == text)) {
      body.erase(field);
    }
  };
  drop_if_equal("limit", pair.limit);
  drop_if_equal("node", pair.node);
  drop_if_equal("key", pair.key);
  drop_if_equal("window", window_text(window));
  if (body.contains("layers")) {
    body.erase("window");  // it may be a copy from another limit
  }
  for (const char* field : {"layers", "removed", "plan_missing", "warnings"}) {
    body.erase(field);
  }
}

// How many `layers` the body has, if its `layer` only repeats the highest of them. Otherwise 0.
std::size_t echoed_layers(const nlohmann::json& body) {
  const auto layers = body.find("layers");
  const bool echoes = layers != body.end() && layers->is_array() && !layers->empty() &&
                      body.contains("layer") && layers->front().contains("layer") &&
                      layers->front()["layer"] == body["layer"];
  return echoes ? layers->size() : 0;
}

// An echoed layer is not the client's choice: the terms may have changed, or the cluster may have
// no layers yet. But timed terms stay timed, or they could give a lasting layer below them an end.
// A plan that is written back with an end stays the plan, and does not become a trial.
void read_layer(JsonFields& fields, std::size_t echoed, bool same_plan, node::OverrideRule& rule) {
  std::string name;
  fields.text("layer", name, kNameMax);
  const auto layer = node::parse_layer(base::ascii_lower(name));
  if (!layer) {
    fields.fail("layer: " + layer.error().message);
    return;
  }
  rule.layer = *layer;
  const bool stays_timed =
      echoed > 1 && *layer == node::KeyLayer::kTimed && node::check_layer(rule);
  const bool ends_plan = *layer == node::KeyLayer::kPlan && same_plan && rule.expires_ms > 0;
  if (echoed > 0 && !stays_timed && !ends_plan && *layer != node::KeyLayer::kNext) {
    rule.layer = node::KeyLayer::kNone;
  }
}

std::variant<AdminCall, HttpResponse> put_override(const HttpRequest& request, Pair pair,
                                                   std::int64_t wall_ms, bucket::Window window) {
  auto object = parse_json_object(request.body);
  if (object && !request.user.empty()) {
    (*object)["author"] = request.user;
  }
  if (!object) {
    return bad_request(object.error().message);
  }
  const std::size_t echoed = echoed_layers(*object);
  const bool same_plan =
      echoed > 0 && (*object)["layers"].front()["plan"] == object->value("plan", nlohmann::json());
  const bool was_timed = echoed > 0 && (*object)["layer"] == "timed";
  drop_reply_fields(*object, pair, window);
  node::OverrideRule rule;
  std::int64_t for_ms = 0;
  JsonFields fields(*object, "override");
  for (const char* amount : {"pin", "min", "max", "rate", "burst", "in_flight"}) {
    const auto text = object->find(amount);
    if (text != object->end() && text->is_string()) {
      if (const std::string error = base::sign_error(text->get<std::string>()); !error.empty()) {
        fields.fail(std::string(amount) + ": " + error);
      }
    }
  }
  fields.text("author", rule.author, kNameMax);
  fields.name("reason", rule.reason, kReasonMax);
  fields.milliseconds("for_ms", for_ms, 1, kYearMs);
  fields.integer("expires_ms", rule.expires_ms, 0, wall_ms + kYearMs);
  pair.key.empty() ? read_share(fields, rule) : read_key_terms(fields, window, rule.terms);
  if (for_ms != 0 && rule.expires_ms != 0) {
    fields.fail("expected for_ms or expires_ms, not both");
  }
  if (for_ms != 0) {
    rule.expires_ms = wall_ms + for_ms;
  }
  if (!pair.key.empty() && fields.has("layer")) {
    read_layer(fields, echoed, same_plan, rule);
  }
  if (const auto status = fields.done(); !status) {
    return bad_request(status.error().message);
  }
  const node::Override wanted{.limit = std::move(pair.limit),
                              .node = std::move(pair.node),
                              .rule = std::move(rule),
                              .key = std::move(pair.key),
                              .window = window,
                              .replaces_timed = was_timed};
  const auto render = [wanted](const node::Done& done) {
    node::Override set = wanted;
    if (set.rule.layer == node::KeyLayer::kNone && !done.layers.empty()) {
      set.rule.layer = node::own_layer(set.rule, done.layers);
    }
    return override_changed(override_json(set), done, set.window);
  };
  return AdminCall{.request = node::PutOverride{.override_ = wanted},
                   .render = rendered<node::Done>(render)};
}

std::variant<AdminCall, HttpResponse> delete_override(const HttpRequest& request, Pair pair,
                                                      bucket::Window window) {
  const auto name = query_value(request.query, "layer");
  if (name && pair.key.empty()) {
    return bad_request("layer: expected only with a key");
  }
  const auto layer = name ? node::parse_layer(base::ascii_lower(*name)) : node::KeyLayer::kNone;
  if (!layer) {
    return bad_request("layer: " + layer.error().message);
  }
  ordered_json cleared{{"limit", pair.limit}};
  const std::string& subject = pair.key.empty() ? pair.node : pair.key;
  cleared[pair.key.empty() ? "node" : "key"] =
      subject.empty() ? ordered_json() : ordered_json(subject);
  cleared["cleared"] = true;
  return AdminCall{.request = node::DeleteOverride{.limit = std::move(pair.limit),
                                                   .node = std::move(pair.node),
                                                   .key = std::move(pair.key),
                                                   .layer = *layer},
                   .render = rendered<node::Done>(
                       [cleared = std::move(cleared), window](const node::Done& done) {
                         return override_changed(cleared, done, window);
                       })};
}

}  // namespace

std::variant<AdminCall, HttpResponse> list_overrides_call(const HttpRequest& request) {
  if (!percent_decoded(request.query)) {
    return bad_request("the query is not percent-encoded");
  }
  return get_overrides(request);
}

std::variant<AdminCall, HttpResponse> override_call(const AdminInput& in) {
  const auto& [request, rest, wall_ms, find] = in;
  auto pair = subject_of(request, rest);
  if (!pair) {
    return bad_request("expected /v1/overrides/LIMIT/NODE");
  }
  const bucket::LimitSpec* const limit = find && !pair->key.empty() ? find(pair->limit) : nullptr;
  const bucket::Window window = limit != nullptr ? limit->window : bucket::Window::kNone;
  if (request.method == "DELETE") {
    return delete_override(request, std::move(*pair), window);
  }
  if (query_value(request.query, "layer")) {
    return bad_request("layer: expected only in the body of a PUT, or in the query of a DELETE");
  }
  if (request.method == "PUT") {
    return put_override(request, std::move(*pair), wall_ms, window);
  }
  return get_override(std::move(*pair));
}

}  // namespace brigade::api
