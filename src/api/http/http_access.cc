#include "api/http/http_access.h"

#include <algorithm>
#include <utility>
#include <variant>
#include <vector>

#include <nlohmann/json.hpp>

#include "api/http/json_views.h"
#include "base/base64.h"
#include "base/one_of.h"

namespace brigade::api {
namespace {

using access::User;
using nlohmann::ordered_json;

// What stands behind "Bearer " and the like.
std::optional<std::string_view> behind_scheme(std::string_view header, std::string_view lower) {
  const auto same_letter = [](char a, char b) { return (a >= 'A' && a <= 'Z' ? a + 32 : a) == b; };
  if (header.size() <= lower.size() || header[lower.size()] != ' ' ||
      !std::equal(lower.begin(), lower.end(), header.begin(),
                  [&](char b, char a) { return same_letter(a, b); })) {
    return std::nullopt;
  }
  header.remove_prefix(lower.size());
  header.remove_prefix(std::min(header.find_first_not_of(' '), header.size()));
  return header;
}

// Users are given all limits of CL.THROTTLE under one name.
std::string name_for_access(const std::string& limit) {
  return limit.starts_with(bucket::kImplicitNames) ? std::string(access::kThrottleLimit) : limit;
}

// No limit can have this name.
constexpr const char* kNoLimit = "?";

// Whether a user may change something. A change that names no limit concerns all limits, and one
// that names no key all keys.
struct Authorizer {
  const User& user;
  using Answer = std::optional<std::string>;

  // The busiest limits, and their number, are of those that the user may see. seen_by() filters
  // the rest.
  Answer operator()(node::GetStatus& status) const {
    if (!user.keys.empty() && status.most != SIZE_MAX) {
      status.is_of_cluster = true;
      status.buckets = false;  // which limits are the busiest depends on other keys
    }
    if (!user.limits.empty() && (status.most != SIZE_MAX || status.matches)) {
      status.matches = [patterns = user.limits,
                        asked = std::move(status.matches)](const std::string& name) {
        return access::matches(patterns, name) && (!asked || asked(name));
      };
    }
    return hide(status.limit);
  }
  Answer operator()(node::ListOverrides& list) const { return hide(list.limit); }  // seen_by()
  Answer operator()(const node::Explain& one) const { return key(one.limit, one.key); }
  Answer operator()(const node::ListRefused& one) const { return limit(one.limit); }
  // The command filters, so that the largest users are those among the user's own keys.
  Answer operator()(node::ListUsage& usage) const {
    if (!user.keys.empty()) {
      usage.matches = [patterns = user.keys](const std::string& key) {
        return access::matches(patterns, key);
      };
    }
    return key(usage.limit, usage.key);
  }
  Answer operator()(node::PutLimits& put) const {
    if (!user.limits.empty()) {
      put.may_copy_from = [patterns = user.limits](const std::string& name) {
        return access::matches(patterns, name);
      };
    }
    if (const Answer refusal = access::all_keys_refusal(user)) {
      return refusal;
    }
    if (put.prune) {
      return access::all_limits_refusal(user);
    }
    for (const bucket::LimitSpec& limit : put.limits) {
      if (auto refusal = access::limit_refusal(user, limit.name)) {
        return refusal;
      }
    }
    return std::nullopt;
  }
  Answer operator()(const node::DeleteLimit& one) const { return change(one.name, {}); }
  Answer operator()(const node::PutOverride& one) const {
    return change(one.override_.limit, one.override_.key);
  }
  Answer operator()(const node::DeleteOverride& one) const { return change(one.limit, one.key); }
  Answer operator()(const node::ResetBucket& one) const {
    return change(name_for_access(one.limit), one.key);
  }
  Answer operator()(const node::AddCredit& one) const { return change(one.limit, one.key); }
  // seen_by() filters the reply.
  Answer operator()(const node::ListBans& list) const {
    const node::BansQuery& query = list.query;
    return query.limit.empty() ? access::key_refusal(user, query.key)
                               : key(name_for_access(query.limit), query.key);
  }
  Answer operator()(const node::ListNotices& list) const {
    return list.limit.empty() ? std::nullopt : limit(list.limit);  // seen_by() filters the reply
  }
  Answer operator()(node::ListPlans& list) const { return hide(list.limit); }  // seen_by()
  Answer operator()(const node::SetPlans& plans) const {
    for (const node::Override& one : plans.keys) {
      if (Answer refusal = change(one.limit, one.key)) {
        return refusal;
      }
    }
    return std::nullopt;
  }
  // It erases the key from the events of all limits.
  Answer operator()(const node::ForgetKey& one) const {
    const Answer refusal = access::all_limits_refusal(user);
    return refusal ? refusal : access::key_refusal(user, one.key);
  }
  Answer operator()(const node::Transfer& one) const { return change(one.limit, {}); }
  Answer operator()(const node::Drain&) const { return everything(); }
  Answer operator()(const node::Leave&) const { return everything(); }
  Answer operator()(const node::Remove&) const { return everything(); }
  Answer operator()(const node::RecoverShard&) const { return everything(); }
  Answer operator()(const node::ReadBackup&) const { return everything(); }
  Answer operator()(const node::RestoreBackup&) const { return everything(); }

