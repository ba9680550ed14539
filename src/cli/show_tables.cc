#include "cli/show_tables.h"

#include <algorithm>
#include <cmath>
#include <map>

#include "cli/adaptation_table.h"
#include "cli/cluster_health.h"
#include "cli/rate_unit.h"
#include "cli/table.h"

namespace brigade::cli {
namespace {

constexpr auto kLeft = Align::kLeft;
constexpr auto kRight = Align::kRight;

std::string number(const json& object, const char* key) {
  return at(object, key).is_number() ? number_text(number_at(object, key)) : "-";
}

// In the unit of the limit's own rate, a share's too.
RateUnit limit_unit(const json& limit) {
  return unit_of(number_at(at(limit, "configured"), "rate_per_s"));
}
std::string rate(const json& object, RateUnit unit) {
  return at(object, "rate_per_s").is_number() ? rate_text(number_at(object, "rate_per_s"), unit)
                                              : "-";
}

// The ledger of a limit whose rate adapts keeps the ceiling. A quota that returns all at once, or
// at a rate like 1/365d, would read as 0/s: it is shown as declared.
std::string effective_rate(const json& limit, const json& effective) {
  const json& now = at(at(limit, "adapt"), "now");
  if (now.is_object() && !at(limit, "slots").is_object()) {
    return rate_text(number_at(now, "limit"), limit_unit(limit));
  }
  constexpr double kRounding = 1e-4;  // shares are rounded down
  const double configured = number_at(at(limit, "configured"), "rate_per_s");
  const bool as_declared =
      at(effective, "rate_per_s").is_number() &&
      std::abs(number_at(effective, "rate_per_s") - configured) <= kRounding * configured;
  const std::string declared = text_at(limit, "rate");
  return !declared.empty() && (as_declared || at(limit, "window").is_string())
             ? declared
             : rate(effective, limit_unit(limit));
}

// No node has a share of it.
bool is_elsewhere(const json& limit) {
  const json& spread = at(limit, "spread");
  return spread.is_boolean() && !spread.get<bool>();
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
  return printable(
             "node " + text_at(node, "name") + (where == "-" ? "" : " in " + where) + ", cluster " +
             text_at(cluster, "name") + ", up " + span_text(number_at(node, "uptime_s")) +
             (version.empty() ? "" : ", version " + version) +
             (at(cluster, "version").is_number() ? ", cluster version " + number(cluster, "version")
                                                 : "")) +
         '\n';
}

// What gossip thinks of it; a live one may have been told to hand its rights back.
std::string state_text(const json& member) {
  const std::string state = text_at(member, "state");
  return state == "alive" && flag_at(member, "draining") ? "draining" : state;
}

Table members_table(const std::vector<json>& members) {
  Table table({{"MEMBER", kLeft},
               {"STATE", kLeft},
               {"VOTES", kRight},
               {"PEER", kLeft},
               {"REDIS", kLeft},
               {"HTTP", kLeft},
               {"PLACE", kLeft},
               {"CPU", kRight},
               {"MEMORY", kRight},
               {"P99 MS", kRight},
               {"OFFERED/S", kRight},
               {"BUSY", kLeft}});
  static const json kGone;
  for (const json& member : members) {
    const json& addresses = at(member, "addresses");
    const std::string state = text_at(member, "state");
    const json& load = state == "dead" || state == "left" ? kGone : at(member, "load");
    table.row(
        {text_at(member, "name"), state_text(member), number(member, "votes"),
         or_dash(text_at(addresses, "peer")), or_dash(text_at(addresses, "redis")),
         or_dash(text_at(addresses, "http")), place(member),
         at(load, "cpu").is_number() ? percent_text(number_at(load, "cpu")) : "-",
         at(load, "memory_bytes").is_number() ? bytes_text(number_at(load, "memory_bytes")) : "-",
         number(load, "request_ms_p99"), number(load, "offered_per_s"),
         flag_at(load, "pressed") ? "yes" : "-"});
  }
  return table;
}

Table shards_table(const std::vector<json>& shards) {
  Table table({{"SHARD", kRight},
               {"LEADER", kLeft},
               {"TERM", kRight},
               {"LEADER FOR", kRight},
               {"VOTERS", kLeft},
               {"LEARNERS", kLeft},
               {"OUTGOING", kLeft},
               {"COMMIT", kRight},
               {"APPLIED", kRight}});
  for (const json& shard : shards) {
    const std::string leader = text_at(shard, "leader");
    table.row({number(shard, "id"), leader.empty() ? "none" : leader, number(shard, "term"),
               leader.empty() ? "-" : span_text(number_at(shard, "leader_since_s")),
               or_dash(joined(texts_at(shard, "voters"))),
               or_dash(joined(texts_at(shard, "learners"))),
               or_dash(joined(texts_at(shard, "outgoing"))), number(shard, "commit"),
               number(shard, "applied")});
  }
  return table;
}

Table limits_table(const std::vector<json>& limits) {
  Table table({{"LIMIT", kLeft},
               {"MODE", kLeft},
               {"PER", kLeft},
               {"RATE", kRight},
               {"BURST", kRight},
               {"EFF. RATE", kRight},
               {"EFF. BURST", kRight},
               {"SHARD", kRight},
               {"POOL LEVEL", kRight}});
  for (const json& limit : limits) {
    static const json kNoTokens;
    const bool only_slots = text_at(limit, "rate") == "none";
    const json& configured = only_slots ? kNoTokens : at(limit, "configured");
    const json& effective = only_slots ? kNoTokens : at(limit, "effective");
    const RateUnit unit = limit_unit(limit);
    table.row({text_at(limit, "name"),
               text_at(limit, "mode") + (flag_at(limit, "shadow") ? ", shadow" : "") +
                   (text_at(limit, "overdraft") == "charge" ? ", charge" : ""),
               or_dash(text_at(limit, "per")),
               // As it was declared.
               at(limit, "rate").is_string() && !only_slots ? text_at(limit, "rate")
                                                            : rate(configured, unit),
               number(configured, "burst"), effective_rate(limit, effective),
               number(effective, "burst"), number(limit, "shard"),
               number_at(at(limit, "pool"), "size") > 0 || !is_elsewhere(limit)
                   ? number(at(limit, "pool"), "level")
                   : "-"});
  }
  return table;
}

Table fairness_table(const std::vector<json>& limits) {
  Table table({{"FAIRNESS OF", kLeft},
               {"POLICY", kLeft},
               {"JAIN", kRight},
               {"MAX-MIN GAP", kRight},
               {"LEND BALANCE", kRight}});
  for (const json& limit : limits) {
    const json& fairness = at(limit, "fairness");
    if (fairness.is_object() && !is_elsewhere(limit)) {  // who decides for all is fair to all
      table.row({text_at(limit, "name"), text_at(fairness, "policy"), number(fairness, "jain"),
                 number(fairness, "max_min_gap"), number(fairness, "lend_balance")});
    }
  }
  return table;
}

// `limit` is a column of its own when `named`.
void add_buckets(Table& table, const json& limit, bool named) {
  for (const json& bucket : list_at(limit, "buckets")) {
    std::vector<std::string> cells;
    if (named) {
      cells.push_back(text_at(limit, "name"));
    }
    cells.push_back(text_at(bucket, "node"));
    const bool holds = !is_elsewhere(limit) || number_at(bucket, "size") > 0;
    cells.push_back(holds ? rate(bucket, limit_unit(limit)) : "-");
    for (const char* key : {"size", "level", "lent_total", "borrowed_total"}) {
      cells.push_back(holds ? number(bucket, key) : "-");
    }
    for (const char* key : {"admitted_total", "refused_total", "would_refuse_total"}) {
      cells.push_back(number(bucket, key));
    }
    table.row(std::move(cells));
  }
}

// Whether a limit is in shadow, or was.
bool has_shadow(const std::vector<json>& limits) {
  return std::any_of(limits.begin(), limits.end(), [](const json& limit) {
    const auto& buckets = list_at(limit, "buckets");
    return flag_at(limit, "shadow") ||
           std::any_of(buckets.begin(), buckets.end(), [](const json& bucket) {
             return number_at(bucket, "would_refuse_total") > 0;
           });
  });
}

// Without `shadow` it has no column for what would be refused.
Table buckets_table(bool named, bool shadow) {
  std::vector<Column> columns;
  if (named) {
    columns.push_back({"BUCKET", kLeft});
  }
  columns.push_back({"NODE", kLeft});
  for (const char* title : {"RATE", "SIZE", "LEVEL", "LENT", "BORROWED", "ADMITTED", "REFUSED"}) {
    columns.push_back({title, kRight});
  }
  if (shadow) {
    columns.push_back({"WOULD REFUSE", kRight});
  }
  return Table(std::move(columns));
}

// Empty until a client has used CL.THROTTLE.
std::string throttle_text(const json& throttle) {
  Table table({{"CL.THROTTLE AT", kLeft},
               {"OFFERED/S", kRight},
               {"ADMITTED", kRight},
               {"REFUSED", kRight}});
  double asked = 0;
  for (const json& node : list_at(throttle, "buckets")) {
    asked += number_at(node, "admitted_total") + number_at(node, "refused_total");
    table.row({text_at(node, "node"), number(node, "offered_per_s"), number(node, "admitted_total"),
               number(node, "refused_total")});
  }
  const auto older = texts_at(throttle, "uncounted");
  const std::string note =
      older.empty() ? "" : printable("not counted on " + joined(older) + " (older program)") + '\n';
  return asked > 0 ? '\n' + table.text() + note : "";
}

}  // namespace

// Below the table: whose program keeps the cluster from its next version.
std::string members_text(const std::vector<json>& members) {
  double newest = 0;
  for (const json& member : members) {
    newest = std::max(newest, number_at(member, "cluster_version"));
  }
  std::string text = members_table(members).text();
  for (const json& member : members) {
    const bool gone = text_at(member, "state") == "left" && number_at(member, "votes") == 0;
    if (!gone && number_at(member, "cluster_version") < newest) {
      text += printable(text_at(member, "name") +
                        " has an older program: the cluster version cannot rise until that node is "
                        "upgraded or removed") +
              '\n';
    }
  }
  return text;
}

std::string shards_text(const std::vector<json>& shards) {
  std::string text = shards_table(shards).text();
  std::map<std::string, std::vector<std::string>> needs;
  for (const json& shard : shards) {
    if (shard.contains("needs_region")) {
      needs[text_at(shard, "needs_region")].push_back(number(shard, "id"));
    }
    for (const json& one : list_at(shard, "problems")) {
      text += printable("shard " + number(shard, "id") + " on " + text_at(one, "member") + ": " +
                        text_at(one, "problem")) +
              '\n';
    }
  }
  for (const auto& [region, ids] : needs) {
    text += printable("warning: losing " +
                      (region.empty() ? "the nodes without --region" : "region " + region) +
                      " would stop " + (ids.size() == 1 ? "shard " : "shards ") + joined(ids) +
                      "; voters spread by themselves once three regions have nodes") +
            '\n';
  }
  return text;
}

std::string limits_text(const std::vector<json>& limits) {
  if (limits.empty()) {
    return "no limits; declare some with `brigade limit apply FILE`\n";
  }
  const Table adaptation = adaptation_table(limits);
  return limits_table(limits).text() + (adaptation.empty() ? "" : '\n' + adaptation.text());
}

// The first ones: --json has all that nodes remember.
std::string refused_text(const json& answer) {
  constexpr std::size_t kShown = 20;
  Table table({{"KEY", kLeft}, {"REFUSED", kRight}, {"AT LEAST", kRight}});
  const auto& keys = list_at(answer, "keys");
  bool has_cut_key = false;
  for (std::size_t i = 0; i < std::min(keys.size(), kShown); ++i) {
    const std::string key = text_at(keys[i], "key");
    const std::string shown = shown_key(key);
    has_cut_key = has_cut_key || shown != printable_key(key);
    table.row({shown, number(keys[i], "refused"), number(keys[i], "at_least")});
  }
  if (table.empty()) {
    return "no key was refused in the last 10 minutes\n";
  }
  return table.text() +
         (has_cut_key ? "long keys are cut at `...`; --json shows up to 1024 bytes of each\n" : "");
}

std::string buckets_text(const json& limit) {
  const json& pool = at(limit, "pool");
  Table table = buckets_table(false, has_shadow({limit}));
  add_buckets(table, limit, false);
  const std::string held =
      is_elsewhere(limit) ? "kept by shard leaders; what each node was asked for:\n\n"
                          : "pool: rate " + rate(pool, limit_unit(limit)) + ", size " +
                                number(pool, "size") + ", level " + number(pool, "level") + "\n\n";
  return limits_text({limit}) + "\n" + held + (table.empty() ? "no buckets\n" : table.text());
}

std::string status_text(const json& status) {
  const auto& limits = list_at(status, "limits");
  std::string out = node_line(status);
  out += '\n' + members_text(list_at(at(status, "cluster"), "members"));
  for (const json& member : list_at(at(status, "cluster"), "members")) {
    for (const std::string& trouble : troubles_of(member)) {
      out += "warning: " + trouble + '\n';
    }
  }
  out += '\n' + shards_text(list_at(status, "shards"));
  out += throttle_text(at(status, "throttle"));
  out += '\n' + limits_text(limits);
  const auto total = static_cast<std::size_t>(number_at(status, "limits_total"));
  if (total > limits.size()) {
    return out + "the " + std::to_string(limits.size()) + " busiest of " + std::to_string(total) +
           " limits; `brigade status --all` shows all, `brigade buckets LIMIT` one\n";
  }
  Table buckets = buckets_table(true, has_shadow(limits));
  for (const json& limit : limits) {
    add_buckets(buckets, limit, true);
  }
  if (!buckets.empty()) {
    out += '\n' + buckets.text();
  }
  const Table fairness = fairness_table(limits);
  return fairness.empty() ? out : out + '\n' + fairness.text();
}

}  // namespace brigade::cli
