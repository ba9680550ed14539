#include "access/token.h"

#include <charconv>

#include <openssl/sha.h>

#include "base/base64.h"
#include "base/check.h"
#include "base/hex.h"

namespace brigade::access {
namespace {

constexpr std::string_view kPrefix = "brg_";
constexpr std::string_view kHashPrefix = "sha256:";
constexpr std::size_t kChecksum = 6;

std::string_view text_of(const std::array<std::uint8_t, 32>& bytes) {
  return {reinterpret_cast<const char*>(bytes.data()), bytes.size()};
}

// Of everything that stands before it.
std::string checksum(std::string_view begin) {
  return base::base64url(text_of(hash_of(begin).bytes)).substr(0, kChecksum);
}

}  // namespace

std::string make_token(const std::array<std::uint8_t, 32>& random) {
  const std::string begin = std::string(kPrefix) + base::base64url(text_of(random));
  return begin + checksum(begin);
}

std::optional<std::string> fault_of(std::string_view token) {
  if (!token.starts_with(kPrefix)) {
    return "this is not a Brigade access token: they begin with " + std::string(kPrefix);
  }
  if (token.size() != kTokenSize) {
    return std::string("this token is ") + (token.size() < kTokenSize ? "incomplete" : "too long") +
           ": " + std::to_string(token.size()) + " of " + std::to_string(kTokenSize) +
           " characters";
  }
  const std::string_view begin = token.substr(0, kTokenSize - kChecksum);
  if (checksum(begin) != token.substr(begin.size())) {
    return "this token was damaged in copying";
  }
  return std::nullopt;
}

TokenHash hash_of(std::string_view token) {
  TokenHash hash;
  const auto* const bytes = reinterpret_cast<const unsigned char*>(token.data());
  BRIGADE_CHECK(SHA256(bytes, token.size(), hash.bytes.data()) != nullptr);
  return hash;
}

std::string text(const TokenHash& hash) {
  return std::string(kHashPrefix) + base::hex(text_of(hash.bytes));
}

std::optional<TokenHash> parse_hash(std::string_view text) {
  TokenHash hash;
  if (text.size() != kHashPrefix.size() + 2 * hash.bytes.size() || !text.starts_with(kHashPrefix)) {
    return std::nullopt;
  }
  const char* at = text.data() + kHashPrefix.size();
  for (std::uint8_t& byte : hash.bytes) {
    const auto [end, error] = std::from_chars(at, at + 2, byte, 16);
    if (error != std::errc{} || end != at + 2) {
      return std::nullopt;
    }
    at = end;
  }
  return hash;
}

}  // namespace brigade::access
