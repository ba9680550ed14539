// bans: the keys that are banned now, and the pauses; unban.
#include <algorithm>
#include <memory>
#include <string>
#include <utility>
#include <vector>

#include "base/printable.h"
#include "cli/answer_text.h"
#include "cli/commands.h"
#include "cli/flags.h"
#include "cli/table.h"

namespace brigade::cli {
namespace {

struct WantedBans {
  std::string limit;
  std::string key;
};

std::string ban_time_text(const json& ban, const char* field) {
  return utc_text(number_at(ban, field), "%F %T");
}

std::string bans_text(const std::vector<json>& bans) {
  std::vector<Column> titles{
      {.title = "LIMIT"}, {.title = "KEY"}, {.title = "SINCE (UTC)"}, {.title = "UNTIL (UTC)"}};
  const auto is_pause = [](const json& ban) { return ban.contains("pause"); };
  const bool has_pauses = std::ranges::any_of(bans, is_pause);
  if (has_pauses) {
    titles.push_back({.title = "KIND"});
  }
  Table table(std::move(titles));
  for (const json& ban : bans) {
    const std::string key = text_at(ban, "key");
    std::vector<std::string> cells{text_at(ban, "limit"),
                                   text_at(ban, "pause") == "limit" ? "(whole limit)"
                                   : key.empty() ? "(hash " + text_at(ban, "hash") + ")"
                                                 : shown_key(key),
                                   ban_time_text(ban, "began_ms"), ban_time_text(ban, "ends_ms")};
    if (has_pauses) {
      cells.emplace_back(is_pause(ban) ? "pause" : "ban");
    }
    table.row(std::move(cells));
  }
  return table.empty() ? "no key is banned\n" : table.text();
}

// Reads all pages, and shows the newest ban first.
Outcome list_bans(const NodeFlags& flags, const WantedBans& wanted) {
  const auto access = access_by(flags);
  if (!access) {
    return failed(access.error().message);
  }
  std::vector<json> bans;
  std::vector<std::string> warnings;
  std::string after;
  const ApiCall call{.ask = {}, .show = [&](const json& page) {
                       const std::vector<json>& more = list_at(page, "bans");
                       bans.insert(bans.end(), more.begin(), more.end());
                       after = text_at(page, "next");
                       warnings = texts_at(page, "warnings");
                       return Outcome{};
                     }};
  const HttpPatience patience{.answering = base::milliseconds(milliseconds_of(flags.timeout))};
  do {
    ClientRequest ask{.target = "/v1/bans?limit=" + percent_encoded(wanted.limit) +
                                "&key=" + percent_encoded(wanted.key) +
                                (after.empty() ? "" : "&after=" + percent_encoded(after))};
    ask.token = access->token;
    ask.trust = access->trust;
    const auto reply = http_request(access->address, ask, patience);
    if (!reply) {
      return failed(reply.error().message);
    }
    after.clear();
    if (outcome_of(call, *reply, false).exit_code != kOk) {
      return outcome_of(call, *reply, flags.as_json);
    }
  } while (!after.empty());
  std::ranges::sort(bans, std::greater(),
                    [](const json& ban) { return number_at(ban, "began_ms"); });
  return {.exit_code = kOk,
          .out = flags.as_json ? json{{"bans", bans}}.dump() + "\n" : bans_text(bans),
          .err = warnings_text(warnings)};
}

Outcome ban_lifted(const json& answer) {
  const std::string key = text_at(answer, "key");
  return done_outcome((answer.contains("pause") ? "pause of " : "ban of ") +
                          (key.empty() ? "" : "the key " + key + " in ") +
                          text_at(answer, "limit") + " is lifted",
                      answer);
}

void add_unban(CLI::App& app, int& exit_code) {
  CLI::App* command =
      app.add_subcommand("unban", "lift a ban or a pause, and leave the bucket as it is");
  const auto wanted = std::make_shared<WantedBans>();
  command->add_option("LIMIT", wanted->limit, "name of the limit")->required();
  add_key_flags(*command, wanted->key, "the banned or paused key, if the limit has keys");
  const auto flags = add_node_flags(*command);
  command->callback([flags, wanted, &exit_code] {
    if (!base::is_utf8(wanted->limit) || !base::is_utf8(wanted->key)) {
      exit_code = tell(failed("LIMIT and --key: expected UTF-8"));
      return;
    }
    const json body = {{"limit", wanted->limit}, {"key", wanted->key}};
    exit_code = run(*flags, {.ask = {.method = "POST", .target = "/v1/unban", .body = body.dump()},
                             .show = ban_lifted});
  });
}

}  // namespace

void add_ban_commands(CLI::App& app, int& exit_code) {
  CLI::App* command =
      app.add_subcommand("bans", "the bans and pauses that hold now; `unban` lifts one");
  const auto wanted = std::make_shared<WantedBans>();
  command->add_option("LIMIT", wanted->limit, "only this limit, or cl.throttle");
  add_key_flags(*command, wanted->key, "only this key");
  const auto flags = add_node_flags(*command);
  command->callback([flags, wanted, &exit_code] { exit_code = tell(list_bans(*flags, *wanted)); });
  add_unban(app, exit_code);
}

}  // namespace brigade::cli
