#include "cli/plan_listing.h"

#include <algorithm>
#include <cstdint>
#include <map>
#include <tuple>
#include <utility>

#include "api/config/limits_file.h"
#include "api/config/window_fields.h"
#include "api/http/http_plans.h"
#include "cli/answer_text.h"
#include "cli/table.h"
#include "cli/usage_listing.h"
#include "recording/plan_file.h"

namespace brigade::cli {
namespace {

using node::PlanEntry;
using KeysEntries = std::span<const PlanEntry>;

void add_plan_entries(const json& answer, const bucket::LimitSpec& limit,
                      std::vector<PlanEntry>& entries) {
  std::map<std::pair<std::string, std::string>, bucket::KeyStart> starts;
  for (const json& one : list_at(answer, "plans")) {
    const json& day = at(one, "starts_on");
    const auto [start, is_new] = starts.try_emplace(std::pair(
        day.is_number() ? day.dump() : text_at(one, "starts_on"), text_at(one, "time_zone")));
    if (is_new) {
      const auto read = api::read_key_start(start->first.first, start->first.second, limit.window);
      start->second = read ? *read : bucket::KeyStart{.zone = start->first.second};
    }
    const auto time_at = [&](const char* field) {
      return static_cast<std::int64_t>(number_at(one, field));
    };
    entries.push_back({.limit = limit.name,
                       .key = text_at(one, "key") +
                              api::percent_decoded(text_at(one, "encoded_key")).value_or(""),
                       .plan = text_at(one, "plan"),
                       .declared = flag_at(one, "declared"),
                       .blocked = flag_at(one, "blocked"),
                       .ends_ms = time_at("ends_ms"),
                       .start = start->second,
                       .next_plan = text_at(one, "next_plan"),
                       .next_ms = time_at("next_ms"),
                       .trial_plan = text_at(one, "trial_plan"),
                       .trial_ends_ms = time_at("trial_ends_ms")});
  }
}

// Makes the rows of a file from each key's entries.
class PlanRows {
 public:
  explicit PlanRows(const std::vector<bucket::LimitSpec>& limits) {
    for (const bucket::LimitSpec& limit : limits) {
      limits_.push_back(&limit);
      singled_out_.try_emplace(&limit, limit);
    }
  }

  // One row for each plan, or if that would change something, one for each limit.
  std::vector<api::PlanRow> of(KeysEntries entries) {
    std::map<std::string, api::PlanRow> by_plan;
    std::vector<api::PlanRow> by_limit;
    for (const PlanEntry& one : entries) {
      if (!one.plan.empty()) {
        by_limit.push_back({.plan = one.plan,
                            .starts_on = api::starts_on_text(one.start),
                            .time_zone = one.start.zone,
                            .only_in = one.limit});
        api::PlanRow& row = by_plan[one.plan];
        row.plan = one.plan;
        row.starts_on = std::max(row.starts_on, by_limit.back().starts_on);
        row.time_zone = std::max(row.time_zone, one.start.zone);
      }
    }
    std::vector<api::PlanRow> rows;
    std::vector<const bucket::LimitSpec*> reached;
    std::vector<api::PlanRow> gained;  // for the limits in which the key lacks its plan
    bool spares_limit = false;
    for (const auto& [plan, row] : by_plan) {
      for (const api::PlannedTerms& terms : terms_of(row)) {
        const auto known = std::ranges::find(entries, terms.limit->name, &PlanEntry::limit);
        const bucket::KeyStart& start = *terms.terms.start;
        const bool has_plan = known != entries.end() && !known->plan.empty();
        const bool differs = has_plan && (known->plan != plan || known->start != start);
        if (differs || std::ranges::count(reached, terms.limit) > 0) {
          return by_limit;
        }
        reached.push_back(terms.limit);
        if (has_plan) {
          continue;
        }
        if (singled_out_.at(terms.limit).contains(entries.front().key) ||
            (known != entries.end() && api::contradict(known->start, start))) {
          spares_limit = true;
        } else {
          gained.push_back({.plan = plan,
                            .starts_on = api::starts_on_text(start),
                            .time_zone = start.zone,
                            .only_in = terms.limit->name});
        }
      }
      rows.push_back(row);
    }
    by_limit.insert(by_limit.end(), gained.begin(), gained.end());
    return spares_limit ? by_limit : rows;
  }

 private:
  const std::vector<api::PlannedTerms>& terms_of(const api::PlanRow& row) {
    const auto [known, is_new] = terms_.try_emplace(row);
    if (is_new) {
      auto terms = api::terms_by_limit(row, limits_);
      known->second = terms ? std::move(*terms) : std::vector<api::PlannedTerms>();
    }
    return known->second;
  }

