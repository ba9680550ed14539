// user new, list.
#include <array>
#include <cstring>
#include <filesystem>
#include <fstream>
#include <system_error>
#include <utility>

#include <sys/stat.h>
#include <unistd.h>

#include "api/config/input_file.h"
#include "api/config/users_file.h"
#include "base/printable.h"
#include "cli/commands.h"
#include "cli/flags.h"
#include "cli/table.h"
#include "cli/users_edit.h"
#include "host/entropy.h"

namespace brigade::cli {
namespace {

struct NewUser {
  std::string name;
  std::vector<std::string> may;
  std::vector<std::string> limits;
  std::vector<std::string> keys;
  std::string file;
};

std::string fresh_token() {
  std::array<std::uint8_t, 32> random{};
  for (std::size_t at = 0; at < random.size(); at += sizeof(std::uint64_t)) {
    const std::uint64_t bits = host::draw_seed();
    std::memcpy(&random[at], &bits, sizeof(bits));
  }
  return access::make_token(random);
}

// In one step; owner, group and mode stay as far as this user may set them.
base::Status replace_file(const std::string& path, const std::string& text) {
  std::error_code error;
  const std::string real = std::filesystem::weakly_canonical(path, error).string();
  const std::string fresh = real + ".new";
  std::ofstream stream(fresh, std::ios::trunc);
  stream << text << std::flush;
  struct stat facts{};
  if (stream && ::stat(real.c_str(), &facts) == 0) {
    const bool same_owner = ::chown(fresh.c_str(), facts.st_uid, facts.st_gid) == 0;
    ::chmod(fresh.c_str(), facts.st_mode & (same_owner ? 07777U : 0755U));
  }
  if (!stream || ::rename(fresh.c_str(), real.c_str()) != 0) {
    std::filesystem::remove(fresh, error);
    return base::Error{path + ": cannot be written"};
  }
  return base::ok();
}

base::Result<std::string> text_of_file(const std::string& path) {
  std::error_code ignored;
  if (!std::filesystem::exists(path, ignored)) {
    return std::string();
  }
  return api::read_input_file(path, api::kUsersFileMaxMib);
}

int make_user(const NewUser& wanted) {
  const std::string token = fresh_token();
  access::User user{.name = wanted.name,
                    .secrets = {access::hash_of(token)},
                    .may = {},
                    .limits = wanted.limits,
                    .keys = wanted.keys};
  for (const std::string& name : wanted.may) {
    user.may.add(*access::permission_named(name));
  }
  if (wanted.file.empty()) {
    if (auto status = check_new(user); !status) {
      return tell(failed(status.error().message));
    }
    return tell({.exit_code = kOk,
                 .out = token + '\n',
                 .err = "Add this to the users file, below `users:`:\n\n" + entry_of(user) +
                        "\nThe token is shown this once.\n"});
  }
  const auto before = text_of_file(wanted.file);
  if (!before) {
    return tell(failed(before.error().message));
  }
  const auto after = with_user(*before, user, wanted.file);
  if (!after) {
    return tell(failed_file(after.error()));
  }
  if (auto status = replace_file(wanted.file, *after); !status) {
    return tell(failed(status.error().message));
  }
  const auto earlier = api::read_users(*before, wanted.file);
  const bool is_known = earlier && std::ranges::any_of(earlier->all(), [&](const auto& one) {
                          return one->name == user.name;
                        });
  return tell({.exit_code = kOk,
               .out = token + '\n',
               .err = (is_known ? "Added a token of the user " : "Added the user ") + user.name +
                      " to " + wanted.file +
                      ". Copy the file to every node, which reads it within 5 s. The token is "
                      "shown only this once.\n"});
}

// Hashes of tokens are only counted.
Outcome users_outcome(const access::Users& users, bool as_json) {
  const auto anonymous = access::names_of(users.anonymous()->may);
  json listed = {{"users", json::array()}, {"anonymous", anonymous}};
  Table table({{"USER"}, {"MAY"}, {"LIMITS"}, {"KEYS"}, {"TOKENS", Align::kRight}});
  const auto or_all = [](const std::vector<std::string>& patterns) {
    return patterns.empty() ? "*" : joined(patterns);
  };
  for (const auto& user : users.all()) {
    const auto may = access::names_of(user->may);
    table.row({user->name, joined(may), or_all(user->limits), or_all(user->keys),
               std::to_string(user->secrets.size())});
    listed["users"].push_back({{"name", user->name},
                               {"may", may},
                               {"limits", user->limits},
                               {"keys", user->keys},
                               {"tokens", user->secrets.size()}});
  }
  if (!anonymous.empty()) {
    table.row({"(anonymous)", joined(anonymous), "*", "*", "-"});
  }
  return {.exit_code = kOk,
          .out = as_json ? base::escaped_lines(
                               listed.dump(-1, ' ', false, json::error_handler_t::replace)) +
                               '\n'
                         : table.text(),
          .err = {}};
}

Outcome list_users(const std::string& path, bool as_json) {
  const auto bytes = api::read_input_file(path, api::kUsersFileMaxMib);
  if (!bytes) {
    return failed(bytes.error().message + "; name the file that the nodes have in --users");
  }
  const auto users = api::read_users(*bytes, path);
  return users ? users_outcome(*users, as_json) : failed_file(users.error());
}

void add_user_list(CLI::App& parent, int& exit_code) {
  CLI::App* command =
      parent.add_subcommand("list", "the users of a users file, and what each may do");
  const auto path = std::make_shared<std::string>("/etc/brigade/users.yaml");
  command->add_option("FILE", *path, "the users file")->capture_default_str();
  const CLI::Option* const as_json = command->add_flag("--json")->description("print JSON");
  command->callback(
      [path, as_json, &exit_code] { exit_code = tell(list_users(*path, as_json->count() > 0)); });
}

}  // namespace

void add_user_commands(CLI::App& app, int& exit_code) {
  CLI::App* parent = app.add_subcommand("user", "manage users and their access tokens");
  parent->require_subcommand(1);
  CLI::App* command = parent->add_subcommand(
      "new", "print a token for a new user, or another one for a user of the file");
  const auto wanted = std::make_shared<NewUser>();
  command->add_option("NAME", wanted->name, "name of the user")->required();
  command->add_option("FILE", wanted->file, "users file to add it to; made if it is not there");
  command->add_option("--may", wanted->may, "decide, read, metrics or operate, or a comma list")
      ->delimiter(',')
      ->allow_extra_args(false)
      ->transform(CLI::IsMember(std::vector<std::string>{"decide", "read", "metrics", "operate"},
                                CLI::ignore_case));
  command
      ->add_option("--limits", wanted->limits,
                   "limits that the user may use; a final * matches any suffix (default: all)")
      ->delimiter(',')
      ->allow_extra_args(false);
  command
      ->add_option("--keys", wanted->keys,
                   "keys that the user may use; a final * matches any suffix (default: all)")
      ->delimiter(',')
      ->allow_extra_args(false);
  command->callback([wanted, &exit_code] { exit_code = make_user(*wanted); });
  add_user_list(*parent, exit_code);
}

}  // namespace brigade::cli
