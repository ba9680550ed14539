// `brigade-sim cluster --mix`: plays the stories of some seeds, or one from a file.
#pragma once

#include <cstdint>
#include <string>
#include <vector>

#include "node/types/injected_bugs.h"
#include "sim/mix/draw.h"

namespace brigade::sim::mix {

struct Options {
  std::uint64_t first = 1;
  std::uint64_t seeds = 1;
  DrawOptions draw = {};
  node::Bug bug = node::Bug::kNone;
  std::string story = {};  // a file, in place of seeds
  bool shrink = false;
  bool trace = false;
  bool keep_going = false;  // after a seed that fails
  std::string flags = {};   // that choose these options, for running a seed again
};

// Returns the program's exit code.
int run(const Options& options);

}  // namespace brigade::sim::mix
