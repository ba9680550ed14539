// Logs overload, a slow disk or loop and a wrong clock: once a minute while they last, and when
// they end.
#pragma once

#include <cstdint>

#include "base/time.h"
#include "node/types/published.h"

namespace brigade::app {

class LoadWarnings {
 public:
  // Call with each sample.
  void follow(const node::LoadReport& load, base::TimePoint now);

 private:
  struct Warning {
    base::TimePoint again{};
    bool told = false;
    // Returns whether to warn now. Logs `ended` when the trouble is over.
    bool is_due(bool troubled, const char* ended, base::TimePoint now);
  };

  Warning overload_;
  Warning disk_;
  Warning loop_;
  Warning clock_;
  std::uint64_t slow_syncs_ = 0;  // samples in a row
};

}  // namespace brigade::app
