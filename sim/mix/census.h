// W <= b (protocol 2.3) for the limits of a story. The model's balance is b - V, so this counts Phi
// inside the nodes. It finds a token too many even if nobody asks for it.
#pragma once

#include <string>

#include "sim/mix/stage.h"

namespace brigade::sim::mix {

// Names a key of which the nodes hold more tokens than the model has left. Empty: there is none.
[[nodiscard]] std::string find_excess(Stage& stage);

}  // namespace brigade::sim::mix
