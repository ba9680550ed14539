#include "api/config/yaml_fields.h"

#include <algorithm>

#include "base/did_you_mean.h"
#include "base/printable.h"

namespace brigade::api {
namespace {

constexpr std::size_t kShownNameMax = 128;

}  // namespace

std::string YamlFields::name_of(const YamlNode& entry, const std::string& otherwise) {
  for (const auto& [key, value] : entry.entries()) {
    if (key.text() == "name" && value.is_text()) {
      return base::shortened(value.text(), kShownNameMax);
    }
  }
  return otherwise;
}

void YamlFields::fail(const YamlNode& at, const std::string& what) {
  std::string where = subject_;
  for (std::size_t i = 0; i < path_.size(); ++i) {
    where += (i > 0 ? "." : where.empty() ? "" : ": ") + base::shortened(path_[i], kShownNameMax);
  }
  mistakes_.add(at, where + (where.empty() ? "" : ": ") + what);
}

bool YamlFields::map(const YamlNode& node, const char* example, const Fields& fields) {
  if (!node.is_map()) {
    expected(node, std::string("fields such as `") + example + "`");
    return false;
  }
  bool known = true;
  std::vector<std::string_view> seen;
  for (const YamlEntry& entry : node.entries()) {
    const std::string_view key = entry.key.text();
    const auto field = fields.find(key);
    if (mistakes_.full() || is_annotation(key)) {
      continue;
    }
    if (field == fields.end()) {
      known = false;
      fail(entry.key, unknown(base::shortened(key, kShownNameMax), fields));
    } else if (std::ranges::contains(seen, key)) {
      fail(entry.key, "'" + field->first + "' is given twice");
    } else {
      seen.push_back(key);
      if (entry.value.kind() != YamlNode::Kind::kNull || nulls_ == Nulls::kRead) {
        within(key, [&] { field->second(entry.value); });
      }
    }
  }
  return known;
}

YamlFields::Field YamlFields::section(const char* example, const Fields& fields) {
  return [this, example, &fields](const YamlNode& node) {
    if (!node.is_nothing()) {
      map(node, example, fields);
    }
  };
}

std::string YamlFields::text(const YamlNode& node, const char* what) {
  if (!node.is_text()) {
    expected(node, what);
  }
  return std::string(node.text());
}

YamlFields::Field YamlFields::list(std::span<const YamlNode>& out) {
  return [this, &out](const YamlNode& node) {
    out = node.items();
    if (!node.is_list() && !node.is_nothing()) {
      expected(node, "a list");
    }
  };
}

YamlFields::Field YamlFields::texts(const char* what, Take each) {
  return [this, what, each = std::move(each)](const YamlNode& node) {
    if (node.is_map()) {
      expected(node, std::string("a list of ") + what);
    }
    for (const YamlNode& entry : node.is_text() ? std::span(&node, 1) : node.items()) {
      if (const auto wrong = each(text(entry, what))) {
        fail(entry, *wrong);
      }
    }
  };
}

std::string YamlFields::unknown(const std::string& key, const Fields& fields) {
  std::vector<std::string> names;
  std::string known;
  for (const auto& [name, reader] : fields) {
    names.push_back(name);
    known += (known.empty() ? "" : ", ") + name;
  }
  return "unknown key '" + key + "'; expected one of " + known +
         base::did_you_mean(base::ascii_lower(key), names);
}

}  // namespace brigade::api
