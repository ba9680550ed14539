#include "access/user.h"

#include <algorithm>
#include <array>
#include <utility>

namespace brigade::access {
namespace {

// What includes others comes first.
constexpr std::array<std::pair<std::string_view, Permission>, 4> kNames{
    {{"operate", Permission::kOperate},
     {"decide", Permission::kDecide},
     {"read", Permission::kRead},
     {"metrics", Permission::kMetrics}}};

// Of what a client sent.
std::string quoted(std::string_view text) {
  constexpr std::size_t kShown = 64;
  return "'" + std::string(text.substr(0, kShown)) + (text.size() > kShown ? "...'" : "'");
}

std::string listed(const std::vector<std::string>& texts) {
  std::string all;
  for (const std::string& text : texts) {
    all += (all.empty() ? "" : ", ") + text;
  }
  return all;
}

std::string who(const User& user) {
  return user.name.empty() ? "a client without a token" : user.name;
}

}  // namespace

std::vector<std::string> names_of(Permissions permissions) {
  std::vector<std::string> names;
  Permissions told;
  for (const auto& [name, permission] : kNames) {
    if (permissions.allow(permission) && !told.allow(permission)) {
      names.emplace_back(name);
      told.add(permission);
    }
  }
  return names;
}

std::optional<Permission> permission_named(std::string_view name) {
  for (const auto& [known, permission] : kNames) {
    if (known == name) {
      return permission;
    }
  }
  return std::nullopt;
}

bool matches(const std::vector<std::string>& patterns, std::string_view text) {
  return patterns.empty() ||
         std::any_of(patterns.begin(), patterns.end(), [&](std::string_view pattern) {
           return pattern.ends_with('*') ? text.starts_with(pattern.substr(0, pattern.size() - 1))
                                         : text == pattern;
         });
}

std::optional<std::string> refusal(const User& user, Permission needed) {
  if (user.may.allow(needed)) {
    return std::nullopt;
  }
  std::string needs = "this needs a permission";
  for (const auto& [name, permission] : kNames) {
    if (permission == needed) {
      needs = "this needs the permission " + std::string(name);
    }
  }
  const auto names = names_of(user.may);
  return needs + "; " + who(user) + " has " + (names.empty() ? "none" : listed(names));
}

std::optional<std::string> limit_refusal(const User& user, std::string_view limit) {
  if (matches(user.limits, limit)) {
    return std::nullopt;
  }
  return who(user) + " may not use the limit " + quoted(limit) +
         "; its limits: " + listed(user.limits);
}

std::optional<std::string> key_refusal(const User& user, std::string_view key) {
  if (key.empty() || matches(user.keys, key)) {
    return std::nullopt;
  }
  return who(user) + " may not use the key " + quoted(key) + "; its keys: " + listed(user.keys);
}

std::optional<std::string> all_keys_refusal(const User& user) {
  if (user.keys.empty()) {
    return std::nullopt;
  }
  return "this concerns all keys of a limit; " + who(user) + " may use " + listed(user.keys);
}

std::optional<std::string> all_limits_refusal(const User& user) {
  if (user.limits.empty()) {
    return std::nullopt;
  }
  return "this concerns all limits; " + who(user) + " may use " + listed(user.limits);
}

std::optional<std::string> everything_refusal(const User& user) {
  return user.limits.empty() ? all_keys_refusal(user) : all_limits_refusal(user);
}

}  // namespace brigade::access
