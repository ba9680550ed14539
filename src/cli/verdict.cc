#include "cli/verdict.h"

#include <algorithm>
#include <map>
#include <set>
#include <utility>
#include <vector>

#include "cli/cluster_health.h"
#include "cli/table.h"
#include "net/handshake.h"

namespace brigade::cli {
namespace {

constexpr double kHearsOthersWithinS = 3;
constexpr const char* kForLostShards =
    "Their limits and keys get no decision. Start the missing nodes, or repair the network.\n"
    "If their disks are gone, `brigade recover --all` says what a recovery would lose.";
constexpr const char* kForElections = "Ask again in a few seconds.";
constexpr const char* kForBrokenReplicas = "`brigade shards` gives the reason.";
constexpr const char* kForDead =
    "Start it again. If it is gone for good, add a node and run `brigade remove NAME`.";
constexpr const char* kForReplaced = "Run `brigade remove NAME`: it removes only the dead one.";
constexpr const char* kForSilent = "If this lasts, check its process, its log and the network.";
constexpr const char* kForStartingNode = "Ask another node, or this one in a few seconds.";
constexpr const char* kForNonVoters =
    "No shard depends on it. Unless it returns, the cluster forgets it by itself.";
constexpr const char* kForClocks =
    "Start the missing nodes. If all of them run, repair NTP on their machines.";
constexpr const char* kForDraining =
    "Stop it, or put it back with `brigade drain --undo --node ADDRESS`.";

std::string remedy_for(const std::string& trouble) {
  const std::map<std::string, std::string> remedies{
      {"overloaded",
       "Find the busiest limit with `brigade top`. Slow its caller down, or add nodes."},
      {"slow_disk", "Look for used-up IOPS, or another writer on that disk."},
      {"slow_loop", "Look for CPU throttling, swapping or a hot key."},
      {"slow_network", "Look for packet loss or a firewall rule between the nodes."},
      {"undecided",
       "By default, clients let those requests through. Fix the other problems, or read its log."},
      {"unknown_limits",
       "Middlewares let those requests pass. Compare their names with `brigade limit list`."},
      {"wrong_tokens",
       "Check your applications' tokens: with a wrong one, a middleware lets requests through."},
      {"other_users", "Copy the same users file to every node."},
      {"no_users", "Restart it with the users file of the other nodes."},
      {"cluster_key",
       "Give every guest the file that `brigade keys guest FILE COPY` writes. Then rotate the "
       "key."},
      {"exposed_key",
       "Rotate it: `brigade keys new --add FILE`, and when all have the new key, `brigade keys "
       "prune FILE`. Write the guests' file again after each."},
      {"wrong_clock", "Repair NTP on that machine before half of the clocks are wrong."}};
  const auto known = remedies.find(trouble);
  return known != remedies.end() ? known->second : "Read its log.";
}

// Problems in the order in which they were added. Those with one remedy stand together.
class Findings {
 public:
  void add(std::string problem, const std::string& remedy) {
    auto group = std::ranges::find(groups_, remedy, &Group::remedy);
    if (group == groups_.end()) {
      group = groups_.insert(group, Group{.remedy = remedy, .problems = {}});
    }
    group->problems.push_back(std::move(problem));
  }

  [[nodiscard]] bool empty() const { return groups_.empty(); }

  [[nodiscard]] std::string text() const {
    constexpr std::size_t kNamed = 4;
    std::string out;
    for (const auto& [remedy, problems] : groups_) {
      for (std::size_t i = 0; i < std::min(problems.size(), kNamed); ++i) {
        out += "  " + printable(problems[i]) + '\n';
      }
      if (problems.size() > kNamed) {
        out += "  and " + std::to_string(problems.size() - kNamed) + " more\n";
      }
      out += "    ";
      for (const char c : remedy) {
        out += c;
        out += c == '\n' ? "    " : "";
      }
      out += '\n';
    }
    return out;
  }

