#include "api/http/json_views.h"

#include <algorithm>
#include <utility>

#include <nlohmann/json.hpp>

#include "api/http/json_adaptation.h"
#include "api/http/json_limits.h"
#include "api/load_text.h"
#include "base/hex.h"
#include "base/printable.h"
#include "bucket/heavy_hitters.h"
#include "bucket/limit_kind.h"
#include "node/types/key_layers.h"

namespace brigade::api {
namespace {

using nlohmann::ordered_json;

ordered_json addresses_json(const node::Addresses& addresses) {
  return {{"peer", addresses.peer},
          {"redis", addresses.redis},
          {"http", addresses.http},
          {"envoy", addresses.envoy}};
}

ordered_json member_json(const node::MemberView& member) {
  ordered_json out;
  out["name"] = member.info.name;
  out["state"] = member.info.state;
  out["addresses"] = addresses_json(member.info.addresses);
  out["region"] = member.info.home.region;
  out["zone"] = member.info.home.zone;
  out["load"] = load_json(member.load);
  out["draining"] = member.draining;
  out["id"] = base::text(member.info.id);
  out["votes"] = member.votes;
  out["version"] = member.info.program.empty() ? ordered_json() : ordered_json(member.info.program);
  out["cluster_version"] = member.info.version;
  out["guest"] = member.info.guest;
  out["troubles"] = ordered_json::array();
  auto troubles = load_troubles(member.load);
  troubles.emplace_back("other_users", member.has_other_users);
  troubles.emplace_back("no_users", member.lacks_users);
  troubles.emplace_back("cluster_key", member.needs_guest_key);
  troubles.emplace_back("exposed_key", member.needs_new_key);
  for (const auto& [name, has] : troubles) {
    if (has) {
      out["troubles"].push_back(name);
    }
  }
  if (!member.load.unknown_limit.empty()) {
    out["unknown_limit"] = member.load.unknown_limit;
  }
  return out;
}

ordered_json shard_json(const node::ShardView& shard) {
  const auto index = [](const std::optional<std::uint64_t>& value) {
    return value ? ordered_json(*value) : ordered_json();
  };
  ordered_json out;
  out["id"] = shard.id;
  out["leader"] = shard.leader.empty() ? ordered_json() : ordered_json(shard.leader);
  out["term"] = shard.term;
  out["leader_since_s"] = shard.leader_since_s;
  out["voters"] = shard.voters;
  out["learners"] = shard.learners;
  out["outgoing"] = shard.outgoing;
  out["commit"] = index(shard.commit);
  out["applied"] = index(shard.applied);
  out["problems"] = ordered_json::array();
  for (const auto& [member, problem] : shard.problems) {
    out["problems"].push_back({{"member", member}, {"problem", problem}});
  }
  out["caught_up"] = shard.caught_up;
  return out;
}

// Thousands of idle limits are not to make the status longer.
void add_request_counts(ordered_json& bucket, const node::RequestCounts& counts) {
  if (counts != node::RequestCounts{}) {
    bucket["requests"] = {{"admitted_total", counts.admitted},
                          {"refused_total", counts.refused},
                          {"would_refuse_total", counts.would_refuse}};
  }
  if (counts.undecided > 0) {
    bucket["requests"]["undecided_total"] = counts.undecided;
  }
}

ordered_json bucket_json(const node::BucketView& view) {
  const node::BucketReport& bucket = view.report;
  ordered_json out{{"node", view.node},
                   {"rate_per_s", bucket.rate.as_double()},
                   {"size", bucket.size.as_double()},
                   {"level", bucket.level.as_double()},
                   {"lent_total", bucket.totals.lent.as_double()},
                   {"borrowed_total", bucket.totals.borrowed.as_double()},
                   {"admitted_total", bucket.totals.admitted.as_double()},
                   {"refused_total", (bucket.totals.refused - bucket.shadowed).as_double()},
                   {"would_refuse_total", bucket.shadowed.as_double()},
                   {"offered_per_s", bucket.offered.as_double()}};
  add_request_counts(out, bucket.requests);
  for (const auto& [borrower, amount] : view.lent_to) {
    out["lent_to"].push_back({{"node", borrower}, {"total", amount.as_double()}});
  }
  return out;
}

const char* breaker_state_name(base::Breaker::State state) {
  switch (state) {
    case base::Breaker::State::kOpen:
      return "open";
    case base::Breaker::State::kHalfOpen:
      return "half_open";
    case base::Breaker::State::kClosed:
      break;
  }
  return "closed";
}

ordered_json breakers_json(const node::BreakersView& breakers) {
  ordered_json opened = ordered_json::array();
  for (const auto& [node, peer, report] : breakers.opened) {
    const auto probe_in = std::chrono::ceil<std::chrono::milliseconds>(report.open_for).count();
    opened.push_back({{"node", node},
                      {"peer", peer},
                      {"state", breaker_state_name(report.state)},
                      {"opened_total", report.opened},
                      {"probe_in_ms", probe_in > 0 ? ordered_json(probe_in) : ordered_json()}});
  }
  return {{"opened", std::move(opened)}, {"unknown", breakers.unknown}};
}

ordered_json limit_view_json(const node::LimitView& limit) {
  ordered_json out;
  out["name"] = limit.spec.name;
  out["mode"] = limit.spec.mode == bucket::Mode::kStrict ? "strict" : "shared";
  out["per"] = limit.spec.per_key ? ordered_json("key") : ordered_json();
  out["spread"] = bucket::has_shares(bucket::kind_of(limit.spec));
  out["kind"] = kind_name(limit.spec);
  out["shadow"] = limit.spec.shadow;
  out["overdraft"] = limit.spec.takes_excess() ? "charge" : "free";
  out["rate"] = rate_text(limit.spec);
  out["window"] =
      limit.spec.has_windows() ? ordered_json(window_text(limit.spec.window)) : ordered_json();
  out["sliding"] = limit.spec.sliding;
  out["configured"] = {{"rate_per_s", limit.spec.rate.as_double()},
                       {"burst", limit.spec.burst.as_double()}};
  out["effective"] = {{"rate_per_s", limit.pool.effective_rate.as_double()},
                      {"burst", limit.pool.effective_burst.as_double()}};
  out["shard"] = limit.shard;
  out["pool"] = {{"rate_per_s", limit.pool.rate.as_double()},
                 {"size", limit.pool.size.as_double()},
                 {"level", limit.pool.level.as_double()}};
  out["fairness"] = {
      {"policy", limit.spec.states_fairness() ? fairness_text(limit.spec.fairness) : "default"},
      {"jain", limit.pool.jain / 1000.0},
      {"max_min_gap", limit.pool.max_min_gap / 1000.0},
      {"lend_balance", limit.lend_balance / 1000.0}};
  out["buckets"] = ordered_json::array();
  for (const node::BucketView& bucket : limit.buckets) {
    out["buckets"].push_back(bucket_json(bucket));
  }
  add_adaptation(out, limit);
  add_waiting(out, limit);
  if (limit.paused_until_ms != 0) {
    out["pause"]["ends_ms"] = limit.paused_until_ms;
  }
  return out;
}

ordered_json throttle_json(const node::ThrottleView& throttle) {
  ordered_json buckets = ordered_json::array();
  for (const auto& [node, report] : throttle.nodes) {
    buckets.push_back({{"node", node},
                       {"admitted_total", report.admitted.as_double()},
                       {"refused_total", report.refused.as_double()},
                       {"offered_per_s", report.offered.as_double()}});
    add_request_counts(buckets.back(), report.requests);
  }
  return {{"name", bucket::kThrottleName}, {"buckets", std::move(buckets)}};
}

}  // namespace

const char* kind_name(const bucket::LimitSpec& spec) {
  switch (bucket::kind_of(spec)) {
    case bucket::LimitKind::kSpread:
      return "spread";
    case bucket::LimitKind::kInMemory:
      return "in-memory";
    case bucket::LimitKind::kPrepaid:
      return "slow";
    case bucket::LimitKind::kStrict:
      return "strict";
    case bucket::LimitKind::kOnlyCeilings:
      return "ceilings";
    case bucket::LimitKind::kOnlySlots:
      break;
  }
  return "slots";
}

void add_waiting(ordered_json& out, const node::LimitView& limit) {
  node::WaitReport all;
  for (const node::BucketView& bucket : limit.buckets) {
    all.waiting += bucket.report.waits.waiting;
    all.longest = std::max(all.longest, bucket.report.waits.longest);
  }
  if (all.waiting > 0) {
    out["waiting"] = {{"requests", all.waiting},
                      {"longest_ms", all.longest / base::milliseconds(1)}};
  }
}

ordered_json load_json(const node::LoadReport& load) {
  const std::string why = load.pressed ? pressed_clause(load) : "";
  return {{"cpu", load.cpu},
          {"memory_bytes", load.memory_bytes},
          {"net_in_bps", load.net_in_bps},
          {"net_out_bps", load.net_out_bps},
          {"request_ms_p99", load.request_ms_p99},
          {"offered_per_s", load.offered_per_s},
          {"memory_limit_bytes", load.memory_limit_bytes},
          {"request_ms_p99_by_door", {{"redis", load.redis_ms_p99}, {"http", load.http_ms_p99}}},
          {"queue_ms", load.queue_ms},
          {"pressed", load.pressed},
          {"sync_ms", load.sync_ms},
          {"clock_offset_ms", load.clock_offset_ms},
          {"server", server_json(load.server)},
          {"why_pressed", why.empty() ? ordered_json() : ordered_json(why)},
          {"server_request_ms",
           load.server_request_ms > 0 ? ordered_json(load.server_request_ms) : ordered_json()}};
}

ordered_json members_json(const node::StatusView& status) {
  ordered_json out;
  out["members"] = ordered_json::array();
  for (const node::MemberView& member : status.members) {
    out["members"].push_back(member_json(member));
  }
  return out;
}

ordered_json shards_json(const node::StatusView& status) {
  ordered_json out;
  out["shards"] = ordered_json::array();
  for (const node::ShardView& shard : status.shards) {
    out["shards"].push_back(shard_json(shard));
    if (shard.needs_region) {
      out["shards"].back()["needs_region"] = *shard.needs_region;
    }
  }
  return out;
}

ordered_json events_json(const node::StatusView& status) {
  const auto text = [](const std::string& one) {
    return one.empty() ? ordered_json() : ordered_json(one);
  };
  ordered_json out;
  out["events"] = ordered_json::array();
  for (const node::ChangeEvent& event : status.changes) {
    out["events"].push_back({{"at_ms", event.at_ms},
                             {"node", event.node},
                             {"who", event.who},
                             {"limit", text(event.limit)},
                             {"member", text(event.member)},
                             {"from", text(event.from)},
                             {"to", text(event.to)},
                             {"key", text(event.key)}});
  }
  return out;
}

// The limits are written one by one: a tree of thousands would take ten times their text.
std::string status_text(const node::StatusView& status, std::int64_t as_of_ms) {
  ordered_json out;
  out["as_of_ms"] = as_of_ms;
  out["node"] = {{"name", status.node.name},
                 {"id", base::text(status.node.id)},
                 {"version", status.version},
                 {"region", status.node.home.region},
                 {"zone", status.node.home.zone},
                 {"uptime_s", status.uptime_s},
                 {"addresses", addresses_json(status.node.addresses)}};
  out["cluster"] = {{"id", base::text(status.cluster_id)}, {"name", status.cluster_name}};
  out["cluster"]["version"] =
      status.cluster_version == 0 ? ordered_json() : ordered_json(status.cluster_version);
  out["cluster"]["members"] = std::move(members_json(status)["members"]);
  out["shards"] = std::move(shards_json(status)["shards"]);
  if (status.throttle) {
    out["throttle"] = throttle_json(*status.throttle);
  }
  if (status.breakers) {
    out["breakers"] = breakers_json(*status.breakers);
  }
  if (status.limits_total) {
    out["limits_total"] = *status.limits_total;
  }
  if (status.limits_incomplete) {
    out["limits_incomplete"] = true;
  }
  for (const node::SkippedView& one : status.skipped) {
    out["skipped_changes"].push_back({{"limit", one.limit},
                                      {"source", one.source},
                                      {"reason", one.reason},
                                      {"command", one.command}});
  }
  if (!status.clock_wait.empty()) {
    out["clock_wait"] = status.clock_wait;
  }
  std::string text = dump(out);
  text.back() = ',';
  text += "\"limits\":[";
  for (const node::LimitView& limit : status.limits) {
    text += &limit == status.limits.data() ? "" : ",";
    text += dump(limit_view_json(limit));
  }
  return text + "],\"events\":" + dump(events_json(status)["events"]) + "}";
}

std::optional<ordered_json> buckets_json(const node::StatusView& status, std::string_view limit) {
  for (const node::LimitView& view : status.limits) {
    if (view.spec.name == limit) {
      ordered_json out = limit_view_json(view);
      if (status.breakers && bucket::has_shares(bucket::kind_of(view.spec))) {
        out["breakers"] = breakers_json(*status.breakers);
      }
      return out;
    }
  }
  return std::nullopt;
}

ordered_json key_terms_json(const bucket::KeyTerms& terms, bucket::Window window) {
  ordered_json out = ordered_json::object();
  if (terms.sets_rate()) {
    out["rate"] = rate_text(terms.rate);
    out["burst"] = terms.burst.as_double();
  }
  if (terms.sets_rate() && !terms.blocked() && window != bucket::Window::kNone) {
    out["window"] = window_text(window);
  }
  if (terms.in_flight > 0) {
    out["in_flight"] = terms.in_flight;
  }
  if (terms.exempt) {
    out["exempt"] = true;
  }
  if (!terms.plan.empty()) {
    out["plan"] = terms.plan;
  }
  add_key_start(out, *terms.start);
  return out;
}

ordered_json layer_json(const node::OverrideRule& layer, bucket::Window window,
                        std::span<const std::string> missing_plans) {
  ordered_json out = key_terms_json(*layer.terms, window);
  if (std::ranges::find(missing_plans, layer.terms->plan) != missing_plans.end()) {
    out["plan_missing"] = true;
  }
  out["author"] = layer.author;
  out["reason"] = layer.reason;
  out["expires_ms"] = layer.expires_ms;
  if (layer.layer != node::KeyLayer::kNone) {
    out["layer"] = node::layer_name(layer.layer);
  }
  return out;
}

ordered_json layers_json(const node::KeyLayers& layers, bucket::Window window,
                         std::span<const std::string> missing_plans) {
  ordered_json out = ordered_json::array();
  for (auto layer = layers.rbegin(); layer != layers.rend(); ++layer) {
    out.push_back(layer_json(*layer, window, missing_plans));
  }
  return out;
}

ordered_json override_json(const node::Override& override_) {
  const auto amount = [](const std::optional<base::Tokens>& tokens) {
    return tokens ? ordered_json(tokens->as_double()) : ordered_json();
  };
  const node::OverrideRule& rule = override_.rule;
  ordered_json out;
  out["limit"] = override_.limit;
  if (rule.terms) {
    out["key"] = override_.key;
    out.update(layer_json(rule, override_.window, override_.missing_plans));
    if (!override_.layers.empty()) {
      out["layers"] = layers_json(override_.layers, override_.window, override_.missing_plans);
    }
    return out;
  }
  out["node"] = override_.node.empty() ? ordered_json() : ordered_json(override_.node);
  out["pin"] = amount(rule.pin);
  out["min"] = amount(rule.min);
  out["max"] = amount(rule.max);
  out["freeze"] = rule.freeze;
  out["no_lend"] = rule.no_lend;
  out["no_borrow"] = rule.no_borrow;
  out["author"] = rule.author;
  out["reason"] = rule.reason;
  out["expires_ms"] = rule.expires_ms;
  return out;
}

ordered_json refused_json(const std::string& limit, const node::RefusedReport& report) {
  ordered_json out;
  out["limit"] = limit;
  out["keys"] = ordered_json::array();
  for (const node::RefusedKey& one : report.keys) {
    out["keys"].push_back({{"key", one.key},
                           {"refused", one.refused},
                           {"at_least", one.refused - std::min(one.refused, one.over)}});
    if (one.key.size() > bucket::HeavyHitters::kTextMax) {
      out["keys"].back()["cut"] = true;
    }
  }
  return out;
}

ordered_json done_json(const node::Done& done) {
  return {{"version", done.version}, {"laggards", done.laggards}};
}

ordered_json keys_json(std::span<const KeyHolder> members) {
  ordered_json out;
  out["members"] = ordered_json::array();
  for (const KeyHolder& member : members) {
    ordered_json one;
    one["name"] = member.name;
    one["state"] = member.state;
    one["keys"] = member.keys;
    one["accepts_plain"] = member.accepts_plain;
    one["connection"] = member.connection ? ordered_json(*member.connection) : ordered_json();
    out["members"].push_back(std::move(one));
  }
  return out;
}

std::string dump(const ordered_json& value) {
  return base::escaped_lines(value.dump(-1, ' ', false, ordered_json::error_handler_t::replace));
}

}  // namespace brigade::api
