// limit apply, list, get, delete.
#include <span>
#include <utility>
#include <vector>

#include "api/config/limits_file.h"
#include "api/http/http_request_reader.h"
#include "api/http/key_warnings.h"
#include "cli/answer_text.h"
#include "cli/commands.h"
#include "cli/flags.h"
#include "cli/limit_bodies.h"
#include "cli/limit_changes.h"
#include "cli/limit_losses.h"
#include "cli/limits_input.h"

namespace brigade::cli {
namespace {

struct Apply {
  std::string file;
  bool check = false;
  bool diff = false;
  bool prune = false;
  bool yes = false;
};

std::string counted(std::size_t limits) {
  return std::to_string(limits) + (limits == 1 ? " limit" : " limits");
}

// As a limits file: that leaves out the defaults, and is read several times as fast as the JSON.
ApiCall look_at_limits() {
  return {.ask = {.target = "/v1/limits?format=yaml", .body = {}}, .show = {}};
}

// Against what the node answered.
base::Result<LimitChanges> changes_from(const std::string& answer,
                                        std::span<const bucket::LimitSpec> limits, bool prune) {
  const auto before = api::read_served_limits(answer, "the node's answer");
  if (!before) {
    return before.error();
  }
  return limit_changes(before.value(), limits, prune);
}

std::string diff_output(const LimitChanges& changes, std::span<const LimitLoss> losses,
                        bool as_json) {
  if (as_json) {
    json all = diff_json(changes);
    if (!losses.empty()) {
      all["losses"] = losses_json(losses);
    }
    return all.dump() + '\n';
  }
  std::string text = diff_text(changes);
  for (const std::string& loss : loss_texts(losses)) {
    text += loss + '\n';
  }
  return text;
}

// Ends as diff does: 1 when there is a difference.
int show_diff(const NodeFlags& flags, std::span<const bucket::LimitSpec> limits, bool prune) {
  ApiCall look = look_at_limits();
  look.show_raw = [&](const std::string& answer) {
    const auto changes = changes_from(answer, limits, prune);
    if (!changes) {
      return failed(changes.error().message);
    }
    return Outcome{
        .exit_code = changes->empty() ? kOk : kNegative,
        .out = diff_output(*changes, count_losses(flags, changes->erasures), flags.as_json),
        .err = warnings_text(api::key_warnings(limits, nullptr))};
  };
  return run(flags, look);
}

std::string erase_query(bool yes) {
  return yes ? "?erase=true" : "?erase=false";
}

// A request of which only a failure is told.
int run_quietly(const NodeFlags& flags, ClientRequest ask) {
  return run(flags,
             {.ask = std::move(ask), .show_raw = [](const std::string&) { return Outcome{}; }});
}

// For a file that needs several requests: deletes what --prune deletes, and sends all bodies but
// the last.
int send_early_parts(const NodeFlags& flags, const LimitChanges& changes,
                     std::span<const std::string> bodies, bool yes) {
  int code = kOk;
  for (std::size_t i = 0; i < changes.deleted.size() && code == kOk; ++i) {
    code = run_quietly(flags, {.method = "DELETE",
                               .target = "/v1/limits/" + percent_encoded(changes.deleted[i].name) +
                                         erase_query(yes)});
  }
  for (std::size_t i = 0; i + 1 < bodies.size() && code == kOk; ++i) {
    code = run_quietly(
        flags, {.method = "PUT", .target = "/v1/limits" + erase_query(yes), .body = bodies[i]});
  }
  return code;
}

int send_limits(const NodeFlags& flags, std::span<const bucket::LimitSpec> limits,
                std::vector<std::string> bodies, const Apply& wanted) {
  const bool prune = wanted.prune;
  const bool in_parts = bodies.size() > 1;
  LimitChanges changes;
  ApiCall look = look_at_limits();
  // One request needs the answer only to tell what changed.
  look.complains = in_parts;
  look.show_raw = [&](const std::string& answer) {
    auto found = changes_from(answer, limits, prune);
    if (!found) {
      return in_parts ? failed_file(found.error()) : Outcome{};
    }
    changes = std::move(found).value();
    return Outcome{};
  };
  NodeFlags looking = flags;
  looking.as_json = flags.as_json && in_parts;
  int code = run(looking, look);
  bool yes = wanted.yes;
  if (const int refused = agree_to_losses(flags, changes.erasures, yes); refused != kOk) {
    return refused;
  }
  if (in_parts) {
    code = code == kOk ? send_early_parts(flags, changes, bodies, yes) : code;
    if (code != kOk) {
      tell(failed("the file needs several requests, and may be applied in part: apply it again"));
      return code;
    }
  }
  return run(flags, {.ask = {.method = "PUT",
                             .target = "/v1/limits" + erase_query(yes) +
                                       (prune && !in_parts ? "&prune=true" : ""),
                             .body = std::move(bodies.back())},
                     .show = [&](const json& answer) {
                       Outcome outcome = done_outcome("applied " + counted(limits.size()), answer);
                       outcome.out += changes_text(changes);
                       return outcome;
                     }});
}

int apply(const NodeFlags& flags, const Apply& wanted) {
  const auto limits = limits_in(wanted.file);
  if (!limits) {
    return tell(failed_file(limits.error()));
  }
  auto bodies = limit_bodies(*limits, api::HttpReadLimits().limits_file);
  if (!bodies) {
    return tell(failed(wanted.file + ": " + bodies.error().message));
  }
  const std::string count = counted(limits.value().size());
  if (wanted.check) {
    const json valid = {{"valid", true}, {"limits", limits.value().size()}};
    return tell({.exit_code = kOk,
                 .out = flags.as_json ? valid.dump() + '\n' : count + ", all valid\n",
                 .err = warnings_text(api::key_warnings(limits.value(), nullptr))});
  }
  if (wanted.diff) {
    return show_diff(flags, limits.value(), wanted.prune);
  }
  return send_limits(flags, *limits, std::move(bodies).value(), wanted);
}

void add_apply(CLI::App& limit, int& exit_code) {
  CLI::App* command = limit.add_subcommand(
      "apply", "declare the limits of a file; returns when every live member serves them");
  const auto wanted = std::make_shared<Apply>();
  command->add_option("FILE", wanted->file, "YAML or JSON with `limits:`; - reads standard input")
      ->required();
  CLI::Option* const check =
      command->add_flag("--check", wanted->check, "only check the file; needs no node");
  command
      ->add_flag("--diff", wanted->diff,
                 "change nothing, show what would change: exit code 1 if anything does")
      ->excludes(check);
  command->add_flag("--prune", wanted->prune, "also delete every limit that is not in the file");
  command->add_flag("--yes", wanted->yes, "agree to a change that erases bills or plans");
  const auto flags = add_node_flags(*command);
  command->callback([flags, wanted, &exit_code] { exit_code = apply(*flags, *wanted); });
}

void add_get(CLI::App& limit, int& exit_code) {
  CLI::App* command = limit.add_subcommand("get", "print declared limits as a limits file");
  const auto name = std::make_shared<std::string>();
  command->add_option("NAME", *name, "one limit only");
  const auto flags = add_node_flags(*command);
  command->callback([flags, name, &exit_code] {
    std::string target = name->empty() ? "/v1/limits" : "/v1/limits/" + percent_encoded(*name);
    target += flags->as_json ? "" : "?format=yaml";
    exit_code = run(*flags, {.ask = {.target = std::move(target)}, .raw = true});
  });
}

int delete_limit(const NodeFlags& flags, const std::string& name, bool yes) {
  const std::string target = "/v1/limits/" + percent_encoded(name);
  if (const int code = agree_to_deletion(flags, target, yes); code != kOk) {
    return code;
  }
  return run(flags,
             {.ask = {.method = "DELETE", .target = target + erase_query(yes)},
              .show = [&](const json& answer) { return done_outcome("deleted " + name, answer); }});
}

void add_delete(CLI::App& limit, int& exit_code) {
  CLI::App* command = limit.add_subcommand("delete", "delete one limit");
  const auto name = std::make_shared<std::string>();
  command->add_option("NAME", *name, "name of the limit")->required();
  const auto yes = std::make_shared<bool>(false);
  command->add_flag("--yes", *yes, "agree to erase its bills and plans");
  const auto flags = add_node_flags(*command);
  command->callback(
      [flags, name, yes, &exit_code] { exit_code = delete_limit(*flags, *name, *yes); });
}

}  // namespace

void add_limit_commands(CLI::App& app, int& exit_code) {
  CLI::App* limit = app.add_subcommand("limit", "declare, list, print and delete limits");
  limit->require_subcommand(1);
  add_apply(*limit, exit_code);
  add_limit_list(*limit, "list", exit_code);
  add_get(*limit, exit_code);
  add_delete(*limit, exit_code);
}

}  // namespace brigade::cli
