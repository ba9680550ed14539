#include "cli/status_text.h"

#include <algorithm>
#include <cmath>
#include <cstdint>
#include <functional>
#include <map>

#include "cli/adaptation_table.h"
#include "cli/cluster_health.h"
#include "cli/server_load.h"
#include "cli/show_tables.h"
#include "cli/table.h"
#include "cli/verdict.h"

namespace brigade::cli {
namespace {

constexpr std::size_t kNodesShown = 10;  // in a table of the short status

std::string number_cell(const json& object, const char* key) {
  return at(object, key).is_number() ? number_text(number_at(object, key)) : "-";
}

// "eu-1/a", "eu-1", "-".
std::string place(const json& object) {
  const std::string region = text_at(object, "region");
  const std::string zone = text_at(object, "zone");
  return or_dash(region + (zone.empty() ? "" : "/" + zone));
}

std::string node_line(const json& status) {
  const json& node = at(status, "node");
  const json& cluster = at(status, "cluster");
  const std::string where = place(node);
  const std::string version = text_at(node, "version");
  return printable("node " + text_at(node, "name") + (where == "-" ? "" : " in " + where) +
                   ", cluster " + text_at(cluster, "name") + ", up " +
                   span_text(number_at(node, "uptime_s")) +
                   (version.empty() ? "" : ", version " + version) +
                   (at(cluster, "version").is_number()
                        ? ", cluster version " + number_cell(cluster, "version")
                        : "")) +
         '\n';
}

// What gossip thinks of it; a live one may have been told to hand its rights back.
std::string state_text(const json& member) {
  const std::string state = text_at(member, "state");
  return state == "alive" && flag_at(member, "draining") ? "draining" : state;
}

std::string busy_text(const json& load) {
  const std::string why = text_at(load, "why_pressed");
  return !flag_at(load, "pressed") ? "-" : why.empty() ? "yes" : "yes: " + why;
}

Table members_table(const std::vector<json>& members) {
  Table table(with_load_columns(
      {{"MEMBER"}, {"STATE"}, {"VOTES", Align::kRight}, {"PEER"}, {"REDIS"}, {"HTTP"}, {"PLACE"}},
      {{"OFFERED/S", Align::kRight}, {"BUSY"}}));
  static const json kGone;
  for (const json& member : members) {
    const json& addresses = at(member, "addresses");
    const std::string state = text_at(member, "state");
    const json& load = state == "dead" || state == "left" ? kGone : at(member, "load");
    table.row(with_load_cells(
        {text_at(member, "name"), state_text(member),
         is_guest(member) ? "-" : number_cell(member, "votes"), or_dash(text_at(addresses, "peer")),
         or_dash(text_at(addresses, "redis")), or_dash(text_at(addresses, "http")), place(member)},
        load, {number_cell(load, "offered_per_s"), busy_text(load)}));
  }
  return table;
}

// Whose program keeps the cluster from its next version.
std::string older_programs(const std::vector<json>& members) {
  double newest = 0;
  for (const json& member : members) {
    newest = std::max(newest, number_at(member, "cluster_version"));
  }
  std::string text;
  std::vector<std::string> guests;
  for (const json& member : members) {
    if (has_left_for_good(member) || number_at(member, "cluster_version") >= newest) {
      continue;
    }
    if (is_guest(member)) {
      guests.push_back(text_at(member, "name"));
    } else {
      text += printable(text_at(member, "name") +
                        " has an older program: the cluster version cannot rise until that node is "
                        "upgraded or removed") +
              '\n';
    }
  }
  if (!guests.empty()) {
    text += printable("an older program on " + guests_text(guests.size()) + ", such as " +
                      guests.front() + ", keeps the cluster version from rising") +
            '\n';
  }
  return text;
}

Table shards_table(const std::vector<json>& shards) {
  Table table({{"SHARD", Align::kRight},
               {"LEADER"},
               {"TERM", Align::kRight},
               {"LEADER FOR", Align::kRight},
               {"VOTERS"},
               {"LEARNERS"},
               {"OUTGOING"},
               {"COMMIT", Align::kRight},
               {"APPLIED", Align::kRight}});
  for (const json& shard : shards) {
    const std::string leader = text_at(shard, "leader");
    table.row(
        {number_cell(shard, "id"), leader.empty() ? "none" : leader, number_cell(shard, "term"),
         leader.empty() ? "-" : span_text(number_at(shard, "leader_since_s")),
         or_dash(joined(texts_at(shard, "voters"))), or_dash(joined(texts_at(shard, "learners"))),
         or_dash(joined(texts_at(shard, "outgoing"))), number_cell(shard, "commit"),
         number_cell(shard, "applied")});
  }
  return table;
}

Table fairness_table(const std::vector<json>& limits) {
  Table table({{"FAIRNESS OF"},
               {"POLICY"},
               {"JAIN", Align::kRight},
               {"MAX-MIN GAP", Align::kRight},
               {"LEND BALANCE", Align::kRight}});
  for (const json& limit : limits) {
    const json& fairness = at(limit, "fairness");
    if (fairness.is_object() && at(limit, "spread") != false) {  // one owner is fair to all
      table.row({text_at(limit, "name"), text_at(fairness, "policy"), number_cell(fairness, "jain"),
                 number_cell(fairness, "max_min_gap"), number_cell(fairness, "lend_balance")});
    }
  }
  return table;
}

// Empty until a client has used CL.THROTTLE.
std::string throttle_text(const json& throttle, std::size_t most) {
  Table table({{"CL.THROTTLE AT"},
               {"OFFERED/S", Align::kRight},
               {"ADMITTED", Align::kRight},
               {"REFUSED", Align::kRight}});
  const auto asked_at = [](const json& node) {
    return number_at(node, "admitted_total") + number_at(node, "refused_total");
  };
  std::vector<json> nodes = list_at(throttle, "buckets");
  std::string cut;
  if (nodes.size() > most) {
    cut =
        "the " + std::to_string(most) + " busiest of " + std::to_string(nodes.size()) + " nodes\n";
    std::ranges::stable_sort(nodes, std::greater{}, asked_at);
    nodes.resize(most);
  }
  double asked = 0;
  for (const json& node : nodes) {
    asked += asked_at(node);
    table.row({text_at(node, "node"), number_cell(node, "offered_per_s"),
               number_cell(node, "admitted_total"), number_cell(node, "refused_total")});
  }
  return asked > 0 ? '\n' + table.text() + cut : "";
}

std::string holdup_text(const json& limit) {
  std::string text = pause_text(limit);
  if (const double waiting = number_at(at(limit, "waiting"), "requests"); waiting > 0) {
    text += (text.empty() ? "" : ", ") + number_text(waiting) + " waiting";
  }
  return text;
}

// Each limit as declared, with the sums over its nodes.
Table traffic_table(const std::vector<json>& limits) {
  std::vector<Column> columns{{"LIMIT"}, {"MODE"}, {"PER"}};
  for (const char* title : {"RATE", "BURST", "OFFERED/S", "ADMITTED", "REFUSED", "BORROWED"}) {
    columns.push_back({title, Align::kRight});
  }
  columns.push_back({"KIND"});
  const bool holds_up =
      std::ranges::any_of(limits, [](const json& one) { return !holdup_text(one).empty(); });
  if (holds_up) {
    columns.push_back({"STATE"});
  }
  Table table(std::move(columns));
  for (const json& limit : limits) {
    const bool lacks_rate = text_at(limit, "rate") == "none";
    std::vector<std::string> cells{
        text_at(limit, "name"),
        text_at(limit, "mode") + (flag_at(limit, "shadow") ? ", shadow" : ""),
        or_dash(text_at(limit, "per")), lacks_rate ? "-" : or_dash(text_at(limit, "rate")),
        lacks_rate ? "-" : number_cell(at(limit, "configured"), "burst")};
    for (const char* key : {"offered_per_s", "admitted_total", "refused_total", "borrowed_total"}) {
      double sum = 0;
      for (const json& bucket : list_at(limit, "buckets")) {
        sum += number_at(bucket, key);
      }
      cells.push_back(list_at(limit, "buckets").empty() ? "-"
                                                        : number_text(std::round(10 * sum) / 10));
    }
    cells.push_back(kind_text(limit));
    if (holds_up) {
      cells.push_back(or_dash(holdup_text(limit)));
    }
    table.row(std::move(cells));
  }
  return table;
}

std::string paragraph_of(const Table& table) {
  return table.empty() ? "" : '\n' + table.text();
}

std::string region_warnings(const std::vector<json>& shards) {
  std::map<std::string, std::vector<std::string>> needs;
  for (const json& shard : shards) {
    if (shard.contains("needs_region")) {
      needs[text_at(shard, "needs_region")].push_back(number_cell(shard, "id"));
    }
  }
  std::string text;
  for (const auto& [region, ids] : needs) {
    text += printable("warning: losing " +
                      (region.empty() ? "the nodes without --region" : "region " + region) +
                      " would stop " + (ids.size() == 1 ? "shard " : "shards ") + joined(ids) +
                      "; voters spread by themselves once three regions have nodes") +
            '\n';
  }
  return text;
}

// `text` tells of the limits that the node has.
std::string as_far_as_known(const json& status, const std::string& text) {
  if (!flag_at(status, "limits_incomplete")) {
    return text;
  }
  const std::string lacks = printable(lacks_limits_text(text_at(at(status, "node"), "name")));
  return list_at(status, "limits").empty() ? lacks + '\n' : lacks + ", only these:\n" + text;
}

std::string brief_limits(const json& status) {
  const auto& limits = list_at(status, "limits");
  if (limits.empty()) {
    return limits_text(limits);
  }
  std::string text = traffic_table(limits).text();
  if (const auto total = static_cast<std::size_t>(number_at(status, "limits_total"));
      total > limits.size()) {
    text += "the " + std::to_string(limits.size()) + " busiest of " + std::to_string(total) +
            " limits\n";
  }
  return text + paragraph_of(adaptation_table(limits));
}

// Of many members, those that need attention are kept.
std::string brief_members(std::vector<json> members) {
  const std::size_t total = members.size();
  const std::string older = older_programs(members);
  const auto busy = std::ranges::count_if(members, [](const json& one) {
    return is_guest_and_well(one) && flag_at(at(one, "load"), "pressed");
  });
  const std::size_t well = std::erase_if(members, is_guest_and_well);
  if (members.size() > kNodesShown) {
    std::ranges::stable_partition(members, needs_attention);
  }
  std::ranges::stable_partition(members, std::not_fn(is_guest));
  members.resize(std::min(members.size(), kNodesShown));
  std::string text = members_table(members).text();
  if (members.size() + well < total) {
    text += std::to_string(kNodesShown) + " of " + std::to_string(total) + " members\n";
  } else if (well > 0) {
    text += "and " + guests_text(well) +
            (busy > 0 ? ", " + std::to_string(busy) + " busy\n" : " without trouble\n");
  }
  return text + older;
}

}  // namespace

std::string members_text(const std::vector<json>& members) {
  return members_table(members).text() + older_programs(members);
}

std::string shards_text(const std::vector<json>& shards) {
  std::string text = shards_table(shards).text();
  for (const json& shard : shards) {
    for (const json& one : list_at(shard, "problems")) {
      text += printable("shard " + number_cell(shard, "id") + " on " + text_at(one, "member") +
                        ": " + text_at(one, "problem")) +
              '\n';
    }
  }
  return text + region_warnings(shards);
}

std::string status_text(const json& status) {
  return node_line(status) + verdict_text(status) + region_warnings(list_at(status, "shards")) +
         '\n' + as_far_as_known(status, brief_limits(status)) +
         throttle_text(at(status, "throttle"), kNodesShown) + '\n' +
         brief_members(remaining_members(status)) +
         "\n`brigade status --all` adds each node's buckets, fairness and the shards\n";
}

std::string whole_status_text(const json& status) {
  const auto& limits = list_at(status, "limits");
  return node_line(status) + verdict_text(status) + '\n' +
         as_far_as_known(status, limits_text(limits)) + all_buckets_text(limits) +
         paragraph_of(fairness_table(limits)) + throttle_text(at(status, "throttle"), SIZE_MAX) +
         '\n' + members_text(list_at(at(status, "cluster"), "members")) + '\n' +
         shards_text(list_at(status, "shards"));
}

}  // namespace brigade::cli
