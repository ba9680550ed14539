#include "recording/json_line.h"

#include <algorithm>

#include <nlohmann/json.hpp>

namespace brigade::recording {
namespace {

// Receives the events of nlohmann's SAX parser, which stops when one of these returns false.
class FieldCollector {
 public:
  FieldCollector(std::span<const std::string> wanted, std::vector<Field>& fields)
      : wanted_(wanted), fields_(fields) {}

  bool null() { return add(""); }
  bool boolean(bool value) { return add(value ? "true" : "false"); }
  bool number_integer(std::int64_t value) { return add(std::to_string(value)); }
  bool number_unsigned(std::uint64_t value) { return add(std::to_string(value)); }
  bool number_float(double, const std::string& text) { return add(text); }
  bool string(const std::string& text) { return add(text); }
  static bool binary(const nlohmann::json::binary_t&) { return false; }
  bool start_object(std::size_t) { return enter(); }
  bool end_object() { return leave(); }
  bool start_array(std::size_t) { return enter(); }
  bool end_array() { return leave(); }
  bool key(const std::string& name) {
    path_.resize(outer_paths_.back());
    path_.append(path_.empty() ? "" : ".").append(name);
    return path_.size() <= kJsonNameMax;
  }
  static bool parse_error(std::size_t, const std::string&, const nlohmann::json::exception&) {
    return false;
  }

 private:
  bool add(std::string_view value) {
    if (wanted_.empty() || std::ranges::contains(wanted_, path_)) {
      fields_.push_back({.name = path_, .value = std::string(value)});
    }
    return ++count_ <= kJsonFieldsMax;
  }
  bool enter() {
    outer_paths_.push_back(path_.size());
    return outer_paths_.size() <= kJsonDepthMax;
  }
  bool leave() {
    path_.resize(outer_paths_.back());
    outer_paths_.pop_back();
    return true;
  }

  std::span<const std::string> wanted_;
  std::vector<Field>& fields_;
  std::size_t count_ = 0;
  std::string path_;
  std::vector<std::size_t> outer_paths_;  // the length of `path_` at each open bracket
};

}  // namespace

bool add_json_fields(std::string_view text, std::span<const std::string> wanted,
                     std::vector<Field>& fields) {
  FieldCollector collector(wanted, fields);
  return text.starts_with('{') && nlohmann::json::sax_parse(text, &collector);
}

}  // namespace brigade::recording
