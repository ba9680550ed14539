// Caches the text of /metrics. Rendering it takes a hundred times as long as a decision, so a
// client that scrapes in a loop would otherwise starve the others.
//
// Threads: single-threaded.
#pragma once

#include <string>

#include "base/time.h"

namespace brigade::api {

class MetricsPage {
 public:
  static constexpr base::Duration kMaxAge = base::milliseconds(100);

  // Call after every request that is counted, so that its client sees it in the next scrape.
  void invalidate() { valid_until_ = {}; }

  // Returns the cached text, and calls `render` first if that is stale.
  template <class Render>
  const std::string& text(base::TimePoint now, const Render& render) {
    if (now >= valid_until_) {
      text_ = render();
      valid_until_ = now + kMaxAge;
    }
    return text_;
  }

 private:
  std::string text_;
  base::TimePoint valid_until_{};
};

}  // namespace brigade::api
