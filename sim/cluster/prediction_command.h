// `brigade-sim prediction`: a cluster with and without load forecasts, under recorded series.
#pragma once

#include <cstdint>
#include <string>

#include <CLI/CLI.hpp>

namespace brigade::sim {

struct PredictionOptions {
  std::string folder;
  std::string rows;  // only the settings whose name contains this
  std::uint64_t seeds = 4;
  bool each = false;
};

void declare(CLI::App& command, PredictionOptions& options);
// Exit code: 0 held, 10 the guarantee broke, 2 a series cannot be read or there is no such row.
int run(const PredictionOptions& options);

}  // namespace brigade::sim
