#include "cli/leave_command.h"

#include <algorithm>
#include <memory>
#include <string>

#include "cli/answer_text.h"
#include "cli/flags.h"

namespace brigade::cli {
namespace {

struct LeaveFlags {
  std::string name;
  bool yes = false;
};

// The status of the node that `flags` name. Null if it tells none.
json status_for_leave(NodeFlags flags, bool complains) {
  json status;
  flags.as_json = false;
  run(flags, {.ask = {.target = "/v1/status?top=1"},
              .show =
                  [&](const json& answer) {
                    status = answer;
                    return Outcome{};
                  },
              .complains = complains});
  return status;
}

int leave_cluster(NodeFlags flags, const LeaveFlags& wanted) {
  if (const auto refusal = wanted.name.empty() ? refuse_several_nodes(flags) : std::nullopt) {
    return tell(*refusal);
  }
  const auto name_in = [](const json& status) { return text_at(at(status, "node"), "name"); };
  // Without a name it goes on regardless: a script's user may not be allowed to read the status.
  const json status = status_for_leave(flags, !wanted.name.empty());
  std::string name = name_in(status);
  // Of several nodes, another one might get the next request.
  if (!wanted.name.empty() && (name != wanted.name || refuse_several_nodes(flags))) {
    const auto& members = list_at(at(status, "cluster"), "members");
    const auto member = std::ranges::find_if(members, [&](const json& one) {
      return text_at(one, "name") == wanted.name && text_at(one, "state") == "alive";
    });
    if (member == members.end()) {
      return status.is_null()
                 ? kFailed
                 : tell(failed("no live member is named " + wanted.name +
                               ": see `brigade members`, and use `brigade remove` for a dead one"));
    }
    if (flag_at(*member, "guest")) {
      return tell(failed(wanted.name + " is a guest: stop its process, and it leaves by itself"));
    }
    const auto access = access_by(flags);
    flags.tls = access && access->trust;
    flags.node = text_at(at(*member, "addresses"), "http");
    const json there = status_for_leave(flags, true);
    if (text_at(at(there, "node"), "id") != text_at(*member, "id")) {
      return tell(failed(wanted.name + " does not answer at " + flags.node +
                         ": give its HTTP address with --node"));
    }
    name = wanted.name;
  }
  name = name.empty() ? "the node" : name;
  if (!wanted.yes && can_ask(flags) &&
      !is_confirmed("Remove " + name + " from the cluster for good?")) {
    return tell({.exit_code = kNegative, .out = name + " stays\n", .err = {}});
  }
  return run(
      flags,
      {.ask = {.method = "POST", .target = "/v1/leave", .body = "{}"},
       .show =
           [&](const json& answer) { return done_outcome("left the cluster: " + name, answer); }},
      base::seconds(30));
}

}  // namespace

void add_leave_command(CLI::App& app, int& exit_code) {
  CLI::App* leave =
      app.add_subcommand("leave", "remove a running node from the cluster permanently");
  const auto wanted = std::make_shared<LeaveFlags>();
  leave->add_option("NAME", wanted->name, "name of the member; default: the node that is asked")
      ->check(not_empty());
  leave->add_flag("--yes", wanted->yes, "do not ask first on a terminal");
  const auto flags = add_node_flags(*leave);
  leave->callback([flags, wanted, &exit_code] { exit_code = leave_cluster(*flags, *wanted); });
}

}  // namespace brigade::cli
