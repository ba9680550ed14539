// The keys file: what all nodes of a cluster have and nobody else (docs/security.md).
//
//   brigade-key ID DATE SECRET     newest first; what follows a # is a comment
//   brigade-ca ID DATE SECRET      signs the certificates that nodes make for clients (--tls auto)
//   brigade-guest-key ID DATE SECRET   in the file for guests, in place of both
//   allow plain                    only while a running cluster moves over
//
//   ID     := the first 8 hex digits of SHA-256("brigade key id" SECRET): shows a copying mistake,
//             and may be told to anybody
//   DATE   := YYYY-MM-DD, for people only
//   SECRET := 32 random bytes as base64url, 43 characters
//
// A guest key's secret is the id of a cluster key, and then 28 bytes that are derived from that
// key's secret. So a guest can tell which of its keys a storage node has.
//
// Pure: texts in, texts out.
#pragma once

#include <cstddef>
#include <cstdint>
#include <string>
#include <string_view>
#include <vector>

#include "base/id.h"
#include "base/result.h"

namespace brigade::secure {

using KeyId = base::Id<struct KeyIdTag, std::uint32_t>;

constexpr std::size_t kSecretBytes = 32;
constexpr std::size_t kMaxKeys = 8;

struct Key {
  KeyId id;
  std::string secret;
  KeyId of = {};  // of a guest key: the cluster key that it is derived from
  friend bool operator==(const Key&, const Key&) = default;
};

// 8 hex digits.
std::string text(KeyId id);
// "7c1e03aa, 99ab12cd".
std::string text(const std::vector<KeyId>& ids);
// Requires: kSecretBytes.
KeyId id_of(std::string_view secret);
Key guest_key_of(const Key& cluster_key);

struct KeyRing {
  std::vector<Key> keys;  // newest first; none: this node speaks in the clear
  bool allow_plain = false;
  std::string authority;          // the secret of brigade-ca; empty: there is none
  std::vector<Key> derived = {};  // the guest key of each cluster key

  // Among `keys` and `derived`. Null: it does not have this one.
  [[nodiscard]] const Key* find(KeyId id) const;
  [[nodiscard]] bool is_guest_key(KeyId id) const { return find(id) != nullptr && find(id)->of; }
  [[nodiscard]] bool is_for_guests() const { return !keys.empty() && keys.front().of; }
  // Whether this node talks in the clear with those who do.
  [[nodiscard]] bool accepts_plain() const { return keys.empty() || allow_plain; }
  [[nodiscard]] std::vector<KeyId> ids() const;
  friend bool operator==(const KeyRing&, const KeyRing&) = default;
};

// An error names the file as `name`, the line, and what to do.
// Requires: `file` went through base::decode_text.
base::Result<KeyRing> parse_keys(std::string_view file, const std::string& name);

// A file with this key alone, and `allow plain` if the cluster runs already.
std::string new_key_file(std::string_view secret, std::string_view date, bool allow_plain);
// The file with this secret as its brigade-ca. Requires: it has none.
std::string with_authority(std::string_view file, std::string_view secret, std::string_view date);
// The file with this key as its newest. Requires: parse_keys reads `file`, and it has room.
std::string with_key(std::string_view file, std::string_view secret, std::string_view date);
// The file for the guests of a cluster with these keys.
std::string guest_file(const KeyRing& ring, std::string_view date);
// The file without all keys but the newest. Requires: parse_keys reads `file`.
std::string pruned(std::string_view file);

}  // namespace brigade::secure
