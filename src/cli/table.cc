#include "cli/table.h"

#include <algorithm>
#include <array>
#include <cmath>
#include <cstdio>
#include <utility>

#include "base/printable.h"

namespace brigade::cli {
namespace {

constexpr std::size_t kCellMax = 120;
constexpr std::size_t kShownKeyMax = 60;

std::string fixed(double value, int decimals) {
  std::array<char, 400> digits{};
  const int size = std::snprintf(digits.data(), digits.size(), "%.*f", decimals, value);
  std::string text(digits.data(), static_cast<std::size_t>(std::max(0, size)));
  if (text.find('.') != std::string::npos) {
    text.erase(text.find_last_not_of('0') + 1);
    if (text.back() == '.') {
      text.pop_back();
    }
  }
  return text == "-0" ? "0" : text;
}

}  // namespace

void Table::row(std::vector<std::string> cells) {
  cells.resize(columns_.size());
  for (std::string& cell : cells) {
    cell = base::shortened(printable(cell), kCellMax);
  }
  rows_.push_back(std::move(cells));
}

std::size_t Table::width_of(std::size_t column) const {
  std::size_t width = base::characters_in(columns_[column].title);
  for (const auto& cells : rows_) {
    width = std::max(width, base::characters_in(cells[column]));
  }
  return width;
}

void Table::drop_columns_beyond(std::size_t width) {
  std::size_t kept = 0;
  for (std::size_t start = 0; kept < columns_.size(); start += width_of(kept++) + 2) {
    const Column& column = columns_[kept];
    const std::size_t needed = column.align == Align::kProse ? column.title.size() : width_of(kept);
    if (kept > 0 && start + needed > width) {
      break;
    }
  }
  columns_.resize(kept);
  for (auto& cells : rows_) {
    cells.resize(kept);
  }
}

std::string Table::text(std::string_view indent) const {
  std::vector<std::size_t> widths;
  std::vector<std::string> titles;
  for (std::size_t i = 0; i < columns_.size(); ++i) {
    titles.push_back(columns_[i].title);
    widths.push_back(width_of(i));
  }
  std::string out;
  const auto line = [&](const std::vector<std::string>& cells) {
    std::string text(indent);
    for (std::size_t i = 0; i < cells.size(); ++i) {
      const std::string blank(widths[i] - base::characters_in(cells[i]), ' ');
      text += i == 0 ? "" : "  ";
      text += columns_[i].align == Align::kRight ? blank + cells[i] : cells[i] + blank;
    }
    text.erase(text.find_last_not_of(' ') + 1);
    out += text + '\n';
  };
  line(titles);
  for (const auto& cells : rows_) {
    line(cells);
  }
  return out;
}

std::string printable(std::string_view text) {
  return base::escaped(text);
}

std::string printable_key(std::string_view key) {
  std::string doubled;
  for (const char c : key) {
    doubled.append(c == '\\' ? 2 : 1, c);
  }
  return printable(doubled);
}

std::string shown_key(std::string_view key) {
  return base::shortened_in_middle(printable_key(key), kShownKeyMax);
}

std::string or_dash(std::string_view text) {
  return text.empty() ? "-" : std::string(text);
}

std::string joined(const std::vector<std::string>& texts) {
  std::string out;
  for (const std::string& text : texts) {
    out += out.empty() ? "" : ", ";
    out += text;
  }
  return out;
}

std::string number_text(double value) {
  if (!std::isfinite(value)) {
    return "-";
  }
  return fixed(value, std::abs(value) < 100 ? 3 : 1);
}

std::string grouped_text(double value) {
  constexpr std::size_t kGroup = 3;
  std::string text = number_text(value);
  const std::size_t sign = text.starts_with('-') ? 1 : 0;
  for (std::size_t at = std::min(text.find('.'), text.size()); at > sign + kGroup;) {
    at -= kGroup;
    text.insert(at, ",");
  }
  return text;
}

std::string percent_text(double part) {
  return std::isfinite(part) ? fixed(100 * part, 1) + "%" : "-";
}

std::string span_text(double seconds) {
  if (!std::isfinite(seconds) || seconds < 0 || seconds > 1e12) {
    return "-";
  }
  const auto whole = static_cast<long long>(seconds);
  const auto two = [](long long high, const char* a, long long low, const char* b) {
    return std::to_string(high) + a + (low == 0 ? "" : std::to_string(low) + b);
  };
  if (whole < 60) {
    return std::to_string(whole) + "s";
  }
  if (whole < 3600) {
    return two(whole / 60, "m", whole % 60, "s");
  }
  if (whole < 86'400) {
    return two(whole / 3600, "h", whole % 3600 / 60, "m");
  }
  return two(whole / 86'400, "d", whole % 86'400 / 3600, "h");
}

std::string milliseconds_text(double ms) {
  if (!std::isfinite(ms) || ms < 0 || ms > 1e15) {
    return "-";
  }
  if (ms < 1000) {
    return fixed(ms, 0) + "ms";
  }
  if (ms < 60'000) {
    return fixed(ms / 1000, 3) + "s";
  }
  return span_text(std::ceil(ms / 1000));
}

}  // namespace brigade::cli
