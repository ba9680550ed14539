#include "cli/cluster_health.h"

#include <algorithm>
#include <cmath>
#include <map>
#include <set>

namespace brigade::cli {
namespace {

// Why a voter cannot be counted on; empty: it can.
std::string why_unfit(const std::string& voter, const json& shard,
                      const std::vector<json>& members) {
  const auto caught_up = texts_at(shard, "caught_up");
  const auto member = std::ranges::find_if(members, [&](const json& one) {
    return text_at(one, "name") == voter && text_at(one, "state") == "alive";
  });
  if (member == members.end()) {
    return voter + " is not alive";
  }
  if (!std::ranges::contains(caught_up, voter)) {
    return voter + " does not answer, or has not caught up";
  }
  if (flag_at(*member, "draining")) {
    return voter + " is draining";
  }
  // It votes as well with these troubles.
  const std::set<std::string> harmless{"undecided",   "unknown_limits", "wrong_tokens",
                                       "other_users", "no_users",       "exposed_key"};
  const auto troubles = texts_at(*member, "troubles");
  const auto first =
      std::ranges::find_if(troubles, [&](const auto& one) { return !harmless.contains(one); });
  return first == troubles.end()
             ? ""
             : troubles_of(*member).at(static_cast<std::size_t>(first - troubles.begin()));
}

}  // namespace

bool has_left_for_good(const json& member) {
  return text_at(member, "state") == "left" && number_at(member, "votes") == 0;
}

std::vector<json> remaining_members(const json& status) {
  const auto& shards = list_at(status, "shards");
  const bool knows_votes = shards.empty() || std::ranges::any_of(shards, [](const json& one) {
                             return !list_at(one, "voters").empty();
                           });
  std::vector<json> members = list_at(at(status, "cluster"), "members");
  std::erase_if(members, [&](const json& one) {
    return has_left_for_good(one) && (knows_votes || is_guest(one));
  });
  return members;
}

std::vector<std::string> absent_voters(const json& status) {
  std::set<std::string> voters;
  for (const json& shard : list_at(status, "shards")) {
    const auto own = texts_at(shard, "voters");
    voters.insert(own.begin(), own.end());
  }
  for (const json& member : list_at(at(status, "cluster"), "members")) {
    const std::string name = text_at(member, "name");
    std::erase_if(voters, [&](const std::string& voter) {
      return !has_left_for_good(member) && (voter == name || voter.starts_with(name + " ("));
    });
  }
  return {voters.begin(), voters.end()};
}

std::string lacks_limits_text(const std::string& node) {
  return node + " does not know all limits yet";
}

bool is_only_a_note(const json& member, const std::string& trouble) {
  const bool of_settings = trouble == "unknown_limits" || trouble == "other_users" ||
                           trouble == "no_users" || trouble == "cluster_key";
  return trouble == "wrong_tokens" || (is_guest(member) && !of_settings);
}

bool is_guest(const json& member) {
  return flag_at(member, "guest");
}

bool needs_attention(const json& member) {
  return text_at(member, "state") != "alive" || flag_at(member, "draining") ||
         !list_at(member, "troubles").empty();
}

bool is_guest_and_well(const json& member) {
  return is_guest(member) && !needs_attention(member);
}

std::string guests_text(std::size_t count) {
  return std::to_string(count) + (count == 1 ? " guest" : " guests");
}

std::vector<std::string> troubles_of(const json& member) {
  const std::string unknown = text_at(member, "unknown_limit");
  const json& load = at(member, "load");
  const auto whole = [](double value) { return std::to_string(std::llround(std::abs(value))); };
  const double offset_ms = number_at(load, "clock_offset_ms");
  const std::map<std::string, std::string> sentences{
      {"overloaded", " is overloaded"},
      {"slow_disk", " has a slow disk: " + whole(number_at(load, "sync_ms")) + " ms a sync"},
      {"slow_loop", " has a slow event loop"},
      {"slow_network", " has a bad link to another node"},
      {"undecided", " gives over 1 % of its requests no decision"},
      {"unknown_limits",
       " is asked for limits that do not exist" + (unknown.empty() ? "" : ", such as " + unknown)},
      {"wrong_tokens", " rejects access tokens"},
      {"other_users", " has other users or tokens than its peers"},
      {"no_users", " has no --users: whoever reaches it may do everything"},
      {"cluster_key", " is a guest, but its keys file controls the cluster"},
      {"exposed_key", " accepts a cluster key that guests have had"},
      {"wrong_clock", " has a wrong clock: " + whole(offset_ms / 1000) +
                          (offset_ms > 0 ? " s ahead" : " s behind")}};
  std::vector<std::string> all;
  for (const std::string& trouble : texts_at(member, "troubles")) {
    const auto known = sentences.find(trouble);
    all.push_back(text_at(member, "name") +
                  (known != sentences.end() ? known->second : ": " + trouble));
  }
  return all;
}

Outcome cluster_health(const json& status) {
  const auto& shards = list_at(status, "shards");
  if (shards.empty()) {
    return failed("the node's answer names no shards");
  }
  std::set<std::string> reasons;
  for (const json& shard : shards) {
    const auto voters = texts_at(shard, "voters");
    std::set<std::string> unfit;
    for (const std::string& voter : voters) {
      unfit.insert(why_unfit(voter, shard, list_at(at(status, "cluster"), "members")));
    }
    unfit.erase("");
    if (text_at(shard, "leader").empty()) {
      reasons.emplace("a shard has no leader");
    } else if (!list_at(shard, "outgoing").empty()) {
      reasons.emplace("a shard is changing its voters");
    } else if (voters.size() < 3) {
      reasons.emplace("a shard has fewer than three voters");
    }
    if (2 * (unfit.size() + 1) >= voters.size()) {
      reasons.merge(unfit);
    }
  }
  Outcome outcome{.exit_code = reasons.empty() ? kOk : kNegative,
                  .out = reasons.empty() ? "safe to stop one node\n" : "not safe to stop a node:\n",
                  .err = {}};
  for (const std::string& reason : reasons) {
    outcome.out += "  " + reason + '\n';
  }
  return outcome;
}

}  // namespace brigade::cli
