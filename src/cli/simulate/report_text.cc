#include <algorithm>
#include <functional>
#include <numeric>

#include "api/http/json_limits.h"
#include "cli/simulate/report.h"
#include "cli/table.h"

namespace brigade::simulate {
namespace {

using cli::Align;
using cli::number_text;
using cli::Table;

std::string count_text(std::size_t count, const std::string& thing) {
  return std::to_string(count) + " " + thing + (count == 1 ? "" : "s");
}

// Three decimals, since a tenth of a percent is a usual goal.
std::string share_text(std::size_t part, std::size_t whole) {
  const std::string text =
      number_text(100.0 * static_cast<double>(part) / static_cast<double>(whole));
  return (part > 0 && text == "0" ? "<0.001" : text) + "%";
}

std::string key_text(const Traffic& traffic, std::uint32_t key) {
  return traffic.keys()[key].empty() ? "(no key)" : cli::shown_key(traffic.keys()[key]);
}

bool has_keys(const Traffic& traffic) {
  return traffic.requests_without_key() < traffic.requests().size();
}

std::string traffic_text(const Traffic& traffic, const std::vector<Peak>& peaks) {
  std::string text = count_text(traffic.requests().size(), "request");
  text += has_keys(traffic) ? " of " + count_text(traffic.keys().size(), "key") : "";
  const bool has_costs =
      !traffic.has_equal_costs() || traffic.requests().front().cost != Tokens::whole(1);
  text += has_costs ? ", total cost " + number_text(traffic.total_cost().as_double()) : "";
  text += ", from " + traffic.time_text(Duration(0)) + " to " +
          traffic.time_text(traffic.duration()) + (traffic.has_dates() ? " UTC\n\n" : "\n\n");
  std::vector<cli::Column> columns{
      {"BUSIEST"}, {has_costs ? "COST" : "REQUESTS", Align::kRight}, {"UNTIL"}};
  if (has_keys(traffic)) {
    columns.insert(columns.end(), {{"OF ONE KEY", Align::kRight}, {"UNTIL"}, {"KEY"}});
  }
  Table table(columns);
  for (const Peak& peak : peaks) {
    table.row({peak.period, number_text(peak.of_all.cost.as_double()),
               traffic.time_text(peak.of_all.ends), number_text(peak.of_one_key.cost.as_double()),
               traffic.time_text(peak.of_one_key.ends), key_text(traffic, peak.key)});
  }
  return text + table.text();
}

std::string comparison_text(const Report& report, const Traffic& traffic) {
  Table table({{"LIMIT"},
               {"REFUSED", Align::kRight},
               {"SHARE", Align::kRight},
               {"KEYS", Align::kRight},
               {"FIRST"},
               {"LAST"}});
  const auto add = [&](const std::string& label, const Refusals& refusals) {
    const RefusedSpan& all = refusals.all;
    table.row({label, std::to_string(all.count), share_text(all.count, traffic.requests().size()),
               has_keys(traffic) ? std::to_string(refusals.keys) : "-",
               all.count == 0 ? "-" : traffic.time_text(all.first),
               all.count == 0 ? "-" : traffic.time_text(all.last)});
  };
  std::string notes;
  for (const TriedLimit& limit : report.limits) {
    if (limit.refusals) {
      add(limit.label, *limit.refusals);
    } else {
      table.row({limit.label, "-", "-", "-", "-", "-"});
    }
    for (const std::string& caveat : limit.caveats) {
      notes += "note: " + limit.label + ": " + caveat + '\n';
    }
  }
  if (report.together) {
    add(kTogetherLabel, *report.together);
  }
  const char* const heading =
      report.together ? "Each request asks all limits, and is charged only if all admit it.\n"
      : report.limits.size() > 1 ? "Each limit is tried by itself, on all requests.\n"
                                 : "";
  return heading + table.text() + notes;
}

std::string keys_text(const Refusals& refusals, const Traffic& traffic) {
  Table table({{"MOST REFUSED KEYS"},
               {"REQUESTS", Align::kRight},
               {"REFUSED", Align::kRight},
               {"FIRST"},
               {"LAST"}});
  for (const auto& [key, refused] : refusals.busiest) {
    table.row({key_text(traffic, key), std::to_string(traffic.requests_of(key)),
               std::to_string(refused.count), traffic.time_text(refused.first),
               traffic.time_text(refused.last)});
  }
  return table.text("  ");
}

std::string steps_text(const Refusals& refusals, const Traffic& traffic, std::size_t top) {
  const std::vector<std::uint32_t>& refused = refusals.by_step;
  std::vector<std::size_t> worst(refused.size());
  std::iota(worst.begin(), worst.end(), 0);
  std::erase_if(worst, [&](std::size_t step) { return refused[step] == 0; });
  std::ranges::stable_sort(worst, std::greater<>(),
                           [&](std::size_t step) { return refused[step]; });
  worst.resize(std::min(worst.size(), top));
  const Steps& steps = traffic.steps();
  Table table({{"WORST " + api::duration_text(base::milliseconds(steps.length_ms)) + " FROM"},
               {"REQUESTS", Align::kRight},
               {"REFUSED", Align::kRight}});
  for (const std::size_t step : worst) {
    table.row({traffic.time_text(steps.begin_of(step)),
               std::to_string(traffic.requests_by_step()[step]), std::to_string(refused[step])});
  }
  return table.text("  ");
}

std::string details_text(const std::string& label, const Refusals& refusals, const Traffic& traffic,
                         std::size_t top) {
  if (refusals.all.count == 0 || top == 0) {
    return "";
  }
  std::vector<std::string> reasons;
  reasons.reserve(refusals.by_reason.size());
  for (const auto& [reason, count] : refusals.by_reason) {
    std::string name(node::to_text(reason));
    std::ranges::replace(name, '_', ' ');
    reasons.push_back(std::to_string(count) + " " +
                      (reason == Reason::kEmpty ? "for lack of tokens" : "as " + name));
  }
  return '\n' + label + ": refuses " + cli::joined(reasons) + '\n' +
         (has_keys(traffic) ? keys_text(refusals, traffic) + '\n' : "") +
         steps_text(refusals, traffic, top);
}

std::string search_text(const TriedLimit& limit, std::size_t allowed) {
  const std::string goal = "refuses at most " + count_text(allowed, "request");
  if (!limit.found) {
    return "\nNo limit of this form " + goal + ". The largest is " + limit.label + ".\n" +
           (limit.spec.blocked()
                ? ""
                : "No rate helps requests that arrive at once: raise --burst, or leave it out.\n");
  }
  const std::string doubt =
      "The requests differ in cost, so a much smaller limit might also pass. "
      "The next " +
      std::to_string(kLookBelow) + " smaller ones do not.\n";
  return '\n' + (limit.found->is_proven ? "" : doubt) + "The smallest limit that " + goal +
         ":\n\n" + api::limits_yaml({&limit.spec, 1});
}

}  // namespace

std::string report_text(const Report& report, const Traffic& traffic, std::size_t top) {
  std::string text = traffic_text(traffic, report.peaks) + '\n' + comparison_text(report, traffic);
  for (const TriedLimit& limit : report.limits) {
    text += limit.refusals ? details_text(limit.label, *limit.refusals, traffic, top) : "";
    text += report.allowed ? search_text(limit, *report.allowed) : "";
  }
  return text +
         (report.together ? details_text(kTogetherLabel, *report.together, traffic, top) : "");
}

}  // namespace brigade::simulate
