// Flags that client commands share, and how a command runs.
#pragma once

#include <cstdint>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <CLI/CLI.hpp>

#include "base/result.h"
#include "base/time.h"
#include "cli/api_call.h"
#include "net/address.h"
#include "secure/server_trust.h"

namespace brigade::cli {

constexpr const char* kDefaultNode = "127.0.0.1:7422";

struct NodeFlags {
  std::string node;  // HOST:PORT, or a comma list; empty: BRIGADE_NODE, else kDefaultNode
  std::string token_file;
  bool tls = false;
  std::string tls_ca;  // a file; empty: BRIGADE_TLS_CA, else what this machine trusts
  std::string timeout = "30s";
  bool as_json = false;
};

// Adds --token-file to a command.
void add_token_flag(CLI::App& command, std::string& file);
// Adds --node, --token-file, --tls, --tls-ca, --timeout and --json to a command.
std::shared_ptr<NodeFlags> add_node_flags(CLI::App& command);
// The same without --node, for commands where it names a member.
std::shared_ptr<NodeFlags> add_reply_flags(CLI::App& command);

// The default of --author.
std::string user_name();

// Adds --key, which it returns, and --address, which sets `key` to a visitor's key.
CLI::Option* add_key_flags(CLI::App& command, std::string& key, const std::string& what);

// Refuses an empty value, as a shell variable gives that is not set.
CLI::Validator not_empty();

// --starts-on and --time-zone of one key.
struct StartFlags {
  std::string starts_on;
  std::string time_zone;

  void add_to(CLI::App& command);
  // Adds those that were given to a request's body.
  void fill(json& body) const;
};

// Whom to ask, and how.
struct NodeAccess {
  net::HostPort address;
  std::string token;
  std::optional<secure::ServerTrust> trust;  // none: in the clear
};
// Of several nodes it takes the first that answers, and keeps to that one while it does.
base::Result<NodeAccess> access_by(const NodeFlags& flags);
// The addresses in this value of --node.
base::Result<std::vector<net::HostPort>> named_nodes(const std::string& flag);
// For a command that acts on the node that it asks: a failure if several are named.
std::optional<Outcome> refuse_several_nodes(const NodeFlags& flags);

// Asks the node and prints what comes of it. `longer` is added to the time it may take.
int run(const NodeFlags& flags, const ApiCall& call, base::Duration longer = base::Duration(0));
// Asks the node for a command's own use, and prints only a failure, if it `complains`.
int fetch(NodeFlags flags, ClientRequest ask, json& answer, bool complains = true);
// Whether the command runs on a terminal, without --json. A script that captures the output is not
// asked.
bool can_ask(const NodeFlags& flags);
// Requires: can_ask().
bool is_confirmed(const std::string& question);
// Prints and returns the exit code.
int tell(const Outcome& outcome);

// For `transform`: these read a number in the common grammar, and pass it on in plain digits.
CLI::Validator whole_number(std::int64_t least, std::int64_t most);
CLI::Validator any_number();
// Prints base::point_warning, if there is one. The validators of numbers here do so themselves.
void warn_of_point(const std::string& text);
// A validator: an amount of tokens >= 0.
CLI::Validator amount();
// A number for JSON: whole ones without a fraction. Requires: it passed amount().
json amount_json(const std::string& text);
// Validates a duration such as 200ms.
CLI::Validator duration_validator();
// Up to the bound of the node, whose own refusal would name a field of JSON and milliseconds.
CLI::Validator duration_validator(const std::string& most);
constexpr const char* kLastsMax = "366d";  // of --for
// Whole milliseconds, rounded up. Requires: it passed duration_validator().
long long milliseconds_of(const std::string& text);

}  // namespace brigade::cli
