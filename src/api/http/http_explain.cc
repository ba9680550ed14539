#include "api/http/http_explain.h"

#include <algorithm>
#include <optional>
#include <utility>

#include <nlohmann/json.hpp>

#include "api/http/explanation_text.h"
#include "api/http/http_usage.h"
#include "api/http/json_adaptation.h"
#include "api/http/json_limits.h"
#include "api/http/json_views.h"

namespace brigade::api {
namespace {

using nlohmann::ordered_json;
using node::Explanation;

ordered_json name_or_null(const std::string& text) {
  return text.empty() ? ordered_json() : ordered_json(text);
}

template <class T>
ordered_json value_or_null(const std::optional<T>& value) {
  return value ? ordered_json(*value) : ordered_json();
}

// Rounded up, and at most a century.
ordered_json milliseconds_or_null(const std::optional<base::Duration>& time,
                                  std::int64_t from = 0) {
  constexpr base::Duration kLongest = std::chrono::hours(100 * 366 * 24);
  return time ? ordered_json(
                    from +
                    std::chrono::ceil<std::chrono::milliseconds>(std::min(*time, kLongest)).count())
              : ordered_json();
}

const char* terms_source_name(node::ExplainedTerms::Source source) {
  using Source = node::ExplainedTerms::Source;
  switch (source) {
    case Source::kKeys:
      return "keys";
    case Source::kPattern:
      return "pattern";
    case Source::kOverride:
      return "override";
    case Source::kLimit:
      break;
  }
  return "limit";
}

std::string_view state_name(const Explanation& explanation) {
  if (!explanation.terms || explanation.refusing == node::Reason::kUnavailable) {
    return "unknown";
  }
  if (explanation.refusing != node::Reason::kNone) {
    return to_text(explanation.refusing);
  }
  return explanation.terms->policy.exempt ? "exempt" : "ok";
}

ordered_json override_or_null(const std::optional<node::OverrideRule>& rule) {
  if (!rule) {
    return nullptr;
  }
  ordered_json out{
      {"author", rule->author}, {"reason", rule->reason}, {"expires_ms", rule->expires_ms}};
  if (rule->pin) {
    out["pin"] = rule->pin->as_double();
  }
  return out;
}

ordered_json explained_layer_json(const node::ExplainedTerms::Layer& layer, bucket::Window window) {
  if (layer.source == node::ExplainedTerms::Source::kOverride) {
    return layer_json(layer.rule, window);
  }
  ordered_json out = key_terms_json(*layer.rule.terms, window);
  if (!layer.pattern.empty()) {
    out["pattern"] = layer.pattern;
  }
  out["layer"] = terms_source_name(layer.source);
  return out;
}

ordered_json explained_terms_json(const node::ExplainedTerms& terms) {
  const bucket::LimitSpec& policy = terms.policy;
  const bool blocked = policy.blocked() && !policy.exempt;
  const bool limited = !policy.exempt && !blocked;
  const bool has_rate = limited && policy.has_tokens();
  ordered_json out;
  out["source"] = terms_source_name(terms.source);
  out["plan"] = name_or_null(terms.plan);
  out["pattern"] = name_or_null(terms.pattern);
  out["rate"] = has_rate ? ordered_json(rate_text(policy)) : ordered_json();
  out["burst"] = has_rate ? ordered_json(policy.burst.as_double()) : ordered_json();
  out["window"] = name_or_null(has_rate && policy.has_windows() ? window_text(policy.window) : "");
  out["in_flight"] =
      limited && policy.has_slots() ? ordered_json(policy.in_flight) : ordered_json();
  if (limited && policy.overage > base::Tokens{}) {
    out["overage"] = policy.overage.as_double();
  }
  if (const bucket::WindowStart& start = policy.window_start; start != bucket::WindowStart()) {
    add_key_start(out, {.zone = start.zone,
                        .day = start.day != 1 ? start.day : std::uint8_t{0},
                        .day_of = policy.window});
  }
  if (has_rate && policy.sliding) {
    out["sliding"] = true;
  }
  if (policy.regional) {
    out["regional"] = true;
  }
  if (policy.count_all) {
    out["count_all"] = true;
  }
  if (!policy.notify_at.empty()) {
    out["notify_at"] = std::vector(policy.notify_at.begin() + (notifies_of_credit(policy) ? 1 : 0),
                                   policy.notify_at.end());
  }
  if (notifies_of_credit(policy)) {
    out["notify_credit"] = true;
  }
  out["blocked"] = blocked;
  out["exempt"] = policy.exempt;
  out["override"] =
      override_or_null(terms.by_hand.terms ? std::optional(terms.by_hand) : std::nullopt);
  out["layers"] = ordered_json::array();
  if (policy.has_only_ceilings()) {
    return out;  // as a layer, its terms would read like a block
  }
  for (auto layer = terms.layers.rbegin(); layer != terms.layers.rend(); ++layer) {
    out["layers"].push_back(explained_layer_json(*layer, policy.window));
  }
  return out;
}

ordered_json explained_level_json(const node::ExplainedLevel& level, std::int64_t as_of_ms) {
  ordered_json out{
      {"remaining", level.remaining ? ordered_json(level.remaining->as_double()) : ordered_json()},
      {"next_in_ms", milliseconds_or_null(level.next_in)},
      {"full_in_ms", milliseconds_or_null(level.full_in)},
      {"window_ends_ms", milliseconds_or_null(level.window_left, as_of_ms)},
      {"slots", value_or_null(level.slots)},
      {"free_slots", value_or_null(level.free_slots)}};
  if (level.purse) {
    out["credit"] = level.purse->room({}).as_double();
    out["window_credit"] = level.purse->window_credit.as_double();
    out["overage"] = level.purse->drawn.overage.as_double();
  }
  return out;
}

ordered_json last_refusal_json(const Explanation& explanation) {
  const node::LastRefusal& last = explanation.last_refusal;
  if (last.reason == node::Reason::kNone) {
    return nullptr;
  }
  ordered_json out{{"at_ms", explanation.as_of_ms - last.ago / base::milliseconds(1)},
                   {"reason", last.at_gate ? "pool_busy" : to_text(last.reason)},
                   {"cost", last.cost.as_double()},
                   {"node", explanation.refused_by},
                   {"shadow", last.shadow}};
  if (!last.by.empty()) {
    out["by"] = name_or_null(last.by == node::LastRefusal::kUnnamed ? "" : last.by);
  }
  if (!last.by_key.empty()) {
    out["by_key"] = last.by_key;
  }
  if (!last.priority.empty()) {
    out["priority"] = last.priority;
  }
  return out;
}

ordered_json resize_json(const node::ShareResize& resize, std::int64_t as_of_ms) {
  const std::string why_wanted = wanted_clause(resize);
  return {{"at_ms", as_of_ms - resize.ago / base::milliseconds(1)},
          {"from", resize.from.as_double()},
          {"to", resize.to.as_double()},
          {"reason", resize_reason_name(resize)},
          {"why", resize_clause(resize)},
          {"wanted", why_wanted.empty() ? ordered_json() : ordered_json(resize.wanted.as_double())},
          {"why_wanted", name_or_null(why_wanted)}};
}

ordered_json explained_share_json(const node::ExplainedShare& share,
                                  const Explanation& explanation) {
  ordered_json out;
  out["node"] = share.node;
  out["size"] = share.size.as_double();
  out["rate_per_s"] = share.rate.as_double();
  out["level"] = share.level.as_double();
  out["offered_per_s"] = share.offered.as_double();
  out["planned_size"] =
      share.planned ? ordered_json(share.planned->size.as_double()) : ordered_json();
  out["cause"] = share.planned ? ordered_json(cause_name(share.planned->cause)) : ordered_json();
  out["why"] = share_sentence(share, explanation);
  out["override"] = override_or_null(share.by_hand);
  const auto forecast = share.planned ? share.planned->forecast : std::nullopt;
  out["forecast"] = forecast ? ordered_json(forecast->as_double()) : ordered_json();
  out["load"] = share.load ? load_json(*share.load) : ordered_json();
  out["last_resize"] =
      share.resize ? resize_json(*share.resize, explanation.as_of_ms) : ordered_json();
  return out;
}

}  // namespace

ordered_json explanation_json(const Explanation& explanation) {
  const std::optional<node::ExplainedTerms>& terms = explanation.terms;
  const bucket::LimitSpec* const spec = terms              ? &terms->policy
                                        : explanation.view ? &explanation.view->spec
                                                           : nullptr;
  ordered_json out;
  out["limit"] = explanation.limit;
  out["key"] = name_or_null(explanation.key);
  out["as_of_ms"] = explanation.as_of_ms;
  out["kind"] = name_or_null(terms ? kind_name(terms->policy) : "");
  out["shadow"] = spec != nullptr && spec->shadow;
  out["state"] = state_name(explanation);
  out["summary"] = summary_sentence(explanation);
  out["terms"] = terms ? explained_terms_json(*terms) : ordered_json();
  out["pin"] = override_or_null(explanation.pin);
  out["left"] = explanation.level ? explained_level_json(*explanation.level, explanation.as_of_ms)
                                  : ordered_json();
  if (explanation.use) {
    out["use"] = ordered_json::parse(key_usage_json(*explanation.use));
  }
  out["ban"] = nullptr;
  if (explanation.refusing == node::Reason::kBanned) {
    out["ban"]["ends_ms"] = milliseconds_or_null(explanation.ban_left, explanation.as_of_ms);
  } else if (explanation.refusing == node::Reason::kPaused) {
    out["pause"]["ends_ms"] = milliseconds_or_null(explanation.ban_left, explanation.as_of_ms);
  }
  out["last_refusal"] = last_refusal_json(explanation);
  out["refusals_since_ms"] = explanation.refusals_since_ms;
  out["silent_nodes"] = explanation.silent_nodes;
  out["decided_by"] = {{"shard", value_or_null(explanation.shard)},
                       {"leader", name_or_null(explanation.leader)}};
  out["shares"] = ordered_json::array();
  for (const node::ExplainedShare& share : explanation.shares) {
    out["shares"].push_back(explained_share_json(share, explanation));
  }
  for (const node::OpenAdvance& advance : explanation.advances) {
    out["advances"].push_back(
        {{"holder", advance.holder},
         {"tokens", advance.amount.as_double()},
         {"ends_ms", milliseconds_or_null(advance.lasts, explanation.as_of_ms)}});
  }
  if (explanation.view) {
    add_adaptation(out, *explanation.view);
    add_waiting(out, *explanation.view);
  }
  return out;
}

std::variant<AdminCall, HttpResponse> explain_call(const HttpRequest& request,
                                                   std::string_view rest, std::int64_t wall_ms) {
  auto limit = percent_decoded(rest);
  if (!limit || limit->empty()) {
    return bad_request("the path is not percent-encoded");
  }
  if (!percent_decoded(request.query)) {
    return bad_request("the query is not percent-encoded");
  }
  const auto key = query_value(request.query, "key");
  if (key && (key->empty() || key->size() > bucket::kKeyMax)) {
    return bad_request("key: expected 1 to 1024 bytes");
  }
  return AdminCall{
      .request =
          node::Explain{.limit = *std::move(limit), .key = key.value_or(""), .wall_ms = wall_ms},
      .render = rendered<Explanation>([](const Explanation& explanation) {
        return HttpResponse{.body = dump(explanation_json(explanation))};
      })};
}

}  // namespace brigade::api
