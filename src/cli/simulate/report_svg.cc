#include <algorithm>
#include <array>
#include <functional>
#include <utility>

#include "api/http/json_limits.h"
#include "base/line_chart.h"
#include "cli/simulate/report.h"

namespace brigade::simulate {
namespace {

using base::LineChart;

constexpr const char* kRequestsColour = "#777777";
// From the palette of Okabe and Ito, which colour-blind readers can tell apart.
constexpr std::array kLimitColours{"#0072b2", "#d55e00", "#009e73", "#cc79a7",
                                   "#e69f00", "#56b4e9", "#000000"};

// Adds a line that is level across each step, and makes room for it on the y axis.
void add_steps(LineChart::Panel& panel, const std::string& name, const char* colour,
               const std::vector<std::uint32_t>& counts) {
  LineChart::Line line{.name = name, .colour = colour, .points = {}};
  double x = 0;
  for (const double count : counts) {
    line.points.push_back({.x = x, .y = count});
    line.points.push_back({.x = ++x, .y = count});
    panel.top = std::max(panel.top, base::axis_top(count));
  }
  panel.lines.push_back(std::move(line));
}

// Of a time in the form "2026-12-25 21:00:00", keeps what tells ticks of this distance apart.
std::string tick_label(const Traffic& traffic, std::int64_t clock_ms, std::int64_t distance_ms) {
  constexpr std::int64_t kMinuteMs = 60'000;
  constexpr std::int64_t kDayMs = 86'400'000;
  std::string text = traffic.time_text(clock_ms);
  if (!traffic.has_dates()) {
    return text;
  }
  return distance_ms >= kDayMs      ? text.substr(0, 10)
         : distance_ms >= kMinuteMs ? text.substr(5, 11)
                                    : text.substr(11);
}

void add_time_axis(LineChart& chart, const Traffic& traffic) {
  constexpr std::size_t kTicksMax = 8;
  const Steps& steps = traffic.steps();
  const Steps ticks = round_steps(steps.first_ms, steps.begin_of(steps.count), kTicksMax);
  for (std::size_t i = 0; i < ticks.count; ++i) {
    if (const std::int64_t at = ticks.begin_of(i); at >= steps.first_ms) {
      chart.ticks.push_back(
          {.x = static_cast<double>(at - steps.first_ms) / static_cast<double>(steps.length_ms),
           .label = tick_label(traffic, at, ticks.length_ms)});
    }
  }
  chart.width = static_cast<double>(steps.count);
  chart.x_title = traffic.has_dates() ? "Time in UTC, from " + traffic.time_text(Duration(0))
                                      : "Time in the log (h:mm:ss)";
}

}  // namespace

std::string report_svg(const Report& report, const Traffic& traffic) {
  using Named = std::pair<std::string, const Refusals*>;
  std::vector<Named> drawn;
  for (const TriedLimit& limit : report.limits) {
    if (limit.refusals) {
      drawn.emplace_back(limit.label, &*limit.refusals);
    }
  }
  if (report.together) {
    drawn.emplace_back(kTogetherLabel, &*report.together);
  }
  // The highest lines come first, so that the lower ones are drawn over them.
  std::ranges::stable_sort(drawn, std::greater<>(),
                           [](const Named& one) { return one.second->all.count; });
  const std::string per =
      " per " + api::duration_text(base::milliseconds(traffic.steps().length_ms));
  LineChart::Panel requests{.title = "Requests" + per, .top = 2, .lines = {}};
  LineChart::Panel refused{.title = "Refused" + per, .top = 2, .lines = {}};
  if (drawn.size() > kLimitColours.size()) {
    refused.title += ": the " + std::to_string(kLimitColours.size()) + " of " +
                     std::to_string(drawn.size()) + " limits that refuse most";
    drawn.resize(kLimitColours.size());
  }
  add_steps(requests, "all requests in the log", kRequestsColour, traffic.requests_by_step());
  for (std::size_t i = 0; i < drawn.size(); ++i) {
    add_steps(refused, drawn[i].first, kLimitColours.at(i), drawn[i].second->by_step);
  }
  LineChart chart;
  chart.panels = {requests, refused};
  add_time_axis(chart, traffic);
  return base::svg_of(chart);
}

}  // namespace brigade::simulate
