// Runs a story on a simulated cluster, and has the model judge all that clients and operators are
// told. When the last step and all faults have ended, every key is asked for once more.
#pragma once

#include "sim/mix/stage.h"

namespace brigade::sim::mix {

Outcome play(const Story& story, const RunOptions& options = {});

// A shorter story that goes wrong too. Requires: this one does.
Story shrink(Story story, const RunOptions& options);

}  // namespace brigade::sim::mix
