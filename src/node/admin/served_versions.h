// Tracks which members serve the versions that a command has committed in some shards.
//
// Threads: single-threaded (owner: an AdminCommand).
#pragma once

#include <algorithm>
#include <map>
#include <string>
#include <utility>
#include <vector>

#include "node/admin/admin_command.h"
#include "node/decide/sessions.h"

namespace brigade::node {

class ServedVersions {
 public:
  void note(NodeId member, const ConfigHint& hint) {
    Version& served = served_[{member, hint.shard}];
    served = std::max(served, hint.version);
  }

  // The names of the live members that serve an older version of some shard, by what they told
  // this command and what they gossip.
  [[nodiscard]] std::vector<std::string> laggards(const std::map<ShardId, Version>& wanted,
                                                  const AdminContext& context) const {
    const auto behind = [&](NodeId member, const std::vector<Version>& serves) {
      return std::ranges::any_of(wanted, [&](const auto& one) {
        const auto said = served_.find({member, one.first});
        const bool gossiped =
            one.first.value() < serves.size() && serves[one.first.value()] >= one.second;
        return !gossiped && (said == served_.end() || said->second < one.second);
      });
    };
    const NodeContext& node = context.node;
    std::vector<std::string> names;
    std::vector<Version> own;
    for (const SessionClient& session : context.sessions.all()) {
      own.push_back(session.config_known());
    }
    if (behind(node.config.id, own)) {
      names.push_back(node.config.name);
    }
    for (const auto& [id, peer] : node.members.peers()) {
      const NodeDigest* const digest = node.members.digest(id);
      if (peer.live && behind(id, digest == nullptr ? std::vector<Version>() : digest->configs)) {
        names.push_back(peer.name);
      }
    }
    return names;
  }

 private:
  std::map<std::pair<NodeId, ShardId>, Version> served_;
};

}  // namespace brigade::node
