// acquire, settle, renew.
#include "api/outcome_text.h"
#include "cli/answer_text.h"
#include "cli/commands.h"
#include "cli/flags.h"
#include "cli/table.h"

namespace brigade::cli {
namespace {

struct Acquire {
  std::string limit;
  std::string key;
  std::string cost = "1";
  std::string wait = "0s";
  std::string priority;
  std::string id;
  bool reserve = false;
  bool charge = false;
};

ApiCall acquire_call(const Acquire& wanted) {
  json body = {{"limit", wanted.limit}, {"cost", amount_json(wanted.cost)}};
  const auto add = [&](const char* key, const std::string& text) {
    if (!text.empty()) {
      body[key] = text;
    }
  };
  add("key", wanted.key);
  add("priority", wanted.priority);
  add("id", wanted.id);
  if (const auto wait_ms = milliseconds_of(wanted.wait); wait_ms > 0) {
    body["wait_ms"] = wait_ms;
  }
  if (wanted.reserve) {
    body["reserve"] = true;
  }
  if (wanted.charge) {
    body["charge"] = true;
  }
  return {.ask = {.method = "POST",
                  .target = "/v1/acquire",
                  .body = body.dump(-1, ' ', false, json::error_handler_t::replace)},
          .show =
              [priority = text_at(body, "priority")](json answer) {
                answer["priority"] = priority;
                return acquire_outcome(answer);
              },
          .may_be_refused = true,
          // Exit code 1 means "refused": a limit that does not exist is a mistake in asking.
          .may_be_negative = false};
}

int acquire(const NodeFlags& flags, const Acquire& wanted) {
  const long long wait_ms = milliseconds_of(wanted.wait);
  const int exit_code = run(flags, acquire_call(wanted), base::milliseconds(wait_ms));
  if (exit_code == kNegative && wait_ms > 0 && !flags.as_json) {
    // A courtesy: whoever may only decide does not learn it.
    run(flags, {.ask = {.target = "/v1/limits/" + percent_encoded(wanted.limit)},
                .show = [wait_ms](const json& limit) { return wait_note(limit, wait_ms); },
                .complains = false});
  }
  return exit_code;
}

void add_acquire(CLI::App& app, int& exit_code) {
  CLI::App* command =
      app.add_subcommand("acquire", "one decision: exit code 0 admitted, 1 refused, 2 failure");
  const auto wanted = std::make_shared<Acquire>();
  command->add_option("LIMIT", wanted->limit, "name of the limit")->required();
  add_key_flags(*command, wanted->key, "key, for limits per key or with tenants");
  command->add_option("--cost", wanted->cost, "tokens to take")
      ->check(amount())
      ->capture_default_str();
  command
      ->add_option("--wait", wanted->wait,
                   "how long to wait for tokens; capped by the limit's queue.max_wait")
      ->check(duration_validator("1h"))
      ->capture_default_str();
  command->add_option("--priority", wanted->priority, "one of the limit's priorities");
  command->add_option("--id", wanted->id, "strict limits only: the same id is charged once");
  command->add_flag("--reserve", wanted->reserve, "the cost is an estimate: settle it later");
  command->add_flag("--charge", wanted->charge,
                    "the cost is already spent: take it even if the bucket goes negative");
  const auto flags = add_node_flags(*command);
  command->callback([flags, wanted, &exit_code] { exit_code = acquire(*flags, *wanted); });
}

struct Settle {
  std::string reservation;
  std::string cost;
  std::string outcome;
};

void add_settle(CLI::App& app, int& exit_code) {
  CLI::App* command =
      app.add_subcommand("settle", "settle a reservation or free a slot, at any node");
  const auto wanted = std::make_shared<Settle>();
  command->add_option("ID", wanted->reservation, "the reservation that acquire printed")
      ->required();
  command->add_option("COST", wanted->cost, "tokens that were really used; optional for a slot")
      ->check(amount());
  command->add_option("--outcome", wanted->outcome, "how the request ended; default: ok")
      ->transform(CLI::IsMember(
          std::vector<std::string>(api::kOutcomeWords.begin(), api::kOutcomeWords.end()),
          CLI::ignore_case));
  const auto flags = add_node_flags(*command);
  command->callback([flags, wanted, &exit_code] {
    json body = {{"reservation", wanted->reservation}};
    if (!wanted->cost.empty()) {
      body["cost"] = amount_json(wanted->cost);
    }
    if (!wanted->outcome.empty()) {
      body["outcome"] = wanted->outcome;
    }
    exit_code =
        run(*flags, {.ask = {.method = "POST",
                             .target = "/v1/settle",
                             .body = body.dump(-1, ' ', false, json::error_handler_t::replace)},
                     .show = &settle_outcome});
  });
}

void add_renew(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("renew", "keep a slot or a reservation, at any node");
  const auto wanted = std::make_shared<Settle>();
  command->add_option("ID", wanted->reservation, "the reservation that acquire printed")
      ->required();
  command->add_option("COST", wanted->cost, "tokens that were used so far")->check(amount());
  const auto flags = add_node_flags(*command);
  command->callback([flags, wanted, &exit_code] {
    json body = {{"reservation", wanted->reservation}};
    if (!wanted->cost.empty()) {
      body["cost"] = amount_json(wanted->cost);
    }
    const auto show = [](const json& answer) {
      return Outcome{.out =
                         "renewed for " + milliseconds_text(number_at(answer, "hold_ms")) + '\n'};
    };
    exit_code =
        run(*flags, {.ask = {.method = "POST",
                             .target = "/v1/renew",
                             .body = body.dump(-1, ' ', false, json::error_handler_t::replace)},
                     .show = show});
  });
}

}  // namespace

void add_decide_commands(CLI::App& app, int& exit_code) {
  add_acquire(app, exit_code);
  add_settle(app, exit_code);
  add_renew(app, exit_code);
}

}  // namespace brigade::cli
