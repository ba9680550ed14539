#include "owners.h"

#include <algorithm>
#include <stdexcept>
#include <utility>

#define XXH_INLINE_ALL
#include <xxhash.h>

namespace brigade::load {
namespace {

constexpr auto kAskEvery = std::chrono::milliseconds(250);

std::vector<std::string> split(std::string_view text, std::string_view separator) {
  std::vector<std::string> parts;
  for (auto at = text.find(separator); at != std::string_view::npos; at = text.find(separator)) {
    parts.emplace_back(text.substr(0, at));
    text.remove_prefix(at + separator.size());
  }
  parts.emplace_back(text);
  return parts;
}

}  // namespace

Owners::Owners(const std::vector<std::uint16_t>& ports, std::string limit)
    : limit_(std::move(limit)) {
  for (const std::uint16_t port : ports) {
    ids_.push_back(ask(nodes_.emplace_back(port))[0]);
  }
  follow(Clock::now());
}

// The node's id, the seed, the placement, and the leaders' ids.
std::vector<std::string> Owners::ask(Connection& node) {
  const auto lines = split(node.ask("CLIENT ROUTE " + limit_ + "\r\n"), "\r\n");
  if (lines[0] != "*4") {
    throw std::runtime_error("CLIENT ROUTE answered " + lines[0]);
  }
  return {lines.at(2), lines.at(4), lines.at(6), lines.at(8)};  // each follows its length
}

void Owners::follow(Clock::time_point now) {
  if (now < ask_at_) {
    return;
  }
  ask_at_ = now + kAskEvery;
  const std::vector<std::string> route = ask(nodes_.front());
  seed_ = std::stoull(route[1], nullptr, 16);
  placement_ = std::stoull(route[2], nullptr, 16);
  leaders_.clear();
  for (const std::string& id : split(route[3], ",")) {
    const auto place = static_cast<std::size_t>(std::ranges::find(ids_, id) - ids_.begin());
    leaders_.push_back(place < ids_.size() ? std::optional(place) : std::nullopt);
  }
}

std::optional<std::size_t> Owners::of(std::string_view key) const {
  const std::uint64_t hash = XXH3_128bits_withSeed(key.data(), key.size(), seed_).high64;
  return leaders_[(placement_ ^ hash) % leaders_.size()];
}

}  // namespace brigade::load
