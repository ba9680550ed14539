#include "sim/adaptive/plot.h"

#include <algorithm>
#include <cmath>
#include <functional>

#include "base/line_chart.h"

namespace brigade::sim::adaptive {
namespace {

using base::axis_top;
using base::LineChart;
using Figure = std::function<double(const Moment&)>;

constexpr const char* kServiceColour = "#8c8c8c";
constexpr const char* kAdaptiveColour = "#0b69c7";
constexpr const char* kFixedColour = "#d1600a";

LineChart::Line curve(const char* name, const char* colour, const std::vector<Moment>& moments,
                      const Figure& figure) {
  LineChart::Line line{.name = name, .colour = colour, .points = {}};
  for (const Moment& moment : moments) {
    line.points.push_back({.x = moment.end, .y = figure(moment)});
  }
  return line;
}

double highest(const std::vector<Moment>& moments, const Figure& of) {
  return of(std::ranges::max(moments, {}, of));
}

}  // namespace

std::string plot(const std::vector<Moment>& adaptive, const std::vector<Moment>& fixed) {
  constexpr int kTicks = 4;
  std::vector<Moment> led = adaptive;
  std::erase_if(led, [](const Moment& moment) { return !moment.status; });
  const auto slots = [](const Moment& moment) { return moment.status ? moment.status->limit : 0; };
  const auto latency_ms = [](const Moment& moment) { return 1000 * moment.latency; };

  LineChart chart;
  chart.width = adaptive.back().end;
  for (int tick = 0; tick <= kTicks; ++tick) {
    const double time = chart.width * tick / kTicks;
    chart.ticks.push_back({.x = time, .label = std::to_string(std::lround(time)) + " s"});
  }
  chart.panels = {{"Requests in flight",
                   axis_top(highest(adaptive, slots)),
                   {curve("workers", kServiceColour, adaptive, &Moment::workers),
                    curve("adaptive limit", kAdaptiveColour, led, slots)}},
                  {"Answers in time, per second",
                   axis_top(highest(adaptive, &Moment::in_time)),
                   {curve("capacity", kServiceColour, adaptive, &Moment::capacity),
                    curve("fixed rate", kFixedColour, fixed, &Moment::in_time),
                    curve("adaptive limit", kAdaptiveColour, adaptive, &Moment::in_time)}},
                  {"Mean latency in ms, cut off at the top",
                   axis_top(2 * highest(adaptive, latency_ms)),
                   {curve("fixed rate", kFixedColour, fixed, latency_ms),
                    curve("adaptive limit", kAdaptiveColour, adaptive, latency_ms)}}};
  return base::svg_of(chart);
}

}  // namespace brigade::sim::adaptive
