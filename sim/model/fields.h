// Named values as text: a limit's declaration, or the arguments of a step of a story.
#pragma once

#include <cstdint>
#include <cstdlib>
#include <map>
#include <string>
#include <string_view>

namespace brigade::sim::model {

struct Fields {
  std::map<std::string, std::string, std::less<>> all;
  friend bool operator==(const Fields&, const Fields&) = default;

  [[nodiscard]] bool has(std::string_view name) const { return all.contains(name); }
  // Empty if the field is missing.
  [[nodiscard]] std::string text(std::string_view name) const {
    const auto found = all.find(name);
    return found == all.end() ? std::string() : found->second;
  }
  [[nodiscard]] std::int64_t number(std::string_view name, std::int64_t otherwise = 0) const {
    return has(name) ? std::strtoll(text(name).c_str(), nullptr, 10) : otherwise;
  }
  // Of a field that is written in milliseconds.
  [[nodiscard]] double seconds(std::string_view name, std::int64_t otherwise_ms = 0) const {
    return static_cast<double>(number(name, otherwise_ms)) / 1000;
  }
  // The fields whose names begin so, by the rest of their names.
  [[nodiscard]] Fields below(std::string_view prefix) const {
    Fields found;
    for (auto it = all.lower_bound(prefix); it != all.end() && it->first.starts_with(prefix);
         ++it) {
      found.all.emplace(it->first.substr(prefix.size()), it->second);
    }
    return found;
  }

  void set(const std::string& name, const std::string& value) { all[name] = value; }
  void set(const std::string& name, std::int64_t value) { all[name] = std::to_string(value); }
};

}  // namespace brigade::sim::model
