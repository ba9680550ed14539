#include "envoy/saved_descriptor.h"

#include "api/http/check_options.h"
#include "api/http/http_message.h"
#include "base/hex.h"

namespace brigade::envoy {

std::optional<SavedDescriptor> SavedDescriptor::read(std::string_view text) {
  SavedDescriptor saved;
  const std::string_view slot = api::take_item(text, '&');
  if (text.empty() || (!slot.empty() && !(node::parse(slot, saved.slot) && saved.slot.is_slot()))) {
    return std::nullopt;
  }
  // No rule has more levels.
  constexpr std::size_t kLevelsMax = 32;
  while (!text.empty()) {
    std::string_view pair = api::take_item(text, '&');
    auto key = api::percent_decoded(api::take_item(pair, '='));
    auto value = api::percent_decoded(pair);
    if (!key || !value || saved.pairs.size() == kLevelsMax) {
      return std::nullopt;
    }
    saved.pairs.emplace_back(*std::move(key), *std::move(value));
  }
  return saved;
}

std::vector<Entry> SavedDescriptor::entries() const {
  std::vector<Entry> all;
  all.reserve(pairs.size());
  for (const auto& [key, value] : pairs) {
    all.push_back({.key = key, .value = value});
  }
  return all;
}

std::string saved_entries(std::span<const Entry> entries) {
  std::string text;
  for (const Entry& entry : entries) {
    text.append("&").append(saved_text(entry.key)).append("=").append(saved_text(entry.value));
  }
  return text;
}

std::string saved_text(std::string_view text) {
  std::string out;
  for (const char c : text) {
    const auto byte = static_cast<unsigned char>(c);
    if (byte < ' ' || byte > '~' || c == '%' || c == '&' || c == '=') {
      out.append("%").append(base::hex(byte, 2));
    } else {
      out += c;
    }
  }
  return out;
}

}  // namespace brigade::envoy