  [[nodiscard]] Answer everything() const { return access::everything_refusal(user); }
  [[nodiscard]] Answer limit(const std::string& name) const {
    return access::limit_refusal(user, name);
  }
  // Empty: it is about no key.
  [[nodiscard]] Answer key(const std::string& name, const std::string& of) const {
    const Answer refusal = limit(name);
    return refusal ? refusal : access::key_refusal(user, of);
  }
  [[nodiscard]] Answer change(const std::string& name, const std::string& of) const {
    const Answer refusal = key(name, of);
    return refusal || !of.empty() ? refusal : access::all_keys_refusal(user);
  }
  // Which shards must answer depends on the limit, so an error could tell that it exists.
  Answer hide(std::string& name) const {
    if (!name.empty() && limit(name)) {
      name = kNoLimit;
    }
    return std::nullopt;
  }
};

// Patterns name other users' keys. A user with `keys` sees the prefixes that lie within those.
bucket::Patterns patterns_seen_by(const User& user, const bucket::Patterns& match) {
  if (user.keys.empty()) {
    return match;
  }
  std::vector<bucket::Pattern> seen;
  for (const bucket::Pattern& one : match.list()) {
    if (!one.is_range() && match.part() == 0 && access::matches(user.keys, one.prefix)) {
      seen.push_back(one);
    }
  }
  return {std::move(seen), {match.groups().begin(), match.groups().end()}};
}

// Leaves only the patterns that the explanation's view still has.
void hide_patterns(node::Explanation& explanation) {
  const auto hide = [&](std::string& text) {
    if (!text.empty() &&
        !(explanation.view &&
          std::ranges::any_of(explanation.view->spec.match.list(),
                              [&](const bucket::Pattern& one) { return one.text() == text; }))) {
      text.clear();
    }
  };
  if (explanation.terms) {
    hide(explanation.terms->pattern);
    for (node::ExplainedTerms::Layer& layer : explanation.terms->layers) {
      hide(layer.pattern);
    }
  }
}

// Lists what stays, so that a new figure is hidden until somebody decides otherwise.
node::LimitView without_traffic(node::LimitView limit) {
  node::LimitView bare{.spec = std::move(limit.spec),
                       .shard = limit.shard,
                       .pool = {.effective_rate = limit.pool.effective_rate,
                                .effective_burst = limit.pool.effective_burst}};
  bare.slots.pinned = limit.slots.pinned;
  return bare;
}

// Removes from a reply what the user may not see. A new kind of reply does not compile until it is
// listed here.
struct ReplyFilter {
  const User& user;

