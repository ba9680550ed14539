#include "api/config/number_warnings.h"

#include <algorithm>
#include <array>
#include <cstddef>
#include <map>
#include <utility>

#include "api/config/yaml_tree.h"
#include "base/value_text.h"

namespace brigade::api {
namespace {

// Of limits, Envoy's rules and operators' requests: those that may reach a thousand.
constexpr std::array<std::string_view, 15> kAmountFields{
    "add",   "after",   "burst", "in_flight", "max",    "max_keys",          "max_waiting",
    "min",   "overage", "pin",   "rate",      "remove", "requests_per_unit", "reserve",
    "tokens"};

// By line and text, so that a value with aliases is told once.
using Doubts = std::map<std::pair<int, std::string>, std::string_view>;

void find_doubts(const YamlNode& node, Printed printed, Doubts& doubts) {
  for (const YamlNode& item : node.items()) {
    find_doubts(item, printed, doubts);
  }
  for (const auto& [key, value] : node.entries()) {
    const std::string_view text = value.text();
    const bool is_printed = printed == Printed::kAll || (printed == Printed::kUnquoted &&
                                                         value.kind() == YamlNode::Kind::kPlain);
    const bool is_exact =
        is_printed && !text.substr(0, text.find_first_not_of("0123456789.")).ends_with('0');
    if (!value.is_text()) {
      find_doubts(value, printed, doubts);
    } else if (!is_exact && std::ranges::find(kAmountFields, key.text()) != kAmountFields.end()) {
      if (std::string warning = base::point_warning(text); !warning.empty()) {
        doubts.emplace(std::pair(value.line(), std::move(warning)), key.text());
      }
    }
  }
}

}  // namespace

std::vector<std::string> number_warnings(std::string_view text, const std::string& source,
                                         Printed printed) {
  constexpr std::size_t kToldMax = 10;
  std::vector<std::string> warnings;
  // Nearly every text is spared the second parse.
  if (!base::has_doubtful_point(text)) {
    return warnings;
  }
  const auto file = parse_yaml(text, source);
  if (!file) {
    return warnings;
  }
  Doubts doubts;
  for (const YamlNode& root : file->documents) {
    find_doubts(root, printed, doubts);
  }
  for (const auto& [doubt, field] : doubts) {
    if (warnings.size() == kToldMax) {
      warnings.push_back("and " + std::to_string(doubts.size() - kToldMax) + " more such numbers");
      break;
    }
    warnings.push_back(source + ":" + std::to_string(doubt.first) + ": " + std::string(field) +
                       ": " + doubt.second);
  }
  return warnings;
}

}  // namespace brigade::api
