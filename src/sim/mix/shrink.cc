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
    for (Story before; before != story_;) {
      before = story_;
      drop_steps();
      drop_fields();
    }
    return story_;
  }

 private:
  bool adopt(Story shorter) {
    const bool goes_wrong = !play(shorter, options_).wrong.empty();
    if (goes_wrong) {
      story_ = std::move(shorter);
    }
    return goes_wrong;
  }

  // From the end, where the steps are that come after the failure.
  void drop_steps() {
    for (std::ptrdiff_t run = std::ssize(story_) / 2; run > 0; run /= 2) {
      for (std::ptrdiff_t end = std::ssize(story_); end > 1; end -= run) {
        Story shorter = story_;
        shorter.erase(shorter.begin() + std::max<std::ptrdiff_t>(1, end - run),
                      shorter.begin() + end);
        adopt(std::move(shorter));
      }
    }
  }

  void drop_fields() {
    for (std::size_t i = 0; i < story_.size(); ++i) {
      for (const Fields fields = story_[i].fields; const auto& [name, value] : fields.all) {
        Story shorter = story_;
        if (name != "limit" && name != "key") {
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
