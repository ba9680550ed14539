// block, unblock, forget: one key in all its limits.
#include <memory>
#include <string>

#include "cli/answer_text.h"
#include "cli/commands.h"
#include "cli/flags.h"
#include "cli/table.h"

namespace brigade::cli {
namespace {

struct WantedCustomer {
  std::string key;
  std::string reason;
  std::string author = user_name();
  std::string lasting;
  bool force = false;

  [[nodiscard]] ClientRequest request(const char* method, const char* path,
                                      const json& body) const {
    return {
        .method = method,
        .target = path + ("?key=" + percent_encoded(key)),
        .body = body.is_null() ? "" : body.dump(-1, ' ', false, json::error_handler_t::replace)};
  }
};

Outcome customer_outcome(const json& answer, const std::string& said) {
  return {.out = "the key " + shown_key(text_at(answer, "key")) + printable(said) + '\n',
          .err = warnings_text(texts_at(answer, "warnings"))};
}

Outcome block_outcome(const json& answer) {
  const double ends_ms = number_at(answer, "ends_ms");
  return customer_outcome(answer, " is blocked in " + joined(texts_at(answer, "limits")) +
                                      (ends_ms > 0 ? utc_text(ends_ms, " until %F %T UTC") : ""));
}

Outcome unblock_outcome(const json& answer) {
  const std::string limits = joined(texts_at(answer, "limits"));
  return customer_outcome(answer,
                          limits.empty() ? " had no block to lift" : " is unblocked in " + limits);
}

Outcome forget_outcome(const json& answer) {
  Outcome outcome = customer_outcome(answer, " is forgotten; what it has spent stays spent");
  outcome.out += "This does not reach:\n";
  for (const std::string& place : texts_at(answer, "not_reached")) {
    outcome.out += "  " + printable(place) + '\n';
  }
  return outcome;
}

CLI::App& add_about_key(CLI::App& app, const char* name, const char* what, WantedCustomer& wanted) {
  CLI::App* command = app.add_subcommand(name, what);
  command->add_option("KEY", wanted.key, "the customer's key")->required();
  return *command;
}

void add_block(CLI::App& app, int& exit_code) {
  const auto wanted = std::make_shared<WantedCustomer>();
  CLI::App& command = add_about_key(
      app, "block", "refuse a key in all limits, and keep its plan, use and credit", *wanted);
  command.add_option("--reason", wanted->reason, "the reason, for the audit log")->required();
  command.add_option("--for", wanted->lasting, "how long it lasts (default: until `unblock`)")
      ->check(duration_validator(kLastsMax));
  command.add_option("--author", wanted->author, "who made the change (default: USER)");
  const auto flags = add_node_flags(command);
  command.callback([flags, wanted, &exit_code] {
    json body{{"reason", wanted->reason}, {"author", wanted->author}};
    if (!wanted->lasting.empty()) {
      body["for_ms"] = milliseconds_of(wanted->lasting);
    }
    exit_code =
        run(*flags, {.ask = wanted->request("PUT", "/v1/block", body), .show = &block_outcome});
  });
}

void add_unblock(CLI::App& app, int& exit_code) {
  const auto wanted = std::make_shared<WantedCustomer>();
  CLI::App& command = add_about_key(app, "unblock", "lift a key's block in all limits", *wanted);
  const auto flags = add_node_flags(command);
  command.callback([flags, wanted, &exit_code] {
    exit_code = run(
        *flags, {.ask = wanted->request("DELETE", "/v1/block", json()), .show = &unblock_outcome});
  });
}

void add_forget(CLI::App& app, int& exit_code) {
  const auto wanted = std::make_shared<WantedCustomer>();
  CLI::App& command = add_about_key(
      app, "forget", "erase a key's terms and text from limits, notices and events", *wanted);
  command.add_flag("--force", wanted->force, "also if the key has use, credit or a block");
  command.add_option("--reason", wanted->reason, "for the audit log; it should not name the key");
  const auto flags = add_node_flags(command);
  command.callback([flags, wanted, &exit_code] {
    const json body{{"force", wanted->force}, {"reason", wanted->reason}};
    exit_code =
        run(*flags, {.ask = wanted->request("POST", "/v1/forget", body), .show = &forget_outcome});
  });
}

}  // namespace

void add_customer_commands(CLI::App& app, int& exit_code) {
  add_block(app, exit_code);
  add_unblock(app, exit_code);
  add_forget(app, exit_code);
}

}  // namespace brigade::cli
