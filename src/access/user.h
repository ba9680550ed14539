// One user of the client ports, and what it may do.
#pragma once

#include <cstdint>
#include <optional>
#include <string>
#include <string_view>
#include <vector>

#include "access/token.h"

namespace brigade::access {

// What a request needs of whoever sends it.
enum class Permission : std::uint8_t {
  kNone,  // nothing: anybody may
  kAny,   // any permission below
  kMetrics,
  kRead,  // includes metrics
  kDecide,
  kOperate,  // includes all others
};

class Permissions {
 public:
  // With what it includes.
  constexpr void add(Permission permission) {
    bits_ |= bit(permission);
    if (permission == Permission::kOperate) {
      bits_ |= bit(Permission::kDecide) | bit(Permission::kRead) | bit(Permission::kMetrics);
    } else if (permission == Permission::kRead) {
      bits_ |= bit(Permission::kMetrics);
    }
  }
  [[nodiscard]] constexpr bool allow(Permission needed) const {
    return needed == Permission::kNone ||
           (needed == Permission::kAny ? bits_ != 0 : (bits_ & bit(needed)) != 0);
  }
  friend constexpr bool operator==(Permissions, Permissions) = default;

 private:
  static constexpr unsigned bit(Permission permission) {
    return 1U << static_cast<unsigned>(permission);
  }

  unsigned bits_ = 0;
};

// The fewest names that say them all: "operate", or "decide" and "read".
std::vector<std::string> names_of(Permissions permissions);
std::optional<Permission> permission_named(std::string_view name);

// How CL.THROTTLE is called in `limits`: its buckets belong to no declared limit.
constexpr std::string_view kThrottleLimit = "cl.throttle";

struct User {
  std::string name;  // empty: whoever shows no token
  std::vector<TokenHash> secrets;
  Permissions may;
  // Which limits, and which keys of them: names, or their beginnings with a * behind. Empty: all.
  std::vector<std::string> limits;
  std::vector<std::string> keys;

  friend bool operator==(const User&, const User&) = default;
};

// Whether `text` is one of these names, or begins like one that ends with *; without any: yes.
bool matches(const std::vector<std::string>& patterns, std::string_view text);

// Why this user may not do what needs this permission, name this limit, or name this key; nullopt
// if it may. Whether a limit exists makes no difference.
std::optional<std::string> refusal(const User& user, Permission needed);
std::optional<std::string> limit_refusal(const User& user, std::string_view limit);
std::optional<std::string> key_refusal(const User& user, std::string_view key);
// The same for what concerns all keys of a limit, and for what concerns all limits.
std::optional<std::string> all_keys_refusal(const User& user);
std::optional<std::string> all_limits_refusal(const User& user);
// For what concerns all keys of all limits.
std::optional<std::string> everything_refusal(const User& user);

}  // namespace brigade::access
