#include "api/config/quota_fields.h"

#include <algorithm>
#include <cstdint>
#include <string_view>

#include "base/value_text.h"

namespace brigade::api {
namespace {

// The sign is needed: 1 could mean 1 % or all of it.
base::Result<std::int64_t> read_threshold(std::string_view text) {
  const std::string_view trimmed = base::trim_blanks(text);
  if (trimmed == "credit") {
    return bucket::kCreditThreshold;
  }
  if (trimmed.ends_with('%')) {
    if (auto percent =
            base::parse_whole(trimmed.substr(0, trimmed.size() - 1), 1, bucket::kThresholdMax)) {
      return percent;
    }
  }
  return base::expected_error("a whole percentage from 1% to 1000%, such as 80%, or `credit`",
                              text);
}

}  // namespace

YamlFields::Field notify_at_field(YamlFields& reader, bucket::LimitSpec& spec) {
  return [&](const YamlNode& node) {
    const auto read = [&](const YamlNode& item) {
      reader.parsed(spec.notify_at.emplace_back(), "a percentage", read_threshold)(item);
    };
    if (node.is_list()) {
      std::ranges::for_each(node.items(), read);
    } else if (!node.is_nothing()) {
      read(node);
    }
    std::ranges::sort(spec.notify_at);
  };
}

}  // namespace brigade::api
