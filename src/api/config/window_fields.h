// A limit's `window`, and its or a key's `time_zone` and `starts_on`, as text.
#pragma once

#include <string_view>

#include "api/config/yaml_fields.h"
#include "bucket/limit_spec.h"

namespace brigade::api {

// What they mean depends on `window`, which may come later in the file. So the reader keeps their
// nodes until it has read the limit's other fields.
class WindowStartFields {
 public:
  YamlFields::Field time_zone() {
    return [this](const YamlNode& node) { time_zone_ = &node; };
  }
  YamlFields::Field starts_on() {
    return [this](const YamlNode& node) { starts_on_ = &node; };
  }
  [[nodiscard]] bool any() const { return time_zone_ != nullptr || starts_on_ != nullptr; }
  void read(YamlFields& reader, bucket::LimitSpec& spec) const;

 private:
  const YamlNode* time_zone_ = nullptr;
  const YamlNode* starts_on_ = nullptr;
};

// A sliding window is no period of the calendar, so read_window does not take it.
bool is_sliding(std::string_view window);
// "month", "Monthly", "1 month", "per calendar month".
base::Result<bucket::Window> read_window(std::string_view text);

// An empty text is not given. `window` is that of the key's limit.
base::Result<bucket::KeyStart> read_key_start(std::string_view starts_on,
                                              std::string_view time_zone, bucket::Window window);

// "monday" for 1. Requires: 1 to 7.
std::string_view weekday_text(unsigned day);

}  // namespace brigade::api
