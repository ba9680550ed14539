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
    // `may: read, decide` is one text.
    for (std::size_t at = 0, end = 0; end < text.size() || at == 0; at = end + 1) {
      end = std::min(text.find(',', at), text.size());
      const std::string_view word = base::trim_blanks(std::string_view(text).substr(at, end - at));
      const auto permission = access::permission_named(base::ascii_lower(word));
      if (!permission) {
        return std::optional(
            base::expected_error("decide, read, metrics or operate", word).message);
      }
      out.add(*permission);
    }
    return std::optional<std::string>();
  });
}

// Names, or beginnings with a * behind.
YamlFields::Field patterns(YamlFields& fields, std::vector<std::string>& out) {
  const auto read = fields.texts("names", [&out](const std::string& text) {
    if (text.empty() || text.find('*') < text.size() - 1) {
      return std::optional(base::expected_error("a name, or a prefix followed by *", text).message);
    }
    out.push_back(text);
    return std::optional<std::string>();
  });
  return [&fields, read](const YamlNode& node) {
    read(node);
    if (!node.is_text() && node.items().empty()) {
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

access::User read_user(YamlFields& fields, const YamlNode& node) {
  access::User user;
  fields.subject(YamlFields::name_of(node, "user"));
  fields.map(node, "name: checkout",
             {{"name",
               [&](const YamlNode& name) {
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

// What all documents of a file say together.
struct UsersRead {
  std::vector<access::User> users;
  std::set<std::string> names;
  std::optional<access::Permissions> anonymous;
};

void read_users_document(YamlFields& fields, const YamlNode& root, UsersRead& all) {
  std::span<const YamlNode> list;
  const auto anonymous = [&](const YamlNode& node) {
    if (all.anonymous) {
      fields.fail(node, "an earlier document has this field too: keep one");
    }
    permissions(fields, all.anonymous.emplace())(node);
  };
  fields.subject("");
  fields.map(root, "users: [...]", {{"users", fields.list(list)}, {"anonymous", anonymous}});
  for (const YamlNode& node : list) {
    if (fields.mistakes().full()) {
      return;
    }
    const std::size_t before = fields.mistakes().count();
    const access::User& user = all.users.emplace_back(read_user(fields, node));
    if (fields.mistakes().count() > before) {
      continue;
    }
    // Checked one by one, so that the message has the user's line.
    if (const auto alone = access::Users::make({user}, {}); !alone) {
      fields.fail(node, alone.error().message);
    } else if (!all.names.insert(user.name).second) {
      fields.fail(node, "another user has the same name");
    }
  }
}

}  // namespace

base::Result<access::Users> read_users(std::string_view text, const std::string& source) {
  const auto file = parse_yaml(text, source, {});
  if (!file) {
    return file.error();
  }
  // `limits: null` must not allow all limits.
  YamlFields fields(YamlFields::Nulls::kRead);
  UsersRead all;
  for (const YamlNode& root : file->documents) {
    read_users_document(fields, root, all);
  }
  if (fields.mistakes().count() > 0) {
    return fields.mistakes().error(source);
  }
  auto made = access::Users::make(all.users, all.anonymous.value_or(access::Permissions()));
  return made ? std::move(made) : base::Error{source + ": " + made.error().message};
}

}  // namespace brigade::api
