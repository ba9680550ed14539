// brigade credit (docs/reference/billing.md).
#include <memory>
#include <string>

#include "base/printable.h"
#include "base/text_encoding.h"
#include "base/value_text.h"
#include "cli/answer_text.h"
#include "cli/commands.h"
#include "cli/flags.h"
#include "cli/table.h"

namespace brigade::cli {
namespace {

struct WantedCredit {
  std::string limit;
  std::string key;
  std::string id;
  std::string added;
  std::string removed;
  bool this_window = false;
};

std::string effect_text(const WantedCredit& wanted, const json& answer) {
  const bool adds = wanted.removed.empty();
  const std::string balance = "; its balance is " + number_text(number_at(answer, "credit"));
  if (flag_at(answer, "repeated")) {
    return " has had " + printable(wanted.id) + " before, so nothing changes" + balance;
  }
  const double reserved = number_at(answer, "reserved");
  const std::string later = reserved > 0 ? ", and up to " + number_text(reserved) +
                                               " that reservations hold will not return"
                                         : "";
  return " has " + number_text(number_at(answer, adds ? "added" : "removed")) +
         (adds ? " more credit" : " less credit") + (wanted.this_window ? " in this window" : "") +
         balance + later;
}

int change_credit(const NodeFlags& flags, const WantedCredit& wanted) {
  const bool adds = wanted.removed.empty();
  const auto amount = base::parse_tokens(adds ? wanted.added : wanted.removed);
  if (!amount || !base::is_utf8(wanted.key) || !base::is_utf8(wanted.id)) {
    return tell(failed(amount ? "--key and --id: expected UTF-8"
                              : (adds ? "--add: " : "--remove: ") + amount.error().message));
  }
  warn_of_point(adds ? wanted.added : wanted.removed);
  json body{{"limit", wanted.limit}, {"id", wanted.id}, {"this_window", wanted.this_window}};
  body[adds ? "add" : "remove"] = amount->as_double();
  if (!wanted.key.empty()) {
    body["key"] = wanted.key;
  }
  const auto show = [&](const json& answer) {
    const std::string who =
        (wanted.key.empty() ? "" : "the key " + shown_key(wanted.key) + " of ") +
        printable(wanted.limit);
    return Outcome{.out = who + effect_text(wanted, answer) + '\n',
                   .err = warnings_text(texts_at(answer, "warnings"))};
  };
  return run(flags, {.ask = {.method = "POST",
                             .target = "/v1/credit",
                             .body = body.dump(-1, ' ', false, json::error_handler_t::replace)},
                     .show = show});
}

}  // namespace

void add_credit_command(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("credit", "give a key tokens beyond its calendar quota");
  const auto wanted = std::make_shared<WantedCredit>();
  command->add_option("LIMIT", wanted->limit, "name of the limit")->required();
  add_key_flags(*command, wanted->key, "the customer's key, for a per-key limit");
  CLI::Option* const add = command->add_option("--add", wanted->added, "tokens of credit to give");
  command->add_option("--remove", wanted->removed, "tokens to take away, in place of --add")
      ->excludes(add);
  command->add_option("--id", wanted->id, "an id such as the order's number; each counts once")
      ->required();
  command->add_flag("--this-window", wanted->this_window, "credit that ends with the window");
  const auto flags = add_node_flags(*command);
  command->callback([flags, wanted, &exit_code] { exit_code = change_credit(*flags, *wanted); });
}

}  // namespace brigade::cli
