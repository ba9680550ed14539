// YAML and JSON texts as read-only trees, within stated bounds (docs/reference/input.md). An alias
// shares its anchor's nodes, and merge keys are resolved.
#pragma once

#include <cstddef>
#include <cstdint>
#include <memory>
#include <memory_resource>
#include <span>
#include <string>
#include <string_view>
#include <vector>

#include "base/result.h"

namespace brigade::api {

struct YamlEntry;

// A small handle. Its text and children belong to the YamlFile.
class YamlNode {
 public:
  enum class Kind : std::uint8_t {
    kBlank,   // nothing is written
    kNull,    // `null` or `~`
    kPlain,   // a text without quotes or tag
    kQuoted,  // any other text
    kList,
    kMap,
  };

  YamlNode() = default;
  // `content`: `size` characters, YamlNodes or YamlEntries, by kind.
  YamlNode(Kind kind, int line, const void* content = nullptr, std::size_t size = 0)
      : content_(content),
        size_(static_cast<std::uint32_t>(size)),
        line_(static_cast<std::uint32_t>(line) & 0xFFFFFFFU),
        kind_(static_cast<std::uint32_t>(kind) & 0xFU) {}

  [[nodiscard]] Kind kind() const { return static_cast<Kind>(kind_); }
  [[nodiscard]] bool is_nothing() const { return kind() == Kind::kBlank || kind() == Kind::kNull; }
  [[nodiscard]] bool is_text() const { return kind() == Kind::kPlain || kind() == Kind::kQuoted; }
  [[nodiscard]] bool is_list() const { return kind() == Kind::kList; }
  [[nodiscard]] bool is_map() const { return kind() == Kind::kMap; }
  // From 1.
  [[nodiscard]] int line() const { return static_cast<int>(line_); }

  // Each is empty for a node of another kind.
  [[nodiscard]] std::string_view text() const {
    return {static_cast<const char*>(content_), is_text() ? size_ : 0};
  }
  [[nodiscard]] std::span<const YamlNode> items() const {
    return {static_cast<const YamlNode*>(content_), is_list() ? size_ : 0};
  }
  [[nodiscard]] std::span<const YamlEntry> entries() const;

 private:
  const void* content_ = nullptr;
  std::uint32_t size_ = 0;
  std::uint32_t line_ : 28 = 1;
  std::uint32_t kind_ : 4 = 0;
};

struct YamlEntry {
  YamlNode key;
  YamlNode value;
};

inline std::span<const YamlEntry> YamlNode::entries() const {
  return {static_cast<const YamlEntry*>(content_), is_map() ? size_ : 0};
}

struct YamlFile {
  // Without the empty ones. A text that has no other has one blank document.
  std::vector<YamlNode> documents;
  std::unique_ptr<std::pmr::memory_resource> memory;
};

struct YamlOptions {
  // A top-level list that may have only `most` items in all documents together, such as "limits".
  std::string_view counted = {};
  std::size_t most = 0;
};

// Any bytes as a `!!binary` scalar, which parse_yaml reads back.
std::string binary_scalar(std::string_view bytes);

// An error begins with `source` and the line.
base::Result<YamlFile> parse_yaml(std::string_view text, const std::string& source,
                                  const YamlOptions& options = {});

}  // namespace brigade::api
