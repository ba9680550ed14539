// What this room needs of OpenSSL, with strings for bytes. Only running out of memory can make any
// of it fail, which ends the process.
#pragma once

#include <array>
#include <cstddef>
#include <memory>
#include <optional>
#include <string>
#include <string_view>

struct evp_cipher_ctx_st;

namespace brigade::secure {

std::string sha256(std::string_view bytes);
std::string hmac_sha256(std::string_view key, std::string_view bytes);
// HKDF-SHA256 (RFC 5869).
std::string hkdf(std::string_view secret, std::string_view salt, std::string_view info,
                 std::size_t size);
// True randomness: for secrets and salts.
std::string random_bytes(std::size_t size);

// Nothing when `text` is not what base::base64url makes of `size` bytes.
std::optional<std::string> from_base64url(std::string_view text, std::size_t size);

// One AES-256-GCM key. Single-threaded.
class AeadKey {
 public:
  static constexpr std::size_t kKeyBytes = 32;
  static constexpr std::size_t kNonceBytes = 12;
  static constexpr std::size_t kTagBytes = 16;
  using Nonce = std::array<char, kNonceBytes>;

  // Requires: kKeyBytes.
  explicit AeadKey(std::string_view key);

  // Appends the ciphertext of `plain` and its tag, which vouches for `header` too. Requires: no
  // other text was ever sealed with this key and nonce.
  void seal(const Nonce& nonce, std::string_view header, std::string_view plain, std::string& out);
  // False when anything was changed: then `plain` means nothing. Requires: at least a tag.
  bool open(const Nonce& nonce, std::string_view header, std::string_view sealed,
            std::string& plain);

 private:
  struct Free {
    void operator()(evp_cipher_ctx_st* context) const;
  };
  std::unique_ptr<evp_cipher_ctx_st, Free> context_;
};

}  // namespace brigade::secure
