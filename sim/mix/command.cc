#include "sim/mix/command.h"

#include <algorithm>
#include <fstream>
#include <iomanip>
#include <iostream>
#include <iterator>

#include "sim/mix/play.h"

namespace brigade::sim::mix {
namespace {

constexpr int kUsage = 2;
constexpr int kBroken = 10;
constexpr int kDiffers = 12;

template <class Names>
std::string joined(const Names& names) {
  std::string text;
  for (const auto& name : names) {
    text.append(text.empty() ? "" : ",").append(name);
  }
  return text;
}

template <class Names>
int unknown(const char* what, const std::string& name, const Names& known) {
  std::cerr << "no " << what << " is named " << name << "\nknown: " << joined(known) << "\n";
  return kUsage;
}

// Returns whether the story held.
bool report(const std::string& title, const Drawn& drawn, const Outcome& outcome,
            const Options& options, const RunOptions& run_options) {
  std::cout << title << ": " << (outcome.wrong.empty() ? "held" : "BROKEN") << ", "
            << outcome.judged << " answers (" << outcome.exact << " exact), " << outcome.events
            << " events, hash " << std::hex << outcome.hash << std::dec << ", features "
            << joined(drawn.features) << "\n";
  if (!outcome.wrong.empty() && options.shrink) {
    const Story story = shrink(drawn.story, run_options);
    std::cout << "# " << play(story, {run_options.bug}).wrong << "\n" << to_text(story);
  } else if (!outcome.wrong.empty()) {
    std::cout << outcome.wrong << "\n";
  }
  std::cout.flush();
  return outcome.wrong.empty();
}

int run_file(const Options& options, const RunOptions& run_options) {
  std::ifstream file(options.story);
  const auto story = parse_story(std::string(std::istreambuf_iterator<char>(file), {}));
  if (!story) {
    std::cerr << options.story << ": " << (file ? story.error().message : "cannot be read") << "\n";
    return kUsage;
  }
  return report(options.story, {.story = *story}, play(*story, run_options), options, run_options)
             ? 0
             : kBroken;
}

}  // namespace

int run(const Options& options) {
  RunOptions run_options{.bug = options.bug};

  for (const std::string& name : options.draw.wanted) {
    if (std::ranges::find(feature_names(), name) == feature_names().end()) {
      return unknown("feature", name, feature_names());
    }
  }
  if (options.trace) {
    run_options.trace = [](const std::string& line) { std::cout << line << "\n"; };
  }
  if (!options.story.empty()) {
    return run_file(options, run_options);
  }
  int code = 0;
  for (std::uint64_t seed = options.first; seed < options.first + options.seeds; ++seed) {
    const Drawn drawn = draw(seed, options.draw);
    const Outcome outcome = play(drawn.story, run_options);
    if (!report("seed " + std::to_string(seed), drawn, outcome, options, run_options)) {
      std::cout << "again: brigade-sim cluster --mix --first " << seed << " --seeds 1 --seconds "
                << options.draw.seconds << options.flags << "\n";
      code = kBroken;
      if (!options.keep_going) {
        break;
      }
    } else if (seed == options.first && !options.trace &&
               play(drawn.story, run_options).hash != outcome.hash) {
      std::cout << "seed " << seed << " ran differently the second time\n";
      return kDiffers;
    }
  }
  return code;
}

}  // namespace brigade::sim::mix
