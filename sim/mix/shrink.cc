// Drops steps, in ever smaller runs, and then single fields, for as long as the story goes wrong.
#include <algorithm>
#include <cstddef>
#include <utility>

#include "sim/mix/play.h"

namespace brigade::sim::mix {
namespace {

class Shrinker {
 public:
  Shrinker(Story story, RunOptions options)
      : story_(std::move(story)), options_(std::move(options)) {
    options_.trace = {};
  }

  Story run() {
    adopt(story_);
    drop_repetitions();
    for (Story before; before != story_;) {
      before = story_;
      drop_steps();
      drop_fields();
    }
    return story_;
  }

 private:
  bool adopt(Story shorter) {
    const Outcome outcome = play(shorter, options_);
    if (!outcome.wrong.empty()) {
      // The next step stays, so that the audit does not begin before the failure.
      const auto next = std::ranges::find_if(shorter, [&](const Step& step) {
        return static_cast<double>(step.at_ms) > outcome.ended * 1000;
      });
      shorter.erase(next == shorter.end() ? next : next + 1, shorter.end());
      story_ = std::move(shorter);
    }
    return !outcome.wrong.empty();
  }

  // Repeated requests make a story slow, so they go first.
  void drop_repetitions() {
    Story shorter = story_;
    for (Step& step : shorter) {
      step.fields.all.erase("times");
    }
    std::erase_if(shorter, [](const Step& step) { return step.verb == "crowd"; });
    adopt(std::move(shorter));
  }

  void drop_steps() {
    for (std::size_t run = story_.size() / 2; run > 0; run /= 2) {
      for (std::size_t from = 1; from < story_.size();) {
        Story shorter = story_;
        const auto at = [&](std::size_t index) {
          return shorter.begin() + static_cast<std::ptrdiff_t>(std::min(index, shorter.size()));
        };
        shorter.erase(at(from), at(from + run));
        from += adopt(std::move(shorter)) ? 0 : run;
      }
    }
  }

  void drop_fields() {
    for (std::size_t i = 0; i < story_.size(); ++i) {
      for (const Fields fields = story_[i].fields; const auto& [name, value] : fields.all) {
        Story shorter = story_;
        if (i < shorter.size() && name != "limit" && name != "key") {
          shorter[i].fields.all.erase(name);
          adopt(std::move(shorter));
        }
      }
    }
  }

  Story story_;
  RunOptions options_;
};

}  // namespace

Story shrink(Story story, const RunOptions& options) {
  return Shrinker(std::move(story), options).run();
}

}  // namespace brigade::sim::mix