  void operator()(node::StatusView& status) const {
    status.cluster_id = {};  // the seed of the key hash follows from it
    // The load of members and the length of logs follow the traffic of all limits and keys.
    for (node::MemberView& member : status.members) {
      // Without these, `status` would call the cluster healthy while requests get no decision.
      const node::LoadReport& all = member.load;
      member.load = {.sync_ms = all.slow_disk ? all.sync_ms : 0,
                     .slow_disk = all.slow_disk,
                     .slow_loop = all.slow_loop,
                     .slow_network = all.slow_network,
                     .undecided = all.undecided};
    }
    status.breakers.reset();
    for (node::ShardView& shard : status.shards) {
      shard.commit = shard.applied = std::nullopt;
    }
    std::erase_if(status.limits,
                  [&](const node::LimitView& limit) { return !sees_limit(limit.spec.name); });
    // A reason may name any key.
    std::erase_if(status.skipped, [&](const node::SkippedView& one) {
      return !sees_limit(one.limit) || !sees_key({});
    });
    if (!sees_limit(std::string(access::kThrottleLimit))) {
      status.throttle.reset();
    } else if (status.throttle && !user.keys.empty()) {
      status.throttle->nodes.clear();
    }
    for (node::LimitView& limit : status.limits) {
      filter(limit);
    }
    // An event without a key may name any key. One about "shard 3" may name any limit.
    std::erase_if(status.changes, [&](const node::ChangeEvent& one) {
      const bool of_cluster = one.limit.find(' ') != std::string::npos;
      return !sees_limit(of_cluster ? "" : one.limit) || !sees_key(one.key);
    });
  }
  void operator()(std::vector<node::Override>& overrides) const {
    std::erase_if(overrides, [&](const node::Override& one) {
      return !sees_limit(one.limit) || (!one.key.empty() && !sees_key(one.key));
    });
    for (node::Override& one : overrides) {
      if (one.key.empty()) {
        filter_shared(one.rule);
      }
    }
  }
  void operator()(node::Explanation& explanation) const {
    // CL.THROTTLE has no view.
    const bool has_keys =
        !explanation.view || explanation.view->spec.per_key || explanation.view->spec.has_tenants();
    if (has_keys && !sees_key(explanation.key)) {
      explanation.last_refusal = {};
      explanation.refused_by.clear();
      explanation.refusals_since_ms = explanation.as_of_ms;
    }
    if (std::string& by = explanation.last_refusal.by; !by.empty() && !sees_limit(by)) {
      by = node::LastRefusal::kUnnamed;
    }
    if (node::LastRefusal& last = explanation.last_refusal;
        last.by == node::LastRefusal::kUnnamed || !sees_key(last.by_key)) {
      last.by_key.clear();
    }
    if (explanation.view) {
      filter(*explanation.view);
    }
    for (node::ExplainedShare& share : explanation.shares) {
      share.load.reset();
    }
    if (explanation.pin) {
      filter_shared(*explanation.pin);
    }
    if (!user.keys.empty()) {
      explanation.shares.clear();
      if (!explanation.view || !explanation.view->spec.per_key) {
        explanation.use.reset();  // it is that of all who ask
      }
      hide_patterns(explanation);
    }
  }
  // `next` may be the hash of another's key: the exchange replaces it.
  void operator()(node::BanList& list) const {
    std::erase_if(list.bans, [&](const node::BanRecord& ban) {
      return !sees_limit(ban.id.limit) || !sees_key(ban.key);
    });
  }
  void operator()(node::NoticeList& list) const {
    std::erase_if(list.notices, [&](const node::Notice& one) {
      return !sees_limit(one.id.limit) || !sees_key(one.key);
    });
  }
  void operator()(node::PlanList& list) const {
    std::erase_if(list.entries, [&](const node::PlanEntry& one) {
      return !sees_limit(one.limit) || !sees_key(one.key);
    });
  }
  void operator()(node::RefusedReport& report) const {
    std::erase_if(report.keys, [&](const node::RefusedKey& one) { return !sees_key(one.key); });
    if (!user.keys.empty()) {
      // A key takes over the count of the one whose place it gets.
      for (node::RefusedKey& one : report.keys) {
        one.refused -= std::min(one.refused, std::exchange(one.over, 0));
      }
    }
  }
  // It is the length of a shard's log.
  void operator()(node::Done& done) const { done.version = 0; }
  // Its command has filtered it, by ListUsage::matches.
  void operator()(node::UsageView& /*usage*/) const {}
  // These are only about what Authorizer has let the request name.
  void operator()(base::OneOf<node::Refusal, node::Transferred, node::EncodedPage,
                              node::Restored> auto& /*reply*/) const {}

