#include "api/http/http_key_review.h"

#include <algorithm>
#include <string>
#include <utility>
#include <variant>
#include <vector>

#include "api/http/json_text.h"
#include "api/limit_names.h"

namespace brigade::api {
namespace {

HttpResponse with_warnings(HttpResponse response, const std::vector<std::string>& warnings) {
  const std::size_t end = response.body.rfind('}');
  if (response.status != 200 || warnings.empty() || end == std::string::npos) {
    return response;
  }
  std::string field = R"(,"warnings":[)";
  for (const std::string& warning : warnings) {
    append_json_string(field, warning);
    field += &warning == &warnings.back() ? ']' : ',';
  }
  response.body.insert(end, field);
  return response;
}

// The limit whose buckets the request shows or changes. Blocks and exemptions need no bucket.
std::string limit_of_buckets(const node::AdminRequest& request) {
  if (const auto* put = std::get_if<node::PutOverride>(&request)) {
    const auto& terms = put->override_.rule.terms;
    return terms && (terms->exempt || terms->blocked()) ? "" : put->override_.limit;
  }
  if (const auto* reset = std::get_if<node::ResetBucket>(&request)) {
    return reset->limit;
  }
  if (const auto* credit = std::get_if<node::AddCredit>(&request)) {
    return credit->limit;
  }
  if (const auto* explain = std::get_if<node::Explain>(&request)) {
    return explain->limit;
  }
  const auto* usage = std::get_if<node::ListUsage>(&request);
  return usage != nullptr ? usage->limit : "";
}

// Whether the request changes a limit of Envoy's rules by hand.
bool changes_rule(const bucket::LimitSpec& limit, const DecisionService& decisions) {
  const bucket::LimitSpec* const known =
      limit.name.starts_with(kEnvoyLimitPrefix) ? decisions.declared_limit(limit.name) : nullptr;
  if (known == nullptr) {
    return false;
  }
  bucket::LimitSpec bare = limit;
  bare.keys.clear();
  return bare != *known;
}

void add_envoy_warning(const node::AdminRequest& request, const DecisionService& decisions,
                       std::vector<std::string>& warnings) {
  if (const std::string limit = limit_of_buckets(request); decisions.was_replaced(limit)) {
    warnings.push_back(limit +
                       ": Envoy sends limits along for this rule. Such requests have buckets of "
                       "their own, which this command neither shows nor changes; blocks, bans and "
                       "exemptions apply to them");
  } else if (const auto* put = std::get_if<node::PutLimits>(&request)) {
    const auto changed = std::ranges::find_if(
        put->limits, [&](const auto& one) { return changes_rule(one, decisions); });
    if (changed != put->limits.end()) {
      warnings.push_back(changed->name +
                         ": a node that has Envoy's rule for this limit undoes the change after 5 "
                         "minutes; change the rule instead");
    }
  }
}

}  // namespace

std::optional<HttpResponse> review_keys(AdminCall& call, const OpenLevels& levels,
                                        const DecisionService& decisions) {
  if (const auto error = key_error(call.request, levels)) {
    return bad_request(*error);
  }
  std::vector<std::string> warnings =
      call.key_warnings ? *call.key_warnings : key_warnings(call.request, levels);
  warnings.insert(warnings.end(), call.number_warnings.begin(), call.number_warnings.end());
  add_envoy_warning(call.request, decisions, warnings);
  // The answer may be made when the rules are gone, so a list is reviewed without them.
  call.render = [render = std::move(call.render),
                 warnings = std::move(warnings)](const node::AdminReply& reply) {
    const auto* listed = std::get_if<std::vector<node::Override>>(&reply);
    std::vector<std::string> all = listed != nullptr ? key_warnings(*listed, nullptr) : warnings;
    if (const auto* done = std::get_if<node::Done>(&reply)) {
      all.insert(all.end(), done->warnings.begin(), done->warnings.end());
    }
    return with_warnings(render(reply), all);
  };
  return std::nullopt;
}

}  // namespace brigade::api
