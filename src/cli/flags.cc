#include "cli/flags.h"

#include <algorithm>
#include <cerrno>
#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <iostream>
#include <optional>
#include <utility>

#include <unistd.h>

#include "base/duration_text.h"
#include "base/printable.h"
#include "base/value_text.h"
#include "bucket/address_key.h"
#include "cli/answer_text.h"
#include "cli/own_token.h"

namespace brigade::cli {
namespace {

// What amounts are at most, in tokens: what a node accepts.
constexpr double kAmountMax = 1e12;
constexpr std::string_view kHttps = "https://";  // may stand before a node's address

std::string node_address(const std::string& flag) {
  if (!flag.empty()) {
    return flag;
  }
  const char* const said = std::getenv("BRIGADE_NODE");
  return said != nullptr && *said != '\0' ? said : kDefaultNode;
}

// What to trust, if the node is to be asked under TLS.
base::Result<std::optional<secure::ServerTrust>> trust_of(const NodeFlags& flags, bool https) {
  const char* const said = std::getenv("BRIGADE_TLS_CA");
  const std::string file = !flags.tls_ca.empty() ? flags.tls_ca : said != nullptr ? said : "";
  if (!flags.tls && !https && file.empty()) {
    return std::optional<secure::ServerTrust>();
  }
  auto trust = secure::ServerTrust::of(file);
  if (!trust) {
    return trust.error();
  }
  return std::optional(std::move(trust).value());
}

// A command with several requests asks one node, and waits for a dead one only once.
base::Result<net::HostPort> first_to_answer(std::vector<net::HostPort> nodes,
                                            const std::optional<secure::ServerTrust>& trust) {
  constexpr HttpPatience kPatience{.connecting = base::seconds(2), .answering = base::seconds(2)};
  static net::HostPort last;
  if (const auto found = std::ranges::find(nodes, last); found != nodes.end()) {
    std::rotate(nodes.begin(), found, nodes.end());
  }
  std::string problems;
  for (const net::HostPort& node : nodes) {
    const auto reply = http_request(
        node, {.target = "/healthz", .body = {}, .trust = trust, .to_node = false}, kPatience);
    if (reply) {
      last = node;
      return node;
    }
    problems += (problems.empty() ? "" : "; ") + reply.error().message;
  }
  return base::Error{"no node of --node or BRIGADE_NODE answers: " + problems};
}

// A node may have an old users file, or may not yet have heard of a new limit. It has then done
// nothing, so another one can be asked.
bool may_be_outdated(const ApiCall& call, const HttpReply& reply) {
  return reply.status == 401 ||
         (call.may_be_refused && (reply.status == 403 || reply.status == 404));
}

base::Result<double> read_amount(const std::string& text) {
  constexpr std::string_view kWhat = "a number of tokens from 0 to 1e12";
  auto value = base::parse_number(text, kWhat);
  if (value && (*value < 0 || *value > kAmountMax)) {
    return base::expected_error(kWhat, text);
  }
  return value;
}

}  // namespace

void add_token_flag(CLI::App& command, std::string& file) {
  command.add_option(
      "--token-file", file,
      "file with the access token (or BRIGADE_TOKEN; default ~/.config/brigade/token)");
}

std::shared_ptr<NodeFlags> add_reply_flags(CLI::App& command) {
  auto flags = std::make_shared<NodeFlags>();
  add_token_flag(command, flags->token_file);
  command.add_flag("--tls", flags->tls, "connect with TLS");
  command.add_option("--tls-ca", flags->tls_ca,
                     "file with the certificates to trust; implies --tls (or BRIGADE_TLS_CA)");
  command.add_flag("--json", flags->as_json, "print the node's JSON answer");
  command.add_option("--timeout", flags->timeout, "how long the node may take to answer")
      ->check(duration_validator())
      ->capture_default_str();
  return flags;
}

std::shared_ptr<NodeFlags> add_node_flags(CLI::App& command) {
  auto flags = add_reply_flags(command);
  command.add_option("--node", flags->node,
                     std::string("HOST:PORT of a node's HTTP address, or a comma list "
                                 "(or BRIGADE_NODE; default ") +
                         kDefaultNode + ")");
  return flags;
}

int tell(const Outcome& outcome) {
  // Callers escape each text that they put into a line. This also covers JSON and raw answers.
  const std::string out = base::escaped_lines(outcome.out);
  const std::size_t written = std::fwrite(out.data(), 1, out.size(), stdout);
  if (std::fflush(stdout) != 0 || written < out.size()) {
    if (errno != EPIPE) {  // a reader such as `head` has had enough
      std::fputs("brigade: the output cannot be written: it is not complete\n", stderr);
    }
    return kFailed;
  }
  std::fputs(base::escaped_lines(outcome.err).c_str(), stderr);
  return outcome.exit_code;
}

CLI::Validator not_empty() {
  return {[](const std::string& text) { return text.empty() ? "expected a value" : ""; }, ""};
}

void StartFlags::add_to(CLI::App& command) {
  command.add_option("--starts-on", starts_on, "the key's billing day, such as 17 or sunday")
      ->check(not_empty());
  command.add_option("--time-zone", time_zone, "the zone of the key's days, such as Asia/Tokyo")
      ->check(not_empty());
}

void StartFlags::fill(json& body) const {
  if (!starts_on.empty()) {
    body["starts_on"] = starts_on;
  }
  if (!time_zone.empty()) {
    body["time_zone"] = time_zone;
  }
}

std::string user_name() {
  const char* const name = std::getenv("USER");
  return name != nullptr ? name : "";
}

CLI::Option* add_key_flags(CLI::App& command, std::string& key, const std::string& what) {
  CLI::Option* const literal = command.add_option("--key", key, what);
  const auto to_key = [](std::string& text) {
    const std::string address = text;
    return bucket::address_key(address, text)
               ? std::string()
               : base::expected_error("an IP address such as 2001:db8::1", address).message;
  };
  command
      .add_option("--address", key, "in place of --key: the key of the visitor with this address")
      ->transform(CLI::Validator(to_key, "IP"))
      ->excludes(literal);
  return literal;
}

base::Result<std::vector<net::HostPort>> named_nodes(const std::string& flag) {
  const std::string said = node_address(flag);
  std::vector<net::HostPort> nodes;
  for (std::size_t begin = 0; begin <= said.size();) {
    const std::size_t end = std::min(said.find(',', begin), said.size());
    std::string_view one = base::trim_blanks(std::string_view(said).substr(begin, end - begin));
    one.remove_prefix(one.starts_with(kHttps) ? kHttps.size() : 0);
    auto address = net::parse_host_port(std::string(one));
    if (!address) {
      return base::Error{"--node or BRIGADE_NODE: " + address.error().message +
                         "; a node's --http address is meant, port 7422 by default"};
    }
    nodes.push_back(std::move(address).value());
    begin = end + 1;
  }
  return nodes;
}

std::optional<Outcome> refuse_several_nodes(const NodeFlags& flags) {
  if (node_address(flags.node).find(',') == std::string::npos) {
    return std::nullopt;
  }
  return failed("this command acts on the node that it asks: name only that one with --node");
}

base::Result<NodeAccess> access_by(const NodeFlags& flags) {
  const auto nodes = named_nodes(flags.node);
  if (!nodes) {
    return nodes.error();
  }
  auto token = own_token(flags.token_file);
  if (!token) {
    return token.error();
  }
  auto trust = trust_of(flags, node_address(flags.node).contains(kHttps));
  if (!trust) {
    return trust.error();
  }
  auto address = nodes->size() == 1 ? base::Result<net::HostPort>(nodes->front())
                                    : first_to_answer(*nodes, *trust);
  if (!address) {
    return address.error();
  }
  return NodeAccess{.address = std::move(address).value(),
                    .token = std::move(token).value(),
                    .trust = std::move(trust).value()};
}

int run(const NodeFlags& flags, const ApiCall& call, base::Duration longer) {
  const auto access = access_by(flags);
  if (!access) {
    return tell(failed(access.error().message));
  }
  const HttpPatience patience{.answering =
                                  base::milliseconds(milliseconds_of(flags.timeout)) + longer};
  ClientRequest ask = call.ask;
  ask.token = access->token;
  ask.trust = access->trust;
  auto reply = http_request(access->address, ask, patience);
  std::vector<net::HostPort> others = named_nodes(flags.node).value();
  std::erase(others, access->address);
  while (reply && may_be_outdated(call, *reply)) {
    const auto next = first_to_answer(others, access->trust);
    if (!next) {
      break;
    }
    std::erase(others, *next);
    reply = http_request(*next, ask, patience);
  }
  if (!reply) {
    const Outcome outcome = failed(reply.error().message);
    return call.complains ? tell(outcome) : outcome.exit_code;
  }
  return tell(outcome_of(call, *reply, flags.as_json));
}

void warn_of_point(const std::string& text) {
  if (const std::string warning = base::point_warning(text); !warning.empty()) {
    tell({.err = warnings_text({warning})});
  }
}

CLI::Validator whole_number(std::int64_t least, std::int64_t most) {
  return {[least, most](std::string& text) {
            const auto value = base::parse_whole(text, least, most);
            if (!value) {
              return value.error().message;
            }
            if (const auto octal = base::octal_reading(text)) {
              return base::ambiguous_error(text, std::to_string(*value),
                                           std::to_string(*octal) + " if it is octal")
                  .message;
            }
            warn_of_point(text);
            text = std::to_string(*value);
            return std::string();
          },
          ""};
}

int fetch(NodeFlags flags, ClientRequest ask, json& answer, bool complains) {
  flags.as_json = flags.as_json && complains;
  const auto keep = [&](const std::string& body) {
    answer = json::parse(body, nullptr, false);
    return Outcome();
  };
  return run(flags, {.ask = std::move(ask), .show_raw = keep, .complains = complains});
}

bool can_ask(const NodeFlags& flags) {
  return !flags.as_json && ::isatty(STDIN_FILENO) != 0 && ::isatty(STDOUT_FILENO) != 0;
}

bool is_confirmed(const std::string& question) {
  std::cerr << question << " This cannot be undone. [y/N] ";
  std::string answer;
  std::getline(std::cin, answer);
  return answer == "y" || answer == "Y" || answer == "yes";
}

CLI::Validator any_number() {
  return {[](std::string& text) {
            const auto value = base::parse_number(text);
            if (!value) {
              return value.error().message;
            }
            text = json(*value).dump();
            return std::string();
          },
          ""};
}

CLI::Validator amount() {
  return {[](const std::string& text) {
            const auto value = read_amount(text);
            warn_of_point(text);
            return value ? std::string() : value.error().message;
          },
          "TOKENS"};
}

json amount_json(const std::string& text) {
  const auto amount = read_amount(text);
  const double value = amount ? *amount : 0;
  if (value == std::floor(value)) {
    return static_cast<std::int64_t>(value);
  }
  return value;
}

CLI::Validator duration_validator() {
  return {base::duration_error, "DURATION"};
}

CLI::Validator duration_validator(const std::string& most) {
  return {[most](const std::string& text) {
            const std::string error = base::duration_error(text);
            return error.empty() && milliseconds_of(text) > milliseconds_of(most)
                       ? "expected at most " + most + ", got " + text
                       : error;
          },
          "DURATION"};
}

long long milliseconds_of(const std::string& text) {
  const auto duration = base::parse_duration(text).value_or(std::chrono::nanoseconds(0));
  return std::chrono::ceil<std::chrono::milliseconds>(duration).count();
}

}  // namespace brigade::cli
