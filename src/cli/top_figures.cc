#include "cli/top_figures.h"

#include <algorithm>
#include <array>
#include <functional>
#include <map>
#include <tuple>
#include <utility>

#include "cli/cluster_health.h"

namespace brigade::cli {
namespace {

using JsonIndex = std::map<std::string, const json*>;

JsonIndex indexed(const std::vector<json>& list, const char* key) {
  JsonIndex index;
  for (const json& one : list) {
    index[text_at(one, key)] = &one;
  }
  return index;
}

const json& found_in(const JsonIndex& list, const std::string& name) {
  static const json kNone;
  const auto found = list.find(name);
  return found == list.end() ? kNone : *found->second;
}

// How much a total grew; a node that started again counts from zero.
double growth(const json& before, const json& now, const char* key) {
  const double then = number_at(before, key);
  const double counted = number_at(now, key);
  return !at(before, key).is_number() || counted < then ? 0 : counted - then;
}

using Pressure = std::tuple<double, double, double, double>;
struct Pressed {
  json limit;
  bool idle = false;
  Pressure order;  // the higher, the further up
};

Pressed measured_limit(const json& before, const json& now, double seconds, const json& hour) {
  constexpr std::array<std::pair<const char*, const char*>, 5> kRates{
      {{"admitted_total", "admitted_per_s"},
       {"refused_total", "refused_per_s"},
       {"would_refuse_total", "would_refuse_per_s"},
       {"lent_total", "lent_per_s"},
       {"borrowed_total", "borrowed_per_s"}}};
  const JsonIndex nodes = indexed(list_at(before, "buckets"), "node");
  std::map<std::string, double> rates;
  double undecided = 0;  // requests, not tokens
  for (const json& bucket : list_at(now, "buckets")) {
    for (const auto& [total, rate] : kRates) {
      const double more = growth(found_in(nodes, text_at(bucket, "node")), bucket, total);
      rates[rate] += seconds > 0 ? more / seconds : 0;
    }
    const double more = growth(at(found_in(nodes, text_at(bucket, "node")), "requests"),
                               at(bucket, "requests"), "undecided_total");
    undecided += seconds > 0 ? more / seconds : 0;
  }
  // The nodes have admitted what a gate refuses.
  for (const json& ceiling : list_at(now, "ceilings")) {
    for (const json& gate : list_at(ceiling, "gates")) {
      const double gated = number_at(gate, "refused_per_s");
      rates[flag_at(now, "shadow") ? "would_refuse_per_s" : "refused_per_s"] += gated;
      rates["admitted_per_s"] = std::max(0.0, rates["admitted_per_s"] - gated);
    }
  }
  const double refused = rates["refused_per_s"];
  // What a limit in shadow would refuse is let through, and counted apart.
  const double offered = rates["admitted_per_s"] + refused + rates["would_refuse_per_s"];
  const double declared = number_at(at(now, "effective"), "rate_per_s");
  const bool has_one_rate = !at(now, "per").is_string() && declared > 0;
  json limit;
  for (const char* key : {"name", "kind", "mode", "per", "shadow", "rate"}) {
    limit[key] = at(now, key);
  }
  for (const char* key : {"slots", "adapt", "ceilings", "waiting", "pause"}) {
    if (at(now, key).is_structured()) {
      limit[key] = at(now, key);
    }
  }
  limit["burst"] = at(at(now, "configured"), "burst");
  limit["offered_per_s"] = offered;
  for (const auto& [total, rate] : kRates) {
    limit[rate] = rates[rate];
  }
  if (undecided > 0) {
    limit["undecided_per_s"] = undecided;
  }
  limit["pressure"] = has_one_rate ? json(offered / declared) : json();
  limit["last_hour"] = hour;
  const double waiting = number_at(at(now, "waiting"), "requests");
  return {.limit = limit,
          .idle = offered <= 0 && undecided <= 0 && waiting <= 0 && !now.contains("pause") &&
                  !hour.is_object() && number_at(at(now, "slots"), "in_use") <= 0,
          .order = {refused + undecided, waiting, has_one_rate ? offered / declared : 0, offered}};
}

// The rates of CL.THROTTLE. Null: it had no requests in the last hour.
json measured_throttle(const json& before, const json& now, double seconds, const json& history) {
  Pressed one =
      measured_limit(at(before, "throttle"), at(now, "throttle"), seconds, at(history, "throttle"));
  if (one.idle) {
    return {};
  }
  json throttle;
  for (const char* key :
       {"name", "offered_per_s", "admitted_per_s", "refused_per_s", "last_hour"}) {
    throttle[key] = std::move(one.limit[key]);
  }
  return throttle;
}

// What needs somebody comes first.
int rank_of(const json& member) {
  const std::string state = text_at(member, "state");
  return state == "dead"               ? 0
         : state == "suspect"          ? 1
         : flag_at(member, "draining") ? 2
         : state == "left"             ? 3
                                       : 4;
}

// Without those that left and have no part in any shard.
json members_of(const json& now, const json& history) {
  const JsonIndex seen = indexed(list_at(history, "members"), "id");
  json members = json::array();
  for (const json& member : remaining_members(now)) {
    json one = member;
    const json& known = found_in(seen, text_at(member, "id"));
    const bool same = text_at(known, "state") == text_at(member, "state");
    one["since_ms"] = same ? at(known, "since_ms") : json();
    members.push_back(std::move(one));
  }
  std::stable_sort(members.begin(), members.end(), [](const json& a, const json& b) {
    return std::pair(is_guest(a), rank_of(a)) < std::pair(is_guest(b), rank_of(b));
  });
  return members;
}

json events_of(const json& now, const json& history) {
  std::multimap<double, json, std::greater<>> by_time;
  for (const json* source : {&now, &history}) {
    for (const json& event : list_at(*source, "events")) {
      by_time.emplace(number_at(event, "at_ms"), event);
    }
  }
  json events = json::array();
  for (const auto& [at_ms, event] : by_time) {
    events.push_back(event);
  }
  return events;
}

}  // namespace

json top_figures(const json& before, const json& now, const json& history) {
  const double seconds = (number_at(now, "as_of_ms") - number_at(before, "as_of_ms")) / 1000;
  const JsonIndex earlier = indexed(list_at(before, "limits"), "name");
  const JsonIndex hours = indexed(list_at(history, "limits"), "name");
  std::multimap<Pressure, json, std::greater<>> limits;
  long long idle = 0;
  for (const json& limit : list_at(now, "limits")) {
    const std::string name = text_at(limit, "name");
    Pressed one = measured_limit(found_in(earlier, name), limit, seconds, found_in(hours, name));
    if (one.idle) {
      ++idle;
    } else {
      limits.emplace(one.order, std::move(one.limit));
    }
  }
  const auto& shards = list_at(now, "shards");
  std::size_t broken = 0;
  for (const json& shard : shards) {
    broken += list_at(shard, "problems").size();
  }
  json figures = {{"cluster", text_at(at(now, "cluster"), "name")},
                  {"node", text_at(at(now, "node"), "name")},
                  {"as_of_ms", at(now, "as_of_ms")},
                  {"members", members_of(now, history)},
                  {"leaderless_shards", std::count_if(shards.begin(), shards.end(),
                                                      [](const json& shard) {
                                                        return text_at(shard, "leader").empty();
                                                      })},
                  {"broken_copies", broken},
                  {"limits", json::array()},
                  {"idle_limits", idle},
                  {"events", events_of(now, history)}};
  if (const auto total = static_cast<long long>(number_at(now, "limits_total"));
      total > std::ssize(list_at(now, "limits"))) {
    // The node listed only its busiest limits. Its history counts those of the last hour.
    const auto shown = static_cast<long long>(limits.size());
    const auto asked =
        std::clamp(static_cast<long long>(number_at(history, "limits_total")), shown, total);
    figures["idle_limits"] = total - asked;
    figures["unlisted_limits"] = asked - shown;
  }
  if (const json& up = at(at(now, "node"), "uptime_s"); up.is_number() && up < 3600) {
    figures["idle_since_start"] = true;  // its history is shorter than an hour
  }
  if (flag_at(now, "limits_incomplete")) {
    figures["limits_incomplete"] = true;
  }
  if (now.contains("clock_wait")) {
    figures["clock_wait"] = at(now, "clock_wait");
  }
  if (const auto absent = absent_voters(now); !absent.empty()) {
    figures["absent_voters"] = absent;
  }
  if (json throttle = measured_throttle(before, now, seconds, history); throttle.is_object()) {
    figures["throttle"] = std::move(throttle);
  }
  for (auto& [order, limit] : limits) {
    figures["limits"].push_back(std::move(limit));
  }
  return figures;
}

}  // namespace brigade::cli
