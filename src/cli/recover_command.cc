// brigade recover: one shard, or all that have no leader.
#include <algorithm>
#include <cstddef>
#include <cstdint>
#include <future>
#include <memory>
#include <optional>
#include <set>
#include <string>
#include <string_view>
#include <utility>
#include <vector>

#include "cli/commands.h"
#include "cli/flags.h"

namespace brigade::cli {
namespace {

// Each recovery waits some seconds for the lost voters' sessions to end, so many run at once.
constexpr std::size_t kRecoveriesAtOnce = 64;
constexpr base::Duration kRecoveryTakes = base::seconds(15);
constexpr const char* kApplyAgain = "apply the limits file again in case a recent change was lost";

struct RecoverFlags {
  bool all = false;
  bool confirmed = false;
  int withhold = 0;
  std::shared_ptr<NodeFlags> node;
};

ApiCall recovery_of(std::uint32_t shard, const RecoverFlags& flags) {
  const json body = {
      {"shard", shard}, {"confirmed", flags.confirmed}, {"withhold", flags.withhold}};
  const std::string advice = flags.all ? "" : std::string(": ") + kApplyAgain;
  return {.ask = {.method = "POST", .target = "/v1/recover", .body = body.dump()},
          .show = [shard, advice](const json& /*answer*/) {
            return Outcome{.out = "shard " + std::to_string(shard) + " is back" + advice + '\n'};
          }};
}

Outcome call_node(const NodeAccess& node, const ApiCall& call, const NodeFlags& flags) {
  ClientRequest ask = call.ask;
  ask.token = node.token;
  ask.trust = node.trust;
  const HttpPatience patience{.answering = base::milliseconds(milliseconds_of(flags.timeout)) +
                                           kRecoveryTakes};
  const auto reply = http_request(node.address, ask, patience);
  return reply ? outcome_of(call, *reply, false) : failed(reply.error().message);
}

// A node whose copy is not the most recent one answers "ask NAME (--node ADDRESS): ...".
std::optional<net::HostPort> named_node(const std::string& complaint) {
  constexpr std::string_view kBefore = " (--node ";
  const std::size_t at = complaint.find(kBefore);
  if (!complaint.starts_with("brigade: ask ") || at == std::string::npos) {
    return std::nullopt;
  }
  const std::size_t from = at + kBefore.size();
  auto address = net::parse_host_port(complaint.substr(from, complaint.find(')', from) - from));
  return address ? std::optional(std::move(address).value()) : std::nullopt;
}

Outcome recover_at_best_copy(NodeAccess node, std::uint32_t shard, const RecoverFlags& flags) {
  const ApiCall call = recovery_of(shard, flags);
  Outcome outcome = call_node(node, call, *flags.node);
  if (auto other = named_node(outcome.err)) {
    node.address = *std::move(other);
    outcome = call_node(node, call, *flags.node);
  }
  return outcome;
}

// One outcome for all shards. Advice that follows the first sentence of a complaint is told once.
Outcome joined_outcomes(const std::vector<std::uint32_t>& shards,
                        const std::vector<Outcome>& outcomes, bool as_json) {
  Outcome all;
  json result = {{"recovered", json::array()}, {"not_recovered", json::array()}};
  std::set<std::string> advice;
  for (std::size_t i = 0; i < shards.size(); ++i) {
    const Outcome& one = outcomes[i];
    all.exit_code = std::max(all.exit_code, one.exit_code);
    all.out += one.out;
    result[one.exit_code == kOk ? "recovered" : "not_recovered"].push_back(shards[i]);
    const std::string name = "shard " + std::to_string(shards[i]);
    if (const std::size_t end = one.err.find(". If "); end != std::string::npos) {
      all.err += one.err.substr(0, end) + '\n';
      advice.insert(one.err.substr(end + 2));
    } else if (one.exit_code != kOk) {
      all.err += "brigade: " + name + " is not recovered: " + one.err.substr(one.err.find(' ') + 1);
    }
  }
  for (const std::string& one : advice) {
    all.err += "brigade: " + one;
  }
  if (as_json) {
    all.out = result.dump() + '\n';
  } else if (!all.out.empty()) {
    all.out += std::string(kApplyAgain) + '\n';
  }
  return all;
}

Outcome recover_all(const RecoverFlags& flags) {
  const auto node = access_by(*flags.node);
  if (!node) {
    return failed(node.error().message);
  }
  std::vector<std::uint32_t> lost;
  const auto note_lost = [&](const json& answer) {
    for (const json& shard : list_at(answer, "shards")) {
      if (at(shard, "leader").is_null()) {
        lost.push_back(static_cast<std::uint32_t>(number_at(shard, "id")));
      }
    }
    return Outcome{};
  };
  Outcome listed =
      call_node(*node, {.ask = {.target = "/v1/shards"}, .show = note_lost}, *flags.node);
  if (listed.exit_code != kOk) {
    return listed;
  }
  std::vector<Outcome> outcomes;
  while (outcomes.size() < lost.size()) {
    std::vector<std::future<Outcome>> running;
    for (std::size_t i = outcomes.size(); i < lost.size() && running.size() < kRecoveriesAtOnce;
         ++i) {
      running.push_back(std::async(std::launch::async, [&, shard = lost[i]] {
        return recover_at_best_copy(*node, shard, flags);
      }));
    }
    for (std::future<Outcome>& one : running) {
      outcomes.push_back(one.get());
    }
  }
  Outcome all = joined_outcomes(lost, outcomes, flags.node->as_json);
  if (lost.empty()) {
    all.exit_code = kNegative;
    all.err = "brigade: every shard has a leader: there is nothing to recover\n";
  }
  return all;
}

}  // namespace

void add_recover_command(CLI::App& app, int& exit_code) {
  CLI::App* command =
      app.add_subcommand("recover", "recover a shard that has permanently lost its quorum");
  const auto flags = std::make_shared<RecoverFlags>();
  const auto number = std::make_shared<std::uint32_t>(0);
  CLI::Option* shard = command->add_option("SHARD", *number, "its number, as in `brigade shards`")
                           ->transform(whole_number(0, UINT32_MAX));
  command->add_flag("--all", flags->all, "every shard without a leader, each at its best copy")
      ->excludes(shard);
  command
      ->add_option("--withhold", flags->withhold,
                   "take this part of the burst from every bucket of the shard; default: 0")
      ->type_name("PERCENT")
      ->transform(whole_number(0, 100));
  command->add_flag("--yes", flags->confirmed,
                    "confirm that the missing voters and their disks are gone permanently");
  flags->node = add_node_flags(*command);
  command->callback([flags, number, shard, &exit_code] {
    if (flags->all) {
      exit_code = tell(recover_all(*flags));
    } else if (shard->count() > 0) {
      exit_code = run(*flags->node, recovery_of(*number, *flags), kRecoveryTakes);
    } else {
      exit_code = tell(failed("expected a SHARD, as in `brigade shards`, or --all"));
    }
  });
}

}  // namespace brigade::cli
