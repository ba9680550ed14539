#include "base/line_chart.h"

#include <doctest/doctest.h>

namespace brigade::base::line_chart_test {

TEST_CASE("line chart: texts are escaped, and values above the top are cut off") {
  LineChart chart;
  chart.panels = {{.title = "<b>&\x1b\xff",
                   .top = 10,
                   .lines = {{.name = "it's", .colour = "red", .points = {{0, 10}, {1, 1e9}}}}}};
  const std::string svg = svg_of(chart);
  CHECK(svg.find(R"(>&lt;b&gt;&amp;\u001b\xff</text>)") != std::string::npos);
  CHECK(svg.find(">it&apos;s</text>") != std::string::npos);
  CHECK(svg.find("points='56,54 736,54 '") != std::string::npos);
}

TEST_CASE("line chart: an axis ends at a round number") {
  CHECK(axis_top(0) == 1);
  CHECK(axis_top(100) == 100);
  CHECK(axis_top(101) == 200);
  CHECK(axis_top(810) == 1000);
}

}  // namespace brigade::base::line_chart_test
