// The online choice: models compete in a running backtest, and one is believed only while it beats
// naive persistence by a margin. Until then, and whenever it stops doing so, persistence speaks.
//
// Deterministic. Threads: single-threaded. Source: protocol 7.5.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <vector>

#include "forecast/model_backtest.h"
#include "forecast/predictor.h"

namespace brigade::forecast {

struct SelectorRules {
  int horizon = 1;       // steps ahead that are judged
  double margin = 0.05;  // how much less loss than persistence, and than who is believed now
  std::uint64_t trial_min = 50;  // judged forecasts before anybody is believed
};

using Field = std::vector<std::unique_ptr<Predictor>>;

// Models for a series without a known season.
Field quick_field();
// These, and the seasonal ones. Requires: 1 <= season <= Season::kSeasonMax.
Field seasonal_field(std::size_t season);

class ModelSelector {
 public:
  // Persistence always competes; `challengers` besides.
  ModelSelector(Field challengers, SelectorRules rules);

  // Requires: finite, >= 0.
  void observe(double sample);
  // Of the model that is believed now, at the horizon.
  [[nodiscard]] const Forecast& forecast() const { return believed().forecast(); }
  [[nodiscard]] const ModelBacktest& believed() const { return trials_[believed_]; }
  [[nodiscard]] bool naive() const { return believed_ == 0; }

  // Persistence first.
  [[nodiscard]] const std::vector<ModelBacktest>& trials() const { return trials_; }
  // Of the choice itself: what was believed when it was believed.
  [[nodiscard]] const Score& score() const { return score_; }

 private:
  void choose();

  SelectorRules rules_;
  std::vector<ModelBacktest> trials_;
  std::size_t believed_ = 0;
  Outstanding outstanding_;
  Score score_;
};

}  // namespace brigade::forecast
