#include "secure/crypto.h"

#include <utility>

#include <openssl/core_names.h>
#include <openssl/evp.h>
#include <openssl/kdf.h>
#include <openssl/params.h>
#include <openssl/rand.h>

#include "base/base64.h"
#include "base/check.h"

namespace brigade::secure {
namespace {

const unsigned char* bytes_of(std::string_view text) {
  return reinterpret_cast<const unsigned char*>(text.data());
}

unsigned char* bytes_of(std::string& text) {
  return reinterpret_cast<unsigned char*>(text.data());
}

// OpenSSL takes a null pointer for an error, also where no bytes are fine.
OSSL_PARAM octets(const char* name, std::string_view value) {
  const char* const bytes = value.empty() ? "" : value.data();
  return OSSL_PARAM_construct_octet_string(name, const_cast<char*>(bytes), value.size());
}

}  // namespace

std::string sha256(std::string_view bytes) {
  constexpr std::size_t kSize = 32;
  std::string digest(kSize, '\0');
  BRIGADE_CHECK(EVP_Digest(bytes.data(), bytes.size(), bytes_of(digest), nullptr, EVP_sha256(),
                           nullptr) == 1);
  return digest;
}

std::string hmac_sha256(std::string_view key, std::string_view bytes) {
  constexpr std::size_t kSize = 32;
  std::string code(kSize, '\0');
  BRIGADE_CHECK(EVP_Q_mac(nullptr, "HMAC", nullptr, "SHA256", nullptr, key.data(), key.size(),
                          bytes_of(bytes), bytes.size(), bytes_of(code), kSize,
                          nullptr) != nullptr);
  return code;
}

std::string hkdf(std::string_view secret, std::string_view salt, std::string_view info,
                 std::size_t size) {
  static EVP_KDF* const kKdf = EVP_KDF_fetch(nullptr, "HKDF", nullptr);
  EVP_KDF_CTX* const context = EVP_KDF_CTX_new(kKdf);
  BRIGADE_CHECK(context != nullptr);
  std::string digest = "SHA256";
  const std::array<OSSL_PARAM, 5> parameters{
      OSSL_PARAM_construct_utf8_string(OSSL_KDF_PARAM_DIGEST, digest.data(), digest.size()),
      octets(OSSL_KDF_PARAM_KEY, secret), octets(OSSL_KDF_PARAM_SALT, salt),
      octets(OSSL_KDF_PARAM_INFO, info), OSSL_PARAM_construct_end()};
  std::string derived(size, '\0');
  BRIGADE_CHECK(EVP_KDF_derive(context, bytes_of(derived), size, parameters.data()) == 1);
  EVP_KDF_CTX_free(context);
  return derived;
}

std::string random_bytes(std::size_t size) {
  std::string bytes(size, '\0');
  BRIGADE_CHECK(RAND_bytes(bytes_of(bytes), static_cast<int>(size)) == 1);
  return bytes;
}

std::optional<std::string> from_base64url(std::string_view text, std::size_t size) {
  auto bytes = base::from_base64(text);
  const bool is_it = bytes && bytes->size() == size && base::base64url(*bytes) == text;
  return is_it ? std::move(bytes) : std::nullopt;
}

void AeadKey::Free::operator()(evp_cipher_ctx_st* context) const {
  EVP_CIPHER_CTX_free(context);
}

AeadKey::AeadKey(std::string_view key) : context_(EVP_CIPHER_CTX_new()) {
  static EVP_CIPHER* const kCipher = EVP_CIPHER_fetch(nullptr, "AES-256-GCM", nullptr);
  BRIGADE_CHECK(key.size() == kKeyBytes);
  BRIGADE_CHECK(EVP_EncryptInit_ex2(context_.get(), kCipher, bytes_of(key), nullptr, nullptr) == 1);
}

void AeadKey::seal(const Nonce& nonce, std::string_view header, std::string_view plain,
                   std::string& out) {
  EVP_CIPHER_CTX* const context = context_.get();
  const std::size_t begin = out.size();
  out.resize(begin + plain.size() + kTagBytes);
  unsigned char* const to = bytes_of(out) + begin;
  int size = 0;
  const std::string_view number(nonce.data(), nonce.size());
  const bool sealed =
      EVP_EncryptInit_ex2(context, nullptr, nullptr, bytes_of(number), nullptr) == 1 &&
      EVP_EncryptUpdate(context, nullptr, &size, bytes_of(header),
                        static_cast<int>(header.size())) == 1 &&
      EVP_EncryptUpdate(context, to, &size, bytes_of(plain), static_cast<int>(plain.size())) == 1 &&
      EVP_EncryptFinal_ex(context, to + plain.size(), &size) == 1 &&
      EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_GET_TAG, kTagBytes, to + plain.size()) == 1;
  BRIGADE_CHECK(sealed);
}

bool AeadKey::open(const Nonce& nonce, std::string_view header, std::string_view sealed,
                   std::string& plain) {
  BRIGADE_CHECK(sealed.size() >= kTagBytes);
  EVP_CIPHER_CTX* const context = context_.get();
  const std::string_view cipher = sealed.substr(0, sealed.size() - kTagBytes);
  std::string tag(sealed.substr(cipher.size()));
  plain.resize(cipher.size());
  int size = 0;
  const std::string_view number(nonce.data(), nonce.size());
  return EVP_DecryptInit_ex2(context, nullptr, nullptr, bytes_of(number), nullptr) == 1 &&
         EVP_CIPHER_CTX_ctrl(context, EVP_CTRL_AEAD_SET_TAG, kTagBytes, tag.data()) == 1 &&
         EVP_DecryptUpdate(context, nullptr, &size, bytes_of(header),
                           static_cast<int>(header.size())) == 1 &&
         EVP_DecryptUpdate(context, bytes_of(plain), &size, bytes_of(cipher),
                           static_cast<int>(cipher.size())) == 1 &&
         EVP_DecryptFinal_ex(context, bytes_of(plain) + cipher.size(), &size) == 1;
}

}  // namespace brigade::secure
