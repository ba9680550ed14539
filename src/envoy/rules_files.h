// Configuration files of envoyproxy/ratelimit, as rules (docs/reference/envoy.md has what is read
// otherwise).
#pragma once

#include <span>
#include <string>
#include <vector>

#include "base/result.h"
#include "envoy/rules.h"

namespace brigade::envoy {

struct RulesFile {
  std::string name;
  std::string text;
};
struct RulesOptions {
  bool merge_domains = false;  // several files may speak of one domain
  bool shadow = false;         // count everything, refuse nothing
  // RuleLimit::full_name, with '*' for any text: their hits are known after the response.
  std::vector<std::string> charge_after;
  bool quota = false;          // every limit is in quota mode
  bool keep_metadata = false;  // all that rules say under `metadata`
};

// All of them or nothing: the error has a line for each mistake, with its file, its line and what
// was expected. Each document of a file has a domain of its own.
base::Result<Rules> read_rules(std::span<const RulesFile> files, const RulesOptions& options = {});

}  // namespace brigade::envoy
