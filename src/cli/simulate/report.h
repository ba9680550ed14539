// What `brigade simulate` found, as text, as JSON and as a picture.
#pragma once

#include <cstddef>
#include <optional>
#include <string>
#include <vector>

#include "bucket/limit_spec.h"
#include "cli/simulate/search.h"
#include "cli/simulate/traffic.h"
#include "cli/simulate/trial.h"

namespace brigade::simulate {

struct TriedLimit {
  std::string label;  // its name in the limits file, or else its terms
  bucket::LimitSpec spec;
  std::vector<std::string> caveats;
  std::optional<Refusals> refusals;  // nothing: it cannot be simulated
  std::optional<Found> found;        // by a search
};

struct Report {
  std::vector<Peak> peaks;
  std::vector<TriedLimit> limits;
  std::optional<Refusals> together;    // the requests that fail if each asks all limits
  std::optional<std::size_t> allowed;  // of a search: how many requests a limit may refuse
};
constexpr const char* kTogetherLabel = "all together";

// `top` is how many of the worst steps it lists for each limit.
std::string report_text(const Report& report, const Traffic& traffic, std::size_t top);
std::string report_json(const Report& report, const Traffic& traffic);
std::string report_svg(const Report& report, const Traffic& traffic);

}  // namespace brigade::simulate
