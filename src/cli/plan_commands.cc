// plan set, clear, list, import.
#include <memory>
#include <string>

#include "cli/answer_text.h"
#include "cli/commands.h"
#include "cli/flags.h"
#include "cli/plan_import.h"
#include "cli/plan_listing.h"
#include "cli/table.h"

namespace brigade::cli {
namespace {

struct WantedPlan {
  std::string key;
  std::string plan;
  StartFlags start;
  std::string reason;
  std::string author = user_name();
  std::string lasting;
  bool at_period_end = false;

  [[nodiscard]] std::string target() const { return "/v1/plan?key=" + percent_encoded(key); }
};

Outcome plan_outcome(const json& answer) {
  const std::string plan = text_at(answer, "plan");
  const std::string limits = joined(texts_at(answer, "limits"));
  const std::string kept = joined(texts_at(answer, "kept"));
  const auto time = [&](const char* word, const char* field) {
    const double ms = number_at(answer, field);
    return ms > 0 ? word + utc_text(ms, "%F %T UTC") : "";
  };
  const std::string at = time(" on ", "at_ms");
  std::string said;
  if (!plan.empty()) {
    said = (at.empty() ? " has the plan " : " gets the plan ") + plan + " in " + limits + at +
           time(" until ", "ends_ms");
  } else if (limits.empty()) {
    said = kept.empty() ? " had no plan to clear" : " keeps the plan " + kept;
  } else {
    said = (at.empty() ? " has its plan cleared in " : " loses its plan in ") + limits + at +
           (kept.empty() ? "" : ", but keeps the plan " + kept);
  }
  return {.out = "the key " + shown_key(text_at(answer, "key")) + printable(said) + '\n',
          .err = warnings_text(texts_at(answer, "warnings"))};
}

void add_plan_set(CLI::App& parent, int& exit_code) {
  CLI::App* command =
      parent.add_subcommand("set", "put a key on a plan, in all limits that have it");
  const auto wanted = std::make_shared<WantedPlan>();
  command->add_option("KEY", wanted->key, "the customer's key")->required();
  command->add_option("PLAN", wanted->plan, "name of the plan")->required();
  wanted->start.add_to(*command);
  command->add_option("--for", wanted->lasting, "a trial: afterwards its plan is as before")
      ->check(duration_validator(kLastsMax));
  command->add_flag("--at-period-end", wanted->at_period_end, "when the key's period ends")
      ->excludes("--for", "--starts-on", "--time-zone");
  command->add_option("--reason", wanted->reason, "the reason, for the audit log");
  command->add_option("--author", wanted->author, "who made the change (default: USER)");
  const auto flags = add_node_flags(*command);
  command->callback([flags, wanted, &exit_code] {
    json body{{"plan", wanted->plan}, {"reason", wanted->reason}, {"author", wanted->author}};
    wanted->start.fill(body);
    if (!wanted->lasting.empty()) {
      body["for_ms"] = milliseconds_of(wanted->lasting);
    }
    if (wanted->at_period_end) {
      body["at_period_end"] = true;
    }
    exit_code =
        run(*flags, {.ask = {.method = "PUT",
                             .target = wanted->target(),
                             .body = body.dump(-1, ' ', false, json::error_handler_t::replace)},
                     .show = &plan_outcome});
  });
}

void add_plan_clear(CLI::App& parent, int& exit_code) {
  CLI::App* command = parent.add_subcommand("clear", "take a key off its plan, in all limits");
  const auto wanted = std::make_shared<WantedPlan>();
  command->add_option("KEY", wanted->key, "the customer's key")->required();
  command->add_flag("--at-period-end", wanted->at_period_end, "when the key's period ends");
  const auto flags = add_node_flags(*command);
  command->callback([flags, wanted, &exit_code] {
    const std::string target =
        wanted->target() + (wanted->at_period_end ? "&at_period_end=true" : "");
    exit_code = run(*flags, {.ask = {.method = "DELETE", .target = target}, .show = &plan_outcome});
  });
}

int list_plans(const NodeFlags& flags, bool csv) {
  if (flags.as_json) {
    return run(flags, {.ask = {.target = "/v1/plans"}, .raw = true});
  }
  ClusterPlans plans;
  const int code = fetch_plans(flags, plans);
  return code != kOk ? code : tell({.out = csv ? plans_csv(plans) : plans_table(plans)});
}

void add_plan_list(CLI::App& parent, int& exit_code) {
  CLI::App* command = parent.add_subcommand("list", "the keys that have a plan");
  const auto csv = std::make_shared<bool>(false);
  const auto flags = add_node_flags(*command);
  command->add_flag("--csv", *csv, "print CSV that `plan import` reads")->excludes("--json");
  command->callback([flags, csv, &exit_code] { exit_code = list_plans(*flags, *csv); });
}

void add_plan_import(CLI::App& parent, int& exit_code) {
  CLI::App* command = parent.add_subcommand("import", "put the keys of a CSV file on their plans");
  const auto wanted = std::make_shared<WantedImport>();
  command
      ->add_option("FILE", wanted->file,
                   "columns key, plan, starts_on and time_zone; - reads standard input")
      ->required();
  command->add_flag("--diff", wanted->diff,
                    "change nothing, show what would change: exit code 1 if anything does");
  recording::PlanTitles& titles = wanted->titles;
  command->add_option("--key-column", titles.key, "name of the column with the key");
  command->add_option("--plan-column", titles.plan, "name of the column with the plan");
  command->add_option("--starts-on-column", titles.starts_on,
                      "name of the column with the billing day");
  command->add_option("--time-zone-column", titles.time_zone,
                      "name of the column with the time zone");
  command->add_option("--reason", wanted->reason, "the reason, for the audit log");
  command->add_option("--author", wanted->author, "who made the change (default: USER)");
  const auto flags = add_node_flags(*command);
  command->callback([flags, wanted, &exit_code] { exit_code = import_plans(*flags, *wanted); });
}

}  // namespace

void add_plan_commands(CLI::App& app, int& exit_code) {
  CLI::App* parent =
      app.add_subcommand("plan", "change, list and import customers' plans, in all limits at once");
  parent->require_subcommand(1);
  add_plan_set(*parent, exit_code);
  add_plan_clear(*parent, exit_code);
  add_plan_list(*parent, exit_code);
  add_plan_import(*parent, exit_code);
}

}  // namespace brigade::cli
