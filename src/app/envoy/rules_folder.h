// The files of a folder with rate limit rules, as the reference finds them: all that are below it,
// whatever their names, but those that begin with a dot (a ConfigMap keeps its old and new versions
// there).
#pragma once

#include <string>
#include <vector>

#include "base/result.h"
#include "envoy/rules_files.h"

namespace brigade::app {

struct RulesFolder {
  std::string path;
  // Beside `config`, files and folders such as `config.yaml` and `config.d` have rules as well.
  bool siblings = false;
};

// Whether the folder is there, or one of its siblings that count.
bool exists(const RulesFolder& folder);

// In the order of their names. At most 1000 files of 16 MiB together.
base::Result<std::vector<envoy::RulesFile>> read_rules_folder(const RulesFolder& folder);

}  // namespace brigade::app
