// keys new, status, prune, ca, guest (docs/security.md). Secrets are written to files only.
#include <algorithm>
#include <array>
#include <ctime>
#include <filesystem>

#include "cli/commands.h"
#include "cli/flags.h"
#include "cli/keys_status.h"
#include "secure/crypto.h"
#include "secure/key_ring.h"
#include "secure/own_certificate.h"
#include "secure/secret_file.h"

namespace brigade::cli {
namespace {

constexpr const char* kDefaultFile = "brigade-keys";

std::string today() {
  std::array<char, 16> text{};
  const std::time_t now = std::time(nullptr);
  std::tm date{};
  gmtime_r(&now, &date);
  std::strftime(text.data(), text.size(), "%Y-%m-%d", &date);
  return text.data();
}

std::string new_secret() {
  std::string secret;
  do {
    secret = secure::random_bytes(secure::kSecretBytes);
  } while (!secure::id_of(secret));
  return secret;
}

Outcome done(const std::string& text) {
  return {.exit_code = kOk, .out = text + "\n", .err = {}};
}

struct KeysText {
  std::string text;
  secure::KeyRing ring;
};

base::Result<KeysText> read_keys(const std::string& path) {
  const auto file = secure::read_secret_file(path, path);
  const auto keys = file ? secure::parse_keys(file->text, path) : file.error();
  if (!keys) {
    return keys.error();
  }
  return KeysText{.text = file->text, .ring = *keys};
}

base::Result<KeysText> read_cluster_keys(const std::string& path) {
  auto file = read_keys(path);
  if (file && file->ring.is_for_guests()) {
    return base::Error{path + " is for guests: name the keys file of the storage nodes"};
  }
  return file;
}

Outcome new_keys(const std::string& path, bool allow_plain) {
  const std::string secret = new_secret();
  std::error_code ignored;
  if (std::filesystem::exists(path, ignored)) {
    return failed(path + " exists already: `brigade keys new --add " + path +
                  "` adds a key to it, for a running cluster to change to");
  }
  const std::string text = secure::with_authority(
      secure::new_key_file(secret, today(), allow_plain), new_secret(), today());
  const auto made = secure::create_secret_file(path, text);
  if (!made) {
    return failed(made.error().message);
  }
  return done(path + " has key " + secure::text(secure::id_of(secret)) +
              ": copy it to every node, and start them with --keys " + path);
}

Outcome add_key(const std::string& path) {
  const auto file = read_cluster_keys(path);
  if (!file) {
    return failed(file.error().message);
  }
  if (file->ring.keys.size() >= secure::kMaxKeys) {
    return failed(path + " has " + std::to_string(secure::kMaxKeys) +
                  " keys, which is the most: `brigade keys prune " + path + "` leaves the newest");
  }
  const std::string secret = new_secret();
  std::string text = secure::with_key(file->text, secret, today());
  if (file->ring.authority.empty()) {
    text = secure::with_authority(text, new_secret(), today());
  }
  const auto written = secure::replace_secret_file(path, text);
  if (!written) {
    return failed(written.error().message);
  }
  return done(path + " has the new key " + secure::text(secure::id_of(secret)) +
              ": copy it to every node, in any order; `brigade keys status` says when all have it");
}

Outcome prune(const std::string& path) {
  const auto file = read_cluster_keys(path);
  if (!file) {
    return failed(file.error().message);
  }
  if (file->ring.keys.size() == 1) {
    return done(path + " has one key only");
  }
  const auto written = secure::replace_secret_file(path, secure::pruned(file->text));
  if (!written) {
    return failed(written.error().message);
  }
  return done(path + " has only key " + secure::text(file->ring.keys.front().id) +
              " now: copy it to every node");
}

Outcome show_authority(const std::string& path) {
  const auto file = read_cluster_keys(path);
  if (!file) {
    return failed(file.error().message);
  }
  if (file->ring.authority.empty()) {
    return failed(path + " has no line brigade-ca: `brigade keys new --add " + path + "` adds one");
  }
  return {.exit_code = kOk, .out = secure::authority_certificate(file->ring.authority), .err = {}};
}

Outcome copy_for_guests(const std::string& path, const std::string& copy) {
  const auto file = read_cluster_keys(path);
  if (!file) {
    return failed(file.error().message);
  }
  std::error_code ignored;
  const bool exists = std::filesystem::exists(copy, ignored);
  if (exists) {
    const auto old_file = read_keys(copy);
    if (!old_file || !old_file->ring.authority.empty() ||
        std::filesystem::equivalent(path, copy, ignored)) {
      return failed(copy + " exists already, and is not a keys file for guests");
    }
  }
  const std::string text = secure::guest_file(file->ring, today());
  const auto written =
      exists ? secure::replace_secret_file(copy, text) : secure::create_secret_file(copy, text);
  return written
             ? done(copy + " has the guest keys of " + path + ": start guests with --keys " + copy)
             : failed(written.error().message);
}

void add_new(CLI::App& parent, int& exit_code) {
  CLI::App* command = parent.add_subcommand("new", "make a keys file, or a new key in it");
  struct Wanted {
    std::string path = kDefaultFile;
    bool add = false;
    bool allow_plain = false;
  };
  const auto wanted = std::make_shared<Wanted>();
  command->add_option("FILE", wanted->path, "the file")->capture_default_str();
  CLI::Option* const add =
      command->add_flag("--add", wanted->add, "add a new key to an existing file");
  command
      ->add_flag("--allow-plain", wanted->allow_plain,
                 "to add keys to a running cluster: also accept nodes that have none yet")
      ->excludes(add);
  command->callback([wanted, &exit_code] {
    exit_code =
        tell(wanted->add ? add_key(wanted->path) : new_keys(wanted->path, wanted->allow_plain));
  });
}

}  // namespace

void add_key_commands(CLI::App& app, int& exit_code) {
  CLI::App* parent =
      app.add_subcommand("keys", "manage the keys that encrypt traffic between nodes");
  parent->require_subcommand(1);
  add_new(*parent, exit_code);

  CLI::App* status = parent->add_subcommand("status",
                                            "which keys each node has; exit code 1 until "
                                            "all have the newest");
  const auto flags = add_node_flags(*status);
  status->callback([flags, &exit_code] {
    exit_code = run(*flags, {.ask = {.target = "/v1/keys"}, .show = &keys_outcome});
  });

  CLI::App* pruned = parent->add_subcommand("prune", "leave only the newest key in a file");
  const auto path = std::make_shared<std::string>();
  pruned->add_option("FILE", *path, "the file")->required();
  pruned->callback([path, &exit_code] { exit_code = tell(prune(*path)); });

  CLI::App* authority = parent->add_subcommand(
      "ca", "print the certificate that clients must trust when nodes run with --tls auto");
  authority->add_option("FILE", *path, "the keys file")->required();
  authority->callback([path, &exit_code] { exit_code = tell(show_authority(*path)); });

  CLI::App* guest = parent->add_subcommand(
      "guest", "write the keys file for guests, with which they can only decide");
  const auto copy = std::make_shared<std::string>();
  guest->add_option("FILE", *path, "the keys file")->required();
  guest->add_option("COPY", *copy, "the file for guests")->required();
  guest->callback([path, copy, &exit_code] { exit_code = tell(copy_for_guests(*path, *copy)); });
}

}  // namespace brigade::cli
