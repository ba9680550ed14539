// brigade plan import: compares a file with the cluster, and sends what differs.
#pragma once

#include <string>

#include "cli/flags.h"
#include "recording/plan_file.h"

namespace brigade::cli {

struct WantedImport {
  std::string file;
  recording::PlanTitles titles;
  bool diff = false;
  std::string reason;
  std::string author = user_name();
};
// Returns the exit code.
int import_plans(const NodeFlags& flags, const WantedImport& wanted);

}  // namespace brigade::cli
