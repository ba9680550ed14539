#include "cli/users_edit.h"

#include <algorithm>
#include <vector>

#include "api/config/users_file.h"

namespace brigade::cli {
namespace {

using access::User;

const std::string kNewFile =
    "# Who may do what at the nodes that are started with --users and this file.\nusers:\n";

std::vector<User> all_of(const access::Users& users) {
  std::vector<User> all;
  for (const auto& user : users.all()) {
    all.push_back(*user);
  }
  return all;
}

std::string listed(const std::vector<std::string>& texts, const char* quote) {
  std::string all;
  for (const std::string& text : texts) {
    all += (all.empty() ? "" : ", ") + (quote + text + quote);
  }
  return "[" + all + "]";
}

std::string replaced(std::string text, const std::string& from, const std::string& to) {
  const std::size_t at = text.find(from);
  return at == std::string::npos ? text : text.replace(at, from.size(), to);
}

std::string indented(const std::string& lines, const std::string& indent) {
  std::string out = indent;
  for (std::size_t i = 0; i < lines.size(); ++i) {
    out += lines[i];
    out += lines[i] == '\n' && i + 1 < lines.size() ? indent : "";
  }
  return out;
}

// Ways to write a new user behind the others, as far as their indentation goes.
std::vector<std::string> appended(const std::string& text, const User& user) {
  std::vector<std::string> ways;
  for (const char* indent : {"  ", "", "    "}) {
    ways.push_back(text + (text.ends_with('\n') ? "" : "\n") + indented(entry_of(user), indent));
  }
  return ways;
}

// Ways to write another secret: in place of two, in a list in brackets, in one of lines.
std::vector<std::string> rotated(const std::string& text, const User& old, const User& wished) {
  const std::string fresh = access::text(wished.secrets[0]);
  const std::string latest = access::text(old.secrets[0]);
  if (old.secrets.size() > 1) {
    return {replaced(replaced(text, latest, fresh), access::text(old.secrets[1]), latest)};
  }
  const std::size_t at = text.find(latest);
  if (at == std::string::npos) {
    return {};
  }
  const std::size_t line = text.rfind('\n', at) + 1;
  const std::string before = text.substr(line, at - line);
  return {replaced(text, '"' + latest, '"' + fresh + "\", \"" + latest),
          replaced(text, latest, fresh + ", " + latest),
          text.substr(0, at) + fresh +
              text.substr(at + latest.size(), text.find('\n', at) - at - latest.size()) + '\n' +
              before + text.substr(at)};
}

}  // namespace

std::string entry_of(const User& user) {
  std::vector<std::string> secrets;
  for (const access::TokenHash& secret : user.secrets) {
    secrets.push_back(access::text(secret));
  }
  std::string entry = "- name: " + user.name + "\n  secrets: " + listed(secrets, "\"") +
                      "\n  may: " + listed(access::names_of(user.may), "") + '\n';
  if (!user.limits.empty()) {
    entry += "  limits: " + listed(user.limits, "\"") + '\n';
  }
  if (!user.keys.empty()) {
    entry += "  keys: " + listed(user.keys, "\"") + '\n';
  }
  return entry;
}

base::Status check_new(const User& user) {
  if (!user.may.allow(access::Permission::kAny)) {
    return base::Error{user.name +
                       " is new: say what it may do, with --may and decide, read, metrics or "
                       "operate"};
  }
  const auto users = api::read_users("users:\n" + entry_of(user), "users");
  return users ? base::ok() : users.error();
}

base::Result<std::string> with_user(const std::string& text, const User& user,
                                    const std::string& source) {
  if (text.empty()) {
    auto status = check_new(user);
    return status ? base::Result<std::string>(kNewFile + indented(entry_of(user), "  "))
                  : status.error();
  }
  const auto before = api::read_users(text, source);
  if (!before) {
    return before.error();
  }
  std::vector<User> wished = all_of(*before);
  const auto same = std::find_if(wished.begin(), wished.end(),
                                 [&](const User& one) { return one.name == user.name; });
  std::vector<std::string> ways;
  if (same == wished.end()) {
    if (auto status = check_new(user); !status) {
      return status.error();
    }
    wished.push_back(user);
    ways = appended(text, user);
  } else {
    const bool differs =
        user.may.allow(access::Permission::kAny) || !user.limits.empty() || !user.keys.empty();
    if (differs) {
      return base::Error{source + " has " + user.name +
                         " already: leave --may, --limits and --keys out for another token of it, "
                         "and change what it may do in the file"};
    }
    const User old = *same;
    same->secrets = {user.secrets[0], old.secrets[0]};
    ways = rotated(text, old, *same);
  }
  for (const std::string& way : ways) {
    const auto after = api::read_users(way, source);
    if (after && all_of(*after) == wished && *after->anonymous() == *before->anonymous()) {
      return way;
    }
  }
  return base::Error{source + " has a layout that this command cannot edit: run it " +
                     "without the file, and add what it prints"};
}

}  // namespace brigade::cli
