#include "sim/servers/plot.h"

#include <array>
#include <functional>
#include <utility>

#include "base/line_chart.h"

namespace brigade::sim::servers {
namespace {

using base::LineChart;

constexpr std::array kServerColours{"#c2255c", "#7048e8", "#a5adb5", "#2b8a3e", "#c9bfa5"};

LineChart::Line line_of(std::string name, const char* colour, const Record& record,
                        const std::function<double(const Second&)>& figure) {
  LineChart::Line line{.name = std::move(name), .colour = colour, .points = {}};
  for (const std::vector<Second>& phase : record.phases) {
    for (const Second& second : phase) {
      line.points.push_back(
          {.x = static_cast<double>(line.points.size()) + 0.5, .y = figure(second)});
    }
  }
  return line;
}

std::string letter_of(std::size_t server) {
  return {static_cast<char>('A' + server)};
}

std::string label_of(const Phase& phase) {
  return letter_of(phase.server) + (phase.trouble == Trouble::kSlow     ? " gets slow"
                                    : phase.trouble == Trouble::kMemory ? " lacks memory"
                                                                        : " is flooded");
}

}  // namespace

std::string plot(const Farm& farm, const Contest& contest) {
  LineChart chart;
  chart.width = 0;
  for (const Phase& phase : farm.phases) {
    chart.ticks.push_back({.x = chart.width,
                           .label = phase.is_of_one()     ? label_of(phase)
                                    : chart.ticks.empty() ? "0 s"
                                                          : "recovers"});
    chart.width += static_cast<double>(phase.seconds);
  }
  chart.ticks.push_back(
      {.x = chart.width, .label = std::to_string(static_cast<int>(chart.width)) + " s"});

  LineChart::Panel admitted{"Requests that each server admits with Brigade, per second",
                            base::axis_top(0.8 * farm.capacity(0)),
                            {}};
  for (std::size_t server = 0; server < farm.workers.size(); ++server) {
    admitted.lines.push_back(
        line_of("server " + letter_of(server), kServerColours.at(server), contest.brigade,
                [&](const Second& second) { return second.servers[server].admitted; }));
  }
  const auto in_time = [](const Second& second) { return 100 * goodput({&second, 1}); };
  chart.panels = {admitted,
                  {"Answers in time, in percent (the buckets do equally badly at first)",
                   100,
                   {line_of("one central bucket", "#8c8c8c", contest.central, in_time),
                    line_of("a fixed bucket for each server", "#d1600a", contest.fixed, in_time),
                    line_of("Brigade", "#0b69c7", contest.brigade, in_time)}}};
  return base::svg_of(chart);
}

}  // namespace brigade::sim::servers
