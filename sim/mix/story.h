// What happens in one run of the mixed world, as text that can be saved and run again. Each line is
// a step: its time in milliseconds, a verb, and fields. docs/internals/simulator.md has the verbs.
//
//   0 cluster nodes=3 shards=2
//   0 apply limit=a per=key window=day terms=,100
//   1200 ask limit=a key=ann cost=40
//   3000 midnight
#pragma once

#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"
#include "sim/model/fields.h"

namespace brigade::sim::mix {

using model::Fields;

struct Step {
  std::int64_t at_ms = 0;
  std::string verb;
  Fields fields = {};
  friend bool operator==(const Step&, const Step&) = default;
};
// In the order of their times. The first step is `cluster`.
using Story = std::vector<Step>;

std::string to_text(const Step& step);
std::string to_text(const Story& story);
// Skips empty lines, and those that begin with #.
base::Result<Story> parse_story(std::string_view text);

}  // namespace brigade::sim::mix
