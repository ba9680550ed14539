// plan set, plan clear.
#include <memory>
#include <string>

#include "cli/answer_text.h"
#include "cli/commands.h"
#include "cli/flags.h"
#include "cli/table.h"

namespace brigade::cli {
namespace {

struct WantedPlan {
  std::string key;
  std::string plan;
  StartFlags start;
  std::string reason;
  std::string author = user_name();

  [[nodiscard]] std::string target() const { return "/v1/plan?key=" + percent_encoded(key); }
};

Outcome plan_outcome(const json& answer) {
  const std::string plan = text_at(answer, "plan");
  const std::string limits = joined(texts_at(answer, "limits"));
  const std::string said = !plan.empty()    ? " has the plan " + plan + " in " + limits
                           : limits.empty() ? " had no plan to clear"
                                            : " has its plan cleared in " + limits;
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
  command->add_option("--reason", wanted->reason, "the reason, for the audit log");
  command->add_option("--author", wanted->author, "who (default: USER)");
  const auto flags = add_node_flags(*command);
  command->callback([flags, wanted, &exit_code] {
    json body{{"plan", wanted->plan}, {"reason", wanted->reason}, {"author", wanted->author}};
    wanted->start.fill(body);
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
  const auto flags = add_node_flags(*command);
  command->callback([flags, wanted, &exit_code] {
    exit_code = run(
        *flags, {.ask = {.method = "DELETE", .target = wanted->target()}, .show = &plan_outcome});
  });
}

}  // namespace

void add_plan_commands(CLI::App& app, int& exit_code) {
  CLI::App* parent = app.add_subcommand("plan", "change a customer's plan in all limits at once");
  parent->require_subcommand(1);
  add_plan_set(*parent, exit_code);
  add_plan_clear(*parent, exit_code);
}

}  // namespace brigade::cli
