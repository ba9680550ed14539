#include "cli/replay/command.h"

#include <cmath>
#include <cstdio>
#include <cstdlib>
#include <memory>
#include <optional>
#include <string>
#include <vector>

#include <unistd.h>

#include "api/config/limits_file.h"
#include "base/value_text.h"
#include "cli/flags.h"
#include "cli/http_client.h"
#include "cli/own_token.h"
#include "cli/read_flags.h"
#include "cli/replay/analysis.h"
#include "cli/replay/assignment.h"
#include "cli/replay/driver.h"
#include "cli/replay/report.h"
#include "cli/replay/target.h"
#include "cli/replay/trace_summary.h"
#include "cli/table.h"
#include "recording/trace.h"

namespace brigade::replay {
namespace {

using base::Error;
using base::Result;
using recording::Trace;
using recording::TraceRequest;

constexpr std::size_t kNodesMax = 4096;
constexpr double kNanosecondsMax = 9e18;  // fit into 64 bits

struct Flags {
  std::string file;
  recording::ReadOptions reading;
  bool check = false;
  std::string limit;
  std::vector<std::string> nodes;
  std::string node;
  std::string token_file;
  std::string token;  // of that file, or as other commands find theirs
  double speed = 1;
  std::string assign = "round-robin";
  std::uint64_t seed = 1;
  std::size_t connections = 8;
  std::string timeout = "5s";
  std::string rate;
  std::string burst;
  bool per_key = false;
  bool as_json = false;
};

Result<cli::json> ask_status(const Flags& flags) {
  const auto nodes = cli::named_nodes(flags.node);
  if (!nodes) {
    return nodes.error();
  }
  const cli::ClientRequest ask{.target = "/v1/status", .body = {}, .token = flags.token};
  auto address = nodes->begin();
  auto reply = cli::http_request(*address, ask);
  while (!reply && ++address != nodes->end()) {
    reply = cli::http_request(*address, ask);
  }
  if (!reply) {
    return Error{reply.error().message +
                 ". Without HTTP: --nodes HOST:PORT,... (Redis addresses), --rate and --burst"};
  }
  cli::json status = cli::json::parse(reply->body, nullptr, false);
  if (reply->status != 200 || !status.is_object()) {
    return Error{"GET /v1/status of " + address->text() + " answered " +
                 std::to_string(reply->status) + (reply->status == 200 ? " without JSON" : "")};
  }
  return status;
}

Result<Terms> terms_from(const Flags& flags) {
  cli::warn_of_point(flags.rate);
  cli::warn_of_point(flags.burst);
  const bool has_unit = !base::parse_number(flags.rate);
  const auto rate = api::read_rate(has_unit ? flags.rate : flags.rate + "/s");
  if (!rate || rate->amount == Tokens{}) {
    return Error{"--rate " + flags.rate + ": " +
                 (rate ? "expected a rate above 0" : rate.error().message)};
  }
  const auto burst = base::parse_tokens(flags.burst);
  if (!burst) {
    return Error{"--burst: " + burst.error().message};
  }
  return Terms{.rate = base::Rate::of(rate->amount, rate->period),
               .burst = *burst,
               .per_key = flags.per_key};
}

Result<Target> find_target(const Flags& flags) {
  const bool says_terms = !flags.rate.empty();
  if (says_terms != !flags.burst.empty() || (flags.per_key && !says_terms)) {
    return Error{"--rate and --burst (and --per-key) belong together"};
  }
  Target target;
  if (says_terms) {
    auto terms = terms_from(flags);
    if (!terms) {
      return terms.error();
    }
    target.terms = *terms;
  }
  const bool alone = says_terms && are_addresses(flags.nodes);
  std::optional<cli::json> status;
  if (!alone) {
    auto asked = ask_status(flags);
    if (!asked) {
      return asked.error();
    }
    status = *asked;
  }
  if (!says_terms) {
    auto terms = terms_of(*status, flags.limit);
    if (!terms) {
      return terms.error();
    }
    target.terms = *terms;
  }
  auto nodes = alone ? nodes_by_address(flags.nodes) : nodes_of(*status, flags.nodes);
  if (!nodes) {
    return nodes.error();
  }
  if (nodes->size() > kNodesMax) {
    return Error{"more than " + std::to_string(kNodesMax) + " nodes"};
  }
  target.nodes = *nodes;
  target.cluster_nodes = status ? live_members(*status) : 0;
  return target;
}

// The trace as attempts: at which time and at which node each request is due.
Result<std::vector<Attempt>> plan_attempts(const Flags& flags, const Trace& trace,
                                           const Target& target) {
  auto spec = parse_assignment(flags.assign);
  if (!spec) {
    return Error{"--assign " + spec.error().message};
  }
  spec->node = name_of(target.nodes, spec->node);
  std::vector<std::string> names;
  names.reserve(target.nodes.size());
  for (const NodeTarget& node : target.nodes) {
    names.push_back(node.name);
  }
  auto assignment = Assignment::make(*spec, names, flags.seed);
  if (!assignment) {
    return Error{"--assign " + assignment.error().message};
  }
  std::vector<Attempt> attempts;
  attempts.reserve(trace.requests.size());
  for (const TraceRequest& request : trace.requests) {
    const std::string& key = trace.keys[request.key];
    if (target.terms.per_key && key.empty()) {
      return Error{"limit " + flags.limit + " is per key, but " + flags.file +
                   " has a request without a key; --key-field names the field with the key"};
    }
    const double due = static_cast<double>(request.at.count()) / flags.speed;
    if (due > kNanosecondsMax) {
      return Error{"--speed " + std::to_string(flags.speed) + ": this replay would take centuries"};
    }
    const Duration at(std::llround(due));
    attempts.push_back({.due = at,
                        .cost = request.cost,
                        .key = request.key,
                        .node = static_cast<std::uint16_t>(assignment->next(key, at))});
  }
  return attempts;
}

void show_progress(const Progress& progress, std::size_t total) {
  std::fprintf(stderr, "\r%.0f s: %zu of %zu offered, %zu admitted, %zu refused, %zu errors\033[K",
               static_cast<double>(progress.now.count()) / 1e9, progress.offered, total,
               progress.admitted, progress.refused, progress.failed);
}

void warn_of_effects(const Flags& flags) {
  std::string warnings = "brigade replay: warning: this spends real tokens of " +
                         cli::printable(flags.limit) +
                         "; `brigade simulate` tries a limit without a cluster\n";
  if (flags.speed != 1) {
    warnings +=
        "brigade replay: warning: --speed scales the trace but not the limit, so other requests "
        "are refused than at the recorded pace\n";
  }
  cli::tell({.out = {}, .err = warnings});
}

Result<int> replay(const Flags& flags) {
  const auto trace = recording::read_trace_file(flags.file, flags.reading);
  if (!trace) {
    return trace.error();
  }
  cli::tell({.out = {}, .err = cli::reading_notes(trace->report, "replay")});
  if (flags.check) {
    return cli::tell(
        {.out = flags.as_json ? summary_json(*trace) : summary_text(*trace), .err = {}});
  }
  const auto target = find_target(flags);
  if (!target) {
    return target.error();
  }
  auto attempts = plan_attempts(flags, *trace, *target);
  if (!attempts) {
    return attempts.error();
  }
  warn_of_effects(flags);
  const bool shows = !flags.as_json && isatty(STDERR_FILENO) == 1;
  const std::size_t total = attempts->size();
  Driver driver({.nodes = target->nodes,
                 .limit = flags.limit,
                 .with_keys = target->terms.per_key,
                 .token = flags.token,
                 .connections = flags.connections,
                 .answer_patience = base::milliseconds(cli::milliseconds_of(flags.timeout))},
                trace->keys,
                shows ? [total](const Progress& progress) { show_progress(progress, total); }
                      : std::function<void(const Progress&)>());
  const auto status = driver.run(*attempts);
  if (shows) {
    std::fputs("\r\033[K", stderr);
  }
  if (!status) {
    return status.error();
  }
  const ReplayResult results =
      analyse(*attempts, target->nodes.size(), target->terms, target->cluster_nodes);
  const ReportContext context{.trace = flags.file,
                              .limit = flags.limit,
                              .terms = target->terms,
                              .nodes = target->nodes,
                              .assignment = flags.assign,
                              .seed = flags.seed,
                              .speed = flags.speed,
                              .interrupted = driver.interrupted(),
                              .worst_key = trace->keys[results.worst_key],
                              .error_texts = driver.error_texts(),
                              .keys = trace->keys.size(),
                              .skipped_lines = trace->report.skipped_lines};
  const std::string text =
      flags.as_json ? report_json(results, context) : report_text(results, context);
  if (cli::tell({.out = text, .err = {}}) != cli::kOk) {
    return cli::kFailed;
  }
  const OutcomeCounts& counts = results.counts;
  if (counts.admitted.requests + counts.refused.requests == 0) {
    return Error{"not one request was decided"};
  }
  return results.worst.over > Tokens{} ? cli::kNegative : cli::kOk;
}

void add_limit_flags(CLI::App& command, Flags& flags) {
  command.add_option("--limit", flags.limit, "name of the limit; required unless --check is given");
  command
      .add_option("--nodes", flags.nodes,
                  "members by name, or HOST:PORT of their Redis protocol (default: all live ones)")
      ->delimiter(',');
  command.add_option("--node", flags.node,
                     std::string("HOST:PORT of a node's HTTP address, to ask for members and the "
                                 "limit (or BRIGADE_NODE; default ") +
                         cli::kDefaultNode + ")");
  command.add_option("--rate", flags.rate,
                     "the limit's rate, such as 1000/s; with --burst and addresses in --nodes "
                     "nothing is asked over HTTP");
  command.add_option("--burst", flags.burst, "the limit's burst");
  command.add_flag("--per-key", flags.per_key, "with --rate: the limit is per key");
}

}  // namespace

void add_replay_command(CLI::App& app, int& exit_code) {
  CLI::App* command =
      app.add_subcommand("replay",
                         "drive a running cluster with a request trace, and spend real tokens; "
                         "exit code 1: more was admitted than allowed");
  const auto flags = std::make_shared<Flags>();
  command
      ->add_option("FILE", flags->file,
                   "CSV such as t_s,key,cost, JSON lines or an access log; - is standard input")
      ->required();
  command->add_flag("--check", flags->check,
                    "only read the file and print what is in it; needs no node");
  cli::add_read_flags(*command, recording::Content::kTrace, flags->reading);
  add_limit_flags(*command, *flags);
  command
      ->add_option("--speed", flags->speed,
                   "how many times faster than recorded; the limit is not scaled")
      ->transform(cli::any_number())
      ->check(CLI::Range(1e-6, 1e9))
      ->capture_default_str();
  command
      ->add_option(
          "--assign", flags->assign,
          "which node gets a request: round-robin, skew:Z (Zipf over the nodes in their "
          "order), hash (by key), one or one:NODE, moving:5s (one, the next one after each 5 s)")
      ->capture_default_str();
  command->add_option("--seed", flags->seed, "random seed for skew and hash")
      ->capture_default_str();
  command->add_option("--connections", flags->connections, "connections per node")
      ->transform(cli::whole_number(1, 256))
      ->capture_default_str();
  command->add_option("--timeout", flags->timeout, "how long a node may take to answer a request")
      ->check(cli::duration_validator())
      ->capture_default_str();
  command->add_flag("--json", flags->as_json, "print JSON");
  cli::add_token_flag(*command, flags->token_file);
  command->callback([flags, command, &exit_code] {
    if (!flags->check && command->count("--limit") == 0) {
      throw CLI::RequiredError("--limit");
    }
    const auto token = cli::own_token(flags->token_file);
    flags->token = token ? *token : "";
    const auto done = token ? replay(*flags) : token.error();
    if (!done) {
      std::fprintf(stderr, "brigade replay: %s\n", cli::printable(done.error().message).c_str());
    }
    exit_code = done ? *done : cli::kFailed;
  });
}

}  // namespace brigade::replay
