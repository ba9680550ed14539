// Line charts as SVG images: panels above each other that share one x axis.
#pragma once

#include <string>
#include <vector>

namespace brigade::base {

// All texts may come from users: they are escaped, and cut if they are too long.
struct LineChart {
  struct Point {
    double x = 0;
    double y = 0;
  };
  struct Line {
    std::string name;
    std::string colour;
    std::vector<Point> points;
  };
  struct Panel {
    std::string title;
    double top = 1;  // of the y axis, which begins at 0; higher values are cut off
    std::vector<Line> lines;
  };
  struct Tick {
    double x = 0;
    std::string label;
  };

  double width = 1;  // of the x axis, which begins at 0
  std::vector<Tick> ticks;
  std::string x_title;
  std::vector<Panel> panels;
};

// Requires: the width and every top are above 0.
std::string svg_of(const LineChart& chart);

// The next number of the form 1, 2, 4, 6 or 8 times a power of ten, and at least 1.
double axis_top(double highest);

}  // namespace brigade::base
