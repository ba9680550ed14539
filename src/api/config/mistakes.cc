#include "api/config/mistakes.h"

#include <algorithm>

#include "base/printable.h"

namespace brigade::api {
namespace {

constexpr std::size_t kMistakesMax = 100;
// Aliases repeat a mistake, which is told once but costs its time again.
constexpr std::size_t kRepeatedMistakesMax = 1000;
constexpr std::size_t kMistakeLengthMax = 1000;

}  // namespace

void Mistakes::add(const YamlNode& at, std::string_view what) {
  ++count_;
  if (!full() && nodes_.insert(&at).second) {
    told_.emplace_back(at.line(),
                       base::escaped(base::shortened_in_middle(what, kMistakeLengthMax)));
  }
}

void Mistakes::add(const Mistakes& others) {
  for (std::size_t i = 0; i < others.told_.size() && !full(); ++i) {
    told_.push_back(others.told_[i]);
  }
  count_ += others.count_;
}

bool Mistakes::full() const {
  return told_.size() >= kMistakesMax || count_ >= kRepeatedMistakesMax;
}

base::Error Mistakes::error(const std::string& source) const {
  auto sorted = told_;
  std::stable_sort(sorted.begin(), sorted.end(),
                   [](const auto& a, const auto& b) { return a.first < b.first; });
  std::string lines;
  for (const auto& [line, what] : sorted) {
    lines.append(lines.empty() ? "" : "\n").append(source).append(":");
    lines.append(std::to_string(line)).append(": ").append(what);
  }
  if (full()) {
    const std::size_t most = told_.size() < kMistakesMax ? kRepeatedMistakesMax : kMistakesMax;
    lines += "\n" + source + ": stopped after " + std::to_string(most) + " mistakes";
  }
  return {lines};
}

std::string describe(const YamlNode& node) {
  if (node.is_list()) {
    return "a list";
  }
  if (node.is_map()) {
    return "fields";
  }
  return node.text().empty() ? "nothing" : "'" + base::shortened(node.text(), 43) + "'";
}

bool is_annotation(std::string_view field) {
  return field == "description" || field == "$schema" || field.starts_with("x-");
}

}  // namespace brigade::api
