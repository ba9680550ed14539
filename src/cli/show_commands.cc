// status, members, limits, buckets, refused, explain, shards, events, health.
#include <utility>

#include "cli/answer_text.h"
#include "cli/cluster_health.h"
#include "cli/commands.h"
#include "cli/explain_text.h"
#include "cli/flags.h"
#include "cli/rollout_check.h"
#include "cli/show_tables.h"
#include "cli/status_text.h"

namespace brigade::cli {
namespace {

using Text = std::string (*)(const json&);

struct Show {
  const char* name;
  const char* description;
  Text text;
};

ApiCall show(std::string target, Text text) {
  return {.ask = {.target = std::move(target)}, .show = [text](const json& answer) {
            return Outcome{.exit_code = kOk, .out = text(answer), .err = {}};
          }};
}

std::string shown_members(const json& answer) {
  return members_text(list_at(answer, "members"));
}
std::string shown_shards(const json& answer) {
  return shards_text(list_at(answer, "shards"));
}
std::string shown_limits(const json& answer) {
  return limits_text(list_at(answer, "limits"));
}

// A command without arguments that shows what the route of its name answers.
void add_show(CLI::App& app, int& exit_code, const Show& shown) {
  CLI::App* command = app.add_subcommand(shown.name, shown.description);
  const auto flags = add_node_flags(*command);
  command->callback([flags, shown, &exit_code] {
    exit_code = run(*flags, show(std::string("/v1/") + shown.name, shown.text));
  });
}

void add_status(CLI::App& app, int& exit_code) {
  CLI::App* command =
      app.add_subcommand("status", "whether the cluster is well, its busiest limits and its nodes");
  const auto all = std::make_shared<bool>(false);
  command->add_flag("--all", *all,
                    "all limits, their buckets, and the shards; --json has all, too");
  const auto flags = add_node_flags(*command);
  command->callback([flags, all, &exit_code] {
    const char* target = *all || flags->as_json ? "/v1/status" : "/v1/status?top=10";
    exit_code = run(*flags, show(target, *all ? &whole_status_text : &status_text));
  });
}

void add_show_of_limit(CLI::App& app, int& exit_code, const Show& shown) {
  CLI::App* command = app.add_subcommand(shown.name, shown.description);
  const auto name = std::make_shared<std::string>();
  command->add_option("LIMIT", *name, "name of the limit")->required();
  const auto flags = add_node_flags(*command);
  command->callback([flags, shown, name, &exit_code] {
    exit_code = run(
        *flags, show("/v1/" + std::string(shown.name) + "/" + percent_encoded(*name), shown.text));
  });
}

void add_explain(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand(
      "explain", "a limit's or key's terms, what is left, and why it was last refused");
  const auto name = std::make_shared<std::string>();
  const auto key = std::make_shared<std::string>();
  const CLI::Option* has_limit =
      command->add_option("LIMIT", *name, "name of the limit (default: all that have the key)");
  const CLI::Option* has_key =
      add_key_flags(*command, *key, "key, for limits per key or with tenants");
  const auto flags = add_node_flags(*command);
  command->callback([flags, name, key, has_limit, has_key, &exit_code] {
    const bool names_key = has_key->count() > 0 || !key->empty();
    const std::string query = names_key ? "?key=" + percent_encoded(*key) : "";
    if (has_limit->count() == 0) {
      exit_code = names_key ? run(*flags, {.ask = {.target = "/v1/explain" + query},
                                           .show = &explain_key_outcome})
                            : tell(failed("expected LIMIT, or --key for all limits of a key"));
      return;
    }
    exit_code = run(*flags, {.ask = {.target = "/v1/explain/" + percent_encoded(*name) + query},
                             .show = &explain_outcome});
  });
}

}  // namespace

void add_limit_list(CLI::App& parent, const std::string& name, int& exit_code) {
  CLI::App* limits = parent.add_subcommand(name, "declared limits, configured and effective");
  const auto flags = add_node_flags(*limits);
  limits->callback([flags, &exit_code] {
    // The table shows what is effective; JSON has the declared fields.
    if (flags->as_json) {
      exit_code = run(*flags, show("/v1/limits", &shown_limits));
      return;
    }
    // The status is also answered by a node that does not know all limits, and the list is not.
    exit_code = run(*flags, show("/v1/limits", [](const json&) { return std::string(); }));
    exit_code = exit_code == kOk ? run(*flags, show("/v1/status", &shown_limits)) : exit_code;
  });
}

void add_show_commands(CLI::App& app, int& exit_code) {
  add_status(app, exit_code);
  add_show(app, exit_code,
           {"members", "the cluster's members, their addresses and load", &shown_members});
  add_show(app, exit_code, {"shards", "the Raft shards: leader, term, voters", &shown_shards});

  add_show(
      app, exit_code,
      {"events", "changes of limits and overrides: when, who, from what to what", &events_text});

  add_limit_list(app, "limits", exit_code);
  add_show_of_limit(app, exit_code, {"buckets", "one limit's tokens, node by node", &buckets_text});
  add_show_of_limit(
      app, exit_code,
      {"refused", "the keys that a limit, its gates or cl.throttle refuse most", &refused_text});
  add_explain(app, exit_code);

  CLI::App* health =
      app.add_subcommand("health", "whether a node is ready: exit code 0, else why not");
  const auto health_flags = add_node_flags(*health);
  CLI::Option* const whole =
      health->add_flag("--cluster")
          ->description("exit code 0 only if it is safe to stop one more node");
  const auto kept = std::make_shared<std::size_t>();
  const CLI::Option* const rollout =
      health
          ->add_option(
              "--rollout", *kept,
              "exit code 0 only if Kubernetes may update the pods of --node, and keep this many")
          ->transform(whole_number(0, INT32_MAX))
          ->excludes(whole);
  health->callback([health_flags, whole, rollout, kept, &exit_code] {
    if (*rollout) {
      exit_code = tell(check_rollout(*health_flags, *kept));
      return;
    }
    if (*whole) {
      exit_code = run(*health_flags, {.ask = {.target = "/v1/status?top=1"},
                                      .show = &cluster_health,
                                      .unavailable_is_negative = true});
      return;
    }
    exit_code = run(*health_flags, {.ask = {.target = "/readyz"},
                                    .show = {},
                                    .unavailable_is_negative = true,
                                    .raw = true,
                                    .as_json = R"({"ready":true})"});
  });
}

}  // namespace brigade::cli
