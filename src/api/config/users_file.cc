#include "api/config/users_file.h"

#include <algorithm>
#include <set>
#include <vector>

#include "api/config/yaml_fields.h"

namespace brigade::api {
namespace {

constexpr std::size_t kUserNameMax = 64;

// A name stands in logs, in error lines and before the ids of its requests.
bool is_user_name(std::string_view text) {
  return !text.empty() && text.size() <= kUserNameMax &&
         std::all_of(text.begin(), text.end(), [](char c) {
           return (c >= 'a' && c <= 'z') || (c >= 'A' && c <= 'Z') || (c >= '0' && c <= '9') ||
                  std::string_view("-_.@").find(c) != std::string_view::npos;
         });
}

YamlFields::Field permissions(YamlFields& fields, access::Permissions& out) {
  return fields.texts("permissions", [&out](const std::string& text) {
    const auto permission = access::permission_named(text);
    if (!permission) {
      return std::optional<std::string>("expected decide, read, metrics or operate, got '" + text +
                                        "'");
    }
    out.add(*permission);
    return std::optional<std::string>();
  });
}

// Names, or beginnings with a * behind.
YamlFields::Field patterns(YamlFields& fields, std::vector<std::string>& out) {
  const auto read = fields.texts("names", [&out](const std::string& text) {
    if (text.empty() || text.find('*') < text.size() - 1) {
      return std::optional<std::string>("expected a name, or a prefix followed by *, got '" + text +
                                        "'");
    }
    out.push_back(text);
    return std::optional<std::string>();
  });
  return [&fields, &out, read](const YAML::Node& node) {
    read(node);
    if (out.empty()) {
      fields.fail(node, "expected at least one; leave the field out to allow all");
    }
  };
}

YamlFields::Field secrets(YamlFields& fields, std::vector<access::TokenHash>& out) {
  return fields.texts("secrets", [&out](const std::string& text) {
    const auto hash = access::parse_hash(text);
    if (!hash) {
      // Not what stands there: it may be a token.
      return std::optional<std::string>(
          "expected sha256: and 64 hex digits, as `brigade user new` writes them");
    }
    out.push_back(*hash);
    return std::optional<std::string>();
  });
}

access::User read_user(YamlFields& fields, const YAML::Node& node) {
  access::User user;
  fields.subject(YamlFields::name_of(node, "user"));
  fields.map(node, "name: checkout",
             {{"name",
               [&](const YAML::Node& name) {
                 user.name = fields.text(name, "a name");
                 if (!is_user_name(user.name)) {
                   fields.expected(name, "a name of at most 64 letters, digits, - _ . @");
                 }
               }},
              {"secrets", secrets(fields, user.secrets)},
              {"may", permissions(fields, user.may)},
              {"limits", patterns(fields, user.limits)},
              {"keys", patterns(fields, user.keys)}});
  return user;
}

base::Result<access::Users> read_all_users(const YAML::Node& root, const std::string& source) {
  YamlFields fields(source);
  YAML::Node list;
  access::Permissions anonymous;
  fields.map(root, "users: [...]",
             {{"users", fields.list(list)}, {"anonymous", permissions(fields, anonymous)}});
  std::vector<access::User> users;
  for (const YAML::Node& node : list) {
    if (fields.error()) {
      break;
    }
    users.push_back(read_user(fields, node));
    // So that the message has the line of the user that is one too many.
    if (const auto so_far = access::Users::make({users.back()}, anonymous); !so_far) {
      fields.fail(node, so_far.error().message);
    }
  }
  if (fields.error()) {
    return *fields.error();
  }
  auto made = access::Users::make(users, anonymous);
  return made ? std::move(made) : base::Error{source + ": " + made.error().message};
}

}  // namespace

base::Result<access::Users> read_users(std::string_view text, const std::string& source) {
  return read_yaml<access::Users>(
      text, source, [&](const YAML::Node& root) { return read_all_users(root, source); });
}

}  // namespace brigade::api
