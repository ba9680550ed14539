// Reads the fields of YAML texts that people write. Unknown and repeated fields and values of
// another kind are collected as mistakes, in words and with their line.
#pragma once

#include <functional>
#include <map>
#include <optional>
#include <span>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "api/config/mistakes.h"
#include "api/config/yaml_tree.h"
#include "base/result.h"
#include "base/value_text.h"

namespace brigade::api {

class YamlFields {
 public:
  using Field = std::function<void(const YamlNode&)>;
  using Fields = std::map<std::string, Field, std::less<>>;
  // What `field: null` means: a field that is left out, or a value for its Field to judge.
  enum class Nulls : std::uint8_t { kLeftOut, kRead };

  explicit YamlFields(Nulls nulls) : nulls_(nulls) {}

  // The field `name` of an entry, wherever in it that stands; `otherwise` when there is none.
  static std::string name_of(const YamlNode& entry, const std::string& otherwise);

  // Whose fields are read: stands in every message.
  void subject(std::string name) { subject_ = std::move(name); }
  void fail(const YamlNode& at, const std::string& what);
  void expected(const YamlNode& at, const std::string& what) {
    fail(at, "expected " + what + ", got " + describe(at));
  }
  [[nodiscard]] const Mistakes& mistakes() const { return mistakes_; }

  // Returns false if `node` is no map, or has an unknown field: what it lacks may be misspelt.
  bool map(const YamlNode& node, const char* example, const Fields& fields);
  // A map within another, which may be empty. Requires: `fields` outlives the result.
  Field section(const char* example, const Fields& fields);
  // While `read` runs, messages name this field as well.
  template <class Read>
  void within(std::string_view field, const Read& read) {
    path_.push_back(field);
    read();
    path_.pop_back();
  }

  std::string text(const YamlNode& node, const char* what);
  // What `parse` makes of a text; it returns a base::Result.
  template <class T, class Parse>
  Field parsed(T& out, const char* what, Parse parse) {
    return [this, &out, what, parse](const YamlNode& node) {
      if (!node.is_text()) {
        expected(node, what);
      } else if (const auto value = parse(node.text())) {
        out = static_cast<T>(*value);
      } else {
        fail(node, value.error().message);
      }
    };
  }
  template <class T>
  Field flag(T& out) {
    return parsed(out, "true or false", base::parse_boolean);
  }
  // A list, to be read afterwards: by then messages do not name the field any more.
  Field list(std::span<const YamlNode>& out);
  // A list of texts, or one text; `each` says what is wrong with one, or nothing.
  using Take = std::function<std::optional<std::string>(const std::string& text)>;
  Field texts(const char* what, Take each);
  // One of these words, in any case.
  template <class T>
  Field choice(T& out, std::map<std::string, T> choices) {
    return [this, &out, choices = std::move(choices)](const YamlNode& node) {
      const auto found = choices.find(base::ascii_lower(base::trim_blanks(node.text())));
      if (found == choices.end()) {
        std::string known;
        for (const auto& [name, value] : choices) {
          known += (known.empty() ? "" : " or ") + name;
        }
        expected(node, known);
      } else {
        out = found->second;
      }
    };
  }

 private:
  static std::string unknown(const std::string& key, const Fields& fields);

  Nulls nulls_;
  std::string subject_;
  std::vector<std::string_view> path_;  // the field that is read now, from the outermost
  Mistakes mistakes_;
};

}  // namespace brigade::api
