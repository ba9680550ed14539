// What `brigade top` prints: the figures of top_figures.h as lines that fit a terminal.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <vector>

#include "cli/json_read.h"

namespace brigade::cli {

enum class TopOrder : std::uint8_t { kPressure, kOffered, kName };

struct TopScreen {
  std::size_t columns = 0;  // 0: as many as it takes
  std::size_t rows = 0;     // likewise
  std::size_t skipped = 0;  // limits above the first one that is shown
  TopOrder order = TopOrder::kPressure;
};
struct TopLine {
  std::string text;
  bool bold = false;
};

std::vector<TopLine> top_lines(const json& figures, const TopScreen& screen);

}  // namespace brigade::cli
