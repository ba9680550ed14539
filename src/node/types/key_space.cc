#include "node/types/key_space.h"

#include <algorithm>
#include <array>
#include <charconv>
#include <utility>

namespace brigade::node {
namespace {

constexpr std::size_t kHalfDigits = 16;
constexpr std::uint64_t kRounds = 4;

// A secret and its plain hash would give away the seed (api/http/hash_veil.h), and a visitor who
// could name hashes could crowd a table. So the digits are a permutation of the hash, keyed by the
// seed and by the text before them. It is a Feistel network, which the reversed rounds undo.
KeyHash permute(KeyHash hash, std::uint64_t key, bool undo) {
  for (std::uint64_t i = 0; i < kRounds; ++i) {
    std::array<char, sizeof(hash.low)> bytes{};
    for (std::size_t at = 0; at < bytes.size(); ++at) {
      bytes.at(at) = static_cast<char>(hash.low >> (8 * at));
    }
    const std::uint64_t round = undo ? kRounds - 1 - i : i;
    hash.high ^= base::hash_key({bytes.data(), bytes.size()}, key + round).low;
    std::swap(hash.high, hash.low);
  }
  return {.high = hash.low, .low = hash.high};
}

void append_half(std::string& text, std::uint64_t half) {
  constexpr std::string_view kDigits = "0123456789abcdef";
  for (std::size_t left = kHalfDigits; left > 0; --left) {
    text += kDigits[(half >> (4 * (left - 1))) & 0xfU];
  }
}

bool read_half(std::string_view digits, std::uint64_t& half) {
  return std::from_chars(digits.begin(), digits.end(), half, 16).ptr == digits.end();
}

}  // namespace

void KeySpace::redact(std::string& secret, std::size_t prefix) const {
  // Four characters would give away too much of a short secret.
  constexpr std::size_t kHiddenMin = 12;
  const KeyHash hash = base::hash_key(secret, seed_);
  std::array<char, kShownEnd> end{'_', '_', '_', '_'};
  if (secret.size() >= prefix + kHiddenMin + kShownEnd) {
    std::ranges::replace_copy_if(
        std::string_view(secret).substr(secret.size() - kShownEnd), end.begin(),
        [](char c) { return c <= ' ' || c > '~'; }, '_');
  }
  secret.erase(prefix).append(kOmission).append(end.data(), end.size()) += ':';
  const KeyHash shown = permute(hash, base::hash_key(secret, seed_).low, /*undo=*/false);
  append_half(secret, shown.high);
  append_half(secret, shown.low);
}

KeyHash KeySpace::hash_of_redacted(std::string_view key) const {
  const std::string_view head = key.substr(0, key.size() - kHashDigits);
  KeyHash shown;
  if (!read_half(key.substr(head.size(), kHalfDigits), shown.high) ||
      !read_half(key.substr(head.size() + kHalfDigits), shown.low)) {
    return base::hash_key(key, seed_);
  }
  return permute(shown, base::hash_key(head, seed_).low, /*undo=*/true);
}

}  // namespace brigade::node