  std::vector<const bucket::LimitSpec*> limits_;
  std::map<const bucket::LimitSpec*, api::SingledOutKeys> singled_out_;
  std::map<api::PlanRow, std::vector<api::PlannedTerms>> terms_;
};

std::string plan_remarks(const PlanEntry& one) {
  const auto time = [](std::int64_t ms) { return utc_text(static_cast<double>(ms), "%F %R UTC"); };
  std::vector<std::string> parts;
  const auto add = [&](bool has, const auto& text) {
    if (has) {
      parts.emplace_back(text());
    }
  };
  add(one.blocked, [] { return "blocked"; });
  add(!one.trial_plan.empty(),
      [&] { return "trial of " + one.trial_plan + " until " + time(one.trial_ends_ms); });
  add(one.ends_ms != 0, [&] { return "ends " + time(one.ends_ms); });
  add(!one.next_plan.empty(), [&] { return one.next_plan + " from " + time(one.next_ms); });
  add(one.declared, [] { return "from the limit's keys"; });
  return joined(parts);
}

// The text of the cell `key`, and of `encoded_key` if the first cannot be read back.
std::pair<std::string, std::string> key_cells(const std::string& key) {
  std::string shown = csv_key(key);
  const bool is_plain = recording::is_plain_key(key) && !shown.starts_with("\"'");
  return {std::move(shown), is_plain ? "" : api::encoded_key(key)};
}

}  // namespace

int fetch_plans(const NodeFlags& flags, ClusterPlans& plans,
                const std::vector<std::string>& queries) {
  const auto keep_limits = [&](const std::string& answer) {
    auto limits = api::read_served_limits(answer, "the node's answer");
    if (limits) {
      plans.limits = std::move(*limits);
    }
    return limits ? Outcome() : failed_file(limits.error());
  };
  int code = run(flags, {.ask = {.target = "/v1/limits?format=yaml"}, .show_raw = keep_limits});
  std::erase_if(plans.limits, [](const bucket::LimitSpec& one) { return !one.per_key; });
  std::ranges::sort(plans.limits, {}, &bucket::LimitSpec::name);
  // One answer about all limits could be too large.
  for (const bucket::LimitSpec& limit : plans.limits) {
    const std::string target = "/v1/plans?limit=" + percent_encoded(limit.name);
    for (std::size_t i = 0; code == kOk && !limit.plans.empty() && i < queries.size(); ++i) {
      json answer;
      code = fetch(flags, {.target = target + queries[i]}, answer);
      add_plan_entries(answer, limit, plans.entries);
    }
  }
  // A key may be in two answers.
  const auto identity = [](const PlanEntry& one) { return std::tie(one.key, one.limit); };
  std::ranges::stable_sort(plans.entries, {}, identity);
  plans.entries.erase(std::ranges::unique(plans.entries, {}, identity).begin(),
                      plans.entries.end());
  return code;
}

std::span<const PlanEntry> entries_of(std::span<const PlanEntry> entries, const std::string& key) {
  const auto found = std::ranges::equal_range(entries, key, {}, &PlanEntry::key);
  return {found.begin(), found.end()};
}

std::string plans_table(const ClusterPlans& plans) {
  Table table({{"KEY"}, {"PLAN"}, {"STARTS ON"}, {"TIME ZONE"}, {"LIMITS"}, {"NOTES"}});
  for (KeysEntries rest = plans.entries; !rest.empty();) {
    const KeysEntries entries = entries_of(rest, rest.front().key);
    rest = rest.subspan(entries.size());
    struct Alike {
      bucket::KeyStart start = {};
      std::vector<std::string> limits = {};
    };
    std::multimap<std::pair<std::string, std::string>, Alike> rows;  // by plan and remarks
    for (const PlanEntry& one : entries) {
      const std::pair name(one.plan, plan_remarks(one));
      const auto [first, last] = rows.equal_range(name);
      auto row = std::find_if(first, last, [&](const auto& other) {
        return !api::contradict(one.start, other.second.start);
      });
      row = row != last ? row : rows.emplace(name, Alike());
      row->second.start = one.start.over(row->second.start);
      row->second.limits.push_back(one.limit);
    }
    for (const auto& [name, row] : rows) {
      table.row({shown_key(entries.front().key), or_dash(name.first),
                 or_dash(api::starts_on_text(row.start)), or_dash(row.start.zone),
                 joined(row.limits), name.second});
    }
  }
  return table.empty() ? "no key has a plan\n" : table.text();
}

std::string plans_csv(const ClusterPlans& plans) {
  PlanRows rows(plans.limits);
  std::vector<std::tuple<std::string, std::string, std::string>> lines;  // and the last two cells
  bool has_limits = false;
  bool has_encoded = false;
  for (KeysEntries rest = plans.entries; !rest.empty();) {
    const KeysEntries entries = entries_of(rest, rest.front().key);
    rest = rest.subspan(entries.size());
    const auto [key, encoded] = key_cells(entries.front().key);
    for (const api::PlanRow& row : rows.of(entries)) {
      lines.emplace_back(key + ',' + row.plan + ',' + row.starts_on + ',' + row.time_zone,
                         row.only_in, encoded);
      has_limits = has_limits || !row.only_in.empty();
      has_encoded = has_encoded || !encoded.empty();
    }
  }
  std::string text;
  const auto add = [&](const std::string& start, const std::string& limit, const std::string& key) {
    text += start + (has_limits ? ',' + limit : "") + (has_encoded ? ',' + key : "") + '\n';
  };
  add("key,plan,starts_on,time_zone", "only_in", "encoded_key");
  for (const auto& line : lines) {
    std::apply(add, line);
  }
  return text;
}

}  // namespace brigade::cli
