// Collects what is wrong with one file, so that its author learns all of it at once.
#pragma once

#include <cstddef>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/config/yaml_tree.h"
#include "base/result.h"

namespace brigade::api {

class Mistakes {
 public:
  // Only the first mistake at a node is told: others follow from it, or come through an alias.
  void add(const YamlNode& at, std::string_view what);
  // Adds those that another reader has found in the same file.
  void add(const Mistakes& others);
  // Grows with every call of add. A reader compares it to skip checks that would only repeat.
  [[nodiscard]] std::size_t count() const { return count_; }
  // No more are told, so reading may stop.
  [[nodiscard]] bool full() const;
  // A line "SOURCE:LINE: WHAT" for each, in the order of the file. Requires: count() > 0.
  [[nodiscard]] base::Error error(const std::string& source) const;

 private:
  std::vector<std::pair<int, std::string>> told_;
  std::set<const YamlNode*> nodes_;
  std::size_t count_ = 0;
};

// For messages: "'fast'", "a list", "nothing".
std::string describe(const YamlNode& node);

// Whether every map of fields accepts and ignores this one: `description`, `$schema` and `x-...`.
bool is_annotation(std::string_view field);

}  // namespace brigade::api