  [[nodiscard]] bool sees_limit(const std::string& name) const {
    return access::matches(user.limits, name_for_access(name));
  }
  // Empty: it may be any key.
  [[nodiscard]] bool sees_key(const std::string& key) const {
    return key.empty() ? user.keys.empty() : access::matches(user.keys, key);
  }
  void filter(node::LimitView& limit) const {
    std::erase_if(limit.spec.keys,
                  [&](const bucket::NamedKeyTerms& one) { return !sees_key(one.key); });
    limit.spec.match = patterns_seen_by(user, limit.spec.match);
    for (node::BucketView& bucket : limit.buckets) {
      if (bucket.report.ceiling) {
        bucket.report.ceiling->status.load = {};  // as the load of members
      }
    }
    if (!user.keys.empty()) {
      limit = without_traffic(std::move(limit));
    }
  }
  // An override without a key holds for the user's keys too, but its reason may name any key.
  void filter_shared(node::OverrideRule& rule) const {
    if (!user.keys.empty()) {
      rule.reason.clear();
    }
  }
};

}  // namespace

std::optional<std::string> token_in(std::string_view authorization) {
  if (const auto token = behind_scheme(authorization, "bearer")) {
    return std::string(*token);
  }
  const auto encoded = behind_scheme(authorization, "basic");
  const auto pair = encoded ? base::from_base64(*encoded) : std::nullopt;
  const std::size_t colon = pair ? pair->find(':') : std::string::npos;
  return colon == std::string::npos ? std::nullopt : std::optional(pair->substr(colon + 1));
}

std::optional<Refused> identify(access::Caller& caller, std::string_view authorization,
                                access::Permission needs) {
  if (!caller.restricted()) {
    return std::nullopt;
  }
  caller.logout();
  if (!authorization.empty()) {
    const auto token = token_in(authorization);
    auto wrong = token ? caller.login(*token)
                       : std::optional<std::string>("expected Authorization: Bearer TOKEN");
    if (wrong && needs != access::Permission::kNone) {
      return Refused{.reason = Denial::kWrongToken, .message = *std::move(wrong)};
    }
  }
  auto refusal = access::refusal(caller.user(), needs);
  if (!refusal) {
    return std::nullopt;
  }
  if (caller.logged_in()) {
    return Refused{.reason = Denial::kNotAllowed, .message = *std::move(refusal)};
  }
  return Refused{.reason = Denial::kNoToken,
                 .message =
                     "a token is needed: Authorization: Bearer TOKEN; `brigade user new` "
                     "makes one"};
}

HttpResponse needs_token(const std::string& message) {
  HttpResponse response = error_response(401, "unauthorized", message);
  response.headers.emplace_back("WWW-Authenticate", "Bearer");
  return response;
}

HttpResponse user_response(const access::Caller& caller) {
  static const User kEverybody = [] {
    User user;
    user.may.add(access::Permission::kOperate);
    return user;
  }();
  const User& user = caller.restricted() ? caller.user() : kEverybody;
  const auto patterns = [](const std::vector<std::string>& some) {
    return some.empty() ? ordered_json::array({"*"}) : ordered_json(some);
  };
  ordered_json json;
  json["name"] = user.name.empty() ? ordered_json() : ordered_json(user.name);
  json["may"] = access::names_of(user.may);
  json["limits"] = patterns(user.limits);
  json["keys"] = patterns(user.keys);
  json["all_limits"] = user.limits.empty();
  json["all_keys"] = user.keys.empty();
  HttpResponse response;
  response.body = dump(json);
  return response;
}

std::optional<std::string> authorize(const User& user, node::AdminRequest& request) {
  return std::visit(Authorizer{user}, request);
}

node::AdminReply seen_by(const User& user, const node::AdminReply& reply) {
  node::AdminReply seen = reply;
  std::visit(ReplyFilter{user}, seen);
  return seen;
}

}  // namespace brigade::api
