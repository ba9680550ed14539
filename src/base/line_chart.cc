#include "base/line_chart.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <cmath>
#include <string>
#include <string_view>

#include "base/printable.h"

namespace brigade::base {
namespace {

// In pixels.
constexpr double kPlotLeft = 56;
constexpr double kPlotWidth = 680;
constexpr double kRightMargin = 44;
constexpr double kPanelHeight = 140;
constexpr double kTextPitch = 18;
constexpr double kCharacterWidth = 7.2;  // a generous mean
constexpr double kSwatchWidth = 18;

constexpr std::size_t kLabelMax = 90;  // characters

// Collects text and numbers. The pure rooms use no streams.
class SvgText {
 public:
  SvgText& operator<<(std::string_view text) {
    text_ += text;
    return *this;
  }
  SvgText& operator<<(char c) {
    text_ += c;
    return *this;
  }
  SvgText& operator<<(long number) { return *this << std::to_string(number); }
  SvgText& operator<<(double number) {
    std::array<char, 32> digits{};
    const auto written =
        std::to_chars(digits.begin(), digits.end(), number, std::chars_format::general, 6);
    text_.append(digits.begin(), written.ptr);
    return *this;
  }
  [[nodiscard]] const std::string& str() const { return text_; }

 private:
  std::string text_;
};

std::string xml_text(std::string_view text) {
  std::string out;
  for (const char c : shortened(escaped(text), kLabelMax)) {
    switch (c) {
      case '&':
        out += "&amp;";
        break;
      case '<':
        out += "&lt;";
        break;
      case '>':
        out += "&gt;";
        break;
      case '\'':
        out += "&apos;";
        break;
      default:
        out += c;
    }
  }
  return out;
}

// "0.5", "4000", "20k", "1M".
std::string axis_number(double value) {
  SvgText out;
  if (value >= 1e6) {
    out << value / 1e6 << 'M';
  } else if (value >= 1e4) {
    out << value / 1e3 << 'k';
  } else {
    out << value;
  }
  return out.str();
}

// Draws from the top down.
class ChartDrawing {
 public:
  explicit ChartDrawing(const LineChart& chart) : chart_(chart) {}

  std::string draw() {
    for (const LineChart::Panel& panel : chart_.panels) {
      y_ += 1.5 * kTextPitch;
      label(kPlotLeft, y_, "font-weight='bold'", panel.title);
      draw_legend(panel);
      y_ += kTextPitch / 2 + kPanelHeight;
      draw_axes(panel);
      draw_lines(panel);
      y_ += kTextPitch;
    }
    if (!chart_.x_title.empty()) {
      y_ += kTextPitch;
      label(kPlotLeft + kPlotWidth / 2, y_, "text-anchor='middle'", chart_.x_title);
    }
    SvgText image;
    image << "<svg xmlns='http://www.w3.org/2000/svg' width='"
          << kPlotLeft + kPlotWidth + kRightMargin << "' height='" << y_ + kTextPitch
          << "' font-family='sans-serif' font-size='12' fill='#333'>\n"
          << "<rect width='100%' height='100%' fill='#fff'/>\n"
          << body_.str() << "</svg>\n";
    return image.str();
  }

 private:
  [[nodiscard]] long x_of(double x) const {
    return std::lround(kPlotLeft + kPlotWidth * x / chart_.width);
  }
  // Requires: `y_` is at the panel's x axis.
  [[nodiscard]] long y_of(double part) const {
    return std::lround(y_ - kPanelHeight * std::min(1.0, part));
  }

  void label(double x, double y, const char* attributes, std::string_view text) {
    body_ << "<text x='" << std::lround(x) << "' y='" << std::lround(y) << "' " << attributes << '>'
          << xml_text(text) << "</text>\n";
  }

  void draw_legend(const LineChart::Panel& panel) {
    double x = 0;
    y_ += kTextPitch;
    for (const LineChart::Line& line : panel.lines) {
      const auto characters = static_cast<double>(characters_in(line.name));
      const double width = kSwatchWidth + kCharacterWidth * characters;
      if (x > 0 && x + width > kPlotWidth) {
        x = 0;
        y_ += kTextPitch;
      }
      body_ << "<path d='M" << std::lround(kPlotLeft + x) << ' ' << y_ - 4 << 'h'
            << kSwatchWidth - 4 << "' stroke-width='3' stroke='" << xml_text(line.colour)
            << "'/>\n";
      label(kPlotLeft + x + kSwatchWidth, y_, "text-anchor='start'", line.name);
      x += width + kSwatchWidth;
    }
  }

  void draw_axes(const LineChart::Panel& panel) {
    for (const double part : {0.0, 0.5, 1.0}) {
      body_ << "<path d='M" << kPlotLeft << ' ' << y_of(part) << 'h' << kPlotWidth << "' stroke='"
            << (part == 0 ? "#888" : "#ddd") << "'/>\n";
      label(kPlotLeft - 8, static_cast<double>(y_of(part) + 4), "text-anchor='end'",
            axis_number(part * panel.top));
    }
    body_ << "<path d='M" << kPlotLeft << ' ' << y_ << 'v' << -kPanelHeight
          << "' stroke='#888'/>\n";
    for (const LineChart::Tick& tick : chart_.ticks) {
      body_ << "<path d='M" << x_of(tick.x) << ' ' << y_ << "v4' stroke='#888'/>\n";
      label(static_cast<double>(x_of(tick.x)), y_ + kTextPitch, "text-anchor='middle'", tick.label);
    }
  }

  void draw_lines(const LineChart::Panel& panel) {
    for (const LineChart::Line& line : panel.lines) {
      body_ << "<polyline fill='none' stroke-width='1.5' stroke-linejoin='round' stroke='"
            << xml_text(line.colour) << "' points='";
      for (const LineChart::Point& point : line.points) {
        body_ << x_of(point.x) << ',' << y_of(point.y / panel.top) << ' ';
      }
      body_ << "'/>\n";
    }
  }

  const LineChart& chart_;
  double y_ = 0;  // how far down the drawing has come
  SvgText body_;
};

}  // namespace

std::string svg_of(const LineChart& chart) {
  return ChartDrawing(chart).draw();
}

double axis_top(double highest) {
  const double power = std::pow(10, std::floor(std::log10(std::max(highest, 1.0))));
  return highest <= power ? power : 2 * power * std::ceil(highest / (2 * power));
}

}  // namespace brigade::base
