#include "cli/adaptation_table.h"

#include <algorithm>
#include <cmath>
#include <cstddef>
#include <iterator>
#include <string>
#include <utility>

#include "cli/rate_unit.h"

namespace brigade::cli {
namespace {

// Whole numbers from 10 on, since these figures change from second to second.
std::string rough_text(double value) {
  return number_text(value >= 10 ? std::round(value) : std::round(10 * value) / 10);
}

std::string whole_text(const json& object, const char* key) {
  return number_text(std::floor(number_at(object, key)));
}

// "41/44 slots (4..400)", "7 in use by 3 keys, lowest 5 slots (1..64)".
std::string slots_text(const json& limit) {
  const json& slots = at(limit, "slots");
  const json& adapt = at(limit, "adapt");
  const std::string range =
      adapt.is_object() ? " (" + whole_text(adapt, "min") + ".." + whole_text(adapt, "max") + ")"
                        : "";
  if (!at(limit, "per").is_string()) {
    const bool known = number_at(slots, "allowed") > 0;
    return whole_text(slots, "in_use") + "/" + (known ? whole_text(slots, "allowed") : "?") +
           " slots" + range;
  }
  const std::string keys = whole_text(slots, "keys");
  const std::string each = at(adapt, "now").is_object()
                               ? "lowest " + whole_text(at(adapt, "now"), "limit") + " slots"
                               : whole_text(slots, "in_flight") + " slots each";
  return whole_text(slots, "in_use") + " in use by " + keys + (keys == "1" ? " key, " : " keys, ") +
         each + range;
}

// "212/s (5..500)", in the unit of the declared rate.
std::string adapted_rate_text(const json& adapt) {
  const RateUnit unit = unit_of(number_at(adapt, "max"));
  const auto amount = [&unit](const json& object, const char* key) {
    return object.is_object() ? rough_text(number_at(object, key) * unit.seconds) : "?";
  };
  return amount(at(adapt, "now"), "limit") + "/" + unit.name + " (" + amount(adapt, "min") + ".." +
         amount(adapt, "max") + ")";
}

std::string present_text(const json& limit) {
  const json& slots = at(limit, "slots");
  const json& now = at(at(limit, "adapt"), "now");
  std::vector<std::string> parts{slots.is_object() ? slots_text(limit)
                                                   : adapted_rate_text(at(limit, "adapt"))};
  if (const double ms = number_at(now.is_object() ? now : slots, "latency_ms"); ms > 0) {
    parts.push_back(rough_text(ms) + " ms");
  }
  if (const double ms = number_at(now, "unloaded_latency_ms"); ms > 0) {
    parts.push_back("unloaded " + rough_text(ms));
  }
  return joined(parts);
}

std::string why_text(const json& limit) {
  const json& slots = at(limit, "slots");
  const json& now = at(at(limit, "adapt"), "now");
  const json& watch = at(at(limit, "adapt"), "watch");
  std::vector<std::string> parts;
  if (now.is_object()) {
    parts.push_back(text_at(now, "why"));
    if (text_at(now, "reason") != "start") {
      parts.back() += " (" + span_text(number_at(now, "since_move_s")) + " ago)";
    }
  } else if (flag_at(slots, "pinned")) {
    parts.emplace_back("pinned by an override");
  }
  if (at(watch, "problem").is_string()) {
    parts.push_back(text_at(watch, "problem"));
  } else if (text_at(watch, "state") == "sampled") {
    for (const char* resource : {"cpu", "memory", "network", "stalls"}) {
      if (const double used = std::round(100 * number_at(watch, resource)); used > 0) {
        parts.push_back(std::string(resource) + " " + number_text(used) + "%");
      }
    }
  }
  for (const auto& [key, text] :
       {std::pair("waiting", " waiting"), std::pair("unknown", " held since a crash"),
        std::pair("expired_total", " expired")}) {
    if (number_at(slots, key) > 0) {
      parts.push_back(whole_text(slots, key) + text);
    }
  }
  return or_dash(joined(parts));
}

std::string ceiling_rate_text(const json& ceiling) {
  return at(ceiling, "rate_per_s").is_number() ? rough_text(number_at(ceiling, "rate_per_s")) + "/s"
                                               : "none";
}

std::string ceiling_why_text(const json& ceiling) {
  if (flag_at(ceiling, "idle") && at(ceiling, "cause").is_string() &&
      !at(ceiling, "problem").is_string()) {
    return "gets no requests";
  }
  std::string text = text_at(ceiling, "why");
  if (at(ceiling, "since_s").is_number()) {
    text += " (for " + span_text(number_at(ceiling, "since_s")) + ")";
  }
  const std::string problem = text_at(ceiling, "problem");
  return problem.empty() || !at(ceiling, "cause").is_null()
             ? text + (problem.empty() ? "" : "; " + problem)
             : problem;
}

void add_ceiling_rows(Table& table, const json& limit) {
  constexpr std::size_t kNamed = 5;
  const std::string name = text_at(limit, "name");
  std::vector<json> noted;
  std::ranges::copy_if(list_at(limit, "ceilings"), std::back_inserter(noted), [](const json& one) {
    return (at(one, "cause").is_string() && !flag_at(one, "idle")) ||
           at(one, "problem").is_string();
  });
  std::ranges::stable_partition(noted,
                                [](const json& one) { return at(one, "rate_per_s").is_number(); });
  if (noted.empty()) {
    table.row({name, "adapts at each node",
               list_at(limit, "ceilings").empty() ? "-" : "no node sheds load"});
  }
  for (std::size_t i = 0; i < std::min(noted.size(), kNamed); ++i) {
    const std::string node = text_at(noted[i], "node");
    const auto is_full = [](const json& gate) { return flag_at(gate, "full"); };
    const bool is_gate = !at(noted[i], "rate_per_s").is_number() &&
                         std::ranges::any_of(list_at(noted[i], "gates"), is_full);
    table.row({name,
               is_gate ? "full pool at " + node
                       : "ceiling of " + node + ": " + ceiling_rate_text(noted[i]),
               ceiling_why_text(noted[i])});
  }
  if (noted.size() > kNamed) {
    table.row({name, "and " + std::to_string(noted.size() - kNamed) + " more",
               "see `brigade buckets " + name + "`"});
  }
}

}  // namespace

std::string ceilings_text(const json& limit) {
  std::vector<Column> columns{{"NODE"}};
  for (const char* title :
       {"CEILING", "REFUSED REQUESTS", "CPU", "MEMORY", "NETWORK", "STALLS", "LATENCY"}) {
    columns.push_back({title, Align::kRight});
  }
  columns.push_back({"WHY", Align::kProse});
  Table table(std::move(columns));
  for (const json& ceiling : list_at(limit, "ceilings")) {
    double refused = number_at(ceiling, "refused_total");
    for (const json& gate : list_at(ceiling, "gates")) {
      refused += number_at(gate, "refused_total");
    }
    std::vector<std::string> cells{text_at(ceiling, "node"), ceiling_rate_text(ceiling),
                                   number_text(refused)};
    for (const char* resource : {"cpu", "memory", "network", "stalls"}) {
      cells.push_back(
          percent_text(std::round(100 * number_at(at(ceiling, "server"), resource)) / 100));
    }
    const double ms = number_at(ceiling, "latency_ms");
    cells.push_back(ms > 0 ? rough_text(ms) + " ms" : "-");
    cells.push_back(ceiling_why_text(ceiling));
    table.row(std::move(cells));
  }
  return table.empty() ? "" : '\n' + table.text();
}

Table adaptation_table(const std::vector<json>& limits) {
  Table table({{"LIMIT"}, {"NOW", Align::kProse}, {"WHY", Align::kProse}});
  for (const json& limit : limits) {
    if (at(limit, "slots").is_object() || at(limit, "adapt").is_object()) {
      table.row({text_at(limit, "name"), present_text(limit), why_text(limit)});
    } else if (at(limit, "ceilings").is_array()) {
      add_ceiling_rows(table, limit);
    }
  }
  return table;
}

}  // namespace brigade::cli
