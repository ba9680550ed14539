#include "node/admin/cluster_status.h"

#include <algorithm>
#include <tuple>
#include <utility>
#include <vector>

namespace brigade::node {
namespace {

// Of each shard what its leader says, or any replica when no leader answered.
std::map<ShardId, const ReplicaReport*> configurations(const Surveys& surveys) {
  std::map<ShardId, const ReplicaReport*> known;
  for (const auto& [id, survey] : surveys) {
    for (const ReplicaReport& replica : survey.replicas) {
      const ReplicaReport*& best = known[replica.shard];
      if (best == nullptr ||
          std::pair(replica.leads, replica.term) > std::pair(best->leads, best->term)) {
        best = &replica;
      }
    }
  }
  return known;
}

std::optional<std::string> region_needed_by(const std::vector<NodeId>& voters,
                                            const Members& members) {
  std::map<std::string, std::size_t> votes;
  for (const NodeId voter : voters) {
    if (const std::string* const region = members.region_of(voter)) {
      if (2 * ++votes[*region] >= voters.size() && members.spans_regions()) {
        return *region;
      }
    }
  }
  return std::nullopt;
}

std::vector<ShardView> shard_views(const Surveys& surveys, const Members& members) {
  std::vector<ShardView> shards(members.self().shards);
  for (std::uint32_t i = 0; i < shards.size(); ++i) {
    shards[i].id = i;
  }
  const auto names = [&](const std::vector<NodeId>& nodes) {
    std::vector<std::string> all;
    all.reserve(nodes.size());
    for (const NodeId node : nodes) {
      all.push_back(members.voter_name(node));
    }
    return all;
  };
  const auto newest = configurations(surveys);
  for (const auto& [shard, replica] : newest) {
    if (shard.value() < shards.size()) {
      ShardView& view = shards[shard.value()];
      view.voters = names(replica->voters);
      view.outgoing = names(replica->outgoing);
      view.learners = names(replica->learners);
      view.needs_region = region_needed_by(replica->voters, members);
    }
  }
  for (const auto& [id, survey] : surveys) {
    for (const ReplicaReport& replica : survey.replicas) {
      if (replica.shard.value() >= shards.size()) {
        continue;
      }
      ShardView& view = shards[replica.shard.value()];
      if (!replica.problem.empty()) {
        view.problems.emplace_back(members.name_of(id), replica.problem);
      }
      // The members answer at slightly different times.
      constexpr std::uint64_t kNearlyAll = 512;
      if (const auto best = newest.find(replica.shard);
          best != newest.end() && replica.problem.empty() &&
          replica.log_end.term >= best->second->log_end.term &&
          replica.applied + kNearlyAll >= best->second->commit) {
        view.caught_up.push_back(members.name_of(id));
      }
      if (id == members.self().id) {
        view.commit = replica.commit;
        view.applied = replica.applied;
      }
      if (replica.leads && replica.term >= view.term) {
        view.leader = members.name_of(id);
        view.leader_since_s = std::chrono::duration<double>(replica.leader_for).count();
      }
      view.term = std::max(view.term, replica.term);
    }
  }
  return shards;
}

// Of the shard that is behind, as its leader says.
ClusterVersion version_of(const Surveys& surveys) {
  ClusterVersion lowest = 0;
  for (const auto& [id, survey] : surveys) {
    for (const ReplicaReport& replica : survey.replicas) {
      if (replica.leads && (lowest == 0 || replica.version < lowest)) {
        lowest = replica.version;
      }
    }
  }
  return lowest;
}

std::vector<MemberView> member_views(const Surveys& surveys, const Members& members,
                                     const MemberView& own) {
  std::vector<MemberView> views{own};
  for (const auto& [id, peer] : members.peers()) {
    MemberView& member = views.emplace_back(MemberView{.info = peer});
    if (const NodeDigest* digest = members.digest(id)) {
      member.load = digest->load;
      member.draining = peer.live && digest->draining;
    }
  }
  const auto shards = configurations(surveys);
  std::map<std::uint32_t, std::size_t> by_users;
  for (const MemberView& member : views) {
    if (member.info.live && member.load.users != 0) {
      ++by_users[member.load.users];
    }
  }
  for (MemberView& member : views) {
    const bool has_told =
        member.info.id == own.info.id || members.digest(member.info.id) != nullptr;
    member.lacks_users =
        !by_users.empty() && member.info.live && has_told && member.load.users == 0;
    member.has_other_users =
        by_users.size() > 1 && by_users.contains(member.load.users) &&
        std::ranges::any_of(by_users, [&](const auto& one) {
          return one.first != member.load.users && one.second >= by_users.at(member.load.users);
        });
    member.votes = static_cast<std::uint32_t>(
        std::count_if(shards.begin(), shards.end(), [&member](const auto& shard) {
          const std::vector<NodeId>& voters = shard.second->voters;
          return std::find(voters.begin(), voters.end(), member.info.id) != voters.end();
        }));
  }
  std::sort(views.begin(), views.end(), [](const MemberView& a, const MemberView& b) {
    return std::tie(a.info.name, a.info.id) < std::tie(b.info.name, b.info.id);
  });
  return views;
}

ThrottleView throttle_view(const Surveys& surveys, const std::vector<MemberView>& members) {
  ThrottleView view;
  for (const MemberView& member : members) {
    const auto survey = surveys.find(member.info.id);
    if (survey != surveys.end()) {
      view.nodes.emplace_back(member.info.name, survey->second.throttle);
    }
  }
  return view;
}

BreakersView breakers_view(const Surveys& surveys, const std::vector<MemberView>& members,
                           const Members& known) {
  BreakersView view;
  for (const MemberView& member : members) {
    const auto survey = surveys.find(member.info.id);
    if (survey == surveys.end()) {
      if (member.info.live) {
        view.unknown.push_back(member.info.name);
      }
      continue;
    }
    for (const BreakerReport& report : survey->second.breakers) {
      const auto peer = known.peers().find(report.peer);
      if (peer == known.peers().end() || !known.succeeded(peer->second)) {
        view.opened.push_back(
            {.node = member.info.name, .peer = known.name_of(report.peer), .report = report});
      }
    }
  }
  return view;
}

}  // namespace

std::vector<std::string> members_without(const Members& members, const Surveys& surveys,
                                         bool (*has)(const SurveyReply&)) {
  std::vector<std::string> names;
  for (const auto& [id, peer] : members.peers()) {
    const auto survey = surveys.find(id);
    if (peer.state != "left" && (survey == surveys.end() || !has(survey->second))) {
      names.push_back(peer.name);
    }
  }
  std::sort(names.begin(), names.end());
  return names;
}

StatusView status_of(const Surveys& surveys, const Members& members, const OwnStatus& own) {
  const NodeConfig& self = members.self();
  StatusView view{.node = {.id = self.id,
                           .name = self.name,
                           .state = "alive",
                           .addresses = self.addresses,
                           .home = self.home,
                           .live = true,
                           .version = self.version,
                           .guest = self.guest},
                  .uptime_s = own.uptime_s};
  view.members = member_views(surveys, members,
                              {.info = view.node, .load = own.load, .draining = own.draining});
  view.shards = shard_views(surveys, members);
  view.cluster_version = version_of(surveys);
  view.throttle = throttle_view(surveys, view.members);
  view.breakers = breakers_view(surveys, view.members, members);
  return view;
}

}  // namespace brigade::node