 private:
  struct Group {
    std::string remedy;
    std::vector<std::string> problems;
  };
  std::vector<Group> groups_;
};

struct ShardCensus {
  std::size_t lost = 0;           // without a leader, and without a majority that could elect one
  std::size_t electing = 0;       // without a leader for now
  std::set<std::string> broken;   // members with a broken replica
  std::set<std::string> behind;   // living members that have not caught up in some shard
  std::set<std::string> current;  // members that have in some shard
};

ShardCensus census_of(const std::vector<json>& shards, const std::set<std::string>& alive) {
  ShardCensus census;
  for (const json& shard : shards) {
    const auto voters = texts_at(shard, "voters");
    const auto caught_up = texts_at(shard, "caught_up");
    std::size_t ready = 0;
    for (const std::string& voter : voters) {
      if (std::ranges::contains(caught_up, voter)) {
        ready += alive.count(voter);
        census.current.insert(voter);
      } else if (alive.contains(voter)) {
        census.behind.insert(voter);
      }
    }
    for (const json& problem : list_at(shard, "problems")) {
      census.broken.insert(text_at(problem, "member"));
    }
    if (text_at(shard, "leader").empty()) {
      ++(2 * ready > voters.size() ? census.electing : census.lost);
    }
  }
  return census;
}

void add_troubles(const json& member, Findings& findings, Findings& notes) {
  const auto troubles = texts_at(member, "troubles");
  const auto sentences = troubles_of(member);
  for (std::size_t i = 0; i < troubles.size(); ++i) {
    if (is_only_a_note(member, troubles[i])) {
      notes.add("note: " + sentences[i], remedy_for(troubles[i]));
    } else {
      findings.add(sentences[i], remedy_for(troubles[i]));
    }
  }
}

// Returns the line that counts the guests, if there are any.
std::string add_dispensable(const std::vector<json>& members, Findings& findings, Findings& notes) {
  std::size_t up = 0;
  for (const json& member : members) {
    const std::string note = "note: " + text_at(member, "name");
    const std::string state = text_at(member, "state");
    if (state != "alive") {
      const std::string trouble = state == "suspect" ? " does not answer" : " is " + state;
      notes.add(note + trouble, kForNonVoters);
      continue;
    }
    ++up;
    if (flag_at(member, "draining")) {
      notes.add(note + " is draining", kForDraining);
    }
    add_troubles(member, findings, notes);
  }
  return up == 0 ? "" : "  " + guests_text(up) + (up == 1 ? " is up\n" : " are up\n");
}

struct MemberRoles {
  std::vector<json> needed;
  std::set<std::string> alive;    // of those
  std::vector<json> dispensable;  // guests, and absent members without votes
};

MemberRoles roles_of(const json& status) {
  // Votes are counted only in the shards of which some replica has answered.
  const bool knows_votes = std::ranges::none_of(
      list_at(status, "shards"), [](const json& one) { return list_at(one, "voters").empty(); });
  MemberRoles roles;
  for (const json& member : remaining_members(status)) {
    const bool lives = text_at(member, "state") == "alive";
    if (is_guest(member) || (!lives && knows_votes && at(member, "votes") == 0)) {
      roles.dispensable.push_back(member);
      continue;
    }
    roles.needed.push_back(member);
    if (lives) {
      roles.alive.insert(text_at(member, "name"));
    }
  }
  return roles;
}

void add_member_findings(const json& member, const std::set<std::string>& alive,
                         const ShardCensus& census, Findings& findings, Findings& notes) {
  const std::string name = text_at(member, "name");
  const std::string state = text_at(member, "state");
  if (state == "suspect") {
    findings.add(name + " does not answer", kForSilent);
    return;
  }
  if (state != "alive") {
    if (alive.contains(name)) {
      findings.add("a former " + name + " is still a member", kForReplaced);
    } else {
      findings.add(name + (state == "left" ? " is stopped" : " is " + state), kForDead);
    }
    return;
  }
  if (census.broken.contains(name)) {
    findings.add(name + " has a broken replica", kForBrokenReplicas);
  } else if (census.behind.contains(name)) {
    findings.add(name + " does not answer, or has not caught up", kForSilent);
  }
  if (flag_at(member, "draining")) {
    findings.add(name + " is draining", kForDraining);
  }
  add_troubles(member, findings, notes);
}

std::string nodes_up_text(std::size_t up, std::size_t all) {
  return std::to_string(up) + (up == all ? "" : " of " + std::to_string(all)) +
         (all == 1 ? " node" : " nodes") + (up == 1 ? " is up" : " are up");
}

// What one more failure would do to a cluster that has no problem.
std::string reserve_text(const json& status, std::size_t nodes) {
  if (cluster_health(status).exit_code == kOk) {
    return ", and any one of them may fail";
  }
  return nodes < 3 ? "; it takes three to survive a failure" : ", and every shard has a leader";
}

}  // namespace

std::string verdict_text(const json& status) {
  const auto& shards = list_at(status, "shards");
  const auto [members, alive, dispensable] = roles_of(status);
  if (members.empty() && dispensable.empty()) {
    return "";
  }
  const std::string clock_wait = text_at(status, "clock_wait");
  if (net::needs_full_restart(clock_wait)) {
    return "failing: this node cannot join the others\n  " + printable(clock_wait) + '\n';
  }
  const ShardCensus census = census_of(shards, alive);
  if (census.lost > 0 && number_at(at(status, "node"), "uptime_s") < kHearsOthersWithinS) {
    return std::string("starting: this node has not heard from enough others yet\n    ") +
           kForStartingNode + '\n';
  }
  const auto of_shards = [&shards](std::size_t count) {
    return std::to_string(count) + " of " + std::to_string(shards.size()) + " shards";
  };
  Findings findings;
  Findings notes;
  if (census.lost > 0) {
    findings.add("no leader and no quorum in " + of_shards(census.lost), kForLostShards);
  }
  if (!clock_wait.empty()) {
    findings.add(clock_wait, kForClocks);
  }
  for (const json& member : members) {
    add_member_findings(member, alive, census, findings, notes);
  }
  const std::vector<std::string> absent = absent_voters(status);
  for (const std::string& voter : absent) {
    findings.add("the voter " + voter + " is gone", kForDead);
  }
  const std::string guests = add_dispensable(dispensable, findings, notes);
  if (census.electing > 0 && clock_wait.empty()) {
    findings.add("an election is under way in " + of_shards(census.electing), kForElections);
  }
  if (flag_at(status, "limits_incomplete")) {
    findings.add(lacks_limits_text(text_at(at(status, "node"), "name")), kForStartingNode);
  }
  for (const json& one : list_at(status, "skipped_changes")) {
    notes.add("note: " + text_at(one, "limit") + " does not follow " + text_at(one, "source") +
                  ": " + text_at(one, "reason"),
              printable("If the edit was a mistake, undo it. To complete the change, run `" +
                        text_at(one, "command") + "`."));
  }
  // Gossip takes some seconds to miss a node.
  const auto silent = std::ranges::count_if(census.behind, [&census](const std::string& name) {
    return !census.current.contains(name) && !census.broken.contains(name);
  });
  const std::string up = nodes_up_text(alive.size() - static_cast<std::size_t>(silent),
                                       members.size() + absent.size());
  if (findings.empty()) {
    return "healthy: " + up + reserve_text(status, alive.size()) + '\n' + guests + notes.text();
  }
  if (census.lost > 0 || !clock_wait.empty()) {
    return "failing: " + up + ", and some requests get no decision\n" + findings.text() + guests +
           notes.text();
  }
  return "degraded: " + up + (census.electing == 0 ? ", and every shard has a leader\n" : "\n") +
         findings.text() +
         (alive.size() > 1 && cluster_health(status).exit_code == kNegative
              ? "  Stop no other node until `brigade health --cluster` says that it is safe.\n"
              : "") +
         guests + notes.text();
}

}  // namespace brigade::cli
