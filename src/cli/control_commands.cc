// override set, list, clear; reset; transfer; drain, leave, remove.
#include <chrono>
#include <optional>
#include <utility>
#include <vector>

#include "api/config/limits_file.h"
#include "base/printable.h"
#include "base/value_text.h"
#include "bucket/limit_spec.h"
#include "cli/answer_text.h"
#include "cli/commands.h"
#include "cli/flags.h"
#include "cli/leave_command.h"

namespace brigade::cli {
namespace {

std::string text_of(const json& body) {
  return body.dump(-1, ' ', false, json::error_handler_t::replace);
}

double wall_ms() {
  return std::chrono::duration<double, std::milli>(
             std::chrono::system_clock::now().time_since_epoch())
      .count();
}

// An override's subject: a member's bucket, a key, or with neither an adaptive limit. --node names
// the member here; members' names have no colon, so that a HOST:PORT given with --node is the node
// to talk to, as everywhere.
struct Subject {
  std::string limit;
  std::vector<std::string> nodes;
  std::string member;
  std::string key;
  std::string layer;
};

void add_subject(CLI::App& command, Subject& subject, NodeFlags& flags) {
  command.add_option("LIMIT", subject.limit, "name of the limit")->required();
  command
      .add_option("--node", subject.nodes,
                  "the member to override; a value of the form HOST:PORT is the node to contact")
      ->allow_extra_args(false)
      ->each([&subject, &flags](const std::string& text) {
        (text.find(':') == std::string::npos ? subject.member : flags.node) = text;
      });
  add_key_flags(command, subject.key, "the key to override, instead of a member");
  command.add_option("--layer", subject.layer, "with --key: change only this layer of its terms")
      ->transform(CLI::IsMember({"calendar", "next", "plan", "override", "timed", "block"},
                                CLI::ignore_case));
}

std::string target_of(const Subject& subject) {
  const std::string limit = "/v1/overrides/" + percent_encoded(subject.limit);
  if (!subject.key.empty()) {
    return limit + "?key=" + percent_encoded(subject.key);
  }
  return subject.member.empty() ? limit : limit + "/" + percent_encoded(subject.member);
}

std::string text_of(const Subject& subject) {
  return "override of " + subject.limit + (subject.member.empty() ? "" : " on " + subject.member) +
         (subject.key.empty() ? "" : " for the key " + subject.key);
}

// Only a pin may name neither a member nor a key.
std::optional<Outcome> mistake_in(const Subject& subject, bool may_be_pin) {
  if (subject.member.empty() == subject.key.empty() && !(may_be_pin && subject.key.empty())) {
    return failed("expected --node with the name of the member to override, or --key");
  }
  if (!subject.layer.empty() && subject.key.empty()) {
    return failed("--layer: expected only with --key");
  }
  return std::nullopt;
}

struct Override {
  Subject subject;
  std::string pin;
  std::string min;
  std::string max;
  std::string rate;
  std::string burst;
  std::string in_flight;
  std::string plan;
  StartFlags start;
  bool block = false;
  bool exempt = false;
  std::string lasting;
  std::string reason;
  std::string author = user_name();
  bool freeze = false;
  bool no_lend = false;
  bool no_borrow = false;
};

json body_of(const Override& wanted) {
  json body = {{"reason", wanted.reason}};
  const auto add = [&](const char* key, const std::string& tokens) {
    if (!tokens.empty()) {
      body[key] = amount_json(tokens);
    }
  };
  add("pin", wanted.pin);
  add("min", wanted.min);
  add("max", wanted.max);
  add("burst", wanted.burst);
  add("in_flight", wanted.in_flight);
  if (!wanted.rate.empty()) {
    body["rate"] = wanted.rate;
  }
  if (!wanted.plan.empty()) {
    body["plan"] = wanted.plan;
  }
  wanted.start.fill(body);
  if (!wanted.subject.layer.empty()) {
    body["layer"] = wanted.subject.layer;
  }
  if (wanted.exempt) {
    body["exempt"] = true;
  }
  if (wanted.block) {
    body["block"] = true;
  }
  if (wanted.freeze) {
    body["freeze"] = true;
  }
  if (wanted.no_lend) {
    body["no_lend"] = true;
  }
  if (wanted.no_borrow) {
    body["no_borrow"] = true;
  }
  if (!wanted.author.empty()) {
    body["author"] = wanted.author;
  }
  if (!wanted.lasting.empty()) {
    body["for_ms"] = milliseconds_of(wanted.lasting);
  }
  return body;
}

int set_override(const NodeFlags& flags, const Override& wanted) {
  const Subject& subject = wanted.subject;
  if (const auto mistake = mistake_in(subject, !wanted.pin.empty())) {
    return tell(*mistake);
  }
  const std::string what = text_of(subject) + " is set";
  return run(
      flags,
      {.ask = {.method = "PUT", .target = target_of(subject), .body = text_of(body_of(wanted))},
       .show = [what](const json& answer) { return override_outcome(what, answer); }});
}

void add_override_set(CLI::App& parent, int& exit_code) {
  CLI::App* command = parent.add_subcommand(
      "set", "override one key's rate or one node's share, or pin an adaptive limit");
  const auto wanted = std::make_shared<Override>();
  const auto flags = add_reply_flags(*command);
  add_subject(*command, wanted->subject, *flags);
  CLI::Option_group* settings = command->add_option_group("settings", "one or more of");
  settings
      ->add_option(
          "--pin", wanted->pin,
          "the share's size; without --node: an adaptive limit's slots, or tokens per second")
      ->check(amount());
  settings->add_option("--min", wanted->min, "the share's smallest size")->check(amount());
  settings->add_option("--max", wanted->max, "the share's largest size")->check(amount());
  settings->add_flag("--freeze", wanted->freeze, "keep the share as it is");
  settings->add_flag("--no-lend", wanted->no_lend, "lend nothing to other nodes");
  settings->add_flag("--no-borrow", wanted->no_borrow, "borrow nothing from other nodes");
  settings->add_option("--rate", wanted->rate, "with --key: the key's rate, such as 1000/s")
      ->check(CLI::Validator(
          [](const std::string& text) {
            const auto rate = api::read_rate(text);
            return rate ? std::string() : rate.error().message;
          },
          "RATE"));
  settings
      ->add_option("--burst", wanted->burst,
                   "with --key: the key's burst (default: the number in the rate)")
      ->check(amount());
  settings->add_option("--in-flight", wanted->in_flight, "with --key: the key's slots")
      ->transform(whole_number(1, bucket::kInFlightMax));
  settings->add_option("--plan", wanted->plan, "with --key: one of the limit's plans");
  settings->add_flag("--exempt", wanted->exempt, "with --key: admit every request");
  settings->add_flag("--block", wanted->block, "with --key: refuse every request");
  wanted->start.add_to(*settings);
  settings->require_option(1, 0);
  for (const char* name : {"--pin", "--min", "--max", "--rate", "--burst", "--in-flight"}) {
    // As a transform it runs first, while the text is as it was written.
    settings->get_option(name)->transform(CLI::Validator(base::sign_error, ""));
  }
  command->add_option("--for", wanted->lasting, "how long it lasts (default: until cleared)")
      ->check(duration_validator(kLastsMax));
  command->add_option("--reason", wanted->reason, "the reason, for the audit log")->required();
  command->add_option("--author", wanted->author, "who made the change (default: USER)");
  command->callback([flags, wanted, &exit_code] { exit_code = set_override(*flags, *wanted); });
}

void add_override_clear(CLI::App& parent, int& exit_code) {
  CLI::App* command =
      parent.add_subcommand("clear", "end an override; a key keeps its plan and its block");
  const auto subject = std::make_shared<Subject>();
  const auto flags = add_reply_flags(*command);
  add_subject(*command, *subject, *flags);
  command->callback([flags, subject, &exit_code] {
    if (const auto mistake = mistake_in(*subject, true)) {
      exit_code = tell(*mistake);
      return;
    }
    const std::string what = text_of(*subject) + " ended";
    const std::string layer = subject->layer.empty() ? "" : "&layer=" + subject->layer;
    exit_code = run(
        *flags, {.ask = {.method = "DELETE", .target = target_of(*subject) + layer},
                 .show = [what](const json& answer) { return override_outcome(what, answer); }});
  });
}

void add_override(CLI::App& app, int& exit_code) {
  CLI::App* parent =
      app.add_subcommand("override", "manual control of one key, or of one node's bucket");
  parent->require_subcommand(1);
  add_override_set(*parent, exit_code);
  CLI::App* list = parent->add_subcommand("list", "overrides in force, with author and reason");
  const auto flags = add_node_flags(*list);
  list->callback([flags, &exit_code] {
    exit_code = run(*flags, {.ask = {.target = "/v1/overrides"}, .show = [](const json& answer) {
                               return overrides_outcome(answer, wall_ms());
                             }});
  });
  add_override_clear(*parent, exit_code);
}

void add_reset(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand(
      "reset", "refill a bucket, which grants up to one extra burst, and lift its ban");
  const auto subject = std::make_shared<Subject>();
  command->add_option("LIMIT", subject->limit, "name of the limit")->required();
  add_key_flags(*command, subject->key, "the key to reset, for a per-key limit");
  const auto flags = add_node_flags(*command);
  command->callback([flags, subject, &exit_code] {
    if (!base::is_utf8(subject->key)) {  // in JSON it would become another key
      exit_code = tell(failed("--key: expected UTF-8: other keys cannot be reset"));
      return;
    }
    json body = {{"limit", subject->limit}};
    std::string what = "bucket of " + subject->limit;
    if (!subject->key.empty()) {
      body["key"] = subject->key;
      what += " for the key " + subject->key;
    }
    const auto show = [what, subject](const json& answer) {
      const bool only_ban =
          subject->limit.starts_with(bucket::kImplicitNames) || flag_at(answer, "only_ban");
      return done_outcome(
          only_ban ? "ban of the key " + subject->key + " in " + subject->limit + " is lifted"
                   : what + " is full again",
          answer);
    };
    exit_code = run(
        *flags,
        {.ask = {.method = "POST", .target = "/v1/reset", .body = text_of(body)}, .show = show});
  });
}

struct Transfer {
  std::string limit;
  std::string from;
  std::string to;
  std::string tokens;
};

void add_transfer(CLI::App& app, int& exit_code) {
  CLI::App* command = app.add_subcommand("transfer", "move tokens from one node to another");
  const auto wanted = std::make_shared<Transfer>();
  command->add_option("LIMIT", wanted->limit, "name of the limit")->required();
  command->add_option("--from", wanted->from, "member that gives")->required();
  command->add_option("--to", wanted->to, "member that gets")->required();
  command->add_option("--tokens", wanted->tokens, "tokens to move")->required()->check(amount());
  const auto flags = add_node_flags(*command);
  command->callback([flags, wanted, &exit_code] {
    const json body = {{"limit", wanted->limit},
                       {"from", wanted->from},
                       {"to", wanted->to},
                       {"tokens", amount_json(wanted->tokens)}};
    exit_code =
        run(*flags, {.ask = {.method = "POST", .target = "/v1/transfer", .body = text_of(body)},
                     .show = &transfer_outcome});
  });
}

ApiCall post(const char* target, const json& body, std::string what) {
  return {
      .ask = {.method = "POST", .target = target, .body = text_of(body)},
      .show = [what = std::move(what)](const json& answer) { return done_outcome(what, answer); }};
}

void add_leaving(CLI::App& app, int& exit_code) {
  CLI::App* drain = app.add_subcommand(
      "drain", "take a node out of service: it returns its tokens and admits nothing");
  const auto undo = std::make_shared<bool>(false);
  drain->add_flag("--undo", *undo, "put a drained node back in service");
  const auto drain_flags = add_node_flags(*drain);
  drain->callback([drain_flags, undo, &exit_code] {
    if (const auto refusal = refuse_several_nodes(*drain_flags)) {
      exit_code = tell(*refusal);
      return;
    }
    const char* const what =
        *undo ? "back in service"
              : "drained: admits nothing until `brigade drain --undo` or a restart";
    exit_code =
        run(*drain_flags, post("/v1/drain", json{{"undo", *undo}}, what), base::seconds(10));
  });
  add_leave_command(app, exit_code);
  add_recover_command(app, exit_code);

  CLI::App* remove =
      app.add_subcommand("remove", "remove a dead node from the cluster permanently");
  const auto name = std::make_shared<std::string>();
  remove->add_option("NODE", *name, "name of the member")->required();
  const auto remove_flags = add_node_flags(*remove);
  remove->callback([remove_flags, name, &exit_code] {
    const json body = {{"node", *name}};
    exit_code =
        run(*remove_flags, post("/v1/remove", body,
                                "removed " + *name +
                                    "; if it had the cluster's keys file and is no longer trusted, "
                                    "rotate the key with `brigade keys new --add`"));
  });
}

}  // namespace

void add_control_commands(CLI::App& app, int& exit_code) {
  add_override(app, exit_code);
  add_reset(app, exit_code);
  add_transfer(app, exit_code);
  add_leaving(app, exit_code);
}

}  // namespace brigade::cli
